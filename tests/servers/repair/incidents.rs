//! The file under the name of `--file` is from the present incident, and `rejoin` reports a sync that no hold has stopped.

use std::fs;

use super::harness::{Client, Fault, Operator, await_info, boot, count_keys, cut_link, setting, write_keys};
use common::real_servers::{Cluster, await_that, set};

/// A shard with 100 keys, and a person who follows the steps for its replica.
struct Shard {
    cluster: Cluster,
    operator: Operator,
}

impl Shard {
    fn new() -> Self {
        let cluster = boot(Cluster::of(3, 1).conf("cluster-replica-no-failover yes"));
        let this = Self { cluster, operator: Operator::new() };
        this.fill("old", 100);
        this
    }

    fn primary(&self) -> &str {
        self.cluster.primary(0)
    }

    fn replica(&self) -> &str {
        self.cluster.replica(0)
    }

    fn fill(&self, prefix: &str, count: usize) {
        await_that("the primary takes writes", || self.cluster.cli(self.primary(), &["DEL", "{b}"]) == "0");
        write_keys(&self.cluster, self.primary(), "b", prefix, count);

        let keys = count_keys(&self.cluster, self.primary());
        await_that("the replica has the keys", || count_keys(&self.cluster, self.replica()) == keys);
    }

    /// Cuts the replica off, and restarts its primary without keys.
    fn empty_primary(&self) {
        cut_link(&self.cluster, self.replica());
        let stopped = Fault::Killed.apply(&self.cluster, self.primary());
        fs::remove_file(self.cluster.file(self.primary(), "dump.rdb")).unwrap_or_default();
        stopped.bring_back();
        await_that("the primary serves", || self.cluster.cli(self.primary(), &["EXISTS", "{b}"]) == "0");
    }

    fn hold(&self) {
        self.operator.run(&format!("hold {} --yes", self.primary())).expect(0, "holds back");
    }

    fn reconnect(&self) {
        set(&self.cluster, self.replica(), "masterauth", "");
    }

    fn await_link(&self) {
        await_info(&self.cluster, self.replica(), "master_link_status", "up");
    }

    #[track_caller]
    fn rejoin(&self, code: i32, text: &str) {
        let call =
            format!("rejoin {} --primary {} --file keys --no-restore --yes", self.replica(), self.primary());
        self.operator.run(&call).expect(code, text);
    }

    #[track_caller]
    fn save(&self, code: i32, text: &str) {
        self.operator.run(&format!("save {} keys --yes", self.replica())).expect(code, text);
    }

    #[track_caller]
    fn assert_restore_finds(&self, text: &str) {
        self.operator.run(&format!("restore keys {} --dry-run", self.primary())).expect(0, text);
    }

    /// Plays an incident that leaves 100 keys in the file.
    fn rescue_replica(&self) {
        self.empty_primary();
        self.hold();
        self.reconnect();
        self.rejoin(0, "Saved them to keys.");
    }

    fn read_file(&self) -> Vec<u8> {
        fs::read(self.operator.path("keys")).unwrap()
    }

    fn has_file_with(&self, bytes: &[u8]) -> bool {
        let mut files = fs::read_dir(self.operator.path("")).unwrap();
        files.any(|file| fs::read(file.unwrap().path()).unwrap() == bytes)
    }
}

#[test]
fn partial_sync_leaves_an_empty_file_in_place_of_an_earlier_incident() {
    skip_without_server!();
    let shard = Shard::new();
    shard.rescue_replica();
    let earlier = shard.read_file();
    shard.fill("new", 10);
    await_that("the dataset is some seconds old", || {
        let client = shard.cluster.cli(shard.replica(), &["CLIENT", "LIST", "TYPE", "master"]);
        (0..3).all(|age| !client.contains(&format!(" age={age} ")))
    });

    cut_link(&shard.cluster, shard.replica());
    shard.hold();
    shard.reconnect();
    shard.rejoin(0, "Wrote keys as an empty file");

    assert!(shard.has_file_with(&earlier));
    shard.rejoin(0, "its link is up");
    assert_eq!(fs::read_dir(shard.operator.path("")).unwrap().count(), 2);

    shard.operator.run(&format!("restore keys {} --yes", shard.primary())).expect(0, "keys is empty");
    let restore_from_input = format!("restore - {} --yes", shard.primary());
    shard.operator.run_with_input(&restore_from_input, "keys").expect(0, "is empty");
    assert_eq!(count_keys(&shard.cluster, shard.primary()), 10);
}

#[test]
fn copy_without_writes_of_its_own_is_kept_and_not_offered() {
    skip_without_server!();
    let shard = Shard::new();
    cut_link(&shard.cluster, shard.replica());
    assert_eq!(shard.cluster.cli(shard.primary(), &["DEL", "{b}old1", "{b}old2"]), "2");

    // The backlog no longer has the deletions, so the replica needs a full sync.
    set(&shard.cluster, shard.primary(), "repl-backlog-size", "16kb");
    for _ in 0..20 {
        assert_eq!(shard.cluster.cli(shard.primary(), &["SET", "{b}old3", &"x".repeat(20_000)]), "OK");
    }

    shard.hold();
    shard.reconnect();
    shard.rejoin(0, "The file is kept as keys.outdated-");

    shard.operator.run(&format!("restore keys {} --yes", shard.primary())).expect(0, "keys is empty");
    assert_eq!(count_keys(&shard.cluster, shard.primary()), 98);
    assert_eq!(fs::read_dir(shard.operator.path("")).unwrap().count(), 2);
    shard.rejoin(0, "its link is up");
}

#[test]
fn file_that_was_saved_under_the_hold_stays_although_its_replica_reported_a_link() {
    skip_without_server!();
    let shard = Shard::new();
    shard.hold();
    shard.save(0, "keys");
    let saved = shard.read_file();

    assert_eq!(shard.cluster.cli(shard.primary(), &["FLUSHALL"]), "OK");
    shard.rejoin(0, "keys stays as it is");

    assert_eq!(shard.read_file(), saved);
}

#[test]
fn repeated_steps_keep_the_keys_of_the_first_call() {
    skip_without_server!();
    let shard = Shard::new();
    shard.rescue_replica();
    let saved = shard.read_file();

    shard.rejoin(0, "keys stays as it is");
    shard.hold();
    shard.rejoin(0, "keys stays as it is");
    shard.save(1, "keeps its name");

    assert_eq!(shard.read_file(), saved);
}

#[test]
fn restored_file_loses_its_name_at_the_next_hold_although_the_link_has_stayed() {
    skip_without_server!();
    let shard = Shard::new();
    shard.rescue_replica();
    shard.operator.run(&format!("restore keys {} --yes", shard.primary())).expect(0, "100 keys restored");

    shard.hold();
    shard.rejoin(0, "Wrote keys as an empty file");

    shard.rejoin(0, "its link is up");
}

#[test]
fn copy_from_before_a_flush_keeps_its_name_after_the_partial_sync() {
    skip_without_server!();
    let shard = Shard::new();
    cut_link(&shard.cluster, shard.replica());
    Client::new(shard.primary()).send("FLUSHALL");
    shard.save(0, "Saved 100 keys");
    shard.hold();
    shard.reconnect();
    shard.await_link();

    shard.rejoin(0, "keys stays as it is");

    shard.assert_restore_finds("lacks 100 of the 100 keys");
}

#[test]
fn backup_and_copy_of_an_earlier_absence_lose_the_name() {
    skip_without_server!();
    let shard = Shard::new();
    for is_backup in [true, false] {
        if !is_backup {
            cut_link(&shard.cluster, shard.replica());
        }
        shard.save(0, "Saved 100 keys");
        shard.reconnect();

        cut_link(&shard.cluster, shard.replica());
        shard.hold();
        shard.reconnect();
        shard.rejoin(0, "The earlier file is kept");

        shard.assert_restore_finds("keys is empty");
    }
}

#[test]
fn far_smaller_copy_of_a_new_incident_takes_the_name() {
    skip_without_server!();
    let shard = Shard::new();
    shard.rescue_replica();

    shard.fill("second", 20);
    shard.rescue_replica();
    shard.assert_restore_finds("of the 20 keys");

    shard.fill("third", 2);
    shard.empty_primary();
    shard.save(0, "Saved 2 keys");
    shard.assert_restore_finds("has 2 keys");
}

#[test]
fn node_that_stays_away_gets_an_empty_file() {
    skip_without_server!();
    let shard = Shard::new();
    shard.rescue_replica();
    let earlier = shard.read_file();
    shard.cluster.kill(shard.replica());
    shard.hold();

    shard.rejoin(1, "has not come back");

    shard.assert_restore_finds("The file that had this name before is keys.earlier-");
    assert!(shard.has_file_with(&earlier));
}

#[test]
fn each_node_of_a_shard_finds_its_keys_under_its_name() {
    skip_without_server!();
    for is_one_call in [true, false] {
        let cluster = boot(Cluster::of(1, 2).node_timeout_ms(60_000));
        let primary = cluster.primary(0);
        let first = cluster.replica(0);
        let second = cluster.replica(1);
        let operator = Operator::new();

        write_keys(&cluster, primary, "b", "", 100);
        for replica in [first, second] {
            await_that("the replica has the keys", || count_keys(&cluster, replica) == 100);
            cut_link(&cluster, replica);
        }

        fs::remove_file(cluster.file(primary, "dump.rdb")).unwrap_or_default();
        Fault::Killed.apply(&cluster, primary).bring_back();
        await_that("the primary serves", || cluster.cli(primary, &["EXISTS", "{b}"]) == "0");

        operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
        cluster.all(&["CONFIG", "SET", "masterauth", ""]);

        let together = vec![format!("--each {first},{second} --file a,b")];
        let apart = vec![format!("{first} --file a"), format!("{second} --file b")];
        let calls = if is_one_call { together } else { apart };
        // Each call runs twice.
        for call in calls.iter().chain(&calls) {
            operator
                .run(&format!("rejoin {call} --primary {primary} --no-restore --yes"))
                .expect(0, "its link is up");
        }

        for name in ["a", "b"] {
            operator
                .run(&format!("restore {name} {primary} --dry-run"))
                .expect(0, "lacks 100 of the 100 keys");
        }
    }
}

#[test]
fn dash_is_the_name_of_a_file() {
    skip_without_server!();
    let shard = Shard::new();
    let call = format!("rejoin {} --file - --no-restore", shard.replica());

    shard.operator.run(&format!("{call} --dry-run")).expect(0, "");
    assert!(!shard.operator.path("-").exists());

    shard.operator.run(&format!("{call} --yes")).expect(0, "Wrote ./- as an empty file");
    shard.operator.run(&format!("restore ./- {} --yes", shard.primary())).expect(0, "is empty");
}

#[test]
fn rejoin_fails_after_a_full_sync_without_a_hold() {
    skip_without_server!();
    let shard = Shard::new();
    let other = shard.cluster.primary(1);
    shard.empty_primary();
    shard.operator.run(&format!("hold {other} --yes")).expect(0, "holds back");
    shard.reconnect();
    shard.await_link();

    let call = format!("rejoin {} --primary {other} --file keys --no-restore --yes", shard.replica());
    for _ in 0..2 {
        shard.operator.run(&call).expect(1, &format!("has copied {} in a full sync", shard.primary()));
    }

    assert_eq!(setting(&shard.cluster, other, "repl-diskless-sync-delay"), "0");
    shard.assert_restore_finds("keys is empty");
}

#[test]
fn full_sync_without_a_hold_is_no_failure_after_a_save() {
    skip_without_server!();
    let shard = Shard::new();
    shard.empty_primary();
    shard.save(0, "Saved 100 keys");
    shard.reconnect();
    shard.await_link();

    shard.rejoin(0, "keys stays as it is");
}

#[test]
fn rejoin_holds_the_primary_that_its_node_is_about_to_copy() {
    skip_without_server!();
    let shard = Shard::new();
    let other = shard.cluster.primary(1);
    shard.empty_primary();
    set(&shard.cluster, shard.primary(), "repl-diskless-sync", "yes");
    set(&shard.cluster, shard.primary(), "repl-diskless-sync-delay", "15");
    shard.operator.run(&format!("hold {other} --yes")).expect(0, "holds back");
    shard.reconnect();

    let call = format!("rejoin {} --primary {other} --file keys --no-restore --yes", shard.replica());
    shard.operator.run(&call).expect(0, "has no hold yet");

    shard.assert_restore_finds("lacks 100 of the 100 keys");
    assert_eq!(setting(&shard.cluster, shard.primary(), "repl-diskless-sync-delay"), "15");
    assert_eq!(setting(&shard.cluster, other, "repl-diskless-sync-delay"), "0");
}
