//! Fewer primaries vote than the limit. With one or two, the loss of a single one leaves no majority, and no failover can
//! happen. Every primary that owns slots is a voter, alive or not.

use crate::checks::prelude::*;
use rce_cluster::model::check_limits::Limits;

pub static CHECK: Check = check! {
    code: "too_few_primaries",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Too few voting primaries: if one fails, there may be no majority for a failover.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    sources: &[Source::Gossip],
    inputs.in_paste: Some((Reads::AllSlots, Clearing::Always)),
    limits: &["voting_primaries"],
    metrics: &["voting_primaries"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let view = context.view;
    let mut voters: Vec<_> = view.voting_primaries().map(|row| context.label(row.id)).collect();
    voters.order();
    let Some(finding) = find_too_few_voters(voters.len(), context.limits) else { return Clear };
    let has_spare = view.primaries().any(|member| member.is_up() && member.slots.is_empty());
    let owners = view.members.iter().filter(|member| !has_spare && view.is_voting_primary(member.id));
    let evidence = [vec![("voters", EvidenceValue::list(voters))], finding.evidence].concat();
    Finding { evidence, ..finding }.with_nodes("VOTERS", owners).into()
}

/// Returns the finding if a cluster with this number of `voters` has too few. It takes only the number, because some pasted replies do
/// not list the nodes.
pub fn find_too_few_voters(voters: usize, limits: &Limits) -> Option<Finding> {
    let least = limits.voting_primaries;
    let quorum = voters / 2 + 1;
    if voters >= least as usize {
        return None;
    }

    let may_be_lost = voters.saturating_sub(quorum);
    let primaries = format_count_with(voters, "voting primary", "voting primaries");
    let headline = format!("The cluster has {primaries}, fewer than {least}.");
    let details = format!(
        "A failover needs {}, so {} may fail.",
        format_count(quorum, "vote"),
        if may_be_lost == 0 { "no primary".to_owned() } else { format!("at most {may_be_lost}") }
    );

    let finding = Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .with_evidence("limit", Count(least.into()));
    Some(finding.with_evidence("may_be_lost", Count(may_be_lost as u64)))
}
