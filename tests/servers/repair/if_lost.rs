//! `restore --if-lost` restores only after a proven loss, and states the proof or its lack.

use super::harness::{Client, Fault, Operator, await_info, boot, count_keys, cut_link, write_keys};
use common::real_servers::{Cluster, Standalone, await_that};
use common::released::unpack_release;

const NOTHING_LOST: &str = "Restore only to undo deletes or evictions.";

fn delete_keys(node: &str, tag: &str, count: usize) {
    let names = Vec::from_iter((1..=count).map(|number| format!("{{{tag}}}{number}")));
    Client::new(node).send(format!("DEL {}", names.join(" ")));
}

#[test]
fn deletes_of_clients_are_no_loss() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let operator = Operator::new();
    let node = cluster.primary(0);
    let replica = cluster.replica(0);
    await_info(&cluster, replica, "master_link_status", "up");
    write_keys(&cluster, node, "b", "", 5000);
    write_keys(&cluster, node, "f", "", 1);

    for name in ["keys", "old"] {
        operator.run(&format!("save {node} {name} --yes")).expect(0, "Saved 5,001 keys");
    }
    operator.downgrade("old");

    delete_keys(node, "b", 4000);
    delete_keys(node, "f", 1);

    for (name, code, text) in [("keys", 0, "No key is restored"), ("old", 1, "Nothing shows whether")] {
        operator.run(&format!("restore {name} {node} --if-lost --yes")).expect(code, text);
        operator.run_with_input(&format!("restore - {node} --if-lost --yes"), name).expect(code, text);
    }

    operator.run(&format!("promote {replica} --yes")).expect(0, "");
    operator.run(&format!("restore keys {node} --if-lost --yes")).expect(0, "No key is restored");
    assert_eq!(count_keys(&cluster, replica), 1000);

    let printed = operator
        .run(&format!("restore keys {node} --yes"))
        .expect(0, "saved values of the unchanged keys may differ");
    assert!(printed.contains(NOTHING_LOST), "{printed}");
}

#[test]
fn flush_since_the_save_is_named_and_restored() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    let node = cluster.primary(0);
    let mut client = Client::new(node);
    write_keys(&cluster, node, "b", "", 1);
    write_keys(&cluster, node, "f", "", 100);

    for source in ["keys", "-"] {
        let call = format!("restore {source} {node} --if-lost --yes");
        operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 101 keys");
        operator.run_with_input(&call, "keys").expect(0, "No key is restored");

        client.send("FLUSHALL");
        let plan = operator.run(&format!("restore keys {node} --dry-run")).expect(0, "is complete");
        assert!(!plan.contains(NOTHING_LOST), "{plan}");
        operator.run_with_input(&call, "keys").expect(0, "was flushed");
        assert_eq!(count_keys(&cluster, node), 101);
    }
}

#[test]
fn flush_of_unknown_age_is_left_to_the_person() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let operator = Operator::new();
    let node = cluster.primary(0);
    let replica = cluster.replica(0);
    write_keys(&cluster, node, "b", "", 100);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == 100);
    cut_link(&cluster, replica);

    Client::new(node).send("FLUSHALL");
    write_keys(&cluster, node, "b", "new", 100);

    operator.run(&format!("save {replica} keys --yes")).expect(0, "Saved 100 keys");
    operator.run(&format!("restore keys {node} --if-lost --yes")).expect(1, "still lacks 100 keys");
}

#[test]
fn restart_is_a_loss_only_without_the_files() {
    skip_without_server!();
    for (setting, files) in [("appendonly yes", "appendonlydir"), ("appendonly no", "dump.rdb")] {
        let cluster = boot(Cluster::of(1, 0).conf(setting));
        let operator = Operator::new();
        let node = cluster.primary(0);
        write_keys(&cluster, node, "b", "", 1000);
        operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");

        delete_keys(node, "b", 900);
        Client::new(node).send("SAVE");
        Fault::Killed.apply(&cluster, node).bring_back();

        let call = format!("restore keys {node} --if-lost --yes");
        operator.run(&call).expect(1, "To restore anyway, leave out --if-lost");
        assert_eq!(count_keys(&cluster, node), 100);

        let stopped = Fault::Killed.apply(&cluster, node);
        std::fs::rename(cluster.file(node, files), cluster.file(node, "lost")).unwrap();
        stopped.bring_back();
        operator.run(&call).expect(0, "has started without keys");
        assert_eq!(count_keys(&cluster, node), 1000);
    }
}

#[test]
fn only_the_owner_with_a_proof_gets_keys() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let operator = Operator::new();
    let node = cluster.primary(0);
    let other = cluster.primary(1);
    write_keys(&cluster, node, "b", "", 100);
    write_keys(&cluster, node, "f", "", 10);
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");

    let mut client = Client::new(other);
    for command in ["MULTI", "CLUSTER DELSLOTS 3300", "CLUSTER ADDSLOTS 3300", "CLUSTER BUMPEPOCH", "EXEC"] {
        client.send(command);
    }
    await_that("the former owner has deleted the keys", || count_keys(&cluster, node) == 10);

    for source in ["keys", "-"] {
        Client::new(node).send("FLUSHALL");
        let call = format!("restore {source} {node} --if-lost --yes");
        operator.run_with_input(&call, "keys").expect(1, "10 keys restored, 100 left out");
        assert_eq!(count_keys(&cluster, other), 0);
    }
}

#[test]
fn queue_that_drained_before_a_restart_is_not_restored() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0).conf("save 3600 1"));
    let operator = Operator::new();
    let node = cluster.primary(0);
    write_keys(&cluster, node, "b", "", 900);
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");

    delete_keys(node, "b", 900);
    Client::new(node).send("SAVE");
    Fault::Killed.apply(&cluster, node).bring_back();

    operator.run(&format!("restore keys {node} --if-lost --yes")).expect(1, "Nothing shows whether");
    assert_eq!(count_keys(&cluster, node), 0);
}

#[test]
fn dry_run_counts_the_keys_that_the_cluster_lacks() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let operator = Operator::new();
    let node = cluster.primary(0);
    write_keys(&cluster, node, "b", "", 100);
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");

    delete_keys(node, "b", 30);
    let call = format!("restore keys {node} --dry-run");
    operator.run(&call).expect(0, "lacks 30 of the 100 keys");

    let server = Standalone::start();
    Client::new(&server.address).send("MSET a 1 c 2 {b}100 3");
    operator.run(&format!("restore {} {node} --dry-run", server.address)).expect(0, "lacks 2 of the 3 keys");

    cluster.all(&["ACL", "SETUSER", "default", "-exists"]);
    operator.run(&call).expect(0, "lacks an unknown number");
}

fn find_released_file(version: &str) -> String {
    unpack_release(version).join("keys.resp").display().to_string()
}

/// Scripts for version 0.9.0 rely on such a restore.
#[test]
fn source_without_an_origin_is_restored_into_an_empty_cluster() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let server = Standalone::start();
    Client::new(&server.address).send("MSET a 1 b 2 c 3 f 4");
    std::fs::copy(find_released_file("0.6.0"), operator.path("keys")).unwrap();

    for source in [&*server.address, "keys", "-"] {
        cluster.all(&["FLUSHALL"]);
        let call = format!("restore {source} {node} --if-lost --yes");
        operator.run_with_input(&call, "keys").expect(0, "4 keys restored");
    }

    operator.run(&format!("restore keys {node} --if-lost --yes")).expect(0, "No key is restored");
}

#[test]
fn source_without_an_origin_fails_for_an_owner_with_other_keys() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let server = Standalone::start();
    Client::new(&server.address).send("MSET a 1 b 2 c 3");
    std::fs::copy(find_released_file("0.6.0"), operator.path("keys")).unwrap();

    for source in [&*server.address, "keys", "-"] {
        cluster.all(&["FLUSHALL"]);
        write_keys(&cluster, node, "b", "own", 1);

        let call = format!("restore {source} {node} --if-lost --yes");
        operator.run_with_input(&call, "keys").expect(1, "Nothing shows whether");

        assert_eq!(count_keys(&cluster, node), 1);
        assert_ne!(count_keys(&cluster, cluster.primary(1)), 0);
    }
}

#[test]
fn released_file_of_another_cluster_does_not_pass_as_no_loss() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));

    for version in ["0.7.0", "0.8.0", "0.9.0", "0.10.0", "0.11.0", "0.12.0"] {
        let call = format!("restore {} {} --if-lost --yes", find_released_file(version), cluster.primary(0));
        Operator::new().run(&call).expect(1, "still lacks 4 keys");
    }
}
