//! Scenarios in which a shard lacks a replica that could take over.
//!
//! Each scenario is named after a check and one of its situations. It causes the fault, and `finish` then follows the printed steps until
//! the cluster is healthy. Where a step needs a person, the scenario stops there with `follow_until` or `follow_up_to`, and does it itself.
//! Keys with the tag `{06S}` are in slot 0, which belongs to `stage.primary`.

use super::faults::{in_memory, primaries, repeat, without_failover};
use super::servers::{REDIS_7_0, REDIS_8_6, VALKEY_9, play_on};
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::campaign::bus::BusRelays;
use crate::campaign::load::write_bytes;
use crate::common::real_servers::{set, signal};

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("failover_not_ready failover_is_disabled", |name| {
        let stage = Stage::new(name, in_memory());
        stage.disable_election();
        stage.finish()
    }),
    Scenario("replica_orphaned another_node_owns_the_slots", |name| {
        play_on(&[REDIS_7_0])?;
        let mut stage = Stage::new(name, in_memory());
        stage.add_indirect_replica();
        stage.finish()
    }),
    Scenario("replica_link_down login_refused", |name| {
        let mut stage = Stage::with_config(name, in_memory().password("secret"), "password: secret");
        stage.break_link();

        stage.follow_up_to("configure");
        stage.change(&stage.replica, "CONFIG SET masterauth secret");
        stage.finish()
    }),
    Scenario("replica_link_down no_connection", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.break_link();

        stage.follow_up_to("reconnect");
        stage.cluster.cli(&stage.replica, &["CONFIG", "SET", "masterauth", ""]);
        stage.finish()
    }),
    Scenario("replica_link_down primary_holds_back_syncs", |name| {
        let stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "CONFIG SET repl-diskless-sync-delay 86400");
        stage.cluster.kill(&stage.replica);
        // With the file of its first sync, the replica would need no full one.
        drop(std::fs::remove_file(stage.cluster.file(&stage.replica, "dump.rdb")));
        stage.cluster.start(&stage.replica);

        stage.finish()
    }),
    Scenario("node_failed replaced_or_replica", |name| {
        let stage = Stage::new(name, in_memory());
        stage.cluster.kill(&stage.primary);
        stage.finish_with_takeover()
    }),
    Scenario("node_failed replaced_or_replica", |name| {
        let mut stage = Stage::new(name, in_memory());
        let id = stage.id(&stage.primary);
        stage.cluster.kill(&stage.primary);

        stage.takes_last_resort = true;
        stage.read_finding();
        stage.start_new_server();
        stage.follow_all();

        let table = stage.send(&stage.replica, "CLUSTER NODES");
        assert!(!table.contains(&id), "the old primary is still listed");
        stage.finish()
    }),
    Scenario("node_failed nodes_are_away_together", |_| {
        // The finding that has the steps of a group keeps its own situation.
        let stage = Stage::new("node_failed replaced_or_replica", in_memory());
        stage.cluster.kill(&stage.primary);
        stage.cluster.kill(stage.cluster.replica(1));
        stage.wait_for("one problem", || stage.has_summary("2 of 6 nodes went down"));
        stage.finish_with_takeover()
    }),
    Scenario("node_failed cut_off_from_its_peers", |name| {
        let mut stage = Stage::new(name, in_memory());
        let bus = BusRelays::start(&stage.cluster);
        bus.isolate(&[&stage.replica]);

        stage.follow_up_to("reconnect");
        bus.reconnect();
        stage.finish()
    }),
    Scenario("failover_happened old_primary_did_not_reply", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.cluster.kill(&stage.primary);
        stage.check_without_history = Some("node_failed");
        stage.remaining_checks = &["failover_happened"];
        stage.finish_with_takeover()
    }),
    Scenario("replicas_missing replica_does_not_run", |name| {
        let mut stage = Stage::new(name, without_failover().node_timeout_ms(600_000));
        // Only its primary suspects the replica. If it had failed, `node_failed` would have the steps.
        stage.change(&stage.primary, "CONFIG SET cluster-node-timeout 3000");
        stage.cluster.kill(&stage.replica);

        stage.read_finding();
        for node in stage.cluster.nodes() {
            stage.send(node, "CONFIG SET cluster-node-timeout 15000");
        }
        stage.follow_all();
        stage.change(&stage.replica, "CONFIG SET cluster-node-timeout 15000");
        stage.finish()
    }),
    Scenario("replication_lag replica_does_not_reply", |name| freeze_replica(name, 15_000_000)),
    Scenario("replication_lag_critical replica_does_not_reply", |name| freeze_replica(name, 60_000_000)),
    Scenario("replicas_missing server_in_no_cluster", |name| {
        let stage = Stage::new(name, in_memory());
        stage.cluster.lose_volume(&stage.replica);
        stage.finish()
    }),
    Scenario("replicas_missing no_replica", |name| {
        let mut stage = Stage::new(name, in_memory());
        let id = stage.id(&stage.replica);
        stage.cluster.kill(&stage.replica);
        stage.forget(&id);

        stage.start_new_server();
        stage.finish()
    }),
    Scenario("replicas_missing replicas_were_forgotten", |name| {
        let mut stage = Stage::new(name, primaries());
        // Only the history shows that the cluster had a replica.
        stage.serves_old_connections = true;
        let replica = stage.add_replica();
        let id = stage.id(&replica);

        stage.cluster.kill(&replica);
        stage.wait_for("the replica has failed", || stage.has_summary("Failed replica"));
        stage.forget(&id);

        stage.start_new_server();
        stage.follow_all();
        stage.wait_for("the finding ends", || !stage.is_firing());

        // Once the first shard has a replica, the other two lack one.
        stage.remaining_checks = &["replicas_missing"];
        stage.finish()
    }),
    Scenario("replica_link_down sync_hangs", hang_sync),
    Scenario("replicas_missing spare_replica", |name| {
        let stage = Stage::new(name, in_memory().conf("cluster-allow-replica-migration no"));
        stage.change(&stage.replica, &format!("CLUSTER REPLICATE {}", stage.id(&stage.node(1))));
        stage.finish()
    }),
    Scenario("nodes_misplaced empty_primary", |name| {
        let mut stage = Stage::new(name, in_memory());

        let idle = stage.cluster.add();
        stage.cluster.meet(&idle);
        stage.finish()
    }),
    Scenario("nodes_misplaced uneven_replicas", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.add_replica();
        stage.add_replica();
        stage.finish()
    }),
    Scenario("commands_refused replicas_are_missing", |name| {
        let mut stage = Stage::new(name, without_failover().conf("min-replicas-to-write 1"));
        stage.cluster.kill(&stage.replica);
        let _client = stage.keep_sending("SET {06S} 1");

        stage.follow_until("Bring");
        stage.change(&stage.primary, "SET {06S} 1");

        stage.cluster.start(&stage.replica);
        stage.await_reply(&stage.primary, "INFO replication", "online");
        stage.finish()
    }),
    Scenario("commands_refused shard_has_too_few_replicas", |name| {
        let stage = Stage::new(name, without_failover().conf("min-replicas-to-write 1"));
        stage.change(&stage.primary, "CONFIG SET min-replicas-to-write 2");
        let _client = stage.keep_sending("SET {06S} 1");
        stage.finish()
    }),
    Scenario("replication_lag replica_is_paused", |name| {
        let stage = Stage::with_config(name, without_failover(), "limits: {replication_lag_seconds: 3s}");
        stage.change(&stage.replica, "CLIENT PAUSE 300000 WRITE");
        stage.change(&stage.primary, "SET {06S} 1");
        stage.finish()
    }),
    Scenario("replication_lag_critical buffers_too_small", |name| {
        // A replica of Valkey reads so much between two pauses that it catches up within seconds.
        play_on(&[REDIS_7_0, REDIS_8_6])?;
        let shape = without_failover().conf("client-output-buffer-limit replica 0 2mb 600");
        let mut stage =
            Stage::new(name, shape.conf("repl-backlog-size 1mb").conf("enable-debug-command yes"));

        // The replica reads only a little between two pauses.
        let mut client = super::client_view::connect(&stage.cluster, &stage.replica).expect("a connection");
        let pauses = repeat(0, move || drop(redis::cmd("DEBUG").arg("SLEEP").arg(0.3).exec(&mut client)));
        // The lag must outlast the 20 seconds in which the rates still show this burst.
        write_bytes(&stage.primary, 250_000_000, 500);

        stage.follow_until("Let");
        drop(pauses);
        stage.finish()
    }),
    Scenario("replication_lag_critical psync_refused", |name| {
        // After a diskless SYNC, Redis 7.0 sometimes sends nothing until `repl-timeout` ends the link. That is another fault.
        let mut stage = Stage::new(name, without_failover().conf("repl-diskless-sync no"));
        stage.change(&stage.primary, "ACL SETUSER default -psync");
        stage.send(&stage.primary, "CLIENT KILL TYPE replica");

        stage.fill_in(" 'USER name' ", " default ");
        stage.follow_all();
        // The first sync, that by SYNC, and that of the repair. A partial sync would resume at the wrong offset.
        stage.await_reply(&stage.primary, "INFO stats", "sync_full:3");
        assert!(stage.send(&stage.primary, "INFO stats").contains("sync_partial_ok:0"));
        stage.finish()
    }),
    Scenario("replication_lag stream_has_not_begun", |name| {
        play_on(&[REDIS_7_0])?;
        let shape =
            without_failover().conf("repl-diskless-sync yes\nrepl-diskless-load swapdb\nrepl-timeout 300");
        let mut stage = Stage::with_config(name, shape, "limits: {replication_lag_seconds: 5s}");
        stage.change(&stage.primary, "ACL SETUSER default -psync");
        let _writer = stage.keep_sending("SET {06S} 1");

        // The only acknowledgement must come before the child process of the primary has ended.
        let mut has_missed_stream = false;
        for _ in 0..40 {
            stage.send(&stage.primary, "CLIENT KILL TYPE replica");
            std::thread::sleep(std::time::Duration::from_secs(5));

            let info = stage.send(&stage.replica, "INFO replication");
            let silence = ["2", "3", "4", "5"].map(|seconds| format!("master_last_io_seconds_ago:{seconds}"));
            has_missed_stream = silence.iter().any(|line| info.contains(line));
            if has_missed_stream {
                break;
            }
        }
        assert!(has_missed_stream, "the primary has never missed the acknowledgement");

        stage.fill_in(" 'USER name' ", " default ");
        stage.finish()
    }),
    Scenario("replication_lag replica_lacks_keys", |name| {
        let stage = Stage::new(name, without_failover());
        let pairs = Vec::from_iter((0..500).map(|key| format!("{{06S}}{key} 1")));
        stage.change(&stage.primary, &format!("MSET {}", pairs.join(" ")));
        stage.await_reply(&stage.replica, "INFO commandstats", "cmdstat_mset:");

        for command in ["CONFIG SET replica-read-only no", "FLUSHALL", "CONFIG SET replica-read-only yes"] {
            stage.change(&stage.replica, command);
        }
        stage.finish()
    }),
    Scenario("replica_link_down replconf_refused", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "ACL SETUSER default -replconf");
        stage.fill_in(" 'USER name' ", " default ");
        stage.finish()
    }),
    Scenario("resync_loop buffers_too_small", |name| {
        let stage =
            Stage::with_config(name, without_failover(), "limits: {full_resyncs_window_seconds: 15s}");
        // Only in one shard: with this limit, Valkey also disconnects the replicas of idle shards.
        for node in [&stage.primary, &stage.replica] {
            set(&stage.cluster, node, "repl-backlog-size", "16384");
            set(&stage.cluster, node, "client-output-buffer-limit", "replica 20000 0 0");
        }

        let mut client = super::client_view::connect(&stage.cluster, &stage.primary).expect("a connection");
        let _writer = repeat(500, move || {
            drop(redis::cmd("SET").arg("{06S}").arg("x".repeat(200_000)).exec(&mut client));
        });
        stage.finish()
    }),
    Scenario("failure_domain_risk", |name| {
        play_on(&[VALKEY_9])?;
        let mut stage = Stage::new(name, in_memory().conf("cluster-allow-replica-migration no"));
        // Zone a has two of three primaries, and the whole first shard.
        for (node, zone) in stage.cluster.nodes().iter().zip(["a", "a", "b", "a", "c", "c"]) {
            stage.change(node, &format!("CONFIG SET availability-zone {zone}"));
        }

        let new = stage.start_new_server();
        stage.change(&new, "CONFIG SET availability-zone b");
        stage.finish()
    }),
];

/// The first replica is frozen while its primary takes so many bytes of writes.
fn freeze_replica(name: &'static str, bytes: usize) -> Outcome {
    let mut stage = Stage::new(name, without_failover().conf("repl-backlog-size 256mb"));
    // Only the history shows the offset of a replica that does not reply.
    stage.serves_old_connections = true;
    stage.cluster.stop(&stage.replica);
    write_bytes(&stage.primary, bytes, 500);
    stage.finish()
}

/// The child process that writes the keys for a full sync is stopped.
fn hang_sync(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, without_failover().conf("repl-diskless-sync no"));
    stage.change(&stage.primary, "CONFIG SET rdb-key-save-delay 1000000");
    stage.cluster.kill(&stage.replica);
    // With the file of its first sync, the replica would need no full one.
    drop(std::fs::remove_file(stage.cluster.file(&stage.replica, "dump.rdb")));
    stage.cluster.start(&stage.replica);
    stage.await_reply(&stage.primary, "INFO persistence", "rdb_bgsave_in_progress:1");
    stage.change(&stage.primary, "CONFIG SET rdb-key-save-delay 0");

    let server = stage.cluster.pid(&stage.primary);
    let child = std::fs::read_to_string(format!("/proc/{server}/task/{server}/children")).expect("a child");
    signal(child.trim().parse().expect("one process"), "STOP");

    stage.fill_in("PID", child.trim());
    stage.finish()
}
