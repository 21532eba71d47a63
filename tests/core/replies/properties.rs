//! Property tests: slot sets, printing and parsing of CLUSTER NODES, results of whole polls, check results.

mod anonymised;
mod checks;
mod maintenance;
mod polls;

use std::sync::Arc;
use std::time::Duration;

use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::{
    ClusterNodes, FailureFlag, NodeId, NodeRow, OpenSlot, Role, SlotDirection,
};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::node_snapshot::CertificateExpiry;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::{self, ParseCache};

/// Runs this number of cases, or `PROPTEST_CASES`.
fn config(cases: u32) -> ProptestConfig {
    let default = ProptestConfig::default();
    let cases = if std::env::var_os("PROPTEST_CASES").is_some() { default.cases } else { cases };
    // Failing cases are printed, not written to a file next to the sources.
    ProptestConfig { cases, failure_persistence: None, ..default }
}

// Slots.

fn ranges() -> impl Strategy<Value = Vec<(u16, u16)>> {
    // Includes numbers that are not slots, and reversed ranges.
    let near = prop_oneof![0..130u16, 8190..8200u16, 16370..16400u16, any::<u16>()];
    vec((near.clone(), near), 0..6)
}

fn naive_slots(ranges: &[(u16, u16)]) -> [bool; 16384] {
    std::array::from_fn(|slot| ranges.iter().any(|(first, last)| (*first..=*last).contains(&(slot as u16))))
}

fn assert_same_slots(set: &SlotSet, naive: &[bool; 16384]) -> Result<(), TestCaseError> {
    let slots: Vec<u16> = (0..16384).filter(|slot| naive[usize::from(*slot)]).collect();
    prop_assert_eq!(set.iter().collect::<Vec<_>>(), &slots[..]);
    prop_assert_eq!(set.len() as usize, slots.len());
    prop_assert_eq!(set.is_empty(), slots.is_empty());

    for slot in [0, 1, 63, 64, 8191, 8192, 16383] {
        prop_assert_eq!(set.contains(slot), naive[usize::from(slot)]);
    }
    prop_assert!(!set.contains(16384));
    prop_assert!(!set.contains(u16::MAX));

    prop_assert_eq!(set.ranges().into_iter().collect::<SlotSet>(), set.clone());
    let text = set.to_string();
    let words = text.split(' ').filter(|word| !word.is_empty());
    let read = words.map(|word| word.split_once('-').unwrap_or((word, word)));
    let read: SlotSet = read.map(|(first, last)| (first.parse().unwrap(), last.parse().unwrap())).collect();
    prop_assert_eq!(&read, set);

    // Ranges are maximal: no two are adjacent.
    prop_assert!(set.ranges().windows(2).all(|pair| pair[0].1 + 1 < pair[1].0));
    Ok(())
}

proptest! {
    #![proptest_config(config(48))]

    #[test]
    fn slot_set_behaves_like_a_set_of_slots(a in ranges(), b in ranges()) {
        let left = naive_slots(&a);
        let right = naive_slots(&b);
        let set: SlotSet = a.into_iter().collect();
        let other: SlotSet = b.into_iter().collect();

        assert_same_slots(&set, &left)?;
        assert_same_slots(&set.union(&other), &std::array::from_fn(|slot| left[slot] || right[slot]))?;
        assert_same_slots(&set.intersection(&other), &std::array::from_fn(|slot| left[slot] && right[slot]))?;
        assert_same_slots(&set.difference(&other), &std::array::from_fn(|slot| left[slot] && !right[slot]))?;

        let mut one_by_one = SlotSet::new();
        for slot in (0..16384).filter(|slot| left[usize::from(*slot)]) {
            one_by_one.insert(slot);
        }
        prop_assert_eq!(one_by_one, set);
    }
}

// CLUSTER NODES.

fn address() -> impl Strategy<Value = Option<Address>> {
    let host = select(vec!["10.0.0.1", "::1", "2001:db8::7", "", "172.18.0.250"]);
    option::weighted(0.9, (host, 1..=u16::MAX).prop_map(|(host, port)| Address::new(host, port)))
}

fn row() -> impl Strategy<Value = NodeRow> {
    let health = select(vec![FailureFlag::NotFlagged, FailureFlag::Pfail, FailureFlag::Fail]);
    let role = select(vec![None, Some(Role::Primary), Some(Role::Replica)]);
    let columns = (address(), any::<u16>(), option::of("[a-z][a-z0-9.-]{0,20}"), role, health);
    let rest = (any::<bool>(), any::<bool>(), option::of(any::<[u8; 20]>()), any::<u64>(), ranges());
    (columns, rest).prop_map(|((address, bus_port, hostname, role, health), rest)| {
        let (handshake, nofailover, primary, config_epoch, slots) = rest;
        NodeRow {
            id: id([0; 20]),
            bus_port: if address.is_some() { bus_port } else { 0 },
            address,
            hostname: hostname.map(Arc::from),
            role,
            failure_flag: health,
            handshake,
            nofailover,
            primary: primary.map(id),
            config_epoch,
            slots: slots.into_iter().collect(),
        }
    })
}

fn id(bytes: [u8; 20]) -> NodeId {
    let text: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    NodeId::parse(text.as_bytes()).unwrap()
}

/// Writes a line of CLUSTER NODES like a server.
fn print_row(row: &NodeRow, myself: Option<&[OpenSlot]>, link_down: bool, times: (u64, u64)) -> String {
    let flags = [
        (myself.is_some(), "myself"),
        (row.role == Some(Role::Primary), "master"),
        (row.role == Some(Role::Replica), "slave"),
        (row.failure_flag == FailureFlag::Pfail, "fail?"),
        (row.failure_flag == FailureFlag::Fail, "fail"),
        (row.handshake, "handshake"),
        (row.address.is_none(), "noaddr"),
        (row.nofailover, "nofailover"),
    ];
    let flags: Vec<&str> = flags.iter().filter(|(is, _)| *is).map(|(_, flag)| *flag).collect();
    let flags = if flags.is_empty() { "noflags".to_owned() } else { flags.join(",") };

    let (host, port) = row.address.as_ref().map_or(("", 0), |address| (&*address.host, address.port));
    let hostname = row.hostname.as_ref().map(|name| format!(",{name}")).unwrap_or_default();
    let primary = row.primary.map_or("-".to_owned(), |id| id.to_string());
    let link = if link_down { "disconnected" } else { "connected" };
    let (ping, pong) = times;

    let mut line = format!(
        "{} {host}:{port}@{}{hostname} {flags} {primary} {ping} {pong} {} {link}",
        row.id, row.bus_port, row.config_epoch
    );

    for word in row.slots.to_string().split(' ').filter(|word| !word.is_empty()) {
        line.push_str(&format!(" {word}"));
    }
    for open in myself.unwrap_or_default() {
        let arrow = if open.direction == SlotDirection::Migrating { "->-" } else { "-<-" };
        line.push_str(&format!(" [{}{arrow}{}]", open.slot, open.peer));
    }
    line + "\n"
}

/// Whether the row has no flags.
fn is_bare(row: &NodeRow) -> bool {
    let flagged = row.failure_flag != FailureFlag::NotFlagged
        || row.handshake
        || row.nofailover
        || row.address.is_none();
    row.role.is_none() && !flagged
}

fn replies(answers: Vec<(CommandId, Reply)>) -> Replies {
    let answer = |(command_id, reply)| CommandReply {
        command: command_id,
        sent_at: MonotonicTime(0),
        duration: Duration::ZERO,
        reply: Arc::new(reply),
    };
    Replies {
        target: Target::Tcp(Address::new("10.0.0.1", 6379)),
        queried_at: MonotonicTime(0),
        response_time: None,
        duration: Duration::ZERO,
        error: None,
        error_cause: None,
        command_replies: answers.into_iter().map(answer).collect(),
        slot_key_counts: Vec::new(),
        full_key_count: Err(CommandError::NotQueried),
        certificate_expiry: CertificateExpiry::default(),
        exporter_commands: 0,
    }
}

fn parse_node_table(text: String, tables: &mut ParseCache) -> ClusterNodes {
    let reply = Reply::Bulk(text.into_bytes());
    parse::parse_replies(&replies(vec![(CommandId::ClusterNodes, reply)]), tables).cluster_nodes.unwrap()
}

fn open_slot() -> impl Strategy<Value = OpenSlot> {
    let direction = select(vec![SlotDirection::Migrating, SlotDirection::Importing]);
    (0..16384u16, direction, any::<[u8; 20]>()).prop_map(|(slot, direction, peer)| OpenSlot {
        slot,
        direction,
        peer: id(peer),
    })
}

proptest! {
    #![proptest_config(config(128))]

    #[test]
    fn cluster_nodes_is_parsed_as_printed(
        rows in btree_map(any::<[u8; 20]>(), (row(), any::<bool>(), any::<(u64, u64)>()), 1..8),
        mut open in vec(open_slot(), 0..4),
        chosen in any::<Index>(),
        turn in any::<Index>(),
        other in any::<Index>(),
    ) {
        open.sort_unstable();
        open.dedup();
        let rows: Vec<_> = rows
            .into_iter()
            .map(|(bytes, (row, down, times))| (NodeRow { id: id(bytes), ..row }, down, times))
            .collect();

        let myself = chosen.index(rows.len());
        let lines: Vec<String> = rows
            .iter()
            .enumerate()
            .map(|(at, (row, down, times))| {
                print_row(row, (at == myself).then_some(&open[..]), *down && at != myself, *times)
            })
            .collect();

        let mut tables = ParseCache::default();
        let read = parse_node_table(lines.concat(), &mut tables);

        let expected: Vec<_> = rows.iter().map(|(row, _, _)| row.clone()).collect();
        prop_assert_eq!(&read.table.rows, &expected);
        prop_assert_eq!(read.myself, rows[myself].0.id);
        prop_assert_eq!(&read.open_slots, &open);
        let down = rows.iter().enumerate().filter(|(at, (_, down, _))| *down && *at != myself);
        prop_assert_eq!(&read.disconnected_peers, &down.map(|(_, (row, _, _))| row.id).collect::<Vec<_>>());

        // Another node, order and time of the same topology must give the same table, shared in memory. The test skips
        // rows without flags: for others they are `noflags`, for the node itself `myself`, which no real server does.
        let mut turned = rows.clone();
        turned.rotate_left(turn.index(rows.len()));
        let other = other.index(rows.len());
        prop_assume!(!is_bare(&rows[myself].0) && !is_bare(&turned[other].0));

        let lines: String = turned
            .iter()
            .enumerate()
            .map(|(at, (row, _, _))| print_row(row, (at == other).then_some(&[]), false, (1, 2)))
            .collect();

        let again = parse_node_table(lines.clone(), &mut tables);
        prop_assert!(Arc::ptr_eq(&again.table, &read.table));
        prop_assert_eq!(parse_node_table(lines, &mut ParseCache::default()), again);
    }

    #[test]
    fn any_changed_column_changes_the_table(
        row in row(), other in row(), column in 0..10, bytes in any::<[u8; 20]>(),
    ) {
        let row = NodeRow { id: id(bytes), ..row };
        let mut changed = row.clone();
        match column {
            0 => changed.address = other.address,
            1 => changed.bus_port = other.bus_port,
            2 => changed.hostname = other.hostname,
            3 => changed.role = other.role,
            4 => changed.failure_flag = other.failure_flag,
            5 => changed.handshake = other.handshake,
            6 => changed.nofailover = other.nofailover,
            7 => changed.primary = other.primary,
            8 => changed.config_epoch = other.config_epoch,
            _ => changed.slots = other.slots,
        }

        let print = |row: &NodeRow| print_row(row, Some(&[]), false, (0, 0));
        let mut tables = ParseCache::default();
        let one = parse_node_table(print(&row), &mut tables);
        let two = parse_node_table(print(&changed), &mut tables);

        prop_assert_eq!(one.table == two.table, row == changed);
        prop_assert_eq!(&two.table.rows[..], std::slice::from_ref(&changed));
        prop_assert_eq!(one.table.slot_map_hash == two.table.slot_map_hash, row.slots == changed.slots);
    }
}
