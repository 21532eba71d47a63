//! Follows the connections that each node accepts and rejects, without those of this exporter. `connections_refused` reads them
//! to confirm that a failed probe is no fault of the exporter's own path.

use std::collections::{BTreeMap, VecDeque};

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;
use crate::trackers::MIN_RATE_WINDOW;
use crate::trackers::statistics::lower_median;

/// Shortest time between two samples that are kept, in seconds: a little less than five, because polls start early or late.
const SAMPLE_INTERVAL: f64 = 4.5;

/// Time over which rejected connections are counted, in seconds. A single peak must leave it before the hold of the check ends.
const REJECTION_WINDOW: f64 = 15.0;

/// Time without any accepted connection that counts as a standstill, in seconds.
const MIN_STANDSTILL: f64 = 10.0;

/// Number of times between two samples that show the usual rate of connections: at least, and at most.
const MIN_SPANS: usize = 3;
const MAX_SPANS: usize = 7;

#[derive(Clone, Copy, Debug)]
struct Sample {
    at: MonotonicTime,
    accepted: u64,
    rejected: u64,
    /// Connections that this exporter has opened, whether they were accepted or not.
    own: u64,
}

/// The counters of one process of a node.
#[derive(Clone, Debug, Default)]
struct Series {
    run_id: String,
    /// The samples of the window for rejections, oldest first.
    recent: VecDeque<Sample>,
    /// Samples of polls before which a connection was accepted, oldest first.
    growing: VecDeque<Sample>,
    last: Option<Sample>,
    /// The last poll before which any connection was accepted.
    accepted_at: MonotonicTime,
    /// The same for connections of other clients.
    accepted_other_at: Option<MonotonicTime>,
    has_reported_memory: bool,
    summary: NewConnections,
}

/// The connection counters of all nodes of a cluster.
#[derive(Clone, Debug, Default)]
pub(in crate::trackers) struct NewConnectionTracker {
    nodes: BTreeMap<NodeId, Series>,
}

impl NewConnectionTracker {
    /// Adds a view, and returns the summaries of the nodes to which a probe or the query has failed.
    pub(in crate::trackers) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, NewConnections> {
        // The last reply of a node no longer explains its silence once its peers miss it, too.
        self.nodes.retain(|id, _| view.member(*id).is_some_and(|node| node.is_up() || node.flagged_by == 0));
        let mut summaries = BTreeMap::new();
        for member in &view.members {
            let Some(snapshot) = &member.snapshot else { continue };
            let series = self.nodes.entry(member.id).or_default();
            if snapshot.info.is_ok() {
                series.add(snapshot);
            }
            if snapshot.has_failed_probe() || !member.is_up() {
                summaries.insert(member.id, series.summary);
            }
        }
        summaries
    }
}

impl Sample {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        Some(Self {
            at: snapshot.queried_at,
            accepted: snapshot.unsigned("total_connections_received")?,
            rejected: snapshot.unsigned("rejected_connections").unwrap_or(0),
            own: snapshot.exporter_connections,
        })
    }

    fn has_decreased_since(self, earlier: Self) -> bool {
        self.accepted < earlier.accepted || self.rejected < earlier.rejected || self.own < earlier.own
    }

    /// Connections per second that were accepted since an earlier sample, without those of so many exporters like this one.
    fn rate_of_accepted(self, earlier: Self, exporters: u64) -> f64 {
        let own = (self.own - earlier.own).saturating_mul(exporters);
        (self.accepted - earlier.accepted).saturating_sub(own) as f64 / self.at.seconds_since(earlier.at)
    }
}

impl Series {
    fn add(&mut self, snapshot: &NodeSnapshot) {
        let (run_id, sample) = (snapshot.run_id().unwrap_or_default(), Sample::from_snapshot(snapshot));
        if self.run_id != run_id {
            *self = Self { run_id: run_id.to_owned(), ..Self::default() };
        }
        self.has_reported_memory |= snapshot.unsigned("used_memory_rss") > Some(0);
        self.summary = NewConnections {
            lacks_descriptors: self.has_reported_memory && snapshot.lacks_resident_memory(),
            process_id: snapshot.unsigned("process_id"),
            ..NewConnections::default()
        };
        let Some(now) = sample else { return };
        self.add_sample(now);
        self.summary.rejected_per_second = self.measure_rejections(now);
        self.summary.has_full_window =
            self.recent.front().is_some_and(|first| now.at.seconds_since(first.at) >= REJECTION_WINDOW);
        self.summary.standstill = self.find_standstill(now);
        self.summary.accepts_others =
            self.accepted_other_at.is_some_and(|at| now.at.seconds_since(at) < MIN_STANDSTILL);
    }

    fn add_sample(&mut self, now: Sample) {
        let last = self.last.replace(now).filter(|last| !now.has_decreased_since(*last));
        if last.is_none() {
            self.recent.clear();
            self.growing.clear();
        }
        if last.is_some_and(|last| now.rate_of_accepted(last, 1) > 0.0) {
            self.accepted_other_at = Some(now.at);
        }
        if last.is_none_or(|last| now.accepted > last.accepted) {
            self.accepted_at = now.at;
            push_if_due(&mut self.growing, now);
            self.growing.drain(..self.growing.len().saturating_sub(MAX_SPANS + 1));
        }
        push_if_due(&mut self.recent, now);
        while self.recent.get(1).is_some_and(|next| now.at.seconds_since(next.at) >= REJECTION_WINDOW) {
            self.recent.pop_front();
        }
    }

    fn measure_rejections(&self, now: Sample) -> Option<f64> {
        let first = self.recent.front()?;
        let seconds = now.at.seconds_since(first.at);
        let rejected = (now.rejected - first.rejected).saturating_sub(now.own - first.own);
        (seconds >= MIN_RATE_WINDOW).then(|| rejected as f64 / seconds)
    }

    /// The usual rate is the median, so that one peak does not count. Clients that had stopped connecting earlier show nothing.
    fn find_standstill(&self, now: Sample) -> Option<Standstill> {
        let seconds = now.at.seconds_since(self.accepted_at);
        if seconds < MIN_STANDSTILL {
            return None;
        }
        let spans = self.growing.iter().zip(self.growing.iter().skip(1));
        let rates = Vec::from_iter(spans.map(|(from, to)| to.rate_of_accepted(*from, 1 + OTHER_EXPORTERS)));
        if rates.len() < MIN_SPANS || rates.last() == Some(&0.0) {
            return None;
        }
        Some(Standstill { seconds, usual_per_second: lower_median(rates)? })
    }
}

fn push_if_due(samples: &mut VecDeque<Sample>, sample: Sample) {
    if samples.back().is_none_or(|last| sample.at.seconds_since(last.at) >= SAMPLE_INTERVAL) {
        samples.push_back(sample);
    }
}

/// Number of other exporters that may watch the same cluster. Their connections are not those of applications.
pub(crate) const OTHER_EXPORTERS: u64 = 2;

/// What the counters of a node show about the connections of other clients. It is that of its last reply while it is silent.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NewConnections {
    /// Connections per second that it has rejected lately, without those of this exporter; `None` until that is measured.
    pub rejected_per_second: Option<f64>,
    /// Whether that rate covers its whole window, so that it has missed no peak.
    pub has_full_window: bool,
    /// Whether it has accepted a connection of another client lately.
    pub accepts_others: bool,
    /// Present if it has accepted no connection at all lately, after a time in which it did.
    pub standstill: Option<Standstill>,
    /// Whether it can open no more files.
    pub lacks_descriptors: bool,
    /// The id of its process.
    pub process_id: Option<u64>,
}

/// A time in which `total_connections_received` has not grown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standstill {
    /// How long it has lasted, in seconds.
    pub seconds: f64,
    /// Connections per second before it, without those of exporters.
    pub usual_per_second: f64,
}
