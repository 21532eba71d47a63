//! Checks that `repair` would accept the first operation of a list of steps. A step must never print a call that `repair` refuses.

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::shard::is_absent;
use rce_diagnosis::advice::MarkedStep;
use rce_operations::arguments::{Operation, Promote};
use rce_operations::holds::{check_release, find_useless_hold};
use rce_operations::nodes::{find_node, find_target};
use rce_operations::topology::addresses::find_former_holder;
use rce_operations::topology::assign::{self, Census};
use rce_operations::topology::plan::{Decision, Stop};
use rce_operations::topology::{close_slots, forget, meet, promote, resync, set};

/// The actions after which the cluster is as before.
const LOOKS: [&str; 5] = ["inspect", "find_volume", "copy_data_directory", "copy_rdb_file", "save_on_host"];

/// The words of commands that change more than a setting.
const CHANGES: [&str; 5] = [" SHUTDOWN", " KILL", " CLUSTER RESET", " CLUSTER REPLICATE", " CLUSTER SETSLOT"];

/// Why `repair` would refuse the first operation of a list. Saves and settings change no role, so the operation after them is decided,
/// too. Nothing can be decided after a step that changes the cluster in another way.
pub fn find_refusal(steps: &[MarkedStep], view: &ClusterView) -> Option<String> {
    for step in steps.iter().filter(|step| !is_choice_of_copy(step)) {
        for call in &step.calls {
            // A step replaces characters that no real host name has, and no real host is named like a URL.
            let text = format!("{call:?}");
            let is_typed = !text.contains(char::REPLACEMENT_CHARACTER) && !text.contains("[https://");
            for part in call.split().expect("a valid call") {
                if is_typed && let Err(reason) = decide(&part.operation, view) {
                    return Some(format!("{:?} is refused: {reason}", part.operation));
                }
            }

            if !matches!(call.operation, Operation::Save(_) | Operation::Set(_)) {
                return None;
            }
        }

        if changes_cluster(step, view) {
            return None;
        }
    }

    None
}

/// Whether a step lets the person choose the files of a replica. The promotion in that step is only for a replica that the person
/// has started.
pub fn is_choice_of_copy(step: &MarkedStep) -> bool {
    step.procedures.last() == Some(&"choose-the-newer-copy")
}

fn changes_cluster(step: &MarkedStep, view: &ClusterView) -> bool {
    let commands = &step.step.commands;
    let is_change = |line: &str| CHANGES.iter().any(|words| line.contains(words));

    match step.name_action() {
        Some("keep_stopped") => view.members.iter().any(|node| is_running(node) && node.flagged_by > 0),
        Some(action) => !LOOKS.contains(&action),
        // A step without a command leads to another finding, or asks to wait.
        None => commands.is_empty() || commands.iter().any(|command| is_change(&command.line)),
    }
}

/// Whether a server replies, if only with an error.
fn is_running(node: &Member) -> bool {
    !matches!(node.query_error(), Some(QueryError::Connect(_) | QueryError::Timeout { .. }))
        && node.snapshot.is_some()
}

/// The decision of an operation, as far as a poll shows it. What only a further command shows, such as hidden keys, is taken as empty.
pub fn decide(operation: &Operation, view: &ClusterView) -> Result<(), String> {
    let find =
        |name: &String| find_node(view, name).map(|node| node.id).map_err(|refusal| refusal.to_string());
    let find_all = |names: &[String]| names.iter().map(find).collect::<Result<Vec<_>, _>>();
    let find_absent = |name: &String| find_former_holder(view, name).map_or_else(|| find(name), Ok);
    let locate = |name: &String| find_target(view, name).map_err(|refusal| refusal.to_string());
    let locate_running = |name: &String| match find_node(view, name) {
        Ok(node) if !is_running(node) => Err(format!("{node} does not reply.")),
        _ => locate(name).map(drop),
    };

    match operation {
        Operation::Promote(it) => {
            let node = find(&it.node)?;
            let replaces = it.replaces.as_ref().map(find_absent).transpose()?;
            decide_promotion(it, node, replaces, view)
        }
        Operation::Hold(it) => {
            let target = locate(&it.node)?;
            let info =
                view.snapshots().find(|node| node.target == target).and_then(|node| node.info.as_ref().ok());
            info.and_then(|info| find_useless_hold(view, &target, info)).map_or(Ok(()), Err)
        }
        Operation::Release(it) => {
            check_release(view, &locate(&it.node)?).map_err(|refusal| refusal.to_string())
        }
        // Without a receiver, the decision depends on the keys. In a cluster that was dissolved, it depends on one node.
        Operation::Assign(it) if it.to.is_none() || view.members.len() <= 1 => Ok(()),
        Operation::Assign(it) => {
            let to = it.to.as_ref().map(find).transpose()?;
            let from = it.from.as_ref().map(find_absent).transpose()?;
            let request = assign::Request { slots: it.slots.clone(), to, from, is_gone: it.owner_is_gone };
            accept(view, assign::decide(view, &request, &count_keys(view)))
        }
        Operation::CloseSlots(it) => match &it.target {
            Some(target) => accept(view, close_slots::decide_move(view, find(&it.owner)?, find(target)?)),
            None => accept(view, close_slots::decide_keep(view, find(&it.owner)?, &Census::new())),
        },
        Operation::Set(it) => accept(view, set::decide(view, &it.name, &it.value, &find_all(&it.nodes)?)),
        Operation::Forget(it) => {
            let ids = Vec::from_iter(it.nodes.iter().filter_map(|name| find_absent(name).ok()));
            // The step is for a node that never becomes usable again.
            let is_unusable = |node: &Member| node.is_loading() || (is_running(node) && !node.is_up());
            if ids.iter().filter_map(|id| view.member(*id)).any(is_unusable) {
                return Ok(());
            }

            accept(view, forget::decide(view, &ids, &find_all(&it.on)?))
        }
        Operation::Resync(it) => accept(view, resync::decide(view, find(&it.node)?)),
        Operation::Meet(it) => {
            let read = |name| read_server(view, &locate(name).ok()?);
            // A server outside the cluster is not in the poll.
            let Some(guide) = read(&it.guide) else { return Ok(()) };
            let Some(nodes) = it.nodes.iter().map(read).collect::<Option<Vec<_>>>() else { return Ok(()) };

            if it.as_replica {
                accept(view, meet::decide_as_replicas(view, &guide, &nodes, &[]))
            } else {
                accept(view, meet::decide(view, &guide, &nodes))
            }
        }
        // These operations depend on keys, files or libraries, so only their nodes are checked.
        Operation::Save(it) => locate_running(&it.node),
        Operation::Restore(it) => locate(&it.seed).map(drop),
        Operation::Rejoin(it) => find(&it.node).and_then(|id| require_present(view, id)),
        Operation::MoveOrphans(it) => locate_running(&it.node),
        Operation::CopyFunctions(it) => find_all(&it.nodes).and(find(&it.source)).map(drop),
        Operation::Wait(_) | Operation::CutAof(_) | Operation::Saved(_) => Ok(()),
    }
}

fn require_present(view: &ClusterView, id: NodeId) -> Result<(), String> {
    match view.member(id) {
        Some(node) if is_absent(view, node) => Err(format!("{node} is absent.")),
        _ => Ok(()),
    }
}

fn decide_promotion(
    call: &Promote,
    id: NodeId,
    replaces: Option<NodeId>,
    view: &ClusterView,
) -> Result<(), String> {
    let decision = promote::decide(view, id, &call.to_request(replaces)).and_then(|plan| {
        promote::require_votes(view, id, plan.terms.method)?;
        Ok(plan)
    });

    accept(view, decision)
}

/// Returns an error if a decision is a refusal or has risks. The cluster of a scenario may be in the middle of a change. So a wait is
/// a refusal only if it is for an absent node, which does not return by itself.
fn accept<T>(view: &ClusterView, decision: Decision<T>) -> Result<(), String> {
    let is_about_absent_node = |text: &str| {
        view.members.iter().any(|node| is_absent(view, node) && text.starts_with(&format!("{node} ")))
    };

    match decision {
        Err(Stop::Wait(text)) if is_about_absent_node(&text) => Err(text),
        Ok(plan) if !plan.risks.is_empty() => Err(plan.risks.join(" ")),
        Err(Stop::Refuse(text)) => Err(text),
        _ => Ok(()),
    }
}

/// The slots in which the poll has counted keys.
fn count_keys(view: &ClusterView) -> Census {
    let mut census = Census::new();
    for node in view.primaries().filter(|node| node.is_up()) {
        let counts = node.snapshot.iter().flat_map(|snapshot| &snapshot.slot_key_counts);
        let places = census.entry(node.id).or_default();
        for (slot, keys) in counts {
            if *keys > 0 {
                places.slots.insert(*slot);
            }
        }
    }
    census
}

fn read_server(view: &ClusterView, target: &Target) -> Option<meet::Server> {
    let node = view.members.iter().find(|node| node.replies_at() == Some(target))?;
    let table = node.cluster_nodes()?;

    Some(meet::Server {
        target: target.clone(),
        id: node.id,
        rows: table.table.rows.iter().filter(|row| !row.handshake).cloned().collect(),
        disconnected: table.disconnected_peers.clone(),
        address: node.current_address()?.clone(),
        bus_port: node.own_row()?.bus_port,
    })
}
