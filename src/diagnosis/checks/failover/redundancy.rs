//! Counts how many failures, one after the other, each shard survives. That is the number of its replicas that are in sync, may be
//! promoted and would get the votes of a majority. It is lower if `min-replicas-to-write` would stop writes earlier.
//!
//! If the count is 0, the check that reports it depends on the reason: `replicas_missing`, `failover_not_ready`, `failure_domain_risk`
//! for hosts and zones, or `too_few_primaries` and `config_risky` if the cluster was configured that way.

use std::sync::Arc;

use super::promotion::describe_broken_link;
use crate::checks::prelude::*;
use rce_cluster::shard::{
    Promotion, PromotionBlocker, Votes, check_promotion, is_missed_by_primary, replicas_in_sync, replicas_of,
};

/// The kinds of places that fail as a whole: values of the label `domain`.
pub const DOMAINS: [&str; 2] = ["host", "zone"];

/// How many failures one after the other a shard survives.
#[derive(Clone, Debug)]
pub struct Redundancy {
    /// The shard.
    pub shard: Arc<str>,
    /// The number of failures of single nodes.
    pub nodes: usize,
    /// The number of failures of whole hosts, and of whole zones; `None` if the places of the nodes are not known.
    pub domains: [Option<usize>; DOMAINS.len()],
}

/// Whether a replica would take over with all keys if its primary failed now.
pub(super) fn check_takeover(context: &Context<'_>, replica: &Member, primary: &Member) -> Promotion {
    // A node that has just been demoted still reports that it is a primary.
    let reports_link =
        replica.replication().is_some_and(|own| own.link.is_some() || own.role == Role::Primary);
    let link_down = if primary.is_up() { describe_broken_link(context, replica) } else { None };

    match (check_promotion(context.view, replica), link_down) {
        (Promotion::Possible, _) if !reports_link => Promotion::Unknown,
        (Promotion::Possible, Some(why)) => {
            Promotion::Blocked(PromotionBlocker { situation: "link_is_down", why })
        }
        (Promotion::Unknown, _) if is_missed_by_primary(context.view, replica) => {
            let why = "it cannot be queried, and its primary does not report it as online".to_owned();
            Promotion::Blocked(PromotionBlocker { situation: "replica_does_not_reply", why })
        }
        (promotion, _) => promotion,
    }
}

/// Counts how many failures each shard survives. Shards about which too little is known are left out, and so are all shards while the
/// slot maps differ.
pub fn count_survived_failures(context: &Context<'_>) -> Vec<Redundancy> {
    let view = context.view;
    if view.count_slot_maps() != 1 || context.find_no_majority().is_some() || !view.facts.shows_replicas {
        return Vec::new();
    }

    let voters = view.voting_members().filter(|voter| !voter.is_failed).collect_vec();
    let spare_votes = Votes::from_nodes(view, voters.iter().copied()).count_spare();
    let spare_votes = if view.facts.has_gossip { spare_votes } else { usize::MAX };
    let votes = DOMAINS.map(|domain| group_by(&voters, |voter| find_place(context, voter, domain)));

    let mut shards = Vec::new();
    let owners: BTreeMap<_, _> = view.voting_members().map(|owner| (&owner.shard, owner)).collect();
    for owner in owners.into_values() {
        let Some(candidates) = list_electable_replicas(context, owner) else { continue };
        let required = owner.snapshot.as_ref().and_then(|own| own.required_replicas()).unwrap_or(0);
        let spare = replicas_in_sync(context.view, owner).count().saturating_sub(required as usize);
        let nodes = if owner.is_failed || spare_votes == 0 { 0 } else { candidates.len().min(spare) };

        let domains = std::array::from_fn(|index| {
            let own = find_place(context, owner, DOMAINS[index])?;
            let places: BTreeSet<_> = candidates
                .iter()
                .map(|node| find_place(context, node, DOMAINS[index]))
                .collect::<Option<_>>()?;
            let keeps_quorum = votes[index].get(&Some(own)).is_none_or(|lost| lost.len() <= spare_votes);
            if !keeps_quorum {
                return Some(0);
            }
            Some(places.into_iter().filter(|place| *place != own).count().min(nodes))
        });
        shards.push(Redundancy { shard: owner.shard.clone(), nodes, domains });
    }
    shards
}

/// Lists the replicas that would take over. Returns `None` if that is unknown for one of the replicas.
fn list_electable_replicas<'a>(context: &Context<'a>, owner: &Member) -> Option<Vec<&'a Member>> {
    let mut successors = Vec::new();
    for replica in replicas_of(context.view, owner) {
        match check_takeover(context, replica, owner) {
            Promotion::Possible => successors.push(replica),
            Promotion::Blocked(_) => {}
            Promotion::Unknown => return None,
        }
    }
    Some(successors)
}

fn find_place<'a>(context: &Context<'a>, member: &'a Member, domain: &str) -> Option<&'a str> {
    if domain == "zone" {
        return member.availability_zone();
    }
    let host = context.hosts().host(member).filter(|host| host.is_machine || host.nodes.len() == 1)?;
    context.view.facts.addresses_are_hosts.then_some(host.name)
}
