//! A node crashes, fails over, lags or is flushed while an operation runs. No call may report a result that is not there, and the
//! printed way forward must finish the work.

use std::fs;

use super::harness::{
    Client, Fault, Operator, Running, await_info, boot, count_keys, cut_link, setting, write_keys,
};
use super::membership::fall_back_to_sync;
use common::real_servers::{Cluster, await_that, field, id, set, signal};

/// The slot of the tag `b`, which the first of three primaries owns.
const SLOT: &str = "3300";

/// Enough keys for many batches.
const KEYS: usize = 60_000;

/// What happens to the primary that gets the keys.
#[derive(Clone, Copy, Debug)]
enum Disturbance {
    /// The primary crashes, and its replica takes over.
    Crash,
    Flush,
    /// The replica takes over although the primary runs.
    Takeover,
}

/// Stops `repair` as soon as the primary of a shard has got keys, disturbs that shard, and lets `repair` continue.
fn disturb(cluster: &Cluster, running: &Running, shard: usize, disturbance: Disturbance) {
    let primary = cluster.primary(shard);
    let replica = cluster.replica(shard);
    let mut client = Client::new(primary);
    await_that("keys arrive", || {
        let has_keys = (0..2000).any(|_| client.send("DBSIZE") != redis::Value::Int(0));
        has_keys || running.printed().contains("Failed")
    });

    signal(running.id(), "STOP");
    assert!(count_keys(cluster, primary) < KEYS, "the operation has ended before its disturbance");

    match disturbance {
        Disturbance::Crash => cluster.kill(primary),
        Disturbance::Flush => assert_eq!(cluster.cli(primary, &["FLUSHALL"]), "OK"),
        Disturbance::Takeover => {
            assert_eq!(cluster.cli(replica, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
            await_info(cluster, primary, "role", "slave");
        }
    }

    signal(running.id(), "CONT");
}

/// Counts the keys of the node that is the primary of a shard after a disturbance.
fn count_served(cluster: &Cluster, shard: usize, disturbance: Disturbance) -> usize {
    let primary = match disturbance {
        Disturbance::Flush => cluster.primary(shard),
        Disturbance::Crash | Disturbance::Takeover => cluster.replica(shard),
    };
    count_keys(cluster, primary)
}

fn boot_linked() -> Cluster {
    let cluster = boot(Cluster::of(3, 1).conf("enable-debug-command yes"));
    for shard in 0..3 {
        await_info(&cluster, cluster.replica(shard), "master_link_status", "up");
    }
    cluster
}

#[test]
fn restore_into_a_disturbed_shard_fails_and_its_way_forward_finishes_it() {
    skip_without_server!();
    for disturbance in [Disturbance::Crash, Disturbance::Flush, Disturbance::Takeover] {
        let cluster = boot_linked();
        let operator = Operator::new();
        let node = cluster.primary(0);
        write_keys(&cluster, node, "b", "", KEYS);
        operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 60,000 keys");
        assert_eq!(cluster.cli(node, &["FLUSHALL"]), "OK");

        let running = operator.start(&format!("restore keys {node} --yes"));
        disturb(&cluster, &running, 0, disturbance);
        let printed = running.wait().expect(1, "Way forward");
        operator.follow_way_forward(&printed);

        assert_eq!(count_served(&cluster, 0, disturbance), KEYS, "{disturbance:?}");
    }
}

#[test]
fn orphans_outlast_a_disturbance_of_their_owner() {
    skip_without_server!();
    for disturbance in [Disturbance::Crash, Disturbance::Flush] {
        let cluster = boot_linked();
        let operator = Operator::new();
        assert_eq!(cluster.cli(cluster.primary(1), &["DEBUG", "POPULATE", &KEYS.to_string(), "{b}"]), "OK");

        let running = operator.start(&format!("move-orphans {} --yes", cluster.primary(1)));
        disturb(&cluster, &running, 0, disturbance);
        let printed = running.wait().expect(1, "Way forward");
        operator.follow_way_forward(&printed);

        assert_eq!(count_served(&cluster, 0, disturbance), KEYS);
        assert_eq!(count_keys(&cluster, cluster.primary(1)), 0);
    }
}

#[test]
fn orphans_stay_while_the_replica_of_their_owner_lags() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1).conf("enable-debug-command yes"));
    let node = cluster.primary(1);
    let operator = Operator::new();
    await_info(&cluster, cluster.replica(0), "master_link_status", "up");
    assert_eq!(cluster.cli(node, &["DEBUG", "POPULATE", "100", "{b}"]), "OK");

    // A replica that pauses writes applies no writes of its primary, and is not flagged.
    assert_eq!(cluster.cli(cluster.replica(0), &["CLIENT", "PAUSE", "80000", "WRITE"]), "OK");
    await_that("the replica has acknowledged data", || {
        write_keys(&cluster, cluster.primary(0), "f", "", 1);
        cluster.cli(cluster.primary(0), &["INFO"]).contains("state=online")
    });

    let printed = operator.run(&format!("move-orphans {node} --yes")).expect(1, "No further key is deleted");
    assert_eq!(count_keys(&cluster, node), 100);

    assert_eq!(cluster.cli(cluster.replica(0), &["CLIENT", "UNPAUSE"]), "OK");
    operator.follow_way_forward(&printed);
    assert_eq!(count_keys(&cluster, node), 0);
}

#[test]
fn migration_outlasts_a_disturbance_of_its_target() {
    skip_without_server!();
    for disturbance in [Disturbance::Crash, Disturbance::Flush] {
        let cluster = boot_linked();
        let operator = Operator::new();
        let owner = cluster.primary(0);
        let target = cluster.primary(1);
        write_keys(&cluster, owner, "b", "", KEYS);
        let target_id = id(&cluster, target);
        assert_eq!(cluster.cli(owner, &["CLUSTER", "SETSLOT", SLOT, "MIGRATING", &target_id]), "OK");

        let running = operator.start(&format!("close-slots {owner} {target} --yes"));
        disturb(&cluster, &running, 1, disturbance);
        let printed = running.wait().expect(1, "Way forward");
        operator.follow_way_forward(&printed);

        assert_eq!(count_served(&cluster, 1, disturbance), KEYS);
        assert_eq!(count_keys(&cluster, owner), 0);
    }
}

#[test]
fn rejoin_whose_primary_is_flushed_keeps_the_keys_in_its_file() {
    skip_without_server!();
    let cluster = boot_linked();
    let operator = Operator::new();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);

    cluster.all(&["CONFIG", "SET", "cluster-replica-no-failover", "yes"]);
    write_keys(&cluster, primary, "b", "", KEYS);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == KEYS);
    cut_link(&cluster, replica);
    fs::remove_file(cluster.file(primary, "dump.rdb")).unwrap_or_default();
    Fault::Killed.apply(&cluster, primary).bring_back();

    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    set(&cluster, replica, "masterauth", "");

    let running = operator.start(&format!("rejoin {replica} --yes"));
    disturb(&cluster, &running, 0, Disturbance::Flush);
    let printed = running.wait().expect(1, "was flushed meanwhile");
    operator.follow_way_forward(&printed);

    assert_eq!(count_keys(&cluster, primary), KEYS);
    assert_eq!(setting(&cluster, primary, "repl-diskless-sync-delay"), "0");
}

#[test]
fn operations_that_only_read_fail_if_the_dataset_vanishes() {
    skip_without_server!();
    let cluster = boot_linked();
    let operator = Operator::new();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    write_keys(&cluster, primary, "b", "", 200);

    let process = field(&cluster.cli(replica, &["INFO"]), "run_id").unwrap();
    let mut waiting = operator.start(&format!("wait {replica} --old-process {process} --seed {primary}"));
    waiting.await_text("Waiting for");

    let save_to_file = operator.start_until_question(&format!("save {primary} keys"));
    let save_on_server = operator.start_until_question(&format!("save {primary}"));

    assert_eq!(cluster.cli(primary, &["FLUSHALL"]), "OK");
    for save in [save_to_file, save_on_server] {
        save.agree().expect(1, "was flushed meanwhile");
    }
    assert!(!operator.path("keys").exists());

    Fault::Killed.apply(&cluster, replica).bring_back();
    waiting.wait().expect(1, "was flushed meanwhile");
}

#[test]
fn handover_fails_if_the_announced_keys_are_gone_before_the_answer() {
    skip_without_server!();
    let cluster = boot_linked();
    let operator = Operator::new();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    write_keys(&cluster, primary, "b", "", 200);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == 200);

    let question = operator.start_until_question(&format!("promote {replica}"));
    assert_eq!(cluster.cli(primary, &["FLUSHALL"]), "OK");
    await_that("the replica is flushed", || count_keys(&cluster, replica) == 0);

    question.agree().expect(1, "was flushed meanwhile");
    await_info(&cluster, replica, "role", "slave");
}

#[test]
fn migration_to_another_target_is_not_reported_as_finished() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let operator = Operator::new();
    let [owner, target, other] = [0, 1, 2].map(|shard| cluster.primary(shard));
    assert_eq!(cluster.cli(owner, &["CLUSTER", "SETSLOT", SLOT, "MIGRATING", &id(&cluster, target)]), "OK");

    let wrong = format!("close-slots {owner} {other} --yes");
    operator.run(&wrong).expect(1, &format!("Run `repair close-slots {owner} {target}` instead."));

    operator.run(&format!("close-slots {owner} {target} --yes")).expect(0, "No slot is open");
    operator.run(&wrong).expect(0, "No slot is open");
}

#[test]
fn no_operation_succeeds_if_its_node_crashes_after_the_question() {
    skip_without_server!();
    let mut cluster = boot_linked();
    let new = cluster.add();
    let operator = Operator::new();
    let [node, other, third] = [0, 1, 2].map(|shard| cluster.primary(shard));
    let replica = cluster.replica(0);
    let ghost = id(&cluster, cluster.replica(2));
    cluster.kill(cluster.replica(2));
    let library = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
    assert_eq!(cluster.cli(other, &["FUNCTION", "LOAD", library]), "shop");

    let mut questions = vec![operator.start_until_question(&format!("promote {replica}"))];
    assert_eq!(cluster.cli(node, &["CLUSTER", "SETSLOT", SLOT, "MIGRATING", &id(&cluster, other)]), "OK");
    for call in [
        format!("hold {node}"),
        format!("set maxclients 999 {node}"),
        format!("copy-functions {other} {node}"),
        format!("close-slots {node}"),
        format!("forget {ghost} --on {node}"),
        format!("meet {node} {new} --as-replica"),
    ] {
        questions.push(operator.start_until_question(&format!("{call} --seed {third}")));
    }

    operator.run(&format!("hold {node} --yes")).expect(0, "holds back");
    questions.push(operator.start_until_question(&format!("release {node}")));

    await_that("no node lists the slot", || {
        let mut is_listed = false;
        for running in &cluster.nodes()[..5] {
            let reply = cluster.cli(running, &["CLUSTER", "DELSLOTS", "7"]);
            is_listed |= reply == "OK";
        }
        !is_listed
    });
    questions.push(operator.start_until_question(&format!("assign 7 --to {node} --seed {third}")));

    for node in [replica, node] {
        cluster.kill(node);
    }
    for question in &mut questions {
        question.answer("y");
    }

    for question in questions {
        question.wait().expect(1, "Way forward");
    }
}

#[test]
fn resync_fails_if_the_primary_is_flushed_meanwhile() {
    skip_without_server!();
    let cluster = boot_linked();
    let operator = Operator::new();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    write_keys(&cluster, primary, "b", "", 20);

    fall_back_to_sync(&cluster);
    set(&cluster, primary, "repl-diskless-sync-delay", "200");

    let running = operator.start(&format!("resync {replica} --yes"));
    await_that("the replica waits", || cluster.cli(primary, &["INFO"]).contains("state=wait_bgsave"));
    assert_eq!(cluster.cli(primary, &["FLUSHALL"]), "OK");
    set(&cluster, primary, "repl-diskless-sync-delay", "0");

    let printed = running.wait().expect(1, "was flushed meanwhile");
    operator.follow_way_forward(&printed);
}

#[test]
fn aof_that_grows_after_the_question_is_not_cut() {
    let operator = Operator::new();
    let flush = "*1\r\n$8\r\nFLUSHALL\r\n";
    fs::write(operator.path("copy.aof"), flush).unwrap();

    let question = operator.start_until_question("cut-aof copy.aof --flushes 1");
    fs::write(operator.path("copy.aof"), flush.repeat(2)).unwrap();

    question.agree().expect(1, "A running server writes");

    assert_eq!(fs::read_to_string(operator.path("copy.aof")).unwrap(), flush.repeat(2));
}
