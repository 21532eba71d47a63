//! Methods of the poller for short-lived commands such as `check`, which cannot wait for the background work between polls.

use std::time::Duration;

use futures_util::future::BoxFuture;

use super::slot_statistics::{self, StatisticsByNode};
use super::watched_keys::KeyWait;
use super::{Poller, redirected_clients};
use rce_analysis::poll_result::{PollResult, Snapshots};
use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

impl Poller {
    /// Polls once: queries the nodes, runs the checks and logs what has changed. If the future is dropped while the checks of a
    /// large cluster run, the next poll begins without history.
    pub fn poll(&mut self) -> BoxFuture<'_, PollResult> {
        Box::pin(async {
            let snapshots = self.query_nodes_and_keys(KeyWait::Complete).await;
            self.analyze(snapshots).await
        })
    }

    /// Queries all nodes of the cluster, and returns their replies and their snapshots in the same order. The `command_replies` of each
    /// node are empty unless [`Self::with_replies`] was called.
    pub fn query_cluster(&mut self) -> BoxFuture<'_, (Vec<Replies>, Snapshots)> {
        Box::pin(self.query_nodes())
    }

    /// Makes the next key count of a node due now.
    pub fn request_key_count(&mut self, node: &Target) {
        self.schedule.node(node).next_key_count = MonotonicTime::default();
    }

    /// Sends CLUSTER SLOT-STATS for all slots to every primary of `view`. Nodes that do not have the command, or may not run it,
    /// are missing in the result.
    ///
    /// # Errors
    /// The first node that did not reply, with the reason.
    pub async fn query_slot_statistics(&self, view: &ClusterView) -> Result<StatisticsByNode, String> {
        slot_statistics::read_primaries(view, &self.nodes).await
    }

    /// Polls a last time, and adds notes that name the clients which replicas redirect. It is for callers that run too briefly to observe a
    /// failover. If the background queries after that poll find a write pause or slow log entries, it polls once more to report them.
    pub async fn poll_and_name_clients(&mut self) -> PollResult {
        let mut result = self.poll().await;
        let is_paused = self.blocked_client_reader.await_new_pause(&result, &mut self.history).await;
        if self.slow_log_reader.await_entries(&mut self.history).await || is_paused {
            tokio::time::sleep(self.poll_settings.interval).await;
            result = self.poll().await;
        }
        let notes = redirected_clients::note_clients(&result, &self.nodes).await;
        result.notes.extend(notes);
        result
    }

    /// Counts all keys of every primary that is due, for callers that poll only once more. The next poll reports which
    /// primaries could not be counted within `limit`.
    pub async fn count_all_keys(&mut self, limit: Duration) {
        if let Some(view) = &self.history.last_view {
            self.key_counter.count_all(view, &self.nodes, &mut self.schedule, limit).await;
        }
    }
}
