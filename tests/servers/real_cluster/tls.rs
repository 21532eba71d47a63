//! Clusters with TLS.

use common::authority::Authority;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, Shape, available, server};

/// The name in the certificate of every node. Nodes announce IP addresses, so clients must configure this name.
const NAME: &str = "redis.test";

/// Adds a certificate of this authority to all nodes, and TLS on the cluster bus.
fn with_certificates(shape: Shape, authority: &Authority) -> Shape {
    let (certificate, key) = authority.issue("node", NAME);
    shape
        .conf(&format!("tls-ca-cert-file {}", authority.path("ca.pem").display()))
        .conf(&format!("tls-cert-file {}", certificate.display()))
        .conf(&format!("tls-key-file {}", key.display()))
        .conf("tls-cluster yes")
        .conf("tls-replication yes")
}

/// A configuration with this seed and these keys in `tls`.
fn yaml(seed: &str, tls: &str) -> String {
    format!("clusters: [{{name: {CLUSTER}, seeds: [\"{seed}\"], tls: {{{tls}}}}}]")
}

fn assert_reachable(exporter: &Exporter, nodes: &[String]) {
    let samples = exporter.until("all nodes reply", |s| {
        s.find("rediscluster_nodes_reachable", &[]) == Some(nodes.len() as f64)
    });
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), nodes.len() as f64);
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
    for node in nodes {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }
}

fn assert_tls_error(exporter: &Exporter, node: &str, reason: &str) {
    let labels = [("redis_node", node), ("error", "tls")];
    let samples = exporter.until(&format!("a failure of TLS: {reason}"), |s| {
        s.find("rediscluster_node_ask_error", &labels) == Some(1.0)
    });
    assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
    assert!(exporter.log().contains(reason), "not logged: {reason}\n{}", exporter.log());
}

#[test]
fn tls_only_cluster_works_and_certificate_errors_are_reported() {
    if !available(&server()) {
        return;
    }

    let authority = Authority::new();
    let other_authority = Authority::new();
    let shape = with_certificates(Cluster::of(3, 1), &authority).conf("port 0").conf("tls-port {port}");
    let (certificate, key) = authority.issue("client", "monitor");
    let path = |file: &str| authority.path(file).display().to_string();
    let certificate = certificate.display().to_string();
    let key = key.display().to_string();
    let ca = path("ca.pem");
    let options = format!("--tls --cacert {ca} --cert {certificate} --key {key} --sni {NAME}");
    let cluster = shape.cli_options(&options).boot();
    let address = cluster.primary(0);
    let seed = format!("rediss://{address}");
    let mutual = format!("cert_file: {certificate}, key_file: {key}");

    // By default servers require a client certificate.
    let exporter =
        Exporter::with_file(&yaml(&seed, &format!("ca_file: {ca}, server_name: {NAME}, {mutual}")));
    assert_reachable(&exporter, cluster.nodes());
    exporter.until("PINGs are timed below TLS", |s| {
        s.all("rediscluster_node_ping_seconds_count", &[]).count() == 3
    });

    exporter.reload(&yaml(&seed, &format!("ca_file: {ca}, server_name: {NAME}")));
    let labels = [("redis_node", address), ("error", "tls")];
    exporter.until("a connection refused without a client certificate", |s| {
        s.find("rediscluster_node_ask_error", &labels) == Some(1.0)
    });

    // A client certificate of another authority locks out only the exporter.
    let (other_certificate, other_key) = other_authority.issue("client", "monitor");
    let files = format!("cert_file: {}, key_file: {}", other_certificate.display(), other_key.display());
    let rejected = Exporter::with_file(&yaml(&seed, &format!("ca_file: {ca}, server_name: {NAME}, {files}")));
    assert_tls_error(&rejected, address, "UnknownCA");
    let samples = rejected.fresh();
    let firing = |check| samples.sum("rediscluster_check_firing", &[("check", check)]);
    assert_eq!((firing("view_incomplete"), firing("cluster_unreachable")), (1.0, 0.0));

    cluster.all(&["CONFIG", "SET", "tls-auth-clients", "no"]);
    assert_reachable(&exporter, cluster.nodes());

    exporter.reload(&yaml(&seed, "insecure_skip_verify: true"));
    assert_reachable(&exporter, cluster.nodes());

    // The scheme `rediss` and the key `tls` mean the same; one of them is enough.
    exporter.reload(&yaml(address, &format!("ca_file: {ca}, server_name: {NAME}")));
    assert_reachable(&exporter, cluster.nodes());

    let other = other_authority.path("ca.pem").display().to_string();
    let wrong = Exporter::with_file(&yaml(&seed, &format!("ca_file: {other}, server_name: {NAME}")));
    assert_tls_error(&wrong, address, "UnknownIssuer");

    let nameless = Exporter::with_file(&yaml(&seed, &format!("ca_file: {ca}")));
    assert_tls_error(&nameless, address, "not valid for name");

    let plain = Exporter::start(&[address]);
    let samples = plain.fresh();
    assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
    assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", address)]), 0.0);
}

#[test]
fn tls_and_plain_ports_work_at_the_same_time() {
    if !available(&server()) {
        return;
    }

    let authority = Authority::new();
    let shape = with_certificates(Cluster::of(3, 0), &authority);
    let cluster = shape.conf("tls-port {spare}").conf("tls-auth-clients no").boot();
    let mut behind_tls = Vec::new();
    for node in cluster.nodes() {
        let reply = cluster.cli(node, &["CONFIG", "GET", "tls-port"]);
        behind_tls.push(format!("127.0.0.1:{}", reply.lines().nth(1).expect("a value")));
    }

    let plain = Exporter::start(&[cluster.primary(1)]);
    assert_reachable(&plain, cluster.nodes());

    // Over TLS the servers announce their TLS ports.
    let ca = authority.path("ca.pem").display().to_string();
    let tls = format!("ca_file: {ca}, server_name: {NAME}");
    let over_tls = Exporter::with_file(&yaml(&format!("rediss://{}", behind_tls[2]), &tls));
    assert_reachable(&over_tls, &behind_tls);
    assert!(!over_tls.text().contains(cluster.primary(0)), "a plain port is shown");
}
