//! What the printed commands do to the servers of the model. Whether `repair` accepts a call is decided by its own code, from a new poll.

use rce_cluster::model::cluster_view::ClusterView;
use rce_operations::arguments::{Assign, Operation, Promote, Rejoin};
use rce_operations::nodes::find_node;
use rce_operations::rejoin::{list_endangered_nodes, list_possible_holders};
use rce_operations::topology::promote::{self, Method};

use super::polls::{find_server, read_view, to_slots};
use super::server::{Id, NAMES, RANGES, Server};
use super::world::World;
use common::scenario::first_operation::decide;

/// Why a command has failed.
pub(super) enum Failure {
    /// The command needs a server whose host is dead, which no list can know.
    DeadHost,
    Refused(String),
}

type Outcome = Result<(), Failure>;

fn find(word: &str) -> Id {
    find_server(word).unwrap_or_else(|| panic!("no server {word}"))
}

/// The server to which an operation is sent.
fn find_receiver(operation: &Operation) -> Option<Id> {
    match operation {
        Operation::Save(call) => find_server(&call.node),
        Operation::Hold(call) => find_server(&call.node),
        Operation::Release(call) => find_server(&call.node),
        Operation::Rejoin(call) => find_server(&call.node),
        Operation::Promote(call) => find_server(&call.node),
        Operation::Assign(call) => find_server(call.to.as_ref()?),
        _ => None,
    }
}

/// Runs the parts of one call of `repair`. A part that fails does not prevent the others.
pub(super) fn run_repair(world: &mut World, parts: &[Operation]) -> Outcome {
    let view = read_view(world);
    let tables = world.list_tables();

    let mut outcomes = Vec::new();
    for operation in parts {
        outcomes.push(run_part(world, operation, &view));
    }

    world.write_changed_tables(&tables);
    outcomes.sort_by_key(|outcome| !matches!(outcome, Err(Failure::Refused(_))));
    outcomes.into_iter().collect()
}

fn run_part(world: &mut World, operation: &Operation, view: &ClusterView) -> Outcome {
    if find_receiver(operation).is_some_and(|id| world.servers[id].is_dead()) {
        return Err(Failure::DeadHost);
    }
    decide(operation, view).map_err(Failure::Refused)?;

    match operation {
        Operation::Save(call) if call.file.is_some() => return save_to_file(world, find(&call.node)),
        Operation::Save(call) => {
            let now = world.now;
            if !world.servers[find(&call.node)].save(now) {
                return Err(Failure::Refused("The disk is full.".to_owned()));
            }
        }
        Operation::Hold(call) => world.servers[find(&call.node)].has_hold = true,
        Operation::Release(call) => world.servers[find(&call.node)].has_hold = false,
        Operation::Rejoin(call) => rejoin(world, call, view),
        Operation::Promote(call) => return promote(world, call, view),
        Operation::Assign(call) => assign(world, call),
        Operation::Set(call) => {
            let is_named = |server: &&mut Server| {
                call.nodes.is_empty() || call.nodes.iter().any(|it| find(it) == server.id)
            };
            for server in world.servers.iter_mut().filter(|server| server.replies()).filter(is_named) {
                set(server, &call.name, &call.value);
            }
        }
        Operation::Forget(call) => {
            // Servers that are away also forget the node, as they do from Redis 7.2 on if they return within a minute.
            for (id, gone) in itertools::iproduct!(0..NAMES.len(), call.nodes.iter().map(|name| find(name))) {
                if id != gone {
                    world.servers[id].table.rows[gone].is_forgotten = true;
                    world.servers[id].table.remove_owner(gone);
                }
            }
        }
        Operation::CloseSlots(_) => {
            for id in world.list_connected() {
                world.servers[id].open_slot = None;
                world.write_table(id);
            }
        }
        // The model has no place for the new server, but each node would add it to its table.
        Operation::Meet(call) => {
            for id in world.list_connected() {
                world.write_table(id);
            }
            let primary = &world.servers[find(&call.guide)];
            let may_wait = |it: &Server| {
                !primary.table.rows[it.id].is_forgotten && (!it.is_connected() || world.is_held(it.id))
            };
            if call.as_replica && primary.has_hold && !world.servers.iter().any(may_wait) {
                return Err(Failure::Refused("The new replica gets no keys during the hold.".to_owned()));
            }
        }
        _ => panic!("the model lacks {operation:?}"),
    }
    Ok(())
}

/// Runs a line with `redis-cli`. Commands that only read change nothing.
pub(super) fn run_plain(world: &mut World, line: &str) -> Outcome {
    let words = Vec::from_iter(line.split(' ').map(|word| word.trim_matches('\'')));
    let Some(host) = words.iter().skip_while(|word| **word != "-h").nth(1) else { return Ok(()) };
    let id = find(host);

    match words[..] {
        [.., "CONFIG", "SET", name, value] => {
            require_reply(world, id)?;
            set(&mut world.servers[id], name, value);
        }
        [.., "CLUSTER", "REPLICATE", primary] => {
            require_reply(world, id)?;
            let server = &mut world.servers[id];
            let is_full_primary =
                server.primary().is_none() && !(server.memory.is_empty() && server.own_ranges().is_empty());
            if is_full_primary || server.table.rows[find(primary)].primary.is_some() {
                return Err(Failure::Refused("ERR The node cannot replicate that node.".to_owned()));
            }
            server.follow(find(primary));
            for id in world.list_connected() {
                world.write_table(id);
            }
        }
        _ => assert!(!line.contains("SHUTDOWN") && !line.contains("CLUSTER RESET"), "the model lacks {line}"),
    }
    Ok(())
}

fn require_reply(world: &World, id: Id) -> Outcome {
    if world.servers[id].replies() {
        Ok(())
    } else {
        Err(Failure::Refused(format!("{} does not reply.", NAMES[id])))
    }
}

fn set(server: &mut Server, name: &str, value: &str) {
    match name {
        "cluster-require-full-coverage" => server.needs_full_coverage = value == "yes",
        "save" => server.has_save_points = !value.is_empty(),
        _ => {}
    }
}

fn save_to_file(world: &mut World, id: Id) -> Outcome {
    let server = &world.servers[id];
    if server.hides_keys() {
        return Err(Failure::Refused(format!("{} has keys that no client can read.", NAMES[id])));
    }

    world.copied.extend(&server.memory);
    Ok(())
}

/// Saves the nodes that wait at the holds of a shard, and ends these holds.
fn rejoin(world: &mut World, call: &Rejoin, view: &ClusterView) {
    let mut holders = Vec::from_iter(list_possible_holders(view, find_node(view, &call.node).unwrap()));
    holders.extend(call.primary.iter().filter_map(|name| find_node(view, name).ok()?.replies_at().cloned()));
    holders.retain(|holder| world.servers[find(&holder.to_string())].has_hold);

    for node in list_endangered_nodes(view, &holders) {
        // For keys that no client can read, the command prints how to save them on the host and end the hold. The person does that.
        world.copied.extend(&world.servers[find(&node.label)].memory);
    }
    for holder in holders {
        world.servers[find(&holder.to_string())].has_hold = false;
    }
}

fn promote(world: &mut World, call: &Promote, view: &ClusterView) -> Outcome {
    let find_id = |name: &String| find_node(view, name).unwrap().id;
    let request = call.to_request(call.replaces.as_ref().map(find_id));
    // An accepted call without a plan has nothing left to do.
    let Ok(plan) = promote::decide(view, find_id(&call.node), &request) else { return Ok(()) };

    let id = find(&call.node);
    let primary = find(&plan.terms.primary.to_string());
    if world.servers[id].primary().is_some_and(|own| own != primary) {
        world.servers[id].follow(primary);
    }
    if plan.terms.method != Method::Takeover && !world.has_votes(id) {
        return Err(Failure::Refused("The election gets no majority.".to_owned()));
    }
    if plan.terms.method == Method::Handover {
        world.servers[primary].follow(id);
    }
    world.promote(id);
    Ok(())
}

fn assign(world: &mut World, call: &Assign) {
    let mut ranges =
        Vec::from_iter((0..RANGES.len()).filter(|range| !to_slots(&[*range]).is_disjoint(&call.slots)));
    let is_served = |range: &usize| {
        world.list_connected().iter().any(|id| world.servers[*id].own_ranges().contains(range))
    };
    ranges.retain(|range| !is_served(range));

    world.claim(find(call.to.as_ref().expect("a receiver of the slots")), &ranges);
}
