//! Keys in slots that their node does not own: `save` and `move-orphans`.

use super::harness::{Client, Fault, Operator, boot, count_keys, write_keys};
use common::real_servers::{Cluster, await_that, id};

/// Leaves 50 keys on the first primary in a slot of the second, which has 10 of them, too.
pub(super) fn boot_with_orphans() -> Cluster {
    let cluster = boot(Cluster::of(3, 0).conf("cluster-require-full-coverage no"));
    write_orphans(&cluster);
    cluster
}

pub(super) fn write_orphans(cluster: &Cluster) {
    let node = cluster.primary(0);
    let owner = cluster.primary(1);
    let slot = cluster.cli(node, &["CLUSTER", "KEYSLOT", "c"]);
    let mut client = Client::new(node);

    write_keys(cluster, node, "b", "", 5);
    write_keys(cluster, owner, "c", "", 10);

    client.send(format!("CLUSTER SETSLOT {slot} IMPORTING {}", id(cluster, owner)));
    for number in 1..=50 {
        client.send("ASKING");
        client.send(format!("SET {{c}}{number} orphaned"));
    }
    client.send(format!("CLUSTER SETSLOT {slot} STABLE"));
}

fn has_open_slot(cluster: &Cluster) -> bool {
    cluster.myself(cluster.primary(0)).iter().any(|column| column.starts_with('['))
}

#[test]
fn orphaned_keys_are_saved_and_moved_without_overwriting() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot_with_orphans();
        let node = cluster.primary(0);
        let owner = cluster.primary(1);
        let operator = Operator::new();
        let _broken = fault.apply(&cluster, cluster.primary(2));

        operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 55 keys");
        operator.run(&format!("move-orphans {node} --dry-run")).expect(0, "Move 50 keys");
        assert!(!has_open_slot(&cluster));

        operator
            .run(&format!("move-orphans {node} --yes"))
            .expect(0, "40 keys restored, 10 in the cluster already");
        assert_eq!([node, owner].map(|node| count_keys(&cluster, node)), [5, 50]);

        let files =
            Vec::from_iter(std::fs::read_dir(operator.path("")).unwrap().map(|file| file.unwrap().path()));
        let dropped = files.iter().find(|file| file.to_string_lossy().ends_with("-dropped.resp")).unwrap();
        let values = String::from_utf8_lossy(&std::fs::read(dropped).unwrap()).matches("orphaned").count();
        assert_eq!(files.len(), 2);
        assert_eq!(values, 10);

        assert_eq!(cluster.cli(owner, &["GET", "{c}10"]), "value10");
        assert_eq!(cluster.cli(owner, &["GET", "{c}11"]), "orphaned");
        assert!(!has_open_slot(&cluster));

        operator.run(&format!("move-orphans {node} --yes")).expect(0, "has no orphaned keys");
    }
}

#[test]
fn orphaned_keys_stay_if_their_owner_does_not_take_them() {
    skip_without_server!();
    let cluster = boot_with_orphans();
    let node = cluster.primary(0);
    let owner = cluster.primary(1);
    let operator = Operator::new();

    assert_eq!(cluster.cli(owner, &["CLIENT", "PAUSE", "60000", "WRITE"]), "OK");
    let running = operator.start(&format!("move-orphans {node} --yes"));
    await_that("RESTORE waits", || cluster.number(owner, &["INFO"], "blocked_clients") > 0.0);
    assert!(has_open_slot(&cluster));

    running.interrupt("INT").expect(1, "Interrupted");
    assert!(!has_open_slot(&cluster));

    for fault in [Fault::Frozen, Fault::BlackHoled, Fault::Killed] {
        let broken = fault.apply(&cluster, owner);
        operator.run(&format!("move-orphans {node} --yes")).expect(1, "cannot move now");
        assert!(!has_open_slot(&cluster));
        broken.bring_back();
    }

    assert_eq!(count_keys(&cluster, node), 55);
}

#[test]
fn orphans_behind_the_mark_of_a_killed_run_are_moved() {
    skip_without_server!();
    let cluster = boot_with_orphans();
    let node = cluster.primary(0);
    let owner = cluster.primary(1);
    let slot = cluster.cli(node, &["CLUSTER", "KEYSLOT", "c"]);
    Client::new(node).send(format!("CLUSTER SETSLOT {slot} IMPORTING {}", id(&cluster, owner)));

    Operator::new().run(&format!("move-orphans {node} --yes")).expect(0, "40 keys restored");

    assert_eq!(count_keys(&cluster, node), 5);
    assert!(!has_open_slot(&cluster));
}

#[test]
fn check_confirms_orphaned_keys_with_a_second_count() {
    skip_without_server!();
    let cluster = boot_with_orphans();

    let output = std::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"))
        .args(["check", "--poll.interval", "1s", "--poll.timeout", "900ms", cluster.primary(1)])
        .output()
        .unwrap();

    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("P2 orphaned_keys"), "{report}");
    assert!(report.contains("50 orphaned keys"), "{report}");
}
