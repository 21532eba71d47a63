//! Prometheus scrapes the exporter in both formats, promtool accepts the metrics, and the documented queries work.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use super::command_totals::start_exact_exporter;
use common::application::Application;
use common::exporter::Exporter;
use common::prometheus::{Prometheus, get};
use common::real_servers::{Cluster, available, await_that, free_port, server};

const HISTOGRAMS: [&str; 2] = ["rediscluster_node_ping_seconds", "rediscluster_command_duration_seconds"];
const OPTIONAL: [&str; 2] = ["rediscluster_client_connections", "rediscluster_key_prefix_keys"];

/// Forwards every request to `target` as one for text format 0.0.4, because Prometheus always prefers OpenMetrics.
fn start_text_proxy(target: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bind");
    let address = listener.local_addr().expect("address").to_string();

    std::thread::Builder::new()
        .spawn(move || {
            for stream in listener.incoming() {
                let Ok(mut stream) = stream else { continue };
                let head =
                    BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
                if head.count() == 0 {
                    continue;
                }
                let answer = get(&target, "/metrics", "text/plain;version=0.0.4").unwrap_or_default();
                // Prometheus may have closed the connection already.
                drop(stream.write_all(answer.as_bytes()));
            }
        })
        .expect("thread");
    address
}

/// Starts an exporter with all metrics, and waits until it has them.
fn start_with_all_metrics(cluster: &Cluster) -> Exporter {
    let node = cluster.primary(0);
    let _application = Application::start(node, &[&["SET", "{b}:1", "x"]]);
    let exporter = start_exact_exporter(node, "client_stats: true, key_prefixes: true");

    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    for name in HISTOGRAMS.map(|name| format!("{name}_count")).into_iter().chain(OPTIONAL.map(str::to_owned))
    {
        exporter.until(&name, |s| s.all(&name, &[]).any(|(_, value)| value > 0.0));
    }
    exporter
}

#[test]
fn prometheus_scrapes_both_formats() {
    if !available(&server()) || !available("prometheus") {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let exporter = start_with_all_metrics(&cluster);

    let openmetrics =
        exporter.get("/metrics", "application/openmetrics-text;version=1.0.0").expect("a response");
    assert!(
        openmetrics.head.to_lowercase().contains("content-type: application/openmetrics-text; version=1.0.0")
    );
    assert!(openmetrics.body.ends_with("# EOF\n"));

    let text = start_text_proxy(exporter.address.clone());
    let prometheus = Prometheus::start(&[("openmetrics", &exporter.address), ("text", &text)]);
    for job in ["openmetrics", "text"] {
        await_that(&format!("up is 1 for the job {job}"), || {
            prometheus.is_one(&format!("up{{job=\"{job}\"}}"))
        });
        let covered = format!("rediscluster_slots_covered{{job=\"{job}\"}}==bool 16384");
        assert!(prometheus.is_one(&covered), "{}", prometheus.query(&covered));
        let nodes = format!("count(rediscluster_node_up{{job=\"{job}\"}}==1)==bool 6");
        assert!(prometheus.is_one(&nodes), "{}", prometheus.query(&nodes));

        for histogram in HISTOGRAMS {
            let median =
                format!("histogram_quantile(0.5, sum by (le) ({histogram}_bucket{{job=\"{job}\"}}))");
            assert!(prometheus.is_one(&format!("{median} > bool 0")), "{}", prometheus.query(&median));
        }
    }
}

#[test]
fn promtool_accepts_the_metrics() {
    if !available(&server()) || !available("promtool") {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let text = start_with_all_metrics(&cluster).text();

    let mut promtool = Command::new("promtool")
        .args(["check", "metrics"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("promtool");
    promtool.stdin.take().expect("stdin").write_all(text.as_bytes()).expect("written");
    let output = promtool.wait_with_output().expect("promtool");

    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.is_empty(), "{}\n{text}", output.status);
}

fn list_queries(page: &str) -> Vec<&str> {
    let blocks = page.split("```promql\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.flat_map(|block| block.split("\n\n")).collect()
}

#[test]
fn queries_of_the_four_signals_work_with_a_pair_and_a_blind_exporter() {
    if !available(&server()) || !available("prometheus") {
        return;
    }

    let [fragmentation, lag, coverage, gossip, bandwidth, availability] =
        list_queries(include_str!("../../../docs/signals.md"))[..]
    else {
        panic!("each query of the page needs a test");
    };
    let mut codes = include_str!("../../../docs/signals.md").split('`');
    let not_covered = codes.find(|code| code.contains("(rediscluster_up) unless")).unwrap();

    let cluster = Cluster::of(3, 1).node_timeout_ms(3000).boot();
    // On a busy machine, the script below can outlast the node timeout. A failover would end both the lag and the fragmentation.
    cluster.all(&["CONFIG", "SET", "cluster-replica-no-failover", "yes"]);
    let seeds = [cluster.primary(0), cluster.primary(1), &format!("127.0.0.1:{}", free_port())];
    let exporters = seeds.map(|seed| Exporter::start(&[seed]));
    let prometheus =
        Prometheus::start(&exporters.each_ref().map(|exporter| ("redis-cluster", &*exporter.address)));

    let expect = |query: &str, condition: &str, series: usize| {
        let test = format!("count(({query}) {condition}) == bool {series}");
        await_that(&test, || prometheus.is_one(&test));
    };

    expect("rediscluster_up", ">= 0", 3);
    expect(fragmentation, "> 0 < 3e7", 5);
    expect(lag, "< 1e5", 3);
    expect(coverage, "== 1", 1);
    expect(gossip, "> 0 < 1", 6);
    expect(bandwidth, "> 0 < 6e5", 1);
    expect(availability, "== 1", 1);
    expect(&format!("absent({not_covered})"), "== 1", 1);

    assert_eq!(cluster.cli(cluster.replica(0), &["CLIENT", "PAUSE", "600000", "WRITE"]), "OK");
    let leave_gaps = "for i = 1, 50000 do redis.call('SETRANGE', '{b}' .. i, 1200, 'x') end \
        for i = 1, 50000 do if i % 8 > 0 then redis.call('DEL', '{b}' .. i) end end";
    cluster.cli(cluster.primary(0), &["EVAL", leave_gaps, "1", "{b}"]);
    expect(fragmentation, "> 3e7", 1);
    expect(lag, "> 1e6", 1);

    cluster.kill(cluster.replica(2));
    cluster.kill(cluster.primary(2));
    expect(not_covered, ">= 0", 1);
    expect(coverage, "< 0.67", 1);
    expect(availability, "> 0 < 0.9", 1);
}
