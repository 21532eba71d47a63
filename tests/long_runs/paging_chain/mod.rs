//! Tests the whole way from a fault to the page: real clusters, two exporters, Prometheus and Alertmanager with the
//! shipped files. For each fault exactly the expected alerts must arrive, once each, and be resolved afterwards. Planned
//! operations must not page.
//!
//! The short form plays one fault on each of four clusters, and waits for the end of one alert only.
//! `CAMPAIGN=full` plays everything, and with `UPDATE=1` writes docs/development/results.md. `RCE_SERVER`, `RCE_CLI`,
//! `RCE_PROMETHEUS` and `RCE_ALERTMANAGER` choose other programs than the installed ones; `CAMPAIGN_ONLY=WORD` selects the
//! clusters whose name contains the word.

pub(crate) mod chain;
mod faults;
mod incident;
mod receiver;
mod split_scrapes;

use std::sync::Mutex;
use std::thread::scope;

use self::chain::{AlertingChain, alertmanager_program, prometheus_program};
use self::incident::WatchedCluster;
use crate::results_page::Table;
use common::real_servers::{Cluster, available, server};

/// Name, number of primaries, and replicas of each cluster. Those after the first [`SHORT_RUN`] need `CAMPAIGN=full`.
const CLUSTERS: [(&str, usize, usize); 7] = [
    ("bare", 3, 0),
    ("split", 3, 1),
    ("replicated", 3, 1),
    ("refused", 3, 1),
    ("operated", 3, 1),
    ("gone", 3, 0),
    ("exporters", 3, 0),
];
const SHORT_RUN: usize = 4;

#[test]
fn expected_alerts_arrive_once_and_are_resolved() {
    if !available(&server()) || !available(&prometheus_program()) || !available(&alertmanager_program()) {
        return;
    }

    let full = std::env::var("CAMPAIGN").is_ok_and(|how| how == "full");
    let only = std::env::var("CAMPAIGN_ONLY").unwrap_or_default();
    let count = if full { CLUSTERS.len() } else { SHORT_RUN };
    let mut clusters = Vec::new();
    for (name, primaries, replicas) in CLUSTERS.into_iter().take(count) {
        if name.contains(&only) {
            // The nodes save their data, because a restart that loses it would page.
            let shape = Cluster::of(primaries, replicas).conf("appendonly yes").node_timeout_ms(2000);
            clusters.push((name, shape.boot()));
        }
    }
    assert!(!clusters.is_empty(), "CAMPAIGN_ONLY={only} selects no cluster");

    // One cluster has a chain of its own, because its faults are those of the exporters.
    let chain_of = |own: bool| {
        let seeds = clusters.iter().filter(|(name, _)| (*name == "exporters") == own);
        let seeds: Vec<_> = seeds.map(|(name, cluster)| (*name, cluster.primary(0))).collect();
        if seeds.is_empty() {
            return None;
        }
        Some(AlertingChain::start(&seeds, full))
    };
    let chain = chain_of(false);
    let own = chain_of(true);

    let parts: Vec<_> = clusters.iter().map(|_| Mutex::default()).collect();
    scope(|scope| {
        for ((name, cluster), rows) in clusters.iter_mut().zip(&parts) {
            let chain = if *name == "exporters" { &own } else { &chain };
            let watched = WatchedCluster {
                chain: chain.as_ref().expect("it was started"),
                name,
                rows,
                awaits_end: full || *name == "refused",
            };
            scope.spawn(move || match *name {
                "bare" => faults::without_replicas(cluster, watched, full),
                "split" => faults::network_partition(cluster, watched, full),
                "replicated" => faults::with_replicas(cluster, watched, full),
                "refused" => faults::refused_writes_and_full_memory(cluster, watched, full),
                "operated" => faults::planned_operations(cluster, watched),
                "gone" => faults::all_nodes_killed(cluster, watched),
                _ => faults::exporter_faults(cluster, watched),
            });
        }
    });

    let rows: String =
        parts.into_iter().flat_map(|rows| rows.into_inner().expect("no thread panicked")).collect();
    eprintln!(
        "{}\n| fault | page | hold | paged | resolved | inhibited |\n{rows}",
        AlertingChain::versions()
    );

    if full && only.is_empty() {
        Table::Notifications.update(&rows.lines().filter_map(summary_row).collect::<String>());
    }
}

/// Shortens the row of a fault's first page to its times; `None` for other rows.
fn summary_row(row: &str) -> Option<String> {
    let cells: Vec<&str> = row.split('|').map(str::trim).collect();
    let [_, fault, page, _hold, paged, resolved, ..] = cells[..] else { return None };
    (!fault.is_empty() && !paged.is_empty()).then(|| format!("| {fault} | {page} | {paged} | {resolved} |\n"))
}
