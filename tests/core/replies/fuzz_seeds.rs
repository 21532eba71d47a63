//! Inputs that fuzzing starts with: recorded replies, and the configurations of the tests.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::rc::Rc;

use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::reply::Reply;

use crate::fuzz::disclosure::SECRET;
use crate::fuzz::nodes::NEXT;
use crate::fuzz::polls::key;
use common::captures::{self, State};

/// An input of a fuzz target.
pub(crate) struct Seed {
    /// File name.
    pub(crate) name: String,
    pub(crate) bytes: Vec<u8>,
}

/// One state for each name, of the newest server that has it, together with the healthy state of that server.
fn states() -> Vec<(Rc<State>, Rc<State>)> {
    let all: Vec<_> = captures::states().into_iter().rev().map(Rc::new).collect();
    let healthy: BTreeMap<_, _> =
        all.iter().filter(|state| state.name == "healthy").map(|state| (&state.server, state)).collect();

    let mut names = BTreeSet::new();
    let mut pairs = Vec::new();
    for state in all.iter().filter(|state| !state.name.ends_with("0nodes")) {
        let is_new = names.insert(&state.name);
        if is_new {
            pairs.push((Rc::clone(healthy[&state.server]), Rc::clone(state)));
        }
    }
    pairs
}

fn replies(state: &State) -> Vec<Replies> {
    state.nodes().into_iter().map(|(_, replies)| replies).collect()
}

fn text(replies: &Replies, command_id: CommandId) -> Option<&[u8]> {
    replies.reply_to(command_id)?.reply.bytes()
}

/// The replies of the first and the last node that replied, as if they were two polls of one node.
fn texts(state: &State, command_id: CommandId) -> Option<Seed> {
    let replies = replies(state);
    let mut texts = replies.iter().filter_map(|replies| text(replies, command_id));
    let first = texts.next()?;
    let last = texts.next_back()?;

    let name = format!("{}-{}-{}", state.server, state.name, command_id.definition().name);
    Some(Seed { name, bytes: [first, &[NEXT], last].concat() })
}

pub(crate) fn info() -> Vec<Seed> {
    let every = captures::states().into_iter().filter(|state| state.name == "healthy").map(Rc::new);
    let some = states().into_iter().map(|(_, state)| state).step_by(4);
    let probes = [CommandId::Info, CommandId::ClusterInfo, CommandId::CommandStats, CommandId::LatencyStats];
    every
        .chain(some)
        .flat_map(|state| probes.into_iter().filter_map(move |command_id| texts(&state, command_id)))
        .collect()
}

pub(crate) fn cluster_nodes() -> Vec<Seed> {
    states().iter().filter_map(|(_, state)| texts(state, CommandId::ClusterNodes)).collect()
}

/// Replies of a node that are not text.
pub(crate) fn arrays() -> Vec<Seed> {
    let all = captures::states().into_iter();
    let names = ["healthy", "mig_open", "asm_two_jobs", "asm_target_killed", "orphan_keys_stable"];
    let seed = |state: State| {
        let replies = replies(&state).into_iter().max_by_key(|replies| replies.command_replies.len())?;

        let mut map = node(&replies);
        if let Reply::Array(items) = &mut map {
            let texts = [CommandId::Info, CommandId::ClusterInfo, CommandId::ClusterNodes]
                .map(|id| id.definition().name);
            let pairs = items
                .chunks_exact(2)
                .filter(|pair| !pair[0].text().is_some_and(|name| texts.contains(&name)));
            *items = pairs.flatten().cloned().collect();
        }

        Some(Seed { name: format!("{}-{}", state.server, state.name), bytes: printed(&map) })
    };
    all.filter(|state| names.contains(&&*state.name)).filter_map(seed).collect()
}

/// Two polls: of a healthy cluster, and of the same cluster in the recorded state.
pub(crate) fn polls() -> Vec<Seed> {
    let poll = |state: &State| {
        let nodes = replies(state);
        Reply::Array(std::iter::once(Reply::Int(5000)).chain(nodes.iter().map(node)).collect())
    };
    let seed = |(healthy, state): &(Rc<State>, Rc<State>)| Seed {
        name: format!("{}-{}", state.server, state.name),
        bytes: printed(&Reply::Array(vec![poll(healthy), poll(state)])),
    };
    states().iter().map(seed).collect()
}

/// Number of slots of a key count to include: more of them add nothing.
const SOME: usize = 20;

/// All replies of a node except the long ones that add little.
fn node(replies: &Replies) -> Reply {
    let long = [CommandId::CommandStats, CommandId::LatencyStats];
    let mut map = vec![bulk(key::ADDRESS), bulk(&replies.target.to_string())];
    if replies.error.is_some() {
        map.extend([bulk(key::FAILURE), Reply::error("LOADING Redis is loading the dataset in memory")]);
    }

    for answer in replies.command_replies.iter().filter(|answer| !long.contains(&answer.command)) {
        map.extend([bulk(answer.command.definition().name), (*answer.reply).clone()]);
    }

    let flat = |counts: &[(u16, Reply)]| {
        counts
            .iter()
            .take(SOME)
            .flat_map(|(slot, count)| [Reply::Int((*slot).into()), count.clone()])
            .collect::<Vec<_>>()
    };
    map.extend([bulk(key::KEY_COUNTS), Reply::Array(flat(&replies.slot_key_counts))]);

    if let Ok(count) = &replies.full_key_count {
        let number = |number: u64| Reply::Int(i64::try_from(number).unwrap());
        let counts: Vec<_> = count.keys_by_slot.iter().map(|(slot, keys)| (*slot, number(*keys))).collect();
        let items = std::iter::once(number(count.total_keys)).chain(flat(&counts));
        map.extend([bulk(key::ALL_KEYS), Reply::Array(items.collect())]);
    }
    Reply::Array(map)
}

fn bulk(text: &str) -> Reply {
    Reply::Bulk(text.into())
}

fn printed(reply: &Reply) -> Vec<u8> {
    let mut bytes = Vec::new();
    reply.write_resp(&mut bytes);
    bytes
}

/// The configurations of the tests, the example, and some that contain a secret.
pub(crate) fn config() -> Vec<Seed> {
    let mut seeds = files("tests/data/config");

    seeds.push(Seed { name: "example.yaml".into(), bytes: fs::read("config.example.yaml").unwrap() });
    seeds.extend(kept("seeds", "config"));
    seeds
}

pub(crate) fn web_config() -> Vec<Seed> {
    kept("seeds", "web_config")
}

/// The node tables of each state under headings, with CLUSTER INFO; and some pastes with INFO and with other text.
pub(crate) fn paste() -> Vec<Seed> {
    let mut seeds = kept("seeds", "paste");
    for (number, (_, state)) in states().iter().enumerate() {
        let mut bytes = Vec::new();
        for node in replies(state).iter().step_by(3) {
            bytes.extend(format!("=== {} ===\n", node.target).bytes());
            let commands = [CommandId::ClusterNodes, CommandId::ClusterInfo, CommandId::Info];
            let wanted = commands.into_iter().take(if number % 10 == 0 { 3 } else { 2 });
            bytes.extend(wanted.filter_map(|command| text(node, command)).flatten());
        }

        seeds.push(Seed { name: format!("{}-{}", state.server, state.name), bytes });
    }
    seeds
}

/// Stored inputs of a target. `SECRET` in them is replaced by the text that must never be disclosed.
pub(crate) fn kept(kind: &str, target: &str) -> Vec<Seed> {
    let mut seeds = files(&format!("fuzz/{kind}/{target}"));
    for Seed { bytes, .. } in &mut seeds {
        if let Ok(text) = std::str::from_utf8(bytes) {
            *bytes = text.replace("SECRET", SECRET).into_bytes();
        }
    }
    seeds
}

/// The files of a directory of the project; none if it does not exist.
fn files(dir: &str) -> Vec<Seed> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join(dir);
    let mut paths: Vec<_> =
        fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path()).collect();
    paths.sort();

    let seed = |path: &Path| Seed {
        name: path.file_name().unwrap().to_string_lossy().into_owned(),
        bytes: fs::read(path).unwrap(),
    };
    paths.iter().map(|path| seed(path)).collect()
}
