//! The ways in which the first shard of a cluster is hard to repair.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use tempfile::TempDir;

use crate::repair::harness::{limit_memory, setting};
use common::real_servers::{Cluster, server, set};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Hardship {
    /// The primary has 6 MB of free memory, and this policy.
    NearlyFull(&'static str),
    SlowDisk,
    SlowReplica,
    RequiredReplica,
    ClientMemory,
    OutputLimit,
}

impl Hardship {
    pub(super) fn apply(self, cluster: &Cluster) {
        let primary = cluster.primary(0);
        let replica = cluster.replica(0);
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
