//! Prints the results as tables and plots, and compares them with the targets.

use super::run::{SizeResults, UsageWindow};
use super::targets;
use crate::measure::exporter::Pace;
use crate::measure::plot::{Line, Plot};
use crate::measure::table::{Table, figure, publish, updates};

/// Prints the results; with `UPDATE=1` also updates the documentation.
pub(crate) fn report(growing: &[SizeResults], many: &[SizeResults], pace: Pace) {
    let nodes = by_nodes(growing);
    let clusters = by_clusters(many);
    let targets = targets::compare(growing, many);

    println!("\none cluster; a poll every {:?}, with a scrape per interval where noted", pace.interval);
    nodes.print();
    println!("clusters of twenty nodes");
    clusters.print();
    targets.print();

    if updates() {
        publish("scale, nodes", &nodes.markdown());
        publish("scale, clusters", &clusters.markdown());
        plots(growing, many, pace);
    }
}

fn by_nodes(runs: &[SizeResults]) -> Table {
    let mut table = Table::new([
        "nodes",
        "CPU of a poll",
        "per node and poll",
        "with a scrape",
        "duration of a poll",
        "node tables queried",
        "received",
        "RSS, peak",
        "with scrapes",
        "series",
        "scrape",
    ]);

    for run in runs {
        let polls = run.without_scrapes.polls;
        table.row([
            run.shape.nodes().to_string(),
            ms(run.without_scrapes.per_poll()),
            format!("{} µs", figure(run.per_node())),
            ms(run.with_scrapes.per_poll()),
            ms(run.poll_duration * 1e3),
            figure(run.without_scrapes.tables / polls),
            mb(run.without_scrapes.bytes / polls),
            memory(&run.without_scrapes),
            memory(&run.with_scrapes),
            figure(run.series as f64),
            format!("{}, {}", ms(run.scrape * 1e3), mb(run.compressed_bytes as f64)),
        ]);
    }
    table
}

fn by_clusters(runs: &[SizeResults]) -> Table {
    let mut table = Table::new([
        "clusters",
        "share of a core",
        "CPU of a poll",
        "with a scrape",
        "duration of a poll",
        "RSS, peak",
        "with scrapes",
        "series",
        "scrape",
    ]);

    for run in runs {
        table.row([
            run.shape.clusters.to_string(),
            percent(run.without_scrapes.core_share()),
            ms(run.without_scrapes.per_poll()),
            percent(run.with_scrapes.core_share()),
            ms(run.poll_duration * 1e3),
            memory(&run.without_scrapes),
            memory(&run.with_scrapes),
            figure(run.series as f64),
            format!("{}, {}", ms(run.scrape * 1e3), mb(run.compressed_bytes as f64)),
        ]);
    }
    table
}

fn plots(growing: &[SizeResults], many: &[SizeResults], pace: Pace) {
    let nodes = |value: &dyn Fn(&SizeResults) -> f64| points(growing, |run| run.nodes() as f64, value);
    let clusters = |value: &dyn Fn(&SizeResults) -> f64| points(many, |run| run.shape.clusters as f64, value);
    let linear = |points: &[(f64, f64)]| match points.first() {
        Some((x, y)) => points.iter().map(|point| (point.0, y * point.0 / x)).collect(),
        None => Vec::new(),
    };

    let cpu = nodes(&|run| run.without_scrapes.per_poll());
    let proportional = linear(&cpu);
    let lines = vec![
        line("without scrapes", cpu),
        line("one scrape per poll", nodes(&|run| run.with_scrapes.per_poll())),
        Line { dashed: true, ..line("proportional", proportional) },
    ];
    let up = "CPU, milliseconds";
    Plot { title: "One poll of one cluster", across: "nodes", up, lines }.write("cost-nodes");

    let lines = vec![
        line("without scrapes", nodes(&|run| run.without_scrapes.usage.rss_mb)),
        line("one scrape per poll", nodes(&|run| run.with_scrapes.usage.rss_mb)),
        line("peak with scrapes", nodes(&|run| run.with_scrapes.usage.peak_mb)),
    ];
    Plot { title: "Memory, one cluster", across: "nodes", up: "RSS, MB", lines }.write("memory-nodes");

    let lines = vec![
        line("without scrapes", clusters(&|run| run.without_scrapes.core_share() * 100.0)),
        line("one scrape per poll", clusters(&|run| run.with_scrapes.core_share() * 100.0)),
    ];
    let up = "share of a core, percent";
    Plot { title: "Clusters of 20 nodes, every 10 s", across: "clusters", up, lines }.write("cost-clusters");

    let mut all: Vec<&SizeResults> = growing.iter().chain(many).collect();
    all.sort_by_key(|run| run.series);
    let scrape: Vec<_> = all.iter().map(|run| (run.series as f64, run.scrape * 1e3)).collect();
    let spent = all.iter().map(|run| (run.series as f64, run.per_scrape(pace)));
    // With few series a scrape costs less than the measurements vary.
    let spent: Vec<_> = spent.filter(|point| point.1 > 0.5).collect();
    let lines = vec![line("duration", scrape), line("CPU", spent)];
    let up = "milliseconds";
    Plot { title: "One scrape of all, OpenMetrics, gzip", across: "series", up, lines }.write("cost-series");
}

fn points(
    runs: &[SizeResults],
    across: impl Fn(&SizeResults) -> f64,
    up: &dyn Fn(&SizeResults) -> f64,
) -> Vec<(f64, f64)> {
    runs.iter().map(|run| (across(run), up(run))).collect()
}

fn line(name: &str, points: Vec<(f64, f64)>) -> Line {
    Line { name: name.to_owned(), points, dashed: false }
}

fn ms(value: f64) -> String {
    format!("{} ms", figure(value))
}

fn mb(bytes: f64) -> String {
    format!("{} MB", figure(bytes / 1e6))
}

fn percent(share: f64) -> String {
    format!("{} %", figure(share * 100.0))
}

fn memory(window: &UsageWindow) -> String {
    format!("{:.0} MB, {:.0} MB", window.usage.rss_mb, window.usage.peak_mb)
}
