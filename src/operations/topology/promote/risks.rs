//! Computes what a promotion can lose. If the primary works, the weaknesses of the replica are risks, for which the call is refused. If the
//! primary is down, they are only cautions, because its slots stay unserved without a promotion.

use std::cmp::Ordering;

use super::{Promotion, Request, Threat};
use crate::decision::OVERRIDE;
use crate::holds::describe_endangered_replica;
use crate::topology::plan::{Plan, Stop};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::{format_keys, format_seconds};
use rce_cluster::shard::{
    HandoverObstacle, Presence, compare_copies, describe_missing_votes, describe_outdated_epoch,
    find_handover_obstacle, find_key_shortage, is_better_copy, list_replicas, list_weaknesses, measure_lag,
};

pub(super) fn judge_handover(
    view: &ClusterView,
    node: &Member,
    primary: &Member,
    request: &Request,
    plan: &mut Plan<Promotion>,
) -> Result<(), Stop> {
    match find_handover_obstacle(view, node, &view.open_migrations(), measure_lag(view, node)) {
        Some(HandoverObstacle::NotReady(text)) if !request.accepts_risk => {
            return Err(Stop::Wait(format!("{text} {OVERRIDE}")));
        }
        Some(HandoverObstacle::NotReady(text) | HandoverObstacle::Harmful(text)) => plan.risks.push(text),
        None => {}
    }

    // The old primary loses its replica a moment before it redirects its clients.
    let required = [node, primary].map(|server| server.snapshot.as_deref()?.required_replicas());
    if let Some(wanted) = required.into_iter().flatten().max() {
        plan.cautions.push(format!(
            "With min-replicas-to-write {wanted}, the shard refuses writes until {primary} is a replica of {node}."
        ));
    }

    // The old primary holds back full syncs. The promoted node has no hold, so a waiting replica would copy it.
    if primary.has_hold()
        && !node.has_hold()
        && let Some(holder) = primary.replies_at()
    {
        plan.risks.extend(describe_endangered_replica(view, holder));
    }
    Ok(())
}

pub(super) fn judge_replacement(
    view: &ClusterView,
    node: &Member,
    primary: &Member,
    plan: &mut Plan<Promotion>,
) -> Result<(), Stop> {
    plan.cautions.push(match plan.terms.threat {
        Some(Threat::Emptied) => format!(
            "The {} of {primary} are saved to a file and added. A key that both nodes have keeps the older value of {node}.",
            format_keys(primary.keys().unwrap_or(0))
        ),
        _ => format!("Writes that only {primary} has are lost: it deletes its keys when it rejoins. {}", describe_copy(node)),
    });
    plan.cautions.extend(list_weaknesses(view, node).into_iter().map(|weakness| weakness.text));

    // While the replicas still receive writes, their offsets differ by chance, so they are not compared.
    if primary.is_up() && primary.is_primary() && node.is_link_up() {
        return Ok(());
    }
    for other in list_replicas(view, primary).filter(|other| other.id != node.id) {
        compare_with(view, node, other, plan)?;
    }
    Ok(())
}

/// Adds a risk or a caution to the plan if the replica `other` may have keys that the promotion of `node` would delete.
fn compare_with(
    view: &ClusterView,
    node: &Member,
    other: &Member,
    plan: &mut Plan<Promotion>,
) -> Result<(), Stop> {
    if other.is_loading() {
        return Err(Stop::Wait(format!("The other replica {other} is loading, and may have newer keys.")));
    }
    if other.count_shard_keys().is_none_or(|keys| keys == 0) {
        return Ok(());
    }

    let order = compare_copies(other, node);
    let behind = if order == Some(Ordering::Equal) {
        format!("{node} has far fewer keys than the replica {other}.")
    } else {
        format!("{node} is behind the replica {other}, which would delete its later writes.")
    };
    match order {
        _ if is_better_copy(view, other, node) && can_take_over(view, other, plan) => {
            plan.risks.push(format!("{behind} Promote {other} instead."));
        }
        Some(order) if order.is_gt() => plan.cautions.push(behind),
        Some(_) => {}
        None => plan.cautions.push(format!(
            "The copies of {node} and {other} are not comparable, and the number of keys does not show which is newer. {} It deletes \
             them after the promotion: `repair save {other} FILE` keeps them.",
            describe_copy(other)
        )),
    }
    Ok(())
}

/// Whether the same call would work for another replica.
fn can_take_over(view: &ClusterView, other: &Member, plan: &Plan<Promotion>) -> bool {
    let is_emptied =
        view.primary_of(other).is_some_and(|primary| find_key_shortage(primary, other).is_some());
    other.primary == Some(plan.terms.primary)
        && (is_emptied || plan.terms.threat != Some(Threat::Emptied))
        && view.find_presence(other) == Presence::Connected
        && describe_missing_votes(view, other).or_else(|| describe_outdated_epoch(view, other)).is_none()
}

/// One sentence about the keys of a replica, and their age.
fn describe_copy(replica: &Member) -> String {
    let link = match replica.link() {
        Some(link) if link.up => "still reports its link as up".to_owned(),
        link => match link.and_then(|link| link.down_seconds) {
            Some(seconds) => format!("lost its link {} ago", format_seconds(seconds as f64)),
            None => "has had no link since its start, so they can be of any age".to_owned(),
        },
    };
    format!("{replica} has {}, and {link}.", format_keys(replica.count_shard_keys().unwrap_or(0)))
}
