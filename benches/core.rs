//! Benchmarks of single functions: parsing replies, joining them, checks, encoding. Measures time and allocations for
//! clusters of 6, 100 and 1000 nodes, with the replies of the tests' simulated cluster.
//!
//! `cargo bench --bench core`; a word after `--` selects the benchmarks whose names contain it. Without one, the encoding
//! time per series is printed last.
#![allow(clippy::unwrap_used, reason = "a benchmark fails by panicking")]

use std::fmt::Write;
use std::sync::Arc;
use std::time::{Duration, Instant};

use common::simulated_cluster::{Cluster, START};
use divan::{AllocProfiler, Bencher};
use rce_analysis::history::History;
use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_analysis::maintenance::restart_plan::plan_restart;
use rce_analysis::poll_result::{AnalysisSettings, PollResult, analyze};
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::cluster_view::{ClusterView, build_view};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::service::ServiceSettings;
use rce_cluster::parse::{ParseCache, parse_replies};
use rce_daemon::http::gzip::GzipWriter;
use rce_diagnosis::checks::{self, Context};
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::{self, ClusterStatus};

#[global_allocator]
static ALLOCATIONS: AllocProfiler = AllocProfiler::system();

/// Number of nodes in the clusters; each primary has one replica.
const NODES: [u16; 3] = [6, 100, 1000];
/// Duration of a poll in the results.
const POLL_DURATION: Duration = Duration::from_millis(1);

fn main() {
    divan::main();
    if std::env::args().skip(1).all(|argument| argument.starts_with("--")) {
        for nodes in NODES {
            print_time_per_series(nodes);
        }
    }
}

/// Prints the encoding time per series: the fastest of many runs.
#[allow(clippy::print_stdout, reason = "prints its results")]
#[allow(clippy::disallowed_methods, reason = "measures time")]
fn print_time_per_series(nodes: u16) {
    let results = [result(nodes)];
    let series = metrics::encode(&results, START, ExpositionFormat::OpenMetrics)
        .lines()
        .filter(|line| !line.starts_with('#'))
        .count();

    let mut quickest = Duration::MAX;
    for _ in 0..200 {
        let begun = Instant::now();
        std::hint::black_box(metrics::encode(&results, START, ExpositionFormat::OpenMetrics));
        quickest = quickest.min(begun.elapsed());
    }

    let each = quickest.as_nanos() as f64 / series as f64;
    println!("{nodes} nodes: {series} series, {each:.0} ns each as OpenMetrics");
}

/// The replies of all nodes in one poll.
fn replies(nodes: u16) -> Vec<Replies> {
    Cluster::healthy(nodes / 2, 1).replies()
}

/// The reply of one node to one command.
fn replies_of_one_node(nodes: u16, command: CommandId) -> Replies {
    let mut replies = Cluster::healthy(nodes / 2, 1).replies_of("m1");
    replies.command_replies.retain(|answer| answer.command == command);
    replies
}

fn setup() -> AnalysisSettings {
    let naming = AddressTranslator::default();
    AnalysisSettings {
        cluster: Arc::from("bench"),
        naming,
        interval: Duration::from_secs(5),
        ..AnalysisSettings::default()
    }
}

fn result(nodes: u16) -> Arc<PollResult> {
    Arc::new(analyze(&setup(), &replies(nodes), &mut History::default(), START, POLL_DURATION))
}

/// The result for a cluster in which a network partition separates a tenth of the shards.
fn partitioned_result(nodes: u16) -> PollResult {
    let side: Vec<String> =
        (1..=(nodes / 20).max(1)).flat_map(|n| [format!("m{n}"), format!("r{n}")]).collect();
    let side: Vec<&str> = side.iter().map(String::as_str).collect();

    let replies = Cluster::healthy(nodes / 2, 1).split(&side).replies();
    analyze(&setup(), &replies, &mut History::default(), START, POLL_DURATION)
}

fn polled(result: &PollResult) -> ClusterStatus<'_> {
    ClusterStatus {
        name: &result.cluster,
        labels: &result.labels,
        result: Some(result),
        now: result.view.polled_at.into(),
    }
}

/// Parsing the replies of one node.
mod parse {
    use super::*;

    #[divan::bench]
    fn info(bencher: Bencher<'_, '_>) {
        let replies = replies_of_one_node(6, CommandId::Info);
        bencher.bench_local(|| parse_replies(&replies, &mut ParseCache::default()));
    }

    /// A known node table: only hashed.
    #[divan::bench(args = NODES)]
    fn nodes_known(bencher: Bencher<'_, '_>, nodes: u16) {
        let replies = replies_of_one_node(nodes, CommandId::ClusterNodes);
        let mut tables = ParseCache::default();
        parse_replies(&replies, &mut tables);
        bencher.bench_local(|| parse_replies(&replies, &mut tables));
    }

    /// A new node table: hashed and parsed.
    #[divan::bench(args = NODES)]
    fn nodes_new(bencher: Bencher<'_, '_>, nodes: u16) {
        let replies = replies_of_one_node(nodes, CommandId::ClusterNodes);
        bencher.bench_local(|| parse_replies(&replies, &mut ParseCache::default()));
    }

    /// All replies of one node, slow commands included; its node table is known.
    #[divan::bench(args = NODES)]
    fn whole_node(bencher: Bencher<'_, '_>, nodes: u16) {
        let replies = Cluster::healthy(nodes / 2, 1).replies_of("m1");
        let mut tables = ParseCache::default();
        parse_replies(&replies, &mut tables);
        bencher.bench_local(|| parse_replies(&replies, &mut tables));
    }
}

/// Joining the snapshots of all nodes.
#[divan::bench(args = NODES, max_time = 5)]
fn assembled(bencher: Bencher<'_, '_>, nodes: u16) {
    let mut tables = ParseCache::default();
    let read = |replies: &Replies| Arc::new(parse_replies(replies, &mut tables));
    let snapshots: Vec<Arc<NodeSnapshot>> = replies(nodes).iter().map(read).collect();

    let naming = AddressTranslator::default();
    let service = ServiceSettings::default();
    let last = build_view(&naming, &service, snapshots.clone(), None, None, START, POLL_DURATION);

    bencher.with_inputs(|| snapshots.clone()).bench_local_values(|snapshots| {
        build_view(&naming, &service, snapshots, None, Some(&last), START, POLL_DURATION)
    });
}

/// A whole poll from replies to result, in which only the time has changed. Twelve such polls include all that is done once a minute.
#[divan::bench(args = NODES, max_time = 10)]
fn analyzed(bencher: Bencher<'_, '_>, nodes: u16) {
    let setup = setup();
    let mut history = History::default();
    let mut polls = replies_every(setup.interval, nodes);
    analyze(&setup, &polls.next().unwrap(), &mut history, START, POLL_DURATION);

    bencher
        .with_inputs(|| polls.next().unwrap())
        .bench_local_refs(|replies| measured_poll(&setup, replies, &mut history));
}

/// Eleven days of 100 nodes, which fill the history of the forecasts. The row `max alloc` shows the peak of memory.
#[divan::bench(sample_count = 1, sample_size = 1)]
fn eleven_days() {
    let setup = AnalysisSettings { interval: Duration::from_secs(3600), ..setup() };
    let mut history = History::default();

    for replies in replies_every(setup.interval, 100).take(11 * 24) {
        measured_poll(&setup, &replies, &mut history);
    }
}

/// The replies of one poll after the other, from nodes that have every limit which is forecast.
fn replies_every(interval: Duration, nodes: u16) -> impl Iterator<Item = Vec<Replies>> {
    let mut cluster = Cluster::healthy(nodes / 2, 1);
    for name in cluster.names() {
        cluster = cluster.info(&name, "rdb_last_bgsave_time_sec", "5");
    }

    (0..).map(move |poll| cluster.clone().later(interval * poll).replies())
}

/// Analyses one poll. The function is not inlined, so that callgrind can count its instructions.
#[inline(never)]
fn measured_poll(setup: &AnalysisSettings, replies: &[Replies], history: &mut History) -> PollResult {
    analyze(setup, replies, history, replies[0].queried_at, POLL_DURATION)
}

/// All checks of an unchanged cluster.
#[divan::bench(args = NODES, max_time = 5)]
fn checked(bencher: Bencher<'_, '_>, nodes: u16) {
    check(bencher, &result(nodes).view);
}

/// All checks of a cluster in which a tenth of the nodes is separated.
#[divan::bench(args = NODES, max_time = 5)]
fn checked_with_partition(bencher: Bencher<'_, '_>, nodes: u16) {
    check(bencher, &partitioned_result(nodes).view);
}

fn check(bencher: Bencher<'_, '_>, view: &Arc<ClusterView>) {
    let setup = setup();
    let mut history = History::default();
    history.add_view(view, Duration::from_secs(5), &Default::default());
    let (before, past) = history.add_view(view, Duration::from_secs(5), &Default::default());

    bencher.bench_local(|| {
        let context = Context::new(view, &before, &past, &setup.limits, &setup.expect, setup.interval, &[]);
        checks::evaluate_all(&context, &setup.overrides)
    });
}

/// Questions before maintenance.
mod maintenance {
    use super::*;

    /// Whether one primary may be stopped.
    #[divan::bench(args = NODES, max_time = 5)]
    fn ok_to_stop(bencher: Bencher<'_, '_>, nodes: u16) {
        let result = result(nodes);
        bencher.bench_local(|| StopSimulation::new(&result).stop(&[0]));
    }

    /// Whether half of all nodes may be stopped together.
    #[divan::bench(args = NODES, max_time = 5)]
    fn ok_to_stop_half(bencher: Bencher<'_, '_>, nodes: u16) {
        let result = result(nodes);
        let half: Vec<usize> = (0..usize::from(nodes / 2)).collect();
        bencher.bench_local(|| StopSimulation::new(&result).stop(&half));
    }

    /// In which order all nodes can be restarted.
    #[divan::bench(args = NODES, max_time = 5)]
    fn restart_plan(bencher: Bencher<'_, '_>, nodes: u16) {
        let result = result(nodes);
        let all: Vec<usize> = (0..usize::from(nodes)).collect();
        bencher.bench_local(|| plan_restart(&result, &all));
    }
}

/// Encoding a result as text.
mod encode {
    use super::*;

    #[divan::bench(args = NODES, max_time = 5)]
    fn openmetrics(bencher: Bencher<'_, '_>, nodes: u16) {
        let results = [result(nodes)];
        bencher.bench_local(|| metrics::encode(&results, START, ExpositionFormat::OpenMetrics));
    }

    /// The older text format.
    #[divan::bench(args = NODES, max_time = 5)]
    fn classic(bencher: Bencher<'_, '_>, nodes: u16) {
        let results = [result(nodes)];
        bencher.bench_local(|| metrics::encode(&results, START, ExpositionFormat::PrometheusText));
    }

    /// Compressing the OpenMetrics text.
    #[divan::bench(args = NODES, max_time = 5)]
    fn gzip(bencher: Bencher<'_, '_>, nodes: u16) {
        let text = metrics::encode(&[result(nodes)], START, ExpositionFormat::OpenMetrics);
        bencher.bench_local(|| {
            let mut writer = GzipWriter::default();
            writer.write_str(&text).unwrap();
            writer.finish()
        });
    }

    /// The page of a cluster in which a tenth of the nodes is separated: findings, slot map, views, nodes.
    #[divan::bench(args = NODES, max_time = 5)]
    fn page(bencher: Bencher<'_, '_>, nodes: u16) {
        let result = partitioned_result(nodes);
        bencher.bench_local(|| status::render_cluster_page(&polled(&result)));
    }

    /// The JSON of a cluster in which a tenth of the nodes is separated.
    #[divan::bench(args = NODES, max_time = 5)]
    fn json(bencher: Bencher<'_, '_>, nodes: u16) {
        let result = partitioned_result(nodes);
        bencher.bench_local(|| status::api::render_cluster(&polled(&result)).to_string());
    }
}
