//! Follows the connections that each node accepts and rejects, without those of this exporter. `connections_refused` reads them
//! to confirm that a failed probe is no fault of the exporter's own path.

use std::collections::BTreeMap;

use crate::MIN_RATE_WINDOW;
use crate::counters::{Continuity, Readings, Span, Window, count_growth};
use crate::per_node::PerNode;
use crate::recent::Recent;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// Shortest time between two samples that are kept, in seconds: a little less than five, because polls start early or late.
const SAMPLE_INTERVAL: f64 = 4.5;

/// Time over which rejected connections are counted, in seconds. It is shorter than the hold time of the check, so that a single burst of
/// rejections raises no alert.
const REJECTION_WINDOW: f64 = 15.0;

/// Time without any accepted connection that counts as a standstill, in seconds.
const MIN_STANDSTILL: f64 = 10.0;

/// The usual rate of new connections is known only once it was measured over this many intervals between samples.
const MIN_SPANS: usize = 3;
/// The most intervals between samples that are kept for the usual rate.
const MAX_SPANS: usize = 7;

#[derive(Clone, Copy, Debug)]
struct ConnectionSample {
    accepted: u64,
    rejected: u64,
    /// Connections that this exporter has opened, whether they were accepted or not.
    own: u64,
}

/// The counters of one process of a node.
#[derive(Clone, Debug, Default)]
struct ConnectionSeries {
    /// The samples of the last `REJECTION_WINDOW` seconds.
    recent: Readings<ConnectionSample>,
    /// The samples of the polls that showed a newly accepted connection.
    growing: Readings<ConnectionSample>,
    /// Accepted connections per second between the samples in `growing`, without the connections of exporters. Oldest first.
    usual_rates: Recent<f64>,
    /// The last poll that showed a newly accepted connection.
    accepted_at: MonotonicTime,
    /// The last poll that showed a newly accepted connection from a client other than this exporter.
    accepted_other_at: Option<MonotonicTime>,
    has_reported_memory: bool,
    summary: NewConnections,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NewConnectionTracker {
    nodes: PerNode<ConnectionSeries>,
}

impl NewConnectionTracker {
    /// Adds a view, and returns the summaries of the nodes to which a probe or the query has failed.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, NewConnections> {
        // A node that does not reply is forgotten once a peer flags it, because connection limits in its last reply do not explain that.
        self.nodes.keep_members(view, |node| node.is_up() || node.flagged_by == 0);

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

impl ConnectionSample {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        Some(Self {
            accepted: snapshot.unsigned("total_connections_received")?,
            rejected: snapshot.unsigned("rejected_connections").unwrap_or(0),
            own: snapshot.exporter_connections,
        })
    }

    /// Computes the accepted connections per second since an earlier sample, without those of exporters. Each of the `exporters` is
    /// taken to open as many connections as this one.
    fn rate_of_accepted(self, earlier: Self, span: Span, exporters: u64) -> Option<f64> {
        let own = count_growth(self.own, earlier.own).saturating_mul(exporters);
        Some(span.growth(self.accepted, earlier.accepted)?.saturating_sub(own) as f64 / span.seconds)
    }

    /// Connections per second that were rejected since an earlier sample, without those of this exporter.
    fn rate_of_rejected(self, earlier: Self, span: Span) -> Option<f64> {
        let own = count_growth(self.own, earlier.own);
        Some(span.growth(self.rejected, earlier.rejected)?.saturating_sub(own) as f64 / span.seconds)
    }
}

impl ConnectionSeries {
    fn add(&mut self, snapshot: &NodeSnapshot) {
        if self.recent.follow(snapshot) == Continuity::Restarted {
            *self = Self::default();
        }

        self.has_reported_memory |= snapshot.unsigned("used_memory_rss").is_some_and(|bytes| bytes > 0);
        self.summary = NewConnections {
            lacks_descriptors: self.has_reported_memory && snapshot.lacks_resident_memory(),
            process_id: snapshot.unsigned("process_id"),
            ..NewConnections::default()
        };

        let Some(sample) = ConnectionSample::from_snapshot(snapshot) else { return };
        let now = snapshot.queried_at;
        self.add_sample(snapshot, sample);
        if let Some((span, first)) =
            self.recent.since_first().filter(|(span, _)| span.seconds >= MIN_RATE_WINDOW)
        {
            self.summary.rejected_per_second = sample.rate_of_rejected(*first, span);
            self.summary.has_full_window = span.seconds >= REJECTION_WINDOW;
        }

        self.summary.standstill = self.find_standstill(now);
        self.summary.accepts_others =
            self.accepted_other_at.is_some_and(|at| now.seconds_since(at) < MIN_STANDSTILL);
    }

    fn add_sample(&mut self, snapshot: &NodeSnapshot, sample: ConnectionSample) {
        let now = snapshot.queried_at;
        let window = Window { seconds: REJECTION_WINDOW, spacing: SAMPLE_INTERVAL };
        let step = self.recent.add(snapshot, now, sample, window);
        let accepted_rate = step.and_then(|(span, last)| sample.rate_of_accepted(last, span, 1));
        if accepted_rate.is_some_and(|rate| rate > 0.0) {
            self.accepted_other_at = Some(now);
        }

        match step.and_then(|(span, last)| span.growth(sample.accepted, last.accepted)) {
            Some(0) => return,
            Some(_) => {}
            None => {
                self.growing = Readings::default();
                self.usual_rates.clear();
            }
        }

        self.accepted_at = now;
        if self.growing.since_last(now).is_some_and(|(span, _)| span.seconds < SAMPLE_INTERVAL) {
            return;
        }

        let step = self.growing.add(snapshot, now, sample, Window::PREVIOUS);
        if let Some((span, last)) = step
            && let Some(rate) = sample.rate_of_accepted(last, span, 1 + OTHER_EXPORTERS)
        {
            self.usual_rates.push_limited(rate, MAX_SPANS);
        }
    }

    /// Detects that the node has stopped accepting connections. Returns `None` if clients had stopped connecting earlier, because the
    /// standstill then proves nothing. The usual rate is the median, so that one peak does not count.
    fn find_standstill(&self, now: MonotonicTime) -> Option<Standstill> {
        let seconds = now.seconds_since(self.accepted_at);
        let rates = &self.usual_rates;
        if seconds < MIN_STANDSTILL || rates.len() < MIN_SPANS || rates.back() == Some(&0.0) {
            return None;
        }
        Some(Standstill { seconds, usual_per_second: rates.median()? })
    }
}

/// Number of other exporters that may watch the same cluster. Their connections are not those of applications.
pub const OTHER_EXPORTERS: u64 = 2;

/// What the counters of a node show about the connections of other clients. A silent node keeps the values of its last reply.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NewConnections {
    /// Connections per second that the node has rejected lately, without those of this exporter; `None` until that is measured.
    pub rejected_per_second: Option<f64>,
    /// Whether `rejected_per_second` was measured over the full 15 seconds, so that no recent burst of rejections was missed.
    pub has_full_window: bool,
    /// Whether the node has accepted a connection of another client lately.
    pub accepts_others: bool,
    /// Present if the node has accepted no connection at all lately, although it did before.
    pub standstill: Option<Standstill>,
    /// Whether the node can open no more files.
    pub lacks_descriptors: bool,
    pub process_id: Option<u64>,
}

/// A time in which `total_connections_received` has not grown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standstill {
    /// How long the standstill has lasted, in seconds.
    pub seconds: f64,
    /// Connections per second before the standstill, without those of exporters.
    pub usual_per_second: f64,
}
