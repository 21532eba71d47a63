//! The nodes on which the steps turn `cluster-require-full-coverage` off, and on again.

use crate::checks::framework::remembered::{last_keys, setting_before_change, was_changed_in_outage};
use crate::checks::prelude::*;

const SETTING: &str = "cluster-require-full-coverage";

/// Gives the role `REFUSING` to the nodes that refuse commands because of `cluster-require-full-coverage`, and `RELAXED` to those on
/// which it was turned off in an outage. `is_refusing` is whether healthy nodes refuse the commands on their own slots.
pub(super) fn add_roles(
    context: &Context<'_>,
    finding: Finding,
    owner: Option<&Member>,
    is_refusing: bool,
) -> Finding {
    let silent = match owner.map(|owner| last_keys(context, owner.id)) {
        Some(Seen { age, .. }) => age,
        Some(NeverSeen) | None => f64::INFINITY,
    };
    let is_flagged = owner.is_some_and(|owner| {
        context
            .view
            .matching_peer_rows(owner.id, |row| row.failure_flag == FailureFlag::Fail)
            .next()
            .is_some()
    });

    let mut refusing = Vec::new();
    let mut relaxed = Vec::new();
    for node in context.view.members.iter().filter(|node| node.is_up()) {
        if node.setting(SETTING) == Some("no") {
            if was_turned_off_in_outage(context, node, silent) {
                relaxed.push(node);
            }
        } else if is_refusing {
            refusing.push(node);
        } else if is_flagged && owner.is_some_and(|owner| serves_despite_failure(node, owner)) {
            // The node's `cluster_state` shows that the setting is off, although the settings, which are read less often, do not yet.
            relaxed.push(node);
        }
    }

    finding.with_nodes(role::REFUSING, refusing).with_nodes(role::RELAXED, relaxed)
}

/// Whether the setting was turned off during an outage. `silent_seconds` is the time since the last reply of the owner.
fn was_turned_off_in_outage(context: &Context<'_>, node: &Member, silent_seconds: f64) -> bool {
    let before = setting_before_change(context, node.id, SETTING);
    matches!(before, Seen { value: "yes", age } if age <= silent_seconds)
        || was_changed_in_outage(context, node.id, SETTING)
}

/// Whether a node that has the setting reports `cluster_state:ok`, although it flags the owner as FAIL.
fn serves_despite_failure(node: &Member, owner: &Member) -> bool {
    node.row_of(owner.id).is_some_and(|row| row.failure_flag == FailureFlag::Fail)
        && node.setting(SETTING).is_some()
        && node.cluster_info().is_some_and(|info| info.state_ok)
}

/// Gives the `REFUSING` nodes the role `RELAXED`, too. Call it if the steps turn the setting off on them, so that a later step turns it
/// on again.
pub(super) fn turn_off(context: &Context<'_>, finding: Finding) -> Finding {
    let ids = finding.nodes_with_role(role::REFUSING).iter().chain(finding.nodes_with_role(role::RELAXED));
    let indices = ids.filter_map(|id| context.view.index_of(*id)).ordered().dedup().collect_vec();
    finding.with_nodes(role::RELAXED, context.view.members_at(&indices))
}
