//! Adds the TLS settings of the cluster to printed commands. Commands of the exporter always get them. `redis-cli` commands get them only
//! if they are printed in the user's shell, because pages and notifications are read on machines that lack the exporter's TLS files.

use super::Poller;
use crate::config::{Cluster, Tls};
use rce_cluster::model::cluster_view::tls_options::TlsOptions;

impl Poller {
    /// Makes the commands in the results connect with the TLS settings of `cluster`.
    pub fn with_local_commands(mut self, cluster: &Cluster) -> Self {
        self.tls_options = cluster.tls.as_ref().map(list_tls_options).unwrap_or_default();
        self
    }
}

/// The TLS options for commands that may be read on another machine: those for the exporter, and none for `redis-cli`.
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
