//! The StatefulSet of docs/reference/kubernetes.md: its hook and its probe run as printed, with real servers in place of pods.

use std::net::TcpListener;
use std::process::Command;

use serde_json::Value as Json;

use super::scripts::{Tools, boot};
use common::exporter::Exporter;
use common::real_servers::{Cluster, HANGS, available, await_that, cli_program, free_port, server};

/// The first YAML block of a page that contains `text`.
fn find_yaml(page: &str, text: &str) -> Json {
    let page =
        std::fs::read_to_string(format!("{}/docs/{page}", env!("CARGO_MANIFEST_DIR"))).expect("a page");
    let mut blocks = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    serde_saphyr::from_str(blocks.find(|block| block.contains(text)).expect("a block")).expect("YAML")
}

/// Starts an exporter with the name that docs/kubernetes.md gives to the cluster.
fn start_exporter(cluster: &Cluster) -> Exporter {
    let name = &find_yaml("kubernetes.md", "existingSecrets")["config"]["clusters"][0]["name"];
    let password = cluster.password().map_or(String::new(), |password| format!(", password: {password}"));
    Exporter::with_file(&format!(
        "clusters: [{{ name: {name}, seeds: ['{}']{password} }}]",
        cluster.primary(0)
    ))
}

/// Runs the commands of the manifest as the kubelet does.
struct Pods<'a> {
    cluster: &'a Cluster,
    tools: Tools,
    spec: Json,
}

impl<'a> Pods<'a> {
    fn new(cluster: &'a Cluster) -> Self {
        let tools = Tools::new(cluster);
        // In a pod, the default port is that of its own server.
        let cli = format!("#!/bin/sh\nPATH=${{PATH#*:}}\nexec {} -p \"$POD_PORT\" \"$@\"\n", cli_program());
        tools.add("redis-cli", &cli);
        tools.add("log", "");
        Self {
            cluster,
            tools,
            spec: find_yaml("reference/kubernetes.md", "podManagementPolicy")["spec"].clone(),
        }
    }

    /// Runs the handler at this path of the container, and returns its exit code. `changed` replaces variables of the manifest.
    fn run(&self, handler: &str, node: &str, changed: &[(&str, &str)]) -> Option<i32> {
        let container = &self.spec["template"]["spec"]["containers"][0];
        let directory = self.tools.path("");
        let log = self.tools.path("log");
        let directory = directory.to_str().expect("UTF-8");
        let log = log.to_str().expect("UTF-8");

        let mut command = Command::new("timeout");
        command.arg(HANGS.as_secs().to_string());
        let handler = container.pointer(handler).expect("a handler");
        for word in handler["exec"]["command"].as_array().expect("words") {
            let word = word.as_str().expect("text");
            command.arg(word.replace("/scripts/", directory).replace("/proc/1/fd/1", log));
        }

        for variable in container["env"].as_array().expect("variables") {
            let source = &variable["valueFrom"];
            // All nodes have the same IP address here, so the port is part of it.
            let address = (source["fieldRef"]["fieldPath"] == "status.podIP").then_some(node);
            let secret = if source["secretKeyRef"].is_object() { self.cluster.password() } else { None };
            if let Some(value) = variable["value"].as_str().or(address).or(secret) {
                command.env(variable["name"].as_str().expect("a name"), value);
            }
        }

        command.env("PATH", format!("{directory}:{}", std::env::var("PATH").expect("PATH")));
        command.env("POD_PORT", node.rsplit_once(':').expect("host:port").1).envs(changed.iter().copied());
        command.output().expect("the handler").status.code()
    }

    fn is_ready(&self, node: &str) -> bool {
        self.run("/readinessProbe", node, &[]) == Some(0)
    }

    fn run_hook(&self, node: &str, changed: &[(&str, &str)]) -> Option<i32> {
        self.run("/lifecycle/preStop", node, changed)
    }

    /// What hooks wrote to the log of the container.
    fn log(&self) -> String {
        std::fs::read_to_string(self.tools.path("log")).expect("the log")
    }

    /// Starts all pods by the policy of the manifest. The default waits until a pod is ready before it starts the next.
    fn start_all(&self) {
        for node in self.cluster.nodes() {
            self.cluster.start(node);
            if self.spec["podManagementPolicy"] != "Parallel" {
                await_that(&format!("{node} is ready, so that the next pod starts"), || self.is_ready(node));
            }
        }
    }
}

#[test]
fn all_pods_get_ready_after_a_full_stop_when_the_first_is_a_replica() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).conf("appendonly yes").password("correct-horse").boot();
    let pods = Pods::new(&cluster);
    let exporter = start_exporter(&cluster);
    let first = cluster.primary(0);

    assert_eq!(pods.run_hook(first, &[("EXPORTER", &exporter.address)]), Some(0), "{}", pods.log());
    assert!(cluster.cli(first, &["INFO", "replication"]).contains("role:slave"), "{}", pods.log());

    for node in cluster.nodes() {
        cluster.kill(node);
    }

    cluster.start(first);
    assert!(!pods.is_ready(first), "a replica without its primary");
    cluster.kill(first);

    pods.start_all();
    for node in cluster.nodes() {
        await_that(&format!("{node} is ready"), || pods.is_ready(node));
        await_that("all slots are served", || {
            cluster.cli(node, &["CLUSTER", "INFO"]).contains("cluster_state:ok")
        });
    }
}

#[test]
fn primary_is_not_ready_while_it_loads_its_data() {
    if !available(&server()) {
        return;
    }

    // Loading takes 0.1 s for each key, and the server replies in between.
    let slow = Cluster::of(1, 0).conf("key-load-delay 100000").conf("rdbcompression no");
    let cluster = slow.conf("loading-process-events-interval-bytes 1024").boot();
    let pods = Pods::new(&cluster);
    let node = cluster.primary(0);
    await_that("the primary is ready", || pods.is_ready(node));

    let fill = "for n = 1, 2000 do redis.call('SET', '{a}' .. n, string.rep('x', 2000)) end return 1";
    await_that("the keys are written", || cluster.cli(node, &["EVAL", fill, "1", "{a}"]) == "1");
    assert_eq!(cluster.cli(node, &["SAVE"]), "OK");

    cluster.kill(node);
    cluster.start(node);

    assert!(!pods.is_ready(node));
    assert!(cluster.cli(node, &["INFO", "persistence"]).contains("\nloading:1"));
}

#[test]
fn hook_ends_with_the_reason_when_cluster_or_node_is_unknown() {
    if !available(&server()) {
        return;
    }

    let cluster = boot();
    let pods = Pods::new(&cluster);
    let exporter = start_exporter(&cluster);
    let address = ("EXPORTER", exporter.address.as_str());

    assert_eq!(pods.run_hook(cluster.primary(0), &[address, ("CLUSTER", "odrers")]), Some(2));
    let log = pods.log();
    assert!(log.contains("there is no cluster of this name") && log.contains("cluster odrers"), "{log}");
    assert_eq!(log.matches("404:").count(), 1, "{log}");

    assert_eq!(pods.run_hook("127.0.0.1:1", &[address]), Some(2));
    assert!(pods.log().contains("404: not in "), "{}", pods.log());
}

#[test]
fn script_ends_at_its_time_limit_when_the_exporter_does_not_reply() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).boot();
    let tools = Tools::new(&cluster);
    // The kernel accepts connections, and nothing reads them.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");

    for port in [silent.local_addr().expect("an address").port(), free_port()] {
        let address = format!("127.0.0.1:{port}");
        let mut command = Command::new("timeout");
        command.arg(HANGS.as_secs().to_string()).arg(tools.path("wait-ok-to-stop"));
        let output =
            command.args([&address, "orders", cluster.primary(0), "2"]).output().expect("the script");

        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(1), "{text}");
        assert!(text.contains(&format!("no reply from the exporter at {address}")), "{text}");
    }
}
