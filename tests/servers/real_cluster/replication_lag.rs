//! Replication lag: near zero for a replica in sync, the true difference for one that has stopped. The tests also print
//! the lag by the offset that the replica last acknowledged, which is up to a second old.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, field, server};

const MB: f64 = 1e6;

/// Writes to slot 0 of a node, 10 kB at a time in pipelines of 100, until `end` is set or `limit` bytes are written.
fn write(address: &str, end: &AtomicBool, limit: usize) -> usize {
    write_to_stream(&mut TcpStream::connect(address).expect("connect"), end, limit)
}

/// Writes like [`write`], but waits every 4 MB until the replica has received everything.
fn write_in_sync(address: &str, end: &AtomicBool) -> usize {
    let mut stream = TcpStream::connect(address).expect("connect");
    let mut written = 0;
    while !end.load(Ordering::Relaxed) {
        written += write_to_stream(&mut stream, end, 4_000_000);
        stream.write_all(b"WAIT 1 5000\r\n").expect("write");
        let mut reply = [0; 4];
        stream.read_exact(&mut reply).expect("number of replicas");
        assert_eq!(&reply, b":1\r\n");
    }
    written
}

fn write_to_stream(stream: &mut TcpStream, end: &AtomicBool, limit: usize) -> usize {
    let value = "x".repeat(10_000);
    let batch = format!("*3\r\n$3\r\nSET\r\n$5\r\n{{06S}}\r\n$10000\r\n{value}\r\n").repeat(100);
    let mut replies = [0; 500];
    let mut written = 0;
    while !end.load(Ordering::Relaxed) && written < limit {
        stream.write_all(batch.as_bytes()).expect("write");
        stream.read_exact(&mut replies).expect("100 times +OK");
        assert!(replies.starts_with(b"+OK\r\n"), "{}", String::from_utf8_lossy(&replies));
        written += batch.len();
    }
    written
}

/// `master_repl_offset` minus the offset that the first replica last acknowledged, from one INFO of the primary.
fn acknowledged_lag(info: &str) -> Option<f64> {
    let own: f64 = field(info, "master_repl_offset")?.parse().ok()?;
    let slave = field(info, "slave0")?;
    let offset: f64 = slave.split(',').find_map(|pair| pair.strip_prefix("offset="))?.parse().ok()?;
    Some(own - offset)
}

#[test]
fn replica_in_sync_has_no_lag_during_writes() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let exporter = Exporter::start(&[cluster.primary(0)]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));

    let in_step = measure_lag(&cluster, &exporter, write_in_sync);
    let free = measure_lag(&cluster, &exporter, |address, end| write(address, end, usize::MAX));
    for (how, MeasuredLag { written, lag, acknowledged }) in [("in step", &in_step), ("freely", &free)] {
        println!(
            "{:.0} MB written {how}; median lag {:.2} MB, by acknowledged offset {:.2} MB",
            written / MB,
            lag / MB,
            acknowledged / MB
        );
        assert!(*written > MB, "nothing was written, so the test proves nothing");
    }

    assert!(in_step.lag < 10.0 * MB, "lag of {} bytes on a replica in sync", in_step.lag);
    // The true lag depends on the load of the machine. Acknowledgements are up to a second old.
    let bound = (0.25 * free.acknowledged).max(10.0 * MB);
    assert!(free.lag < bound, "lag of {} bytes on a replica that receives everything", free.lag);
}

/// Bytes written, and the lags of the first replica in the meantime.
struct MeasuredLag {
    written: f64,
    /// The median of the polls. On a busy machine, a single poll reads the two offsets far apart, and the writes in between are
    /// only estimated.
    lag: f64,
    /// The largest lag by the acknowledged offset.
    acknowledged: f64,
}

/// Writes during eight polls.
fn measure_lag(
    cluster: &Cluster,
    exporter: &Exporter,
    write: impl Fn(&str, &AtomicBool) -> usize + Sync,
) -> MeasuredLag {
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let end = AtomicBool::new(false);
    let mut lags = Vec::new();
    let mut acknowledged = 0_f64;

    let written = std::thread::scope(|scope| {
        let writer = scope.spawn(|| write(primary, &end));
        for _ in 0..8 {
            let samples = exporter.fresh();
            let read = samples.find("rediscluster_node_replication_lag_bytes", &[("redis_node", replica)]);
            lags.extend(read);
            let info = cluster.cli(primary, &["INFO", "replication"]);
            acknowledged = acknowledged.max(acknowledged_lag(&info).unwrap_or(0.0));
        }
        end.store(true, Ordering::Relaxed);
        writer.join().expect("writer")
    });

    lags.sort_by(f64::total_cmp);
    MeasuredLag { written: written as f64, lag: lags[lags.len() / 2], acknowledged }
}

#[test]
fn lag_is_the_difference_of_offsets_when_the_link_is_down() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let exporter = Exporter::start(&[primary]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    write(primary, &AtomicBool::new(false), 1_000_000);

    // The replica loses its link and cannot reconnect; both nodes still reply.
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "-psync", "-sync"]), "OK");
    assert_eq!(cluster.cli(primary, &["CLIENT", "KILL", "TYPE", "replica"]), "1");
    let labels = [("redis_node", replica)];
    exporter
        .until("the link is down", |s| s.find("rediscluster_node_replication_link_up", &labels) == Some(0.0));
    write(primary, &AtomicBool::new(false), 20_000_000);

    // The first poll after the writes still extends the primary's offset by their rate.
    exporter.fresh();
    let samples = exporter.fresh();
    let own = cluster.number(primary, &["INFO", "replication"], "master_repl_offset");
    let truth = own - cluster.number(replica, &["INFO", "replication"], "slave_repl_offset");
    let lag = samples.value("rediscluster_node_replication_lag_bytes", &labels);
    let acknowledged = acknowledged_lag(&cluster.cli(primary, &["INFO", "replication"]));

    println!("true difference {truth} bytes, lag {lag}, by acknowledged offset {acknowledged:?}");
    assert!(truth > 20.0 * MB);
    assert!((lag - truth).abs() <= 0.05 * truth, "true difference {truth}, lag {lag}");
}

#[test]
fn lag_of_a_frozen_replica_is_everything_written_since() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(30_000).boot();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let exporter = Exporter::start(&[primary]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    write(primary, &AtomicBool::new(false), 1_000_000);

    let offset = |node, key| cluster.number(node, &["INFO", "replication"], key);
    await_that("the replica has received everything", || {
        offset(primary, "master_repl_offset") == offset(replica, "slave_repl_offset")
    });
    exporter.fresh();
    let last_offset = offset(replica, "slave_repl_offset");

    cluster.stop(replica);
    write(primary, &AtomicBool::new(false), 20_000_000);

    let labels = [("redis_node", replica)];
    exporter.until("the replica is down", |s| s.find("rediscluster_node_up", &labels) == Some(0.0));
    let samples = exporter.fresh();
    let info = cluster.cli(primary, &["INFO", "replication"]);
    let truth = offset(primary, "master_repl_offset") - last_offset;
    let lag = samples.value("rediscluster_node_replication_lag_bytes", &labels);
    let acknowledged = acknowledged_lag(&info);

    println!("true difference {truth} bytes, lag {lag}, by acknowledged offset {acknowledged:?}");
    assert!(truth > 20.0 * MB);
    assert!((lag - truth).abs() <= 0.05 * truth, "true difference {truth}, lag {lag}");
    assert_eq!(samples.value("rediscluster_node_replication_lag_estimated", &labels), 1.0);

    cluster.resume(replica);
    let samples = exporter.until("it has caught up", |s| {
        s.find("rediscluster_node_replication_lag_estimated", &labels) == Some(0.0)
            && s.find("rediscluster_node_replication_lag_bytes", &labels).is_some_and(|lag| lag < MB)
    });
    assert_eq!(samples.value("rediscluster_node_up", &labels), 1.0);
}
