//! Evaluates the checks of the table as they are configured.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::checks::data_loss::with_unsaved_nodes;
use crate::checks::framework::{denied_settings, source};
use crate::checks::membership::has_dissolved;
use crate::checks::{CHECKS, CLUSTER_UNREACHABLE, Check, CheckSettings, Context, RequiredReplies};
use rce_cluster::model::finding::situation::ONLY_FILES_HAVE_THE_KEYS;
use rce_cluster::model::finding::{CheckState, Severity};
use rce_trackers::previous_poll::PreviousPoll;

/// The result of one check in one poll.
#[derive(Clone, Debug)]
pub struct CheckResult {
    /// The row of the table.
    pub check: &'static Check,
    /// The configured severity, else that of the table.
    pub severity: Severity,
    /// The configured hold, else that of the table.
    pub hold: Duration,
    /// Whether the configuration sets the hold, even if to its default.
    pub is_hold_configured: bool,
    /// The result of the check.
    pub state: CheckState,
}

impl CheckResult {
    /// A key that sorts the most urgent results first: by priority, and harm to clients before lost redundancy and other risks.
    pub fn rank(&self) -> (Severity, bool) {
        (self.severity, !self.check.hurts_clients)
    }

    /// The sort key for showing results. Within a `rank`, an unreachable cluster comes first, because all other findings are then from
    /// earlier polls. It is followed by results about the last copy of some keys, and then by results about a group of nodes. Keys that only
    /// files have can wait.
    pub fn position(&self) -> impl Ord + use<> {
        let findings = self.state.findings();
        let mut guards =
            findings.iter().filter(|it| it.guards_last_copy && it.situation != ONLY_FILES_HAVE_THE_KEYS);
        let is_guard = guards.any(|it| it.group.is_none() || it.carries_group);
        let is_group = findings.iter().any(|finding| finding.carries_group);
        (self.rank(), !self.check.is(&CLUSTER_UNREACHABLE), !is_guard, !is_group)
    }
}

/// Evaluates all enabled checks.
pub fn evaluate_all(context: &Context<'_>, overrides: &BTreeMap<String, CheckSettings>) -> Vec<CheckResult> {
    let mut results = Vec::with_capacity(CHECKS.len());
    for check in CHECKS {
        if let Some(severity) = check.find_severity(overrides) {
            results.push(CheckResult {
                check,
                severity,
                hold: check.find_hold(overrides),
                is_hold_configured: overrides.get(check.code).is_some_and(|settings| settings.hold.is_some()),
                state: evaluate_check(check, context),
            });
        }
    }
    results
}

/// Evaluates a check as if each of its findings was reported already, so that the lower levels of `Context::choose_limit` apply.
pub fn evaluate_with_lower_limits(check: &Check, context: &Context<'_>) -> CheckState {
    evaluate_check(check, &context.with_lower_limits())
}

fn evaluate_check(check: &Check, context: &Context<'_>) -> CheckState {
    if let Some(reason) = source::find_missing_gossip(check, context) {
        return CheckState::NotApplicable(reason);
    }

    let missing_replies = match check.required_replies {
        RequiredReplies::Nothing => None,
        RequiredReplies::AnyNode => context.find_no_reply().map(str::to_owned),
        RequiredReplies::Majority if check.inputs.reports_dissolved_cluster && has_dissolved(context) => None,
        RequiredReplies::Majority => context.find_no_majority(),
    };

    let state = missing_replies.map_or_else(|| (check.evaluate)(context), CheckState::Unknown);
    let mut state = state.or_unknown(denied_settings::find_unseen_settings(check, context.view));
    if check.inputs.needs_two_polls && state == CheckState::Clear {
        state = state.or_unknown(find_unconfirmed_problem(check, context));
    }

    match state {
        CheckState::Unknown(_) => {
            source::find_missing_source(check, context).map_or(state, CheckState::NotApplicable)
        }
        CheckState::Firing(findings) => CheckState::Firing(
            findings.into_iter().map(|finding| with_unsaved_nodes(context, finding)).collect(),
        ),
        _ => state,
    }
}

/// Some checks report a problem only if two polls in a row show it. If this poll shows one, and a node did not reply in the previous poll,
/// such a check is unknown instead of clear. Returns the reason in that case.
fn find_unconfirmed_problem(check: &Check, context: &Context<'_>) -> Option<String> {
    let last = context.previous.view.as_ref()?;
    let node = context
        .replying_nodes()
        .find(|node| last.member(node.member.id).is_none_or(|before| before.info().is_none()))?;
    let alone = (check.evaluate)(&context.with_previous(&PreviousPoll::default()));
    (alone != CheckState::Clear).then(|| format!("{node} did not reply in the previous poll"))
}
