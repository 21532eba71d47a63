//! How long a node took to reply, as far as the delay was not that of the exporter.

use std::time::Duration;

use super::ClusterView;
use crate::model::node_snapshot::NodeSnapshot;

/// The response time of a node, without the pauses of the exporter that may have held up the query or the reply. After any other
/// pause, the exporter has seen that the reply was still missing.
pub fn measure_response(view: &ClusterView, snapshot: &NodeSnapshot) -> Option<Duration> {
    let time = snapshot.response_time?;
    let sent = snapshot.queried_at;
    let received = snapshot.queried_at.plus(time);
    let pauses = view.own_pauses.iter().filter(|it| it.contains(&sent) || it.end >= received);
    let paused = pauses.map(|pause| pause.end.min(received).duration_since(pause.start.max(sent)));
    Some(time.saturating_sub(paused.sum()))
}
