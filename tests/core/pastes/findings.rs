//! What node tables, CLUSTER INFO and INFO show alone and together.

use rce_cluster::commands::CommandId::{ClusterInfo, ClusterNodes, Info};

use super::{cluster_info, dead_shard, judge, recorded, table};
use common::captures;

const FRAGMENTED: &str =
    "# Memory\nused_memory:5000000000\nused_memory_rss:12000000000\nmem_fragmentation_ratio:2.40\n";

/// The tables of `a`, which is cut off, and of its promoted replica.
fn split_tables() -> [String; 2] {
    let flagged =
        [('b', "master", "master,fail?"), ('c', "master", "master,fail?"), ('d', "slave", "slave,fail?")];
    let promoted = [
        ('a', "master", "master,fail"),
        ('a', " 0-5460", ""),
        ('d', "slave a", "master -"),
        ('d', "1 connected", "7 connected 0-5460"),
    ];
    [table('a', &flagged), table('d', &promoted)]
}

#[test]
fn one_node_table_shows_failed_and_suspected_nodes() {
    let suspected = |node| (node, "master", "master,fail?");
    for (text, wanted) in [
        (table('a', &[]), "ok"),
        (dead_shard(), "P1 slots_uncovered node_failed"),
        (table('b', &[('a', "master", "master,fail")]), "P1 slots_uncovered node_failed"),
        (
            table(
                'b',
                &[
                    ('a', "192.0.2.1:6379@16379 master", ":0@0 master,noaddr"),
                    ('a', "1 connected", "1 disconnected"),
                ],
            ),
            "P1 slots_uncovered ghost_nodes",
        ),
        (table('a', &[suspected('b'), suspected('c')]), "P1 quorum_lost node_suspected"),
        (table('a', &[suspected('b')]), "P2 node_suspected"),
        (table('a', &[('e', "slave", "slave,fail")]), "P2 replicas_missing node_failed"),
        (table('a', &[('b', "2 connected", "1 connected")]), "P2 epoch_collision"),
        (
            table('a', &[]) + &"9".repeat(40) + " 192.0.2.9:6379 handshake - 1 0 0 disconnected\n",
            "P3 ghost_nodes",
        ),
    ] {
        judge(&text).assert_outline(wanted).assert_says("one node's view, that of 192.0.2.");
    }

    let report = judge(&dead_shard());
    assert_eq!(report.findings()[0]["subject"]["slots"], "0-5460");
    report.assert_says("192.0.2.1:6379 is flagged as FAIL: 33 % of the slots are uncovered. Its replica 192.0.2.4:6379 is flagged as FAIL, too");
}

#[test]
fn tables_of_several_nodes_show_a_split_brain_and_one_table_does_not_exclude_it() {
    let [old, new] = split_tables();
    for text in [format!("{old}{new}"), format!("=== one ===\n{new}\n=== two ===\n{old}")] {
        let report = judge(&text);
        assert!(report.outline().starts_with("P1 split_brain"), "{}", report.text);
        report.assert_says("the views of 2 nodes, 192.0.2.1:6379, 192.0.2.4:6379");
    }

    judge(&table('a', &[]))
        .assert_says("split_brain, ")
        .assert_says("this needs the node tables of all nodes");
}

#[test]
fn later_table_of_the_same_node_replaces_the_earlier_one() {
    judge(&format!("{}after the repair:\n{}", dead_shard(), table('e', &[])))
        .assert_outline("ok")
        .assert_says("paste, lines 1-6: not judged: the text has this reply of the same node again");
}

#[test]
fn saved_table_is_named_as_such() {
    judge(&(table('b', &[]).replace("1700000000000", "0") + "vars currentEpoch 6 lastVoteEpoch 0\n"))
        .assert_outline("ok")
        .assert_says("paste, lines 1-7: nodes.conf of 192.0.2.2:6379")
        .assert_says("not which nodes run");
}

#[test]
fn cluster_info_alone_counts_slots() {
    // The state, the numbers of assigned, PFAIL and FAIL slots, and the outline.
    for (state, slots, wanted) in [
        ("ok", [16384, 0, 0], "ok"),
        ("fail", [0, 0, 0], "P2 cluster_not_formed"),
        ("fail", [16383, 0, 0], "P1 slots_uncovered"),
        ("ok", [16384, 0, 5461], "P1 slots_uncovered"),
        ("fail", [16384, 10923, 0], "P1 quorum_lost"),
        ("ok", [16384, 5461, 0], "P2 node_suspected"),
        ("fail", [16384, 0, 0], "P1 commands_refused"),
    ] {
        judge(&cluster_info(state, slots, 6))
            .assert_outline(wanted)
            .assert_says("The text has no node table");
    }

    let both = dead_shard() + &cluster_info("fail", [16384, 0, 5461], 6);
    assert_eq!(judge(&both).assert_outline("P1 slots_uncovered node_failed").findings().len(), 3);
}

#[test]
fn new_node_forms_no_cluster() {
    let alone = "1".repeat(40) + " :7000@17000 myself,master - 0 0 0 connected\n";
    judge(&alone).assert_outline("P2 cluster_not_formed");
    judge(&(alone + FRAGMENTED))
        .assert_outline("P2 cluster_not_formed fragmentation_high fragmentation_elevated");
}

#[test]
fn info_alone_is_judged_by_the_fields_that_it_has() {
    let full = "used_memory:990000000\nmaxmemory:1000000000\nmaxmemory_policy:";
    for (text, wanted) in [
        (FRAGMENTED, "P2 fragmentation_high fragmentation_elevated"),
        ("used_memory:900000\nused_memory_rss:10000000\nmem_fragmentation_ratio:11.1\n", "ok"),
        (&format!("{full}noeviction\n"), "P1 memory_exhaustion"),
        (&format!("{full}allkeys-lru\n"), "ok"),
        // Without the section Keyspace, the keys may all have a TTL.
        (&format!("{full}volatile-lru\n"), "unknown"),
        (&format!("{full}volatile-lru\ndb0:keys=100,expires=0,avg_ttl=0\n"), "P1 memory_exhaustion"),
        ("role:slave\nmaster_link_status:down\nmaster_link_down_since_seconds:900\n", "P2 replica_link_down"),
        ("master_link_status:**down**\n", "P2 replica_link_down"),
        ("loading:0\nrdb_last_bgsave_status:err  this is the problem\n", "P2 persistence_failing"),
        ("rdb_last_bgsave_status:err#here\n", "P2 persistence_failing"),
        ("used_memory:990\nused_memory_lua:1\nmaxmemory:1000\n", "unknown"),
        ("# Persistence\nrdb_last_bgsave_status:err\n", "P2 persistence_failing"),
        ("connected_clients:9900\nmaxclients:10000\n", "P2 clients_near_limit"),
        ("connected_clients:990\nmaxclients:10", "unknown"),
        ("# Server\nredis_version:7.2.4\n", "unknown"),
    ] {
        judge(text)
            .assert_outline(wanted)
            .assert_says("INFO of a node that the text does not name, shown as HOST:6379");
    }
}

#[test]
fn info_belongs_to_the_node_of_its_prompt_heading_or_table() {
    let a = table('a', &[]);
    let b = table('b', &[]);

    for (text, node) in [
        (format!("{a}{FRAGMENTED}"), "192.0.2.1:6379"),
        (format!("{a}192.0.2.3:6379> info\n{FRAGMENTED}"), "192.0.2.3:6379"),
        (format!("{a}$ redis-cli -h 192.0.2.5 info memory\n{FRAGMENTED}"), "192.0.2.5:6379"),
        (format!("=== x ===\n{a}=== y ===\n{b}=== x ===\n{FRAGMENTED}"), "192.0.2.1:6379"),
        (format!("{a}{b}{FRAGMENTED}"), "HOST:6379"),
        (format!("{a}{b}{FRAGMENTED}tcp_port:7003\n").replace("3:6379@", "3:7003@"), "192.0.2.3:7003"),
    ] {
        let report = judge(&text);
        report.assert_outline("P2 fragmentation_high fragmentation_elevated");
        assert_eq!(report.findings()[0]["subject"]["nodes"][0], node, "{}", report.text);
    }
}

#[test]
fn open_slot_is_named() {
    let open = format!("0-5460 [42->-{}]", "b".repeat(40));
    judge(&table('a', &[('a', "0-5460", &open)]))
        .assert_says("A migration of 1 slot from 192.0.2.1:6379 to 192.0.2.2:6379 is open: 42.");
}

#[test]
fn many_open_slots_are_counted() {
    let marks = Vec::from_iter((0..500).map(|slot| format!("[{}->-{}]", 9 * slot, "b".repeat(40))));
    let open = format!("0-5460 {}", marks.join(" "));

    judge(&table('a', &[('a', "0-5460", &open)]))
        .assert_says("A migration of 500 slots from")
        .assert_says("81 and 490 more.");
}

#[test]
fn recorded_healthy_nodes_have_no_finding_alone_or_together() {
    for state in captures::states().into_iter().filter(|state| state.name == "healthy") {
        let texts = recorded(&state, &[ClusterInfo, ClusterNodes, Info]);
        for text in [&texts[0], &texts[texts.len() - 1], &texts.concat()] {
            let report = judge(text);
            assert_eq!(report.outline(), "ok", "{state}: {}", report.text);
            assert_eq!(report.json["paste"]["skipped"], serde_json::json!([]), "{state}: {}", report.text);
        }
    }
}

/// The findings about the recorded faults of real servers, from nothing but their node tables.
#[test]
fn recorded_faults_are_found_and_no_step_can_lose_data() {
    let mut found = 0;
    for state in captures::states().into_iter().filter(|state| state.server == "redis-7.0.15") {
        let tables = recorded(&state, &[ClusterNodes]).concat();
        if !tables.contains("myself") {
            continue;
        }

        let report = judge(&tables);
        for dangerous in ["Caution", "FAILOVER", "FORGET ", "ADDSLOTS", "SHUTDOWN", "MEET", "REPLICATE"] {
            let commands = report.findings().iter().map(|finding| finding["commands"].to_string());
            assert!(!commands.collect::<String>().contains(dangerous), "{state}: {}", report.text);
        }

        for (name, code) in [("split_brain_active", "split_brain"), ("quorum_lost", "quorum_lost")] {
            if state.name == name {
                assert!(report.outline().starts_with("P1"), "{}", report.text);
                assert!(report.outline().contains(code), "{}", report.text);
                found += 1;
            }
        }
    }

    assert_eq!(found, 2);
}

#[test]
fn failed_primary_is_not_started_while_its_replica_may_have_the_keys() {
    let failed = [('a', "master", "master,fail")];
    for own in ['b', 'd'] {
        let report = judge(&table(own, &failed));
        assert_eq!(report.findings()[0]["situation"], "silent_replica_may_have_the_keys");
        let last = report.findings()[0]["commands"].as_array().unwrap().last().unwrap().to_string();
        assert!(last.contains("redis-cluster-exporter check 192.0.2."), "{}", report.text);
    }
}

#[test]
fn replies_behind_the_same_prompt_replace_each_other_only_if_it_names_one_host() {
    let failing = cluster_info("fail", [16384, 10923, 0], 6);
    let healthy = cluster_info("ok", [16384, 0, 0], 6);

    judge(&format!("x.x.x.x:6379> cluster info\n{failing}x.x.x.x:6379> cluster info\n{healthy}"))
        .assert_outline("P1 quorum_lost");

    judge(&format!("192.0.2.1:6379> cluster info\n{failing}192.0.2.1:6379> cluster info\n{healthy}"))
        .assert_outline("ok")
        .assert_says("lines 2-10: not judged");

    judge(&format!("Earlier I saw\n`cluster_state:fail`\nbut now:\n{healthy}")).assert_outline("ok");
}
