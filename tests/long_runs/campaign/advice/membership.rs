//! Scenarios in which nodes do not know or find each other.

use super::faults::{in_memory, primaries};
use super::fresh_check::IS_FRESH;
use super::servers::{REDIS_7_0, play_on};
use super::stage::{Stage, watch};
use super::{Outcome, Scenario};
use crate::campaign::bus::BusRelays;
use crate::common::exporter::Exporter;
use crate::common::real_servers::{Cluster, free_port, set};

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("address_lost peers_without_the_address", |name| {
        play_on(&[REDIS_7_0])?;
        let stage = Stage::new(name, primaries().node_timeout_ms(30_000));
        let one = stage.node(0);
        let two = stage.node(1);

        stage.cluster.kill(&one);
        stage.cluster.kill(&two);
        stage.cluster.exchange_identity(&one, &stage.cluster, &two);
        let first = stage.cluster.file(&one, "appendonlydir");
        let second = stage.cluster.file(&two, "appendonlydir");
        let spare = stage.cluster.file(&one, "spare");
        for (from, to) in [(&first, &spare), (&second, &first), (&spare, &second)] {
            std::fs::rename(from, to).expect("renamed");
        }

        stage.cluster.start(&one);
        stage.cluster.start(&two);
        std::thread::sleep(std::time::Duration::from_secs(8));
        assert!(stage.send(&one, "CLUSTER NODES").contains("noaddr"), "no address was lost");

        stage.finish()
    }),
    Scenario("address_lost wrong_announced_address", |name| {
        let stage = Stage::new(name, in_memory());
        stage.change(&stage.primary, &format!("CONFIG SET cluster-announce-port {}", free_port()));
        stage.finish()
    }),
    Scenario("address_lost own_address_is_wrong", |name| {
        let stage = Stage::new(name, primaries().conf("cluster-announce-ip \"\"").node_timeout_ms(30_000));
        let node = &stage.primary;
        let before = stage.primary.replace("127.0.0.1", "127.0.0.2");
        set(&stage.cluster, node, "bind", "127.0.0.1 127.0.0.2");
        set(&stage.cluster, node, "cluster-announce-ip", "127.0.0.2");
        for peer in stage.cluster.nodes() {
            stage.await_reply(peer, "CLUSTER NODES", &before);
        }
        stage.exporter.until("the node is polled there", |samples| {
            samples.find("rediscluster_node_up", &[("redis_node", &before)]) == Some(1.0)
        });

        stage.change(node, "CLUSTER SAVECONFIG");
        stage.restart(node);
        stage.finish()
    }),
    Scenario("address_lost wrong_endpoint_type", |name| {
        let stage = Stage::new(name, primaries());
        stage.cluster.all(&["CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname"]);
        stage.finish()
    }),
    Scenario("node_unreachable wrong_announced_address", |name| {
        let stage = Stage::new(name, in_memory());
        stage.change(&stage.replica, &format!("CONFIG SET cluster-announce-port {}", free_port()));
        stage.finish()
    }),
    Scenario("address_lost nodes_at_new_addresses", |name| {
        let mut stage = Stage::new(name, primaries());
        let new = move_all_nodes(&mut stage);
        stage.exporter = watch(&new, "", "");

        stage.follow_until("Introduce");
        for node in &new {
            stage.await_reply(node, "CLUSTER INFO", "cluster_state:ok");
        }
        stage.finish()
    }),
    Scenario("cluster_not_formed nodes_are_alone", |name| {
        let mut stage = Stage::new(name, primaries());
        reset_all(&mut stage);
        stage.finish()
    }),
    Scenario("cluster_not_formed nodes_without_slots", |name| {
        let mut stage = Stage::new(name, primaries());

        reset_all(&mut stage);
        stage.cluster.meet(&stage.node(1));
        stage.cluster.meet(&stage.node(2));
        stage.finish()
    }),
    Scenario("cluster_unreachable lost_node_tables", |name| {
        let stage = Stage::new(name, primaries());

        for node in stage.cluster.nodes() {
            stage.cluster.kill(node);
            std::fs::remove_file(stage.cluster.file(node, "nodes.conf")).expect("nodes.conf");
        }
        for node in stage.cluster.nodes() {
            stage.cluster.start(node);
        }

        stage.finish()
    }),
    Scenario("clusters_merged joined_by_cluster_meet", merge_clusters),
    Scenario("ghost_nodes can_be_removed", |name| {
        let mut stage = Stage::with_config(name, primaries(), "limits: {failover_recent_seconds: 3s}");
        let ghost = stage.cluster.add();
        stage.cluster.meet(&ghost);
        for node in stage.cluster.nodes() {
            stage.await_reply(node, "CLUSTER NODES", &stage.id(&ghost));
        }

        stage.exporter.fresh();
        stage.exporter.fresh();
        stage.cluster.kill(&ghost);
        if IS_FRESH.get() {
            // Without history, the ghost may be a primary that was failed over, which should come back.
            stage.check_without_history = Some("node_failed");
        }

        stage.finish()
    }),
    Scenario("ghost_nodes may_return", |name| {
        let mut stage = Stage::new(name, in_memory());
        let added = stage.add_replica();
        stage.cluster.lose_volume(&added);
        stage.takes_last_resort = true;
        stage.finish()
    }),
    Scenario("node_failed forgotten_node_is_listed_again", |name| {
        play_on(&[REDIS_7_0])?;
        let mut stage = Stage::new(name, in_memory());
        let spare = stage.add_replica();
        let id = stage.id(&spare);
        stage.exporter.fresh();

        stage.cluster.kill(&spare);
        for node in 0..6 {
            stage.await_reply(&stage.node(node), "CLUSTER NODES", ",fail ");
        }
        for node in 0..3 {
            stage.change(&stage.node(node), &format!("CLUSTER FORGET {id}"));
        }

        // The ban lasts for a minute.
        std::thread::sleep(std::time::Duration::from_secs(55));
        assert!(stage.send(&stage.replica, "CLUSTER NODES").contains(&id), "the removal was passed on");
        // Only the history shows the removal.
        stage.serves_old_connections = true;

        stage.finish()
    }),
    Scenario("replica_link_down primary_has_another_address", |name| {
        play_on(&[REDIS_7_0])?;
        let mut stage = Stage::new(name, in_memory().conf("appendonly yes"));
        let new = move_all_nodes(&mut stage);
        stage.exporter = watch(&new, "", "");
        for node in &new[1..] {
            stage.cluster.meet(node);
        }
        for node in &new {
            stage.await_reply(node, "CLUSTER INFO", "cluster_state:ok");
        }
        std::thread::sleep(std::time::Duration::from_secs(8));

        stage.follow_all();
        while new[3..].iter().any(|node| stage.send(node, "INFO replication").contains("link_status:down")) {
            stage.continue_with(name);
            stage.follow_all();
        }
        stage.finish()
    }),
    Scenario("membership_disagrees forgotten_nodes", |name| {
        let stage = Stage::new(name, in_memory());
        stage.forget(&stage.id(&stage.replica));
        stage.finish()
    }),
    Scenario("node_suspected wrong_bus_port", |name| {
        let stage = Stage::new(name, in_memory());
        stage.change(&stage.replica, &format!("CONFIG SET cluster-announce-bus-port {}", free_port()));
        stage.finish()
    }),
    Scenario("quorum_lost", |name| {
        let stage = Stage::new(name, primaries());
        let nodes = stage.cluster.nodes();
        let wrong_port = free_port();
        let bus_ports: Vec<String> =
            nodes.iter().map(|node| format!("@{}", stage.setting(node, "cluster-port"))).collect();

        for node in nodes {
            stage.cluster.kill(node);
        }
        for node in nodes {
            for port in &bus_ports {
                stage.edit_node_table(node, port, |line| line.replace(port, &format!("@{wrong_port}")));
            }
            stage.cluster.start(node);
            stage.change(node, &format!("CONFIG SET cluster-announce-bus-port {wrong_port}"));
        }

        stage.finish()
    }),
    Scenario("slot_maps_disagree cut_off_from_the_owner", |name| {
        let mut stage = Stage::new(name, in_memory());
        let bus = BusRelays::start(&stage.cluster);
        stage.cluster.all(&["CONFIG", "SET", "cluster-node-timeout", "60000"]);

        bus.isolate(&[&stage.node(4)]);
        for node in [stage.node(2), stage.node(0)] {
            stage.change(&node, &format!("CLUSTER SETSLOT 1 NODE {}", stage.id(&stage.node(2))));
        }

        stage.follow_up_to("reconnect");
        bus.reconnect();
        stage.finish()
    }),
    Scenario("too_few_primaries", |name| {
        let mut stage = Stage::new(name, Cluster::of(2, 0));
        let new = stage.start_new_server();

        stage.follow_all();
        // The beginning of the plan. `planned_restarts` runs whole ones.
        let nodes = format!("--cluster-from {} --cluster-to {}", stage.id(&stage.primary), stage.id(&new));
        stage.run(&format!("redis-cli --cluster reshard {new} {nodes} --cluster-slots 10"));
        stage.finish()
    }),
];

/// Kills all nodes, and starts them at new addresses, which it returns.
fn move_all_nodes(stage: &mut Stage) -> Vec<String> {
    let old = stage.cluster.nodes().to_vec();
    for node in &old {
        stage.cluster.kill(node);
    }

    let mut new = Vec::new();
    for node in &old {
        new.push(stage.cluster.start_elsewhere(node));
    }
    new
}

/// Makes all nodes new and empty, for an exporter that has not seen them before.
fn reset_all(stage: &mut Stage) {
    stage.cluster.all(&["FLUSHALL"]);
    stage.cluster.all(&["CLUSTER", "RESET", "HARD"]);
    stage.keys = 0;
    stage.exporter = watch(stage.cluster.nodes(), "", "");
}

/// Another cluster wins the slots of the first shard by their epoch, and loses the others.
fn merge_clusters(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, primaries().node_timeout_ms(15_000));
    let own = stage.cluster.nodes().to_vec();

    let other = [stage.cluster.add(), stage.cluster.add()];
    for (node, slots, epoch) in [(&other[0], "0 5460", 100), (&other[1], "5461 16383", 1)] {
        stage.change(node, &format!("CLUSTER ADDSLOTSRANGE {slots}"));
        stage.change(node, &format!("CLUSTER SET-CONFIG-EPOCH {epoch}"));
    }
    let bus_port = stage.setting(&other[1], "cluster-port");
    stage.change(&other[0], &format!("CLUSTER MEET {} {bus_port}", other[1].replace(':', " ")));
    for node in &other {
        stage.await_reply(node, "CLUSTER INFO", "cluster_state:ok");
    }

    stage.exporter = Exporter::with_file(&format!(
        "clusters: [{{name: a, seeds: {own:?}}}, {{name: b, seeds: {other:?}}}]"
    ));
    stage.exporter.fresh();
    stage.exporter.fresh();

    stage.change(&own[0], "SAVE");
    let _backup = stage.start_backup(&own[0]);

    stage.cluster.meet(&other[0]);
    let bus = BusRelays::start(&stage.cluster);

    stage.follow_up_to("copy_data_directory");
    bus.isolate(&[&other[0], &other[1]]);
    // Only the first cluster had keys.
    stage.decide_to_restore();
    stage.finish()
}
