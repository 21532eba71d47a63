//! Made-up problems that begin and end on nodes and shards, and which of them is the cause of which.

use std::ops::Range;
use std::time::Duration;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use rce_cluster::model::finding::{Finding, Severity, Subject};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CHECKS, Check};

/// Seconds between two polls.
pub(super) const INTERVAL: u64 = 10;

/// The checks whose findings concern no single shard.
const ABOUT_THE_CLUSTER: [&str; 8] = [
    "cluster_unreachable",
    "quorum_lost",
    "clusters_merged",
    "partitioned",
    "view_incomplete",
    "seeds_disagree",
    "nodes_unexpected",
    "membership_disagrees",
];

/// The checks whose findings concern a whole shard, whichever node they name. Findings of all others are about one node.
const ABOUT_A_SHARD: [&str; 9] = [
    "resync_loop",
    "slots_interrupted",
    "failover_traffic_missing",
    "replicas_missing",
    "failover_not_ready",
    "slot_maps_disagree",
    "epoch_collision",
    "migration_stalled",
    "ghost_nodes",
];

/// The check whose finding stays open after its problem, and for how many seconds.
const OPEN_AFTER_END: (&str, u64) = ("resync_loop", 900);

/// Causes that some findings name themselves, each after the check of such a finding.
const NAMED_CAUSES: [(&str, &str); 13] = [
    ("clients_near_limit", "connections_refused"),
    ("node_unreachable", "slots_uncovered"),
    ("node_unreachable", "replication_lag"),
    ("failover_not_ready", "replication_lag"),
    ("clients_rejected", "resync_loop"),
    ("replica_link_down", "resync_loop"),
    ("replication_lag", "resync_loop"),
    ("replication_lag_critical", "resync_loop"),
    ("failover_not_ready", "persistence_failing"),
    ("node_slow", "memory_swapping"),
    ("redirect_storm", "failover_traffic_missing"),
    ("redirect_storm", "requests_failing"),
    ("requests_failing", "failover_traffic_missing"),
];

#[derive(Clone)]
pub(super) struct Problem {
    pub(super) check: &'static Check,
    /// Empty if the problem concerns no single shard.
    pub(super) shard: String,
    /// Empty if the problem concerns no single node.
    pub(super) node: String,
    pub(super) named_cause: Option<&'static str>,
    /// The seconds in which the problem exists.
    pub(super) seconds: Range<u64>,
}

impl std::fmt::Debug for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { check, shard, node, named_cause, seconds } = self;
        write!(f, "{} in {shard:?} on {node:?} during {seconds:?}, caused by {named_cause:?}", check.code)
    }
}

pub(super) fn find_check(code: &str) -> &'static Check {
    CHECKS.into_iter().find(|check| check.code == code).unwrap()
}

impl Problem {
    /// Creates a problem on a node of a shard. It ignores the node, or both, if its check is about something larger.
    pub(super) fn new(code: &str, shard: usize, node: usize, seconds: Range<u64>) -> Self {
        let has_shard = !ABOUT_THE_CLUSTER.contains(&code);
        let has_node = has_shard && !ABOUT_A_SHARD.contains(&code);

        Self {
            check: find_check(code),
            shard: if has_shard { format!("s{shard}") } else { String::new() },
            node: if has_node { format!("s{shard}-n{node}") } else { String::new() },
            named_cause: None,
            seconds,
        }
    }

    /// The value of the label `redis_node`. A P1 has one alert for its shard.
    pub(super) fn node_label(&self) -> &str {
        if self.check.severity == Severity::P1 { "" } else { &self.node }
    }

    pub(super) fn shares_alert_with(&self, other: &Self) -> bool {
        self.check.code == other.check.code
            && self.shard == other.shard
            && self.node_label() == other.node_label()
    }

    /// Whether this problem is a cause of `symptom` if both exist, and is at least as urgent.
    pub(super) fn is_cause_of(&self, symptom: &Self) -> bool {
        if self.check.severity > symptom.check.severity {
            return false;
        }

        let nodes = [self.node_label(), symptom.node_label()];
        if !nodes.contains(&"") && nodes[0] != nodes[1] {
            return false;
        }

        let is_named = symptom.named_cause == Some(self.check.code);
        (is_named && self.shard == symptom.shard)
            || self.check.explains_finding(&self.shard, symptom.check, &symptom.shard)
    }

    /// The finding that a poll in this second has about the problem. The first poll was at `start`.
    pub(super) fn find_finding(&self, second: u64, start: MonotonicTime) -> Option<Finding> {
        let (code, open_seconds) = OPEN_AFTER_END;
        let closes_at = self.seconds.end + if self.check.code == code { open_seconds } else { 0 };
        if !(self.seconds.start..closes_at).contains(&second) {
            return None;
        }

        let mut subject = Subject::cluster();
        if !self.shard.is_empty() {
            subject.shard = Some(self.shard.as_str().into());
        }
        if !self.node.is_empty() {
            subject.nodes.push(self.node.as_str().into());
        }

        let mut finding = Finding::new(subject, "It is broken.");
        finding.caused_by = self.named_cause;
        if second >= self.seconds.end {
            finding.over_since = Some(start.plus(Duration::from_secs(self.seconds.end - INTERVAL)));
        }
        Some(finding)
    }
}

/// A check, its symptoms, and the symptoms of these. Only P1 and P2 checks are listed.
fn list_family(root: &'static Check) -> Vec<&'static str> {
    let mut family = vec![root.code];

    let mut next = 0;
    while let Some(&cause) = family.get(next) {
        let check = find_check(cause);
        let named = NAMED_CAUSES.iter().filter(|(_, named)| *named == cause).map(|(symptom, _)| symptom);
        for symptom in check.explains.iter().chain(named) {
            if !family.contains(symptom) {
                family.push(symptom);
            }
        }
        next += 1;
    }

    family.retain(|code| find_check(code).severity != Severity::P3);
    family
}

fn generate_problem(codes: Vec<&'static str>) -> impl Strategy<Value = Problem> {
    // Most problems are in one shard, so that they meet.
    let shard = prop_oneof![4 => Just(1_usize), 1 => Just(2_usize)];
    let polls = prop_oneof![3 => 1..30_u64, 2 => 30..120_u64];
    let parts = (select(codes), shard, 1..=2_usize, 1..70_u64, polls, any::<Option<Index>>());

    parts.prop_map(|(code, shard, node, first_poll, polls, named)| {
        let seconds = first_poll * INTERVAL..(first_poll + polls) * INTERVAL;
        let mut problem = Problem::new(code, shard, node, seconds);

        let causes = Vec::from_iter(NAMED_CAUSES.iter().filter(|(symptom, _)| *symptom == code));
        if let Some(index) = named
            && !causes.is_empty()
        {
            let (_, cause) = index.get(&causes);
            problem.named_cause = Some(cause);
        }
        problem
    })
}

/// Generates a problem of a check that has symptoms, and up to six more problems of its family.
pub(super) fn generate_problems() -> impl Strategy<Value = Vec<Problem>> {
    let mut families = Vec::from_iter(CHECKS.into_iter().map(list_family));
    families.retain(|family| family.len() > 1);

    select(families).prop_flat_map(|family| {
        let root = generate_problem(vec![family[0]]);
        let others = prop::collection::vec(generate_problem(family), 1..=6);

        (root, others).prop_map(|(root, others)| {
            let mut problems = vec![root];
            for problem in others {
                if !problems.iter().any(|known| overlaps(known, &problem)) {
                    problems.push(problem);
                }
            }
            problems
        })
    })
}

/// Whether two problems would be one finding at some time.
fn overlaps(one: &Problem, other: &Problem) -> bool {
    let is_apart = one.seconds.end < other.seconds.start || other.seconds.end < one.seconds.start;
    one.shares_alert_with(other) && !is_apart
}
