//! Losing one host or one availability zone would uncover slots, because a primary and all of its replicas are there, or
//! lose the quorum, because half of the voting primaries or more are there: then no replica in the cluster could be
//! promoted.
//!
//! Hosts are announced addresses; zones are what Valkey reports in INFO (`availability_zone`). Not evaluated are hosts and
//! zones with one node (a primary without any replica is `replicas_missing`, fewer than three voters are
//! `too_few_primaries`), hosts if all are loopback addresses (test setups), and zones if nodes report fewer than
//! two. Nodes that announce one address may run on several machines behind it (NAT); then only zones are evaluated.

use super::promotion::replicas_for_handover;
use crate::checks::prelude::*;
use rce_cluster::model::address::is_loopback;
use rce_cluster::model::control_characters::quote_free_text;
use rce_cluster::shard::Votes;

pub(in crate::checks) static CHECK: Check = check! {
    code: "failure_domain_risk",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Single point of failure: losing one host or zone would uncover slots or lose the quorum.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    causes.is_explained_by: Some(is_explained_by),
    required_replies: RequiredReplies::Majority,
    metrics: &["shard_domain_failures_survived"],
};

type MembersByDomain<'a> = BTreeMap<&'a str, Vec<&'a Member>>;

/// Whether the `away` nodes explain the finding. A shard whose other copy is away has all remaining nodes in one place. The risk is
/// judged again when the nodes are back.
fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let shards = BTreeSet::from_iter(away.list().map(|node| &node.shard));
    finding.list_members(away.view).any(|node| node.owns_slots() && shards.contains(&node.shard))
}

fn evaluate(context: &Context<'_>) -> CheckState {
    // Failed nodes are left out, because they can neither be lost nor take over.
    let live = context.view.members.iter().filter(|member| !member.is_failed && member.role.is_some());
    let facts = &context.view.facts;
    let mut hosts = MembersByDomain::new();
    let mut zones = MembersByDomain::new();
    for member in live.clone() {
        if let Some(address) = &member.announced_address {
            hosts.entry(&address.host).or_default().push(member);
        }
        if let Some(zone) = member.availability_zone() {
            zones.entry(zone).or_default().push(member);
        }
    }
    if hosts.is_empty() {
        return Unknown("no node announces an address".to_owned());
    }

    if zones.len() < 2 {
        zones.clear();
    }
    if hosts.keys().all(|host| is_loopback(host)) {
        hosts.clear();
    } else if !facts.addresses_are_hosts {
        if zones.is_empty() {
            let server = facts.server_name();
            return CheckState::NotApplicable(format!(
                "{server} shows neither on which machine nor in which availability zone a node runs"
            ));
        }
        hosts.clear();
    }

    let (hosts, unclear): (MembersByDomain<'_>, MembersByDomain<'_>) =
        hosts.into_iter().partition(|(_, members)| members.len() == 1 || is_machine(context, members));
    // If all zones are known, unclear hosts do not matter: the loss of a machine costs no more than the loss of its zone.
    let has_zones = !zones.is_empty() && live.clone().all(|member| member.availability_zone().is_some());

    let mut seen = BTreeSet::new();
    let mut findings = Vec::new();
    for (kind, places) in [("host", hosts), ("zone", zones)] {
        for (place, members) in places.into_iter().filter(|(_, members)| members.len() > 1) {
            // A zone with the same nodes as a host is reported only once, as that host.
            let ids: Vec<NodeId> = members.iter().map(|member| member.id).collect();
            if seen.insert(ids) {
                findings.extend(evaluate_domain(context, kind, place, &members));
            }
        }
    }

    match unclear.keys().next() {
        Some(address) if findings.is_empty() && !has_zones => Unknown(format!(
            "whether the nodes at {address} share a machine is not known: cluster-announce-ip is set, or not readable"
        )),
        _ => CheckState::from_findings(findings),
    }
}

fn is_machine(context: &Context<'_>, members: &[&Member]) -> bool {
    members.iter().find_map(|member| context.hosts().host(member)).is_some_and(|host| host.is_machine)
}

/// Whether a node owns slots and has live replicas, and all of them are among these members.
fn has_all_replicas_among(view: &ClusterView, node: &Member, members: &[&Member]) -> bool {
    let mut replicas = view.followers(node.id).filter(|replica| !replica.is_failed).peekable();
    node.owns_slots()
        && replicas.peek().is_some()
        && replicas.all(|replica| members.iter().any(|member| member.id == replica.id))
}

fn evaluate_domain(context: &Context<'_>, kind: &str, place: &str, members: &[&Member]) -> Option<Finding> {
    let view = context.view;
    let voters = view.voting_primaries().count();
    let lost = members.iter().copied().filter(|member| view.is_voting_primary(member.id)).collect_vec();
    let left = Votes::from_all(view).without(|id| lost.iter().any(|voter| voter.id == id));
    let quorum_lost = view.facts.has_gossip && lost.len() > 1 && !left.has_quorum();
    let uncovered = members.iter().filter(|node| has_all_replicas_among(view, node, members)).collect_vec();
    if !quorum_lost && uncovered.is_empty() {
        return None;
    }

    let mut slots = SlotSet::union_of(uncovered.iter().map(|primary| &primary.slots));
    let mut losses = Vec::new();
    if quorum_lost {
        // Without a quorum, no replica can take over from any of the lost primaries.
        slots =
            members.iter().filter(|m| m.is_primary()).fold(slots, |all, primary| all.union(&primary.slots));
        losses.push(format!("the quorum ({} of {} voting primaries)", lost.len(), voters));
    }
    losses.push(format!("slots {}", slots.abbreviate()));

    let preposition = if kind == "host" { "on" } else { "in" };
    let name = quote_free_text(place);
    let headline =
        format!("Single point of failure: {} nodes run {preposition} {kind} {name}.", members.len());
    let details = format!("If this {kind} fails, the cluster loses {}.", losses.join(" and "));

    // The number of primaries that have to leave this place.
    let excess = if quorum_lost { left.count_missing() } else { 0 };
    let mut replicas = Vec::new();
    let mut lacking = Vec::new();
    let full = list_full_places(view, kind);
    for primary in lost.iter().copied() {
        let is_free = |place| place != find_place(primary, kind) && !full.contains(&place);
        match replicas_for_handover(context, primary).find(|replica| is_free(find_place(replica, kind))) {
            Some(replica) => replicas.push(replica),
            None => lacking.push(primary),
        }
    }
    replicas.truncate(excess);
    if replicas.len() == excess {
        lacking.retain(|primary| uncovered.iter().any(|uncovered| uncovered.id == primary.id));
    }

    let finding = Finding::new(Subject::slots(slots.clone(), members), headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .with_evidence("kind", kind)
        .with_evidence("place", place)
        .with_evidence("voters_there", Count(lost.len() as u64))
        .with_evidence("voters", Count(voters as u64))
        .with_evidence("quorum_lost", quorum_lost)
        .with_evidence("slots_lost", slots)
        .with_list("shards_only_there", &uncovered)
        .with_nodes(role::REPLICA, replicas)
        .with_nodes(role::PRIMARY, lacking);
    Some(finding)
}

fn find_place<'a>(member: &'a Member, kind: &str) -> Option<&'a str> {
    match kind {
        "host" => member.announced_address.as_ref().map(|address| &*address.host),
        _ => member.availability_zone(),
    }
}

/// Lists the hosts or zones that would put the quorum at risk if they got one more voting primary. The steps move no primary there.
fn list_full_places<'a>(view: &'a ClusterView, kind: &str) -> Vec<Option<&'a str>> {
    // The limit is at least 1, because a host or zone with a single voting primary is never reported as a risk to the quorum.
    let allowed = Votes::from_all(view).count_spare().max(1);
    let counts = view.voting_members().map(|voter| find_place(voter, kind)).ordered().dedup_with_count();
    counts.filter(|(voters, _)| *voters >= allowed).map(|(_, place)| place).collect()
}
