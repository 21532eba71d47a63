//! Measures the response time of a node, without delays that the exporter itself has caused.

use std::time::Duration;

use super::ClusterView;
use crate::model::node_snapshot::NodeSnapshot;

/// The response time of a node, minus the pauses of the exporter that overlap the sending of the query or the reading of the reply. A
/// pause in between is not subtracted: the reply was still missing after it, so the node itself was slow.
pub fn measure_response(view: &ClusterView, snapshot: &NodeSnapshot) -> Option<Duration> {
    let time = snapshot.response_time?;
    let sent = snapshot.queried_at;
    let received = snapshot.queried_at.plus(time);
    let pauses = view.own_pauses.iter().filter(|it| it.contains(&sent) || it.end >= received);
    let paused = pauses.map(|pause| pause.end.min(received).duration_since(pause.start.max(sent)));
    Some(time.saturating_sub(paused.sum()))
}
