//! One outage is one story: its group of nodes, its steps, and the texts of its alerts up to their end.

mod dead_shards;
mod endings;
mod groups;
mod remaining_steps;
mod zone_names;

use std::time::Duration;

use rce_output::status::check_report::render_json;
use serde_json::Value as Json;

use super::polls::on_all;
use super::timeline::{Timeline, failed, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

/// A cluster in three zones. Each replica is in the zone after that of its primary.
struct Zones {
    healthy: Cluster,
    shards: u16,
    timeline: Timeline,
}

impl Zones {
    fn new(shards: u16) -> Self {
        Self::with(shards, |it, name| it.info(name, "availability_zone", ["a", "b", "c"][find_zone(name)]))
    }

    /// Changes each node, and polls the healthy cluster.
    fn with(shards: u16, change: impl Fn(Cluster, &str) -> Cluster) -> Self {
        let healthy =
            on_all(Cluster::healthy(shards, 1), |it, name| change(with_keys(it, &[name], 1000), name));
        let mut zones = Self { healthy, shards, timeline: Timeline::new() };
        zones.poll(&zones.healthy.clone(), 4);
        zones
    }

    fn poll(&mut self, cluster: &Cluster, polls: usize) -> CheckedPoll {
        self.timeline.poll(cluster, polls)
    }

    /// Polls for a long time, without the replays.
    fn wait(&mut self, cluster: &Cluster, seconds: u64) -> Vec<CheckedPoll> {
        let mut polls = Vec::new();
        for _ in 0..seconds / 5 {
            let replies = self.timeline.advance(cluster).replies();
            polls.push(CheckedPoll(self.timeline.analyzer.analyze_without_replays(&replies)));
        }
        polls
    }

    fn list_zone_b(&self) -> Vec<String> {
        self.healthy.names().into_iter().filter(|name| find_zone(name) == 1).collect()
    }

    /// The replicas of the primaries in zone b have taken over.
    fn fail_over(&self, mut cluster: Cluster) -> Cluster {
        for shard in (1..=self.shards).step_by(3) {
            let name = format!("r{shard}");
            cluster = cluster.promote(&name).info(&name, "master_replid2", &format!("{shard:040}"));
            cluster = cluster.info(&name, "second_repl_offset", "1000000000");
        }
        cluster
    }

    fn stop_zone(&self, mut cluster: Cluster) -> Cluster {
        for name in self.list_zone_b() {
            cluster = failed(cluster, &name);
        }
        cluster
    }

    fn lose_zone(&self, mut cluster: Cluster) -> Cluster {
        for name in self.list_zone_b() {
            cluster = failed(cluster, &name).hang(&name);
        }
        self.fail_over(cluster)
    }

    /// Zone b is cut off, and its primaries do not know that they were replaced.
    fn cut_zone(&self) -> Cluster {
        let side = self.list_zone_b();
        let split = self.healthy.clone().split(&Vec::from_iter(side.iter().map(String::as_str)));
        let mut cluster = self.fail_over(split);

        for shard in (1..=self.shards).step_by(3) {
            let old = format!("m{shard}");
            cluster = cluster.everywhere(&old, |row| row.primary = None);
            let promoted = format!("r{shard}");

            for viewer in &side {
                for name in [&old, &promoted] {
                    let before = self.healthy.seen(viewer, name).clone();
                    cluster = cluster.told(viewer, name, |row| {
                        row.primary = before.primary;
                        row.slots = before.slots;
                        row.epoch = before.epoch;
                    });
                }
            }
        }
        cluster
    }

    fn list_addresses(&self, names: &[&str]) -> String {
        Vec::from_iter(names.iter().map(|name| self.healthy.address(name).to_string())).join(",")
    }
}

fn find_zone(name: &str) -> usize {
    let shard: usize = name.trim_start_matches(['m', 'r']).parse().unwrap();
    let is_replica = name.starts_with('r');
    (shard + usize::from(is_replica)) % 3
}

/// A node that has failed ten minutes ago.
fn failed_earlier(cluster: Cluster, name: &str) -> Cluster {
    failed(cluster, name).everywhere(name, |row| row.last_pong_ago = Duration::from_secs(600))
}

/// The findings in JSON that have steps of their own.
fn list_problems(checked: &CheckedPoll) -> Vec<Json> {
    let mut findings =
        render_json([&checked.0].into_iter())["clusters"][0]["findings"].as_array().unwrap().clone();
    assert!(findings.iter().all(|it| it["cause"].is_null() || it["steps"][0].is_null()));

    findings.retain(|finding| finding["cause"].is_null());
    findings
}

fn find_only_problem(checked: &CheckedPoll) -> Json {
    let mut problems = list_problems(checked);
    problems.retain(|it| it["severity"] != "P3" || it["check"] == "failover_happened");

    let summaries = Vec::from_iter(problems.iter().map(|it| (&it["check"], &it["summary"])));
    assert_eq!(problems.len(), 1, "{summaries:#?}");
    problems.remove(0)
}

/// The action of each step of a list, or else the operation of each of its commands.
fn list_work(list: &Json) -> Vec<&str> {
    let mut work = Vec::new();
    for step in list["steps"].as_array().unwrap() {
        work.extend(step["action"].as_str());

        let commands = step["commands"].as_array().unwrap();
        work.extend(commands.iter().filter_map(|line| line.as_str()?.split(' ').nth(2)));
    }
    work
}
