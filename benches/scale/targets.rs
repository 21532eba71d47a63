//! Compares the results with limits that lie a little above what the exporter needs, so that a regression misses one.
//!
//! The limits of times are for a quiet machine like that of `docs/development/benchmarks.md`. Those of memory and growth hold on others, too.

use super::run::SizeResults;
use crate::measure::table::{Table, figure};

/// Lists the targets of the sizes that were measured.
pub(crate) fn compare(growing: &[SizeResults], many: &[SizeResults]) -> Table {
    let mut table = Table::new(["target", "at most", "measured", "result"]);
    let mut add = |what: &str, limit: f64, measured: f64| {
        let result = if measured <= limit { "met" } else { "MISSED" };
        table.row([what.to_owned(), figure(limit), figure(measured), result.to_owned()]);
    };
    let find_size = |nodes: usize| growing.iter().find(|run| run.shape.nodes() == nodes);

    if let Some(run) = find_size(1000) {
        add("1000 nodes: CPU of a poll and a scrape, ms", 550.0, run.with_scrapes.per_poll());
        add("1000 nodes: duration of a poll, ms", 500.0, run.poll_duration * 1e3);
        add("1000 nodes: peak RSS, MB", 110.0, find_peak(run));
    }

    if let (Some(small), Some(large)) = (find_size(100), find_size(1000)) {
        add("CPU per node and poll: 1000 nodes against 100", 1.3, large.per_node() / small.per_node());
    }

    if let Some(run) = many.iter().find(|run| run.shape.clusters == 300) {
        add("300 clusters: share of a core with scrapes, %", 45.0, run.with_scrapes.core_share() * 100.0);
        add("300 clusters: peak RSS, MB", 550.0, find_peak(run));
    }
    table
}

fn find_peak(run: &SizeResults) -> f64 {
    run.with_scrapes.usage.peak_mb.max(run.without_scrapes.usage.peak_mb)
}
