//! If only the exporter has trouble with a certificate, the steps change the exporter and not the servers.

use redis_cluster_exporter::model::errors::QueryError;

use crate::common::scenario::{analyze_second, steps};
use crate::common::simulated_cluster::Cluster;

#[test]
fn steps_change_only_the_settings_of_the_exporter() {
    for (error, setting) in [
        ("invalid peer certificate: Other(OtherError(CaUsedAsEndEntity))", "insecure_skip_verify"),
        ("invalid peer certificate: Other(OtherError(UnsupportedCertVersion))", "insecure_skip_verify"),
        ("invalid peer certificate: UnknownIssuer", "ca_file"),
        ("invalid peer certificate: NotValidForName", "server_name"),
        ("received fatal alert: CertificateRequired", "cert_file"),
        ("received fatal alert: BadCertificate", "cert_file"),
    ] {
        let healthy = Cluster::healthy(3, 1);
        let lock_out =
            |cluster: Cluster, name: &String| cluster.silent(name, QueryError::Tls(error.to_owned()));
        let failing = healthy.names().iter().fold(healthy.clone(), lock_out);
        let steps = steps(&analyze_second(&healthy, &failing), "view_incomplete");
        assert!(steps[0].text.contains(setting), "{error}: {steps:#?}");
        assert!(steps.iter().all(|step| step.commands.is_empty()), "{error}: {steps:#?}");
    }
}
