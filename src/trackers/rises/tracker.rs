//! Compares the numbers in each reply with their earlier peaks, and keeps the rises of the last minute.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::measure::{Sample, SignalReading, measure_commands, remove_samples_of_key_reads};
use super::peaks::Peaks;
use super::signals::Signal;
use crate::counters::{Continuity, Readings, Span, Window};
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, ServiceSigns};
use rce_cluster::model::node_snapshot::command_counts::CommandCounts;
use rce_cluster::model::time::MonotonicTime;

/// A rise belongs to a finding if it comes at most this long before or after the finding opens.
pub const SAME_TIME: Duration = Duration::from_secs(60);
/// The factor by which a value must exceed its earlier peak plus the floor of its scale to be a rise. For example, with a peak of 30
/// clients and a floor of 10, a rise begins at 100 clients.
const MIN_SCORE: f32 = 2.5;
/// For this long after a node fails, restarts or changes its role, the rises that this normally causes in its shard are ignored. After
/// that, the earlier peaks include them.
const DISTURBANCE: Duration = Duration::from_secs(360);

/// A value far above its earlier peak, in one poll.
#[derive(Clone, Debug)]
pub struct Rise {
    pub signal: Signal,
    pub before: f32,
    pub now: f32,
    /// The share of the time that a command takes; `None` for other numbers.
    pub time_ratio: Option<f32>,
    pub at: MonotonicTime,
    /// The time from which the signal could be compared with an earlier peak. Rises cannot explain a finding that opened before it.
    pub compared_since: MonotonicTime,
}

impl Rise {
    pub fn score(&self) -> f32 {
        self.now / (self.before + self.signal.scale().floor)
    }
}

#[derive(Clone, Debug, Default)]
struct NodeNumbers {
    is_primary: Option<bool>,
    readings: Readings<SignalReading>,
    /// The readings of INFO commandstats, each with the imported bytes. Not every poll has one, so `command_peaks` has its own
    /// periods.
    command_readings: Readings<(Arc<CommandCounts>, Option<u64>)>,
    peaks: Peaks,
    command_peaks: Peaks,
    is_away: bool,
    disturbed_until: MonotonicTime,
    rises: Vec<Rise>,
}

#[derive(Clone, Debug, Default)]
pub struct RiseTracker {
    /// The numbers of each node. They are in an `Arc`, because each save of the state copies all trackers.
    nodes: PerNode<Arc<NodeNumbers>>,
}

impl RiseTracker {
    /// Adds a view. `signs` is by index of the member.
    pub(crate) fn update(&mut self, view: &ClusterView, signs: &[ServiceSigns]) {
        let now = view.polled_at;
        let mut disturbed = BTreeSet::new();
        let mut samples = Vec::new();
        self.nodes.forget_departed(view);

        for (member, signs) in view.members.iter().zip(signs) {
            let node = Arc::make_mut(self.nodes.entry(member.id).or_default());
            node.follow_presence(member, signs, now);
            if now < node.disturbed_until {
                disturbed.insert(&member.shard);
            }
        }

        for member in &view.members {
            let node = Arc::make_mut(self.nodes.entry(member.id).or_default());
            node.rises.retain(|rise| now.duration_since(rise.at) <= SAME_TIME);
            let is_disturbed = disturbed.contains(&member.shard);
            for rise in node.add_reply(member, now, &mut samples) {
                let is_consequence = is_disturbed && rise.signal.follows_outages(now < node.disturbed_until);
                if !is_consequence || node.rises.iter().any(|earlier| earlier.signal == rise.signal) {
                    node.rises.push(rise);
                }
            }
            node.rises.shrink_to_fit();
        }
    }

    /// The nodes with rises in the last minute.
    pub fn list(&self) -> impl Iterator<Item = (NodeId, &[Rise])> {
        self.nodes.iter().map(|(id, node)| (*id, &node.rises[..])).filter(|(_, rises)| !rises.is_empty())
    }
}

impl NodeNumbers {
    /// Sets `disturbed_until` when the node stops serving, returns, restarts or changes its role.
    fn follow_presence(&mut self, member: &Member, signs: &ServiceSigns, now: MonotonicTime) {
        let has_new_role = self.is_primary == Some(!member.is_primary());
        if has_new_role {
            *self = Self { rises: std::mem::take(&mut self.rises), ..Self::default() };
        }

        let mut has_restarted = false;
        if self.readings.last().is_some()
            && let Some(snapshot) = member.snapshot_with_info()
        {
            has_restarted = self.readings.follow(snapshot) == Continuity::Restarted;
        }

        let is_away = member.snapshot.is_some() && signs.may_block_clients();
        if has_new_role || has_restarted || (is_away && !self.is_away) {
            self.disturbed_until = now.plus(DISTURBANCE);
        } else if self.is_away && !is_away {
            self.disturbed_until = now.plus(SAME_TIME);
        }

        self.is_primary = Some(member.is_primary());
        self.is_away = is_away;
    }

    /// Returns the rises in the reply of this poll. `samples` is an empty buffer.
    fn add_reply(&mut self, member: &Member, now: MonotonicTime, samples: &mut Vec<Sample>) -> Vec<Rise> {
        let mut rises = Vec::new();
        if member.is_loading() {
            return rises;
        }
        let Some(snapshot) = member.snapshot_with_info() else { return rises };
        let Some(reading) = SignalReading::from_snapshot(snapshot) else { return rises };

        // The reading is timed at the reply, because a blocked server replies long after the query.
        let at = snapshot.queried_at.plus(snapshot.response_time.unwrap_or_default());
        let step = self.readings.add(snapshot, at, reading.clone(), Window::PREVIOUS);
        if let Some((span, earlier)) = step
            && has_rates(span)
        {
            reading.measure_since(&earlier, span, samples);
            compare(&mut self.peaks, samples, now, &mut rises);
        }

        if snapshot.command_stats_at != Some(snapshot.queried_at) {
            return rises;
        }
        let Some(counts) = &snapshot.command_counts else { return rises };

        let imported = snapshot.count_imported_bytes();
        let step = self.command_readings.add(snapshot, at, (Arc::clone(counts), imported), Window::PREVIOUS);
        if let Some((span, (earlier, imported_before))) = step
            && has_rates(span)
        {
            let has_imported =
                imported.is_some_and(|bytes| imported_before.is_none_or(|before| bytes > before));
            measure_commands(counts, &earlier, span, !member.is_primary() || has_imported, samples);
            if snapshot.own_reads.is_some() {
                remove_samples_of_key_reads(samples);
            }
            compare(&mut self.command_peaks, samples, now, &mut rises);
        }
        rises
    }
}

fn has_rates(span: Span) -> bool {
    !span.was_reset && span.seconds > 0.0
}

/// Moves the `samples` of one reply into `peaks`, and appends those that are far above their earlier peaks to `rises`.
fn compare(peaks: &mut Peaks, samples: &mut Vec<Sample>, at: MonotonicTime, rises: &mut Vec<Rise>) {
    peaks.start_reply(at);
    let compared_since = peaks.compared_since().unwrap_or(at);
    for Sample { signal, value, time_ratio } in samples.drain(..) {
        let Some(earlier) = peaks.add(&signal, value) else { continue };
        let allowed = value / MIN_SCORE - signal.scale().floor;
        if earlier.iter().all(|peak| *peak <= allowed) {
            let before = earlier.iter().copied().fold(0.0, f32::max);
            rises.push(Rise { signal, before, now: value, time_ratio, at, compared_since });
        }
    }
}
