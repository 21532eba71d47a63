//! Validation: fills in defaults and compares keys with each other.

mod cluster;
mod warnings;
mod watched_keys;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use config::Value;

use super::errors::Report;
use super::raw::{RawCluster, RawConfig, RawPoll, RawShard};
use super::read::read;
use super::{Cluster, Config, ExporterShard, Poll, Sources, Web};

/// Shortest interval of the polls.
const SHORTEST_INTERVAL: Duration = Duration::from_millis(100);

/// Fills in defaults and validates the configuration. The result may be used only if no errors were added to the `report`.
pub(super) fn validate(raw: RawConfig, sources: &Sources, report: &mut Report) -> Config {
    let poll = poll(&raw.poll.0, report);
    let mut clusters =
        clusters(raw.defaults, raw.clusters, sources.find_file_of_clusters().as_deref(), report);
    let shard = shard(&raw.shard.0, report);
    let watched =
        clusters.iter().map(Arc::as_ref).enumerate().filter(|(_, cluster)| shard.watches(&cluster.name));
    warnings::add_warnings(watched, report);
    clusters.retain(|cluster| shard.watches(&cluster.name));
    let storage_path =
        raw.storage.0.path.or(sources.state_directory()).filter(|path| !path.as_os_str().is_empty());
    let web = web(raw.web.0, report);
    Config { poll, clusters, shard, web, log: raw.log.0, warnings: Vec::new(), storage_path }
}

fn poll(raw: &RawPoll, report: &mut Report) -> Poll {
    let default = Poll::default();
    let interval = raw.interval.unwrap_or(default.interval);
    // The default timeout is at most 80 % of the interval, so that a node that does not reply makes no poll late.
    let timeout = raw.timeout.unwrap_or(default.timeout.min(interval / 5 * 4));
    let poll = Poll {
        interval,
        timeout,
        slow_interval: raw.slow_interval.unwrap_or(default.slow_interval.max(interval)),
        sweep_interval: raw.sweep_interval.unwrap_or(default.sweep_interval.max(interval)),
        concurrency: raw.concurrency.map_or(default.concurrency, |n| n as usize),
    };

    let mut section = report.section("poll");
    if interval < SHORTEST_INTERVAL {
        section.invalid("interval", format!("{interval:?} is less than 100ms"));
    }
    if timeout.is_zero() {
        section.invalid("timeout", "wanted more than 0s");
    }
    if timeout >= interval {
        section.inconsistent("timeout", format!("{timeout:?} is not less than the interval of {interval:?}"));
    }
    for (key, other) in [("slow_interval", poll.slow_interval), ("sweep_interval", poll.sweep_interval)] {
        if other < interval {
            section.inconsistent(key, format!("{other:?} is less than the interval of {interval:?}"));
        }
    }
    if poll.concurrency == 0 {
        section.invalid("concurrency", "wanted at least 1");
    }
    poll
}

fn clusters(
    mut defaults: Value,
    raw: Vec<Value>,
    file: Option<&Path>,
    report: &mut Report,
) -> Vec<Arc<Cluster>> {
    let shared: RawCluster = read(&mut defaults, "defaults", report);
    let mut section = report.section("defaults");
    if shared.name.is_some() {
        section.invalid("name", "every cluster has its own name: give it under clusters");
    }
    if !shared.seeds.is_empty() {
        section.invalid("seeds", "every cluster has its own seeds: give them under clusters");
    }

    if raw.is_empty() && file.is_some() {
        let message =
            "none: list a cluster with its seeds, or give the address of any node on the command line";
        report.section("").inconsistent("clusters", message);
    } else if raw.is_empty() {
        let message = "Give the address of any node, as in `redis-cluster-exporter check 10.0.0.1:6379`, or a \
                       configuration with --config.file.";
        report.section("").inconsistent("", message);
    }

    let mut names = BTreeSet::new();
    let mut clusters = Vec::new();
    for (n, mut raw) in raw.into_iter().enumerate() {
        let path = format!("clusters[{n}]");
        let raw = read(&mut raw, &path, report);
        let mut section = report.section(path);
        let cluster = cluster::validate(raw, file, &mut section);
        if !cluster.name.is_empty() && !names.insert(Arc::clone(&cluster.name)) {
            section.invalid("name", "taken by another cluster");
        }
        clusters.push(Arc::new(cluster));
    }
    clusters
}

fn shard(raw: &RawShard, report: &mut Report) -> ExporterShard {
    let mut section = report.section("shard");
    let count = raw.count.unwrap_or(1);
    if count == 0 || count > ExporterShard::MAX_COUNT {
        section.invalid("count", format!("{count}: wanted 1 to {}", ExporterShard::MAX_COUNT));
        return ExporterShard::default();
    }

    // Only a single exporter gets a default index. With a guessed index, two exporters would watch the same clusters.
    let index = raw.index.or((count == 1).then_some(0));
    let shard = index.and_then(|index| ExporterShard::new(index, count));
    if shard.is_none() {
        let found = index.map_or("missing".to_owned(), |index| format!("{index} is not less than the count"));
        section.inconsistent("index", format!("{found}: wanted 0 to {}", count - 1));
    }
    shard.unwrap_or_default()
}

fn web(mut web: Web, report: &mut Report) -> Web {
    let mut section = report.section("web");
    if web.listen.is_empty() {
        section.inconsistent("listen_address", "empty: wanted at least one address such as :19121");
    }
    if web.max_connections == 0 {
        section.invalid("max_connections", "wanted at least 1");
    }
    if web.header_timeout.is_zero() {
        section.invalid("header_timeout", "wanted more than 0s");
    }

    // As in the exporter-toolkit, an empty `--web.config.file=` means that there is no file.
    web.config_file = web.config_file.filter(|path| !path.as_os_str().is_empty());
    web
}
