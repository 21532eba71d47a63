//! Counts requests on simulated nodes as the servers do.

use std::collections::BTreeMap;

use crate::checks::timeline::Timeline;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

/// Something that clients do. The number is its rate per second.
#[derive(Clone, Copy)]
pub(in crate::checks) enum Each {
    /// A command that succeeds.
    Ok(&'static str, f64),
    /// A command that runs and returns this code. With an empty code, it is counted by command only, like the failed command
    /// inside a script that fails.
    Failed(&'static str, &'static str, f64),
    /// A command that is refused with this code.
    Rejected(&'static str, &'static str, f64),
    /// A command that the server does not have.
    Unknown(f64),
    /// Any other counter of INFO.
    Counter(&'static str, f64),
}

/// A cluster whose nodes count what their clients do.
pub(in crate::checks) struct Traffic {
    pub(in crate::checks) timeline: Timeline,
    pub(in crate::checks) cluster: Cluster,
    /// The node that gets the requests.
    pub(in crate::checks) node: &'static str,
    /// The value of each counter, by node, field of INFO and key in that field.
    counts: BTreeMap<(&'static str, String, &'static str), f64>,
}

impl Traffic {
    /// A cluster whose first primary has 50 clients, and has had this load for some polls.
    pub(in crate::checks) fn after(load: &[Each], polls: usize) -> Self {
        let mut traffic = Self::with_past(&[]);
        traffic.poll(load, polls);
        traffic
    }

    /// A cluster whose nodes have had these loads for so many polls before the exporter starts.
    pub(in crate::checks) fn with_past(past: &[(&'static str, &[Each], usize)]) -> Self {
        let cluster = Cluster::healthy(3, 1).info("m1", "connected_clients", "50");
        let mut traffic = Self { timeline: Timeline::new(), cluster, node: "m1", counts: BTreeMap::new() };

        for (node, load, polls) in past {
            for _ in 0..*polls {
                traffic.count_on(node, load);
            }
        }
        traffic
    }

    /// Polls so many times while the first primary has one load and the other primaries have another. Returns all results.
    pub(in crate::checks) fn poll_shards(
        &mut self,
        first: &[Each],
        others: &[Each],
        polls: usize,
    ) -> Vec<CheckedPoll> {
        let mut results = Vec::new();
        for _ in 0..polls {
            self.count_on("m2", others);
            self.count_on("m3", others);
            results.push(self.poll(first, 1));
        }
        results
    }

    /// Sets a field of INFO on a node.
    pub(in crate::checks) fn set(&mut self, name: &str, field: &str, value: &str) {
        self.cluster = self.cluster.clone().info(name, field, value);
    }

    /// Lets the counters of all nodes begin again.
    pub(in crate::checks) fn reset_counters(&mut self) {
        self.counts.clear();
    }

    /// Gives another node this load, too, until the next poll.
    pub(in crate::checks) fn count_on(&mut self, node: &'static str, load: &[Each]) {
        let usual = std::mem::replace(&mut self.node, node);
        for each in load {
            self.count(*each);
        }
        self.node = usual;
    }

    /// Polls so many times, five seconds apart, and returns the last result.
    pub(in crate::checks) fn poll(&mut self, load: &[Each], polls: usize) -> CheckedPoll {
        for each in load {
            self.count(*each);
        }

        let mut fields: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
        for ((node, field, key), count) in &self.counts {
            fields.entry((node, field)).or_default().push(format!("{key}{count:.0}"));
        }

        let mut cluster = self.cluster.clone();
        for name in cluster.names() {
            cluster = cluster.info(&name, "cmdstat_info", "calls=1,rejected_calls=0,failed_calls=0");
            cluster = cluster.info(&name, "total_commands_processed", "0");
        }
        for ((node, field), values) in fields {
            cluster = cluster.info(node, field, &values.join(","));
        }

        let checked = self.timeline.poll(&cluster, 1);
        if polls > 1 { self.poll(load, polls - 1) } else { checked }
    }

    fn count(&mut self, each: Each) {
        // The three shares say whether a command counts as a call, as a failed call and as a rejected call.
        let (command, code, rate, shares) = match each {
            Each::Ok(command, rate) => (command, "", rate, [1.0, 0.0, 0.0]),
            Each::Failed(command, code, rate) => (command, code, rate, [1.0, 1.0, 0.0]),
            Each::Rejected(command, code, rate) => (command, code, rate, [0.0, 0.0, 1.0]),
            Each::Unknown(rate) => ("", "ERR", rate, [0.0; 3]),
            Each::Counter(field, rate) => return self.add(field, "", rate),
        };

        self.add("total_commands_processed", "", shares[0] * rate);
        if !command.is_empty() {
            for (key, share) in ["calls=", "failed_calls=", "rejected_calls="].into_iter().zip(shares) {
                self.add(&format!("cmdstat_{command}"), key, share * rate);
            }
        }

        if !code.is_empty() {
            self.add(&format!("errorstat_{code}"), "count=", rate);
            self.add("total_error_replies", "", rate);
        }
    }

    fn add(&mut self, field: &str, key: &'static str, rate: f64) {
        *self.counts.entry((self.node, field.to_owned(), key)).or_default() += 5.0 * rate;
    }
}
