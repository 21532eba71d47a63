//! Findings from the output of `redis-cli --cluster check`, for checks that have none from other replies.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::{CheckedNode, Report};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::finding::EvidenceValue::Count;
use rce_cluster::model::finding::{CheckState, EvidenceValue, Finding, Subject, role, situation};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::plural::{choose_form, format_count};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::{Order, Ordered};
use rce_diagnosis::checks::{
    CLUSTER_NOT_FORMED, CheckResult, MIGRATION_STALLED, NODE_UNREACHABLE, ORPHANED_KEYS, REPLICAS_MISSING,
    SLOT_MAPS_DISAGREE, SLOTS_UNCOVERED, SPLIT_BRAIN,
};

/// Adds what a report shows. `wanted_replicas` is the setting `expect.replicas_per_primary`.
pub(in crate::paste) fn add_results(
    results: &mut [CheckResult],
    report: &Report,
    wanted_replicas: Option<usize>,
) {
    let seed = Vec::from_iter(report.find_seed().cloned().map(Target::Tcp));
    for result in results.iter_mut().filter(|result| result.state.findings().is_empty()) {
        // If other replies have cleared the check, nodes that only redis-cli did not reach must not make it fire.
        let is_disproved = result.state == CheckState::Clear && !report.unreachable.is_empty();
        let findings = match result.check {
            check if check.is(&CLUSTER_NOT_FORMED) => find_empty_cluster(report),
            check if check.is(&ORPHANED_KEYS) => find_several_owners(report),
            check if check.is(&SLOTS_UNCOVERED) && !is_disproved && find_empty_cluster(report).is_none() => {
                find_uncovered_slots(report)
            }
            check if check.is(&SPLIT_BRAIN) => find_split_brain(report),
            check if check.is(&NODE_UNREACHABLE) => find_unreachable_nodes(report),
            check if check.is(&SLOT_MAPS_DISAGREE) => find_disagreement(report),
            check if check.is(&MIGRATION_STALLED) => find_open_slots(report),
            check if check.is(&REPLICAS_MISSING) && !is_disproved => {
                find_missing_replicas(report, wanted_replicas)
            }
            _ => None,
        };

        if let Some(findings) = findings {
            let findings = findings.into_iter().map(|finding| finding.in_situation(situation::NO_SITUATION));
            result.state =
                CheckState::from_findings(findings.map(|it| it.with_servers(role::SEED, seed.clone())));
        }
    }
}

/// The findings of one check; `None` if the report does not show whether the check is clear.
type Decision = Option<Vec<Finding>>;

/// Lists the primaries that claim slots, each with its slots.
fn list_owners(report: &Report) -> impl Iterator<Item = (&CheckedNode, &SlotSet)> {
    let primaries = report.nodes.iter().filter(|node| node.is_primary);
    primaries.filter_map(|node| Some((node, node.slots.as_ref().filter(|slots| !slots.is_empty())?)))
}

/// Counts the primaries that have slots. Returns `None` unless they claim all 16384 slots between them.
pub(in crate::paste) fn count_owners_of_all_slots(report: &Report) -> Option<usize> {
    let is_complete = SlotSet::union_of(list_owners(report).map(|(_, slots)| slots)) == SlotSet::all();
    is_complete
        .then(|| list_owners(report).map(|(node, _)| (&node.id, &node.address)).ordered().dedup().count())
}

fn find_empty_cluster(report: &Report) -> Decision {
    let has_lost_nodes = !report.unreachable.is_empty() || report.nodes.iter().any(|node| !node.is_primary);
    let headline = format!(
        "redis-cli has found {}, and no slot is assigned to a node.",
        format_count(report.nodes.len(), "node")
    );
    let is_empty = report.has_all_nodes() && !has_lost_nodes && list_owners(report).next().is_none();
    is_empty.then(|| vec![Finding::new(Subject::cluster(), headline)])
}

fn find_several_owners(report: &Report) -> Decision {
    let slots = report.with_several_owners.non_empty()?;
    let headline =
        format!("Several primaries claim {} or have keys there.", format_count(slots.len(), "slot"));
    let details = format!("Slots: {}.", slots.abbreviate());
    Some(vec![
        Finding::new(Subject { slots: Some(slots), ..Subject::cluster() }, headline).with_details(details),
    ])
}

fn find_uncovered_slots(report: &Report) -> Decision {
    let missing = SlotSet::all().difference(&SlotSet::union_of(list_owners(report).map(|(_, slots)| slots)));
    let is_covered = match report.is_covered {
        Some(is_covered) => is_covered,
        None if missing.is_empty() => true,
        None => return None,
    };
    if is_covered {
        return Some(Vec::new());
    }

    let missing = if report.has_all_nodes() { missing.non_empty() } else { None };
    let headline = match &missing {
        Some(slots) => {
            format!("{} uncovered ({:.1} %).", format_count(slots.len(), "slot"), slots.share() * 100.0)
        }
        None => "Slots are uncovered.".to_owned(),
    };

    let which = missing.as_ref().map(|slots| format!(" of {}", slots.abbreviate())).unwrap_or_default();
    let mut details = format!("No node that redis-cli has checked is the owner{which}.");
    let orphans = list_orphans(report);
    if !orphans.is_empty() {
        let verb = choose_form(orphans.len(), "follows a primary", "follow primaries");
        let copies = choose_form(orphans.len(), "copy", "copies");
        details += &format!(
            " {} {verb} that redis-cli did not find, and may have the only {copies} of the keys. Do not restart or reset a replica.",
            orphans.iter().join(", ")
        );
    }
    details += if !report.unreachable.is_empty() {
        " The owner may be a node that redis-cli did not reach. If only redis-cli is cut off from it, clients are not affected."
    } else if report.has_all_nodes() && report.nodes.len() == 1 {
        " The node knows no other working node."
    } else {
        " There is no owner, or the owner is flagged as FAIL."
    };

    let subject = Subject { slots: missing.clone(), ..Subject::cluster() };
    let finding =
        Finding::new(subject, headline).with_details(details).with_optional_evidence("slots", missing);
    let finding = finding.with_list("replicas_without_primary", orphans);
    Some(vec![finding.with_list("not_reached", report.unreachable.iter().ordered().dedup())])
}

/// The replicas whose primary is missing: by the warnings of redis-cli, and by its list of nodes if that is whole.
fn list_orphans(report: &Report) -> Vec<&Address> {
    let mut orphans = Vec::new();
    if report.has_all_nodes() {
        let ids: BTreeSet<&String> = report.nodes.iter().map(|node| &node.id).collect();
        let listed =
            report.nodes.iter().filter(|node| node.primary.as_ref().is_some_and(|id| !ids.contains(id)));
        orphans.extend(listed.map(|node| &node.address));
    }

    orphans.extend(&report.orphans);
    orphans.order();
    orphans.dedup();
    orphans
}

/// Finds slots that several primaries claim. A node that redis-cli has not reached may claim slots, too, so a report with such a node
/// cannot rule a split brain out.
fn find_split_brain(report: &Report) -> Decision {
    let mut claimed = SlotSet::new();
    let mut shared = SlotSet::new();
    let mut ids = BTreeSet::new();
    for (node, slots) in list_owners(report) {
        let is_new = ids.insert((&node.id, &node.address));
        if !is_new {
            continue;
        }
        shared = shared.union(&claimed.intersection(slots));
        claimed = claimed.union(slots);
    }

    if shared.is_empty() {
        let is_ruled_out =
            report.do_nodes_agree == Some(true) && report.unreachable.is_empty() && report.has_all_nodes();
        return if is_ruled_out { Some(Vec::new()) } else { None };
    }

    let claiming = list_owners(report).filter(|(_, slots)| !slots.is_disjoint(&shared));
    let claiming = claiming.map(|(node, _)| &node.address).collect_vec();
    let headline = format!("Split brain: several primaries claim {}.", format_count(shared.len(), "slot"));
    let details = format!(
        "The owners of {} are {}. A failover or a migration during the run of redis-cli looks the same.",
        shared.abbreviate(),
        claiming.iter().join(", ")
    );
    Some(vec![
        Finding::new(Subject::slots(shared.clone(), claiming), headline)
            .with_details(details)
            .with_evidence("slots", shared),
    ])
}

/// Finds the nodes that have not replied to redis-cli. No report clears this check, because redis-cli leaves out a node that replies
/// and is flagged as FAIL, and because people leave out errors.
fn find_unreachable_nodes(report: &Report) -> Decision {
    let nodes = report.unreachable.iter().ordered().dedup().collect_vec();
    let headline = format!("No reply from {}.", join_first(&nodes, 1));
    let who = match nodes[..] {
        [_] => "This node is".to_owned(),
        _ => format!("{} are", nodes.iter().join(", ")),
    };
    let them = choose_form(nodes.len(), "it", "them");
    let details = format!("{who} down, or only the host of redis-cli cannot reach {them}.");
    (!nodes.is_empty()).then(|| vec![Finding::new(Subject::nodes(nodes), headline).with_details(details)])
}

fn find_disagreement(report: &Report) -> Decision {
    if report.do_nodes_agree? {
        return Some(Vec::new());
    }

    let headline =
        "Slot maps differ: redis-cli reports that the nodes do not agree about the owners of the slots.";
    let details = "That is normal for some seconds after a failover or a migration. CLUSTER NODES of all nodes shows \
        the difference.";
    Some(vec![Finding::new(Subject::cluster(), headline).with_details(details)])
}

/// Finds slots with an open migration. No report clears this check, because redis-cli does not show atomic migrations.
fn find_open_slots(report: &Report) -> Decision {
    let open = report.open.as_ref()?;
    // Replicas are left out, because in Valkey they repeat the open slots of their primaries.
    let replicas: BTreeSet<_> =
        report.nodes.iter().filter(|node| !node.is_primary).map(|node| &node.address).collect();
    let states = report.open_on_nodes.iter().filter(|((_, address), _)| !replicas.contains(address));
    let [migrating, importing] = [false, true].map(|wanted| {
        let own = states.clone().filter(|((is_importing, _), _)| *is_importing == wanted);
        EvidenceValue::map(own.map(|((_, address), slots)| (address, slots.clone())))
    });

    let slots = if open.is_empty() { String::new() } else { format!("Open slots: {}. ", open.abbreviate()) };
    let headline = "A slot migration has begun and has not ended.";
    let details = format!(
        "{slots}The migration has stalled, unless a resharding is running. Then a second run of redis-cli shows \
         other slots."
    );

    let subject = Subject {
        slots: open.non_empty(),
        ..Subject::nodes(states.map(|((_, address), _)| address).ordered().dedup())
    };
    Some(vec![
        Finding::new(subject, headline)
            .with_details(details)
            .with_evidence("migrating", migrating)
            .with_evidence("importing", importing),
    ])
}

/// Finds the primaries with fewer replicas than `wanted`. Without that setting, a cluster that has no replica at all is taken to be
/// so by design.
fn find_missing_replicas(report: &Report, wanted: Option<usize>) -> Decision {
    if !report.has_all_nodes() {
        return None;
    }

    let has_replicas = report.nodes.iter().any(|node| !node.is_primary || node.replicas > 0);
    let wanted = wanted.unwrap_or(has_replicas.into());
    let mut findings = Vec::new();
    for (owner, slots) in list_owners(report) {
        let listed = report.nodes.iter().filter(|node| node.primary.as_ref() == Some(&owner.id)).count();
        let replicas = listed.max(owner.replicas);
        if replicas >= wanted {
            continue;
        }

        let headline = format!(
            "redis-cli has found {} of primary {}, expected at least {wanted}.",
            format_count(replicas, "replica"),
            owner.address
        );
        let finding = Finding::new(Subject::nodes([&owner.address]), headline);
        findings.push(
            finding.with_evidence("wanted", Count(wanted as u64)).with_evidence("slots", slots.clone()),
        );
    }

    // A report without any replica proves nothing if nodes were not reached, because those may be the replicas.
    (wanted > 0 || report.unreachable.is_empty()).then_some(findings)
}
