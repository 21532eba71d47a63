//! Short ways to change a simulated cluster, to poll it a few times, and to read the result.

use std::time::Duration;

use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::commands::Replies;
use rce_cluster::model::finding::{EvidenceValue, Finding};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, START};

/// Time between two polls.
pub(super) const POLL: Duration = Duration::from_secs(5);

/// A day in microseconds.
pub(super) const DAY: u64 = 86_400_000_000;

/// Changes replies in a way that the simulated cluster has no method for.
pub(super) type ChangeReplies<'a> = &'a dyn Fn(&Cluster, &mut Vec<Replies>);

pub(super) fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

pub(super) fn label(cluster: &Cluster, name: &str) -> String {
    cluster.address(name).to_string()
}

pub(super) fn later(cluster: &Cluster, seconds: u64) -> Cluster {
    cluster.clone().later(Duration::from_secs(seconds))
}

/// Changes every node of a cluster.
pub(super) fn on_all(mut cluster: Cluster, change: impl Fn(Cluster, &str) -> Cluster) -> Cluster {
    for name in cluster.names() {
        cluster = change(cluster, &name);
    }
    cluster
}

/// Sets fields of INFO on every node.
pub(super) fn info_on_all(cluster: Cluster, fields: &[(&str, &str)]) -> Cluster {
    on_all(cluster, |mut cluster, name| {
        for (key, value) in fields {
            cluster = cluster.info(name, key, value);
        }
        cluster
    })
}

/// Polls of a cluster in which m1 has these numbers of full syncs.
pub(super) fn with_full_syncs(counts: &[u64]) -> Vec<Cluster> {
    counts.iter().map(|count| healthy().info("m1", "sync_full", &count.to_string())).collect()
}

pub(super) fn find_evidence<'a>(finding: &'a Finding, name: &str) -> &'a EvidenceValue {
    let found = finding.evidence.iter().find(|(key, _)| *key == name);
    &found.unwrap_or_else(|| panic!("no {name} in {finding:#?}")).1
}

pub(super) fn map<const N: usize>(pairs: [(&str, EvidenceValue); N]) -> EvidenceValue {
    EvidenceValue::Map(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

/// The default settings.
pub(super) fn setup() -> AnalysisSettings {
    Analyzer::new().setup
}

pub(super) fn poll_all_with(
    setup: &AnalysisSettings,
    polls: &[Cluster],
    change: ChangeReplies<'_>,
) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.setup = setup.clone();

    let mut last = None;
    for (poll, cluster) in (0..).zip(polls) {
        let cluster = cluster.clone().later(POLL * poll);
        let mut replies = cluster.replies();
        change(&cluster, &mut replies);
        last = Some(analyzer.replies(&replies));
    }
    last.unwrap()
}

/// Polls the clusters one after the other, and returns the result of the last poll.
pub(super) fn poll_all(polls: &[Cluster]) -> CheckedPoll {
    let mut sequence = PollSequence::default();
    let mut last = None;
    for cluster in polls {
        last = Some(sequence.poll(cluster));
    }
    last.unwrap()
}

pub(super) fn poll_once(cluster: &Cluster) -> CheckedPoll {
    poll_all(std::slice::from_ref(cluster))
}

pub(super) fn poll_twice(before: &Cluster, after: &Cluster) -> CheckedPoll {
    poll_all(&[before.clone(), after.clone()])
}

/// Polls one cluster several times in a row.
pub(super) struct PollSequence {
    pub(super) analyzer: Analyzer,
    at: Option<MonotonicTime>,
}

impl Default for PollSequence {
    fn default() -> Self {
        Self { analyzer: Analyzer::new(), at: None }
    }
}

impl PollSequence {
    pub(super) fn poll(&mut self, cluster: &Cluster) -> CheckedPoll {
        let at = self.next_time();
        self.at = Some(at);
        self.analyzer.poll(&cluster.clone().later(at.duration_since(START)))
    }

    /// Polls with changed snapshots, for values that the simulated replies cannot have. `change` gets the name of the node.
    pub(super) fn poll_with(
        &mut self,
        cluster: &Cluster,
        change: impl Fn(&str, &mut NodeSnapshot),
    ) -> CheckedPoll {
        self.poll_at(self.next_time(), cluster, change)
    }

    pub(super) fn poll_at(
        &mut self,
        at: MonotonicTime,
        cluster: &Cluster,
        change: impl Fn(&str, &mut NodeSnapshot),
    ) -> CheckedPoll {
        self.at = Some(at);
        let cluster = cluster.clone().later(at.duration_since(START));

        self.analyzer.poll_with(&cluster.replies(), &|snapshot| {
            let name = cluster.names().into_iter().find(|name| snapshot.id() == Some(cluster.id(name)));
            if let Some(name) = name {
                change(&name, snapshot);
            }
        })
    }

    fn next_time(&self) -> MonotonicTime {
        self.at.map_or(START, |at| at.plus(POLL))
    }
}
