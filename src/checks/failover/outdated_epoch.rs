//! Replicas that get no votes because they have missed a new configuration epoch of their failed primary. A primary denies its
//! vote to a replica that claims slots with a lower epoch than the one that it knows, and only the failed primary could tell the
//! replica the new one.

use crate::checks::prelude::*;

/// Why a replica of a primary that is down is denied the votes of a majority; `None` if its epoch is not the reason.
pub(in crate::checks) fn describe_outdated_epoch(context: &Context<'_>, replica: &Member) -> Option<String> {
    let view = context.view;
    let primary = view.primary_of(replica).filter(|primary| !primary.is_up())?;
    let own = replica.row_of(primary.id)?.config_epoch;
    let voters = view.voting_members().filter(|voter| voter.id != primary.id).collect_vec();
    let known = voters.iter().filter_map(|voter| Some(voter.row_of(primary.id)?.config_epoch));
    let higher = known.filter(|epoch| *epoch > own).collect_vec();
    let newest = higher.iter().max().filter(|_| voters.len() - higher.len() < view.quorum())?;
    Some(format!(
        "it has the outdated epoch {own} for its primary, and the voting primaries have {newest}, so they deny their votes"
    ))
}
