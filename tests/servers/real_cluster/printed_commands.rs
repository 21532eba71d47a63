//! Printed commands work as they are: on servers that listen at an IPv6 address, speak only TLS and require a client certificate.

use std::path::Path;
use std::process::Command;

use common::authority::Authority;
use common::real_servers::{Cluster, available, await_that, cli_program, has_loopback, id, server};

/// A cluster, and the options with which the exporter and redis-cli reach it.
struct Setup {
    cluster: Cluster,
    options: String,
    cli_options: String,
    authority: Authority,
}

impl Setup {
    fn boot() -> Option<Self> {
        if !available(&server()) {
            return None;
        }
        if !has_loopback("::1") {
            return None;
        }

        let authority = Authority::new();
        let (certificate, key) = authority.issue("node", "redis.test");
        let certificate = certificate.display();
        let key = key.display();
        let ca = authority.path("ca.pem");
        let cli_options = format!("--tls --cacert {} --cert {certificate} --key {key}", ca.display());

        let cluster = Cluster::of(3, 1)
            .host("::1")
            .conf("port 0\ntls-port {port}\ntls-cluster yes\ntls-replication yes")
            .conf(&format!(
                "tls-ca-cert-file {}\ntls-cert-file {certificate}\ntls-key-file {key}",
                ca.display()
            ))
            .cli_options(&cli_options)
            .boot();

        let with_space = authority.path("own authority.pem");
        std::fs::copy(&ca, &with_space).unwrap();
        let options = format!(
            "--cluster.tls.ca-file '{}' --cluster.tls.cert-file {certificate} --cluster.tls.key-file {key} \
             --cluster.tls.server-name redis.test",
            with_space.display()
        );

        for replica in (0..3).map(|at| cluster.replica(at)) {
            await_that("the replica is in sync", || {
                cluster.cli(replica, &["INFO"]).contains("link_status:up")
            });
        }
        Some(Self { cluster, options, cli_options, authority })
    }

    /// Runs a line in a shell that refuses unquoted patterns, as zsh does. Returns whether it succeeded, and its output.
    fn run(&self, line: &str) -> (bool, String) {
        let programs = Path::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).parent().unwrap();
        let script = line.replace("redis-cli ", &format!("{} ", cli_program()));
        let mut shell = Command::new("timeout");
        shell.args(["90", "bash", "-O", "failglob", "-c", &script]).current_dir(self.authority.path(""));
        shell.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
        let output = shell.output().unwrap();
        (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    /// What the exporter prints for these arguments and the first primary.
    fn print(&self, arguments: &str) -> String {
        let seed = self.cluster.primary(0);
        self.run(&format!("redis-cluster-exporter {arguments} 'rediss://{seed}' {}", self.options)).1
    }

    /// Repeats [`Self::print`] until the output contains `wanted`. On a busy machine a node can miss the timeout of the one poll.
    /// The exporter then rightly leaves out the commands for its shard.
    fn print_until(&self, arguments: &str, wanted: &str) -> String {
        let mut printed = String::new();
        await_that(&format!("`{arguments}` prints {wanted}"), || {
            printed = self.print(arguments);
            // The test runner shows this output only if the test fails.
            eprintln!("{printed}");
            printed.contains(wanted)
        });
        printed
    }

    /// Runs the printed commands that begin with `program`, and returns their output.
    fn follow(&self, printed: &str, program: &str) -> String {
        let lines = printed.lines().filter_map(|line| line.trim_start().strip_prefix("$ "));
        let mut outputs = Vec::new();
        for line in lines.filter(|line| line.starts_with(program)) {
            let (has_succeeded, output) = self.run(line);
            assert!(has_succeeded, "{line}\n{output}");
            outputs.push(output);
        }
        assert!(!outputs.is_empty(), "no command in:\n{printed}");
        outputs.concat()
    }
}

#[test]
fn handover_of_ok_to_stop_and_plan_of_a_restart_work() {
    let Some(setup) = Setup::boot() else { return };
    let role = |node| setup.cluster.myself(node)[2].clone();
    let primary = setup.cluster.primary(1);

    let answer = setup.print_until(&format!("ok-to-stop '{primary}' --seed"), "CLUSTER FAILOVER");
    setup.follow(&answer, "");
    assert_eq!(role(setup.cluster.replica(1)), "myself,master");

    await_that("the previous primary is in sync", || {
        setup.cluster.cli(primary, &["INFO"]).contains("link_status:up")
    });
    let plan = setup.print_until("plan restart --format json", r#""complete": "yes""#);
    let plan: serde_json::Value = serde_json::from_str(&plan).unwrap();
    let list = |step: &serde_json::Value, key: &str| -> Vec<String> {
        serde_json::from_value(step[key].clone()).unwrap()
    };

    for step in plan["steps"].as_array().unwrap() {
        let waits = list(step, "wait_for");
        let (_, wait) = waits[0].split_once(" sh -c ").unwrap();
        let (has_succeeded, _) = setup.run(&format!("timeout 1 sh -c {wait}"));
        assert!(!has_succeeded, "succeeds before its step: {wait}");

        if step["action"] == "restart" {
            for node in list(step, "nodes") {
                setup.cluster.kill(&node);
                setup.cluster.start(&node);
            }
        }

        for line in list(step, "commands").iter().chain(&waits) {
            setup.follow(&format!("$ {line}"), "");
        }
    }

    assert_eq!(role(primary), "myself,master");
}

#[test]
fn step_of_check_prints_a_plan_whose_commands_balance_the_slots() {
    let Some(setup) = Setup::boot() else { return };
    let cluster = &setup.cluster;
    let seed = setup.cluster.primary(0);
    let from = id(cluster, cluster.primary(1));
    let to = id(cluster, seed);
    let slots = format!("--cluster-from {from} --cluster-to {to} --cluster-slots 500 --cluster-yes");
    let node = seed.replace(['[', ']'], "");

    for _ in 0..4 {
        await_that("the nodes agree", || {
            cluster.cli(seed, &["--cluster", "check", &node]).contains("All nodes agree")
        });
        // On a busy machine, the timeout of `Cluster::cli` would end the reshard and leave a slot open.
        setup.follow(&format!("$ redis-cli {} --cluster reshard {node} {slots}", setup.cli_options), "");
    }

    let report = setup.print("check");
    assert!(report.contains("slots_imbalanced"), "{report}");

    let plan = setup.follow(&report, "redis-cluster-exporter plan rebalance");
    setup.follow(&plan, "");
    let report = setup.print("check");
    assert!(report.contains("6 of 6") && !report.contains("slots_imbalanced"), "{report}");
}
