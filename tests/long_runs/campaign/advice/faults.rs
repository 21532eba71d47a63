//! Clusters, faults and actions that several scenarios share.

use std::fs::Permissions;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use tempfile::TempDir;

use super::Outcome;
use super::client_view::connect;
use super::stage::Stage;
use crate::common::real_servers::{Cluster, Shape, Standalone, id, server};

/// Three shards with a replica each, which save nothing and notice a failure soon.
pub(super) fn in_memory() -> Shape {
    Cluster::of(3, 1).node_timeout_ms(3000)
}

/// Like [`in_memory`], but no node is flagged during a scenario.
pub(super) fn without_failover() -> Shape {
    Cluster::of(3, 1).node_timeout_ms(60_000)
}

/// Three primaries without replicas, which save every write.
pub(super) fn primaries() -> Shape {
    Cluster::of(3, 0).conf("appendonly yes").node_timeout_ms(3000)
}

/// Does something again and again, until the result is dropped.
pub(super) fn repeat(pause_ms: u64, mut action: impl FnMut() + Send + 'static) -> Sender<()> {
    let (running, end) = channel();
    std::thread::spawn(move || {
        while end.recv_timeout(Duration::from_millis(pause_ms)) == Err(RecvTimeoutError::Timeout) {
            action();
        }
    });
    running
}

/// The wall clock of a server.
pub(super) struct Clock(TempDir);

impl Clock {
    /// Sets the difference to the machine's clock: `+60`, `-3600`.
    pub(super) fn set(&self, seconds: &str) {
        let new = self.0.path().join("new");
        std::fs::write(&new, seconds).expect("a file");
        std::fs::rename(new, self.0.path().join("shift")).expect("renamed");
    }
}

impl Stage {
    pub(super) fn id(&self, node: &str) -> String {
        id(&self.cluster, node)
    }

    /// A node by its position at the start: primaries come first.
    pub(super) fn node(&self, position: usize) -> String {
        self.cluster.nodes()[position].clone()
    }

    pub(super) fn setting(&self, node: &str, name: &str) -> String {
        self.send(node, &format!("CONFIG GET {name}")).lines().nth(1).unwrap_or_default().to_owned()
    }

    pub(super) fn restart(&self, node: &str) {
        self.cluster.kill(node);
        self.cluster.start(node);
    }

    pub(super) fn is_running(&self, node: &str) -> bool {
        TcpStream::connect(node).is_ok()
    }

    /// Does the actions that start, resume or stop the node that a step names. The other actions are left to the scenario.
    pub(super) fn control_process(&self, action: &str, node: &str) {
        // A node that has lost its address to another server is named by its id, and does not run.
        let is_replaced = action == "keep_stopped" && !node.contains(':');
        if is_replaced || !["start", "resume", "resume_or_start", "keep_stopped"].contains(&action) {
            return;
        }
        if !self.cluster.nodes().iter().any(|own| own == node) {
            self.fail(&format!("{node} is a node of the cluster"));
        }

        match (action, self.is_running(node)) {
            ("start" | "resume_or_start", false) => self.cluster.start(node),
            ("resume" | "resume_or_start", true) => self.cluster.resume(node),
            ("keep_stopped", true) => self.cluster.kill(node),
            _ => {}
        }
    }

    /// Follows the remaining steps, after which the first replica must be a primary, and the first primary must run.
    pub(super) fn finish_with_takeover(mut self) -> Outcome {
        self.follow_all();
        if !self.send(&self.replica, "ROLE").starts_with("master") || !self.is_running(&self.primary) {
            self.fail("the replica has taken over, and the old primary runs");
        }
        self.finish()
    }

    /// Follows the remaining steps, and then those of each node that still does not run.
    pub(super) fn let_failed_nodes_rejoin(&mut self) {
        self.follow_all();
        for node in self.cluster.nodes().to_vec() {
            if !self.is_running(&node) {
                self.continue_with("node_failed replaced_or_replica");
                self.follow_all();
            }
        }
    }

    /// Keeps the first replica from being elected.
    pub(super) fn disable_election(&self) {
        self.change(&self.replica, "CONFIG SET cluster-replica-no-failover yes");
    }

    /// Closes the link of the first replica, and keeps it from connecting again.
    pub(super) fn break_link(&self) {
        self.change(&self.replica, "CONFIG SET masterauth wrong");
        self.send(&self.primary, "CLIENT KILL TYPE replica");
    }

    /// Sends a command to the first primary again and again, whatever it replies, until the result is dropped.
    pub(super) fn keep_sending(&self, command: &'static str) -> Sender<()> {
        let mut client = connect(&self.cluster, &self.primary).expect("a connection");
        let words: Vec<&str> = command.split(' ').collect();
        repeat(20, move || drop(redis::Cmd::new().arg(&words).exec(&mut client)))
    }

    /// Starts a script that never ends.
    pub(super) fn block_by_script(&self, node: &str, first_statement: &str) {
        self.change(node, "CONFIG SET lua-time-limit 200");
        let mut client = connect(&self.cluster, node).expect("a connection");
        let script = format!("{first_statement} while true do end");
        let error = redis::cmd("EVAL").arg(script).arg(1).arg("{06S}").exec(&mut client).unwrap_err();
        assert!(error.is_timeout());
    }

    /// Starts a server outside the cluster with a copy of the RDB file of a node: `BACKUP` in the steps.
    pub(super) fn start_backup(&mut self, node: &str) -> Standalone {
        let backup = Standalone::with_copy_of(Path::new(&self.cluster.file(node, "")));
        self.fill_in_servers("BACKUP", std::slice::from_ref(&backup.address));
        backup
    }

    /// Starts an empty server: `NEW` in the steps.
    pub(super) fn start_new_server(&mut self) -> String {
        let new = self.cluster.add();
        self.fill_in_servers("NEW", std::slice::from_ref(&new));
        new
    }

    /// Adds a second replica to the first shard.
    pub(super) fn add_replica(&mut self) -> String {
        let added = self.cluster.add();
        self.cluster.meet(&added);
        self.await_reply(&added, &format!("CLUSTER REPLICATE {}", self.id(&self.primary)), "OK");
        self.await_reply(&added, "INFO replication", "master_link_status:up");

        let known_nodes = format!("cluster_known_nodes:{}", self.cluster.nodes().len());
        for node in self.cluster.nodes() {
            self.await_reply(node, "CLUSTER INFO", &known_nodes);
        }
        added
    }

    /// Adds a node that follows the first replica. Newer servers repair that themselves.
    pub(super) fn add_indirect_replica(&mut self) -> String {
        let added = self.add_replica();
        let from = self.id(&self.primary);
        let to = self.id(&self.replica);

        self.cluster.kill(&added);
        self.edit_node_table(&added, "myself", |line| line.replace(&from, &to));
        self.cluster.start(&added);

        self.await_reply(&added, "INFO replication", "master_link_status:up");
        std::thread::sleep(Duration::from_secs(4));
        assert_eq!(self.cluster.myself(&added)[3], to, "the server has repaired the chain");
        added
    }

    /// Changes the lines with this text in the `nodes.conf` of a node that does not run. That stands in for a race.
    pub(super) fn edit_node_table(&self, node: &str, text: &str, edit: impl Fn(&str) -> String) {
        let path = self.cluster.file(node, "nodes.conf");
        let table = std::fs::read_to_string(&path).expect("nodes.conf");

        let mut edited = String::new();
        for line in table.lines() {
            if line.contains(text) {
                edited += &edit(line);
            } else {
                edited += line;
            }
            edited.push('\n');
        }

        std::fs::write(path, edited).expect("nodes.conf");
    }

    /// Removes a node from the tables of all others.
    pub(super) fn forget(&self, id: &str) {
        for node in self.cluster.nodes() {
            self.send(node, &format!("CLUSTER FORGET {id}"));
        }
    }

    /// Takes a slot away from its owner, which keeps the keys.
    pub(super) fn unassign_slot(&self, slot: &str) {
        self.cluster.all(&["CLUSTER", "DELSLOTS", slot]);
    }

    /// Restarts the first primary with a clock that the scenario can set.
    pub(super) fn restart_with_own_clock(&self) -> Clock {
        let dir = TempDir::new().expect("a directory");
        let library = dir.path().join("clock.so");
        let mut compiler = std::process::Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-Wall", "-Wextra", "-Werror", "-o"]).arg(&library);
        compiler.arg(format!("-DCLOCK_FILE={:?}", dir.path().join("shift")));
        compiler.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/long_runs/campaign/advice/clock.c"));
        assert!(compiler.status().expect("cc").success());

        let program = dir.path().join("server");
        let script = format!("#!/bin/sh\nLD_PRELOAD={library:?} exec {} \"$@\"\n", server());
        std::fs::write(&program, script).expect("a script");
        std::fs::set_permissions(&program, Permissions::from_mode(0o700)).expect("permissions");

        self.cluster.kill(&self.primary);
        self.cluster.start_program(&self.primary, program.to_str().expect("UTF-8"));
        Clock(dir)
    }
}
