//! `wait`, and the plan of a restart for pods.

use std::process::{Command, Output};

use serde_json::Value;

use super::harness::{Operator, boot};
use common::real_servers::{Cluster, await_that, field, id, set};

fn run_exporter(arguments: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(arguments.split(' ')).env_clear().output().unwrap()
}

#[test]
fn wait_ends_when_another_process_has_the_data_at_a_new_address() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 1));
    let seed = cluster.primary(0).to_owned();
    let replica = cluster.replica(1).to_owned();
    let process = field(&cluster.cli(&replica, &["INFO"]), "run_id").unwrap();
    let operator = Operator::new();
    let node = id(&cluster, &replica);

    let mut waiting = operator.start(&format!("wait {node} --old-process {process} --seed {seed}"));
    waiting.await_text("Waiting for");

    cluster.kill(&replica);
    let new = cluster.start_elsewhere(&replica);

    waiting.wait().expect(0, &format!("is back at {new}"));
    assert_eq!(field(&cluster.cli(&new, &["INFO"]), "master_link_status").unwrap(), "up");

    await_that("a name without a node is refused", || {
        operator.run(&format!("wait redis-9 --seed {seed}")).code == Some(4)
    });
}

#[test]
fn plan_names_pods_and_its_handover_works_by_name() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let seed = cluster.primary(0);

    for (index, node) in cluster.nodes().iter().enumerate() {
        set(&cluster, node, "cluster-announce-hostname", &format!("redis-{index}.redis.shop.svc.invalid"));
    }
    await_that("all nodes know the names", || {
        let count_names = |node: &str| cluster.cli(node, &["CLUSTER", "NODES"]).matches(".svc.").count();
        cluster.nodes().iter().all(|node| count_names(node) == 6)
    });

    let operator = Operator::new();
    let file = operator.path("config.yaml");
    std::fs::write(&file, format!("clusters: [{{ name: a, seeds: ['{seed}'] }}]")).unwrap();
    let plan = format!("plan restart --config.file {}", file.display());

    let mut json = Value::Null;
    await_that("all nodes can be restarted", || {
        let output = run_exporter(&format!("{plan} --format json"));
        json = serde_json::from_slice(&output.stdout).unwrap();
        json["complete"] == "yes"
    });

    let text = String::from_utf8(run_exporter(&plan).stdout).unwrap();
    assert!(text.contains(&format!("{seed} (redis-0)")), "{text}");
    assert!(!text.contains("redis-cli"), "{text}");

    let answer = run_exporter(&format!("ok-to-stop redis-0 --config.file {}", file.display())).stdout;
    let answer = String::from_utf8(answer).unwrap();
    assert!(answer.contains(" CLUSTER FAILOVER\n"), "{answer}");
    assert!(answer.contains("repair promote redis-"), "{answer}");

    let restart = &json["steps"][0];
    let handover = &json["steps"][1];
    let wait = format!("repair wait {} --old-process ", restart["names"][0].as_str().unwrap());
    assert!(restart["wait_for"][0].as_str().unwrap().contains(&wait), "{restart}");

    let (_, promote) = handover["commands"][0].as_str().unwrap().split_once(" repair ").unwrap();
    assert!(promote.starts_with("promote redis-"), "{promote}");

    operator.run(promote).expect(0, "");
    let replica = handover["nodes"][1].as_str().unwrap();
    assert_eq!(field(&cluster.cli(replica, &["INFO"]), "role").unwrap(), "master");
}

#[test]
fn plan_without_a_view_of_the_cluster_fails_with_the_cause() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).password("hunter2"));
    let restarts = ["", " --format json", " --watch", " --below-version 1.0.0", " --zone a"];
    let mut commands = restarts.map(|flags| format!("plan restart{flags}")).to_vec();
    commands.extend(["plan rebalance", "plan drain", "ok-to-stop"].map(str::to_owned));

    for (seed, cause) in [(cluster.primary(0), "a seed never gets the login"), ("127.0.0.1:1", "refused")] {
        for command in &commands {
            let output = run_exporter(&format!("{command} {seed}"));

            let text = String::from_utf8(output.stdout).unwrap();
            assert_eq!(output.status.code(), Some(3), "{command}: {text}");
            assert!(text.contains(cause), "{command}: {text}");
        }
    }
}
