//! The beginning of `rejoin --each`: waits for all nodes together, and pairs each with the primary that it really copies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::files::escape_dash;
use crate::error::Result;
use crate::session::{Load, NODE_WAIT, NamedNode, PAUSE, RejoinGroup, Session};
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::join_first;
use rce_operations::arguments::{Operation, Rejoin, Repair};
use rce_operations::managed::check_command;
use rce_operations::nodes::{find_node, find_target};
use rce_operations::rejoin::absent::has_returned;
use rce_operations::rejoin::links::Protection;

/// How long the nodes may take to return. The hosts of a zone do not come back at the same moment.
const ARRIVAL_WAIT: Duration = Duration::from_secs(45);

/// Waits until all nodes have returned, or the time is over. It waits longer while a node loads its data.
pub(crate) async fn wait_for_all(
    session: &mut Session,
    command: &Repair,
    calls: &[Repair],
) -> Result<RejoinGroup> {
    while let Err(error) = session.reach_cluster().await {
        if !error.needs_other_login() || !session.find_other_login(&error).await {
            return Err(error);
        }
    }
    check_command(&session.view.facts, command.operation.name_main_command())?;

    // The holds are looked up before the wait, so that the run can name them if a signal ends it.
    let holders = list_named_holders(&session.view, calls);
    for holder in &holders {
        session.record_hold(holder, true);
    }

    let mut end = Instant::now() + ARRIVAL_WAIT;
    let mut loads = BTreeMap::new();
    let mut progress = Progress::new(session.terminal);
    loop {
        let group = RejoinGroup { command: command.clone(), nodes: find_named_nodes(session, calls).await };
        let view = Arc::clone(&session.view);

        for node in group.nodes.iter().filter_map(|node| view.member(node.id?)) {
            let Some(info) = node.info() else { continue };
            let has_advanced = loads.entry(node.id).or_insert_with(Load::default).advance(info);
            if has_advanced {
                end = end.max(Instant::now() + NODE_WAIT);
            }
        }

        let absent = list_absent(&view, &group, &holders);
        if absent.is_empty() || Instant::now() >= end {
            return Ok(group);
        }

        progress.wait_until(end, || format!("Waiting for {} to return", join_first(&absent, 5)));
        sleep(PAUSE).await;
        session.look().await;
    }
}

/// Corrects the primary of each call to the one that its node really replicates. If that leaves a named primary without any call, its
/// original call is appended, so that its hold is still ended.
pub(crate) fn correct_pairs(view: &ClusterView, calls: &[Repair]) -> Vec<Repair> {
    let primaries = Vec::from_iter(calls.iter().filter_map(find_named_primary));
    let mut corrected = Vec::new();
    for call in calls {
        let mut call = call.clone();
        if let Operation::Rejoin(rejoin) = &mut call.operation
            && let Some(primary) = find_copied_primary(view, &rejoin.node)
        {
            let given =
                primaries.iter().find(|name| find_target(view, name).ok().as_ref() == primary.replies_at());
            rejoin.primary = Some(given.map_or_else(|| primary.id.to_string(), |name| (*name).clone()));
        }
        if !corrected.contains(&call) {
            corrected.push(call);
        }
    }

    for call in calls {
        let primary = find_named_primary(call);
        if primary.is_some() && corrected.iter().all(|other| find_named_primary(other) != primary) {
            corrected.push(call.clone());
        }
    }
    corrected
}

fn find_copied_primary<'a>(view: &'a ClusterView, name: &str) -> Option<&'a Member> {
    let node = find_node(view, name).ok().filter(|node| has_returned(view, node))?;
    view.primary_of(node).filter(|primary| primary.is_up())
}

fn find_arguments(call: &Repair) -> Option<&Rejoin> {
    match &call.operation {
        Operation::Rejoin(arguments) => Some(arguments),
        _ => None,
    }
}

fn find_named_primary(call: &Repair) -> Option<&String> {
    find_arguments(call)?.primary.as_ref()
}

async fn find_named_nodes(session: &Session, calls: &[Repair]) -> Vec<NamedNode> {
    let mut nodes: Vec<NamedNode> = Vec::new();
    for Rejoin { node: name, file, .. } in calls.iter().filter_map(find_arguments) {
        if nodes.iter().all(|known| known.name != *name) {
            let id = session.find(name).await.ok();
            let member = id.and_then(|id| session.view.member(id));
            nodes.push(NamedNode {
                name: name.clone(),
                id,
                file: file.as_deref().map(escape_dash),
                protection: member
                    .map(|node| Protection::from_member(&session.view, node))
                    .unwrap_or_default(),
                saved: OnceLock::new(),
            });
        }
    }
    nodes
}

/// The members in the arguments that have a hold.
fn list_named_holders(view: &ClusterView, calls: &[Repair]) -> BTreeSet<Target> {
    let names = calls.iter().flat_map(|call| call.operation.list_nodes());
    let members = names.filter_map(|name| find_node(view, name).ok());
    members.filter(|member| member.has_hold()).filter_map(Member::replies_at).cloned().collect()
}

/// The named nodes that are not ready, and the other nodes that may need one of the holds.
fn list_absent(view: &ClusterView, group: &RejoinGroup, holders: &BTreeSet<Target>) -> BTreeSet<String> {
    let mut absent = BTreeSet::new();
    for node in &group.nodes {
        let Some(member) = node.id.and_then(|id| view.member(id)) else {
            absent.insert(node.name.clone());
            continue;
        };
        if member.is_loading() || !has_returned(view, member) {
            absent.insert(member.to_string());
        }
    }

    for holder in holders {
        absent.extend(group.list_awaited(view, holder));
    }
    absent
}
