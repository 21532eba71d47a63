//! `check --exporter` prints the view of a running exporter, with the usual exit codes.

use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use rce_daemon::cli::{Cli, Subcommand};
use serde_json::Value as Json;

use common::ports::free_port;
use common::simulated_cluster::{Cluster, START};
use common::web::{Server, limits, now, start};
use common::working_cluster::{MB, poll_until, simulate_work};

/// Runs the command, and returns its exit code and all its output.
async fn check(url: &str, flags: &[&str]) -> (i32, String) {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["check", "--exporter", url]).args(flags).env_clear().env("COLUMNS", "80");
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Lets the server's first cluster be polled for half an hour, until `age` seconds ago.
fn publish(server: &Server, age: u64, change: impl Fn(Cluster, u64) -> Cluster) {
    let shift = now().duration_since(START) - Duration::from_secs(1800 + age);
    let result = poll_until(1800, 60, |second| change(simulate_work(3, second), second).later(shift));
    server.results[0].send_replace(Some(Arc::new(result)));
}

#[tokio::test]
async fn prints_the_forecast_and_the_history_in_each_format() {
    let server = start(&["orders"], limits(), false).await;
    let url = format!("http://admin:s3cret@{}", server.address);
    publish(&server, 0, |it, second| it.info("m1", "used_memory", &((2000 + second / 2) * MB).to_string()));

    let brief = check(&url, &["--format", "brief"]).await;
    let text = check(&url, &[]).await;
    let json = check(&url, &["--format", "json"]).await;

    for (code, report) in [&brief, &text, &json] {
        assert_eq!(*code, 1, "{report}");
        assert!(report.contains("full in about"), "{report}");
        assert!(!report.contains("s3cret"), "{report}");
    }
    for (_, report) in [&brief, &text] {
        assert!(
            report.starts_with("orders: P2   6 of 6 nodes reachable, 16384 of 16384 slots covered\n"),
            "{report}"
        );
        assert!(report.contains("  FULL IN  "), "{report}");
        assert!(report.contains("Worst in 30 min"), "{report}");
    }
    assert!(brief.1.lines().all(|line| line.chars().count() <= 80 || line.contains(" $ ")), "{}", brief.1);
    assert!(text.1.contains(&format!("runbook: http://{}/runbooks/full_", server.address)), "{}", text.1);
    let json: Json = serde_json::from_str(&json.1).unwrap();
    assert!(json["clusters"][0]["signals"]["full_in_seconds"].is_number(), "{json}");
}

#[tokio::test]
async fn exit_code_is_that_of_the_worst_chosen_cluster() {
    let server = start(&["orders", "new"], limits(), false).await;
    let url = format!("http://{}", server.address);
    publish(&server, 0, |cluster, _| cluster);

    assert_eq!(check(&url, &["--cluster.name", "orders"]).await.0, 0);

    let (code, both) = check(&url, &[]).await;
    assert_eq!(code, 3, "{both}");
    assert!(both.contains("\nnew: unknown   The first poll is still running."), "{both}");

    let (code, misspelt) = check(&url, &["--cluster.name", "order"]).await;
    assert_eq!(code, 4, "{misspelt}");
    assert!(misspelt.contains("only: orders, new"), "{misspelt}");

    publish(&server, 0, |cluster, _| cluster.unassign(0..=9));
    assert_eq!(check(&url, &[]).await.0, 2);
}

#[tokio::test]
async fn old_poll_is_unknown_and_its_figures_are_not_printed() {
    let server = start(&["orders"], limits(), false).await;
    let url = format!("http://{}", server.address);
    publish(&server, 600, |cluster, _| cluster);

    for format in ["brief", "text"] {
        let (code, report) = check(&url, &["--format", format]).await;

        assert_eq!(code, 3, "{report}");
        assert_eq!(report, "orders: unknown   The last poll was 10 min ago. See the log of the exporter.\n");
    }

    let (code, json) = check(&url, &["--format", "json"]).await;
    assert_eq!(code, 3);
    assert_eq!(serde_json::from_str::<Json>(&json).unwrap()["clusters"][0]["verdict"], "unknown");
}

#[tokio::test]
async fn missing_exporter_is_unknown_and_a_second_source_is_invalid() {
    let server = start(&["orders"], limits(), false).await;
    let nobody = format!("http://127.0.0.1:{}", free_port());

    assert_eq!(check(&nobody, &[]).await.0, 3);
    assert_eq!(check(&nobody, &["127.0.0.1:1"]).await.0, 4);
    assert_eq!(check(&nobody, &["--from", "nodes.txt"]).await.0, 4);

    let (code, message) = check(&format!("http://{}/elsewhere", server.address), &[]).await;
    assert_eq!(code, 3);
    assert!(message.contains("sent no report, but status 404"), "{message}");
}

#[tokio::test]
async fn address_needs_no_scheme_and_another_scheme_is_invalid() {
    let server = start(&["orders"], limits(), false).await;
    publish(&server, 0, |cluster, _| cluster);
    let port = server.address.port();

    for address in
        [format!("localhost:{port}"), format!("127.0.0.1:{port}/"), format!("me:s3cret@127.0.0.1:{port}")]
    {
        let (code, report) = check(&address, &[]).await;
        assert_eq!(code, 0, "{address}: {report}");
    }

    for address in
        [format!("redis://:s3cret@127.0.0.1:{port}"), format!(":{port}"), "localhost:s3cret".to_owned()]
    {
        let (code, message) = check(&address, &[]).await;
        assert_eq!(code, 4, "{address}: {message}");
        assert!(message.contains("such as monitor1:19121") && !message.contains("s3cret"), "{message}");
    }
}

#[test]
fn host_alone_gets_the_port_of_the_exporter() {
    for (address, wanted) in [
        ("monitor1", "http://monitor1:19121/"),
        ("[::1]", "http://[::1]:19121/"),
        ("monitor1:80/redis", "http://monitor1/redis"),
        ("https://monitor1", "https://monitor1/"),
    ] {
        let cli = Cli::try_parse_from(["program", "check", "--exporter", address]).unwrap();

        let Some(Subcommand::Check(check)) = cli.command else { panic!("{address}") };
        assert_eq!(check.exporter.unwrap().as_str(), wanted);
    }
}

#[tokio::test]
async fn ok_to_stop_tells_a_wrong_path_from_a_wrong_cluster_and_a_wrong_node() {
    let server = start(&["orders"], limits(), false).await;
    publish(&server, 0, |cluster, _| cluster);

    for (path, arguments, wanted_code, wanted) in [
        ("", "orders 10.0.0.4:6379", 0, "yes: stop"),
        ("", "orders 10.0.0.1:6379 --format json", 1, r#""ok_to_stop":"no""#),
        ("", "orders 10.0.0.9:6379", 4, "not in orders: node 10.0.0.9:6379"),
        ("", "order 10.0.0.4:6379", 4, r#"no cluster "order", only: orders"#),
        ("/metrics", "orders 10.0.0.4:6379", 3, "The URL has a path"),
    ] {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.env_clear().args(["ok-to-stop", "--exporter", &format!("{}{path}", server.address)]);
        let output = command.arg("--cluster.name").args(arguments.split(' ')).output().await.unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(wanted_code), "{text}");
        assert!(text.contains(wanted), "{text}");
    }
}
