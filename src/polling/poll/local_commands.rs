//! Completes printed commands with the TLS settings of the cluster. A call of the exporter always has them. `redis-cli` has them
//! only in the user's shell: pages and notifications are read on other machines, where the exporter's files do not exist.

use super::Poller;
use crate::config::{Cluster, Tls};
use rce_cluster::model::cluster_view::tls_options::TlsOptions;

impl Poller {
    /// Makes the commands in the results connect with the TLS settings of `cluster`.
    #[doc(hidden)]
    pub fn with_local_commands(mut self, cluster: &Cluster) -> Self {
        self.tls_options = cluster.tls.as_ref().map(list_tls_options).unwrap_or_default();
        self
    }
}

/// The options for commands that may be read on another machine.
pub(super) fn list_remote_options(cluster: &Cluster) -> TlsOptions {
    TlsOptions { redis_cli: String::new(), ..cluster.tls.as_ref().map(list_tls_options).unwrap_or_default() }
}

fn list_tls_options(tls: &Tls) -> TlsOptions {
    let mut options = TlsOptions::default();
    options.add_file("--cacert", "--cluster.tls.ca-file", tls.ca_file.as_deref());
    options.add_file("--cert", "--cluster.tls.cert-file", tls.cert_file.as_deref());
    options.add_file("--key", "--cluster.tls.key-file", tls.key_file.as_deref());
    if let Some(name) = &tls.server_name {
        options.add("--sni", "--cluster.tls.server-name", Some(name));
    }
    if tls.insecure_skip_verify {
        options.add("--insecure", "--cluster.tls.insecure-skip-verify", None);
    }
    options
}
