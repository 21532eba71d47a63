//! Certificates and the password of a TLS-only cluster are replaced, on both sides, while it is polled.

use std::path::Path;

use common::authority::Authority;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, server};

/// The name in the certificate of every node.
const NAME: &str = "redis.test";

/// Permissions of the exporter's user that every server since 7.0 knows.
const RIGHTS: [&str; 12] = [
    "resetkeys",
    "resetchannels",
    "-@all",
    "+ping",
    "+info",
    "+cluster|info",
    "+cluster|nodes",
    "+cluster|links",
    "+config|get",
    "+lastsave",
    "+time",
    "+client|setname",
];

/// Replaces a file atomically.
fn replace_file(path: &Path, text: &str) {
    let fresh = path.with_extension("fresh");
    std::fs::write(&fresh, text).expect("written");
    std::fs::rename(fresh, path).expect("renamed");
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).expect("a file")
}

/// The cluster, the exporter, and the directory with the files of both.
struct TlsCluster {
    cluster: Cluster,
    exporter: Exporter,
    files: Authority,
}

impl TlsCluster {
    fn path(&self, file: &str) -> String {
        self.files.path(file).display().to_string()
    }

    /// Makes the nodes reload their certificate, key and authorities.
    fn reload_node_certificates(&self) {
        let ca = self.path("trust.pem");
        let certificate = self.path("node.pem");
        let key = self.path("node.key");
        self.cluster.all(&[
            "CONFIG",
            "SET",
            "tls-ca-cert-file",
            &ca,
            "tls-cert-file",
            &certificate,
            "tls-key-file",
            &key,
        ]);
    }

    /// Replaces certificate and key of `who` by new ones from another authority.
    fn replace_certificate(&self, from: &Authority, who: &str, name: &str) {
        let (certificate, key) = from.issue(who, name);
        replace_file(&self.files.path(&format!("{who}.key")), &read(&key));
        replace_file(&self.files.path(&format!("{who}.pem")), &read(&certificate));
    }

    /// Closes all client connections. Only the current poll may fail; then all nodes must reply over new connections.
    fn assert_reconnects(&self, what: &str) {
        let nodes = self.cluster.nodes().len() as f64;
        let count = |family: &str| self.exporter.scrape().sum(family, &[]);
        let connects = "rediscluster_exporter_connects_total";
        let errors = "rediscluster_exporter_ask_errors_total";
        let connects_before = count(connects);
        let errors_before = count(errors);

        for node in self.cluster.nodes() {
            self.cluster.cli(node, &["CLIENT", "KILL", "TYPE", "normal"]);
        }

        self.exporter.until(&format!("new connections, {what}"), |samples| {
            samples.sum(connects, &[]) >= connects_before + nodes
                && samples.find("rediscluster_nodes_reachable", &[]) == Some(nodes)
        });

        let missed = count(errors) - errors_before;
        assert!(missed <= nodes, "{what}: {missed} failures of {nodes} nodes\n{}", self.exporter.log());

        for _ in 0..3 {
            let samples = self.exporter.fresh();
            assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), nodes, "{what}");
        }
        assert_eq!(
            count(errors) - errors_before,
            missed,
            "{what}: failures continue\n{}",
            self.exporter.log()
        );
    }
}

#[test]
fn certificates_and_password_are_rotated_without_failed_polls() {
    if !available(&server()) {
        return;
    }

    let home = Authority::new();
    let next = Authority::new();
    home.issue("node", NAME);
    home.issue("client", "monitor");

    let path = |file: &str| home.path(file).display().to_string();
    let old = read(&home.path("ca.pem"));
    let new = read(&next.path("ca.pem"));
    replace_file(&home.path("trust.pem"), &old);
    replace_file(&home.path("password"), "first\n");
    let trust = path("trust.pem");
    let certificate = path("client.pem");
    let key = path("client.key");
    let options = format!("--tls --cacert {trust} --cert {certificate} --key {key} --sni {NAME}");

    let cluster = Cluster::of(3, 1)
        .conf("port 0")
        .conf("tls-port {port}")
        .conf("tls-cluster yes")
        .conf("tls-replication yes")
        .conf(&format!("tls-ca-cert-file {trust}"))
        .conf(&format!("tls-cert-file {}", path("node.pem")))
        .conf(&format!("tls-key-file {}", path("node.key")))
        .cli_options(&options)
        .boot();
    cluster.all(&[&["ACL", "SETUSER", "monitor", "on", ">first"], &RIGHTS[..]].concat());

    let exporter = Exporter::with_file(&format!(
        "clusters: [{{name: {CLUSTER}, seeds: [\"rediss://{}\"], username: monitor, password_file: {}, \
         tls: {{ca_file: {trust}, cert_file: {certificate}, key_file: {key}, server_name: {NAME}}}}}]",
        cluster.primary(0),
        path("password"),
    ));
    let nodes = cluster.nodes().len() as f64;
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(nodes));
    let scenario = TlsCluster { cluster, exporter, files: home };

    // First both sides trust the old and the new authority, then both get certificates of the new one.
    replace_file(&scenario.files.path("trust.pem"), &format!("{old}{new}"));
    scenario.reload_node_certificates();
    scenario.assert_reconnects("with two authorities");

    scenario.replace_certificate(&next, "node", NAME);
    scenario.reload_node_certificates();
    scenario.assert_reconnects("with new certificates of the nodes");

    scenario.replace_certificate(&next, "client", "monitor");
    scenario.assert_reconnects("with a new client certificate");

    replace_file(&scenario.files.path("trust.pem"), &new);
    scenario.reload_node_certificates();
    scenario.assert_reconnects("without the old authority");

    // First both passwords are valid, then only the new one.
    scenario.cluster.all(&["ACL", "SETUSER", "monitor", ">second"]);
    replace_file(&scenario.files.path("password"), "second\n");
    scenario.assert_reconnects("with two passwords");

    scenario.cluster.all(&["ACL", "SETUSER", "monitor", "<first"]);
    scenario.assert_reconnects("with only the new password");

    let log = scenario.exporter.log();
    assert!(!log.contains("first") && !log.contains("second"), "the log contains a password:\n{log}");
}
