//! Items of `poll_result` in version 0.2.0. The exporter uses [`analyze_snapshots`] instead.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::history::History;
use crate::poll_result::{AnalysisSettings, PollResult, Snapshots, analyze_snapshots, parse_all_nodes};
use rce_cluster::commands::Replies;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterSeeds, ClusterView, build_view};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::ParseCache;

/// Node ids of the other configured clusters, by cluster.
#[doc(hidden)]
pub type OtherClusterIds = [(Arc<str>, Arc<BTreeSet<NodeId>>)];

/// Parses replies and joins them into one view. The other arguments are those of [`build_view`].
#[doc(hidden)]
pub fn view_from_replies(
    settings: &AnalysisSettings,
    replies: &[Replies],
    seeds: Option<&ClusterSeeds>,
    cache: &mut ParseCache,
    previous: Option<&ClusterView>,
    polled_at: MonotonicTime,
    duration: Duration,
) -> ClusterView {
    let snapshots = parse_all_nodes(replies, cache, previous);
    build_view(&settings.naming, &settings.service, snapshots, seeds, previous, polled_at, duration)
}

/// Adds a view to the history and runs all enabled checks on it.
#[doc(hidden)]
pub fn run_checks(
    settings: &AnalysisSettings,
    view: ClusterView,
    history: &mut History,
    other_clusters: &OtherClusterIds,
) -> PollResult {
    let poll = Snapshots {
        other_clusters: other_clusters.to_vec(),
        polled_at: view.polled_at,
        wall_clock: view.wall_clock,
        joined: Some(view),
        ..Snapshots::default()
    };
    analyze_snapshots(settings, poll, history)
}
