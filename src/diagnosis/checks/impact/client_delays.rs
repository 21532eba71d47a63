//! Joins the delays of all nodes that have clients.

use itertools::izip;

use rce_cluster::model::cluster_view::ClusterView;
use rce_trackers::HistorySummary;
use rce_trackers::load::Delays;
use rce_trackers::requests::serves_clients;

/// Combines the stalls and slow replies of all nodes that serve clients. A replica without readers is left out, because it delays
/// nobody.
pub fn find_client_delays(view: &ClusterView, history: &HistorySummary) -> Delays {
    let mut all = Delays::default();
    for (member, load, requests) in izip!(&view.members, &history.loads, &history.requests) {
        if serves_clients(member, requests) {
            all.has_new_stall |= load.delays.has_new_stall;
            all.has_recent_stall |= load.delays.has_recent_stall;
            all.is_lasting |= load.delays.is_lasting;
            all.wait_seconds = all.wait_seconds.max(load.delays.wait_seconds);
        }
    }
    all
}
