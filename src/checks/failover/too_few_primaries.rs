//! Fewer primaries vote than the limit. With one or two, the loss of a single one leaves no majority, and no failover can
//! happen. Every primary that owns slots is a voter, alive or not.

use crate::checks::prelude::*;
use crate::shard::Votes;

pub(in crate::checks) static CHECK: Check = check! {
    code: "too_few_primaries",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Too few voting primaries: if one fails, there may be no majority for a failover.",
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    sources: &[Source::Gossip],
    in_paste: Some((Reads::AllSlots, Clearing::Always)),
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let (least, view) = (context.limits.voting_primaries, context.view);
    let mut voters: Vec<_> = view.voting_primaries().map(|row| context.label(row.id)).collect();
    voters.sort();
    if voters.len() >= least as usize {
        return Clear;
    }
    let may_be_lost = Votes::from_all(view).count_spare();
    let summary = format!(
        "{} voting {}, fewer than {least}: a failover takes a majority of {}, so {} may be lost.",
        voters.len(),
        if voters.len() == 1 { "primary" } else { "primaries" },
        view.quorum(),
        if may_be_lost == 0 { "none".to_owned() } else { may_be_lost.to_string() }
    );
    let has_spare = view.primaries().any(|member| member.is_up() && member.slots.is_empty());
    let owners = view.members.iter().filter(|member| !has_spare && view.is_voting_primary(member.id));
    let finding = Finding::new(Subject::cluster(), summary)
        .with_list("voters", voters)
        .with_evidence("limit", Count(least.into()))
        .with_evidence("may_be_lost", Count(may_be_lost as u64))
        .with_nodes("VOTERS", owners);
    finding.into()
}
