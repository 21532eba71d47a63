//! Laws of the answers before maintenance, tested against what a simulated cluster does next.

use std::collections::BTreeMap;

use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::select;
use rce_analysis::maintenance::ok_to_stop::{Answer, StopAnswer, StopSimulation};
use rce_analysis::maintenance::restart_plan::{RestartPlan, RestartStep, plan_restart};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_operations::node_selection::{NodeNames, select_nodes};

use super::config;
use common::analyzed_replies::analyze_replies;
use common::simulated_cluster::{Cluster, Link};

/// What is wrong with a replica from the beginning.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    None,
    NoFailover,
    OldData,
    NewlyDown,
    Loading,
    Dead,
}

/// A cluster in which some replicas have a fault.
#[derive(Clone, Debug)]
struct Case {
    cluster: Cluster,
    faults: BTreeMap<String, Fault>,
}

fn cases() -> impl Strategy<Value = Case> {
    let fault = select(vec![
        Fault::None,
        Fault::None,
        Fault::None,
        Fault::NoFailover,
        Fault::OldData,
        Fault::NewlyDown,
        Fault::Loading,
        Fault::Dead,
    ]);
    (1..6u16, 0..3u16, vec(fault, 12)).prop_map(|(primaries, replicas, faults)| {
        let healthy = Cluster::healthy(primaries, replicas);
        let names = healthy.names().into_iter().filter(|name| name.starts_with('r'));
        let faults: BTreeMap<String, Fault> = names.zip(faults).collect();

        let mut cluster = healthy;
        for (name, fault) in &faults {
            cluster = match fault {
                Fault::None => cluster,
                Fault::NoFailover => cluster.everywhere(name, |row| row.nofailover = true),
                Fault::OldData => cluster.link(name, Link::Down { seconds: 100_000 }),
                Fault::NewlyDown => cluster.link(name, Link::Down { seconds: 1 }),
                Fault::Loading => cluster.loading(name),
                Fault::Dead => cluster.kill(name).seen_by_all(name, FailureFlag::Fail),
            };
        }
        Case { cluster, faults }
    })
}

fn poll(cluster: &Cluster) -> PollResult {
    PollResult::clone(&analyze_replies(&cluster.replies(), AddressTranslator::default(), 1))
}

/// Indices of these nodes into the members of the view.
fn members(cluster: &Cluster, result: &PollResult, names: &[String]) -> Vec<usize> {
    let nodes = names.iter().map(|name| cluster.id(name).to_string()).collect();
    select_nodes(&result.view, &NodeNames { nodes, zones: Vec::new() }).members
}

fn ok_to_stop(cluster: &Cluster, names: &[String]) -> StopAnswer {
    let result = poll(cluster);
    StopSimulation::new(&result).stop(&members(cluster, &result, names))
}

/// The name of the node with this label.
fn name_of(cluster: &Cluster, label: &str) -> String {
    let has_label = |name: &String| cluster.address(name).to_string() == label;
    cluster.names().into_iter().find(has_label).unwrap()
}

/// Number of slots without an owner once these nodes are stopped and all failovers are done: if a majority of the voting
/// primaries is left, a replica takes over from each dead primary that has a fit one.
fn uncovered_after(case: &Case, cluster: &Cluster, stopped: &[String]) -> u32 {
    let is_alive = |name: &String| !stopped.contains(name) && case.faults.get(name) != Some(&Fault::Dead);
    let names = cluster.names();
    let row = |name: &String| cluster.seen(name, name);

    let owners: Vec<&String> =
        names.iter().filter(|name| row(name).primary.is_none() && !row(name).slots.is_empty()).collect();
    let has_quorum = owners.iter().filter(|name| is_alive(name)).count() * 2 > owners.len();

    let can_take_over = |name: &&String| {
        let is_fit = matches!(case.faults.get(*name), None | Some(Fault::None | Fault::NewlyDown));
        is_alive(name) && is_fit
    };
    let has_successor = |owner: &String| {
        let mut replicas = names.iter().filter(|name| row(name).primary.as_ref() == Some(owner));
        has_quorum && replicas.any(|name| can_take_over(&name))
    };

    let is_lost = |owner: &&&String| !is_alive(owner) && !has_successor(owner);
    owners.iter().filter(is_lost).map(|owner| row(owner).slots.len()).sum()
}

proptest! {
    #![proptest_config(config(40))]

    #[test]
    fn stopping_what_is_allowed_leaves_every_slot_with_an_owner(
        case in cases(), chosen in btree_set(0..18usize, 1..6),
    ) {
        let names = case.cluster.names();
        let stopped: Vec<String> = chosen.iter().filter_map(|index| names.get(*index).cloned()).collect();

        let answer = ok_to_stop(&case.cluster, &stopped);

        let uncovered = uncovered_after(&case, &case.cluster, &stopped);
        let has = |code: &str| answer.reasons.iter().any(|reason| reason.code == code);
        match answer.verdict() {
            Answer::Yes => prop_assert_eq!(uncovered, 0, "{:?}: {:#?}", stopped, answer),
            // The opposite: an outage that is predicted happens.
            Answer::No if has("quorum_lost") => prop_assert!(uncovered > 0, "{:?}: {:#?}", stopped, answer),
            Answer::No if !has("owner_lost") => prop_assert_eq!(uncovered, 0, "{:?}: {:#?}", stopped, answer),
            Answer::No => {
                let stops_primary = stopped.iter().any(|name| name.starts_with('m'));
                prop_assert!(stops_primary, "{:?}: {:#?}", stopped, answer);
            }
            Answer::CannotTell => prop_assert!(false, "{:?}: {:#?}", stopped, answer),
        }

        if !answer.handovers.is_empty() {
            let mut handed_over = case.cluster.clone();
            for handover in &answer.handovers {
                let replica = name_of(&handed_over, &handover.to);
                handed_over = handed_over.promote(&replica);
            }

            let after = ok_to_stop(&handed_over, &stopped);
            prop_assert_eq!(after.verdict(), Answer::Yes, "{:?}: {:#?}", stopped, after);
            prop_assert_eq!(uncovered_after(&case, &handed_over, &stopped), 0);
        }
    }

    #[test]
    fn restart_plan_has_no_step_that_is_refused_at_its_time(case in cases()) {
        let result = poll(&case.cluster);
        let all: Vec<usize> = (0..result.view.members.len()).collect();
        let RestartPlan { steps, blocked } = plan_restart(&result, &all);

        let mut cluster = case.cluster.clone();
        let mut restarted = Vec::new();
        for step in steps {
            match step {
                RestartStep::Restart(nodes) => {
                    let names: Vec<String> = nodes.iter().map(|node| name_of(&cluster, &node.node)).collect();
                    let answer = ok_to_stop(&cluster, &names);
                    prop_assert_eq!(answer.verdict(), Answer::Yes, "{:?}: {:#?}", names, answer);

                    // The nodes start again and catch up.
                    for name in &names {
                        cluster = cluster.started(name);
                    }
                    restarted.extend(names);
                }
                RestartStep::HandOver(handover) => {
                    let from = name_of(&cluster, &handover.from);
                    let to = name_of(&cluster, &handover.to);
                    let answer = ok_to_stop(&cluster, std::slice::from_ref(&from));
                    prop_assert_eq!(answer.handovers.len(), 1, "{} to {}: {:#?}", from, to, answer);
                    cluster = cluster.promote(&to);
                }
            }
        }

        let is_blocked = |name: &String| {
            let label = case.cluster.address(name).to_string();
            blocked.iter().any(|answer| answer.nodes.iter().any(|node| **node == *label))
        };
        let has_replica = |name: &String| {
            let follows = |other: &String| case.cluster.seen(other, other).primary.as_ref() == Some(name);
            case.cluster.names().iter().any(follows)
        };

        for name in case.cluster.names() {
            let times = restarted.iter().filter(|other| **other == name).count();
            prop_assert_eq!(times, usize::from(!is_blocked(&name)), "{}", name);
            // Every replica is restarted first, which cures it: only a primary without any has to wait.
            prop_assert_eq!(is_blocked(&name), name.starts_with('m') && !has_replica(&name), "{}", name);
        }
    }
}
