//! `save` on nodes that are in trouble.

use std::io::Read;
use std::path::Path;
use std::process::{Child, Stdio};

use rce_cluster::model::info::Info;
use rce_cluster::model::server_version::Feature;

use super::harness::{
    Client, Fault, Operator, all_settings, await_info, boot, count_keys, limit_memory, list_way_forward,
    setting, write_keys,
};
use common::real_servers::{Cluster, Standalone, await_that, cli, set, signal};

/// Starts a save to standard output, and returns when it has begun to write. The save blocks until more is read.
fn start_blocked_save(operator: &Operator, node: &str) -> Child {
    let mut command = operator.command(&format!("save {node} - --yes"));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdout.as_mut().unwrap().read_exact(&mut [0; 1000]).unwrap();
    child
}

#[test]
fn saves_a_replica_that_refuses_reads_and_leaves_no_setting() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let shape =
            Cluster::of(3, 1).conf("replica-serve-stale-data no\nrepl-timeout 3\nrepl-ping-replica-period 1");
        let cluster = boot(shape);
        let primary = cluster.primary(0);
        let replica = cluster.replica(0);
        let operator = Operator::new();

        set(&cluster, replica, "cluster-replica-no-failover", "yes");
        write_keys(&cluster, primary, "b", "", 20_000);
        await_that("the replica has the keys", || cluster.cli(replica, &["DBSIZE"]) == "20000");
        let before = all_settings(&cluster, replica);

        let _broken = fault.apply(&cluster, primary);
        await_info(&cluster, replica, "master_link_status", "down");
        await_that("the cluster is down", || {
            cluster.cli(replica, &["CLUSTER", "INFO"]).contains("cluster_state:fail")
        });

        let printed = operator.run(&format!("save {replica} keys --yes")).expect(0, "Saved 20,000 keys");
        assert!(printed.contains("CONFIG SET cluster-allow-reads-when-down no"), "the way back");
        operator.run(&format!("save {replica} --yes")).expect(0, &cluster.file(replica, "dump.rdb"));
        assert_eq!(all_settings(&cluster, replica), before);

        for name in ["INT", "TERM", "HUP"] {
            let mut child = start_blocked_save(&operator, replica);
            assert_eq!(setting(&cluster, replica, "replica-serve-stale-data"), "yes");

            signal(child.id(), name);
            assert_eq!(child.wait().unwrap().code(), Some(1));
            assert_eq!(all_settings(&cluster, replica), before);
        }
    }
}

/// The node refuses a batch while the next one is already on its way.
#[test]
fn save_has_each_key_once_if_the_cluster_goes_down_meanwhile() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    write_keys(&cluster, node, "b", "", 60_000);
    // The first of these keys is measured twice, and the second needs a batch of its own.
    for (name, bytes) in [("{b}medium", "20000"), ("{b}large", "5000000")] {
        cluster.cli(node, &["SETRANGE", name, bytes, "x"]);
    }

    let child = start_blocked_save(&operator, node);
    let _broken = Fault::Killed.apply(&cluster, cluster.primary(1));
    await_that("the cluster is down", || cluster.cli(node, &["GET", "{b}1"]).contains("CLUSTERDOWN"));
    cluster.cli(node, &["CONFIG", "RESETSTAT"]);
    let output = child.wait_with_output().unwrap();

    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(printed.contains("Saved 60,002 keys"), "{printed}");
    assert!(cluster.cli(node, &["INFO", "errorstats"]).contains("CLUSTERDOWN"), "a batch was refused");
    assert_eq!(setting(&cluster, node, "cluster-allow-reads-when-down"), "no");
}

#[test]
fn save_fails_if_the_node_loses_its_keys_meanwhile() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    await_info(&cluster, replica, "master_link_status", "up");
    write_keys(&cluster, primary, "b", "", 20_000);

    let child = start_blocked_save(&operator, primary);
    assert_eq!(cluster.cli(replica, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    await_info(&cluster, primary, "master_link_status", "up");

    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("keys can be missing"));
    assert!(!String::from_utf8_lossy(&output.stdout).contains("crc32="));
}

#[test]
fn save_of_a_node_that_is_away_fails_and_leaves_no_file() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 0));
        let node = cluster.primary(0);
        let operator = Operator::new();
        let _broken = fault.apply(&cluster, node);

        operator
            .run(&format!("save {node} keys --seed {} --yes", cluster.primary(1)))
            .expect(1, "does not reply");
        assert!(!operator.path("keys").exists());
    }
}

#[test]
fn full_node_evicts_nothing_while_it_is_saved() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let mut client = Client::new(cluster.primary(0));
    for number in 0..2000 {
        client.send(format!("SETRANGE {{b}}{number} 5000 x"));
    }

    limit_memory(&cluster, node, 700_000.0);

    Operator::new().run(&format!("save {node} keys --yes")).expect(0, "Saved 2,000 keys");

    assert_eq!(count_keys(&cluster, node), 2000);
}

#[test]
fn key_that_does_not_fit_is_named_before_any_key_is_read() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    write_keys(&cluster, node, "b", "", 5000);
    Client::new(node).send("SETRANGE {b}report 4000000 x");
    limit_memory(&cluster, node, 2e6);

    operator.run(&format!("save {node} keys --dry-run")).expect(1, "The key \"{b}report\" has");
    let printed = operator.run(&format!("save {node} keys --yes")).expect(1, "makes it evict keys");
    assert!(!cluster.cli(node, &["INFO", "commandstats"]).contains("cmdstat_dump"));
    operator.run(list_way_forward(&printed)[0]).expect(0, "It has 5,001 keys");

    set(&cluster, node, "maxmemory-policy", "noeviction");
    operator.run(&format!("save {node} keys --yes")).expect(1, "makes it refuse writes");
    operator.run(&format!("save {node} keys --yes --accept-risk")).expect(0, "Saved 5,001 keys");
}

#[test]
fn key_that_exceeds_a_limit_for_clients_is_named_before_any_key_is_read() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    Client::new(node).send("SETRANGE report 3000000 x");

    for (setting, limit, no_limit) in
        [("maxmemory-clients", "2mb", "0"), ("client-output-buffer-limit", "normal 0 2mb 5", "normal 0 0 0")]
    {
        set(&cluster, node, setting, limit);
        let printed = operator
            .run(&format!("save {node} keys --yes"))
            .expect(1, &format!("and {setting} of {node} leaves"));
        assert_eq!(list_way_forward(&printed), [format!("save {node} --yes")]);
        set(&cluster, node, setting, no_limit);
    }

    assert!(!cluster.cli(node, &["INFO", "commandstats"]).contains("cmdstat_dump"));
}

#[test]
fn saved_keys_stay_idle_where_the_server_allows_that() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    if Feature::SafeNoTouch.is_in(&Info::parse(&cluster.cli(node, &["INFO"]).replace('\n', "\r\n")))
        != Some(true)
    {
        return;
    }
    let idle_time = || cluster.cli(node, &["OBJECT", "IDLETIME", "{b}1"]).parse::<u64>().unwrap();
    write_keys(&cluster, node, "b", "", 1);
    await_that("the key is idle", || idle_time() >= 3);

    Operator::new().run(&format!("save {node} keys --yes")).expect(0, "Saved 1 key");

    assert!(idle_time() >= 3);
}

#[test]
fn killed_save_leaves_no_file_that_looks_whole() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    write_keys(&cluster, node, "b", "", 200_000);
    let list_files =
        || Vec::from_iter(std::fs::read_dir(operator.path("")).unwrap().map(|file| file.unwrap().path()));

    let running = operator.start(&format!("save {node} keys --yes"));
    await_that("keys are written", || list_files().iter().any(|file| file.metadata().unwrap().len() > 1000));
    drop(running.interrupt("KILL"));

    assert!(!operator.path("keys").exists());
    std::fs::rename(&list_files()[0], operator.path("renamed")).unwrap();
    operator.run("saved").expect(0, ", incomplete, saved from");

    std::fs::remove_file(operator.path("renamed")).unwrap();
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 200,000 keys");
    assert!(!operator.run("saved").expect(0, "keys: ").contains("incomplete"));
}

#[test]
fn save_on_the_server_waits_for_a_rewrite_and_reports_a_failure() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).conf("appendonly yes"));
    let node = cluster.primary(0);
    let operator = Operator::new();

    write_keys(&cluster, node, "b", "", 100);
    set(&cluster, node, "rdb-key-save-delay", "20000");
    cluster.cli(node, &["BGREWRITEAOF"]);
    set(&cluster, node, "rdb-key-save-delay", "0");
    write_keys(&cluster, node, "b", "new", 300);

    let file = cluster.file(node, "dump.rdb");
    operator.run(&format!("save {node} --yes")).expect(0, &file);
    let copy = Standalone::with_copy_of(Path::new(&file).parent().unwrap());
    assert_eq!(cli(&copy.address, None, &["DBSIZE"]), "400");

    let rewrites = cluster.number(node, &["INFO"], "aof_rewrites");
    operator.run(&format!("save {node} --aof --yes")).expect(0, "appendonlydir");
    assert_eq!(cluster.number(node, &["INFO"], "aof_rewrites"), rewrites + 1.0);

    // A directory cannot be replaced by the new file.
    std::fs::remove_file(&file).unwrap();
    std::fs::create_dir(&file).unwrap();
    operator.run(&format!("save {node} --yes")).expect(1, "has not written its RDB file");
}
