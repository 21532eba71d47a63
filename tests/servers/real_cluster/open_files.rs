//! An exporter that may open fewer files than it has nodes reports that, and no problem of a cluster.

use std::net::TcpStream;
use std::process::Command;

use serde_json::Value;

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};

/// Runs the command in its arguments with a limit that is enough for some dozens of connections.
const LIMITED: [&str; 4] = ["sh", "-c", "ulimit -n 64; exec \"$@\"", "sh"];

/// A cluster without any finding of its own.
fn boot() -> Cluster {
    let cluster = Cluster::of(3, 1).boot();
    for replica in (0..3).map(|at| cluster.replica(at)) {
        await_that("the replica is in sync", || cluster.cli(replica, &["INFO"]).contains("link_status:up"));
    }
    cluster
}

/// One cluster under many names: some get all their connections, one a part, and the others none.
fn write_config(cluster: &Cluster, names: usize) -> tempfile::NamedTempFile {
    let checks = "checks: {clusters_merged: {enabled: false}}";
    let entries =
        (0..names).map(|n| format!("  - {{name: c{n}, seeds: ['{}'], {checks}}}\n", cluster.primary(0)));
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    let config = format!("web: {{header_timeout: 10m}}\nclusters:\n{}", entries.collect::<String>());
    std::fs::write(&file, config).unwrap();
    file
}

/// Checks that the limit is the only urgent finding in a JSON report.
fn assert_only_limit_is_reported(report: &str, limit: u32) {
    let json: Value = serde_json::from_str(report).unwrap();
    let clusters = json["clusters"].as_array().unwrap();
    let findings = clusters.iter().flat_map(|cluster| cluster["findings"].as_array().unwrap());
    let urgent: Vec<_> = findings.filter(|finding| finding["severity"] != "P3").collect();
    assert!(!urgent.is_empty(), "{report}");
    for finding in urgent {
        assert_eq!(finding["check"], "view_incomplete", "{finding}");
        assert!(finding.to_string().contains(&format!("its limit of {limit} open files")), "{finding}");
    }
}

#[test]
fn running_exporter_reports_its_limit_and_serves_new_clients() {
    if !available(&server()) {
        return;
    }

    let cluster = boot();
    let config = write_config(&cluster, 12);
    // One process polls 72 nodes. On a busy machine, the usual timeout of the tests would make some of them count as down.
    let flags = [
        "--config.file",
        config.path().to_str().unwrap(),
        "--poll.interval",
        "4s",
        "--poll.timeout",
        "3900ms",
    ];
    let exporter = Exporter::with_flags_through(&LIMITED, &flags);

    exporter.until("each cluster was polled several times", |samples| {
        (0..12).all(|n| {
            samples.sum("rediscluster_exporter_polls_total", &[("redis_cluster", &format!("c{n}"))]) > 2.0
        })
    });

    assert_only_limit_is_reported(&exporter.get("/api/v1/clusters", "").unwrap().body, 64);
    let log = exporter.log();
    assert!(log.contains("event=out_of_files") && !log.contains("_down"), "{log}");

    // These connections are more than the reserved descriptors. No timeout closes them during the test.
    let idle: Vec<_> = (0..30).map(|_| TcpStream::connect(&exporter.address).unwrap()).collect();
    assert_eq!(exporter.get("/metrics", "").map(|response| response.code), Some(200));
    drop(idle);
}

#[test]
fn exporter_with_more_clusters_than_files_serves_its_metrics() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).boot();
    let config = write_config(&cluster, 60);
    let flags =
        ["--config.file", config.path().to_str().unwrap(), "--poll.interval", "2m", "--poll.timeout", "1m"];

    let exporter = Exporter::with_flags_through(&LIMITED, &flags);

    await_that("the metrics show that some nodes are reached", || {
        let body = exporter.get("/metrics", "").map(|response| response.body).unwrap_or_default();
        let reached =
            body.lines().filter(|line| line.starts_with("rediscluster_node_up{") && line.ends_with(" 1"));
        reached.count() >= 10 && exporter.log().contains("event=out_of_files")
    });
}

#[test]
fn commands_report_the_limit_and_no_problem_of_the_cluster() {
    if !available(&server()) {
        return;
    }

    let cluster = boot();
    // The process itself needs 12 descriptors. Those that the test has inherited are closed, so that they do not count.
    let run = |limit: u32, arguments: &str| {
        let script = format!(
            "for fd in {{3..20}}; do eval \"exec $fd<&-\"; done; ulimit -n {limit}; exec \"$0\" {arguments} --poll.interval 2s {}",
            cluster.primary(0)
        );
        let program = env!("CARGO_BIN_EXE_redis-cluster-exporter");
        let output = Command::new("bash").args(["-c", &script, program]).output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        assert!(printed.contains(&format!("{limit} open files")), "{printed}");
        (output.status.code().unwrap(), printed)
    };

    // With one connection the result is unknown. With more it is a P2 if they lead to a majority of the primaries.
    for (limit, codes) in [(13, &[3][..]), (15, &[1, 3])] {
        let (code, report) = run(limit, "check --format json");
        assert!(codes.contains(&code), "{code}: {report}");
        assert_only_limit_is_reported(&report, limit);
    }

    assert_eq!([run(13, "ok-to-stop").0, run(13, "plan rebalance").0], [3, 3]);
}
