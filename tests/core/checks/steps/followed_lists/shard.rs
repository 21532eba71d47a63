//! A model of the first shard of a cluster, and of what steps do to it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::advice::MarkedStep;
use rce_diagnosis::operations::arguments::Operation;

use crate::checks::polls::on_all;
use crate::checks::timeline::{restarted, with_keys};
use crate::common::scenario::Analyzer;
use crate::common::simulated_cluster::{Cluster, Link, Server};

/// The nodes of the shard, and a primary of another shard.
const NODES: [&str; 4] = ["m1", "r1_1", "r1_2", "m2"];
const SLOTS: RangeInclusive<u16> = 0..=5460;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Works,
    Stopped,
    Silent,
    /// The node replies, and has learned nothing since before the event.
    CutOff,
    /// The node reaches its peers, which still flag it.
    JustReturned,
}

/// What has happened besides the states of the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Nothing,
    FailedOver,
    Emptied,
    EmptiedAndHeld,
    AllSlotsUnassigned,
    SomeSlotsUnassigned,
    /// The slots were also removed on the nodes that are cut off.
    SlotsUnassignedEverywhere,
    /// The first replica has taken over, and has lost its slots. The servers hide its keys.
    SuccessorLostItsSlots,
    SlotLeftOpen,
}

pub(super) const EVENTS: [Event; 9] = [
    Event::Nothing,
    Event::FailedOver,
    Event::Emptied,
    Event::EmptiedAndHeld,
    Event::AllSlotsUnassigned,
    Event::SomeSlotsUnassigned,
    Event::SlotsUnassignedEverywhere,
    Event::SuccessorLostItsSlots,
    Event::SlotLeftOpen,
];

#[derive(Clone, Debug)]
pub(super) struct Shard {
    event: Event,
    states: BTreeMap<String, State>,
    /// The replicas that have taken over, in their order.
    promoted: Vec<String>,
    /// The node to which a step has given the slots.
    heir: Option<String>,
}

fn healthy() -> Cluster {
    on_all(Cluster::healthy(3, 2), |cluster, name| with_keys(cluster, &[name], 1000))
}

/// The name in the model for an address, or for the beginning of an id.
fn find_name(word: &str) -> String {
    let cluster = healthy();
    let is_named = |name: &String| {
        cluster.address(name).to_string() == word || cluster.id(name).to_string().starts_with(word)
    };
    cluster.names().into_iter().find(is_named).unwrap()
}

fn is_replica(cluster: &Cluster, name: &str) -> bool {
    cluster.seen("m3", name).primary.is_some()
}

impl Shard {
    pub(super) fn new(event: Event, states: [State; 4]) -> Self {
        let states = NODES.map(str::to_owned).into_iter().zip(states).collect();
        let has_failed_over = matches!(event, Event::FailedOver | Event::SuccessorLostItsSlots);
        let promoted = if has_failed_over { vec!["r1_1".to_owned()] } else { Vec::new() };
        Self { event, states, promoted, heir: None }
    }

    /// Polls the shard: as `check` does, or as an exporter that has seen it healthy.
    pub(super) fn poll(&self, has_history: bool) -> PollResult {
        let mut analyzer = Analyzer::new();
        let cluster = self.build();

        if has_history {
            analyzer.analyze_without_replays(&healthy().replies());
            analyzer.analyze_without_replays(&cluster.clone().later(Duration::from_secs(5)).replies());
        }

        analyzer.analyze_without_replays(&cluster.later(Duration::from_secs(10)).replies())
    }

    pub(super) fn act(&mut self, step: &MarkedStep) {
        let Some(action) = &step.action else { return };
        let state = match action.name {
            "start" | "resume" | "resume_or_start" | "reconnect" => State::Works,
            "keep_stopped" => State::Stopped,
            _ => return,
        };

        for label in &action.nodes {
            self.states.insert(find_name(label), state);
        }
    }

    /// The shard after the person has started the node with this address or id.
    pub(super) fn with_started_node(&self, word: &str) -> Self {
        let mut shard = self.clone();
        shard.states.insert(find_name(word), State::Works);
        shard
    }

    pub(super) fn run(&mut self, operation: &Operation) {
        match operation {
            Operation::Promote(call) => {
                let name = find_name(&call.node);
                let cluster = self.build();
                let primary = cluster.seen("m3", &name).primary.as_ref();
                if primary.is_some_and(|primary| self.is_absent(primary)) {
                    self.states.insert(name.clone(), State::Works);
                    self.promoted.push(name);
                }
            }
            Operation::Assign(call) => self.heir = call.to.as_deref().map(find_name),
            _ => {}
        }
    }

    fn is_absent(&self, name: &str) -> bool {
        matches!(self.states.get(name), Some(State::Stopped | State::Silent | State::CutOff))
    }

    fn build(&self) -> Cluster {
        let mut cluster = healthy();
        for (name, state) in &self.states {
            cluster = match state {
                State::Stopped => cluster.kill(name),
                State::Silent => cluster.black_hole(name),
                _ => cluster,
            };
        }

        for name in &self.promoted {
            cluster = cluster.promote(name);
        }

        cluster = self.add_event(cluster);
        if let Some(heir) = &self.heir {
            cluster = cluster.assign(heir, SLOTS);
        }

        self.add_flags(self.break_links(cluster))
    }

    fn add_event(&self, cluster: Cluster) -> Cluster {
        let empty = |cluster| restarted(cluster, "m1", 0).info("m1", "master_replid", &"f".repeat(40));
        match self.event {
            Event::Nothing | Event::FailedOver => cluster,
            Event::Emptied => empty(cluster),
            Event::EmptiedAndHeld => empty(cluster).setting("m1", "repl-diskless-sync-delay", "861000005"),
            Event::AllSlotsUnassigned | Event::SlotsUnassignedEverywhere => {
                cluster.unassign(SLOTS).key_count("m1", 7, 1000)
            }
            Event::SomeSlotsUnassigned => cluster.unassign(0..=499),
            Event::SuccessorLostItsSlots => cluster.unassign(SLOTS).server(Server::Redis84),
            Event::SlotLeftOpen => cluster.open_slot(7, "m1", "m3"),
        }
    }

    fn break_links(&self, mut cluster: Cluster) -> Cluster {
        let is_emptied = matches!(self.event, Event::Emptied | Event::EmptiedAndHeld);
        for name in cluster.names() {
            let Some(primary) = cluster.seen("m3", &name).primary.clone() else { continue };
            if self.is_absent(&name) || self.is_absent(&primary) || (is_emptied && primary == "m1") {
                cluster = cluster.link(&name, Link::Down { seconds: 5 });
            }
        }
        cluster
    }

    fn add_flags(&self, mut cluster: Cluster) -> Cluster {
        let has_quorum = !self.is_absent("m1") || !self.is_absent("m2") || !self.promoted.is_empty();
        let flag = if has_quorum { FailureFlag::Fail } else { FailureFlag::Pfail };

        for (name, state) in &self.states {
            cluster = match state {
                State::Works => cluster,
                State::Stopped | State::Silent => cluster.seen_by_all(name, flag),
                State::CutOff => self.isolate(cluster, name).seen_by_all(name, flag),
                // Peers clear the flag of a replica as soon as it replies.
                State::JustReturned if is_replica(&cluster, name) => cluster,
                State::JustReturned => {
                    let flagged = cluster.everywhere(name, |row| row.health = FailureFlag::Fail);
                    flagged.told(name, name, |row| row.health = FailureFlag::NotFlagged)
                }
            };
        }
        cluster
    }

    /// Lets a node flag all its peers, and gives it the node table from before the event.
    fn isolate(&self, mut cluster: Cluster, viewer: &str) -> Cluster {
        let before = healthy();
        let is_promoted = self.promoted.iter().any(|name| name == viewer);
        let is_outdated = !is_promoted && self.event != Event::SlotsUnassignedEverywhere;

        for name in before.names() {
            if name != viewer {
                cluster = cluster.seen_from(viewer, &name, FailureFlag::Pfail);
            }
            if is_outdated {
                let old = before.seen(viewer, &name);
                cluster = cluster.told(viewer, &name, |row| {
                    row.primary.clone_from(&old.primary);
                    row.slots = old.slots.clone();
                    row.epoch = old.epoch;
                });
            }
        }
        cluster
    }
}
