//! Decides whether a node can bear a read between the polls, how long its replies may be, and which connection it uses.
//!
//! Only an [`AdmittedRead`] can send such reads, and only [`NodeClient::admit`] creates one.

use super::admitted_read::AdmittedRead;
use super::node_client::NodeClient;
use super::read_kind::ReadKind;
use crate::system_clock::now;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;
use rce_operations::reply_room::ReplyRoom;

/// The further connections that the exporter may open to one node at the same time. A long wait needs three for its PINGs.
pub(crate) const FURTHER_CONNECTIONS: usize = 3;
/// Number of connections below `maxclients` that further connections always leave free for clients.
const MIN_FREE_PLACES: u64 = 16;
/// Share of `maxclients` that further connections never exceed, even if the limit `clients_ratio` is higher.
const MAX_USED_SHARE: f64 = 0.8;

/// The bytes of one connection in the reply to CLIENT LIST.
const BYTES_PER_CLIENT: u64 = 500;
/// The most clients that are listed for `client_stats`. That blocks a node for about 60 ms.
const MAX_ALL_CLIENTS: u64 = 20_000;
/// The most clients that are listed without that setting.
const MAX_NORMAL_CLIENTS: u64 = 10_000;

/// An eviction counts as recent for about this long.
const EVICTION_SECONDS: f64 = 60.0;

impl NodeClient {
    /// Admits a read on the `node` that this client polls, or returns why the node does not get it now.
    pub(crate) fn admit(&self, node: Node<'_>, kind: ReadKind) -> Result<AdmittedRead, ReadFailure> {
        if let Some(failure) = self.find_refusal(kind) {
            return Err(failure);
        }

        let info = node.member.info().ok_or(ReadFailure::Failed)?;
        let room = ReplyRoom::from_poll(info, Some(node.snapshot));
        let recent_evictions = self.idle.lock().recent_evictions;
        let reply_limit = room.limit_replies(recent_evictions);
        let list_bytes = estimate_client_list(node, kind)?;
        if list_bytes > reply_limit {
            return Err(ReadFailure::NoRoom);
        }

        let uses_poll_connection = kind.find_regular_command().is_some()
            || self.is_short_of_places(node)
            || !room.fits_further_connections(recent_evictions)
            // Without probes, the service limits new connections. The slow log is the only read that would open many.
            || (kind == ReadKind::SlowLog && !self.connector.has_probes());
        let client =
            if uses_poll_connection { self.share_connection() } else { self.for_own_connection(kind) };
        Ok(AdmittedRead::new(client, self.idle.clone(), kind, reply_limit, list_bytes))
    }

    /// Why a read is paused on this node; `None` if it is not.
    fn find_refusal(&self, kind: ReadKind) -> Option<ReadFailure> {
        let idle = self.idle.lock();
        if let Some(pause) = idle.read_pauses.find(kind)
            && now() < pause.until
        {
            return Some(pause.failure);
        }

        let last_replies = &idle.connection.as_ref()?.last_replies;
        let Reply::Error { code, text } = last_replies.get(kind.find_regular_command()?)? else {
            return None;
        };
        Some(ReadFailure::from_error(&QueryError::from_error_reply(code, text)))
    }

    /// When the pause after the node's last refusal of a read ends or has ended; `None` if the last read was not refused.
    pub(crate) fn find_retry_time(&self, kind: ReadKind) -> Option<MonotonicTime> {
        let pause = self.idle.lock().read_pauses.find(kind)?;
        pause.failure.is_refusal().then_some(pause.until)
    }

    /// Ends the pause of a read, because the permissions are about to change.
    pub(crate) fn forget_refusal(&self, kind: ReadKind) {
        self.idle.lock().read_pauses.remove(kind);
    }

    /// Records what a poll shows about the limits of the `member` that this client polls. A node that does not reply keeps its last state,
    /// unless it has refused the connection because of `maxclients`.
    pub(crate) fn update_limits(&self, member: &Member, view: &ClusterView, previous: Option<&ClusterView>) {
        let Some(node) = view.replying_node(member.id) else {
            self.idle.lock().is_short_of_places |= member.error_cause() == Some(ErrorCause::ConnectionLimit);
            return;
        };

        let mut idle = self.idle.lock();
        idle.is_short_of_places = self.is_short_of_places(node);

        let Some(previous) = previous else { return };
        // A replica loses the keys that its primary evicts.
        let evicting = view.primary_of(member).unwrap_or(member);
        let count = |view: &ClusterView| view.replying_node(evicting.id)?.unsigned("evicted_keys");
        let evicted = count(view).zip(count(previous)).map_or(0, |(now, before)| now.saturating_sub(before));
        let kept_share = (-view.polled_at.seconds_since(previous.polled_at) / EVICTION_SECONDS).exp();
        idle.recent_evictions = (idle.recent_evictions as f64 * kept_share.min(1.0)) as u64;
        idle.recent_evictions = idle.recent_evictions.saturating_add(evicted);
    }

    /// Whether a node is so close to `maxclients` that further connections could lock out a client, or cause the finding
    /// `clients_near_limit`. The margin is wide, because the connection pools of clients grow during a stall, too.
    fn is_short_of_places(&self, node: Node<'_>) -> bool {
        let Some(connections) = node.count_connections() else { return false };

        let needed = connections.in_use.saturating_add(FURTHER_CONNECTIONS as u64);
        let share = needed as f64 / connections.limit as f64;
        let max_share = self.connector.cluster.limits.clients_ratio.min(MAX_USED_SHARE);
        connections.limit.saturating_sub(needed) < MIN_FREE_PLACES || share >= max_share
    }

    fn for_own_connection(&self, kind: ReadKind) -> Self {
        let target = self.target().clone();
        let connector = self.connector.clone();
        if matches!(kind, ReadKind::KeySample | ReadKind::WatchedKeys) {
            Self::for_probes(target, connector)
        } else {
            Self::new(target, connector)
        }
    }
}

/// The bytes of the reply to CLIENT LIST, which cannot be read in parts; 0 for other reads.
fn estimate_client_list(node: Node<'_>, kind: ReadKind) -> Result<u64, ReadFailure> {
    let max_clients = match kind {
        ReadKind::AllClients => MAX_ALL_CLIENTS,
        ReadKind::NormalClients => MAX_NORMAL_CLIENTS,
        _ => return Ok(0),
    };

    match node.unsigned("connected_clients") {
        Some(clients) if clients <= max_clients => Ok(clients * BYTES_PER_CLIENT),
        _ => Err(ReadFailure::TooManyClients),
    }
}
