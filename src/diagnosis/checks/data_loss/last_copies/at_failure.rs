//! What a node that is down had when it failed, as far as earlier polls have shown that.

use crate::checks::framework::remembered::{last_keys, last_persistence};
use crate::checks::node_states::was_seen_until_failure;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::Presence;

/// Returns which files a node that is down was writing when it failed: an AOF, snapshots or none. `None` if the exporter did not see
/// that.
pub(in crate::checks) fn persistence_at_failure(
    context: &Context<'_>,
    member: &Member,
) -> Option<Persistence> {
    match last_persistence(context, member.id) {
        Seen { value, age } if was_seen_until_failure(context, member, age) => Some(value),
        Seen { .. } | NeverSeen => None,
    }
}

/// Whether a node that is down had no keys when it failed.
pub(in crate::checks) fn was_empty_at_failure(context: &Context<'_>, member: &Member) -> bool {
    matches!(last_keys(context, member.id), Seen { value: 0, age } if was_seen_until_failure(context, member, age))
}

/// Whether a node that is down will come back without keys: it had none, or it is a primary that has stopped and saved
/// nothing. A replica can still have the file of its last full sync.
pub(super) fn has_no_keys_left(context: &Context<'_>, member: &Member) -> bool {
    was_empty_at_failure(context, member)
        || (member.is_primary()
            && context.view.find_presence(member) == Presence::Stopped
            && persistence_at_failure(context, member) == Some(Persistence::Nothing))
}
