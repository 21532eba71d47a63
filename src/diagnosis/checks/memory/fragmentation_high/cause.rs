//! The cause of a node's fragmentation, with the situation, role and setting changes that select the steps against it.

use crate::checks::framework::setting_change::{SettingChange, with_changes};
use crate::checks::prelude::*;

/// Roles that switch optional steps on. A cause gives the node at most one of them, and the others stay empty.
const ROLES: [&str; 7] =
    [role::OFF, role::UNREAD, role::RUNNING, role::UNMOVED, role::OUTSIDE, role::UNCOUNTED, role::UNLOCATED];

pub(super) struct FragmentationCause<'a> {
    situation: &'static str,
    /// A clause for the details of the finding.
    pub(super) text: String,
    /// The evidence `remedy`: where the wasted memory is and what frees it, in a few words.
    remedy: &'static str,
    /// The role of the node in the steps, which is one of [`ROLES`].
    role: Option<&'static str>,
    pub(super) changes: Vec<SettingChange<'a>>,
}

impl FragmentationCause<'_> {
    pub(super) fn new(situation: &'static str, text: impl Into<String>, remedy: &'static str) -> Self {
        Self { situation, text: text.into(), remedy, role: None, changes: Vec::new() }
    }

    pub(super) fn with_role(self, role: &'static str) -> Self {
        Self { role: Some(role), ..self }
    }

    pub(super) fn add_steps(&self, mut finding: Finding, node: Node<'_>) -> Finding {
        for role in ROLES {
            finding = finding.with_nodes(role, (self.role == Some(role)).then_some(node.member));
        }

        if let Some(earlier) = self.changes.first().and_then(|change| node.setting(change.setting)) {
            finding = finding.with_word("EARLIER", quote_for_shell(earlier));
        }
        with_changes(finding, &self.changes).with_evidence("remedy", self.remedy).in_situation(self.situation)
    }
}
