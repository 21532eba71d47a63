//! Runs the scripts of `deploy/scripts` as they are, and as the previous version had them.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::campaign::load::LoadGenerator;
use common::authority::Authority;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, cli_program, server};

/// The scripts that the manual recommends, by name.
fn list_documented_scripts() -> Vec<(String, String)> {
    let mut scripts = Vec::new();
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/scripts");
    for entry in std::fs::read_dir(directory).expect("scripts") {
        let entry = entry.expect("an entry");
        let script = std::fs::read_to_string(entry.path()).expect("a script");
        scripts.push((entry.file_name().into_string().expect("UTF-8"), script));
    }
    scripts
}

/// Each distinct text of a script: the documented one, and the one that users have installed from the previous version.
fn list_versions(name: &str) -> BTreeSet<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));

    let mut texts = BTreeSet::new();
    for release in std::fs::read_dir(root.join("tests/released")).expect("releases") {
        let path = release.expect("an entry").path().join("scripts").join(name);
        if let Ok(text) = std::fs::read_to_string(path) {
            texts.insert(text);
        }
    }
    assert!(!texts.is_empty(), "no released version has {name}");

    let documented = std::fs::read_to_string(root.join("deploy/scripts").join(name)).expect("a script");
    texts.insert(documented);
    texts
}

/// Whether every case is played, and not only the short form.
pub(super) fn is_full_run() -> bool {
    std::env::var("MAINTENANCE").is_ok_and(|how| how == "full")
}

/// A directory with the programs that the scripts call, and the scripts themselves.
pub(super) struct Tools {
    dir: TempDir,
}

impl Tools {
    pub(super) fn new(cluster: &Cluster) -> Self {
        let tools = Self { dir: TempDir::with_prefix("rce-tools-").expect("temporary directory") };
        // The wrapper takes its own folder out of PATH, or it would call itself for ever.
        let cli = format!("#!/bin/sh\nPATH=${{PATH#*:}}\nexec {} \"$@\"\n", cli_program());
        tools.add("redis-cli", &cli);
        let program = env!("CARGO_BIN_EXE_redis-cluster-exporter");
        tools.add("redis-cluster-exporter", &format!("#!/bin/sh\nexec {program} \"$@\"\n"));

        for (name, script) in list_documented_scripts() {
            tools.add(&name, &script);
        }

        // This script does what `systemctl restart` does on a machine of its own.
        let nodes =
            Path::new(&cluster.file(cluster.primary(0), "")).parent().expect("a directory").to_owned();
        let restart = format!(
            "#!/bin/bash\nset -e\nport=${{1##*:}}\npid=$(cat {nodes}/$port/pid)\nkill $pid\n\
             while [[ -e /proc/$pid/exe ]]; do sleep 0.02; done\n\
             REDIS_SERVER={} REDIS_CLI={} exec {}/scripts/cluster start {nodes} $port\n",
            server(),
            cluster.cli_program(),
            env!("CARGO_MANIFEST_DIR"),
            nodes = nodes.display(),
        );
        tools.add("restart-node", &restart);
        tools
    }

    pub(super) fn add(&self, name: &str, text: &str) {
        let path = self.path(name);
        std::fs::write(&path, text).expect("a script");
        std::fs::set_permissions(&path, Permissions::from_mode(0o700)).expect("permissions");
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Runs a script, and returns what it printed.
    fn run(&self, name: &str, arguments: &[&str]) -> String {
        let (status, text) = self.try_run(name, arguments);
        assert!(status.success(), "{name} {arguments:?}: {status}\n{text}");
        text
    }

    /// Runs a script that may fail, and returns its exit status and what it printed.
    fn try_run(&self, name: &str, arguments: &[&str]) -> (ExitStatus, String) {
        let path = format!("{}:{}", self.dir.path().display(), std::env::var("PATH").unwrap_or_default());
        let mut command = Command::new("timeout");
        let output = command.arg("300").arg(self.path(name)).args(arguments).env("PATH", path).output();
        let output = output.expect("the script");

        let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        (output.status, text.concat())
    }
}

/// Reads the newest result of the exporter again and again, and collects what is wrong.
struct Observer {
    end: Arc<AtomicBool>,
    thread: JoinHandle<Vec<String>>,
}

impl Observer {
    fn start(exporter: &Arc<Exporter>) -> Self {
        let end = Arc::<AtomicBool>::default();
        let exporter = Arc::clone(exporter);
        let ended = Arc::clone(&end);
        let thread = spawn(move || {
            let mut problems = Vec::new();
            while !ended.load(Ordering::Relaxed) {
                let response = exporter.get(&format!("/api/v1/clusters/{CLUSTER}"), "").expect("a response");
                let report: Json = serde_json::from_str(&response.body).expect("JSON");
                let cluster = &report["clusters"][0];
                let covered = &cluster["topology"]["slots"]["covered"];
                if *covered != "0-16383" || cluster["verdict"] == "P1" {
                    problems.push(format!("covered {covered}: {}", cluster["findings"]));
                }
                sleep(Duration::from_millis(200));
            }

            problems.dedup();
            problems
        });
        Self { end, thread }
    }

    fn problems(self) -> Vec<String> {
        self.end.store(true, Ordering::Relaxed);
        self.thread.join().expect("the observer")
    }
}

/// Prints how many commands have failed. It writes to stderr itself, because the test runner hides the output of `eprintln!`.
fn report(what: &str, load: &LoadGenerator) {
    let failed = load.list_failures().len();
    let sent = load.count_sent();
    writeln!(std::io::stderr(), "{what}: {failed} of {sent} commands failed").expect("stderr");
}

pub(super) fn boot() -> Cluster {
    Cluster::of(3, 1).conf("appendonly yes").node_timeout_ms(3000).boot()
}

#[test]
fn documented_script_restarts_all_nodes_without_a_failed_command() {
    if !available(&server()) || !available("jq") {
        return;
    }

    for script in &list_versions("rolling-restart") {
        restart_all_nodes(script);
    }
}

fn restart_all_nodes(script: &str) {
    let cluster = boot();
    let tools = Tools::new(&cluster);
    tools.add("rolling-restart", script);
    let exporter = Arc::new(Exporter::start(&[cluster.primary(0)]));
    let pids: Vec<u32> = cluster.nodes().iter().map(|node| cluster.pid(node)).collect();

    let observer = Observer::start(&exporter);
    let load = LoadGenerator::start(cluster.nodes());

    let restart = tools.path("restart-node");
    let output = tools.run("rolling-restart", &[cluster.primary(0), restart.to_str().expect("UTF-8")]);
    let failures = load.list_failures();
    report("planned restart", &load);
    let problems = observer.problems();

    assert!(problems.is_empty(), "{problems:#?}\n{output}");
    assert!(failures.is_empty(), "failed commands: {failures:#?}\n{output}");
    let are_new = cluster.nodes().iter().zip(&pids).all(|(node, pid)| cluster.pid(node) != *pid);
    assert!(are_new, "not every node was restarted\n{output}");

    if is_full_run() {
        let load = LoadGenerator::start(cluster.nodes());
        for node in cluster.nodes() {
            tools.run("restart-node", &[node]);
        }
        report("restart in the order of the addresses", &load);
    }
}

#[test]
fn documented_script_takes_a_configuration_with_tls_and_restarts_only_older_servers() {
    if !available(&server()) || !available("jq") {
        return;
    }

    let authority = Authority::new();
    let (certificate, key) = authority.issue("node", "redis.test");
    let [certificate, key, ca] =
        [certificate, key, authority.path("ca.pem")].map(|path| path.display().to_string());
    let cluster = Cluster::of(3, 1)
        .node_timeout_ms(3000)
        .conf("appendonly yes\nport 0\ntls-port {port}\ntls-cluster yes\ntls-replication yes")
        .conf(&format!("tls-ca-cert-file {ca}\ntls-cert-file {certificate}\ntls-key-file {key}"))
        .cli_options(&format!("--tls --cacert {ca} --cert {certificate} --key {key}"))
        .boot();
    let list_pids = || BTreeSet::from_iter(cluster.nodes().iter().map(|node| cluster.pid(node)));
    let first_pids = list_pids();

    let tools = Tools::new(&cluster);
    let seed = cluster.primary(0);
    tools.add(
        "config.yaml",
        &format!(
            "defaults: {{tls: {{ca_file: {ca}, cert_file: {certificate}, key_file: {key}, server_name: redis.test}}}}\n\
             clusters: [{{name: a, seeds: ['{seed}']}}, {{name: b, seeds: ['{seed}']}}]\n"
        ),
    );
    let config = format!("--config.file={}", tools.path("config.yaml").display());
    let restart_below = |version: &str| {
        let arguments =
            [config.as_str(), "--cluster.name", "a", "--below-version", version, "--", "restart-node"];
        tools.run("rolling-restart", &arguments)
    };

    let (status, output) = tools.try_run("rolling-restart", &[&config, "--", "restart-node"]);
    assert!(!status.success(), "{output}");
    assert!(output.contains("--cluster.name"), "{output}");

    let output = restart_below("6.0.0");
    assert_eq!(list_pids(), first_pids, "{output}");

    let output = restart_below("99.0.0");
    assert!(list_pids().is_disjoint(&first_pids), "{output}");
}

#[test]
fn documented_hook_hands_over_before_a_primary_stops() {
    if !available(&server()) {
        return;
    }

    for script in &list_versions("wait-ok-to-stop") {
        hand_over_with_hook(script);
    }
}

fn hand_over_with_hook(script: &str) {
    let cluster = boot();
    let tools = Tools::new(&cluster);
    tools.add("wait-ok-to-stop", script);

    let exporter = Exporter::start(&[cluster.primary(0)]);
    let node = cluster.primary(0);
    let is_replica = || cluster.cli(node, &["INFO", "replication"]).contains("role:slave");

    let output = tools.run("wait-ok-to-stop", &[&exporter.address, CLUSTER, node]);
    assert!(is_replica(), "{output}");
    assert!(output.contains("failover_needed"), "{output}");

    // Now it may be stopped, and the script returns without a word.
    assert_eq!(tools.run("wait-ok-to-stop", &[&exporter.address, CLUSTER, node]), "");

    cluster.kill(node);
    await_that("the cluster serves all slots", || {
        cluster.cli(cluster.replica(0), &["CLUSTER", "INFO"]).contains("cluster_state:ok")
    });
}
