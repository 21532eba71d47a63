//! `promote`.

use super::harness::{
    Broken, Client, Fault, Operator, all_settings, await_info, boot, count_keys, setting, write_keys,
};
use common::real_servers::{Cluster, Shape, await_that, field, id, set, signal};

const DELAY: &str = "repl-diskless-sync-delay";

/// Boots a cluster whose replicas are not elected unless somebody asks. The first two shards have 100 keys.
fn boot_filled(shape: Shape) -> Cluster {
    let cluster = boot(shape);
    cluster.all(&["CONFIG", "SET", "cluster-replica-no-failover", "yes"]);
    for (shard, tag) in ["b", "c"].into_iter().enumerate() {
        write_keys(&cluster, cluster.primary(shard), tag, "old", 100);
        await_that("the replica has the keys", || count_keys(&cluster, cluster.replica(shard)) == 100);
    }
    cluster
}

fn is_primary(cluster: &Cluster, node: &str) -> bool {
    field(&cluster.cli(node, &["INFO"]), "role").as_deref() == Some("master")
}

fn await_same_current_epoch(cluster: &Cluster) {
    let read = |node: &str| field(&cluster.cli(node, &["CLUSTER", "INFO"]), "cluster_current_epoch");
    await_that("all nodes have one epoch", || {
        cluster.nodes().iter().all(|node| read(node) == read(cluster.primary(0)))
    });
}

fn await_serving(cluster: &Cluster, node: &str) {
    await_that("the node serves", || cluster.cli(node, &["CLUSTER", "INFO"]).contains("cluster_state:ok"));
}

/// Restarts the first primary without its keys, and writes 10 new ones. Its replica is frozen, and has not noticed.
fn empty_primary(cluster: &Cluster) {
    cluster.stop(cluster.replica(0));
    cluster.kill(cluster.primary(0));
    // A full sync may have left a file.
    std::fs::remove_file(cluster.file(cluster.primary(0), "dump.rdb")).unwrap_or_default();
    cluster.start(cluster.primary(0));
    await_serving(cluster, cluster.primary(0));
    write_keys(cluster, cluster.primary(0), "b", "new", 10);
}

#[test]
fn replaces_a_broken_primary_with_a_named_user_and_without_stale_reads() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot_filled(Cluster::of(3, 1).conf("replica-serve-stale-data no"));
        let old = cluster.primary(0);
        let new = cluster.replica(0);
        cluster.all(&["ACL", "SETUSER", "admin", "on", ">test-only", "~*", "&*", "+@all"]);
        let before = all_settings(&cluster, new);

        let _broken = fault.apply(&cluster, old);
        let others = || cluster.nodes().iter().filter(|node| *node != old);
        for node in others() {
            assert_eq!(cluster.cli(node, &["ACL", "SETUSER", "default", "off"]), "OK");
        }

        let operator = Operator::new().with("REDISCLI_AUTH", "test-only");
        let call = format!("promote {new} --replaces {old}");
        operator.run(&format!("{call} --yes")).expect(3, "--user NAME");

        let mut call = format!("{call} --user admin");
        if fault != Fault::Killed {
            operator.run(&format!("{call} --yes")).expect(1, "add --primary-is-gone");
            call += " --primary-is-gone";
        }

        operator.run(&format!("{call} --dry-run")).expect(0, &format!("{new}> CLUSTER FAILOVER FORCE"));
        operator.run(&format!("{call} --yes")).expect(0, &format!("{new} is the primary of 5461 slots"));
        operator.run(&call).expect(0, "is the primary");

        for node in others() {
            let words = ["--user", "admin", "--pass", "test-only", "ACL", "SETUSER", "default", "on"];
            assert_eq!(cluster.cli(node, &words), "OK");
        }
        assert!(is_primary(&cluster, new));
        assert_eq!(count_keys(&cluster, new), 100);
        assert_eq!(all_settings(&cluster, new), before);
    }
}

#[test]
fn working_primary_only_hands_over() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();

    // The replica waits for a sync, while its primary accepts writes.
    set(&cluster, new, "masteruser", "nobody");
    set(&cluster, new, "masterauth", "wrong");
    cluster.cli(old, &["CLIENT", "KILL", "TYPE", "replica"]);
    write_keys(&cluster, old, "b", "new", 50);

    for flags in ["", "--primary-is-gone --without-election", "--primary-is-blocked", "--primary-is-emptied"]
    {
        operator
            .run(&format!("promote {new} --replaces {old} {flags} --yes"))
            .expect(1, "Next step: Run `check`");
    }
    assert!(is_primary(&cluster, old));
    assert!(!is_primary(&cluster, new));

    set(&cluster, new, "masterauth", "");
    await_info(&cluster, new, "master_link_status", "up");
    operator.run(&format!("promote {new} --yes")).expect(0, "by a handover");
    assert!(is_primary(&cluster, new));
    assert_eq!(count_keys(&cluster, new), 150);
}

/// Lets the first replica wait with its keys at the hold of its emptied primary.
fn empty_and_hold_primary(cluster: &Cluster, operator: &Operator) {
    empty_primary(cluster);
    operator.run(&format!("hold {} --yes", cluster.primary(0))).expect(0, "holds back");
    cluster.resume(cluster.replica(0));
    await_info(cluster, cluster.replica(0), "master_link_status", "down");
}

/// Freezes the primaries whose votes the first replica needs.
fn freeze_other_primaries(cluster: &Cluster) -> [Broken<'_>; 2] {
    let second = Fault::Frozen.apply(cluster, cluster.primary(1));
    let third = Fault::Frozen.apply(cluster, cluster.primary(2));
    [second, third]
}

#[test]
fn emptied_primary_is_replaced_and_keeps_its_new_keys() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    empty_and_hold_primary(&cluster, &operator);

    operator.run(&format!("promote {new} --yes")).expect(1, "still holds back");
    operator.run(&format!("promote {new} --primary-is-emptied --yes")).expect(0, "is the primary");

    assert_eq!(count_keys(&cluster, new), 110);
    assert_eq!([old, new].map(|node| setting(&cluster, node, DELAY)), ["0", "0"]);
    await_that("the old primary has copied the keys", || count_keys(&cluster, old) == 110);
}

#[test]
fn crash_of_the_emptied_primary_during_the_election_is_a_failure_that_keeps_the_hold() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    empty_and_hold_primary(&cluster, &operator);
    let voters = freeze_other_primaries(&cluster);

    let running = operator.start(&format!("promote {new} --primary-is-emptied --yes"));
    await_that("the hold is set", || setting(&cluster, new, DELAY) != "0");
    signal(running.id(), "STOP");
    cluster.kill(old);
    assert_eq!(cluster.cli(new, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    for voter in voters {
        voter.bring_back();
    }
    signal(running.id(), "CONT");

    let printed = running.wait().expect(1, &format!("{new} still holds back"));
    assert!(printed.contains("$ redis-cluster-exporter repair rejoin"), "{printed}");
    assert_ne!(setting(&cluster, new, DELAY), "0");
}

#[test]
fn failed_or_interrupted_election_leaves_a_named_hold_and_all_keys() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();

    empty_primary(&cluster);
    set(&cluster, old, DELAY, "200");
    cluster.resume(new);
    await_info(&cluster, new, "master_link_status", "down");

    let voters = freeze_other_primaries(&cluster);
    let call = format!("promote {new} --primary-is-emptied --yes");
    let mut running = operator.start(&call);
    running.await_text("replaces");
    await_that("the hold is set", || setting(&cluster, new, DELAY) != "0");
    let printed = running.interrupt("INT").expect(1, &format!("{old} still holds back"));
    assert!(printed.contains(&format!("{new} still holds back")));

    let printed = operator.run(&call).expect(1, &format!("{old} still holds back"));
    assert!(!printed.contains(&format!("{new} still holds back")));
    assert_eq!(count_keys(&cluster, new), 100);
    assert_eq!(setting(&cluster, new, DELAY), "0");

    for voter in voters {
        voter.bring_back();
    }
    await_serving(&cluster, old);
    operator.run(&call).expect(0, "is the primary");
    assert_eq!(count_keys(&cluster, new), 110);
    assert_eq!([old, new].map(|node| setting(&cluster, node, DELAY)), ["200", "0"]);
}

#[test]
fn takes_over_without_a_quorum_only_on_request() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot_filled(Cluster::of(3, 1));
        let restarted = cluster.replica(0);
        let operator = Operator::new();

        assert_eq!(cluster.cli(restarted, &["SAVE"]), "OK");
        let _broken = [fault.apply(&cluster, cluster.primary(0)), fault.apply(&cluster, cluster.primary(1))];
        cluster.kill(restarted);
        cluster.start(restarted);

        for shard in [0, 1] {
            let old = cluster.primary(shard);
            let new = cluster.replica(shard);
            let call = format!("promote {new} --replaces {old} --primary-is-gone --yes");
            if shard == 0 {
                operator.run(&call).expect(1, "--without-election");
            }
            operator.run(&format!("{call} --without-election")).expect(0, "is the primary");
            assert_eq!(count_keys(&cluster, new), 100);
        }
        await_serving(&cluster, cluster.primary(2));
    }
}

#[test]
fn stale_replica_is_refused_and_its_sibling_is_promoted() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 2));
    let old = cluster.primary(0);
    let stale = cluster.replica(0);
    let current = cluster.replica(3);
    let operator = Operator::new();

    set(&cluster, stale, "masteruser", "nobody");
    set(&cluster, stale, "masterauth", "wrong");
    cluster.cli(stale, &["CLIENT", "KILL", "TYPE", "master"]);
    write_keys(&cluster, old, "b", "new", 20);
    await_that("the sibling has the keys", || count_keys(&cluster, current) == 120);
    cluster.kill(old);

    operator.run(&format!("promote {stale} --yes")).expect(1, &format!("Promote {current} instead"));
    operator.run(&format!("promote {current} --yes")).expect(0, "is the primary");
    operator.run(&format!("promote {stale} --replaces {old} --yes")).expect(0, "has taken over");
}

#[test]
fn newcomer_at_the_address_of_the_primary_is_held_and_released() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    let old_id = id(&cluster, old);

    cluster.stop(new);
    cluster.lose_volume(old);
    set(&cluster, old, DELAY, "100");
    cluster.resume(new);
    await_that("the address is lost", || cluster.cli(new, &["CLUSTER", "NODES"]).contains("noaddr"));

    operator.run(&format!("promote {new} --replaces {old} --dry-run")).expect(0, "gets `repair hold`");
    operator.run(&format!("promote {new} --replaces {old_id} --yes")).expect(0, "allows full syncs again");

    assert_eq!(count_keys(&cluster, new), 100);
    assert_eq!(setting(&cluster, old, DELAY), "100");
}

#[test]
fn primary_that_a_script_blocks_is_replaced_on_request() {
    skip_without_server!();
    let shape = Cluster::of(3, 1).conf("busy-reply-threshold 100");
    let cluster = boot_filled(shape);
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();

    let mut client = std::net::TcpStream::connect(old).unwrap();
    std::io::Write::write_all(&mut client, b"EVAL \"while true do end\" 0\r\n").unwrap();
    await_that("the script blocks", || cluster.cli(old, &["PING"]).contains("BUSY"));

    operator.run(&format!("promote {new} --primary-is-gone --yes")).expect(1, "a script blocks it");
    operator.run(&format!("promote {new} --primary-is-blocked --yes")).expect(0, "is the primary");
}

#[test]
fn replica_whose_save_has_failed_is_refused_only_if_it_would_exit() {
    skip_without_server!();
    let cluster = boot_filled(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();

    // A directory cannot be replaced by the new file.
    let file = cluster.file(new, "dump.rdb");
    std::fs::remove_file(&file).unwrap_or_default();
    std::fs::create_dir(&file).unwrap();
    cluster.cli(new, &["BGSAVE"]);
    await_info(&cluster, new, "rdb_last_bgsave_status", "err");
    operator.run(&format!("promote {new} --yes")).expect(1, "--accept-risk");

    cluster.kill(old);
    await_that("all nodes have noticed", || {
        cluster.cli(new, &["CLUSTER", "INFO"]).contains("cluster_state:fail")
    });
    let table = cluster.file(new, "nodes.conf");
    let kept = cluster.file(new, "kept.conf");
    std::fs::rename(&table, &kept).unwrap();
    std::fs::create_dir(&table).unwrap();
    operator.run(&format!("promote {new} --yes")).expect(1, "would exit when the topology changes");

    std::fs::remove_dir(&table).unwrap();
    std::fs::rename(&kept, &table).unwrap();
    operator.run(&format!("promote {new} --yes")).expect(0, "Caution: The last save");
}

#[test]
fn takeover_works_if_the_replica_shares_the_highest_epoch() {
    skip_without_server!();
    for is_half_promoted in [false, true] {
        let cluster = boot_filled(Cluster::of(3, 1));
        let old = cluster.primary(0);
        let new = cluster.replica(0);

        // Both nodes take the same new epoch, unless gossip comes in between.
        await_that("both nodes have the highest epoch", || {
            cluster.cli(cluster.primary(2), &["CLUSTER", "BUMPEPOCH"]);
            await_same_current_epoch(&cluster);
            let mut old_client = Client::new(old);
            let mut new_client = Client::new(new);
            let old_reply = old_client.send("CLUSTER BUMPEPOCH");
            let new_reply = new_client.send("CLUSTER BUMPEPOCH");
            old_reply == new_reply
        });

        let epoch = field(&cluster.cli(old, &["CLUSTER", "INFO"]), "cluster_my_epoch");
        let has_epoch = |row: &str| row.contains(old) && row.split(' ').nth(6) == epoch.as_deref();
        for node in cluster.nodes() {
            await_that("the epoch is known", || {
                cluster.cli(node, &["CLUSTER", "NODES"]).lines().any(has_epoch)
            });
        }

        cluster.kill(old);
        if is_half_promoted {
            assert_eq!(cluster.cli(new, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
        }

        let call = format!("promote {new} --replaces {old} --without-election --yes");
        Operator::new().run(&call).expect(0, "is the primary of 5461 slots");
        await_serving(&cluster, cluster.primary(2));
    }
}
