//! The text of `/metrics`: how long it is cached, and what promtool finds in it.

use common::analyzed_replies::analyze_replies;
use common::{captures, web};

use std::io::{Read, Write};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::time::MonotonicTime;
use rce_daemon::http::body::Body;
use rce_daemon::http::metrics_endpoint::{MetricsCache, MetricsSource};
use rce_output::metrics::ExpositionFormat;
use rce_polling::exporter_metrics::ExporterMetrics;
use web::{get, limits, now, result, start};

fn source(exporter: &Arc<ExporterMetrics>, results: &[Arc<PollResult>]) -> MetricsSource {
    MetricsSource {
        results: results.to_vec(),
        exporter: Arc::clone(exporter),
        cluster: None,
        now: now().into(),
    }
}

fn is_same(one: &Body, other: &Body) -> bool {
    one.bytes.as_ptr() == other.bytes.as_ptr()
}

#[tokio::test]
async fn caches_a_body_for_a_second_unless_there_is_a_new_poll() {
    let exporter = Arc::new(ExporterMetrics::new(["a".into()], now()));
    let first = [result("a", now())];
    let second = [result("a", now())];
    let cache = MetricsCache::default();
    let start = Instant::now();
    let formats = [ExpositionFormat::OpenMetrics, ExpositionFormat::PrometheusText]
        .map(|format| [(format, false), (format, true)]);

    for (format, gzip) in formats.concat() {
        let body = async |results: &[Arc<PollResult>], millis| {
            let now = start + Duration::from_millis(millis);
            cache.body(source(&exporter, results), format, gzip, now).await.unwrap()
        };

        let made = body(&first, 0).await;
        assert_eq!(made.is_gzip, gzip);
        assert!(is_same(&made, &body(&first, 999).await));

        let later = body(&first, 1000).await;
        assert!(!is_same(&made, &later), "a second has passed");

        let next_poll = body(&second, 1000).await;
        assert!(!is_same(&later, &next_poll), "there is a new poll");
        assert!(is_same(&next_poll, &body(&second, 1000).await));

        assert!(!is_same(&next_poll, &body(&[], 1000).await), "a cluster is gone");
    }
}

#[tokio::test]
async fn encodes_once_for_clients_that_ask_at_the_same_time() {
    let exporter = Arc::new(ExporterMetrics::new(["a".into()], now()));
    let cache = MetricsCache::default();
    let results = [result("a", now())];
    let start = Instant::now();
    exporter.count_request("/", 200);

    let all =
        (0..50).map(|_| cache.body(source(&exporter, &results), ExpositionFormat::OpenMetrics, true, start));
    let all = futures_util::future::try_join_all(all).await.unwrap();

    assert!(all.iter().all(|body| is_same(body, &all[0])));
    let text = decompress(&all[0].bytes);
    assert!(text.contains("handler=\"/\",code=\"200\"} 1\n"));
    assert!(text.ends_with("# EOF\n"));
}

/// Removes the metrics of the process, which change between two readings.
fn without_process(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.starts_with("process_"));
    lines.flat_map(|line| [line, "\n"]).collect()
}

fn decompress(body: &[u8]) -> String {
    let mut text = String::new();
    flate2::read::GzDecoder::new(body).read_to_string(&mut text).unwrap();
    text
}

#[tokio::test]
async fn compressed_body_holds_the_same_text() {
    let exporter = Arc::new(ExporterMetrics::new(["a".into()], now()));
    for clusters in [0, 1, 3, 100] {
        let results: Vec<_> = (0..clusters).map(|number| result(&format!("c{number}"), now())).collect();
        for format in [ExpositionFormat::OpenMetrics, ExpositionFormat::PrometheusText] {
            let cache = MetricsCache::default();
            let source = source(&exporter, &results);

            let plain = cache.body(source.clone(), format, false, Instant::now()).await.unwrap();
            let compressed = cache.body(source, format, true, Instant::now()).await.unwrap();

            let plain = String::from_utf8(plain.bytes.to_vec()).unwrap();
            assert_eq!(without_process(&decompress(&compressed.bytes)), without_process(&plain));
            assert_eq!(plain.matches("rediscluster_up{").count(), clusters);
        }
    }
}

/// Scrapes one cache again and again, so that compressed bodies repeat the metrics that have not changed.
struct Scraper {
    cache: MetricsCache,
    exporter: Arc<ExporterMetrics>,
    time: Instant,
}

impl Scraper {
    fn new() -> Self {
        let exporter = Arc::new(ExporterMetrics::new(["a".into()], now()));
        Self { cache: MetricsCache::default(), exporter, time: Instant::now() }
    }

    /// Fails unless three compressed bodies in a row have the text of the plain body.
    /// The cache reuses a changed metric from the second compressed body on.
    async fn assert_current(&mut self, results: &[Arc<PollResult>], at: MonotonicTime, case: &str) {
        let source = MetricsSource { now: at.into(), ..source(&self.exporter, results) };
        for format in [ExpositionFormat::OpenMetrics, ExpositionFormat::PrometheusText] {
            self.time += Duration::from_secs(1);
            let plain = self.cache.body(source.clone(), format, false, self.time).await.unwrap();
            let plain = without_process(std::str::from_utf8(&plain.bytes).unwrap());
            assert!(plain.contains("# TYPE "), "{case}: {plain}");

            for _ in 0..3 {
                self.time += Duration::from_secs(1);
                let compressed = self.cache.body(source.clone(), format, true, self.time).await.unwrap();
                let text = without_process(&decompress(&compressed.bytes));
                let difference = text.lines().zip(plain.lines()).find(|(one, other)| one != other);
                assert!(text == plain, "{case}: {difference:?}");
            }
        }
    }
}

#[tokio::test]
async fn compressed_body_follows_a_cluster_through_its_recorded_states() {
    let mut scraper = Scraper::new();
    let states = captures::states();
    let server = &states[0].server;

    for state in states.iter().filter(|state| state.server == *server) {
        let replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        let result = analyze_replies(&replies, AddressTranslator::default(), 2);
        let at = result.view.polled_at;

        scraper.assert_current(&[result], at, &state.to_string()).await;
    }
}

#[tokio::test]
async fn compressed_body_follows_changes_that_leave_all_values_as_they_are() {
    let mut scraper = Scraper::new();
    let at = now();
    let plain = result("a", at);
    let mut with_owner = PollResult::clone(&plain);
    with_owner.labels.owner = Some("x".into());
    let mut with_environment = PollResult::clone(&plain);
    with_environment.labels.environment = Some("x".into());

    for (case, results) in [
        ("the first scrape", vec![Arc::clone(&plain)]),
        ("a new label", vec![Arc::new(with_owner)]),
        ("another label with the same value", vec![Arc::new(with_environment)]),
        ("another cluster", vec![result("b", at)]),
        ("a second cluster", vec![result("b", at), Arc::clone(&plain)]),
        ("another order", vec![Arc::clone(&plain), result("b", at)]),
        ("no cluster", Vec::new()),
        ("the first cluster again", vec![Arc::clone(&plain)]),
    ] {
        scraper.assert_current(&results, at, case).await;
    }

    scraper.assert_current(&[plain], at.plus(web::HOUR * 4), "the same result, which is stale").await;
}

#[tokio::test]
async fn promtool_accepts_the_classic_text() {
    let server = start(&["a", "b\\ \"quoted\""], limits(), false).await;
    server.results[0].send_replace(Some(result("a", now())));
    get(&server, "/").await;

    let text = get(&server, "/metrics").await;
    assert!(text.text().contains("rediscluster_up{"));
    if !common::real_servers::available("promtool") {
        return;
    }

    let mut promtool = Command::new("promtool")
        .args(["check", "metrics"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    promtool.stdin.take().unwrap().write_all(&text.body).unwrap();
    let output = promtool.wait_with_output().unwrap();

    let complaints =
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{complaints}\n{}", text.text());
    assert!(complaints.is_empty(), "{complaints}\n{}", text.text());
}
