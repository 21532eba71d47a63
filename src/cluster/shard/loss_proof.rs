//! Whether it is proven that a primary has lost the keys of a copy. Only then do the steps, and `restore --if-lost`, put keys back.
//!
//! Fewer keys are no proof, because keys expire and clients delete them. Neither is an epoch, or a history that cannot be compared.

use std::fmt;

use super::{FLUSHES, count_keys_at_start, has_imported_keys, is_most_lost};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::node_snapshot::NodeSnapshot;

/// Seconds within which two servers count as started together.
const SAME_START: u64 = 5;

/// Seconds within which a replica copies a primary that has restarted.
const FIRST_SYNC: f64 = 60.0;

/// The observation that proves a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossProof {
    Flush,
    EmptyStart,
    /// Most keys were missing at the moment of a restart or a failover.
    IncompleteStart,
    TakenSlots,
    Evictions,
}

/// Writes the words that follow the name of the primary.
impl fmt::Display for LossProof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flush => "was flushed",
            Self::EmptyStart => "has started without keys",
            Self::IncompleteStart => "has started without most of the keys",
            Self::TakenSlots => "has got slots of another shard without their keys",
            Self::Evictions => "has evicted most of the keys",
        })
    }
}

/// What is known about a copy of keys, and about their primary since that copy got its last write.
#[derive(Clone, Copy, Debug, Default)]
pub struct SinceCopy {
    /// The keys of the copy.
    pub keys: Option<u64>,
    /// The bytes of its writes that the primary lacks; `None` if their histories cannot be compared.
    pub missing_bytes: Option<u64>,
    /// Whether the primary has counted a flush since; `None` if nothing shows when its flushes were.
    pub is_flushed: Option<bool>,
    /// Whether the process of the primary has started since.
    pub has_restarted: bool,
    /// A loss that earlier polls show, or the counters at a save.
    pub watched: Option<LossProof>,
}

impl SinceCopy {
    /// What the replies of one poll show about the keys of a node. `silent` are the seconds since it last replied.
    pub fn from_replies(primary: &Member, node: &Member, silent: Option<f64>) -> Self {
        let away = node.link().map_or(silent, |link| link.down_seconds.map(|down| down as f64));
        let head_start = read_uptime(primary).zip(away).map(|(uptime, away)| uptime as f64 - away);
        let has_history = primary.has_history_of(node);
        let missing = node.replication().and_then(|own| primary.measure_missing(&own.replid, own.offset?));
        // A replica that is cut off still reports its link to the previous process.
        let has_old_link = node.primary == Some(primary.id) && node.is_link_up() && !has_history;
        let has_left_before_sync = head_start.is_none_or(|it| it <= FIRST_SYNC) && has_never_synced(primary);
        Self {
            keys: node.keys(),
            missing_bytes: if has_history { Some(0) } else { missing },
            is_flushed: has_more_flushes(primary, node, node.count_calls(&FLUSHES)),
            has_restarted: head_start.is_some_and(|it| it <= 1.0) || has_old_link || has_left_before_sync,
            watched: None,
        }
    }
}

/// Finds the observation which proves that a primary has lost the keys of a copy.
pub fn find_loss_proof(primary: &Member, since: SinceCopy) -> Option<LossProof> {
    if since.watched.is_some() {
        return since.watched;
    }
    // A flush of unknown age counts only while its result is there.
    let is_emptied = is_most_lost(since.keys.unwrap_or(1), primary.keys()?);
    if since.is_flushed.unwrap_or(primary.has_run_flush() && is_emptied) {
        return Some(LossProof::Flush);
    }
    let loaded = count_keys_at_start(primary).filter(|_| since.has_restarted)?;
    // A server that has loaded an RDB file continues the history of that file.
    let is_from_file = primary.replication()?.second_offset > Some(2);
    match (since.missing_bytes, loaded) {
        (Some(1..), 0) => Some(LossProof::EmptyStart),
        (Some(1..), _) => is_most_lost(since.keys?, loaded).then_some(LossProof::IncompleteStart),
        (_, 0) if !is_from_file => Some(LossProof::EmptyStart),
        _ => None,
    }
}

/// Whether a primary has run more than the `flushes` of another node; `None` if their counters began at different times.
pub fn has_more_flushes(primary: &Member, node: &Member, flushes: u64) -> Option<bool> {
    let (own, other) = (read_uptime(primary)?, read_uptime(node)?);
    let is_comparable = own.abs_diff(other) <= SAME_START || (own < other && flushes == 0);
    is_comparable.then(|| primary.count_calls(&FLUSHES) > flushes)
}

/// Whether no keys can have changed their owner within so many seconds, because no owner has got any from another node.
pub fn has_no_key_moved(view: &ClusterView, seconds: f64) -> bool {
    view.owners().all(|owner| {
        let has_counted =
            read_uptime(owner).is_some_and(|uptime| uptime as f64 > seconds) && has_all_counts(owner);
        has_counted && !was_replica(owner) && !has_imported_keys(owner)
    })
}

/// Whether a process has neither given its keys to another node, nor got any from one.
fn has_never_synced(primary: &Member) -> bool {
    let (Some(info), Some(own)) = (primary.info(), primary.replication()) else { return false };
    let waiting = own.replicas.iter().filter(|replica| replica.state != "online").count();
    info.unsigned("sync_full") == Some(waiting as u64) && !was_replica(primary) && has_all_counts(primary)
}

/// A primary forgets its former replication id after an hour without replicas.
fn was_replica(primary: &Member) -> bool {
    primary.was_promoted()
        || primary.info().and_then(|it| it.unsigned("total_net_repl_input_bytes")) > Some(0)
}

/// Whether a node reports its commands, and has counted them since its start.
fn has_all_counts(node: &Member) -> bool {
    node.snapshot_with_info().is_some_and(|it| it.command_counts.is_some())
        && node.count_calls(&["config|resetstat"]) == 0
}

fn read_uptime(node: &Member) -> Option<u64> {
    node.snapshot_with_info().and_then(NodeSnapshot::uptime_seconds)
}
