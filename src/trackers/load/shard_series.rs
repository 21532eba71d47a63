//! Records the load of each shard for the charts of the status page. No check reads it.

pub(super) mod facts;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::facts::NodeLoad;
use crate::requests::{NodeRequests, serves_clients};
use facts::{Column, Figure, MAX_PAUSE_INTERVALS, MAX_STEPS, Point, ShardSeries};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;

#[derive(Clone, Debug, Default)]
pub(crate) struct SeriesTracker {
    series: ShardSeries,
    polled_at: Option<MonotonicTime>,
}

impl SeriesTracker {
    /// Adds a view. `requests` and `loads` are by index of the member.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        last: Option<&ClusterView>,
        requests: &[NodeRequests],
        loads: &[NodeLoad],
        interval: Duration,
    ) -> ShardSeries {
        let step = ShardSeries::to_step(view.polled_at).max(self.series.step);
        if view.owners().any(|owner| !self.series.columns.contains_key(&owner.shard)) {
            self.assign_columns(view, last, step);
        }

        self.series.latest = self.measure_shards(view, requests, loads);
        let previous_poll = self.polled_at.replace(view.polled_at);
        if step > self.series.step
            && let Some(before) = previous_poll
        {
            let pause = view.polled_at.duration_since(before);
            self.finish_steps(step, pause <= interval.mul_f64(MAX_PAUSE_INTERVALS));
        }

        let ShardSeries { current, latest, .. } = &mut self.series;
        current.resize(latest.len(), Point::default());
        for (point, latest) in current.iter_mut().zip(latest) {
            *point = point.merge(*latest);
        }
        self.series.step = step;
        self.series.clone()
    }

    /// Assigns a column of the series to each new shard. A shard that was only renamed keeps its column. That happens on servers without
    /// shard ids, where the name of a shard can change with its nodes.
    fn assign_columns(&mut self, view: &ClusterView, last: Option<&ClusterView>, step: u64) {
        let columns = Arc::make_mut(&mut self.series.columns);
        let names: BTreeSet<&Arc<str>> = view.owners().map(|owner| &owner.shard).collect();
        let mut unused = columns.clone();
        columns.retain(|name, _| names.contains(name));
        unused.retain(|name, _| !names.contains(name));

        for owner in view.owners() {
            let former_name = last.and_then(|last| last.member(owner.id)).map(|before| &before.shard);
            if let Some(column) = former_name.and_then(|name| unused.remove(name)) {
                columns.entry(Arc::clone(&owner.shard)).or_insert(column);
            }
        }

        let taken: BTreeSet<usize> = columns.values().map(|column| column.index).collect();
        let new_names = Vec::from_iter(names.into_iter().filter(|name| !columns.contains_key(*name)));
        for (name, index) in new_names.into_iter().zip((0..).filter(|index| !taken.contains(index))) {
            columns.insert(Arc::clone(name), Column { index, first_step: step });
            // The shard that had this index may have left a point in the current step.
            if let Some(point) = self.series.current.get_mut(index) {
                *point = Point::default();
            }
        }
    }

    /// Measures the point of each shard in this poll, by the index of its column.
    fn measure_shards(
        &self,
        view: &ClusterView,
        requests: &[NodeRequests],
        loads: &[NodeLoad],
    ) -> Vec<Point> {
        let columns = &self.series.columns;
        let width = columns.values().map(|column| column.index + 1).max().unwrap_or(0);
        let mut sums = vec![ShardSum::default(); width];

        for ((member, requests), load) in view.members.iter().zip(requests).zip(loads) {
            let Some(column) = columns.get(&member.shard) else { continue };
            sums[column.index].add_requests(member, requests, load);
            sums[column.index].add_node(member, load);
        }
        sums.iter().map(ShardSum::to_point).collect()
    }

    /// Finishes the current step, and the skipped steps between it and `next`, which have no poll of their own. If the latest poll
    /// came `on_time`, the skipped steps get its figures, so that a long poll interval leaves no gaps.
    fn finish_steps(&mut self, next: u64, on_time: bool) {
        let series = &mut self.series;
        let finished = Arc::make_mut(&mut series.finished);
        finished.push_back(series.current.drain(..).collect());
        let skipped = (next - series.step - 1).min(MAX_STEPS as u64) as usize;
        if skipped > 0 {
            let points: Arc<[Point]> = if on_time { series.latest[..].into() } else { Arc::default() };
            finished.extend(std::iter::repeat_n(points, skipped));
        }
        finished.drain(..(finished.len() + 1).saturating_sub(MAX_STEPS));
    }
}

/// What the nodes of one shard add up to in one poll. In a split brain it has two owners.
#[derive(Clone, Default)]
struct ShardSum {
    /// The figures that are the highest of the shard's owners, or of all its nodes.
    highest: Point,
    has_owner: bool,
    sent_bytes: Option<f64>,
    requests: f64,
    failed: f64,
    /// Whether the requests to an owner are not known.
    lacks_requests: bool,
    /// Whether requests may fail that no node counts.
    lacks_failures: bool,
}

impl ShardSum {
    fn add_requests(&mut self, member: &Member, requests: &NodeRequests, load: &NodeLoad) {
        let Some((rates, total)) = requests.recent.as_ref().zip(requests.load()) else {
            self.lacks_requests |= member.owns_slots();
            return;
        };
        let refused_logins = requests.count_failed_logins(rates);
        self.requests += total + refused_logins;
        self.failed += rates.failed() + refused_logins;
        self.lacks_failures |= requests.is_impaired || rates.unattributed_errors > 0.0;
        self.lacks_failures |= load.delays.may_cause_timeouts() && serves_clients(member, requests);
    }

    fn add_node(&mut self, member: &Member, load: &NodeLoad) {
        let snapshot = member.snapshot.as_deref();
        let longest_ping = snapshot.and_then(|it| it.pings.times.iter().max()).map(Duration::as_secs_f64);
        let mut point = Point::default();
        point.set(Figure::ShardPing, longest_ping);
        point.set(Figure::ShardBusy, load.measure_busy_with_commands());
        if let Some(time) = &load.time_use {
            *self.sent_bytes.get_or_insert(0.0) += time.traffic.bytes_sent;
        }

        if member.owns_slots() {
            self.has_owner = true;
            point.set(
                Figure::Response,
                snapshot.and_then(|it| it.response_time).map(|time| time.as_secs_f64()),
            );
            point.set(Figure::Ping, longest_ping);
            point.set(Figure::Busy, load.busy.map(|busy| busy.share));
            if member.query_error().is_some() {
                point.set_unreachable();
            }
        }
        self.highest = self.highest.merge(point);
    }

    fn to_point(&self) -> Point {
        let mut point = self.highest;
        // The figures of a replica alone would look like a sign of life in the row of a dead primary.
        if point.is_up() == Some(true) {
            point.set(Figure::SentBytes, self.sent_bytes);
        } else {
            point.set(Figure::ShardBusy, None);
            point.set(Figure::ShardPing, point.get(Figure::Ping));
        }

        if self.has_owner && !self.lacks_requests {
            let has_share = self.requests > 0.0 && (self.failed > 0.0 || !self.lacks_failures);
            point.set(Figure::Requests, Some(self.requests));
            point.set(Figure::Failed, has_share.then(|| self.failed / self.requests));
        }
        point
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_share_the_finished_steps() {
        let mut tracker = SeriesTracker::default();
        let mut poll = |second| {
            let view = ClusterView::empty(MonotonicTime::from_seconds(second));
            tracker.update(&view, None, &[], &[], Duration::from_secs(5))
        };

        poll(10.0);
        let first = poll(15.0);
        let same_step = poll(20.0);
        let next_step = poll(30.0);

        assert!(Arc::ptr_eq(&first.finished, &same_step.finished));
        assert!(Arc::ptr_eq(&first.finished[0], &next_step.finished[0]));

        assert_eq!(poll(1e9).count_steps(), MAX_STEPS);
    }
}
