//! Recognises a `min-replicas-to-write` that demands more replicas than the shard has. No returning node would end such refusals.

use crate::checks::prelude::*;

/// Switches a finding about `NOREPLICAS` to the steps that lower `min-replicas-to-write` permanently. That applies if the setting would be
/// too high even with all absent nodes back.
pub(super) fn with_lower_requirement(context: &Context<'_>, node: Node<'_>, finding: Finding) -> Finding {
    // A primary reports this field only while it has the setting.
    let Some(connected) = node.unsigned("min_slaves_good_slaves") else { return finding };

    // A primary that has failed returns as a replica, and it may have belonged to this shard.
    let absent_primaries = context.view.primaries().filter(|primary| !primary.is_up() || primary.is_failed);
    let possible = (context.view.followers(node.member.id).count() + absent_primaries.count()) as u64;

    // While a replica is away, the setting is lowered only temporarily, which the usual steps do.
    if connected < possible {
        return finding;
    }

    let is_too_high = match node.snapshot.required_replicas() {
        Some(required) => required > possible,
        // The settings show no requirement, so it was set after they were last read, and counts as too high. If the settings cannot be read
        // at all, the errors may be from before a replica returned.
        None => node.snapshot.settings.is_ok(),
    };
    if !is_too_high {
        return finding;
    }

    finding.in_situation("shard_has_too_few_replicas").with_word("CONNECTED", connected)
}
