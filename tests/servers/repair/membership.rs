//! `forget`, `meet`, `resync`, `set` and `copy-functions`, and the refusal on a managed service.

use super::harness::{Client, Fault, Operator, await_info, boot, count_keys, setting, write_keys};
use common::real_servers::{Cluster, await_that, id, set};

#[test]
fn dead_replica_is_forgotten_on_all_nodes_at_once() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(2, 1));
        let ghost = id(&cluster, cluster.replica(1));
        let operator = Operator::new();
        let call = format!("forget {ghost} --seed {} --yes", cluster.primary(0));

        operator.run(&call).expect(1, "runs and replies");

        let _broken = fault.apply(&cluster, cluster.replica(1));
        operator.run(&call).expect(0, "gone from the tables of 3 nodes");
        for node in &cluster.nodes()[..3] {
            let table = cluster.cli(node, &["CLUSTER", "NODES"]);
            assert!(!table.lines().any(|line| line.starts_with(&ghost)));
        }

        operator.run(&call).expect(0, "No node lists");
    }
}

#[test]
fn nodes_at_new_addresses_meet_and_replicas_follow() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 1).conf("appendonly yes\nappendfsync always"));
    write_keys(&cluster, cluster.primary(0), "b", "", 20);
    let old = cluster.nodes().to_vec();

    for node in &old {
        cluster.kill(node);
    }
    let mut new = Vec::new();
    for node in &old {
        new.push(cluster.start_elsewhere(node));
    }

    Operator::new().run(&format!("meet {} --yes", new.join(" "))).expect(0, "reach each other");

    // If the nodes have flagged each other before they meet, a replica can win an election. Its old primary then follows it.
    for shard in 0..3 {
        let pair = [cluster.primary(shard), cluster.replica(shard)];
        await_that(&format!("one of {pair:?} follows the other"), || {
            pair.iter().any(|node| cluster.cli(node, &["INFO"]).contains("master_link_status:up"))
        });
    }
    assert_eq!(count_keys(&cluster, cluster.primary(0)), 20);
    assert_eq!(count_keys(&cluster, cluster.replica(0)), 20);
}

#[test]
fn meet_refuses_another_cluster_and_a_broken_node_and_outlasts_a_ban() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let guide = cluster.primary(0);
    let node = cluster.primary(2);
    let operator = Operator::new();
    let other = boot(Cluster::of(3, 0));

    operator.run(&format!("meet {guide} {} --yes", other.primary(0))).expect(1, "another cluster");

    for fault in Fault::Killed.or_all() {
        let broken = fault.apply(&other, other.primary(1));
        operator
            .run(&format!("meet {} {} --yes", other.primary(0), other.primary(1)))
            .expect(1, "does not reply");
        broken.bring_back();
    }

    operator
        .run(&format!("forget {node} --on {guide} --on {} --yes --accept-risk", cluster.primary(1)))
        .expect(0, "gone");

    let mut first = operator.start(&format!("meet {guide} {} --yes", node.replace("127.0.0.1", "localhost")));
    first.await_text("CLUSTER MEET 127.0.0.1");
    drop(first.interrupt("HUP"));

    operator.run(&format!("meet {guide} {node} --yes")).expect(0, "reach each other");
    await_that("all slots are served", || {
        cluster.cli(guide, &["CLUSTER", "INFO"]).contains("cluster_state:ok")
    });
}

/// Redis 7.0 refuses `CLUSTER NODES` while it loads a full sync.
#[test]
fn meet_outlasts_the_loading_of_a_new_replica() {
    skip_without_server!();
    let slow_loading = "key-load-delay 20000\nloading-process-events-interval-bytes 1024\nrdbcompression no";
    let mut cluster = boot(Cluster::of(1, 0).conf(slow_loading));
    let new = cluster.add();
    let guide = cluster.primary(0);
    let mut client = Client::new(guide);
    for number in 0..200 {
        client.send(format!("SETRANGE {number} 2000 x"));
    }

    Operator::new().run(&format!("meet {guide} {new} --as-replica --yes")).expect(0, "as a replica");

    await_info(&cluster, &new, "master_link_status", "up");
    assert_eq!(count_keys(&cluster, &new), 200);
}

#[test]
fn load_does_not_count_towards_the_wait_for_a_plan() {
    skip_without_server!();
    // The wait is 19 s with this node timeout, and the load takes 25 s.
    let slow_loading = "key-load-delay 125000\nloading-process-events-interval-bytes 1024\nrdbcompression no";
    let cluster = boot(Cluster::of(1, 1).conf(slow_loading).conf("cluster-replica-no-failover yes"));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let mut client = Client::new(primary);
    for number in 0..200 {
        client.send(format!("SETRANGE {number} 2000 x"));
    }
    client.send("SAVE");
    cluster.kill(primary);
    cluster.start(primary);

    let ended = Operator::new().run(&format!("resync {replica} --dry-run"));

    assert!(ended.printed.contains("is loading its data"), "{}", ended.printed);
    assert_eq!(count_keys(&cluster, primary), 200, "{}", ended.printed);
}

/// Makes the first replica fall back to `SYNC`, with which it acknowledges no writes.
pub(super) fn fall_back_to_sync(cluster: &Cluster) {
    let primary = cluster.primary(0);
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "-psync"]), "OK");
    cluster.cli(primary, &["CLIENT", "KILL", "TYPE", "replica"]);
    await_that("it uses SYNC", || cluster.cli(primary, &["INFO"]).contains("state=online,offset=0,"));
    await_info(cluster, cluster.replica(0), "master_link_status", "up");
    assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "+psync"]), "OK");
}

#[test]
fn replica_that_crashes_just_after_its_reset_takes_no_slots() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    write_keys(&cluster, primary, "b", "old", 20);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == 20);
    fall_back_to_sync(&cluster);
    assert_eq!(cluster.cli(replica, &["SAVE"]), "OK");
    write_keys(&cluster, primary, "b", "new", 20);

    let mut watcher = Client::new(replica);
    let running = operator.start(&format!("resync {replica} --yes"));
    while format!("{:?}", watcher.send("ROLE")).contains("slave") {}
    cluster.kill(replica);
    let printed = running.wait().expect(1, "Way forward");
    cluster.start(replica);

    // The run could not send its last commands, so it asks the person to send them when the node replies.
    let left = printed.split_once("Temporary changes are left.").map_or("", |(_, rest)| rest);
    for (_, command) in left.lines().filter_map(|line| line.split_once(&format!("{replica}> "))) {
        await_that(command, || cluster.cli(replica, &Vec::from_iter(command.split(' '))) == "OK");
    }
    operator.follow_way_forward(&printed);
    assert_eq!([primary, replica].map(|node| count_keys(&cluster, node)), [40, 40]);
    assert_eq!(cluster.myself(primary)[2], "myself,master");
}

#[test]
fn replica_that_uses_sync_is_reset_and_attached_again() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let old_id = id(&cluster, replica);
    let operator = Operator::new();
    write_keys(&cluster, primary, "b", "", 20);
    fall_back_to_sync(&cluster);

    operator.run(&format!("resync {old_id} --seed {replica} --yes")).expect(0, "acknowledges its writes");
    for node in cluster.nodes() {
        assert!(!cluster.cli(node, &["CLUSTER", "NODES"]).lines().any(|row| row.starts_with(&old_id)));
    }
    assert_eq!(count_keys(&cluster, replica), 20);
    operator.run(&format!("resync {replica}")).expect(0, "acknowledges its writes");

    cluster.all(&["CONFIG", "SET", "cluster-replica-no-failover", "yes"]);
    for fault in Fault::Killed.or_all().into_iter().rev() {
        let broken = fault.apply(&cluster, primary);
        operator.run(&format!("resync {replica} --yes")).expect(1, "cannot be queried");
        assert_eq!(count_keys(&cluster, replica), 20);
        broken.bring_back();
    }
}

#[test]
fn interrupted_resync_keeps_its_settings_until_the_way_forward_has_waited_for_the_sync() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    let read_settings = || {
        [
            setting(&cluster, primary, "min-replicas-to-write"),
            setting(&cluster, replica, "replica-serve-stale-data"),
        ]
    };
    write_keys(&cluster, primary, "b", "", 20);
    fall_back_to_sync(&cluster);
    set(&cluster, primary, "min-replicas-to-write", "1");
    set(&cluster, primary, "repl-diskless-sync-delay", "200");

    let running = operator.start(&format!("resync {replica} --yes"));
    await_that("the replica waits", || cluster.cli(primary, &["INFO"]).contains("state=wait_bgsave"));
    let printed = running.interrupt("HUP").expect(1, "Interrupted");

    assert_eq!(read_settings(), ["0", "no"]);
    assert!(printed.contains(&format!("min-replicas-to-write on {primary}")));

    set(&cluster, primary, "repl-diskless-sync-delay", "0");
    operator.follow_way_forward(&printed);
    assert_eq!(read_settings(), ["1", "yes"]);
}

#[test]
fn copies_functions_and_settings_unless_a_provider_runs_the_servers() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let [source, other, third] = [0, 1, 2].map(|shard| cluster.primary(shard));
    let operator = Operator::new();

    for (node, result) in [(source, 1), (other, 2)] {
        let code = format!("#!lua name=lib\nredis.register_function('f', function() return {result} end)");
        assert_eq!(cluster.cli(node, &["FUNCTION", "LOAD", &code]), "lib");
    }

    let call = format!("copy-functions {source} {other} {third} --yes");
    operator.run(&call).expect(1, "add --replace");
    operator.run(&format!("{call} --replace")).expect(0, "has the libraries lib");
    assert_eq!([other, third].map(|node| cluster.cli(node, &["FCALL", "f", "0"])), ["1", "1"]);

    operator.run(&format!("set repl-backlog-size 2mb {other} --yes")).expect(0, "is \"2097152\" on 1 node");
    operator.run(&format!("set maxmemory-policy none {other} --yes")).expect(1, "refuses CONFIG SET");
    operator.run(&format!("set nonsense 1 {other} --yes")).expect(1, "has no setting");
    let printed = operator.run(&format!("set requirepass hidden {other} --yes")).expect(4, "password");
    assert!(!printed.contains("hidden"));

    let config = format!("clusters:\n  - name: c\n    service: elasticache\n    seeds: [\"{source}\"]\n");
    std::fs::write(operator.path("config.yaml"), config).unwrap();
    let calls = [
        "promote N",
        "assign 1 --to N",
        "close-slots N",
        "set maxclients 99 N",
        "forget N",
        "meet N N",
        "resync N",
    ];
    for call in calls.map(|call| call.replace('N', other)) {
        operator
            .run(&format!("{call} --yes --config.file config.yaml"))
            .expect(1, "not available on AWS ElastiCache");
    }

    let outage = operator.run(&format!("promote {other} --primary-is-gone --yes --config.file config.yaml"));
    let printed = outage.expect(1, "AWS repairs");
    assert!(!printed.contains("test-failover"));
    assert_ne!(setting(&cluster, other, "maxclients"), "99");
}
