//! The HTTP server over real sockets.

use common::web;

mod attack;
mod connections;

use std::sync::Arc;
use std::time::Instant;

use rce_cluster::model::time::MonotonicTime;
use rce_daemon::http::{ConnectionLimits, health};
use rce_polling::exporter_metrics::ClusterCounters;
use tokio::net::TcpListener;
use web::*;

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
const CLASSIC: &str = "text/plain; version=0.0.4; charset=utf-8";

#[tokio::test]
async fn metrics_have_the_format_that_the_client_prefers() {
    let server = start(&["a"], limits(), false).await;
    for (headers, content_type) in [
        ("", CLASSIC),
        ("Accept: */*\r\n", CLASSIC),
        ("Accept: application/openmetrics-text;version=1.0.0,*/*;q=0.1\r\n", OPENMETRICS),
        ("Accept: text/plain;q=0.5\r\nAccept: application/openmetrics-text;q=0.9\r\n", OPENMETRICS),
        ("Accept: text/plain;q=0.9\r\nAccept: application/openmetrics-text;q=0.5\r\n", CLASSIC),
    ] {
        let answer = ask(&server, "GET", "/metrics", headers).await;

        assert_eq!(answer.code, 200);
        assert_eq!(answer.header("content-type"), Some(content_type), "{headers}");
        assert_eq!(answer.header("vary"), Some("Accept, Accept-Encoding"));
        assert_eq!(answer.header("content-encoding"), None);

        let text = answer.text();
        assert_eq!(text.ends_with("# EOF\n"), content_type == OPENMETRICS, "{text}");
        let openmetrics_type = text.contains("# TYPE rediscluster_exporter_polls counter\n");
        let classic_type = text.contains("# TYPE rediscluster_exporter_polls_total counter\n");
        assert_eq!(openmetrics_type, content_type == OPENMETRICS);
        assert_eq!(classic_type, content_type == CLASSIC);
        assert!(text.contains("rediscluster_exporter_polls_total{redis_cluster=\"a\"} 0\n"));
    }
}

#[tokio::test]
async fn metrics_are_compressed_if_the_client_accepts_gzip() {
    let server = start(&["a"], limits(), false).await;
    for accept in ["", "Accept: application/openmetrics-text\r\n"] {
        let zipped = ask(&server, "GET", "/metrics", &format!("{accept}Accept-Encoding: gzip\r\n")).await;
        assert_eq!(zipped.header("content-encoding"), Some("gzip"));
        assert_eq!(zipped.header("content-length"), Some(&*zipped.body.len().to_string()));
        assert!(zipped.body.len() < zipped.unzipped().len() / 2);
        assert!(zipped.unzipped().contains("rediscluster_exporter_polls_total{redis_cluster=\"a\"} 0\n"));

        let refused = ask(&server, "GET", "/metrics", "Accept-Encoding: gzip;q=0, *\r\n").await;
        assert_eq!(refused.header("content-encoding"), None);
    }
}

#[tokio::test]
async fn metrics_of_one_cluster_by_its_name() {
    let server = start(&["a", "b c&d"], limits(), false).await;
    let all = get(&server, "/metrics").await;
    assert!(all.text().contains("polls_total{redis_cluster=\"a\"}"));
    assert!(all.text().contains("polls_total{redis_cluster=\"b c&d\"}"));

    for path in ["/metrics?cluster=b+c%26d", "/metrics?x=1&cluster=b%20c%26d"] {
        let one = get(&server, path).await;
        assert_eq!(one.code, 200);
        assert!(one.text().contains("polls_total{redis_cluster=\"b c&d\"}"));
        assert!(!one.text().contains("redis_cluster=\"a\""), "{}", one.text());
    }

    for path in ["/metrics?cluster=c", "/metrics?cluster=", "/metrics?cluster=a&cluster=a"] {
        assert_eq!(get(&server, path).await.code, 400, "{path}");
    }
    assert_eq!(
        get(&server, "/metrics?cluster=127.0.0.1:6379").await.text(),
        "no cluster \"127.0.0.1:6379\" is configured\n"
    );
}

#[tokio::test]
async fn ready_after_the_first_poll_of_every_cluster() {
    let server = start(&["a", "b"], limits(), false).await;
    let answer = get(&server, "/-/ready").await;
    assert_eq!(answer.code, 503);
    assert!(answer.text().contains("\"a\""), "{}", answer.text());
    assert!(answer.text().contains("\"b\""), "{}", answer.text());

    server.results[0].send_replace(Some(result("a", now())));
    let answer = get(&server, "/-/ready").await;
    assert_eq!(answer.code, 503);
    assert!(!answer.text().contains("\"a\""), "{}", answer.text());
    assert!(answer.text().contains("\"b\""), "{}", answer.text());

    server.results[1].send_replace(Some(result("b", now())));
    assert_eq!(get(&server, "/-/ready").await.code, 200);

    let (_sender, late) = served_cluster("late");
    server.clusters.store(Arc::new(vec![late]));
    let answer = get(&server, "/-/ready").await;
    assert_eq!(answer.code, 503, "a reload has added a cluster");
    assert!(answer.text().contains("\"late\""), "a reload has added a cluster");
}

#[tokio::test]
async fn healthy_unless_a_poll_loop_is_stalled() {
    let server = start(&["a"], limits(), false).await;
    assert_eq!(get(&server, "/-/healthy").await.text(), "healthy\n");

    let (_results, running) = served_cluster("a");
    server.clusters.store(Arc::new(vec![running.clone(), stalled("b")]));
    let answer = get(&server, "/-/healthy").await;
    assert_eq!(answer.code, 503);
    assert!(answer.text().contains("\"b\""), "{}", answer.text());
    assert!(!answer.text().contains("\"a\""), "{}", answer.text());

    server.clusters.store(Arc::new(vec![running]));
    assert_eq!(get(&server, "/-/healthy").await.code, 200);
}

#[test]
fn loop_is_stalled_after_three_intervals_without_a_poll() {
    let (results, cluster) = served_cluster("a");
    let begin = Instant::now();
    let clusters = [cluster];
    let stalled_after = |hours: u32| health::stalled_loops(&clusters, begin + HOUR * hours).len();
    assert_eq!(stalled_after(2), 0, "since the start");
    assert_eq!(stalled_after(4), 1, "since the start");

    clusters[0].poll_ended(begin + HOUR * 5);
    assert_eq!(stalled_after(7), 0);
    assert_eq!(stalled_after(9), 1);

    // The age of the result does not count: it is old after the machine was suspended.
    results.send_replace(Some(result("a", MonotonicTime(0))));
    assert_eq!(stalled_after(7), 0);
    assert_eq!(stalled_after(9), 1);
}

#[test]
fn loop_is_not_stalled_while_node_tables_arrive() {
    let (_results, cluster) = served_cluster("a");
    let counters = Arc::new(ClusterCounters::default());
    let clusters = [cluster.with_counters(Arc::clone(&counters))];
    let begin = Instant::now();

    counters.record_table_query(begin + HOUR * 5);

    assert_eq!(health::stalled_loops(&clusters, begin + HOUR * 7), []);
    assert_eq!(health::stalled_loops(&clusters, begin + HOUR * 9).len(), 1);
}

#[test]
fn loop_that_panicked_is_not_stalled_until_it_has_been_started_again() {
    let (_results, cluster) = served_cluster("a");
    let clusters = [cluster];
    assert_eq!(health::never_polled(&clusters).len(), 1);

    let next = Instant::now() + HOUR * 9;
    clusters[0].poll_ended(next);
    assert!(health::never_polled(&clusters).is_empty());

    let stalled = |at: Instant| health::stalled_loops(&clusters, at).len();
    assert_eq!(stalled(next - HOUR), 0);
    assert_eq!(stalled(next + HOUR * 2), 0);
    assert_eq!(stalled(next + HOUR * 4), 1);

    let paused = |at: Instant| health::restarting_loops(&clusters, at);
    assert_eq!(paused(next - HOUR), [("a".into(), HOUR)]);
    assert!(paused(next + HOUR).is_empty());
}

#[tokio::test]
async fn refuses_other_methods_and_paths() {
    let server = start(&["a"], limits(), true).await;
    for path in ["/", "/metrics", "/-/healthy", "/api/v1/sd"] {
        let head = ask(&server, "HEAD", path, "").await;
        assert_eq!(head.code, 200, "{path}");
        assert_eq!(head.body.len(), 0, "{path}");
        assert_ne!(head.header("content-length"), Some("0"), "{path}");

        for method in ["POST", "PUT", "DELETE", "OPTIONS", "BREW"] {
            let answer = ask(&server, method, path, "").await;
            assert_eq!(answer.code, 405, "{method} {path}");
            assert_eq!(answer.header("allow"), Some("GET,HEAD"), "{method} {path}");
        }
    }

    assert_eq!(get(&server, "/-/reload").await.code, 405);

    for path in ["/metrics/", "/Metrics", "/clusters/%3Cb%3E", "//", "/-/quit", "/metrics%00"] {
        let answer = get(&server, path).await;
        assert_eq!(answer.code, 404, "{path}");
        assert_eq!(answer.header("content-type"), Some("text/plain; charset=utf-8"), "{path}");
        assert_eq!(answer.header("x-content-type-options"), Some("nosniff"));
    }
}

#[tokio::test]
async fn requests_are_counted_by_route() {
    let server = start(&["a"], limits(), false).await;

    get(&server, "/metrics?cluster=a").await;
    get(&server, "/metrics?cluster=nobody").await;
    get(&server, "/made/up/1").await;
    get(&server, "/made/up/2").await;

    let text = server.own_metrics();
    for line in [
        "rediscluster_exporter_http_requests_total{handler=\"/metrics\",code=\"200\"} 1",
        "rediscluster_exporter_http_requests_total{handler=\"/metrics\",code=\"400\"} 1",
        "rediscluster_exporter_http_requests_total{handler=\"other\",code=\"404\"} 2",
    ] {
        assert!(text.lines().any(|have| have == line), "{line}\n{text}");
    }
}

#[tokio::test]
async fn service_discovery_returns_the_host_of_the_request() {
    let server = start(&["a", "b\"c"], limits(), false).await;

    let answer = get(&server, "/api/v1/sd").await;

    assert_eq!(answer.header("content-type"), Some("application/json"));
    let targets: serde_json::Value = serde_json::from_slice(&answer.body).unwrap();
    let target = |name: &str| {
        let labels = serde_json::json!({"__param_cluster": name, "redis_cluster": name});
        serde_json::json!({"targets": ["exporter:19121"], "labels": labels})
    };
    assert_eq!(targets, serde_json::json!([target("a"), target("b\"c")]));

    let old = send(server.address, "GET /api/v1/sd HTTP/1.0\r\n\r\n").await;
    assert!(old.text().contains(&format!("\"targets\":[\"{}\"]", server.address)), "{}", old.text());

    for host in ["user@exporter:19121", "a b", "x/y", "<b>"] {
        let request = format!("GET /api/v1/sd HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
        assert_eq!(send(server.address, &request).await.code, 400, "{host}");
    }
}

#[tokio::test]
async fn reloads_only_if_that_is_enabled() {
    let closed = start(&["a"], limits(), false).await;
    assert_eq!(ask(&closed, "POST", "/-/reload", "").await.code, 403);

    let mut server = start(&["a"], limits(), true).await;
    for (outcome, code, text) in [
        (Ok(Vec::new()), 200, "reloaded\n"),
        (Err("line 3: no".to_owned()), 500, "not reloaded: line 3: no\n"),
    ] {
        let asked = send(server.address, "POST /-/reload HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        let (answer, ()) = tokio::join!(asked, async {
            server.reloads.recv().await.unwrap().send(outcome).unwrap();
        });
        assert_eq!(answer.code, code);
        assert_eq!(answer.text(), text);
    }

    drop(server.reloads);
    let request = "POST /-/reload HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    assert_eq!(send(server.address, request).await.code, 503);
}

#[tokio::test]
async fn refuses_large_header() {
    let server = start(&["a"], limits(), false).await;
    let answer = ask(&server, "GET", "/metrics", &format!("X: {}\r\n", "x".repeat(100_000))).await;
    assert_eq!(answer.code, 431);
    assert_eq!(get(&server, "/metrics").await.code, 200);
}

#[tokio::test]
async fn serves_all_listeners() {
    let one = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let two = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addresses = [one.local_addr().unwrap(), two.local_addr().unwrap()];
    let limits = ConnectionLimits { max_connections: 1, ..limits() };
    let _server = start_on(vec![one, two], addresses[0], &["a"], limits, false);

    for address in [addresses[1], addresses[0], addresses[1]] {
        let answer = send(address, "GET /-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await;
        assert_eq!(answer.code, 200);
    }
}
