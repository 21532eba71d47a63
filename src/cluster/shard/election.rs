//! Whether a replica would be elected if its primary failed.

use super::missing_keys::find_missing_keys;
use super::votes::Votes;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::situation;
use crate::model::formats::format_seconds;
use crate::model::node_snapshot::PrimaryLink;
use crate::model::plural::{format_count, format_count_with};
use crate::model::sorting::Order;

pub enum Promotion {
    /// Nothing that is known prevents the promotion.
    Possible,
    /// Something prevents the promotion.
    Blocked(PromotionBlocker),
    /// The replica does not reply to this exporter, and no peer flags it.
    Unknown,
}

pub struct PromotionBlocker {
    /// The kind of the blocker: a situation in the runbook of `failover_not_ready`.
    pub situation: &'static str,
    /// The reason, with its values.
    pub why: String,
}

impl PromotionBlocker {
    fn new(situation: &'static str, why: impl Into<String>) -> Self {
        Self { situation, why: why.into() }
    }
}

/// Replicas of a primary that have an address, whether they reply or not.
pub fn replicas_of<'a>(view: &'a ClusterView, primary: &Member) -> impl Iterator<Item = &'a Member> {
    view.followers(primary.id).filter(|member| !member.is_primary() && member.announced_address.is_some())
}

/// Failover candidates of a primary: its replicas that reply.
pub fn failover_candidates<'a>(view: &'a ClusterView, primary: &Member) -> impl Iterator<Item = &'a Member> {
    view.followers(primary.id).filter(|member| member.is_up() && !member.is_primary())
}

/// The replicas that receive and acknowledge the writes of a primary that works.
pub fn replicas_in_sync<'a>(view: &'a ClusterView, primary: &Member) -> impl Iterator<Item = &'a Member> {
    failover_candidates(view, primary)
        .filter(|replica| !view.is_flagged(replica) && link_down_reason(replica).is_none())
        .filter(|replica| !view.has_never_acknowledged(replica))
}

/// The replicas in sync that also have the keys of their primary.
pub fn list_complete_replicas<'a>(
    view: &'a ClusterView,
    primary: &Member,
) -> impl Iterator<Item = &'a Member> {
    replicas_in_sync(view, primary).filter(|replica| find_missing_keys(view, replica).is_none())
}

/// Whether a replica that does not reply is also disconnected from its primary. The primary's `slaveN` lines are counted and not just
/// matched, because it can know a replica by another address. For example, if one replica is online and another replica reports its
/// link as up, this one is disconnected.
pub fn is_missed_by_primary(view: &ClusterView, replica: &Member) -> bool {
    if replica.link().is_some() || replica.is_up() {
        return false;
    }
    let Some(primary) = view.primary_of(replica) else { return false };
    let Some(replication) = primary.replication() else { return false };

    // Some services hide the lines of the replicas.
    let connected = primary.info().and_then(|info| info.unsigned("connected_slaves"));
    if !view.facts.shows_replicas || connected != Some(replication.replicas.len() as u64) {
        return false;
    }

    let online = replication.replicas.iter().filter(|line| line.state == "online").count();
    let mut likely =
        Vec::from_iter(replicas_of(view, primary).filter(|node| node.link().is_none_or(|link| link.up)));
    likely.order_by_key(|node| {
        let is_listed = view.connection_at_primary(node).is_some_and(|line| line.state == "online");
        (!node.is_link_up(), !is_listed, node.flagged_by)
    });
    likely.iter().take(online).all(|node| node.id != replica.id)
}

/// Whether a replica could be promoted if its primary failed. A link that is down prevents that only once the data is
/// older than the validity factor allows, which is the rule of the servers.
pub fn check_promotion(view: &ClusterView, replica: &Member) -> Promotion {
    match find_promotion_blocker(view, replica) {
        Some(why) => Promotion::Blocked(why),
        None if replica.is_up() => Promotion::Possible,
        None => Promotion::Unknown,
    }
}

/// What is known to prevent the promotion of a replica.
pub fn find_promotion_blocker(view: &ClusterView, replica: &Member) -> Option<PromotionBlocker> {
    let row = replica.own_row().or_else(|| view.reference_row(replica.id));
    // `if-empty` (Valkey 9.2) prevents only the promotion of a replica without data.
    let no_failover = replica.setting("cluster-replica-no-failover");
    if no_failover != Some("if-empty") && row.is_some_and(|row| row.nofailover) {
        let why = "cluster-replica-no-failover is set";
        return Some(PromotionBlocker::new(situation::FAILOVER_IS_DISABLED, why));
    }

    if replica.is_failed {
        let why = if replica.is_up() { "its peers cannot reach it" } else { "it is flagged as FAIL itself" };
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

    let has_failed = view.primary_of(replica).is_some_and(|primary| primary.is_failed);
    let outdated_epoch = if has_failed { describe_outdated_epoch(view, replica) } else { None };
    if let Some(why) = describe_missing_votes(view, replica).or(outdated_epoch) {
        return Some(PromotionBlocker::new("replica_gets_no_votes", why));
    }

    let replication = replica.replication()?;
    let link = replication.link.as_ref()?;
    // The servers can elect a replica that has only the keys of another shard, but that loses all keys of this shard.
    if replica.has_foreign_keys() {
        return Some(PromotionBlocker::new(
            "link_is_down",
            "it has not synced since it came from another shard",
        ));
    }
    if let Some(missing) = find_missing_keys(view, replica) {
        let why = format!("it {}", missing.describe());
        return Some(PromotionBlocker::new(situation::REPLICA_LACKS_KEYS, why));
    }

    // Before its first sync a replica reports an offset of -1, 0 or 1, depending on the version. So does a replica that
    // synced an empty primary, but it also reports since when its link has been down.
    if !link.up && link.down_seconds.is_none() && replication.offset.is_none_or(|offset| offset <= 1) {
        return Some(PromotionBlocker::new("link_is_down", "it has never synced"));
    }
    Some(PromotionBlocker::new("link_is_down", stale_data_reason(view, replica, link)?))
}

/// Why the data is too old for a promotion, if it is. The rule of the servers: the time since the last data from the
/// primary, minus the node timeout, must not exceed node timeout × validity factor + ping period. A factor of 0 allows
/// data of any age. Without a connection since the replica was started or demoted, its data counts as infinitely old.
fn stale_data_reason(view: &ClusterView, replica: &Member, link: &PrimaryLink) -> Option<String> {
    let setting = |name| replica.setting(name)?.parse::<f64>().ok();
    let factor = setting("cluster-replica-validity-factor").unwrap_or(10.0);
    if factor > 0.0 && link.has_never_been_up {
        return Some("it has not synced with its primary since it was started or demoted".to_owned());
    }

    let ping_period = setting("repl-ping-replica-period").unwrap_or(10.0);
    let since_last_io = if link.up { link.last_io_seconds } else { link.down_seconds };
    let age = Some(since_last_io? as f64).filter(|age| *age > ping_period)?;
    let timeout = setting("cluster-node-timeout").map_or_else(|| view.node_timeout(), |millis| millis / 1e3);
    let allowed = timeout * factor + ping_period;
    (factor > 0.0 && age - timeout > allowed).then(|| {
        let age = format_seconds(age);
        let limit = format_seconds(allowed + timeout);
        format!("its data is {age} old, and validity factor {factor} allows {limit}")
    })
}

/// Why a replica would not get the votes of a majority, if its bus links show that.
pub fn describe_missing_votes(view: &ClusterView, replica: &Member) -> Option<String> {
    let lost = &replica.cluster_nodes()?.disconnected_peers;
    if lost.is_empty() {
        return None;
    }

    // The replica's own primary cannot vote once it has failed.
    let votes = Votes::from_all(view).without(|id| Some(id) == replica.primary);
    let linked = votes.count() - votes.count_among(lost);
    if linked >= votes.count_needed() {
        return None;
    }

    // A voting primary that is down has a finding of its own, so only lost links to running primaries are reported here.
    let mut lost_voters = lost.iter().filter(|id| votes.contains(**id)).filter_map(|id| view.member(*id));
    if !lost_voters.any(|peer| peer.is_up() && !peer.is_failed) {
        return None;
    }

    let voters = format_count_with(linked, "voting primary", "voting primaries");
    let needed = format_count(votes.count_needed(), "vote");
    Some(format!("it has cluster bus links to {voters}, and needs {needed}"))
}

/// Why a replica of a primary that is down is denied the votes of a majority; `None` if its epoch is not the reason.
///
/// A primary denies its vote to a replica that claims slots with a lower epoch than the voter knows for them. Only the failed primary
/// could tell the replica the new epoch. Since Valkey 9.1, voters send the epoch with their denial, so the replica catches up.
pub fn describe_outdated_epoch(view: &ClusterView, replica: &Member) -> Option<String> {
    let primary = view.primary_of(replica).filter(|primary| !primary.is_up())?;
    let own = replica.row_of(primary.id)?.config_epoch;
    view.matching_peer_rows(primary.id, |row| row.config_epoch > own).next()?;
    let read_epoch = |voter: &Member| Some(voter.row_of(primary.id)?.config_epoch);
    let newest = view.voting_members().filter_map(read_epoch).max().filter(|newest| *newest > own)?;

    let willing = view
        .voting_members()
        .filter(|voter| voter.id != primary.id && read_epoch(voter).is_none_or(|epoch| epoch <= own));
    (!Votes::from_nodes(view, willing).has_quorum()).then(|| {
        format!(
            "it has the outdated epoch {own} for its primary, and the voting primaries have {newest}, so they deny their votes"
        )
    })
}

/// Why a replica does not receive the writes of its primary; `None` if it does, and for a primary.
pub fn link_down_reason(replica: &Member) -> Option<String> {
    let link = replica.link()?;
    if link.up {
        return None;
    }
    let down =
        link.down_seconds.map(|down| format!(" for {}", format_seconds(down as f64))).unwrap_or_default();
    let doing = if link.sync_in_progress { ", in full sync" } else { "" };
    Some(format!("its link is down{down}{doing}"))
}

/// Whether `node` has missed the promotion of `primary`, and still lists it as a replica. The node then refuses to replicate that
/// primary, and so cannot replace it. Only a message from the primary itself corrects that entry.
pub fn has_missed_promotion(node: &Member, primary: &Member) -> bool {
    node.primary != Some(primary.id) && node.row_of(primary.id).is_some_and(|row| row.primary.is_some())
}
