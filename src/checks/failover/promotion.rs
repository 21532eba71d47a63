//! Whether a replica could be promoted if its primary failed.

use super::outdated_epoch::describe_outdated_epoch;
use crate::checks::node_states::{seconds_since_last_pong, seconds_since_last_reply};
use crate::checks::prelude::*;
use crate::model::node_snapshot::PrimaryLink;
use crate::model::server_version::ServerVersion;

/// How long the link of a replica may have been down before its primary failed, in seconds, for its keys to count as current.
const MAX_MISSED_WRITES: f64 = 60.0;

/// Whether a replica can be promoted.
pub(crate) enum Promotion {
    /// Nothing known prevents it.
    Possible,
    /// It is not possible.
    Blocked(PromotionBlocker),
    /// The replica does not reply to this exporter, and no peer flags it.
    Unknown,
}

/// Why a replica cannot be promoted.
pub(crate) struct PromotionBlocker {
    /// Its kind: a situation in the runbook of `failover_not_ready`.
    pub(crate) situation: &'static str,
    /// The reason, with its values.
    pub(crate) why: String,
}

impl PromotionBlocker {
    fn new(situation: &'static str, why: impl Into<String>) -> Self {
        Self { situation, why: why.into() }
    }
}

/// The replicas of a failed primary that reply and could be promoted. Promoting one without keys would lose those of its
/// primary: these are left out.
#[derive(Default)]
pub(in crate::checks) struct Candidates<'a> {
    /// They followed the primary until it failed.
    pub(in crate::checks) with_keys: Vec<&'a Member>,
    /// They had no link to the primary when it failed: what it has on disk may be newer.
    pub(in crate::checks) with_old_keys: Vec<&'a Member>,
    /// The other nodes cannot reach them, so they are not elected.
    pub(in crate::checks) without_votes: Vec<&'a Member>,
    /// They have keys and follow another replica, so they are no candidates until they follow the primary itself.
    pub(in crate::checks) indirect: Vec<&'a Member>,
}

impl Candidates<'_> {
    /// Adds the lists as evidence.
    pub(in crate::checks) fn add_evidence(&self, finding: Finding) -> Finding {
        finding
            .with_list("replicas_with_keys", self.with_keys.iter().chain(&self.indirect))
            .with_list("replicas_with_old_keys", &self.with_old_keys)
            .with_list("replicas_cut_off", &self.without_votes)
    }
}

fn replication_offset(replica: &Member) -> Option<u64> {
    replica.replication()?.offset
}

/// Replicas of a primary that have an address, whether they reply or not.
pub(in crate::checks) fn replicas_of<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    context
        .view
        .followers(primary.id)
        .filter(|member| !member.is_primary() && member.announced_address.is_some())
}

/// Failover candidates of a primary: its replicas that reply.
pub(in crate::checks) fn failover_candidates<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    context.view.followers(primary.id).filter(|member| member.is_up() && !member.is_primary())
}

/// The replicas that take over without losing a write after CLUSTER FAILOVER, while their primary works.
pub(in crate::checks) fn replicas_in_sync<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    let view = context.view;
    failover_candidates(context, primary)
        .filter(|replica| !view.is_flagged(replica) && link_down_reason(replica).is_none())
        .filter(|replica| !view.has_never_acknowledged(replica))
}

/// The replicas of a primary that nothing known prevents from taking over.
pub(in crate::checks) fn replicas_for_handover<'a>(
    context: &Context<'a>,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    failover_candidates(context, primary)
        .filter(|replica| find_promotion_blocker(context, replica).is_none())
        .filter(|replica| !context.view.has_never_acknowledged(replica))
}

/// The failover candidates of a failed primary, by what they could do; in each list the most advanced replica comes first.
pub(in crate::checks) fn group_candidates<'a>(context: &Context<'a>, primary: &Member) -> Candidates<'a> {
    let mut candidates = Candidates::default();
    for replica in failover_candidates(context, primary) {
        let has_keys = replica.keys().is_some_and(|keys| keys > 0);
        if replica.is_failed || missing_votes(context, replica).is_some() {
            candidates.without_votes.push(replica);
        } else if has_keys && has_missed_writes(context, replica, primary) {
            candidates.with_old_keys.push(replica);
        } else if has_keys {
            candidates.with_keys.push(replica);
        }
    }
    candidates.indirect = find_indirect_replicas(context, primary);
    let Candidates { with_keys, with_old_keys, without_votes, indirect } = &mut candidates;
    for list in [with_keys, with_old_keys, without_votes, indirect] {
        list.sort_by_key(|replica| std::cmp::Reverse((replication_offset(replica), replica.keys())));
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
    replying.filter(|member| member.keys() > Some(0)).collect()
}

/// Why a replica would not get the votes of a majority, if its bus links show that.
fn missing_votes(context: &Context<'_>, replica: &Member) -> Option<String> {
    // Its own primary has no vote when it has failed.
    let is_voter = |id: &NodeId| Some(*id) != replica.primary && context.view.is_voting_primary(*id);
    // A voter that is down is a finding of its own.
    let mut lost =
        replica.cluster_nodes()?.disconnected_peers.iter().filter_map(|id| context.view.member(*id));
    lost.find(|peer| is_voter(&peer.id) && peer.is_up() && !peer.is_failed)?;
    let connected =
        context.view.ids().filter(|id| is_voter(id) && !replica.is_disconnected_from(*id)).count();
    let quorum = context.view.quorum();
    (connected < quorum).then(|| {
        let voters = format_count_with(connected, "voting primary", "voting primaries");
        format!("it has cluster bus links to {voters}, and needs {}", format_count(quorum, "vote"))
    })
}

/// Whether a replica had no link to its primary for some time before that failed, or has been started or demoted since.
fn has_missed_writes(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    let Some(link) = replica.link() else { return false };
    let Some(down) = link.down_seconds else { return link.has_never_been_up };
    let since_failure = match primary.is_up() {
        true => seconds_since_last_pong(context, primary.id, NodeRow::is_flagged),
        false => seconds_since_last_reply(context, primary.id),
    };
    since_failure.is_some_and(|since| down as f64 - since > MAX_MISSED_WRITES)
}

/// Whether a replica could be promoted if its primary failed. A link that is down prevents that only once the data is
/// older than the validity factor allows, which is the rule of the servers.
pub(crate) fn check_promotion(context: &Context<'_>, replica: &Member) -> Promotion {
    match find_promotion_blocker(context, replica) {
        Some(why) => Promotion::Blocked(why),
        None if replica.is_up() => Promotion::Possible,
        None => Promotion::Unknown,
    }
}

/// What is known to prevent the promotion of a replica.
pub(super) fn find_promotion_blocker(context: &Context<'_>, replica: &Member) -> Option<PromotionBlocker> {
    let row = replica.own_row().or_else(|| context.view.reference_row(replica.id));
    // `if-empty` (Valkey 9.2) prevents only the promotion of a replica without data.
    let no_failover = replica.setting("cluster-replica-no-failover");
    if no_failover != Some("if-empty") && row.is_some_and(|row| row.nofailover) {
        let why = "cluster-replica-no-failover is set";
        return Some(PromotionBlocker::new("failover_is_disabled", why));
    }
    if replica.is_failed {
        let why = match replica.is_up() {
            true => "its peers cannot reach it",
            false => "it is failed by quorum itself",
        };
        return Some(PromotionBlocker::new("replica_gets_no_votes", why));
    }
    if replica.is_loading() {
        return Some(PromotionBlocker::new("replica_is_loading", "it is loading its dataset"));
    }
    if !replica.is_up() {
        let suspects = replica.flagged_by;
        let peers = format_count_with(suspects, "peer suspects", "peers suspect");
        let why = format!("it does not answer and {peers} it");
        return (suspects > 0).then(|| PromotionBlocker::new("replica_does_not_reply", why));
    }
    let has_failed = context.view.primary_of(replica).is_some_and(|primary| primary.is_failed);
    let outdated_epoch = has_failed.then(|| describe_outdated_epoch(context, replica)).flatten();
    if let Some(why) = missing_votes(context, replica).or(outdated_epoch) {
        return Some(PromotionBlocker::new("replica_gets_no_votes", why));
    }
    let replication = replica.replication()?;
    let link = replication.link.as_ref()?;
    // Before its first sync a replica reports an offset of -1, 0 or 1, depending on the version. So does a replica that
    // synced an empty primary, but it also reports since when its link has been down.
    if !link.up && link.down_seconds.is_none() && replication.offset.is_none_or(|offset| offset <= 1) {
        return Some(PromotionBlocker::new("link_is_down", "it has never synced"));
    }
    Some(PromotionBlocker::new("link_is_down", stale_data_reason(context, replica, link)?))
}

/// Why the data is too old for a promotion, if it is. The rule of the servers: the time since the last data from the
/// primary, minus the node timeout, must not exceed node timeout × validity factor + ping period. A factor of 0 allows
/// data of any age. Without a connection since the replica was started or demoted, its data counts as infinitely old.
fn stale_data_reason(context: &Context<'_>, replica: &Member, link: &PrimaryLink) -> Option<String> {
    let setting = |name| replica.setting(name)?.parse::<f64>().ok();
    let timeout = setting("cluster-node-timeout").unwrap_or(context.node_timeout() * 1e3) / 1e3;
    let factor = setting("cluster-replica-validity-factor").unwrap_or(10.0);
    if factor > 0.0 && link.has_never_been_up {
        return Some("it has not synced with its primary since it was started or demoted".to_owned());
    }
    let allowed = timeout * factor + setting("repl-ping-replica-period").unwrap_or(10.0);
    let since_last_io = if link.up { link.last_io_seconds } else { link.down_seconds };
    let age = since_last_io? as f64;
    (factor > 0.0 && age - timeout > allowed).then(|| {
        let (age, limit) = (format_seconds(age), format_seconds(allowed + timeout));
        format!("its data is {age} old, and validity factor {factor} allows {limit}")
    })
}

/// The versions of a replica and its primary, if the replica may be unable to load the data: it is older, or another product.
/// The format of the data does not change with the last number of a version.
pub(in crate::checks) fn describe_incompatible_versions(
    replica: Node<'_>,
    primary: Node<'_>,
) -> Option<String> {
    let (own, newer) = (replica.version()?, primary.version()?);
    let ((product, number), (primary_product, primary_number)) =
        (parse_release(&own)?, parse_release(&newer)?);
    let is_incompatible = product != primary_product || number < primary_number;
    is_incompatible.then(|| format!("{own} on {replica}, {newer} on its primary {primary}"))
}

/// Parses `valkey 9.1.2` into the product, and the version without its last number.
fn parse_release(version: &str) -> Option<(&str, ServerVersion)> {
    let (product, number) = version.split_once(' ')?;
    Some((product, number.rsplit_once('.')?.0.parse().ok()?))
}

/// Why a replica does not receive the writes of its primary; `None` if it does, and for a primary.
pub(crate) fn link_down_reason(replica: &Member) -> Option<String> {
    let link = replica.link()?;
    if link.up {
        return None;
    }
    let down =
        link.down_seconds.map(|down| format!(" for {}", format_seconds(down as f64))).unwrap_or_default();
    let doing = if link.sync_in_progress { ", in full sync" } else { "" };
    Some(format!("its link is down{down}{doing}"))
}
