//! Scenarios in which slots have no live owner.

use super::client_view::KEYS_OF_OTHER_SHARDS;
use super::faults::{in_memory, primaries, without_failover};
use super::servers::{REDIS_7_0, REDIS_8_6, VALKEY_9, play_on};
use super::stage::{Stage, watch};
use super::{Outcome, Scenario};
use crate::campaign::bus::BusRelays;
use crate::common::real_servers::{Standalone, set};

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("slots_uncovered replica_has_the_keys", |name| {
        let stage = Stage::new(name, in_memory());
        stage.disable_election();
        stage.cluster.kill(&stage.primary);
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered replica_gets_no_votes", |name| {
        let mut stage = Stage::new(name, in_memory());
        let bus = BusRelays::start(&stage.cluster);
        bus.isolate(&[&stage.replica]);
        stage.cluster.kill(&stage.primary);

        stage.follow_up_to("reconnect");
        bus.reconnect();
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered replica_has_old_keys", |name| {
        let shape = in_memory().conf("cluster-replica-validity-factor 1").conf("repl-ping-replica-period 1");
        let stage = Stage::new(name, shape);
        set_saves_of_replicas(&stage, "3600 1");
        stage.break_link();
        std::thread::sleep(std::time::Duration::from_secs(65));
        stage.cluster.kill(&stage.primary);

        promote_saving_replica(stage)
    }),
    Scenario("slots_uncovered indirect_replica_has_the_keys", |name| {
        play_on(&[REDIS_7_0])?;
        let mut stage = Stage::new(name, in_memory());
        let added = stage.add_indirect_replica();
        stage.cluster.kill(&stage.replica);
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&added, "CLUSTER INFO", "cluster_state:fail");

        stage.let_failed_nodes_rejoin();
        // The old replica can go on following the old primary, which has become a replica itself.
        if stage.cluster.myself(&stage.replica)[3] == stage.id(&stage.primary) {
            stage.continue_with("replica_orphaned another_node_owns_the_slots");
        }
        stage.finish()
    }),
    Scenario("slots_uncovered owner_has_the_keys", |name| {
        let mut stage = Stage::new(name, primaries());
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");

        stage.follow_up_to("start");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:ok");
        stage.follow_until("Start");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_slots_ok:16384");
        stage.follow_all();

        assert_eq!(stage.setting(&stage.node(1), "cluster-require-full-coverage"), "yes");
        stage.finish()
    }),
    Scenario("slots_uncovered only_a_backup_has_the_keys", |name| {
        let mut stage = Stage::new(name, primaries().conf("appendonly no"));
        let copy = tempfile::tempdir().expect("a directory");
        let file = copy.path().join("dump.rdb");
        stage.cluster.cli(&stage.primary, &["--rdb", file.to_str().expect("UTF-8")]);
        let backup = Standalone::with_copy_of(copy.path());
        stage.fill_in_servers("BACKUP", std::slice::from_ref(&backup.address));

        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");

        stage.follow_up_to("start");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:ok");
        stage.follow_until("Start");
        for node in stage.cluster.nodes() {
            stage.await_reply(node, "CLUSTER INFO", "cluster_slots_ok:16384");
        }
        stage.await_reply(&stage.primary, "CLUSTER INFO", "cluster_state:ok");

        // `check` cannot know that the primary has saved nothing, so it names no backup.
        if super::IS_FRESH.get() {
            stage.keys = KEYS_OF_OTHER_SHARDS;
        } else {
            stage.decide_to_restore();
        }
        stage.follow_all();

        assert_eq!(stage.setting(&stage.node(1), "cluster-require-full-coverage"), "yes");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_does_not_reply", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.cluster.stop(&stage.primary);
        stage.follow_all();
        assert!(stage.send(&stage.primary, "ROLE").starts_with("master"), "a failover without need");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_is_cut_off", |name| {
        let mut stage = Stage::new(name, primaries());
        let bus = BusRelays::start(&stage.cluster);
        bus.isolate(&[&stage.primary]);

        stage.follow_up_to("reconnect");
        bus.reconnect();
        stage.finish()
    }),
    Scenario("slots_uncovered owner_runs_a_script", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.block_by_script(&stage.primary, "");
        stage.failing_step = Some("Promote");

        stage.follow_all();

        assert!(stage.send(&stage.primary, "ROLE").starts_with("master"), "a failover without need");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_runs_a_script", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.block_by_script(&stage.primary, "redis.call('SET', KEYS[1], 1)");

        stage.expected_errors = &["UNKILLABLE"];
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered owner_was_forgotten", |name| {
        let stage = Stage::new(name, primaries());
        stage.forget(&stage.id(&stage.primary));
        stage.finish()
    }),
    Scenario("slots_uncovered former_owner_has_the_keys", |name| {
        play_on(&[REDIS_7_0, VALKEY_9])?;
        let stage = Stage::new(name, primaries());
        stage.unassign_slot("0");
        stage.finish()
    }),
    Scenario("slots_uncovered servers_hide_their_keys", |name| {
        play_on(&[REDIS_8_6])?;
        let mut stage = Stage::new(name, primaries());
        stage.unassign_slot("0");

        stage.read_finding();
        let listed = stage.send(&stage.primary, "KEYS *").lines().count();
        let counted: usize = stage.send(&stage.primary, "DBSIZE").parse().expect("a number");
        assert!(counted > listed);
        stage.finish()
    }),
    Scenario("slots_uncovered servers_hide_their_keys", |name| {
        play_on(&[REDIS_8_6])?;
        let mut stage = Stage::new(name, primaries());
        stage.unassign_slot("0");

        // This exporter has not seen the former owner.
        stage.exporter = watch(stage.cluster.nodes(), "", "");
        stage.finish()
    }),
    Scenario("slots_uncovered no_node_has_keys", |name| {
        play_on(&[REDIS_7_0, VALKEY_9])?;
        let stage = Stage::new(name, in_memory());
        stage.unassign_slot("1");
        stage.finish()
    }),
    Scenario("slots_uncovered replica_of_a_replica_has_the_keys", |name| {
        // Redis 8.6.3 hangs in an endless loop when two nodes are replicas of each other.
        play_on(&[REDIS_7_0, VALKEY_9])?;
        let stage = Stage::new(name, in_memory().conf("appendonly yes"));
        let own = stage.id(&stage.primary);
        let other = stage.id(&stage.replica);

        stage.cluster.kill(&stage.primary);
        stage.cluster.kill(&stage.replica);
        for node in [&stage.primary, &stage.replica] {
            stage.edit_node_table(node, &format!("{own} {}", stage.primary), |line| {
                line.replace("master - ", &format!("slave {other} ")).replace(" 0-5460", "")
            });
            stage.cluster.start(node);
        }

        stage.finish()
    }),
    Scenario("quorum_lost", |name| {
        let stage = Stage::new(name, in_memory());
        stage.cluster.kill(&stage.primary);
        stage.cluster.kill(&stage.node(1));
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered silent_replica_may_have_the_keys", |name| {
        let stage = Stage::new(name, in_memory());
        set_saves_of_replicas(&stage, "3600 1");
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");

        promote_saving_replica(stage)
    }),
    Scenario("slots_uncovered owner_has_the_keys", |name| {
        let mut stage = Stage::new(name, in_memory().conf("save 3600 1"));
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);
        stage.change(&stage.primary, "SET {06S}late 1");
        stage.change(&stage.primary, "SAVE");
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");

        stage.follow_until("Start");
        stage.await_reply(&stage.primary, "CLUSTER INFO", "cluster_state:ok");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_slots_ok:16384");
        stage.follow_all();
        assert_eq!(stage.send(&stage.primary, "GET {06S}late"), "1");
        stage.finish()
    }),
    Scenario("slots_uncovered replica_has_old_keys", |name| {
        let mut stage = Stage::new(name, in_memory().conf("save 3600 1"));
        stage.disable_election();
        stage.change(&stage.primary, "SAVE");
        stage.change(&stage.primary, "SET {06S}late 1");
        stage.await_reply(&stage.replica, "KEYS *late", "late");
        stage.break_link();
        // The replica must have lost its link clearly before the failure.
        std::thread::sleep(std::time::Duration::from_secs(15));
        stage.cluster.kill(&stage.primary);

        stage.follow_until("Promote");
        assert_eq!(stage.send(&stage.replica, "GET {06S}late"), "1");
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered owner_has_the_keys", |name| {
        let mut stage = Stage::new(name, in_memory().conf("save 3600 1"));
        stage.change(&stage.primary, "SAVE");
        stage.change(&stage.primary, "SET {06S}late 1");
        stage.await_reply(&stage.replica, "KEYS *late", "late");
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");

        // The person finds that the file of the replica is newer.
        stage.follow_until("Decide which copy is newer");
        stage.cluster.start(&stage.replica);
        let promotion = format!("promote {} --replaces {}", stage.replica, stage.primary);
        stage.run(&format!("redis-cluster-exporter repair {promotion} --yes"));

        stage.follow_all();
        assert_eq!(stage.send(&stage.replica, "GET {06S}late"), "1");
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered former_owner_has_the_keys", |name| {
        play_on(&[REDIS_7_0, VALKEY_9])?;
        let mut stage = Stage::new(name, in_memory().conf("appendonly yes"));
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.replica, "ROLE", "master");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_slots_ok:16384");
        stage.exporter.fresh();
        for node in stage.cluster.nodes().iter().filter(|node| **node != stage.primary) {
            stage.await_reply(node, "CLUSTER INFO", "cluster_slots_ok:16384");
            stage.change(node, "CLUSTER DELSLOTS 0");
        }

        stage.let_failed_nodes_rejoin();
        stage.finish_with_takeover()
    }),
    Scenario("slots_uncovered replica_has_an_outdated_epoch", |name| {
        // Newer servers tell the replica the epoch when they deny their votes.
        play_on(&[REDIS_7_0])?;
        let stage = Stage::new(name, in_memory().conf("cluster-replica-validity-factor 0"));
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);

        // A node that has the highest epoch takes no new one.
        let other = stage.send(&stage.node(1), "CLUSTER BUMPEPOCH");
        let highest = other.split(' ').next_back().expect("an epoch");
        stage.await_reply(&stage.primary, "CLUSTER NODES", &format!(" {highest} connected 5461-"));
        let bumped = stage.send(&stage.primary, "CLUSTER BUMPEPOCH");
        let epoch = bumped.strip_prefix("BUMPED ").expect("a new epoch");
        for voter in [stage.node(1), stage.node(2)] {
            stage.await_reply(&voter, "CLUSTER NODES", &format!(" {epoch} connected 0-5460"));
        }

        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");
        stage.cluster.start(&stage.replica);
        set_saves_of_replicas(&stage, "3600 1");

        stage.await_reply(&stage.replica, "CLUSTER INFO", "cluster_slots_fail:5461");
        std::thread::sleep(std::time::Duration::from_secs(15));
        assert!(stage.send(&stage.replica, "ROLE").starts_with("slave"), "the replica was elected");

        promote_saving_replica(stage)
    }),
    Scenario("slots_uncovered slots_were_left_behind", |name| {
        let mut stage = Stage::new(name, in_memory());
        let dead = stage.id(&stage.primary);
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.replica, "ROLE", "master");
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_slots_ok:16384");
        stage.exporter.fresh();

        // Giving the slot back to the dead primary stands in for a race. The slot has no keys.
        for node in [stage.replica.clone(), stage.node(1), stage.node(2)] {
            stage.change(&node, &format!("CLUSTER SETSLOT 1 NODE {dead}"));
        }

        stage.follow_up_to("start");
        // Without shard ids, `check` cannot know the former replica. The owner then keeps its slot, and is a shard of its own.
        if super::IS_FRESH.get() {
            stage.remaining_checks = &["replicas_missing"];
        } else {
            stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_slots_ok:16384");
        }
        stage.finish()
    }),
];

/// Sets `save` on all replicas, and waits until the exporter has read the settings again.
fn set_saves_of_replicas(stage: &Stage, save_points: &str) {
    for shard in 0..3 {
        set(&stage.cluster, stage.cluster.replica(shard), "save", save_points);
    }
    std::thread::sleep(std::time::Duration::from_secs(3));
    stage.exporter.fresh();
}

/// Only the replicas write files, so the first one must take over although it may lack writes.
fn promote_saving_replica(mut stage: Stage) -> Outcome {
    stage.follow_all();
    set_saves_of_replicas(&stage, "");
    stage.finish_with_takeover()
}
