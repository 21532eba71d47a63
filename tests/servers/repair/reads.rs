//! A law: each command that users take for a read leaves each node as it was, however hard that node is to read. Whether the command
//! succeeds or is refused does not matter here.

use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use itertools::Itertools;

use super::harness::{
    Client, Operator, Running, all_settings, await_info, await_replica, block_file, is_long_run,
    limit_memory, list_owners, unassign, write_keys,
};
use super::orphans::write_orphans;
use common::real_servers::{Cluster, await_that, field, id, set};

/// The reads that meet every hard node in CI. NODE is the hard node, REPLICA its replica, and PEER another primary.
const READS_OF_KEYS: [&str; 4] = [
    "repair save NODE keys --dry-run",
    "repair save NODE keys --yes",
    "repair save REPLICA - --yes",
    "serve --config.file config.yaml --web.listen-address 127.0.0.1:0",
];

/// In CI, each of these reads meets one hard node.
const OTHER_READS: [&str; 23] = [
    "repair saved",
    "repair wait NODE",
    "repair save NODE --dry-run",
    "repair restore earlier NODE --dry-run",
    "repair hold NODE --dry-run",
    "repair release NODE --dry-run",
    "repair rejoin REPLICA --file keys --dry-run",
    "repair move-orphans NODE --dry-run",
    "repair promote REPLICA --dry-run",
    "repair assign 3300 --to NODE --dry-run",
    "repair close-slots PEER NODE --dry-run",
    "repair close-slots PEER --dry-run",
    "repair set maxmemory 1 NODE --dry-run",
    "repair forget PEER --on NODE --accept-risk --dry-run",
    "repair meet PEER NODE --dry-run",
    "repair resync REPLICA --dry-run",
    "repair copy-functions PEER NODE --dry-run",
    "check NODE",
    "capture --out capture NODE",
    "plan restart NODE",
    "plan rebalance NODE",
    "plan drain NODE PEER",
    "ok-to-stop NODE",
];

const NODE_TIMEOUT_MS: u32 = 8000;

/// The exit code for arguments that the program does not understand.
const INVALID: i32 = 4;

/// How long the daemon runs, and how long a node is frozen.
const SOME_SECONDS: Duration = Duration::from_secs(3);

/// The slot of the tag `b`, which belongs to the hard node.
const SLOT_OF_B: &str = "3300";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Hardship {
    NearlyFull,
    UnevenKeys,
    FullDisk,
    NarrowAcl,
    Frozen,
    Migration,
}

const HARDSHIPS: usize = Hardship::Migration as usize + 1;

impl Hardship {
    fn apply(self, cluster: &Cluster) {
        let node = cluster.primary(0);
        let mut client = Client::new(node);
        match self {
            Self::NearlyFull => {
                client.send("SETRANGE {b}report 8000000 x");
                await_replica(cluster);
                limit_memory(cluster, node, 2e6);
            }
            Self::UnevenKeys => {
                let script = "for n = 1, 200 do redis.call('HSET', KEYS[1], KEYS[1] .. n, string.rep('x', n == 1 and 1e6 or 5)) end";
                for number in 0..40 {
                    cluster.cli(node, &["EVAL", script, "1", &format!("{{b}}user{number}")]);
                }
                await_replica(cluster);
                limit_memory(cluster, node, 4e6);
            }
            Self::FullDisk => {
                write_orphans(cluster);
                await_replica(cluster);
                await_last_gossip(cluster, node);
                block_file(cluster, node, "nodes.conf");
            }
            Self::NarrowAcl => {
                unassign(cluster, SLOT_OF_B);
                let rules = "ACL SETUSER operator on >test-only ~* +@all -cluster|delslots -memory";
                cluster.all(&Vec::from_iter(rules.split(' ')));
            }
            Self::Frozen => {
                unassign(cluster, SLOT_OF_B);
                // Any script then counts as slow, as it does after a freeze. The server talks to its peers during a slow script.
                set(cluster, node, "busy-reply-threshold", "1");
            }
            Self::Migration => {
                let source = cluster.primary(1);
                let slot = cluster.cli(node, &["CLUSTER", "KEYSLOT", "c"]);
                let (host, port) = node.split_once(':').unwrap();
                write_keys(cluster, source, "c", "", 10);
                client.send(format!("CLUSTER SETSLOT {slot} IMPORTING {}", id(cluster, source)));
                let mut source = Client::new(source);
                source.send(format!("CLUSTER SETSLOT {slot} MIGRATING {}", id(cluster, node)));
                source.send(format!("MIGRATE {host} {port} {{c}}1 0 5000"));
            }
        }
    }
}

/// Waits until each peer has pinged a node without making it write its `nodes.conf`. With a full disk, news from a peer would end the node.
fn await_last_gossip(cluster: &Cluster, node: &str) {
    let ping_time = Duration::from_millis(u64::from(NODE_TIMEOUT_MS) / 2) + Duration::from_secs(2);
    await_that("the node table is settled", || {
        let written = std::fs::metadata(cluster.file(node, "nodes.conf")).unwrap().modified().unwrap();
        written.elapsed().is_ok_and(|age| age > ping_time)
    });
}

/// All that a read must leave as it is on a node.
fn describe_node(cluster: &Cluster, node: &str) -> Vec<String> {
    let info = cluster.cli(node, &["INFO"]) + &cluster.cli(node, &["CLUSTER", "INFO"]);
    assert!(info.contains("run_id"), "{node} has exited: {info}");

    let fields = ["run_id", "db0", "rdb_changes_since_last_save", "evicted_keys", "cluster_current_epoch"];
    let mut lines = Vec::from_iter(fields.map(|name| format!("{name}:{:?}", field(&info, name))));
    lines.extend(list_owners(cluster, node));
    lines.extend(all_settings(cluster, node).into_iter().map(|(name, value)| format!("{name} {value}")));
    lines
}

/// Runs a read to its end, and returns what it has printed.
fn run_read(cluster: &Cluster, operator: &Operator, hardship: Hardship, read: &str) -> String {
    let line = read
        .replace("NODE", cluster.primary(0))
        .replace("REPLICA", cluster.replica(0))
        .replace("PEER", cluster.primary(1));
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(line.split(' ')).current_dir(operator.path("")).env_clear().stdin(Stdio::null());
    if hardship == Hardship::NarrowAcl && !read.starts_with("serve") {
        command.arg("--cluster.username=operator").arg("--cluster.password-file=password");
    }

    let running = Running::start(command);
    if hardship == Hardship::Frozen {
        sleep(Duration::from_millis(100));
        cluster.stop(cluster.primary(0));
        sleep(SOME_SECONDS);
        cluster.resume(cluster.primary(0));
    }

    // `repair wait` does not end while a slot has no owner.
    let has_unassigned_slot = matches!(hardship, Hardship::NarrowAcl | Hardship::Frozen);
    let is_endless = read.starts_with("serve") || (read.starts_with("repair wait") && has_unassigned_slot);
    let ended = if is_endless {
        sleep(SOME_SECONDS);
        running.interrupt("TERM")
    } else {
        running.wait()
    };
    assert!(ended.code.is_some_and(|code| code < INVALID), "{read}: {}", ended.printed);
    ended.printed
}

fn assert_that_reads_change_nothing(hardship: Hardship) {
    skip_without_server!();
    let cluster = Cluster::of(3, 1).node_timeout_ms(NODE_TIMEOUT_MS).conf("save \"\"").boot();
    let operator = Operator::new();
    for shard in 0..3 {
        await_info(&cluster, cluster.replica(shard), "master_link_status", "up");
    }
    write_keys(&cluster, cluster.primary(0), "b", "", 10_000);
    std::fs::write(operator.path("password"), "test-only").unwrap();
    let config = format!(
        "{{poll: {{interval: 1s, timeout: 900ms, slow_interval: 1s}}, clusters: [{{name: hard, seeds: ['{}'], watched_keys: ['{{b}}1', '{{c}}queue'], \
         client_stats: true, key_prefixes: true}}]}}",
        cluster.primary(0)
    );
    std::fs::write(operator.path("config.yaml"), config).unwrap();
    Client::new(cluster.primary(1)).send("RPUSH {c}queue job");
    operator.run(&format!("save {} earlier --yes", cluster.primary(0))).expect(0, "Saved");
    hardship.apply(&cluster);
    await_replica(&cluster);

    let describe = || Vec::from_iter(cluster.nodes().iter().flat_map(|node| describe_node(&cluster, node)));
    await_that("all nodes have the same owners", || {
        let strip_marks = |row: &String| row.split(" [").next().map(|start| start.trim_end().to_owned());
        cluster
            .nodes()
            .iter()
            .map(|node| Vec::from_iter(list_owners(&cluster, node).iter().map(strip_marks)))
            .all_equal()
    });
    let before = describe();

    let (first, step) = if is_long_run() { (0, 1) } else { (hardship as usize, HARDSHIPS) };
    for read in READS_OF_KEYS.iter().chain(OTHER_READS.iter().skip(first).step_by(step)) {
        let printed = run_read(&cluster, &operator, hardship, read);

        let after = describe();
        let changes = Vec::from_iter(before.iter().zip(&after).filter(|(before, after)| before != after));
        assert!(before == after, "`{read}` has changed {changes:#?}\n{printed:.2000}");
    }
}

#[test]
fn reads_leave_a_nearly_full_node_as_it_was() {
    assert_that_reads_change_nothing(Hardship::NearlyFull);
}

#[test]
fn reads_leave_a_node_with_uneven_keys_as_it_was() {
    assert_that_reads_change_nothing(Hardship::UnevenKeys);
}

#[test]
fn reads_leave_a_node_with_a_full_disk_as_it_was() {
    assert_that_reads_change_nothing(Hardship::FullDisk);
}

#[test]
fn reads_leave_a_node_with_a_narrow_acl_as_it_was() {
    assert_that_reads_change_nothing(Hardship::NarrowAcl);
}

#[test]
fn reads_leave_a_frozen_node_as_it_was() {
    assert_that_reads_change_nothing(Hardship::Frozen);
}

#[test]
fn reads_leave_a_node_in_a_migration_as_it_was() {
    assert_that_reads_change_nothing(Hardship::Migration);
}
