//! `rejoin`: a primary returns with writes that its successor lacks.

use super::harness::{
    Broken, Fault, Operator, Running, all_settings, await_info, boot, count_keys, cut_link, setting,
    write_keys,
};
use common::real_servers::{Cluster, await_that, set};

const DELAY: &str = "repl-diskless-sync-delay";

/// The first primary takes 500 writes that its replica misses. It then goes away, and the replica takes over and takes 20 writes.
fn lose_primary(cluster: &Cluster, fault: Fault) -> Broken<'_> {
    let old = cluster.primary(0);
    let new = cluster.replica(0);

    write_keys(cluster, old, "b", "shared", 100);
    await_that("the replica has the keys", || count_keys(cluster, new) == 100);

    cut_link(cluster, new);
    write_keys(cluster, old, "b", "lost", 500);
    assert_eq!(cluster.cli(old, &["SAVE"]), "OK");
    let broken = fault.apply(cluster, old);

    assert_eq!(cluster.cli(new, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    set(cluster, new, "masterauth", "");
    await_that("the successor takes writes", || cluster.cli(new, &["SET", "{b}shared1", "newer"]) == "OK");
    write_keys(cluster, new, "b", "new", 20);
    broken
}

#[test]
fn rejoin_brings_back_the_writes_of_the_old_primary() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 1));
        let old = cluster.primary(0);
        let new = cluster.replica(0);
        let operator = Operator::new();
        let broken = lose_primary(&cluster, fault);
        let before = all_settings(&cluster, new);
        operator.run(&format!("hold {new} --yes")).expect(0, "holds back");

        let arguments = format!("rejoin {old} --primary {new} --yes");
        let mut waiting = operator.start(&arguments);
        waiting.await_text(", for up to ");
        waiting.interrupt("INT").expect(1, &format!("{new} still holds back its full syncs"));

        broken.bring_back();
        let mut read_only = operator.command(&arguments);
        read_only.current_dir("/proc");
        Running::start(read_only).wait().expect(1, "--file");
        operator.run(&format!("release {new} --yes")).expect(1, "would delete its 600 keys");
        operator.run(&format!("rejoin {new} --dry-run")).expect(0, "DUMP");
        assert_eq!(count_keys(&cluster, old), 600);
        assert_eq!(count_keys(&cluster, new), 120);

        operator.run(&arguments).expect(0, "500 keys restored, 100 in the cluster already");
        assert_eq!(count_keys(&cluster, old), 620);
        assert_eq!(count_keys(&cluster, new), 620);
        assert_eq!(cluster.cli(new, &["GET", "{b}shared1"]), "newer");
        assert_eq!(all_settings(&cluster, new), before);
        assert_eq!(setting(&cluster, old, "cluster-allow-reads-when-down"), "no");

        operator.run(&arguments).expect(0, "its link is up");
        assert_eq!(std::fs::read_dir(operator.path("")).unwrap().count(), 1);
    }
}

#[test]
fn rejoin_without_a_restore_renews_the_file_and_leaves_the_decision() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    operator.run(&format!("save {old} keys --yes")).expect(0, "keys");

    let broken = lose_primary(&cluster, Fault::Frozen);
    assert_eq!(cluster.cli(new, &["DEL", "{b}shared2"]), "1");
    let before = all_settings(&cluster, new);
    operator.run(&format!("hold {new} --yes")).expect(0, "holds back");
    broken.bring_back();

    let arguments = format!("rejoin {old} --primary {new} --file keys --yes");

    std::fs::write(operator.path("notes"), "of a person").unwrap();
    operator.run(&format!("rejoin {old} --primary {new} --file notes --yes")).expect(1, "exists already");
    std::fs::remove_file(operator.path("notes")).unwrap();

    operator.run(&format!("{arguments} --no-restore")).expect(0, "The cluster lacks 501 of the 600 keys");
    assert_eq!(count_keys(&cluster, old), 119);
    assert_eq!(count_keys(&cluster, new), 119);
    assert_eq!(all_settings(&cluster, new), before);
    assert_eq!(std::fs::read_dir(operator.path("")).unwrap().count(), 2, "the earlier file is kept");

    operator.run(&format!("restore keys {new} --yes")).expect(0, "501 keys restored");
}

#[test]
fn rejoin_ends_the_hold_for_a_node_that_stays_away() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 1));
        let old = cluster.primary(0);
        let new = cluster.replica(0);
        let operator = Operator::new();
        let _broken = lose_primary(&cluster, fault);
        operator.run(&format!("hold {new} --yes")).expect(0, "holds back");

        operator
            .run(&format!("rejoin {old} --primary {new} --yes"))
            .expect(1, &format!("run `repair hold {new}` again"));

        assert_eq!(setting(&cluster, new, DELAY), "0");
    }
}

#[test]
fn rejoin_that_is_interrupted_in_its_restore_can_be_repeated() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    let broken = lose_primary(&cluster, Fault::Frozen);
    operator.run(&format!("hold {new} --yes")).expect(0, "holds back");
    broken.bring_back();

    assert_eq!(cluster.cli(new, &["CLIENT", "PAUSE", "60000", "WRITE"]), "OK");
    let mut running = operator.start(&format!("rejoin {old} --yes"));
    running.await_text("Saved them");
    running.interrupt("HUP").expect(1, "still holds back its full syncs");

    assert_eq!(cluster.cli(new, &["CLIENT", "UNPAUSE"]), "OK");
    set(&cluster, new, "min-replicas-to-write", "1");
    operator.run(&format!("rejoin {old} --yes")).expect(0, "its link is up");

    assert_eq!(count_keys(&cluster, new), 620);
}

#[test]
fn rejoin_saves_the_replica_of_an_emptied_primary() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1).conf("replica-serve-stale-data no"));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();

    cluster.all(&["CONFIG", "SET", "cluster-replica-no-failover", "yes"]);
    write_keys(&cluster, primary, "b", "", 100);
    await_that("the replica has the keys", || cluster.cli(replica, &["DBSIZE"]) == "100");

    cut_link(&cluster, replica);
    std::fs::remove_file(cluster.file(primary, "dump.rdb")).unwrap_or_default();
    Fault::Killed.apply(&cluster, primary).bring_back();

    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    set(&cluster, replica, "masterauth", "");

    operator.run(&format!("rejoin {replica} --file keys --yes")).expect(0, "100 keys restored");
    await_info(&cluster, replica, "master_link_status", "up");

    assert_eq!(count_keys(&cluster, primary), 100);
}

#[test]
fn rejoin_renames_the_file_of_another_node() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();
    let broken = lose_primary(&cluster, Fault::Frozen);
    operator.run(&format!("save {new} keys --yes")).expect(0, "Saved 120 keys");
    let before = std::fs::read(operator.path("keys")).unwrap();
    operator.run(&format!("hold {new} --yes")).expect(0, "holds back");
    broken.bring_back();

    let call = format!("rejoin {old} --file keys --no-restore --yes");
    let printed = operator.run(&call).expect(0, "Saved them to keys.");

    let earlier = printed.split_whitespace().find(|word| word.starts_with("keys.earlier-")).unwrap();
    assert_eq!(std::fs::read(operator.path(earlier.trim_end_matches('.'))).unwrap(), before);
}

#[test]
fn rejoin_restores_only_the_newest_of_two_copies() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 2).node_timeout_ms(60_000));
    let primary = cluster.primary(0);
    let operator = Operator::new();
    let older = cluster.replica(0);
    let newer = cluster.replica(1);

    write_keys(&cluster, primary, "b", "", 100);
    await_that("the replica has the keys", || count_keys(&cluster, older) == 100);
    cut_link(&cluster, older);

    assert_eq!(cluster.cli(primary, &["DEL", "{b}1"]), "1");
    await_that("the other replica has the deletion", || count_keys(&cluster, newer) == 99);
    cut_link(&cluster, newer);

    std::fs::remove_file(cluster.file(primary, "dump.rdb")).unwrap_or_default();
    Fault::Killed.apply(&cluster, primary).bring_back();
    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    cluster.all(&["CONFIG", "SET", "masterauth", ""]);

    let printed = operator.run(&format!("rejoin {older} --yes")).expect(0, "99 keys restored");

    assert_eq!(printed.matches("is an older copy").count(), 1, "{printed}");
    assert!(printed.contains(&format!("is an older copy: {newer} has later writes")), "{printed}");
    assert_eq!(count_keys(&cluster, primary), 99);
    assert_eq!(std::fs::read_dir(operator.path("")).unwrap().count(), 2, "each copy has a file");
}

#[test]
fn rejoin_each_keeps_the_holds_for_an_absent_node_and_corrects_wrong_pairs() {
    skip_without_server!();
    let cluster = boot(Cluster::of(5, 1).conf("cluster-replica-no-failover yes"));
    let operator = Operator::new();
    let old = [0, 1].map(|shard| cluster.primary(shard));
    let new = [0, 1].map(|shard| cluster.replica(shard));

    for (shard, tag) in ["f", "b"].into_iter().enumerate() {
        cut_link(&cluster, new[shard]);
        write_keys(&cluster, old[shard], tag, "", 10 + shard);
        assert_eq!(cluster.cli(old[shard], &["SAVE"]), "OK");
    }

    for shard in [0, 1] {
        cluster.kill(old[shard]);
        operator.run(&format!("promote {} --without-election --min-keys 0 --yes", new[shard])).expect(0, "");
        operator.run(&format!("hold {} --yes", new[shard])).expect(0, "holds back");
    }

    cluster.start(old[0]);
    let call = format!(
        "rejoin --each {} --primary {},{} --file a,b --no-restore --yes",
        old.join(","),
        new[1],
        new[0]
    );
    let printed = operator.run(&call).expect(1, &format!("repair release {}", new[1]));
    assert_ne!(setting(&cluster, new[1], DELAY), "0");

    cluster.start(old[1]);
    operator.follow_way_forward(&printed);
    assert_eq!(new.map(|node| setting(&cluster, node, DELAY)), ["0", "0"]);
    operator.run(&format!("restore a {} --dry-run", new[0])).expect(0, "lacks 10 of the 10 keys");
    operator.run(&format!("restore b {} --dry-run", new[0])).expect(0, "lacks 11 of the 11 keys");
}
