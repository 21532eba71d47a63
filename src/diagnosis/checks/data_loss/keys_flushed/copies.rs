//! Where the keys of a flushed shard can still be. Connected replicas run the flush too, and their files follow the same rules as
//! those of the primary.

use crate::checks::framework::remembered::last_keys;
use crate::checks::prelude::*;
use rce_cluster::model::event_log::flush_command::FlushCommand;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::is_most_lost;
use rce_trackers::data_loss::Flush;

/// Seconds by which times can be wrong, because servers count them in whole seconds.
const ROUNDING: f64 = 2.0;

/// The places where flushed keys can still be, the best one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Place {
    /// The memory of a replica whose link was down.
    Replica,
    /// An AOF, up to the flush command in it.
    Aof,
    /// The memory or the files of a replica that does not reply.
    SilentReplica,
    /// An RDB file from before the flush.
    Rdb,
    /// No node of the cluster has the keys, so only a backup can have them.
    Backup,
}

impl Place {
    pub(super) fn situation(self) -> &'static str {
        match self {
            Self::Replica => "replica_missed_the_flush",
            Self::Aof => "aof_has_the_keys",
            Self::SilentReplica => "silent_replica_may_have_missed_the_flush",
            Self::Rdb => "rdb_file_may_have_the_keys",
            Self::Backup => "only_backups_have_the_keys",
        }
    }

    pub(super) fn is_replica(self) -> bool {
        matches!(self, Self::Replica | Self::SilentReplica)
    }
}

/// The best place where the flushed keys of a shard can still be, and the nodes that have them there.
pub(super) struct Copies<'a> {
    pub(super) place: Place,
    /// One node that has the copy, or all silent replicas that may have it.
    pub(super) holders: Vec<&'a Member>,
}

impl<'a> Copies<'a> {
    pub(super) fn find(context: &Context<'a>, owner: &Member, flush: &Flush) -> Self {
        // Nobody can get at the nodes and files of a managed service.
        if context.view.facts.is_managed() {
            return Self { place: Place::Backup, holders: Vec::new() };
        }

        let mut found = Vec::new();
        for member in &context.view.members {
            if member.shard == owner.shard || member.primary == Some(owner.id) {
                found.extend(find_place(context, member, flush).map(|place| (place, member)));
            }
        }

        found.order_by_key(|(place, member)| (*place, member.id != owner.id, &member.label));
        let place = found.first().map_or(Place::Backup, |(place, _)| *place);
        let holders = found.into_iter().filter(|(other, _)| *other == place).map(|(_, member)| member);
        let max_holders = if place == Place::SilentReplica { usize::MAX } else { 1 };
        Self { place, holders: holders.take(max_holders).collect() }
    }
}

fn find_place(context: &Context<'_>, member: &Member, flush: &Flush) -> Option<Place> {
    let Some(node) = context.replying_node(member.id) else {
        let had_keys = match last_keys(context, member.id) {
            Seen { value, .. } => !is_most_lost(flush.keys, value),
            NeverSeen => true,
        };
        let is_other = member.id != flush.node && member.announced_address.is_some();
        return (had_keys && is_other).then_some(Place::SilentReplica);
    };

    let since_flush = context.view.polled_at.seconds_since(flush.emptied_at);
    let was_cut_off = member.link().is_some_and(|link| {
        !link.up && link.down_seconds.is_none_or(|down| down as f64 + ROUNDING >= since_flush)
    });
    let begun_at = context.history.flushes.aof_begun_at.get(&member.id);
    if was_cut_off {
        member.count_shard_keys().filter(|keys| !is_most_lost(flush.keys, *keys)).map(|_| Place::Replica)
    } else if node.text("aof_enabled") == Some("1") && begun_at.is_none_or(|at| *at <= flush.held_until) {
        Some(Place::Aof)
    } else {
        has_older_rdb_file(context, node, flush).then_some(Place::Rdb)
    }
}

/// Whether a node has saved or loaded keys before the flush, and has not saved since.
fn has_older_rdb_file(context: &Context<'_>, node: Node<'_>, flush: &Flush) -> bool {
    let Some(age) = node.snapshot.seconds_since_save(context.view.wall_clock) else { return false };
    let since_flush = context.view.polled_at.seconds_since(flush.emptied_at);
    let has_saved = node.snapshot.has_saved_since_start(context.view.wall_clock);
    let has_loaded = node.snapshot.count_loaded_keys().map_or_else(
        || Persistence::from_snapshot(node.snapshot) == Some(Persistence::Snapshots),
        |keys| keys > 0 && node.text("aof_enabled") != Some("1"),
    );
    let has_save_points = node.setting("save").is_some_and(|points| !points.is_empty());
    // Each flushed key counts in `rdb_changes_since_last_save`, so a high count shows that the node has not saved since the flush.
    let is_unsaved = node.snapshot.count_changes().is_some_and(|changes| !is_most_lost(flush.keys, changes));

    (has_saved || has_loaded)
        && is_unsaved
        && age + ROUNDING >= since_flush
        && !(flush.command == FlushCommand::FlushAll && has_save_points)
}
