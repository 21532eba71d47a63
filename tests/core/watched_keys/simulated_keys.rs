//! Replies to the commands for watched keys, as the nodes of a healthy cluster would.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::WatchedKey;
use rce_cluster::model::watched_keys::key_commands::{KeyArguments, KeyCall, KeyCommand};
use rce_trackers::watched_keys::{KeyHistories, OwnReadCounter, ReadPlan};

use common::scenario::analyze;
use common::simulated_cluster::Cluster;

/// The time of the servers in the first poll, in seconds.
pub(super) const NOW: u64 = 1_800_000_000;

/// The length of each simulated key.
pub(super) const LENGTH: u64 = 7;

pub(super) enum Key {
    List,
    /// A stream with this number of consumer groups.
    Stream(usize),
    /// A stream with one group, whose last delivered entry was added `delivered` seconds after [`NOW`].
    Group {
        length: i64,
        read: i64,
        lag: i64,
        delivered: u64,
    },
    Missing,
}

/// Decides whether a request fails.
type Fault = fn(&[KeyCall]) -> Option<QueryError>;

pub(super) struct SimulatedKeys {
    pub(super) view: ClusterView,
    pub(super) plan: ReadPlan,
    names: Vec<Arc<str>>,
    pub(super) keys: BTreeMap<String, Key>,
    /// The time of the servers, in seconds.
    time: u64,
    pub(super) fault: Fault,
    /// The commands that the user may not run.
    pub(super) denied_commands: Vec<KeyCommand>,
    /// All requests so far.
    pub(super) requests: Vec<Vec<KeyCall>>,
}

impl SimulatedKeys {
    /// Watches these keys, in this order.
    pub(super) fn new(keys: Vec<(String, Key)>) -> Self {
        Self::on_cluster(&Cluster::healthy(3, 1), keys)
    }

    pub(super) fn on_cluster(cluster: &Cluster, keys: Vec<(String, Key)>) -> Self {
        let names = Vec::from_iter(keys.iter().map(|(name, _)| Arc::from(name.as_str())));
        Self {
            view: Arc::unwrap_or_clone(analyze(cluster).0.view),
            plan: ReadPlan::new(&names, &[], KeyHistories::default()),
            names,
            time: NOW - 5,
            keys: keys.into_iter().collect(),
            fault: |_| None,
            denied_commands: Vec::new(),
            requests: Vec::new(),
        }
    }

    /// Replaces the plan, as a reload of the configuration does.
    pub(super) fn reload(&mut self) {
        let old = std::mem::replace(&mut self.plan, ReadPlan::new(&self.names, &[], KeyHistories::default()));
        self.plan = ReadPlan::new(&self.names, &[], old.into_histories());
    }

    pub(super) fn start_poll(&mut self, is_slow: bool) {
        self.time += 5;
        self.view.polled_at = self.view.polled_at.plus(Duration::from_secs(5));
        self.plan.start_poll(&self.view, is_slow);
    }

    /// Runs all reads of one poll.
    pub(super) fn poll(&mut self) -> Vec<WatchedKey> {
        self.start_poll(false);
        self.finish_poll()
    }

    pub(super) fn finish_poll(&mut self) -> Vec<WatchedKey> {
        let server_time = WallTime::from_seconds(self.time as f64);
        while let Some(node) = self.plan.list_idle_nodes().pop() {
            let Some(calls) = self.plan.take_request(self.view.member(node).unwrap(), server_time, u64::MAX)
            else {
                continue;
            };
            self.requests.push(calls.clone());

            if let Some(error) = (self.fault)(&calls) {
                self.plan.add_failure(node, &error, self.view.polled_at, &mut OwnReadCounter::default());
                continue;
            }

            let replies = calls.into_iter().map(|call| (call.clone(), self.reply_to(&call))).collect();
            self.plan.add_replies(node, replies, &self.view, server_time, &mut OwnReadCounter::default());
        }
        self.plan.summarize()
    }

    pub(super) fn count_calls(&self, command: KeyCommand) -> usize {
        self.requests.iter().flatten().filter(|call| call.command == command).count()
    }

    fn reply_to(&self, call: &KeyCall) -> Reply {
        if self.denied_commands.contains(&call.command) {
            return Reply::error("NOPERM this user has no permissions to run the command");
        }

        let KeyArguments::Key(name) = &call.arguments else { return Reply::Array(Vec::new()) };
        match (call.command, &self.keys[&**name]) {
            (KeyCommand::Type, Key::List) => Reply::Status("list".to_owned()),
            (KeyCommand::Type, Key::Missing) => Reply::Status("none".to_owned()),
            (KeyCommand::Type, _) => Reply::Status("stream".to_owned()),
            (KeyCommand::StreamGroups, Key::Stream(groups)) => {
                Reply::Array((0..*groups).map(write_group).collect())
            }
            (KeyCommand::StreamLength, Key::Group { length, .. }) => Reply::Int(*length),
            (KeyCommand::StreamGroups, Key::Group { read, lag, delivered, .. }) => {
                let fields = [
                    ("name", write_text("workers")),
                    ("last-delivered-id", write_text(&format!("{}000-0", NOW + delivered))),
                    ("entries-read", Reply::Int(*read)),
                    ("lag", Reply::Int(*lag)),
                ];
                let group = fields.into_iter().flat_map(|(name, value)| [write_text(name), value]);
                Reply::Array(vec![Reply::Array(group.collect())])
            }
            _ => Reply::Int(LENGTH as i64),
        }
    }
}

fn write_text(text: &str) -> Reply {
    Reply::Bulk(text.into())
}

fn write_group(number: usize) -> Reply {
    let name = write_text(&format!("group-{number}"));
    Reply::Array(vec![write_text("name"), name, write_text("pending"), Reply::Int(1)])
}

/// Whether a request lists the groups of this stream.
pub(super) fn lists_groups_of(calls: &[KeyCall], stream: &str) -> bool {
    calls.contains(&KeyCall::with_key(KeyCommand::StreamGroups, &Arc::from(stream)))
}
