//! What a person can get wrong: the cluster, the file, the flags, or the moment.

use std::io::Write;
use std::net::TcpListener;
use std::process::Command;

use super::harness::{
    Client, Operator, Running, await_info, boot, count_keys, cut_link, limit_memory, setting, write_keys,
};
use common::real_servers::{Cluster, await_that, id, set, signal};

const DELAY: &str = "repl-diskless-sync-delay";

#[test]
fn keys_never_go_to_another_cluster_than_the_named_one_or_that_of_their_file() {
    skip_without_server!();
    let own = boot(Cluster::of(3, 0));
    let other = boot(Cluster::of(3, 0));
    let node = own.primary(0);
    let stranger = other.primary(0);
    let operator = Operator::new();
    write_keys(&own, node, "b", "own", 70);
    write_keys(&other, stranger, "b", "other", 50);
    operator.run(&format!("save {node} keys --yes --cluster.name shop")).expect(0, "Cluster: shop, 3 nodes");

    let restore = |seed: &str, flags: &str| operator.run(&format!("restore keys {seed} {flags} --yes"));
    restore(node, "").expect(0, &format!("saved from {node} of the cluster shop on 20"));
    restore(stranger, "").expect(1, "from the 50 keys of this one. To go on nevertheless, add --accept-risk");
    restore(node, &format!("--seed {stranger}")).expect(1, "does not belong to the cluster");

    let config = format!("clusters: [{{ name: shop, seeds: ['{stranger}'] }}]");
    std::fs::write(operator.path("config.yaml"), config).unwrap();
    restore(node, "--config.file config.yaml").expect(1, "does not belong to the cluster");
    operator.run(&format!("hold {node} --config.file config.yaml --yes")).expect(1, "does not belong");
    assert_eq!(count_keys(&other, stranger), 50);

    for flags in ["--accept-risk", "--config.file config.yaml"] {
        restore(stranger, flags).expect(0, "70 keys restored");
        other.all(&["FLUSHALL"]);
        write_keys(&other, stranger, "b", "other", 50);
    }

    other.all(&["FLUSHALL"]);
    restore(stranger, "").expect(0, "this one is empty");
}

#[test]
fn dry_run_ends_no_hold_and_a_replica_gets_one_only_on_request() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();

    operator.run(&format!("hold {replica} --yes")).expect(1, &format!("`repair hold {primary}` instead"));
    operator.run(&format!("hold {replica} --yes --accept-risk")).expect(0, "Caution: ");

    operator.run(&format!("promote {primary} --primary-is-emptied --dry-run")).expect(0, "Dry run");
    assert_ne!(setting(&cluster, replica, DELAY), "0");
}

#[test]
fn save_keeps_the_name_of_a_file_from_another_history() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let old = cluster.primary(0);
    let new = cluster.replica(0);
    let operator = Operator::new();

    write_keys(&cluster, old, "b", "shared", 100);
    await_that("the replica has the keys", || count_keys(&cluster, new) == 100);
    cut_link(&cluster, new);
    write_keys(&cluster, old, "b", "lost", 10);
    let save = format!("save {old} keys --yes");
    operator.run(&save).expect(0, "Saved 110 keys");

    assert_eq!(cluster.cli(new, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    await_info(&cluster, old, "master_link_status", "up");
    operator.run(&save).expect(1, "has another replication history now");

    operator.run(&format!("restore keys {new} --yes")).expect(0, "10 keys restored");
    await_that("the replica has the keys", || count_keys(&cluster, old) == 110);

    assert_eq!(cluster.cli(old, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    operator.run(&format!("{save} --dry-run")).expect(1, "has another replication history now");
    operator.run(&save).expect(1, "the present keys are in keys.newer-");
    operator.run(&format!("{save} --accept-risk")).expect(0, "The earlier file is kept");
}

#[test]
fn save_leaves_the_mark_of_a_migration() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    write_keys(&cluster, source, "b", "", 10);

    Client::new(target).send(format!("CLUSTER SETSLOT 3300 IMPORTING {}", id(&cluster, source)));
    Client::new(source).send(format!("CLUSTER SETSLOT 3300 MIGRATING {}", id(&cluster, target)));
    Client::new(source).send(format!("MIGRATE {} {{b}}1 0 5000", target.replace(':', " ")));

    Operator::new().run(&format!("save {target} keys --yes")).expect(0, "Saved 1 key");

    assert!(cluster.myself(target).iter().any(|column| column.starts_with("[3300-<-")));
}

#[test]
fn restore_of_values_that_grow_leaves_room_for_the_application() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let mut client = Client::new(node);
    for number in 0..300 {
        client.send(format!("SET {number} {}", "x".repeat(30_000)));
    }
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 300 keys");

    for policy in ["noeviction", "allkeys-lru"] {
        client.send("FLUSHALL SYNC");
        let used = cluster.number(node, &["INFO"], "used_memory");
        set(&cluster, node, "maxmemory-policy", policy);
        set(&cluster, node, "maxmemory", &(used + 5_000_000.0).to_string());

        operator.run(&format!("restore keys {node} --yes")).expect(1, "has no memory for more keys");
        for number in 0..100 {
            client.send(format!("SETRANGE app{number} 500 x"));
        }

        assert!(count_keys(&cluster, node) > 200);
        assert_eq!(cluster.number(node, &["INFO"], "evicted_keys"), 0.0);
    }

    operator.run(&format!("restore keys {node} --yes --accept-risk")).expect(0, "has evicted");
}

/// `make long RUN=repair` also runs this test on Redis 6.2, which lacks the usual commands for each of these operations.
#[test]
fn restore_evicts_keys_only_from_a_cache_that_was_announced_as_full() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let mut client = Client::new(node);
    let fill = |prefix: &str, count: usize| {
        let mut client = Client::new(node);
        for number in 0..count {
            client.send(format!("SET {prefix}{number} {}", "x".repeat(30_000)));
        }
    };
    let count_evicted = || cluster.number(node, &["INFO"], "evicted_keys");
    fill("saved", 300);
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 300 keys");
    client.send("FLUSHALL SYNC");
    limit_memory(&cluster, node, 5e6);

    fill("live", 300);
    let call = format!("restore keys {node}");
    operator.run(&format!("{call} --dry-run")).expect(0, "is a full cache, and evicts other keys");
    operator.run(&format!("{call} --yes")).expect(0, "300 keys restored");

    // The restored keys have no TTL, so they would displace all keys that this policy can evict.
    client.send("FLUSHALL SYNC");
    client.send("CONFIG SET maxmemory-policy volatile-lru");
    for number in 0..300 {
        client.send(format!("SET session{number} {} EX 9000", "x".repeat(30_000)));
    }
    operator.run(&format!("{call} --yes")).expect(1, "refuse the writes of clients when none is left");
    client.send(format!("SET session {} EX 9000", "x".repeat(30_000)));

    client.send("FLUSHALL SYNC");
    let evicted = count_evicted();
    operator.run(&format!("{call} --yes")).expect(1, "has no memory for more keys");
    assert_eq!(count_evicted(), evicted);
}

#[test]
fn steps_for_a_split_brain_and_for_unassigned_slots_work_on_every_server() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();

    assert_eq!(cluster.cli(node, &["SET", "kept", "value", "EX", "5000"]), "OK");
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 1 key");
    assert_eq!(cluster.cli(node, &["DEL", "kept"]), "1");
    operator.run(&format!("restore keys {node} --yes")).expect(0, "1 key restored");
    let time_to_live: u64 = cluster.cli(node, &["TTL", "kept"]).parse().unwrap();
    assert!((4000..=5000).contains(&time_to_live));

    set(&cluster, node, "repl-diskless-sync", "no");
    for (operation, is_diskless) in [("hold", "yes"), ("release", "no")] {
        operator.run(&format!("{operation} {node} --yes")).expect(0, "full syncs");
        assert_eq!(setting(&cluster, node, "repl-diskless-sync"), is_diskless);
    }

    assert_eq!(cluster.cli(node, &["CLUSTER", "DELSLOTS", "100", "101"]), "OK");
    operator.run(&format!("assign 100-101 --to {node} --yes")).expect(0, "owns the slots");
}

#[test]
fn handover_needs_no_login_where_redis_cli_needs_none() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let add_user = "ACL SETUSER monitor on >reads +ping +info +cluster|nodes +cluster|info +config|get";
    cluster.all(&Vec::from_iter(add_user.split(' ')));
    await_info(&cluster, cluster.replica(0), "master_link_status", "up");

    let operator = Operator::new()
        .with("REDIS_CLUSTER_EXPORTER_DEFAULTS__USERNAME", "monitor")
        .with("REDIS_CLUSTER_EXPORTER_DEFAULTS__PASSWORD", "reads");
    operator.run(&format!("promote {} --yes", cluster.replica(0))).expect(0, "is the primary");
}

#[test]
fn run_under_nohup_outlasts_a_hangup() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    write_keys(&cluster, node, "b", "", 10);
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");

    cluster.all(&["FLUSHALL"]);
    cluster.all(&["CLIENT", "PAUSE", "60000", "WRITE"]);

    let mut command = Command::new("nohup");
    command
        .arg(env!("CARGO_BIN_EXE_redis-cluster-exporter"))
        .args(["repair", "restore"])
        .arg(operator.path("keys"))
        .args([node, "--yes"]);
    let running = Running::start(command);
    await_that("RESTORE waits", || cluster.number(node, &["INFO"], "blocked_clients") > 0.0);

    signal(running.id(), "HUP");
    cluster.all(&["CLIENT", "UNPAUSE"]);

    running.wait().expect(0, "10 keys restored");
}

#[test]
fn endless_reply_ends_the_run() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let mut sent = client.write_all(b"+");
            while sent.is_ok() {
                sent = client.write_all(&[b'x'; 1 << 16]);
            }
        }
    });

    Operator::new().run(&format!("hold {address} --dry-run")).expect(1, "is too large");
}

#[test]
fn typed_password_is_not_repeated() {
    for arguments in [
        "restore admin:hunter2@127.0.0.1:1 127.0.0.1:1",
        "restore hunter2@127.0.0.1:1 127.0.0.1:1",
        "restore redis://127.0.0.1:1?password=hunter2 127.0.0.1:1",
        "save 127.0.0.1:1 redis://:hunter2@127.0.0.1:1",
        "hold unix://admin:hunter2@/run/redis.sock",
        "hold unix:///run/redis.sock?pass=hunter2",
        "hold 127.0.0.1:1,password=hunter2",
        "set rediss://:hunter2@127.0.0.1:1 maxmemory 1gb",
    ] {
        let printed = Operator::new().run(arguments).expect(4, "REDISCLI_AUTH");
        assert!(!printed.contains("hunter2"), "{arguments}");
    }
}
