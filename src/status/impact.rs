//! What faults cost clients: at the top of the page and of the report of `check`, and the key `impact` in JSON.

use serde_json::{Value as Json, json};

use crate::model::finding::Finding;
use crate::model::impact::Impact;
use crate::poll_result::PollResult;

/// The effects on clients that are present now; `None` if it is not known whether there are any.
fn current_impacts(result: &PollResult) -> Option<impl Iterator<Item = &Impact>> {
    let mut all = result.impact.as_ref()?.iter();
    let present =
        all.clone().filter(|it| it.slots_ratio > 0.0 || it.commands.is_some_and(|share| share.ratio > 0.0));
    (present.clone().next().is_some() || !all.any(Impact::is_unknown)).then_some(present)
}

/// Returns what clients notice now, in one line; `None` if nothing is known to affect them.
pub(super) fn format_impact(result: &PollResult) -> Option<String> {
    let sentences: Vec<String> = current_impacts(result)?.map(Impact::to_string).collect();
    (!sentences.is_empty()).then(|| sentences.join("; "))
}

/// The impact of a finding, unless it is that on the whole cluster, which is shown above all findings.
pub(super) fn find_own_impact(result: &PollResult, finding: &Finding) -> Option<Impact> {
    finding.impact.filter(|own| !result.impact.iter().flatten().any(|impact| impact == own))
}

/// Returns what clients notice now: a list that is empty if nothing affects them, `null` if that is not known.
pub(super) fn cluster_impact_to_json(result: &PollResult) -> Json {
    current_impacts(result).map(|impacts| impacts.map(impact_to_json).collect::<Vec<_>>()).into()
}

/// Returns the impact of a finding.
pub(super) fn impact_to_json(impact: &Impact) -> Json {
    json!({
        "effect": impact.effect.as_str(),
        "slots_ratio": impact.slots_ratio,
        "commands_ratio": impact.commands_ratio(),
        "commands_per_second": impact.commands.map(|commands| commands.per_second),
    })
}
