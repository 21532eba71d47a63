//! Which findings form an incident, what its record says, and how it is kept and shown.

mod boundaries;
mod estimates;
mod figures;
mod follow_ups;
mod rendering;
pub(super) mod storage;
mod unserved_time;

use rce_output::status::{ClusterStatus, api};
use serde_json::Value as Json;

use super::requests::traffic::{Each, Traffic};
use super::timeline::failed;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, START};

/// What each of the three shards serves.
const USUAL: [Each; 2] = [Each::Ok("get", 70.0), Each::Ok("set", 30.0)];

/// A cluster with an application, which is polled every five seconds.
struct Shop {
    traffic: Traffic,
    healthy: Cluster,
}

impl Shop {
    /// Returns a shop that has been healthy for 100 seconds.
    fn open() -> Self {
        let traffic = Traffic::with_past(&[]);
        let mut shop = Self { healthy: traffic.cluster.clone(), traffic };
        shop.serve(20);
        shop
    }

    /// Polls the healthy cluster.
    fn serve(&mut self, polls: usize) -> CheckedPoll {
        self.poll(self.healthy.clone(), &USUAL, &USUAL, polls)
    }

    /// Polls while the first shard and the other shards have these loads.
    fn poll(&mut self, cluster: Cluster, first: &[Each], others: &[Each], polls: usize) -> CheckedPoll {
        self.traffic.cluster = cluster;
        self.traffic.poll_shards(first, others, polls).pop().unwrap()
    }

    /// Polls while the first shard is dead, and the other shards serve.
    fn lose_shard(&mut self, polls: usize) -> CheckedPoll {
        let dead = failed(failed(self.healthy.clone(), "m1"), "r1");
        self.poll(super::impact::shares::without_full_coverage(dead), &[], &USUAL, polls)
    }

    /// Polls while the first shard is dead, and the other shards refuse all commands.
    fn lose_cluster(&mut self, polls: usize) -> CheckedPoll {
        let refused =
            [Each::Rejected("get", "CLUSTERDOWN", 140.0), Each::Rejected("set", "CLUSTERDOWN", 60.0)];
        self.poll(failed(failed(self.healthy.clone(), "m1"), "r1"), &[], &refused, polls)
    }

    /// Polls while the first primary refuses writes.
    fn fill_memory(&mut self, polls: usize) -> CheckedPoll {
        self.poll(self.healthy.clone(), &[USUAL[0], Each::Rejected("set", "OOM", 30.0)], &USUAL, polls)
    }
}

pub(crate) fn to_status(checked: &CheckedPoll) -> ClusterStatus<'_> {
    ClusterStatus {
        name: "shop",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    }
}

/// The incidents in JSON, newest first.
pub(super) fn list_incidents(checked: &CheckedPoll) -> Vec<Json> {
    api::render_incidents(&to_status(checked))["incidents"].as_array().unwrap().clone()
}

/// The records for which no alert was due, newest first.
fn list_records_without_alert(checked: &CheckedPoll) -> Vec<Json> {
    api::render_incidents(&to_status(checked))["incidents_without_alert"].as_array().unwrap().clone()
}

pub(super) fn find_only_incident(checked: &CheckedPoll) -> Json {
    let mut all = list_incidents(checked);
    assert_eq!(all.len(), 1, "{all:#?}");
    all.remove(0)
}

/// A time in JSON as the seconds since the beginning of the scenario.
fn to_seconds(time: &Json) -> f64 {
    let timestamp = time.as_f64().unwrap_or_else(|| panic!("{time} is no time"));
    let seconds = timestamp - START.0 as f64 / 1e6;
    (seconds * 10.0).round() / 10.0
}

/// The kind and the check of each line of a list of events.
fn list_kinds(events: &Json) -> Vec<String> {
    let describe = |event: &Json| {
        format!("{} {}", event["kind"].as_str().unwrap(), event["check"].as_str().unwrap_or(""))
    };
    events.as_array().unwrap().iter().map(|event| describe(event).trim_end().to_owned()).collect()
}
