//! If only the exporter has trouble with a certificate, no command changes a server, and the first step keeps the verification.

use rce_cluster::model::errors::QueryError;

use crate::checks::polls::on_all;
use common::scenario::{analyze_second, steps};
use common::simulated_cluster::Cluster;

#[test]
fn first_step_names_the_cause_and_keeps_the_verification() {
    for (error, setting) in [
        ("invalid peer certificate: Other(OtherError(CaUsedAsEndEntity))", "same authority"),
        ("invalid peer certificate: Other(OtherError(UnsupportedCertVersion))", "same authority"),
        ("invalid peer certificate: UnknownIssuer", "ca_file"),
        ("invalid peer certificate: NotValidForName", "server_name"),
        ("received fatal alert: CertificateRequired", "cert_file"),
        ("received fatal alert: BadCertificate", "cert_file"),
    ] {
        let healthy = Cluster::healthy(3, 1);
        let failing = on_all(healthy.clone(), |it, name| it.silent(name, QueryError::Tls(error.to_owned())));

        let steps = steps(&analyze_second(&healthy, &failing), "view_incomplete");

        assert!(steps[0].text.contains(setting), "{error}: {steps:#?}");
        assert!(!steps[0].text.contains("insecure"), "{error}: {steps:#?}");
        assert!(steps.iter().all(|step| step.commands.is_empty()), "{error}: {steps:#?}");
    }
}
