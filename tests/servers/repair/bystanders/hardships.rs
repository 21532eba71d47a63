//! The ways in which a shard of a cluster is hard to repair.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use tempfile::TempDir;

use crate::repair::harness::{block_file, limit_memory, setting};
use common::real_servers::{Cluster, await_that, field, server, set};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Hardship {
    /// The primary has 6 MB of free memory, and this policy.
    NearlyFull(&'static str),
    SlowDisk,
    /// The primary cannot write its `nodes.conf`, and nothing shows that yet.
    FullDisk,
    SlowReplica,
    RequiredReplica,
    ClientMemory,
    OutputLimit,
}

impl Hardship {
    pub(super) fn apply(self, cluster: &Cluster, shard: usize) {
        let primary = cluster.primary(shard);
        let replica = cluster.replica(shard);
        let set_on_shard = |name, value: &str| {
            set(cluster, replica, name, value);
            set(cluster, primary, name, value);
        };

        match self {
            Self::NearlyFull(policy) => {
                limit_memory(cluster, primary, 6e6);
                set_on_shard("maxmemory", &setting(cluster, primary, "maxmemory"));
                set_on_shard("maxmemory-policy", policy);
            }
            Self::SlowDisk => slow_down_disk(cluster, primary),
            Self::FullDisk => {
                await_settled_tables(cluster);
                block_file(cluster, primary, "nodes.conf");
            }
            Self::SlowReplica => {
                fs::write(cluster.file(replica, "slow-link"), "").unwrap();
                set_on_shard("client-output-buffer-limit", "replica 6mb 0 0");
            }
            Self::RequiredReplica => set_on_shard("min-replicas-to-write", "1"),
            Self::ClientMemory => set_on_shard("maxmemory-clients", "2mb"),
            Self::OutputLimit => set_on_shard("client-output-buffer-limit", "normal 1mb 0 0"),
        }
    }
}

/// Waits until the nodes have no more news for each other, which would make them write their `nodes.conf` without any repair.
fn await_settled_tables(cluster: &Cluster) {
    let has_joined = |node: &&String| cluster.cli(node, &["CLUSTER", "NODES"]).lines().count() > 1;
    let members = Vec::from_iter(cluster.nodes().iter().filter(has_joined));
    let count_failed = |node: &str| cluster.cli(node, &["CLUSTER", "NODES"]).matches(",fail ").count();
    let dead = cluster.cli(members[0], &["CLUSTER", "NODES"]).lines().count() - members.len();
    await_that("the dead nodes are flagged", || members.iter().all(|node| count_failed(node) == dead));

    // A message carries the epochs of its sender to all peers at once. The second round spreads what the first one has changed.
    let count_received = |node: &str| {
        let info = cluster.cli(node, &["CLUSTER", "INFO"]);
        field(&info, "cluster_stats_messages_publish_received").map_or(0, |count| count.parse().unwrap())
    };
    for _ in 0..2 {
        let wanted = Vec::from_iter(members.iter().map(|node| count_received(node) + members.len() - 1));
        for node in &members {
            cluster.cli(node, &["PUBLISH", "epochs", "now"]);
        }
        await_that("all messages have arrived", || {
            members.iter().zip(&wanted).all(|(node, wanted)| count_received(node) >= *wanted)
        });
    }
}

/// Makes each sync of a node take two seconds. The node must run the program of [`write_slow_server`].
pub(in crate::repair) fn slow_down_disk(cluster: &Cluster, node: &str) {
    fs::write(cluster.file(node, "slow-disk"), "").unwrap();
}

/// Writes a program that runs a server whose disk and network can be made slow, and returns its path.
pub(in crate::repair) fn write_slow_server(directory: &TempDir) -> String {
    let library = directory.path().join("slow_host.so");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/servers/repair/bystanders/slow_host.c");
    let mut compiler = Command::new("cc");
    compiler.args(["-Wall", "-Wextra", "-Werror", "-U_FORTIFY_SOURCE", "-shared", "-fPIC", source, "-o"]);
    assert!(compiler.arg(&library).status().unwrap().success());

    let program = directory.path().join("server");
    let script = format!("#!/bin/sh\nLD_PRELOAD='{}' exec '{}' \"$@\"\n", library.display(), server());
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, Permissions::from_mode(0o700)).unwrap();
    program.to_str().unwrap().to_owned()
}
