//! Adds to each finding the metrics that rose in its shards from a minute before it opened until a minute after. These *changes* are hints
//! about the cause. They stay as long as the finding is open, and affect neither its priority nor its steps.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Change, ChangeUnit, CheckState, EvidenceValue, Finding};
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CheckResult, Symptom};
use rce_trackers::rises::{Family, Rise, RiseTracker, SAME_TIME, Signal};

const MAX_CHANGES: usize = 3;
/// The share of the time that a command must take for its rise to be shown under a finding about slowness.
const MIN_SLOWING_TIME: f32 = 0.05;
/// The bytes per second that a node must transfer for a rise in traffic to be shown under a finding about slowness.
const MIN_SLOWING_BYTES: f32 = 1e6;
/// A finding can report several events, such as stalls. An event gets its own changes if it is more than this many seconds from the
/// previous one.
const OTHER_EVENT: f64 = 120.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FindingChanges {
    #[serde(with = "rce_cluster::model::stored::pairs")]
    open: BTreeMap<(Cow<'static, str>, String), Observation>,
}

/// What was observed around the opening of one finding.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Observation {
    opened_at: MonotonicTime,
    last_seen: MonotonicTime,
    /// The Unix time of the event that the finding reports.
    event_at: Option<f64>,
    changes: Vec<Change>,
    /// The two highest rises of each metric on each node, by the node's label. They are kept for a minute after the finding has opened.
    #[serde(skip)]
    highest: BTreeMap<(Signal, Arc<str>), Vec<Rise>>,
}

impl FindingChanges {
    /// Fills the field `changes` of each finding of a poll, from the `rises` of the metrics in its shards.
    pub(crate) fn add_to_findings(
        &mut self,
        results: &mut [CheckResult],
        view: &ClusterView,
        rises: &RiseTracker,
    ) {
        let now = view.polled_at;
        let nodes = rises.list().filter_map(|(id, rises)| Some((view.member(id)?, rises)));
        let by_shard = group_by(nodes, |(node, _)| &*node.shard);

        for CheckResult { check, state, .. } in results {
            let CheckState::Firing(findings) = state else { continue };
            for finding in findings {
                let key = (check.code.into(), finding.subject.key());
                let observation = self.open.entry(key).or_insert_with(|| Observation::new(now));
                let is_recent = observation.follow(finding, now);

                if is_recent && !by_shard.is_empty() {
                    for shard in list_shards(finding, view) {
                        for (node, rises) in by_shard.get(shard).into_iter().flatten() {
                            for rise in rises.iter().filter(|rise| is_shown(rise, check.causes.symptom)) {
                                observation.add(node, rise);
                            }
                        }
                    }
                    observation.choose_changes(finding);
                }

                finding.changes.clone_from(&observation.changes);
                if finding.lacks_cause
                    && let Some(first) = finding.changes.first()
                {
                    finding.add_details(format!("At the same time, {}", first.describe_as_clause()));
                }
            }
        }

        // A finding that returns within a minute is the same one.
        self.open.retain(|_, observation| now.duration_since(observation.last_seen) <= SAME_TIME);
    }
}

impl Observation {
    fn new(now: MonotonicTime) -> Self {
        Self { opened_at: now, last_seen: now, event_at: None, changes: Vec::new(), highest: BTreeMap::new() }
    }

    /// Records that this poll shows the finding. Returns whether the finding is still so new that the rises of this poll count for it.
    fn follow(&mut self, finding: &Finding, now: MonotonicTime) -> bool {
        let event_at = finding.evidence.iter().find_map(|evidence| match evidence {
            ("at", EvidenceValue::Time(at)) => Some(*at),
            _ => None,
        });
        if event_at.zip(self.event_at).is_some_and(|(new, old)| (new - old).abs() > OTHER_EVENT) {
            *self = Self::new(now);
        }
        self.last_seen = now;
        self.event_at = event_at;

        let is_recent = now.duration_since(self.opened_at) <= SAME_TIME;
        if !is_recent {
            self.highest.clear();
        }
        is_recent
    }

    fn add(&mut self, node: &Member, rise: &Rise) {
        if rise.compared_since > self.opened_at {
            return;
        }

        let highest = self.highest.entry((rise.signal.clone(), Arc::clone(&node.label))).or_default();
        if highest.iter().all(|known| known.at != rise.at) {
            highest.push(rise.clone());
            highest.order_by(|one, other| other.now.total_cmp(&one.now));
            highest.truncate(2);
        }
    }

    /// Chooses the changes to show: one from each of the metric families that rose most. Within a family, a rise on a node that the finding
    /// names is preferred.
    fn choose_changes(&mut self, finding: &Finding) {
        let candidates = self.highest.iter().filter_map(|((signal, node), highest)| {
            // For a share of time, the highest value counts, because one long call can block a node. For any other number, the second
            // highest value counts, because one high value may be chance.
            let is_time = signal.scale().unit == ChangeUnit::TimeRatio;
            let rise = if is_time { highest.first() } else { highest.get(1) };
            Some((node, rise?))
        });

        let mut lines = Vec::new();
        for mut family in group_by(candidates, |(_, rise)| rise.signal.family()).into_values() {
            family.order_by(|(_, one), (_, other)| other.score().total_cmp(&one.score()));
            let shown = family
                .iter()
                .min_by_key(|(node, rise)| (!finding.subject.nodes.contains(node), &rise.signal));
            if let Some((node, rise)) = shown {
                let (_, strongest) = family[0];
                lines.push((strongest.score(), to_change(node, rise)));
            }
        }

        lines.order_by(|(one, _), (other, _)| other.total_cmp(one));
        if !lines.is_empty() {
            self.changes = lines.into_iter().take(MAX_CHANGES).map(|(_, change)| change).collect();
        }
    }
}

fn to_change(node: &Arc<str>, rise: &Rise) -> Change {
    let (field, words) = rise.signal.describe();
    let [before, now] = [rise.before, rise.now].map(|value| (f64::from(value) * 1e4).round() / 1e4);
    Change { node: Arc::clone(node), field, words, unit: rise.signal.scale().unit, before, now }
}

fn list_shards<'a>(finding: &'a Finding, view: &'a ClusterView) -> BTreeSet<&'a str> {
    finding.list_members(view).map(|node| &*node.shard).chain(finding.subject.shard.as_deref()).collect()
}

/// Whether a rise is shown under a finding with this symptom. It must be able to cause the symptom, and must not merely repeat it.
fn is_shown(rise: &Rise, symptom: Symptom) -> bool {
    match (symptom, rise.signal.family()) {
        (Symptom::Replication, Family::Forks | Family::Syncs)
        | (Symptom::Slowness, Family::Dataset | Family::Misses | Family::Error(_)) => false,
        (Symptom::Slowness, Family::Network) => rise.now >= MIN_SLOWING_BYTES,
        (Symptom::Slowness, _) => rise.time_ratio.is_none_or(|ratio| ratio >= MIN_SLOWING_TIME),
        (Symptom::Replication | Symptom::Other, _) => true,
    }
}
