//! Scenarios in which keys exist in one place only.

use super::client_view::KEYS_OF_OTHER_SHARDS;
use super::faults::{in_memory, without_failover};
use super::stage::{Stage, watch};
use super::{Outcome, Scenario};
use crate::campaign::bus::BusRelays;
use crate::campaign::load::write_bytes;
use crate::common::real_servers::Cluster;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("data_lost replica_has_the_keys", |name| {
        let stage = Stage::new(name, without_failover());
        add_keys(&stage);
        stage.break_link();
        stage.restart(&stage.primary);

        restore_from_unlinked_replica(stage)
    }),
    Scenario("data_lost silent_replica_may_have_the_keys", |name| {
        let mut stage = empty_primary_of_stopped_replica(name);
        stage.check_without_history = Some("node_failed");
        restore_from_stopped_replica(stage)
    }),
    Scenario("node_failed primary_may_have_lost_its_keys", |name| {
        let mut stage = empty_primary_of_stopped_replica(name);
        stage.exporter = watch(stage.cluster.nodes(), "", "");
        restore_from_stopped_replica(stage)
    }),
    Scenario("data_lost only_files_have_the_keys", |name| {
        let mut stage = Stage::new(name, without_failover().conf("save 3600 1"));
        add_keys(&stage);
        stage.change(&stage.primary, "SAVE");
        // The server ignores its RDB file after a restart with this setting.
        let conf = stage.cluster.file(&stage.primary, "conf");
        let text = std::fs::read_to_string(&conf).expect("conf") + "appendonly yes\n";
        std::fs::write(&conf, text).expect("conf");
        stage.restart(&stage.primary);

        stage.follow_up_to("copy_data_directory");
        let _backup = stage.start_backup(&stage.node(0));
        stage.decide_to_restore();
        stage.continue_with("config_drift");

        assert_eq!(stage.setting(&stage.primary, "save"), "3600 1");
        stage.finish()
    }),
    Scenario("config_drift automatic_saves_left_off", |name| {
        let shape = without_failover().conf("save 3600 1");
        let mut stage = Stage::with_config(name, shape, "limits: {flush_recent_seconds: 15s}");
        add_keys(&stage);
        stage.change(&stage.primary, "FLUSHALL");
        stage.exporter.fresh();
        stage.cluster.cli(&stage.primary, &["CONFIG", "SET", "save", ""]);

        stage.keys = KEYS_OF_OTHER_SHARDS;
        stage.follow_all();
        assert_eq!(stage.setting(&stage.primary, "save"), "3600 1");
        stage.finish()
    }),
    Scenario("data_lost slots_were_given_away", |name| {
        let mut stage = Stage::new(name, Cluster::of(3, 0).node_timeout_ms(3000));
        add_keys(&stage);
        stage.change(&stage.primary, "SAVE");
        stage.cluster.kill(&stage.primary);
        let heir = stage.node(1);
        stage.await_reply(&heir, "CLUSTER INFO", "cluster_state:fail");
        stage.exporter.fresh();
        stage.change(&heir, "CLUSTER DELSLOTSRANGE 0 5460");
        stage.change(&heir, "CLUSTER ADDSLOTSRANGE 0 5460");

        stage.check_without_history = Some("node_failed");
        let _backup = stage.start_backup(&stage.node(0));
        stage.decide_to_restore();
        // The former owner becomes the first replica of a cluster without any.
        stage.remaining_checks = &["replicas_missing"];
        stage.finish()
    }),
    Scenario("data_lost slots_were_given_away", |name| {
        let mut stage = Stage::new(name, Cluster::of(3, 0));
        add_keys(&stage);
        stage.change(&stage.primary, "SAVE");
        await_key_counts(&stage);
        let heir = stage.node(2);
        stage.change(&heir, &format!("CLUSTER SETSLOT 0 NODE {}", stage.id(&heir)));

        stage.follow_up_to("copy_data_directory");
        let _backup = stage.start_backup(&stage.node(0));
        stage.decide_to_restore();
        stage.finish()
    }),
    Scenario("replica_link_down primary_is_empty", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.break_link();
        stage.restart(&stage.primary);
        stage.exporter = watch(stage.cluster.nodes(), "", "");
        restore_from_unlinked_replica(stage)
    }),
    Scenario("split_brain losing_side_has_keys", |name| {
        let mut stage = Stage::new(name, in_memory());
        let bus = split_first_shard(&stage);
        stage.change(&stage.primary, "SET {06S}late 1");

        stage.follow_up_to("reconnect");
        stage.change(&stage.primary, "SET {06S}after-the-save 2");
        bus.reconnect();
        stage.follow_up_to_decision();
        await_demotion(&stage);

        assert_eq!(stage.send(&stage.replica, "EXISTS {06S}late"), "0");
        stage.decide_to_restore();
        assert_eq!(stage.send(&stage.replica, "MGET {06S}late {06S}after-the-save"), "1\n2");
        stage.finish()
    }),
    Scenario("split_brain losing_side_has_no_keys", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.change(&stage.primary, "FLUSHALL");
        stage.remaining_checks = &["keys_flushed"];
        stage.keys = KEYS_OF_OTHER_SHARDS;
        let bus = split_first_shard(&stage);

        stage.follow_up_to("reconnect");
        bus.reconnect();
        stage.follow_all();
        await_demotion(&stage);
        stage.finish()
    }),
];

/// Cuts off the first primary, which still takes writes when its replica has taken over.
fn split_first_shard(stage: &Stage) -> BusRelays {
    let bus = BusRelays::start(&stage.cluster);
    stage.change(&stage.primary, "CONFIG SET cluster-node-timeout 60000");
    bus.isolate(&[&stage.primary]);
    stage.await_reply(&stage.replica, "ROLE", "master");
    bus
}

/// Waits until the loser of the split brain is a replica, and gives it the node timeout of its peers again.
fn await_demotion(stage: &Stage) {
    stage.await_reply(&stage.primary, "ROLE", "slave");
    stage.change(&stage.primary, "CONFIG SET cluster-node-timeout 3000");
}

/// The replica has saved the keys and has stopped. Then its primary was restarted without them.
fn empty_primary_of_stopped_replica(name: &'static str) -> Stage {
    let shape = in_memory().conf("repl-diskless-sync-delay 5").conf("repl-diskless-sync-max-replicas 1");
    let stage = Stage::new(name, shape);
    add_keys(&stage);
    stage.change(&stage.replica, "SAVE");
    stage.cluster.kill(&stage.replica);
    stage.restart(&stage.primary);
    stage
}

/// The emptied node stays the primary, and gets its keys back only by the decision.
fn restore_from_unlinked_replica(mut stage: Stage) -> Outcome {
    stage.follow_up_to("reconnect");
    stage.cluster.cli(&stage.replica, &["CONFIG", "SET", "masterauth", ""]);
    stage.follow_up_to_decision();
    assert_eq!(stage.send(&stage.primary, "DBSIZE"), "0");

    stage.decide_to_restore();
    assert!(stage.send(&stage.primary, "ROLE").starts_with("master"), "a failover without need");
    stage.finish()
}

fn restore_from_stopped_replica(mut stage: Stage) -> Outcome {
    stage.follow_up_to("start");
    stage.follow_until("Start");
    stage.await_reply(&stage.primary, "INFO replication", "wait_bgsave");

    stage.exporter.fresh();
    stage.exporter.fresh();
    stage.change(&stage.primary, "SET {06S}since-the-loss 1");

    stage.decide_to_restore();
    stage.follow_all();

    assert_eq!(stage.send(&stage.primary, "GET {06S}since-the-loss"), "1");
    stage.finish()
}

/// Writes so many keys to slot 0 that their loss is reported.
fn add_keys(stage: &Stage) {
    write_bytes(&stage.primary, 2_000_000, 200);
    stage.exporter.fresh();
    stage.exporter.fresh();
}

/// Waits until the exporter has counted no keys on any node for some polls.
fn await_key_counts(stage: &Stage) {
    let mut last = Vec::new();
    stage.wait_for("the keys are counted", || {
        for _ in 0..4 {
            stage.exporter.fresh();
        }

        let mut calls = Vec::new();
        for node in stage.cluster.nodes() {
            let stats = stage.send(node, "INFO commandstats");
            calls.extend(stats.lines().find(|line| line.contains("countkeysinslot")).map(str::to_owned));
        }

        let is_unchanged = calls == last;
        last = calls;
        is_unchanged
    });
}
