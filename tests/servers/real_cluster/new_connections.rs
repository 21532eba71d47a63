//! Servers that go on serving old connections and take no new ones, and addresses where new clients do not arrive.

use std::net::TcpStream;
use std::process::Command;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use serde_json::Value as Json;

use common::authority::Authority;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, HANGS, available, await_that, free_port, server, set, skip};

fn write_config(seeds: &[String], keys: &str) -> String {
    format!("poll: {{slow_interval: 3s}}\nclusters: [{{name: {CLUSTER}, seeds: {seeds:?}, {keys}}}]")
}

/// The situations of the findings of a check, each with its first node.
fn list_situations(report: &str, check: &str) -> Vec<(String, String)> {
    let report: Json = serde_json::from_str(report).expect("JSON");
    let findings = report["clusters"][0]["findings"].as_array().expect("findings").iter();
    let text = |value: &Json| value.as_str().unwrap_or_default().to_owned();
    let findings = findings.filter(|finding| finding["check"] == check);
    findings.map(|finding| (text(&finding["subject"]["nodes"][0]), text(&finding["situation"]))).collect()
}

/// Waits until the findings of a check are these, in any order.
fn await_findings(exporter: &Exporter, check: &str, expected: &[(&str, &str)]) {
    let mut report = String::new();
    for _ in 0..HANGS.as_secs() * 4 {
        report = exporter.get("/api/v1/clusters", "").expect("a response").body;
        let found = list_situations(&report, check);
        let is_found = |(node, name): &(&str, &str)| found.iter().any(|it| it.0 == *node && it.1 == *name);
        if found.len() == expected.len() && expected.iter().all(is_found) {
            return;
        }
        std::thread::sleep(Duration::from_millis(250));
    }
    panic!("{check}: expected {expected:?}, found {:?}\n{}", list_situations(&report, check), exporter.log());
}

/// The findings of a check that the command `check` reports.
fn run_check(config: &str, check: &str) -> Vec<(String, String)> {
    let file = tempfile::Builder::new().suffix(".yaml").tempfile().expect("a file");
    std::fs::write(&file, config).expect("written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["check", "--format", "json", "--poll.interval", "2s", "--config.file"]).arg(file.path());
    list_situations(&String::from_utf8_lossy(&command.env_clear().output().expect("check").stdout), check)
}

fn limit_open_files(pid: u32, files: u32) {
    let status =
        Command::new("prlimit").args([format!("--pid={pid}"), format!("--nofile={files}:")]).status();
    assert!(status.expect("prlimit").success());
}

#[test]
fn primaries_that_take_no_new_clients_are_found_with_the_cause() {
    if !available(&server()) || !available("prlimit") {
        return;
    }

    let cluster = Cluster::of(4, 0).node_timeout_ms(60_000).conf("maxclients 1000").boot();
    let [full, without_files, moved, with_password] = [0, 1, 2, 3].map(|index| cluster.primary(index));
    let exporter = Exporter::with_file(&write_config(cluster.nodes(), ""));
    exporter.until("all nodes are probed", |s| {
        s.all("rediscluster_node_connect_duration_seconds", &[]).count() == 4
    });

    let (_running, end) = channel::<()>();
    let addresses = [full, moved].map(str::to_owned);
    std::thread::spawn(move || {
        while end.recv_timeout(Duration::from_millis(50)) == Err(RecvTimeoutError::Timeout) {
            for address in &addresses {
                drop(TcpStream::connect(address));
            }
        }
    });

    set(&cluster, with_password, "requirepass", "secret");
    await_findings(&exporter, "node_unreachable", &[(with_password, "login_rejected")]);

    let _clients = Vec::from_iter((0..50).map(|_| TcpStream::connect(full).expect("a connection")));
    // With the limit set first, a brief connection could take a place from these clients, and then leave it free.
    set(&cluster, full, "maxclients", "50");
    await_findings(&exporter, "connections_refused", &[(full, "limit_reached")]);

    limit_open_files(cluster.pid(without_files), 8);
    await_findings(
        &exporter,
        "connections_refused",
        &[(full, "limit_reached"), (without_files, "no_descriptors")],
    );

    limit_open_files(cluster.pid(without_files), 1000);
    // The exporter needs some time to learn that clients connect all the time.
    await_that("the usual rate is known", || {
        cluster.number(moved, &["INFO"], "total_connections_received") > 400.0
    });
    set(&cluster, moved, "bind", "127.0.0.2");
    await_findings(
        &exporter,
        "connections_refused",
        &[(full, "limit_reached"), (moved, "no_connection_arrives")],
    );

    let samples = exporter.scrape();
    assert_eq!(samples.sum("rediscluster_node_up", &[]), 4.0, "the old connections work");
    let results = cluster
        .nodes()
        .iter()
        .map(|node| samples.value("rediscluster_node_connect_up", &[("redis_node", node)]));
    assert_eq!(Vec::from_iter(results), [0.0, 1.0, 0.0, 0.0]);
    assert_eq!(
        samples.value("rediscluster_node_connect_error", &[("redis_node", full), ("error", "rejected")]),
        1.0
    );
}

#[test]
fn certificate_is_that_of_the_newest_handshake_and_port_zero_is_found() {
    if !available(&server()) {
        return;
    }

    let authority = Authority::new();
    let (certificate, key) = authority.issue_until("node", "127.0.0.1", 2100);
    let [certificate, key, ca] =
        [certificate, key, authority.path("ca.pem")].map(|path| path.display().to_string());
    let cluster = Cluster::of(3, 0)
        .conf("port 0\ntls-port {port}\ntls-cluster yes\ntls-auth-clients no")
        .conf(&format!("tls-ca-cert-file {ca}\ntls-cert-file {certificate}\ntls-key-file {key}"))
        .cli_options("--tls --insecure")
        .boot();

    let config = write_config(
        cluster.nodes(),
        &format!("tls: {{ca_file: {ca}}}, limits: {{certificate_remaining_seconds: 36500d}}"),
    );
    let exporter = Exporter::with_file(&config);
    exporter.settled(6);
    let connections = cluster.list_poll_connections();
    let node = cluster.primary(0);

    await_findings(
        &exporter,
        "cert_expiring",
        &Vec::from_iter(cluster.nodes().iter().map(|node| (&**node, "certificate_of_a_node"))),
    );

    authority.issue("node", "127.0.0.1");
    cluster.all(&["CONFIG", "SET", "tls-cert-file", &certificate]);
    await_findings(&exporter, "cert_expiring", &[]);

    authority.issue_until("node", "127.0.0.1", 2020);
    set(&cluster, node, "tls-cert-file", &certificate);
    await_findings(&exporter, "connections_refused", &[(node, "certificate_expired")]);
    await_findings(&exporter, "cert_expiring", &[(node, "certificate_of_a_node")]);
    assert_eq!(
        run_check(&config, "connections_refused"),
        [(node.to_owned(), "certificate_expired".to_owned())]
    );

    authority.issue("node", "127.0.0.1");
    set(&cluster, node, "tls-cert-file", &certificate);
    await_findings(&exporter, "connections_refused", &[]);
    assert_eq!(cluster.list_poll_connections(), connections, "the old connections stay");

    if !cluster.cli(node, &["CLUSTER", "MYSHARDID"]).starts_with("ERR") {
        return skip("a server before 7.2, which announces port 0");
    }

    cluster.all(&["CONFIG", "SET", "tls-cluster", "no"]);
    let all = Vec::from_iter(cluster.nodes().iter().map(|node| (&**node, "wrong_announced_address")));
    await_findings(&exporter, "address_lost", &all);

    for node in cluster.nodes() {
        set(&cluster, node, "cluster-announce-port", node.rsplit(':').next().expect("a port"));
    }
    await_findings(&exporter, "address_lost", &[]);
}

#[test]
#[ignore = "needs Valkey 9; `make long RUN=repair` runs it"]
fn wrong_port_for_clients_is_found_although_the_replica_is_connected() {
    const SETTING: &str = "cluster-announce-client-port";
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let node = cluster.primary(1);
    let port = free_port();
    let config = write_config(&cluster.nodes()[..1], "");
    let exporter = Exporter::with_file(&config);

    set(&cluster, node, SETTING, &port.to_string());
    let announced = format!("127.0.0.1:{port}");
    await_findings(&exporter, "address_lost", &[(&announced, "wrong_announced_address")]);
    assert_eq!(run_check(&config, "address_lost"), [(announced, "wrong_announced_address".to_owned())]);
}

#[test]
fn probes_add_nothing_to_the_acl_log_and_can_be_turned_off() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).conf("user monitor on >secret +@all -client -ping").boot();
    let node = cluster.primary(0);
    let count = |field| cluster.number(node, &["INFO"], field);
    let login = "username: monitor, password: secret";
    let exporter = Exporter::with_file(&write_config(cluster.nodes(), login));
    exporter.until("the key count, which also sends PING, is over", |samples| {
        samples.find("rediscluster_check_unknown", &[("check", "orphaned_keys")]) == Some(0.0)
    });

    let logins = || {
        let statistics = cluster.cli(node, &["INFO", "commandstats"]);
        statistics.lines().find(|line| line.starts_with("cmdstat_auth")).map(str::to_owned)
    };

    // On a busy machine, the exporter also logs in to read the slow log, and that connection does get refusals.
    await_that("a probe without a refusal", || {
        cluster.cli(node, &["ACL", "LOG", "RESET"]);
        let errors = count("total_error_replies");
        let earlier_logins = logins();

        await_that("a login", || logins() != earlier_logins);
        assert_eq!(exporter.fresh().value("rediscluster_node_connect_up", &[]), 1.0);

        cluster.cli(node, &["ACL", "LOG"]).trim().is_empty() && count("total_error_replies") == errors
    });

    exporter.reload(&write_config(cluster.nodes(), &format!("{login}, connection_probes: false")));
    exporter.until("no result", |samples| samples.find("rediscluster_node_connect_up", &[]).is_none());
}
