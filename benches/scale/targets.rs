//! Compares the results with limits that lie a little above what the exporter needs, so that a regression misses one.
//!
//! No limit is a time, because times can double from run to run on a shared machine. `make bench-compare` finds a poll that has become
//! slower at all sizes.

use super::run::SizeResults;
use crate::measure::table::{Table, figure};

/// Lists the targets of the sizes that were measured.
pub(crate) fn compare(growing: &[SizeResults], many: &[SizeResults]) -> Table {
    let mut table = Table::new(["target", "at most", "measured", "result"]);
    let mut add = |what: &str, limit: f64, measured: f64| {
        let result = if measured <= limit { "met" } else { "MISSED" };
        table.row([what.to_owned(), figure(limit), figure(measured), result.to_owned()]);
    };
    let small = growing.iter().find(|run| run.shape.nodes() == 100);
    let large = growing.iter().find(|run| run.shape.nodes() == 1000);
    let fleet = many.iter().find(|run| run.shape.clusters == 300);

    if let Some(run) = large {
        let polls = &run.without_scrapes;
        add(
            "1000 nodes: CPU with scrapes against without",
            1.2,
            run.with_scrapes.per_poll() / polls.per_poll(),
        );
        add("1000 nodes: received in a poll, MB", 22.0, polls.bytes / polls.polls / 1e6);
        add("1000 nodes: series", 165_000.0, run.series as f64);
        add("1000 nodes: peak RSS, MB", 140.0, find_peak(run));
    }
    if let (Some(small), Some(large)) = (small, large) {
        add("CPU per node and poll: 1000 nodes against 100", 1.3, large.per_node() / small.per_node());
    }

    if let Some(run) = fleet {
        add("300 clusters: peak RSS, MB", 665.0, find_peak(run));
    }
    if let (Some(small), Some(fleet)) = (small, fleet) {
        add(
            "CPU per node and poll: 300 clusters against 100 nodes",
            1.3,
            fleet.per_node() / small.per_node(),
        );
    }
    table
}

fn find_peak(run: &SizeResults) -> f64 {
    run.with_scrapes.usage.peak_mb.max(run.without_scrapes.usage.peak_mb)
}
