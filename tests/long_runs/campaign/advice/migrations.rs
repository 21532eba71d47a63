//! Scenarios in which slots do not move, or have moved without their keys.

use std::net::TcpListener;

use super::client_view::KEYS_OF_OTHER_SHARDS;
use super::faults::{in_memory, primaries};
use super::servers::{REDIS_7_0, REDIS_8_6, VALKEY_9, play_on};
use super::stage::{Stage, watch};
use super::{Outcome, Scenario};
use crate::campaign::load::write_bytes;
use crate::common::real_servers::Shape;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("migration_stalled slots_left_open", |name| {
        let stage = Stage::new(name, primaries());
        let target = stage.node(1);
        stage.change(&target, &format!("CLUSTER SETSLOT 0 IMPORTING {}", stage.id(&stage.primary)));
        stage.finish()
    }),
    Scenario("migration_stalled slots_left_open", |name| {
        let stage = Stage::new(name, primaries());
        stage.change(&stage.primary, &format!("CLUSTER SETSLOT 0 MIGRATING {}", stage.id(&stage.node(1))));
        stage.finish()
    }),
    Scenario("migration_stalled slots_left_open", close_slot_with_doubled_key),
    Scenario("migration_stalled migrate_timed_out", |name| {
        let stage = open_slot(name, in_memory());

        stage.change(&stage.node(1), "CLIENT PAUSE 1500 WRITE");
        fail_to_migrate(&stage, &stage.node(1), "IOERR");
        finish_migration(stage)
    }),
    Scenario("migration_stalled migrate_cannot_connect", |name| {
        let stage = open_slot(name, in_memory());

        // The port of a listener that is closed again.
        let closed = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a port");
        fail_to_migrate(&stage, &closed.to_string(), "IOERR");
        finish_migration(stage)
    }),
    Scenario("migration_stalled target_is_full", |name| {
        let stage = open_slot(name, in_memory());

        stage.send(&stage.node(1), "SETRANGE {c}large 12000000 x");
        stage.change(&stage.node(1), "CONFIG SET maxmemory 10mb");
        fail_to_migrate(&stage, &stage.node(1), "OOM");
        finish_migration(stage)
    }),
    Scenario("migration_stalled migrate_is_denied", |name| {
        let mut stage = open_slot(name, in_memory());
        stage.change(&stage.node(1), "ACL SETUSER default -restore-asking");
        fail_to_migrate(&stage, &stage.node(1), "NOPERM");
        stage.fill_in(" 'USER name' ", " default ");
        finish_migration(stage)
    }),
    Scenario("migration_stalled target_refuses_keys", |name| {
        let mut stage = open_slot(name, in_memory());
        stage.change(&stage.node(1), "CONFIG SET min-replicas-to-write 2");
        fail_to_migrate(&stage, &stage.node(1), "NOREPLICAS");
        stage.change(&stage.node(1), "CONFIG SET min-replicas-to-write 0");

        stage.follow_until("Let ");
        finish_migration(stage)
    }),
    Scenario("migration_stalled migrate_cannot_log_in", |name| {
        let stage = open_slot(name, in_memory().password("secret"));
        fail_to_migrate(&stage, &stage.node(1), "NOAUTH");
        finish_migration(stage)
    }),
    Scenario("migration_stalled nothing_moves_the_slots", |name| {
        let stage = Stage::new(name, in_memory());
        let source = stage.id(&stage.node(1));
        stage.cluster.kill(&stage.replica);
        stage.edit_node_table(&stage.replica, "myself", |line| format!("{line} [0-<-{source}]"));
        stage.cluster.start(&stage.replica);

        stage.finish()
    }),
    Scenario("migration_stalled atomic_migration_stopped", |name| {
        play_on(&[VALKEY_9])?;
        let shape = primaries()
            .conf("user repl on >secret ~* &* +@all -select")
            .conf("masteruser repl")
            .conf("masterauth secret");
        let mut stage = Stage::new(name, shape);
        start_atomic_migration(&stage);
        stage.fill_in(" 'USER name' ", " repl ");

        stage.follow_all();
        stage.await_reply(&stage.primary, "GET {06S}", "MOVED");
        stage.finish()
    }),
    Scenario("migration_stalled atomic_migration_stopped", |name| {
        play_on(&[REDIS_8_6, VALKEY_9])?;
        let shape = primaries().conf("rdb-key-save-delay 50000");
        let mut stage = Stage::with_config(name, shape, "limits: {migration_silent_seconds: 3s}");
        write_bytes(&stage.primary, 1_000_000, 100);
        start_atomic_migration(&stage);
        stage.exporter.fresh();
        stage.restart(&stage.node(1));

        stage.follow_all();
        stage.await_reply(&stage.primary, "GET {06S}", "MOVED");
        stage.finish()
    }),
    Scenario("migration_unsafe", |name| {
        play_on(&[VALKEY_9, REDIS_8_6])?;
        let shape = primaries().conf("maxmemory 100mb").conf("rdb-key-save-delay 100000");
        let stage = Stage::with_config(name, shape, "limits: {migration_incoming_ratio: 0.000001}");
        write_bytes(&stage.primary, 10_000_000, 1000);
        start_atomic_migration(&stage);

        stage.finish()
    }),
    Scenario("orphaned_keys no_node_owns_the_slots", |name| {
        play_on(&[REDIS_7_0, VALKEY_9])?;
        let stage = Stage::new(name, primaries());
        stage.unassign_slot("0");
        stage.finish()
    }),
    Scenario("orphaned_keys another_node_owns_the_slots", |name| {
        play_on(&[REDIS_7_0, VALKEY_9])?;
        move_slot_without_keys(name)
    }),
    Scenario("orphaned_keys server_hides_the_keys", |name| {
        play_on(&[REDIS_8_6])?;
        move_slot_without_keys(name)
    }),
    Scenario("orphaned_keys keys_from_a_file", load_keys_of_another_primary),
    Scenario("migration_stalled keys_from_a_file", load_keys_of_another_primary),
    Scenario("orphaned_keys replica_keeps_lost_keys", take_slot_by_force),
    Scenario("orphaned_keys node_has_become_a_replica", demote_node_with_orphans),
    Scenario("orphaned_keys keys_of_a_former_shard", elect_replica_before_its_first_sync),
    Scenario("commands_refused import_hides_the_owner", fail_source),
    Scenario("slot_maps_disagree import_hides_the_owner", fail_source),
];

/// Slot 0 has a key, and is open from the first primary to the second one.
fn open_slot(name: &'static str, shape: Shape) -> Stage {
    let limits =
        "limits: {migration_slow_seconds: 2s, migration_stalled_seconds: 4s, migration_idle_seconds: 4s}";
    let password = if name.ends_with("log_in") { ", password: secret" } else { "" };
    let stage = Stage::with_config(name, shape, &format!("{limits}{password}"));

    stage.change(&stage.primary, "SET {06S}moved value");
    stage.change(&stage.node(1), &format!("CLUSTER SETSLOT 0 IMPORTING {}", stage.id(&stage.primary)));
    stage.change(&stage.primary, &format!("CLUSTER SETSLOT 0 MIGRATING {}", stage.id(&stage.node(1))));
    stage
}

fn fail_to_migrate(stage: &Stage, address: &str, error: &str) {
    let reply =
        stage.send(&stage.primary, &format!("MIGRATE {} {{06S}}moved 0 300", address.replace(':', " ")));
    assert!(reply.contains(error), "{reply}");
}

fn finish_migration(mut stage: Stage) -> Outcome {
    stage.follow_all();
    assert_eq!(stage.send(&stage.node(1), "GET {06S}moved"), "value");
    stage.finish()
}

/// A key is on both nodes, as after a `MIGRATE` that has timed out. The target has more keys of the slot, and an outdated value.
fn close_slot_with_doubled_key(name: &'static str) -> Outcome {
    let has_databases = super::super::version().starts_with("Valkey 9");
    let shape = if has_databases { in_memory().conf("cluster-databases 4") } else { in_memory() };
    let mut stage = Stage::new(name, shape);
    let owner = stage.node(0);
    let target = stage.node(1);
    let address = target.replace(':', " ");

    stage.change(&target, &format!("CLUSTER SETSLOT 0 IMPORTING {}", stage.id(&owner)));
    for key in ["doubled", "a", "b", "c"] {
        stage.change(&owner, &format!("SET {{06S}}{key} old"));
        let copy = if key == "doubled" { " COPY" } else { "" };
        stage.change(&owner, &format!("MIGRATE {address} {{06S}}{key} 0 5000{copy}"));
    }
    stage.change(&owner, "SET {06S}doubled new");

    let odd_key = "{06S} \"it's\"\n$(x) \\ ü";
    stage.cluster.cli(&owner, &["SET", odd_key, "odd"]);
    if has_databases {
        stage.change(&owner, "-n 2 SET {06S}doubled second");
    }

    stage.follow_all();

    assert_eq!(stage.send(&target, "MGET {06S}doubled {06S}a"), "new\nold");
    assert_eq!(stage.cluster.cli(&target, &["GET", odd_key]), "odd");
    if has_databases {
        assert_eq!(stage.send(&target, "-n 2 GET {06S}doubled"), "second");
    }
    stage.finish()
}

/// The source fails over after a key has moved. The first list brings it back, and the second one closes the slot.
fn fail_source(name: &'static str) -> Outcome {
    play_on(&[REDIS_7_0, REDIS_8_6])?;
    let mut stage = open_slot(name, in_memory());
    let target = stage.node(1);
    stage.change(&stage.primary, &format!("MIGRATE {} {{06S}}moved 0 5000", target.replace(':', " ")));
    stage.send(&stage.primary, "WAIT 1 1000");
    stage.cluster.kill(&stage.primary);
    stage.await_reply(&stage.replica, "ROLE", "master");

    stage.follow_all();
    assert!(stage.is_running(&stage.primary), "the source is still down");

    stage.continue_with(name);
    stage.follow_all();
    assert_eq!(stage.send(&target, "GET {06S}moved"), "value");
    stage.finish()
}

/// Another primary takes slot 0. Its former owner deletes the keys, and the replica keeps them.
fn take_slot_by_force(name: &'static str) -> Outcome {
    play_on(&[REDIS_7_0])?;
    let mut stage = Stage::new(name, in_memory());
    let owner = stage.node(1);
    stage.change(&stage.primary, "SET {06S}kept value");
    stage.await_reply(&stage.replica, "KEYS {06S}kept", "kept");

    stage.change(&owner, &format!("CLUSTER SETSLOT 0 IMPORTING {}", stage.id(&stage.primary)));
    stage.change(&owner, &format!("CLUSTER SETSLOT 0 NODE {}", stage.id(&owner)));
    stage.await_reply(&stage.primary, "GET {06S}kept", "MOVED");
    stage.exporter.fresh();
    assert_eq!(stage.send(&stage.replica, "KEYS {06S}kept"), "{06S}kept");

    stage.decide_to_restore();
    assert_eq!(stage.send(&owner, "GET {06S}kept"), "value");
    stage.finish()
}

/// The first primary keeps a key of a slot that has got another owner. It then hands its shard over, and gets no link.
fn demote_node_with_orphans(name: &'static str) -> Outcome {
    play_on(&[REDIS_7_0])?;
    let mut stage = Stage::new(name, in_memory());
    let owner = stage.node(1);
    stage.change(&stage.primary, "SET {06S}kept value");
    stage.unassign_slot("0");
    stage.change(&owner, "CLUSTER ADDSLOTS 0");
    stage.await_reply(&stage.primary, "GET {06S}kept", "MOVED");
    stage.exporter = watch(stage.cluster.nodes(), "", "sweep_interval: 3s");
    stage.wait_for("orphaned keys", || stage.has_summary("it neither owns nor imports"));

    stage.change(&stage.primary, "CONFIG SET masterauth wrong");
    stage.change(&stage.replica, "CLUSTER FAILOVER");
    stage.follow_all();

    stage.cluster.cli(&stage.primary, &["CONFIG", "SET", "masterauth", ""]);
    stage.continue_with("orphaned_keys another_node_owns_the_slots");
    stage.decide_to_restore();
    assert_eq!(stage.send(&owner, "GET {06S}kept"), "value");
    stage.finish()
}

/// The replica of the second shard moves to the first one, and takes it over before it has copied it.
fn elect_replica_before_its_first_sync(name: &'static str) -> Outcome {
    play_on(&[REDIS_7_0])?;
    let mut stage = Stage::new(name, in_memory());
    let moved = stage.cluster.replica(1).to_owned();
    stage.exporter = watch(stage.cluster.nodes(), "", "sweep_interval: 3s");
    stage.exporter.fresh();

    stage.change(&moved, "CONFIG SET masterauth wrong");
    stage.change(&moved, &format!("CLUSTER REPLICATE {}", stage.id(&stage.primary)));
    stage.exporter.fresh();
    stage.change(&moved, "CLUSTER FAILOVER TAKEOVER");
    stage.cluster.cli(&moved, &["CONFIG", "SET", "masterauth", ""]);

    // The steps only save the keys. The first shard has lost its own keys, and the second one its replica.
    stage.keys = KEYS_OF_OTHER_SHARDS;
    stage.remaining_checks = &["orphaned_keys", "data_lost", "replicas_missing"];
    stage.finish()
}

fn is_valkey_9(stage: &Stage) -> bool {
    !stage.send(&stage.primary, "CLUSTER GETSLOTMIGRATIONS").starts_with("ERR")
}

/// Starts to move slot 0 to the second primary.
fn start_atomic_migration(stage: &Stage) {
    let target = stage.node(1);
    if is_valkey_9(stage) {
        let command = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE {}", stage.id(&target));
        stage.change(&stage.primary, &command);
    } else {
        let reply = stage.send(&target, "CLUSTER MIGRATION IMPORT 0 0");
        assert!(!reply.starts_with("ERR"), "{reply}");
    }
}

/// The first primary restarts with a key that its new owner does not have.
fn load_keys_of_another_primary(name: &'static str) -> Outcome {
    play_on(&[REDIS_7_0])?;
    let mut stage = Stage::new(name, primaries());
    let owner = stage.node(1);
    stage.change(&stage.primary, "SET {06S}deleted old");
    stage.unassign_slot("0");
    stage.change(&owner, "CLUSTER ADDSLOTS 0");
    stage.await_reply(&stage.primary, "GET {06S}", "MOVED");

    stage.restart(&stage.primary);
    stage.await_reply(&stage.primary, "CLUSTER INFO", "cluster_state:ok");
    assert!(stage.send(&stage.primary, "CLUSTER NODES").contains("[0-<-"), "the slot is not importing");
    if name.starts_with("orphaned_keys") {
        stage.change(&stage.primary, "CLUSTER SETSLOT 0 STABLE");
    }
    stage.exporter = watch(stage.cluster.nodes(), "", "sweep_interval: 3s");

    stage.follow_up_to_decision();
    stage.await_reply(&owner, "CLUSTER INFO", "cluster_state:ok");
    assert_eq!(stage.send(&owner, "EXISTS {06S}deleted"), "0");

    stage.decide_to_restore();
    stage.finish()
}

/// Slot 0 gets another owner, where a client then writes one of its keys again.
fn move_slot_without_keys(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, primaries());
    let owner = stage.node(1);
    stage.change(&stage.primary, "SET {06S} old");
    stage.unassign_slot("0");
    stage.change(&owner, "CLUSTER ADDSLOTS 0");
    stage.await_reply(&owner, "SET {06S} new", "OK");
    stage.exporter = watch(stage.cluster.nodes(), "", "sweep_interval: 3s");

    stage.decide_to_restore();
    assert_eq!(stage.send(&owner, "GET {06S}"), "new");
    stage.finish()
}
