//! Chooses the replicas that a finding offers in place of a primary. The module `shard` judges and ranks the replicas, and this module adds
//! what earlier polls have shown.

use crate::checks::framework::remembered::{find_unstable_link, has_lacked_keys};
use crate::checks::node_states::seconds_since_any_pong;
use crate::checks::prelude::*;
use rce_cluster::model::server_version::ServerVersion;
use rce_cluster::shard::{
    describe_missing_votes, failover_candidates, find_handover_obstacle, find_promotion_blocker,
    is_better_copy, link_down_reason, rank_for_handover, rank_replicas,
};

/// Seconds by which the last pongs of two nodes differ although both failed together.
const PONG_SPREAD: f64 = 5.0;

/// The default of `repl-ping-replica-period`, in seconds. A link that works is never idle for longer.
const PING_PERIOD: u64 = 10;

/// The replicas of a failed primary that reply and could be promoted. Replicas without keys are left out, because their promotion
/// would lose the keys of the primary.
#[derive(Default)]
pub(in crate::checks) struct Candidates<'a> {
    /// The replicas that followed the primary until it failed.
    pub(in crate::checks) with_keys: Vec<&'a Member>,
    /// The replicas that had no link to the primary when it failed, or lacked most of its keys. The primary's files may be newer.
    pub(in crate::checks) with_old_keys: Vec<&'a Member>,
    /// The replicas that the other nodes cannot reach, and so do not elect.
    pub(in crate::checks) without_votes: Vec<&'a Member>,
    /// The nodes that have keys and follow another replica. They are no candidates until they follow the primary itself.
    pub(in crate::checks) indirect: Vec<&'a Member>,
}

impl Candidates<'_> {
    pub(in crate::checks) fn add_evidence(&self, finding: Finding) -> Finding {
        finding
            .with_list("replicas_with_keys", self.with_keys.iter().chain(&self.indirect))
            .with_list("replicas_with_old_keys", &self.with_old_keys)
            .with_list("replicas_cut_off", &self.without_votes)
    }
}

/// Lists the replicas that a step may promote with CLUSTER FAILOVER in place of a primary, the best first. Replicas that could not be
/// elected, or have an unstable link, are left out.
pub(in crate::checks) fn replicas_for_handover<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    let view = context.view;
    let migrations = &context.history.migrations;
    let replicas = failover_candidates(view, primary).filter(|replica| {
        find_handover_obstacle(view, replica, migrations, find_lag(context, replica)).is_none()
            && find_promotion_blocker(view, replica).is_none()
            && find_unstable_link(context, replica.id).is_none()
    });
    rank_for_handover(replicas, |replica| find_lag(context, replica)).into_iter()
}

/// Why a replica does not receive the writes of its primary, even if its link is up in this poll; `None` if it does.
pub fn describe_broken_link(context: &Context<'_>, replica: &Member) -> Option<String> {
    if find_unstable_link(context, replica.id).is_some() {
        return Some("its link is unstable, and it does not catch up".to_owned());
    }
    link_down_reason(replica)
}

/// The bytes by which a replica is behind; 0 if that is not known.
pub fn find_lag(context: &Context<'_>, replica: &Member) -> u64 {
    let lag =
        context.view.index_of(replica.id).and_then(|index| *context.history.replication.lags.get(index)?);
    lag.map_or(0, |lag| lag.bytes)
}

/// Groups the failover candidates of a failed primary by how recent their keys are and whether they would get votes. In each group the
/// best replica comes first.
pub(in crate::checks) fn group_candidates<'a>(context: &Context<'a>, primary: &Member) -> Candidates<'a> {
    let mut candidates = Candidates::default();
    for replica in failover_candidates(context.view, primary) {
        let has_keys = replica.count_shard_keys().is_some_and(|keys| keys > 0);
        if replica.is_failed || describe_missing_votes(context.view, replica).is_some() {
            candidates.without_votes.push(replica);
        } else if has_keys && has_missed_writes(context, replica, primary) {
            candidates.with_old_keys.push(replica);
        } else if has_keys {
            candidates.with_keys.push(replica);
        }
    }
    candidates.indirect = find_indirect_replicas(context, primary);

    let Candidates { with_keys, with_old_keys, without_votes, indirect } = &mut candidates;
    // A replica with a better offset than an up-to-date one is up to date, too. The age of its link proves less, because a restart
    // resets it.
    let is_newer = |old: &mut &Member| with_keys.iter().any(|other| is_better_copy(context.view, old, other));
    let newer = Vec::from_iter(with_old_keys.extract_if(.., is_newer));
    with_keys.extend(newer);
    with_old_keys.extend(with_keys.extract_if(.., |replica| has_lacked_keys(context, replica.id)));

    for list in [with_keys, with_old_keys, without_votes, indirect] {
        *list = rank_replicas(context.view, list.iter().copied());
    }
    candidates
}

/// Nodes with keys that reply and follow a primary through other replicas.
fn find_indirect_replicas<'a>(context: &Context<'a>, primary: &Member) -> Vec<&'a Member> {
    let view = context.view;
    let mut followers: Vec<&Member> = view.followers(primary.id).collect();
    let direct = followers.len();

    let mut next = 0;
    while let Some(replica) = followers.get(next).copied() {
        next += 1;
        for indirect in view.followers(replica.id) {
            if indirect.id != primary.id && !followers.iter().any(|known| known.id == indirect.id) {
                followers.push(indirect);
            }
        }
    }

    let replying = followers.into_iter().skip(direct).filter(|member| member.is_up());
    replying.filter(|member| member.count_shard_keys().is_some_and(|keys| keys > 0)).collect()
}

/// Whether a replica was away before its primary failed, or has been stopped, started or demoted since.
pub(in crate::checks) fn has_missed_writes(context: &Context<'_>, node: &Member, primary: &Member) -> bool {
    // A replica that is cut off still reports its link as up, so the time since its last pong counts as well.
    let silent =
        if node.flagged_by > 0 { seconds_since_any_pong(context, node.id).unwrap_or(0.0) } else { 0.0 };
    let down = node.link().and_then(|link| link.down_seconds).unwrap_or(0);
    let idle = node.link().and_then(|link| link.last_io_seconds).unwrap_or(0);
    let away = silent.max(down.max(idle.saturating_sub(PING_PERIOD)) as f64);

    node.is_loading()
        || context.view.is_stopped(node)
        || node.link().is_some_and(|link| link.has_never_been_up)
        || seconds_since_any_pong(context, primary.id).is_some_and(|failed| away > failed + PONG_SPREAD)
}

/// The versions of a replica and its primary, if the replica may be unable to load the data: it is older, or another product.
/// The format of the data does not change with the last number of a version.
pub(in crate::checks) fn describe_incompatible_versions(
    replica: Node<'_>,
    primary: Node<'_>,
) -> Option<String> {
    let own = replica.version()?;
    let newer = primary.version()?;
    let (product, number) = parse_release(&own)?;
    let (primary_product, primary_number) = parse_release(&newer)?;

    let is_incompatible = product != primary_product || number < primary_number;
    is_incompatible.then(|| format!("{own} on {replica}, {newer} on its primary {primary}"))
}

/// Parses `valkey 9.1.2` into the product, and the version without its last number.
fn parse_release(version: &str) -> Option<(&str, ServerVersion)> {
    let (product, number) = version.split_once(' ')?;
    Some((product, number.rsplit_once('.')?.0.parse().ok()?))
}
