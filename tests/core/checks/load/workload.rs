//! Lets simulated nodes count their time as the servers do.

use std::collections::BTreeMap;
use std::time::Duration;

use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::watched_keys::OwnReads;

use super::USUAL;
use crate::checks::timeline::Timeline;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

/// What a node does in each second.
#[derive(Clone, Copy)]
pub(in crate::checks) enum Work {
    /// So many calls of a command take this share of the time.
    Calls(&'static str, f64, f64),
    /// So many calls of a command are refused with this error.
    Refused(&'static str, &'static str, f64),
    /// The thread runs for this share of the time.
    Cpu(f64),
    /// The thread is also busy for this share of the time without running.
    Waits(f64),
    /// Any other counter of INFO grows by so much.
    Counter(&'static str, f64),
    /// The query of the exporter waits for so many milliseconds before it runs.
    Queued(u64),
    /// The reply to the exporter takes so many milliseconds on the way back.
    Delayed(u64),
    /// A PING waits for so many milliseconds longer than usual, until just after the query was sent.
    Ping(u64, Scope),
    /// Like `Ping` with a stall of the node, but the exporter has not run for four seconds before that PING.
    PingAfterPause(u64),
    /// So many of the 20 PINGs since the last poll wait for so many milliseconds. The others are fast.
    SlowPings(usize, u64),
    /// So many of the 20 requests of the exporter since the last poll lose a packet.
    Lost(u64),
    /// The exporter has watched keys.
    WatchedKeys,
}

/// Three shards whose nodes count their work.
pub(in crate::checks) struct Workload {
    pub(in crate::checks) timeline: Timeline,
    pub(in crate::checks) cluster: Cluster,
    /// The nodes that get the work of a poll. The others have the usual one.
    pub(in crate::checks) nodes: Vec<&'static str>,
    /// The values of the counters, by node, field of INFO and key in that field.
    counts: BTreeMap<(String, String, &'static str), f64>,
}

impl Workload {
    /// A cluster that has had the usual work for some polls.
    pub(in crate::checks) fn new() -> Self {
        let mut workload = Self::unobserved();
        workload.poll(&USUAL, 4);
        workload
    }

    /// A cluster before its first poll.
    pub(in crate::checks) fn unobserved() -> Self {
        let cluster = Cluster::healthy(3, 1);
        Self { timeline: Timeline::new(), cluster, nodes: vec!["m1"], counts: BTreeMap::new() }
    }

    /// Polls so many times, five seconds apart, and returns the last result.
    pub(in crate::checks) fn poll(&mut self, work: &[Work], polls: usize) -> CheckedPoll {
        let mut cluster = self.cluster.clone();
        let mut response_times = Vec::new();
        for name in cluster.names() {
            let work = if self.nodes.contains(&name.as_str()) { work } else { &USUAL };
            let mut millis = 1;
            for part in work {
                self.count(&name, *part);
                if let Work::Queued(delay) | Work::Delayed(delay) = part {
                    millis = *delay;
                }
                if let Work::Queued(delay) = part {
                    cluster = cluster.clock_ahead(&name, Duration::from_millis(*delay));
                }
            }
            response_times.push(Duration::from_millis(millis));
        }

        let mut fields: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
        for ((node, field, key), count) in &self.counts {
            let decimals = if field.starts_with("used_") { 6 } else { 0 };
            fields.entry((node, field)).or_default().push(format!("{key}{count:.decimals$}"));
        }
        for ((node, field), values) in fields {
            cluster = cluster.info(node, field, &values.join(","));
        }

        let mut replies = self.timeline.advance(&cluster).replies();
        for (node, time) in replies.iter_mut().zip(response_times).filter(|(node, _)| node.error.is_none()) {
            node.response_time = Some(time);
            node.duration = time;
            for reply in &mut node.command_replies {
                reply.duration = time;
            }
        }

        let chosen = Vec::from_iter(self.nodes.iter().map(|name| cluster.address(name).to_string()));
        let checked = self.timeline.analyzer.poll_with(&replies, &|node| {
            if chosen.contains(&node.target.to_string()) {
                add_waits(node, work);
                node.own_reads =
                    work.iter().any(|part| matches!(part, Work::WatchedKeys)).then(OwnReads::default);
            }
        });

        if polls > 1 { self.poll(work, polls - 1) } else { checked }
    }

    fn count(&mut self, node: &str, work: Work) {
        let mut add = |field: &str, key, rate: f64| {
            *self.counts.entry((node.to_owned(), field.to_owned(), key)).or_default() += 5.0 * rate;
        };

        match work {
            Work::Calls(command, calls, share) => {
                add(&format!("cmdstat_{command}"), "calls=", calls);
                add(&format!("cmdstat_{command}"), "usec=", share * 1e6);
                add("total_commands_processed", "", calls);
            }
            Work::Refused(command, code, calls) => {
                add(&format!("cmdstat_{command}"), "calls=", 0.0);
                add(&format!("cmdstat_{command}"), "usec=", 0.0);
                add(&format!("cmdstat_{command}"), "rejected_calls=", calls);
                add(&format!("cmdstat_{command}"), "failed_calls=", 0.0);
                add(&format!("errorstat_{code}"), "count=", calls);
                add("total_error_replies", "", calls);
            }
            Work::Cpu(share) => {
                add("used_cpu_user_main_thread", "", share);
                add("eventloop_duration_sum", "", share * 1e6);
            }
            Work::Waits(share) => add("eventloop_duration_sum", "", share * 1e6),
            Work::Counter(field, rate) => add(field, "", rate),
            Work::Lost(_) | Work::Queued(_) | Work::Delayed(_) | Work::WatchedKeys => {}
            Work::Ping(..) | Work::PingAfterPause(_) | Work::SlowPings(..) => {}
        }
    }
}

fn add_waits(node: &mut NodeSnapshot, work: &[Work]) {
    for part in work {
        if let Work::Lost(lost) = *part {
            node.pings.sent = node.queried_at.0 / 5_000_000 * 19;
            node.pings.lost = lost;
        }

        if let Work::SlowPings(count, millis) = *part {
            node.pings.times = vec![Duration::from_millis(1); 20];
            node.pings.times[..count].fill(Duration::from_millis(millis));
        }

        let (millis, scope, unseen_millis) = match *part {
            Work::Ping(millis, scope) => (millis, scope, 230),
            Work::PingAfterPause(millis) => (millis, Scope::Node, 4000),
            _ => continue,
        };
        let end = node.queried_at.plus(Duration::from_millis(1));
        let start = end.minus(Duration::from_millis(millis + 1));
        let replied_at = end.minus(Duration::from_millis(millis + unseen_millis));
        node.pings.sent = node.pings.sent.max(1);
        node.pings.waits.push(Wait { replied_at, start, end, scope });
    }
}

/// Joins two lists of work.
pub(in crate::checks) fn with(work: &[Work], more: &[Work]) -> Vec<Work> {
    [work, more].concat()
}
