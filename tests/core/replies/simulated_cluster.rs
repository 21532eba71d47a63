//! Tests the simulated cluster: the parsers must see exactly the changes that its methods make.

use std::collections::BTreeMap;

use common::simulated_cluster::{Cluster, Link, Server};
use rce_cluster::commands::{CommandId, QUERIED_SETTINGS};
use rce_cluster::model::cluster_nodes::{FailureFlag, NodeRow, Role, SlotDirection};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::migration::{MigrationSide, MigrationStatus};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse::{self, ParseCache};

fn parse_snapshots(cluster: &Cluster) -> BTreeMap<String, NodeSnapshot> {
    let mut tables = ParseCache::default();
    let replies = cluster.replies();
    let read = |(name, replies)| (name, parse::parse_replies(replies, &mut tables));
    let snapshots: BTreeMap<_, _> = cluster.names().into_iter().zip(&replies).map(read).collect();

    for (name, snapshot) in &snapshots {
        if let Ok(view) = &snapshot.cluster_nodes {
            assert_eq!(view.myself, cluster.id(name), "{name}");
        }
    }
    snapshots
}

fn row<'a>(cluster: &Cluster, viewer: &'a NodeSnapshot, name: &str) -> &'a NodeRow {
    viewer.cluster_nodes.as_ref().unwrap().table.row(cluster.id(name)).unwrap()
}

fn state_ok(snapshot: &NodeSnapshot) -> bool {
    snapshot.cluster_info.as_ref().unwrap().state_ok
}

#[test]
fn healthy_cluster_replies_to_everything_and_agrees() {
    for (primaries, replicas) in [(3, 1), (3, 0), (5, 3)] {
        let cluster = Cluster::healthy(primaries, replicas);

        let snapshots = parse_snapshots(&cluster);
        assert_eq!(snapshots.len(), usize::from(primaries * (1 + replicas)));

        let first = &snapshots["m1"];
        let mut owned = SlotSet::new();
        for (name, node) in &snapshots {
            node.query_result.clone().unwrap();
            let view = node.cluster_nodes.as_ref().unwrap();
            assert_eq!(view.table, first.cluster_nodes.as_ref().unwrap().table, "{name}");
            assert!(view.open_slots.is_empty(), "{name}");
            assert!(view.disconnected_peers.is_empty(), "{name}");
            assert!(state_ok(node), "{name}");

            assert_eq!(node.cluster_info.as_ref().unwrap().known_nodes, snapshots.len() as u64);
            assert_eq!(node.cluster_info.as_ref().unwrap().size, u64::from(primaries));
            assert_eq!(node.bus_links.as_ref().unwrap().inbound, snapshots.len() as u64 - 1);
            assert_eq!(node.settings.as_ref().unwrap().0.len(), QUERIED_SETTINGS.len());
            assert_eq!(node.clock_reading.as_ref().unwrap().server.0, node.queried_at.0);
            assert_eq!(node.migration_log, Err(CommandError::Unsupported));

            let replication = node.replication.as_ref().unwrap();
            let own = view.own_row().unwrap();
            assert_eq!(own.role, Some(replication.role), "{name}");
            let expected = if replication.role == Role::Primary { usize::from(replicas) } else { 0 };
            assert_eq!(replication.replicas.len(), expected, "{name}");
            assert_eq!(own.slots.is_empty(), replication.role == Role::Replica, "{name}");
            assert!(owned.intersection(&own.slots).is_empty(), "{name}");
            owned = owned.union(&own.slots);
        }

        assert_eq!(owned, SlotSet::all());
    }
}

#[test]
fn replicas_share_the_shard_and_history_of_their_primary() {
    let cluster = Cluster::healthy(2, 2);
    let snapshots = parse_snapshots(&cluster);

    let shard = |name: &str| snapshots[name].shard_id.clone().unwrap();
    let replid = |name: &str| snapshots[name].replication.clone().unwrap().replid;

    assert_eq!(shard("m1"), shard("r1_2"));
    assert_ne!(shard("m1"), shard("m2"));
    assert_eq!(replid("m2"), replid("r2_1"));
    assert_ne!(replid("m1"), replid("m2"));
}

#[test]
fn failed_processes_have_the_right_error() {
    let cluster = Cluster::healthy(3, 1)
        .kill("m1")
        .hang("m2")
        .loading("m3")
        .busy("r1")
        .refuse("r2", CommandId::ConfigGet, "NOPERM no")
        .hide("r3");

    let snapshots = parse_snapshots(&cluster);

    let kind = |name: &str| snapshots[name].query_result.clone().map_err(|error| error.kind());
    assert_eq!(kind("m1"), Err("connect"));
    assert_eq!(kind("m2"), Err("timeout"));
    assert_eq!(kind("m3"), Err("loading"));
    assert!(snapshots["m3"].is_loading());
    assert_eq!(snapshots["m3"].info.as_ref().unwrap().text("loading"), Some("1"));
    assert_eq!(kind("r1"), Err("busy"));
    assert_eq!(kind("r2"), Ok(()));
    assert!(matches!(&snapshots["r2"].settings, Err(CommandError::Failed(e)) if e.kind() == "denied"));
    assert_eq!(kind("r3"), Err("connect"));
    assert_eq!(snapshots["r2"].cluster_nodes.as_ref().unwrap().disconnected_peers, [cluster.id("m1")]);
}

#[test]
fn node_tables_differ_only_where_changed() {
    let cluster = Cluster::healthy(3, 1).seen_from("m2", "m1", FailureFlag::Pfail).claims("r1", 0..=99);

    let seen = parse_snapshots(&cluster);

    assert_eq!(row(&cluster, &seen["m2"], "m1").failure_flag, FailureFlag::Pfail);
    assert_eq!(row(&cluster, &seen["m3"], "m1").failure_flag, FailureFlag::NotFlagged);
    assert_eq!(seen["m2"].cluster_info.as_ref().unwrap().lines.text("cluster_slots_pfail"), Some("5461"));
    assert_eq!(row(&cluster, &seen["r1"], "r1").slots.to_string(), "0-99");
    assert_eq!(row(&cluster, &seen["r1"], "r1").role, Some(Role::Primary));
    assert_eq!(seen["r1"].replication.as_ref().unwrap().role, Role::Primary);
    assert_eq!(row(&cluster, &seen["m1"], "r1").role, Some(Role::Replica));

    assert_eq!(
        seen["m3"].cluster_nodes.as_ref().unwrap().table,
        seen["m1"].cluster_nodes.as_ref().unwrap().table
    );
}

#[test]
fn majority_flags_fail_and_minority_flags_pfail_in_a_partition() {
    let cluster = Cluster::healthy(3, 1).split(&["m1", "r2"]);

    let seen = parse_snapshots(&cluster);

    assert_eq!(row(&cluster, &seen["m2"], "m1").failure_flag, FailureFlag::Fail);
    assert_eq!(row(&cluster, &seen["r3"], "r2").failure_flag, FailureFlag::Fail);
    assert_eq!(row(&cluster, &seen["m1"], "m3").failure_flag, FailureFlag::Pfail);
    assert_eq!(row(&cluster, &seen["m1"], "r2").failure_flag, FailureFlag::NotFlagged);
    assert_eq!(seen["m1"].cluster_nodes.as_ref().unwrap().disconnected_peers.len(), 4);
    assert!(!state_ok(&seen["m1"]));

    let healed = parse_snapshots(&cluster.claims("r1", 0..=5460));
    assert!(healed["r1"].cluster_nodes.as_ref().unwrap().own_row().unwrap().is_voting_primary());
}

#[test]
fn separated_nodes_are_missing_in_each_others_node_table() {
    let seen = parse_snapshots(&Cluster::healthy(3, 1).strangers(&["m1"]));

    assert_eq!(seen["m1"].cluster_nodes.as_ref().unwrap().table.rows.len(), 1);
    assert_eq!(seen["m2"].cluster_nodes.as_ref().unwrap().table.rows.len(), 5);
}

#[test]
fn promoted_replica_owns_the_slots_in_all_node_tables() {
    let dead = Cluster::healthy(3, 1).kill("m1").promote("r1");
    let seen = parse_snapshots(&dead);

    let new = row(&dead, &seen["m3"], "r1");
    let old = row(&dead, &seen["m3"], "m1");
    assert_eq!(new.role, Some(Role::Primary));
    assert_eq!(new.slots.len(), 5461);
    assert_eq!(new.config_epoch, 4);
    assert_eq!(old.role, Some(Role::Primary));
    assert_eq!(old.slots.len(), 0);
    assert_eq!(old.failure_flag, FailureFlag::Fail);
    assert!(state_ok(&seen["m3"]));

    let by_request = Cluster::healthy(3, 2).promote("r1_1");
    let seen = parse_snapshots(&by_request);

    assert_eq!(row(&by_request, &seen["m3"], "m1").primary, Some(by_request.id("r1_1")));
    assert_eq!(row(&by_request, &seen["m3"], "r1_2").primary, Some(by_request.id("r1_1")));
    assert_eq!(seen["r1_1"].replication.as_ref().unwrap().replicas.len(), 2);
}

#[test]
fn migrations_are_visible_with_all_three_mechanisms() {
    let cluster = Cluster::healthy(3, 1).open_slot(100, "m1", "m2").key_count("m1", 100, 40);
    let seen = parse_snapshots(&cluster);

    let open = |name: &str| {
        let open = &seen[name].cluster_nodes.as_ref().unwrap().open_slots;
        open.iter().map(|o| (o.slot, o.direction, o.peer)).collect::<Vec<_>>()
    };

    assert_eq!(open("m1"), [(100, SlotDirection::Migrating, cluster.id("m2"))]);
    assert_eq!(open("m2"), [(100, SlotDirection::Importing, cluster.id("m1"))]);
    assert_eq!(seen["m1"].slot_key_counts, [(100, 40)]);

    for (server, running, done) in
        [(Server::Valkey9, "snapshotting", "success"), (Server::Redis84, "send-bulk-and-stream", "completed")]
    {
        for (state, progress) in [(running, MigrationStatus::Running), (done, MigrationStatus::Succeeded)] {
            let cluster = Cluster::healthy(3, 1).server(server).atomic("m1", "m2", 0..=199, state);
            let seen = parse_snapshots(&cluster);

            let [out] = &seen["m1"].migration_log.as_ref().unwrap()[..] else { panic!("one entry") };
            let [into] = &seen["m2"].migration_log.as_ref().unwrap()[..] else { panic!("one entry") };
            assert_eq!(out.side, MigrationSide::Source);
            assert_eq!(into.side, MigrationSide::Target);
            assert_eq!(out.name, into.name);
            assert_eq!(out.status, progress);
            assert_eq!(out.source, Some(cluster.id("m1")));
            assert_eq!(out.target, Some(cluster.id("m2")));
            assert_eq!(out.slots.to_string(), "0-199");
            assert_eq!(out.is_open(), progress == MigrationStatus::Running);
            assert_eq!(seen["m3"].migration_log, Ok(Vec::new()));
        }
    }
}

#[test]
fn changed_values_occur_once_and_unmodified() {
    let cluster = Cluster::healthy(3, 1)
        .info("m1", "used_memory", "5")
        .info("m1", "brand_new_field", "7")
        .cluster_info("m1", "cluster_stats_messages_fail_sent", "9")
        .setting("m1", "maxmemory", "123")
        .offset("m1", 500)
        .offset("r1", 480)
        .link("r2", Link::Down { seconds: 77 })
        .link("r3", Link::Syncing)
        .epoch("m2", 9)
        .unassign(0..=100)
        .assign("m2", 200..=300)
        .hostname("m3", "c.example");

    let seen = parse_snapshots(&cluster);

    let info = seen["m1"].info.as_ref().unwrap();
    assert_eq!(info.text("used_memory"), Some("5"));
    assert_eq!(info.text("brand_new_field"), Some("7"));

    let mut keys: Vec<_> = info.iter().map(|(key, _)| key).collect();
    let all = keys.len();
    keys.sort_unstable();
    keys.dedup();
    assert_eq!(keys.len(), all, "a key occurs twice");
    assert!(all > 180, "{all} lines");

    let cluster_info = seen["m1"].cluster_info.as_ref().unwrap();
    assert!(cluster_info.bus_messages().any(|(kind, _, count)| kind == "fail" && count == 9));
    assert_eq!(seen["m1"].settings.as_ref().unwrap().get("maxmemory"), Some("123"));

    let replication = |name: &str| seen[name].replication.clone().unwrap();
    assert_eq!(replication("m1").replicas[0].acked_offset, 480);
    assert_eq!(replication("m1").offset, Some(500));
    assert_eq!(replication("r1").offset, Some(480));
    assert_eq!(replication("r2").link.unwrap().down_seconds, Some(77));
    assert!(replication("r3").link.unwrap().sync_in_progress);
    assert!(replication("m2").replicas.is_empty());

    assert_eq!(row(&cluster, &seen["r1"], "m2").config_epoch, 9);
    assert_eq!(row(&cluster, &seen["r1"], "m1").slots.to_string(), "101-199 301-5460");
    assert_eq!(row(&cluster, &seen["r1"], "m2").slots.to_string(), "200-300 5461-10921");
    assert_eq!(row(&cluster, &seen["r1"], "m3").hostname.as_deref(), Some("c.example"));
    assert!(!state_ok(&seen["r1"]));
}

#[test]
fn renaming_changes_only_ids_and_addresses() {
    let one = Cluster::healthy(3, 1).claims("r1", 0..=9);
    let other = one.clone().renamed(7);

    assert_ne!(one.id("m1"), other.id("m1"));
    assert_ne!(one.address("m1"), other.address("m1"));

    let before = parse_snapshots(&one);
    let after = parse_snapshots(&other);
    for name in one.names() {
        assert_eq!(row(&one, &before["r1"], &name).slots, row(&other, &after["r1"], &name).slots);
        assert_eq!(row(&other, &after["r1"], &name).address, Some(other.address(&name)));
    }
}
