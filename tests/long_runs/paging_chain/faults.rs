//! The faults and planned operations that each cluster goes through.

use std::thread::sleep;
use std::time::Duration;

use super::incident::{Fault, WatchedCluster};
use crate::campaign::bus::BusRelays;
use crate::campaign::load::{LoadGenerator, write_bytes};
use common::real_servers::{Cluster, await_that};
use common::real_servers::{id, set};

/// Whether `by` flags the node PFAIL or FAIL.
fn flags(cluster: &Cluster, by: &str, node: &str) -> bool {
    let nodes = cluster.cli(by, &["CLUSTER", "NODES"]);
    let mut columns = nodes.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    let prefix = format!("{node}@");
    columns.any(|line| line.len() > 2 && line[1].starts_with(&prefix) && line[2].contains("fail"))
}

fn reply_contains(cluster: &Cluster, node: &str, words: &[&str], what: &str) -> bool {
    cluster.cli(node, words).contains(what)
}

fn set_on_all(cluster: &Cluster, name: &str, value: &str) {
    for node in cluster.nodes() {
        set(cluster, node, name, value);
    }
}

/// Clusters of three primaries without replicas.
pub(crate) fn without_replicas(cluster: &Cluster, watched: WatchedCluster<'_>, full: bool) {
    let _load = LoadGenerator::start(cluster.nodes());
    let first = cluster.primary(0);
    let second = cluster.primary(1);
    let third = cluster.primary(2);

    watched.play(&Fault {
        what: "primary killed, no replica",
        pages: &["slots_uncovered"],
        begin: &|| cluster.kill(third),
        is_visible: &|| flags(cluster, first, third),
        end: &|| cluster.start(third),
    });

    if !full {
        return;
    }

    watched.play(&Fault {
        what: "two of three primaries killed",
        pages: &["quorum_lost"],
        begin: &|| {
            cluster.kill(second);
            cluster.kill(third);
        },
        is_visible: &|| flags(cluster, first, third),
        end: &|| {
            cluster.start(third);
            cluster.start(second);
        },
    });
}

/// A cluster of three primaries of which all nodes are killed.
pub(crate) fn all_nodes_killed(cluster: &Cluster, watched: WatchedCluster<'_>) {
    watched.play(&Fault {
        what: "all nodes killed",
        pages: &["cluster_unreachable"],
        begin: &|| {
            for node in cluster.nodes() {
                cluster.kill(node);
            }
        },
        is_visible: &|| true,
        end: &|| {
            for node in cluster.nodes() {
                cluster.start(node);
            }
        },
    });
}

/// Faults of the exporters. Their chain watches no other cluster.
pub(crate) fn exporter_faults(cluster: &Cluster, watched: WatchedCluster<'_>) {
    let first = cluster.primary(0);
    let third = cluster.primary(2);

    watched.play_without_pages("an exporter of the pair hangs for a minute", &|| {
        watched.chain.signal_exporters(1, "STOP");
        sleep(Duration::from_secs(60));
        watched.chain.signal_exporters(1, "CONT");
    });

    watched.play(&Fault {
        what: "primary killed, no replica; both exporters hang for 40 s while it pages",
        pages: &["slots_uncovered"],
        begin: &|| {
            cluster.kill(third);
            await_that("its peer flags it", || flags(cluster, first, third));
        },
        is_visible: &|| true,
        end: &|| {
            watched.chain.signal_exporters(2, "STOP");
            sleep(Duration::from_secs(40));
            watched.chain.signal_exporters(2, "CONT");
            // The exporters poll again, and the fault is unchanged.
            sleep(Duration::from_secs(20));
            cluster.start(third);
        },
    });

    watched.play(&Fault {
        what: "one cluster configured under two names",
        pages: &["clusters_merged"],
        begin: &|| watched.chain.watch("twin", Some(first)),
        is_visible: &|| true,
        end: &|| watched.chain.watch("twin", None),
    });
}

/// Faults of the cluster bus, which a relay can cut.
pub(crate) fn network_partition(cluster: &Cluster, watched: WatchedCluster<'_>, full: bool) {
    let bus = BusRelays::start(cluster);
    let cut = cluster.primary(0);
    let candidate = cluster.replica(0);

    watched.play(&Fault {
        what: "split brain: a primary isolated on the bus, its replica promoted",
        pages: &["split_brain"],
        begin: &|| {
            // The isolated primary does not notice: the majority has flagged it FAIL and promoted its replica by then.
            set(cluster, cut, "cluster-node-timeout", "600000");
            bus.isolate(&[cut]);
        },
        is_visible: &|| reply_contains(cluster, candidate, &["INFO", "replication"], "role:master"),
        end: &|| {
            set(cluster, cut, "cluster-node-timeout", "2000");
            bus.reconnect();
        },
    });

    if full {
        stalled_failover(cluster, watched);
    }
}

/// A cluster with one replica for each primary: killed nodes and planned operations.
pub(crate) fn with_replicas(cluster: &Cluster, watched: WatchedCluster<'_>, full: bool) {
    let _load = LoadGenerator::start(cluster.nodes());
    let primary = cluster.primary(0);
    let candidate = cluster.replica(0);
    let replica = cluster.replica(1);

    watched.play_without_pages("CLUSTER FAILOVER", &|| {
        assert_eq!(cluster.cli(candidate, &["CLUSTER", "FAILOVER"]), "OK");
        await_that("it is promoted", || {
            reply_contains(cluster, candidate, &["INFO", "replication"], "role:master")
        });
    });

    if !full {
        return;
    }

    watched.play_without_pages("rolling restart", &|| {
        for node in cluster.nodes() {
            cluster.kill(node);
            cluster.start(node);
            await_that("the node is in sync", || {
                let info = cluster.cli(node, &["INFO", "replication"]);
                reply_contains(cluster, node, &["CLUSTER", "INFO"], "cluster_state:ok")
                    && (info.contains("role:master") || info.contains("link_status:up"))
            });
            sleep(Duration::from_secs(1));
        }
    });

    watched.play(&Fault {
        what: "replica killed",
        pages: &["node_failed"],
        begin: &|| cluster.kill(replica),
        is_visible: &|| flags(cluster, primary, replica),
        end: &|| cluster.start(replica),
    });

    let owner = owner_of_slot_0(cluster);
    let voter = cluster.primary(2);
    watched.play(&Fault {
        what: "primary killed, its replica promoted",
        pages: &["node_failed"],
        begin: &|| cluster.kill(&owner),
        is_visible: &|| flags(cluster, voter, &owner),
        end: &|| cluster.start(&owner),
    });
}

/// A failover that is required but disabled.
fn stalled_failover(cluster: &Cluster, watched: WatchedCluster<'_>) {
    let owner = owner_of_slot_0(cluster);
    let voter = cluster.primary(2);
    watched.play(&Fault {
        what: "primary killed, failover disabled",
        pages: &["slots_uncovered", "failover_stalled"],
        begin: &|| {
            set_on_all(cluster, "cluster-replica-no-failover", "yes");
            cluster.kill(&owner);
        },
        is_visible: &|| flags(cluster, voter, &owner),
        end: &|| {
            cluster.start(&owner);
            set_on_all(cluster, "cluster-replica-no-failover", "no");
        },
    });
}

/// The owner of slot 0.
fn owner_of_slot_0(cluster: &Cluster) -> String {
    let nodes = cluster.cli(cluster.primary(2), &["CLUSTER", "NODES"]);
    let owns = |line: &&str| line.split(' ').skip(8).any(|slots| slots.starts_with("0-"));
    let line = nodes.lines().find(owns).expect("an owner of slot 0");
    line.split([' ', '@']).nth(1).expect("an address").to_owned()
}

/// Refused writes, a broken replication link, and full memory.
pub(crate) fn refused_writes_and_full_memory(cluster: &Cluster, watched: WatchedCluster<'_>, full: bool) {
    let load = LoadGenerator::start(cluster.nodes());

    watched.play(&Fault {
        what: "writes refused, too few replicas",
        pages: &["commands_refused"],
        begin: &|| set_on_all(cluster, "min-replicas-to-write", "2"),
        is_visible: &|| reply_contains(cluster, cluster.primary(0), &["INFO", "errorstats"], "NOREPLICAS"),
        end: &|| set_on_all(cluster, "min-replicas-to-write", "0"),
    });

    if !full {
        return;
    }

    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    watched.play(&Fault {
        what: "replication link down",
        pages: &["replica_link_down"],
        begin: &|| {
            assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "-psync", "-sync"]), "OK");
            assert_eq!(cluster.cli(primary, &["CLIENT", "KILL", "TYPE", "replica"]), "1");
        },
        is_visible: &|| reply_contains(cluster, replica, &["INFO", "replication"], "master_link_status:down"),
        // SYNC stays refused: a replica whose PSYNC has just failed would fall back to it, which is another fault.
        end: &|| assert_eq!(cluster.cli(primary, &["ACL", "SETUSER", "default", "+psync"]), "OK"),
    });

    drop(load);
    watched.play(&Fault {
        what: "memory above 80 % with noeviction",
        pages: &["memory_exhaustion"],
        begin: &|| {
            write_bytes(primary, 30_000_000, 3000);
            let used = cluster.number(primary, &["INFO", "memory"], "used_memory");
            set_on_all(cluster, "maxmemory", &format!("{:.0}", used / 0.9));
        },
        is_visible: &|| true,
        end: &|| set_on_all(cluster, "maxmemory", "0"),
    });
}

/// Resharding and other planned operations, an open slot, and a failing dump.
pub(crate) fn planned_operations(cluster: &mut Cluster, watched: WatchedCluster<'_>) {
    let load = LoadGenerator::start(cluster.nodes());
    let first = cluster.primary(0).to_owned();
    let second = cluster.primary(1).to_owned();

    let manage = |words: &[&str]| {
        let cli = std::env::var("RCE_CLI").unwrap_or_else(|_| "redis-cli".into());
        let mut command = std::process::Command::new("timeout");
        let output = command.arg("120").arg(cli).arg("--cluster").args(words).output().expect("redis-cli");
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stdout));
    };

    watched.play_without_pages("reshard of 500 slots", &|| {
        let from = id(cluster, &first);
        let to = id(cluster, &second);
        let words = ["--cluster-from", &from, "--cluster-to", &to, "--cluster-slots", "500"];
        manage(&[&["reshard", &first], &words[..], &["--cluster-yes"]].concat());
    });

    watched.play_without_pages("rebalance", &|| manage(&["rebalance", &first]));

    let new = cluster.add();
    watched.play_without_pages("node added and removed", &|| {
        cluster.meet(&new);
        let nodes = cluster.nodes();
        await_that("all nodes know it", || {
            nodes.iter().all(|n| reply_contains(cluster, n, &["CLUSTER", "INFO"], "cluster_known_nodes:7"))
        });
        sleep(Duration::from_secs(10));
        manage(&["del-node", &first, &id(cluster, &new)]);
    });

    drop(load);
    let cluster = &*cluster;
    watched.play(&Fault {
        what: "slot open on one end only",
        pages: &["migration_stalled"],
        begin: &|| {
            let to = id(cluster, &second);
            assert_eq!(cluster.cli(&first, &["CLUSTER", "SETSLOT", "600", "MIGRATING", &to]), "OK");
        },
        is_visible: &|| reply_contains(cluster, &first, &["CLUSTER", "NODES"], "[600->-"),
        end: &|| assert_eq!(cluster.cli(&first, &["CLUSTER", "SETSLOT", "600", "STABLE"]), "OK"),
    });

    watched.play(&Fault {
        what: "RDB dump fails",
        pages: &["persistence_failing"],
        begin: &|| {
            // A directory at the path of the dump makes it fail.
            std::fs::create_dir(cluster.file(&second, "dump.rdb")).expect("a directory");
            cluster.cli(&second, &["BGSAVE"]);
        },
        is_visible: &|| {
            reply_contains(cluster, &second, &["INFO", "persistence"], "rdb_last_bgsave_status:err")
        },
        end: &|| {
            std::fs::remove_dir(cluster.file(&second, "dump.rdb")).expect("removed");
            cluster.cli(&second, &["BGSAVE"]);
        },
    });
}
