//! Recognises a `min-replicas-to-write` that demands more replicas than the shard has. No returning node would end such refusals.

use crate::checks::prelude::*;

/// Lets the steps for `NOREPLICAS` lower the setting permanently, if it is too high even with all absent nodes back.
pub(super) fn with_lower_requirement(context: &Context<'_>, node: Node<'_>, finding: Finding) -> Finding {
    // A primary reports this field only while it has the setting.
    let Some(connected) = node.unsigned("min_slaves_good_slaves") else { return finding };

    // A primary that has failed returns as a replica, and it may have belonged to this shard.
    let absent_primaries = context.view.primaries().filter(|primary| !primary.is_up() || primary.is_failed);
    let possible = (context.view.followers(node.member.id).count() + absent_primaries.count()) as u64;

    // While a replica is away, the lower value must be raised again later. The usual steps do that.
    if connected < possible {
        return finding;
    }

    let is_too_high = match node.snapshot.required_replicas() {
        Some(required) => required > possible,
        // The setting is newer than its last reading. If it cannot be read, a replica may just have returned.
        None => node.snapshot.settings.is_ok(),
    };
    if !is_too_high {
        return finding;
    }

    finding.in_situation("shard_has_too_few_replicas").with_word("CONNECTED", connected)
}
