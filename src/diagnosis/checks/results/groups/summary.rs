//! The summary of a group: the worst loss, what is gone, what the cluster has done, and what clients suffer.

use super::nodes::{measure_spread, name_places};
use crate::checks::impact::{DeadShards, are_clients_served, describe_dead_shards};
use crate::checks::prelude::*;
use crate::checks::{NODE_UNREACHABLE, SLOTS_UNCOVERED};
use rce_cluster::model::finding::{NodeGroup, Roles};
use rce_cluster::model::formats::{capitalize, format_percent};
use rce_cluster::model::impact::Impact;
use rce_cluster::shard::{Votes, find_winner};

const MAX_NAMED: usize = 3;

pub(super) struct GroupText {
    pub(super) headline: String,
    pub(super) details: String,
}

/// Builds a group, still without its roles, and its headline and details. The first of `findings` will show that text.
pub(super) fn describe_group<'a>(
    context: &Context<'a>,
    away: &AwayNodes<'a>,
    findings: &[(&Check, &Finding)],
    impact: Option<&[Impact]>,
) -> (NodeGroup, GroupText) {
    let view = context.view;
    let (carrier, own) = findings[0];
    let places = name_places(context, away);
    let count = format!("{} of {} nodes", away.ids.len(), view.members.len());
    let is_cut_off = away.list().any(Member::is_up);
    let is_flagged = away.list().any(|node| node.flagged_by > 0);

    let gone = match &places {
        Some((name, number)) => {
            let state = match (is_cut_off, is_flagged) {
                (true, _) => "cut off",
                (false, true) => "down",
                (false, false) => "silent",
            };
            format!("{name} {} {state} ({count})", choose_form(*number, "is", "are"))
        }
        None if is_cut_off => format!("{count} are cut off from the others"),
        None => {
            let state = if is_flagged { "went down" } else { "stopped replying" };
            format!("{count} {state} within {}", format_seconds(measure_spread(context, away)))
        }
    };

    let is_place = places.is_some();
    let name = places.map_or(count, |(name, _)| name);
    let splits = findings.iter().filter(|(check, _)| check.steps.ends_split_brain).count();

    let mut sentences = describe_losses(away, findings, splits, &gone);
    let headline = sentences.remove(0);
    if !is_place && away.ids.len() <= MAX_NAMED {
        sentences.push(format!("The nodes are {}", away.list().join(", ")));
    }

    if carrier.is(&NODE_UNREACHABLE) && !is_flagged {
        sentences.push(own.summary().trim_end_matches('.').to_owned());
    } else {
        sentences.push(if carrier.steps.restores_votes {
            describe_votes(view)
        } else {
            describe_failovers(away)
        });
        if splits > 0 {
            sentences.push("The old primaries lose their last writes when the network heals".to_owned());
        }
        sentences.extend(describe_clients(context, away, impact));
        sentences.extend(describe_redundancy(away));
    }

    let title = match (splits, is_cut_off) {
        (1.., _) => format!("Split brain ({name})"),
        (0, true) => format!("Network partition ({name})"),
        (0, false) => format!("Loss of {name}"),
    };
    (
        NodeGroup { nodes: away.ids.clone(), is_place, name, title, roles: Roles::default() },
        GroupText { headline: headline + ".", details: sentences.join(". ") + "." },
    )
}

/// The headline and the first further sentences, with the worst loss first. `splits` is the number of shards with two primaries, and
/// `gone` is the clause about the nodes that are away.
///
/// A split brain comes before a dead shard, because it loses more writes with each second.
fn describe_losses(
    away: &AwayNodes<'_>,
    findings: &[(&Check, &Finding)],
    splits: usize,
    gone: &str,
) -> Vec<String> {
    let (carrier, _) = findings[0];
    let is_quorum_lost = carrier.steps.restores_votes;
    let dead = find_dead_shards(away, is_quorum_lost);
    if splits > 0 {
        let mut sentences = vec![format!("Split brain in {}: {gone}", format_count(splits, "shard"))];
        sentences.extend(dead.into_iter().flat_map(|dead| [dead.loss, dead.nodes]));
        return sentences;
    }

    let uncovered = findings.iter().filter(|(check, _)| check.is(&SLOTS_UNCOVERED));
    let uncovered = SlotSet::union_of(uncovered.filter_map(|(_, finding)| finding.subject.slots.clone()));
    let consequence = if is_quorum_lost {
        ", and the quorum is lost".to_owned()
    } else if uncovered.is_empty() {
        String::new()
    } else {
        format!(", and {} of the slots are uncovered", format_percent(uncovered.share()))
    };

    match dead {
        Some(dead) => vec![dead.loss + &consequence, dead.nodes, capitalize(gone)],
        None if is_quorum_lost => vec![format!("Quorum lost: {gone}")],
        None => vec![capitalize(gone) + &consequence],
    }
}

/// Describes the dead shards that have a node in the group. Without a quorum, all dead shards count, because no other finding then
/// reports a shard that died earlier.
fn find_dead_shards(away: &AwayNodes<'_>, is_quorum_lost: bool) -> Option<DeadShards> {
    let view = away.view;
    let is_in_group = |owner: &Member| {
        away.contains(owner) || view.followers(owner.id).any(|replica| away.contains(replica))
    };
    describe_dead_shards(view, view.owners().filter(|owner| is_quorum_lost || is_in_group(owner)))
}

fn describe_votes(view: &ClusterView) -> String {
    let votes = Votes::from_best_side(view);
    let voters = view.voting_primaries().count();
    let verb = choose_form(votes.count(), "is", "are");
    let primaries = format_count_with(voters, "voting primary", "voting primaries");
    format!("Only {} of {primaries} {verb} reachable, so no failover can happen", votes.count())
}

fn describe_failovers(away: &AwayNodes<'_>) -> String {
    let view = away.view;
    let mut replaced = 0;
    let mut waiting = 0;
    for node in away.list() {
        if view.find_successor(node).or_else(|| find_winner(view, node)).is_some() {
            replaced += 1;
        } else if node.owns_slots() {
            waiting += 1;
        }
    }

    let done = format!(
        "{} taken over {}",
        choose_form(replaced, "A replica has", "Replicas have"),
        format_count(replaced, "shard")
    );
    let open = format!("{} no new primary", format_count_with(waiting, "shard has", "shards have"));

    match (replaced, waiting) {
        (0, 0) => "No failover was needed".to_owned(),
        (_, 0) => done,
        (0, _) => open,
        _ => format!("{done}, and {open}"),
    }
}

/// What clients notice; `None` if that is not known.
fn describe_clients(
    context: &Context<'_>,
    away: &AwayNodes<'_>,
    impact: Option<&[Impact]>,
) -> Option<String> {
    let effects = impact?.iter().filter(|effect| effect.is_present()).join("; ");
    if !effects.is_empty() {
        return Some(effects);
    }
    if away.list().any(Member::owns_slots) || !are_clients_served(context) {
        return None;
    }

    let served =
        if impact?.iter().any(Impact::is_unknown) { "All slots are served" } else { "Clients are served" };
    Some(served.to_owned())
}

fn describe_redundancy(away: &AwayNodes<'_>) -> Option<String> {
    let is_present = |node: &Member| node.is_up() && !away.contains(node);
    let alone = away
        .view
        .owners()
        .filter(|owner| is_present(owner) && !away.view.followers(owner.id).any(is_present))
        .count();
    (alone > 0)
        .then(|| format!("{} no replica now", format_count_with(alone, "primary has", "primaries have")))
}
