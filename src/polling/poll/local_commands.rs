//! Adds the TLS settings of the cluster to printed commands. Commands of the exporter always get them. `redis-cli` commands get them only
//! if they are printed in the user's shell, because pages and notifications are read on machines that lack the exporter's TLS files.

use super::Poller;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::tls_options::TlsOptions;
use rce_cluster::model::operator::REDIS_CLI;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_config::{Cluster, Tls};

impl Poller {
    /// Makes the commands in the results connect with the TLS settings of `cluster`.
    pub fn with_local_commands(mut self, cluster: &Cluster) -> Self {
        self.tls_options = cluster.tls.as_ref().map(list_tls_options).unwrap_or_default();
        self
    }
}

/// The words `redis-cli --cluster call` with the first seed of a cluster, as a person runs them next to its configuration.
pub fn format_cluster_call(cluster: &Cluster) -> String {
    let tls = cluster.tls.as_ref().map(|tls| format!(" --tls{}", list_tls_options(tls).redis_cli));
    let seed = match cluster.seeds.first() {
        // `redis-cli --cluster` does not understand an IPv6 address in brackets.
        Some(Target::Tcp(Address { host, port })) => format!("{host}:{port}"),
        _ => "HOST:PORT".to_owned(),
    };
    let line = format!("{REDIS_CLI}{} --cluster call {}", tls.unwrap_or_default(), quote_for_shell(&seed));
    cluster.operator.adapt_line(&line)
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
