//! The commands poll all configured clusters at the same time, so that a silent cluster delays no other.

use std::fs;
use std::path::Path;

use rce_cluster::model::address::Address;
use serde_json::{Value as Json, json};
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio::time::timeout;

use common::fake_node::{FakeNode, Fault};
use common::web::HANGS;

/// Returns the program with a configuration that has these clusters, each with a name and a seed.
fn configure(dir: &Path, clusters: &[(&str, Address)], poll: &Json) -> Command {
    let clusters = clusters.iter().map(|(name, seed)| json!({ "name": name, "seeds": [seed.to_string()] }));
    let config = json!({ "clusters": Vec::from_iter(clusters), "poll": poll });
    fs::write(dir.join("config.yaml"), config.to_string()).unwrap();

    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().current_dir(dir).kill_on_drop(true);
    command
}

#[tokio::test]
async fn second_cluster_is_queried_while_the_first_is_silent() {
    for command in ["check", "capture --out capture", "plan rebalance", "plan drain 10.0.0.1:6379"] {
        let dir = tempfile::tempdir().unwrap();
        let first = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let second = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let seed = |listener: &TcpListener| Address::new("127.0.0.1", listener.local_addr().unwrap().port());
        // No query times out during this test.
        let poll = json!({ "interval": "60s", "timeout": "50s" });
        let mut program = configure(dir.path(), &[("a", seed(&first)), ("b", seed(&second))], &poll);

        let _running = program.args(command.split(' ')).arg("--config.file=config.yaml").spawn().unwrap();

        let both = timeout(HANGS, async { tokio::try_join!(first.accept(), second.accept()) }).await;
        both.expect(command).unwrap();
    }
}

#[tokio::test]
async fn last_polls_of_check_overlap_and_the_report_has_the_order_of_the_configuration() {
    const TIMEOUT_SECONDS: f64 = 2.0;
    let dir = tempfile::tempdir().unwrap();
    let silent = FakeNode::healthy().fault(Fault::Hang).spawn().await;
    let refusing = FakeNode::healthy().fault(Fault::NoAuth).spawn().await;
    let clusters = [("silent", silent.address()), ("refusing", refusing.address())];
    let poll = json!({ "interval": "3s", "timeout": format!("{TIMEOUT_SECONDS}s") });

    let mut program = configure(dir.path(), &clusters, &poll);
    let output =
        program.args(["check", "--format=json", "--config.file=config.yaml"]).output().await.unwrap();

    let report: Json = serde_json::from_slice(&output.stdout).unwrap();
    let [first, second] = [0, 1].map(|index| &report["clusters"][index]);
    assert_eq!([&first["name"], &second["name"]], ["silent", "refusing"]);
    let end_of_silent_poll = first["judged_at"].as_f64().unwrap() + TIMEOUT_SECONDS;
    assert!(second["judged_at"].as_f64().unwrap() < end_of_silent_poll, "{report:#}");
}

#[tokio::test]
async fn capture_stays_in_its_directory_whatever_a_cluster_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let node = FakeNode::healthy().spawn().await;
    let clusters = ["..", ".", "Orders EU"].map(|name| (name, node.address()));

    let mut program = configure(dir.path(), &clusters, &json!({}));
    let output = program.args(["capture", "--out=out", "--config.file=config.yaml"]).output().await.unwrap();

    assert!(output.status.success(), "{output:?}");
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2, "only the configuration and the capture");
    assert_eq!(fs::read_dir(dir.path().join("out")).unwrap().count(), clusters.len());
    assert!(dir.path().join("out/Orders EU").is_dir());
}
