//! Clients that go on using the old primary after a failover.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use rce_polling::system_clock::now;

use super::access::add_monitor;
use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{WatchedClusters, exporter_config, wait_until};
use common::real_servers::Cluster;

const CODE: &str = "failover_traffic_missing";
const LIMITS: &str = "{ failover_recent_seconds: 6s, failover_traffic_seconds: 1s }";

/// Opens a connection for each name. Each keeps reading a key of slot 0 and ignores redirects, until the result is dropped.
fn start_clients(node: &str, names: &[&str]) -> Sender<()> {
    let mut streams = Vec::new();
    for name in names {
        let mut stream = BufReader::new(TcpStream::connect(node).expect("a connection"));
        send(&mut stream, &format!("CLIENT SETNAME {name}"), 1).expect("a reply");
        streams.push(stream);
    }

    let (running, stopped) = channel();
    std::thread::spawn(move || {
        while stopped.recv_timeout(Duration::from_millis(50)) == Err(RecvTimeoutError::Timeout) {
            streams.retain_mut(|stream| send(stream, "EXISTS {06S}", 20).is_ok());
        }
    });
    running
}

fn send(stream: &mut BufReader<TcpStream>, command: &str, times: usize) -> std::io::Result<()> {
    stream.get_mut().write_all(format!("{command}\r\n").repeat(times).as_bytes())?;
    for line in stream.lines().take(times) {
        line?;
    }
    Ok(())
}

/// The configuration of an exporter that logs in as `user`. It counts the keys only once, because each of the two
/// exporters takes the commands of the other for those of a client.
fn config(user: &str, node: &str) -> String {
    let config = exporter_config(&[("e2e", &format!("redis://{user}:pw@{node}"))], LIMITS);
    config.replace("sweep_interval: 3s", "sweep_interval: 1h")
}

pub(crate) fn scenario(table: &Results) {
    let cluster = Cluster::of(3, 1).node_timeout_ms(5000).boot();
    let truth = ServerState::of(&[&cluster]);
    let old = cluster.primary(0);
    let new = cluster.replica(0);

    add_monitor(&cluster);
    cluster.all(&["ACL", "SETUSER", "few", "on", ">pw", "+@all", "-client|list"]);

    let [stage, few] =
        ["monitor", "few"].map(|user| WatchedClusters::with_config(&cluster, &config(user, old), table));

    let stuck = start_clients(old, &["checkout", "checkout", "search"]);
    few.wait_for_polls(now(), 20);

    let mut act = stage.measure("clients stay at the old primary");
    cluster.cli(new, &["CLUSTER", "FAILOVER"]);
    act.wait_until_visible(|| truth.info(old, "role").as_deref() == Some("slave") && truth.is_healthy());
    let finding = act.expect_finding_after(2, CODE, Subject::Shard);
    assert_eq!(evidence(&finding, "old_primary"), old);

    for (watched, name, text) in [
        (&stage, "redirected_clients", "checkout (2), search (1)"),
        (&few, "clients_not_listed", "the exporter's user lacks +client|list"),
    ] {
        wait_until(text, || {
            let findings = watched.firing().into_values();
            findings
                .flat_map(|finding| finding.evidence)
                .any(|(key, value)| key == name && value.contains(text))
        });
    }

    stage.wait_for_polls(now(), 3);
    let statistics = cluster.cli(old, &["INFO", "commandstats"]);
    let calls = statistics.lines().find(|line| line.starts_with("cmdstat_client|list:calls=1,"));
    assert!(calls.is_some_and(|line| line.contains("rejected_calls=1,")), "once per exporter: {statistics}");

    let report = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).args(["check", old]).output();
    let report = String::from_utf8(report.expect("the program").stdout).expect("text");
    assert!(report.contains("checkout (2), search (1)"), "{report}");

    act.mark_repaired();
    drop(stuck);
    let _restarted = start_clients(new, &["checkout"; 9]);
    stage.wait_for_polls(now(), 2);
    act.expect_end_of(CODE, || truth.is_healthy());
}
