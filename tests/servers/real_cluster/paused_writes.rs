//! A real primary with workers in blocking commands, and then with paused writes.

use std::io::Write;
use std::net::TcpStream;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use super::denied_settings::{check, create_user, seed};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, field, server};

/// Sends commands, and does not wait for their replies.
fn send(node: &str, commands: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node).unwrap();
    write!(stream, "{commands}\r\n").unwrap();
    stream
}

#[test]
fn paused_writes_are_told_from_workers() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    create_user(&cluster, true);
    let _workers =
        ["BLPOP jobs 0", "XREAD BLOCK 0 STREAMS events $", "SET a 1\r\nWAIT 1 0"].map(|it| send(node, it));
    await_that("the workers wait", || cluster.number(node, &["INFO"], "blocked_clients") == 3.0);

    let exporter = Exporter::start(&[&seed(&cluster)]);
    let firing = "rediscluster_check_firing";
    let refused = [("check", "commands_refused")];
    for _ in 0..4 {
        exporter.fresh();
    }
    assert_eq!(exporter.fresh().value(firing, &refused), 0.0);
    let lists = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_client|list");
    assert!(lists.as_ref().is_none_or(|counts| counts.starts_with("calls=1,")), "{lists:?}");

    cluster.all(&["CLIENT", "PAUSE", "600000", "WRITE"]);
    // This client gives up on each write, and is not connected most of the time.
    let (running, end) = channel::<()>();
    let address = node.to_owned();
    std::thread::spawn(move || {
        while end.recv_timeout(Duration::from_millis(500)) == Err(RecvTimeoutError::Timeout) {
            let _writer = send(&address, "SET a 2");
            std::thread::sleep(Duration::from_millis(400));
        }
    });

    exporter.until("the pause is found", |samples| samples.value(firing, &refused) == 1.0);
    let (code, report) = check(&cluster);
    assert_eq!(
        (code, &report["findings"][0]["situation"]),
        (Some(2), &"writes_are_paused".into()),
        "{report:#}"
    );

    if field(&cluster.cli(node, &["INFO"]), "paused_actions").is_none() {
        cluster.all(&["ACL", "SETUSER", "monitor", "-client"]);
        let (code, report) = check(&cluster);
        assert!(
            code != Some(2) && report["notes"].to_string().contains("writes_may_be_paused"),
            "{report:#}"
        );
    }

    cluster.all(&["CLIENT", "UNPAUSE"]);
    exporter.until("the pause has ended", |samples| samples.value(firing, &refused) == 0.0);
    drop(running);
}
