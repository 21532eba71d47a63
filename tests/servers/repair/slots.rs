//! `assign` and `close-slots`.

use super::harness::{Fault, Operator, all_settings, boot, count_keys, setting, write_keys};
use common::authority::Authority;
use common::real_servers::{Cluster, await_that, id, set};

/// The slot of the tag `b`, which the first of three primaries owns.
const SLOT: &str = "3300";

fn await_value(cluster: &Cluster, node: &str, key: &str, value: &str) {
    await_that(&format!("{key} is {value}"), || cluster.cli(node, &["-c", "GET", key]) == value);
}

fn mark(cluster: &Cluster, node: &str, direction: &str, peer: &str) {
    assert_eq!(cluster.cli(node, &["CLUSTER", "SETSLOT", SLOT, direction, &id(cluster, peer)]), "OK");
}

fn has_marks(cluster: &Cluster, node: &str) -> bool {
    cluster.myself(node).iter().any(|column| column.starts_with('['))
}

#[test]
fn whole_range_goes_back_to_the_node_with_a_few_keys() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let other = cluster.primary(1);
    let operator = Operator::new();
    write_keys(&cluster, owner, "b", "", 8);

    await_that("no node lists the slots", || {
        let mut is_listed = false;
        for node in cluster.nodes() {
            let reply = cluster.cli(node, &["CLUSTER", "DELSLOTSRANGE", "0", "5460"]);
            is_listed |= reply == "OK";
        }
        !is_listed
    });

    operator.run(&format!("assign 0-5460 --to {other} --yes")).expect(1, &format!("may be on {owner}"));

    operator
        .run(&format!("assign 0-5460 --seed {other} --yes"))
        .expect(0, &format!("0-5460 are served by {owner}"));
    await_value(&cluster, other, "{b}8", "value8");

    operator.run(&format!("assign 0-5460 --to {owner}")).expect(0, "owns the slots");
}

#[test]
fn healthy_shard_serves_and_gets_the_slots_of_two_dead_ones() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 0));
        let heir = cluster.primary(2);
        let operator = Operator::new();
        write_keys(&cluster, heir, "a", "", 1);
        let before = all_settings(&cluster, heir);

        let _first = fault.apply(&cluster, cluster.primary(0));
        await_that("the cluster is down", || cluster.cli(heir, &["GET", "{a}1"]).contains("CLUSTERDOWN"));

        let coverage = |value| format!("set cluster-require-full-coverage {value} --seed {heir} --yes");
        operator.run(&coverage("no")).expect(0, &format!("keep their value: {}", cluster.primary(0)));
        await_value(&cluster, heir, "{a}1", "value1");

        let mut early = operator.start(&coverage("yes"));
        early.await_text("would stop the healthy shards");
        early.interrupt("TERM").expect(1, "Interrupted");
        assert_eq!(setting(&cluster, heir, "cluster-require-full-coverage"), "no");

        let _second = fault.apply(&cluster, cluster.primary(1));
        for (shard, slots) in ["0-5460", "5461-10921"].into_iter().enumerate() {
            let mut call = format!("assign {slots} --to {heir} --from {} --yes", cluster.primary(shard));
            if fault != Fault::Killed {
                operator.run(&call).expect(1, "add --owner-is-gone");
                call += " --owner-is-gone";
            }
            operator.run(&call).expect(0, "owns the slots");
        }

        operator.run(&coverage("yes")).expect(0, "is \"yes\" on 1 node");
        await_that("the heir serves", || cluster.cli(heir, &["SET", "{b}1", "x"]) == "OK");
        assert_eq!(all_settings(&cluster, heir), before);
    }
}

#[test]
fn other_nodes_accept_the_heir_of_a_dead_shard() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 1));
        // The last primary has the highest epoch.
        let owner = cluster.primary(2);
        let heir = cluster.primary(0);
        let operator = Operator::new();
        let _broken = [fault.apply(&cluster, cluster.replica(2)), fault.apply(&cluster, owner)];

        operator
            .run(&format!("assign 10922-16383 --to {heir} --from {owner} --owner-is-gone --yes"))
            .expect(0, "owns the slots");

        await_that("clients are served", || {
            cluster.cli(cluster.primary(1), &["-c", "SET", "{a}1", "x"]) == "OK"
        });
        assert_eq!(count_keys(&cluster, heir), 1);
    }
}

#[test]
fn nodes_without_their_tables_get_their_slots_and_meet() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).conf("appendonly yes\nappendfsync always"));
    let operator = Operator::new();
    write_keys(&cluster, cluster.primary(0), "b", "", 5);

    for node in cluster.nodes() {
        cluster.kill(node);
    }

    for (node, slots) in cluster.nodes().iter().zip(["0-5460", "5461-10921", "10922-16383"]) {
        std::fs::remove_file(cluster.file(node, "nodes.conf")).unwrap();
        cluster.start(node);
        operator.run(&format!("assign {slots} --to {node} --yes")).expect(0, "owns the slots");
    }

    operator.run(&format!("meet {} --yes", cluster.nodes().join(" "))).expect(0, "reach each other");
    await_value(&cluster, cluster.primary(2), "{b}5", "value5");
}

#[test]
fn doubled_key_stays_with_its_owner_while_a_replica_of_the_target_has_the_old_value() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let replica = cluster.replica(1);

    // The replica must lack nothing before the first key moves.
    set(&cluster, target, "repl-ping-replica-period", "3600");
    write_keys(&cluster, owner, "b", "", 1);
    mark(&cluster, target, "IMPORTING", owner);
    let port = setting(&cluster, target, "port");
    assert_eq!(cluster.cli(owner, &["MIGRATE", "127.0.0.1", &port, "{b}1", "0", "5000", "COPY"]), "OK");
    assert_eq!(cluster.cli(owner, &["SET", "{b}1", "newer"]), "OK");
    // Since Redis 8.4, DBSIZE leaves out the keys of a slot that the shard does not own.
    await_that("the replica has the old value", || cluster.cli(replica, &["INFO"]).contains("db0:keys=1,"));
    assert_eq!(cluster.cli(replica, &["CLIENT", "PAUSE", "600000", "WRITE"]), "OK");

    let operator = Operator::new();
    let call = format!("close-slots {owner} {target} --yes");
    // Valkey refuses to open the slot while the replica is paused.
    let is_valkey = cluster.cli(target, &["INFO", "server"]).contains("valkey_version");
    operator.run(&call).expect(1, if is_valkey { "NOREPLICAS" } else { "No further key is deleted" });
    assert_eq!(cluster.cli(owner, &["GET", "{b}1"]), "newer");

    cluster.cli(replica, &["CLIENT", "UNPAUSE"]);
    operator.run(&call).expect(0, "Moved 1 key");
    await_value(&cluster, target, "{b}1", "newer");
}

/// Only Valkey waits for its replicas, and refuses to open a slot meanwhile.
#[test]
fn open_slot_moves_when_the_replica_of_its_owner_has_caught_up() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let replica = cluster.replica(0);
    write_keys(&cluster, owner, "b", "", 1);
    mark(&cluster, target, "IMPORTING", owner);
    assert_eq!(cluster.cli(replica, &["CLIENT", "PAUSE", "600000", "WRITE"]), "OK");

    let operator = Operator::new();
    let running = operator.start(&format!("close-slots {owner} {target} --yes"));
    await_that("the owner has refused the mark, or the key has moved", || {
        cluster.cli(owner, &["INFO", "errorstats"]).contains("NOREPLICAS")
            || count_keys(&cluster, target) == 1
    });

    assert_eq!(cluster.cli(replica, &["CLIENT", "UNPAUSE"]), "OK");
    running.wait().expect(0, "Moved 1 key");
}

#[test]
fn open_slot_moves_over_tls_with_a_password_and_a_doubled_key_is_saved() {
    skip_without_server!();
    let authority = Authority::new();
    let (certificate, key) = authority.issue("node", "127.0.0.1");
    let [ca, certificate, key] =
        [authority.path("ca.pem"), certificate, key].map(|path| path.display().to_string());
    let shape = Cluster::of(3, 0)
        .password("test-only")
        .conf("tls-port {spare}\ntls-cluster yes\ntls-auth-clients no")
        .conf(&format!("tls-ca-cert-file {ca}\ntls-cert-file {certificate}\ntls-key-file {key}"));
    let cluster = boot(shape);
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let operator = Operator::new().with("REDISCLI_AUTH", "test-only");

    write_keys(&cluster, owner, "b", "", 250);
    mark(&cluster, target, "IMPORTING", owner);
    let port = setting(&cluster, target, "tls-port");
    let copy = ["MIGRATE", "127.0.0.1", &port, "{b}1", "0", "5000", "COPY", "AUTH", "test-only"];
    assert_eq!(cluster.cli(owner, &copy), "OK");
    assert_eq!(cluster.cli(owner, &["SET", "{b}1", "newer"]), "OK");

    operator.run(&format!("close-slots {owner} --yes")).expect(1, &format!("close-slots {owner} {target}"));

    let printed = operator.run(&format!("close-slots {owner} {target} --yes")).expect(0, "Moved 250 keys");
    assert!(!printed.contains("test-only"));
    assert_eq!(count_keys(&cluster, owner), 0);
    assert!(!has_marks(&cluster, owner));
    assert_eq!(count_keys(&cluster, target), 250);
    assert!(!has_marks(&cluster, target));

    await_value(&cluster, cluster.primary(2), "{b}1", "newer");
    let saved = std::fs::read_dir(operator.path("")).unwrap().next().unwrap().unwrap().path();
    assert!(String::from_utf8_lossy(&std::fs::read(saved).unwrap()).contains("value1"));
}

#[test]
fn first_error_of_migrate_and_a_signal_leave_all_keys_reachable() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let operator = Operator::new();
    write_keys(&cluster, owner, "b", "", 200_000);
    assert_eq!(cluster.cli(owner, &["SETRANGE", "{b}huge", "20000000", "x"]), "20000001");
    mark(&cluster, owner, "MIGRATING", target);

    let call = format!("close-slots {owner} {target}");
    operator.run(&format!("{call} --dry-run")).expect(0, "\"{b}huge\"");

    set(&cluster, target, "maxmemory", "1");
    operator.run(&format!("{call} --yes")).expect(1, "has no memory for more keys");
    operator.run(&format!("{call} --yes --accept-risk")).expect(1, "OOM");
    assert!(cluster.cli(owner, &["INFO", "commandstats"]).contains("cmdstat_migrate:calls=1,"));

    set(&cluster, target, "maxmemory", "0");
    let running = operator.start(&format!("{call} --yes"));
    await_that("keys arrive", || count_keys(&cluster, target) > 0);
    running.interrupt("INT").expect(1, "stay open");
    await_value(&cluster, owner, "{b}7", "value7");

    operator.run(&format!("{call} --yes")).expect(0, "No slot is open");
    assert_eq!([owner, target].map(|node| count_keys(&cluster, node)), [0, 200_001]);
}

#[test]
fn large_slot_moves_in_parts_and_each_doubled_key_is_saved() {
    const KEYS: usize = 110_000;
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let operator = Operator::new();
    let prefix = "x".repeat(100);
    write_keys(&cluster, owner, "b", &prefix, KEYS);
    // The owner has the slot of the tag `f`, too.
    write_keys(&cluster, owner, "f", "", 1000);

    mark(&cluster, target, "IMPORTING", owner);
    let port = setting(&cluster, target, "port");
    let doubled = Vec::from_iter((1..KEYS).step_by(5000).map(|number| format!("{{b}}{prefix}{number}")));
    for key in &doubled {
        assert_eq!(cluster.cli(owner, &["MIGRATE", "127.0.0.1", &port, key, "0", "5000", "COPY"]), "OK");
        assert_eq!(cluster.cli(owner, &["SET", key, "newer"]), "OK");
    }
    // A reply with all names of the slot has 13 MB, and would end the connection.
    set(&cluster, owner, "client-output-buffer-limit", "normal 9mb 0 0");

    let printed =
        operator.run(&format!("close-slots {owner} {target} --yes")).expect(0, "Both nodes had 22 keys");

    assert!(printed.contains(&format!("Keys to move: {KEYS} ")), "{printed}");
    assert_eq!([owner, target].map(|node| count_keys(&cluster, node)), [1000, KEYS]);
    for key in &doubled {
        assert_eq!(cluster.cli(target, &["GET", key]), "newer");
    }
    let saved = std::fs::read_dir(operator.path("")).unwrap().next().unwrap().unwrap().path();
    assert_eq!(String::from_utf8_lossy(&std::fs::read(saved).unwrap()).matches("value").count(), 22);
}

#[test]
fn owner_keeps_a_slot_whose_target_is_broken() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 0));
        let owner = cluster.primary(0);
        let target = cluster.primary(1);
        let operator = Operator::new();
        write_keys(&cluster, owner, "b", "", 5);
        mark(&cluster, owner, "MIGRATING", target);
        let _broken = fault.apply(&cluster, target);

        operator.run(&format!("close-slots {owner} {target} --yes")).expect(1, "does not reply");
        operator.run(&format!("close-slots {owner} --yes")).expect(1, "do not come back");
        operator.run(&format!("close-slots {owner} --yes --accept-risk")).expect(0, "do not come back");

        assert!(!has_marks(&cluster, owner));
        assert_eq!(count_keys(&cluster, owner), 5);
    }
}

#[test]
#[ignore = "needs Valkey 9; make long RUN=repair"]
fn keys_of_all_databases_move() {
    let cluster = boot(Cluster::of(3, 1).conf("cluster-databases 4"));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    assert_eq!(cluster.cli(owner, &["-n", "3", "SET", "{b}1", "third"]), "OK");
    mark(&cluster, target, "IMPORTING", owner);

    Operator::new().run(&format!("close-slots {owner} {target} --yes")).expect(0, "Moved 1 key.");

    assert_eq!(cluster.cli(target, &["-n", "3", "GET", "{b}1"]), "third");
}
