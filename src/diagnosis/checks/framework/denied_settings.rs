//! Handles checks for which the exporter's user may not run CONFIG GET. Operators leave that permission out on purpose, because the command
//! also reads passwords. Such a check still reports what other replies show, but is unknown instead of clear.

use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;

/// What a check does without CONFIG GET, if it needs that command for a part of its condition.
#[derive(Clone, Copy, Debug)]
pub struct SettingsUse {
    /// What the check still finds without the command.
    pub still_finds: &'static str,
    /// A sentence for the documentation that states when the check is unknown without the command.
    pub unknown_when: &'static str,
    /// Whether a clear result would be a guess in this view, because the settings are not known.
    pub(in crate::checks) is_clear_a_guess: fn(&ClusterView) -> bool,
}

impl SettingsUse {
    /// Describes a check that is unknown whenever it finds nothing.
    pub(in crate::checks) const fn new(still_finds: &'static str) -> Self {
        Self { still_finds, unknown_when: "Whenever it finds no problem.", is_clear_a_guess: |_| true }
    }
}

/// Whether a node denies CONFIG GET to the exporter's user, on servers where that permission can be granted.
pub(in crate::checks) fn denies_settings(view: &ClusterView, member: &Member) -> bool {
    let mut denied = member.snapshot.iter().flat_map(|snapshot| &snapshot.denied_commands);
    view.facts.can_grant_rights
        && denied.any(|denied| denied.command == CommandId::ConfigGet.definition().name)
}

fn find_denying_node(view: &ClusterView) -> Option<&Member> {
    view.members.iter().find(|member| member.is_up() && denies_settings(view, member))
}

/// Returns why a check cannot be clear without the settings; `None` if it can.
pub(in crate::checks) fn find_unseen_settings(check: &Check, view: &ClusterView) -> Option<String> {
    let row = check.inputs.without_settings?;
    let node = find_denying_node(view)?;
    if !(row.is_clear_a_guess)(view) {
        return None;
    }
    Some(format!("the exporter's user may not read the settings of {node}"))
}

impl Check {
    /// Whether this check needs settings that a replying node denies to the exporter. The check is then unknown instead of clear. Alerting
    /// treats that result like a clear one: the alerts end, and their holds start again.
    pub fn lacks_settings(&self, view: &ClusterView) -> bool {
        self.inputs.without_settings.is_some() && find_denying_node(view).is_some()
    }
}
