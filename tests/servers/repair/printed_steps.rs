//! The steps of the outages in which a wrong step loses keys, with their commands as the running exporter prints them.
//!
//! `make follower` has all other situations, and needs root.

use std::path::Path;
use std::process::Command;

use serde_json::Value as Json;
use tempfile::TempDir;

use super::harness::{Running, all_settings, await_info, count_keys, write_keys};
use crate::campaign::bus::BusRelays;
use common::exporter::{CLUSTER, Exporter};
use common::html_page::Page;
use common::real_servers::{Cluster, await_that, cli_program, field, set};

/// The hash tags of the three shards.
const TAGS: [&str; 3] = ["b", "c", "a"];

/// The number of keys in each shard. The loss of fewer than 100 keys is not reported.
const KEYS: usize = 200;

/// Three shards that save nothing, their exporter, and a person who follows its steps.
struct Outage {
    cluster: Cluster,
    exporter: Exporter,
    /// The relays of the cluster bus, if the outage is a partition.
    bus: Option<BusRelays>,
    /// The current directory of the person.
    directory: TempDir,
}

impl Outage {
    fn new() -> Self {
        let cluster = Cluster::of(3, 1).conf("repl-diskless-sync-delay 5").boot();
        for (shard, tag) in TAGS.iter().enumerate() {
            write_keys(&cluster, cluster.primary(shard), tag, "", KEYS);
            await_that("the replica has the keys", || count_keys(&cluster, cluster.replica(shard)) == KEYS);
        }

        let seeds = cluster.nodes();
        let config =
            format!("poll: {{slow_interval: 2s}}\nclusters: [{{name: {CLUSTER}, seeds: {seeds:?}}}]");
        let exporter = Exporter::with_file(&config);
        exporter.until("all nodes reply", |samples| {
            let is_up =
                |node: &String| samples.find("rediscluster_node_up", &[("redis_node", node)]) == Some(1.0);
            seeds.iter().all(is_up)
        });
        exporter.fresh();

        Self { cluster, exporter, bus: None, directory: TempDir::new().unwrap() }
    }

    fn list_findings(&self) -> Vec<Json> {
        let response = self.exporter.get("/api/v1/clusters", "").unwrap();
        let report: Json = serde_json::from_str(&response.body).unwrap();
        report["clusters"][0]["findings"].as_array().unwrap().clone()
    }

    /// Waits until a check has the same commands in three polls, and returns its steps.
    fn read_steps(&self, check: &str) -> Vec<Json> {
        let mut steps = Vec::new();
        let mut equal_polls = 0;
        await_that(&format!("{check} has steps"), || {
            self.exporter.fresh();
            let findings = self.list_findings();
            let finding = findings.iter().find(|it| it["check"] == check && it["cause"].is_null());
            let latest = finding.map(|it| it["steps"].as_array().unwrap().clone()).unwrap_or_default();

            let is_same =
                latest.iter().map(|step| &step["commands"]).eq(steps.iter().map(|it: &Json| &it["commands"]));
            equal_polls = if is_same && !latest.is_empty() { equal_polls + 1 } else { 1 };
            steps = latest;
            equal_polls == 3
        });
        steps
    }

    /// The commands of the status page that restore a file. They are a decision, so JSON leaves them out.
    fn list_restores(&self) -> Vec<String> {
        let response = self.exporter.get(&format!("/clusters/{CLUSTER}"), "").unwrap();
        let page = Page::read(&response.body);

        let mut lines = Vec::from_iter(page.all("button").map(|it| it.attribute("data-copy").to_owned()));
        lines.retain(|line| line.contains(" repair restore ") && !line.contains("BACKUP_HOST"));
        lines.dedup();
        lines
    }

    /// Follows the steps of a check, and returns the commands of their decision on a restore.
    fn follow(&self, check: &str) -> Vec<String> {
        let steps = self.read_steps(check);
        let restores = self.list_restores();

        for step in steps {
            println!("{}", step["text"]);
            for node in step["nodes"].as_array().unwrap() {
                self.act_on_host(step["action"].as_str().unwrap(), node.as_str().unwrap());
            }
            for line in step["commands"].as_array().unwrap() {
                self.run(line.as_str().unwrap());
            }
        }
        restores
    }

    fn act_on_host(&self, action: &str, node: &str) {
        match action {
            "start" | "resume_or_start" => self.cluster.start(node),
            "reconnect" => self.bus.as_ref().unwrap().reconnect(),
            // The keys must come back from the files of `repair`, without the help of a copied directory.
            "inspect" | "copy_data_directory" => {}
            _ => panic!("unexpected action {action} on {node}"),
        }
    }

    /// Runs a command in a shell. It must succeed.
    fn run(&self, line: &str) {
        println!("$ {line}");
        let programs = Path::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).parent().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &line.replace("redis-cli ", &format!("{} ", cli_program()))]);
        shell.current_dir(&self.directory).env_clear();
        shell.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));

        Running::start(shell).wait().expect(0, "");
    }

    /// Says yes to the only restore. There is no terminal on which its command could ask.
    fn restore(&self, restores: &[String]) {
        assert_eq!(restores.len(), 1, "{restores:?}");
        self.run(&format!("{} --yes", restores[0]));
    }

    /// Waits until all nodes are back with this many keys in the first shard, and with the settings from before the outage.
    fn await_repair(&self, first_keys: usize, settings: &[Vec<(String, String)>]) {
        let cluster = &self.cluster;
        for (shard, keys) in [first_keys, KEYS, KEYS].into_iter().enumerate() {
            for node in [cluster.primary(shard), cluster.replica(shard)] {
                await_that(&format!("{node} serves, and has {keys} keys"), || {
                    let state = field(&cluster.cli(node, &["CLUSTER", "INFO"]), "cluster_state");
                    state.as_deref() == Some("ok") && cluster.cli(node, &["DBSIZE"]) == keys.to_string()
                });
            }
        }

        await_that("no P1 is open", || self.list_findings().iter().all(|it| it["severity"] != "P1"));
        assert_eq!(self.read_settings(), settings);
    }

    fn read_settings(&self) -> Vec<Vec<(String, String)>> {
        self.cluster.nodes().iter().map(|node| all_settings(&self.cluster, node)).collect()
    }
}

#[test]
fn steps_of_a_lost_quorum_promote_the_replicas() {
    skip_without_server!();
    let outage = Outage::new();
    let cluster = &outage.cluster;
    let settings = outage.read_settings();
    cluster.kill(cluster.primary(0));
    cluster.kill(cluster.primary(1));

    outage.follow("quorum_lost");

    outage.await_repair(KEYS, &settings);
    await_info(cluster, cluster.replica(0), "role", "master");
    await_info(cluster, cluster.replica(1), "role", "master");
}

#[test]
fn steps_for_an_emptied_primary_save_the_keys_of_its_stopped_replica() {
    skip_without_server!();
    let outage = Outage::new();
    let cluster = &outage.cluster;
    let settings = outage.read_settings();
    assert_eq!(cluster.cli(cluster.replica(0), &["SAVE"]), "OK");
    cluster.kill(cluster.replica(0));
    cluster.kill(cluster.primary(0));
    cluster.start(cluster.primary(0));

    let restores = outage.follow("data_lost");
    assert_eq!(count_keys(cluster, cluster.primary(0)), 0, "a step has restored keys without a decision");
    outage.restore(&restores);

    outage.await_repair(KEYS, &settings);
}

#[test]
fn steps_of_a_split_brain_save_the_writes_of_the_loser() {
    skip_without_server!();
    let mut outage = Outage::new();
    outage.bus = Some(BusRelays::start(&outage.cluster));
    let cluster = &outage.cluster;
    let loser = cluster.primary(0);

    // With this timeout, the loser still takes writes when its replica has taken over.
    set(cluster, loser, "cluster-node-timeout", "120000");
    let settings = outage.read_settings();
    outage.bus.as_ref().unwrap().isolate(&[loser]);
    await_info(cluster, cluster.replica(0), "role", "master");
    write_keys(cluster, loser, TAGS[0], "late", 10);

    let restores = outage.follow("split_brain");
    outage.restore(&restores);

    outage.await_repair(KEYS + 10, &settings);
    await_info(cluster, loser, "role", "slave");
}
