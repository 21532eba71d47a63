//! What an exporter knows of real servers after a restart.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, id, server};
use common::samples::Samples;
use common::state_directory::{
    KEY, SAVES, StateDirectory, await_count, count_messages, is_data_lost, lose_keys, read_events, stop,
    write_keys,
};

fn boot() -> Option<Cluster> {
    if !available(&server()) {
        return None;
    }

    Some(Cluster::of(3, 0).boot())
}

fn is_loss_due(samples: &Samples) -> bool {
    samples.all("rediscluster_alert", &[("check", "data_lost")]).any(|(_, value)| value == 1.0)
}

/// The events about the loss, without their times: each process converts them with a clock of its own.
fn events_of_loss(exporter: &Exporter) -> Vec<(Value, Value)> {
    let events = read_events(exporter, CLUSTER).into_iter().filter(|event| event["check"] == "data_lost");
    events.map(|event| (event["kind"].clone(), event["summary"].clone())).collect()
}

#[test]
fn keeps_an_open_data_loss_with_its_alert_and_its_event() {
    let Some(cluster) = boot() else { return };
    let directory = StateDirectory::new();
    write_keys(&cluster);
    let exporter = directory.start(cluster.primary(0));

    lose_keys(&cluster);
    exporter.until("the alert is due", is_loss_due);
    let events = events_of_loss(&exporter);
    assert_eq!(events.len(), 1);

    stop(exporter);
    assert_eq!(directory.names(), [".e2e.state.lock", "e2e.state.json"]);
    assert_eq!(fs::metadata(directory.file()).unwrap().permissions().mode() & 0o777, 0o600);

    let exporter = directory.start(cluster.primary(0));
    assert!(is_loss_due(&exporter.scrape()), "the hold has begun again:\n{}", exporter.log());
    assert!(is_loss_due(&exporter.fresh()));
    assert_eq!(events_of_loss(&exporter), events);
    assert!(!is_data_lost(&Exporter::start(&[cluster.primary(0)]).fresh()), "it needs no state");
}

#[test]
fn finds_keys_that_were_lost_after_a_shutdown() {
    let Some(cluster) = boot() else { return };
    let directory = StateDirectory::new();
    let exporter = directory.start(cluster.primary(0));
    await_count(&exporter, SAVES, 1);

    // So soon after a save, only the save at the shutdown has the keys.
    write_keys(&cluster);
    exporter.fresh();
    stop(exporter);

    lose_keys(&cluster);
    directory.start(cluster.primary(0)).until("the loss is found", is_data_lost);
}

#[test]
fn finds_keys_that_were_lost_after_a_kill_although_the_seed_is_down() {
    let Some(cluster) = boot() else { return };
    let directory = StateDirectory::new();
    let seed = cluster.primary(1);
    let exporter = directory.start(seed);
    await_count(&exporter, SAVES, 1);

    write_keys(&cluster);
    await_count(&exporter, SAVES, 2);
    drop(exporter);

    lose_keys(&cluster);
    cluster.kill(seed);
    directory.start(seed).until("the loss is found", is_data_lost);
}

#[test]
fn does_not_use_the_state_of_another_cluster_with_the_same_name() {
    let Some(first) = boot() else { return };
    let Some(second) = boot() else { return };
    let directory = StateDirectory::new();
    write_keys(&first);
    let exporter = directory.start(first.primary(0));
    lose_keys(&first);
    exporter.until("the loss is found", is_data_lost);
    stop(exporter);

    let exporter = directory.start(second.primary(0));
    assert!(!is_data_lost(&await_count(&exporter, SAVES, 1)));
    assert_eq!(events_of_loss(&exporter), []);
    assert_eq!(count_messages(&stop(exporter), "state_read"), 1);

    let mut saved: Value = serde_json::from_slice(&fs::read(directory.file()).unwrap()).unwrap();
    // The record of the loss stays, and names its shard.
    saved["state"]["incidents"].take();
    let text = saved.to_string();
    assert!(text.contains(&id(&second, second.primary(0))) && !text.contains(&id(&first, first.primary(0))));
}

#[test]
fn stores_no_password_and_no_name_of_a_key_or_client() {
    const PASSWORD: &str = "passwordOfTheServers";
    const CLIENT: &str = "nameOfAClient";
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).password(PASSWORD).boot();
    let directory = StateDirectory::new();
    write_keys(&cluster);

    let mut client = TcpStream::connect(cluster.primary(0)).unwrap();
    // Otherwise the parts of a command wait for each other, and the shard has too few requests.
    client.set_nodelay(true).unwrap();
    write!(client, "AUTH {PASSWORD}\r\nCLIENT SETNAME {CLIENT}\r\n").unwrap();
    // The client ignores redirects, and ends with the server.
    std::thread::spawn(move || {
        while write!(client, "GET {KEY}1\r\n").is_ok() && client.read(&mut [0; 4096]).is_ok() {
            sleep(Duration::from_millis(5));
        }
    });

    let exporter = Exporter::with_file(&format!(
        "storage: {{path: {}}}\nclusters:\n- name: {CLUSTER}\n  seeds: ['redis://:{PASSWORD}@{}']\n  \
         hot_keys: true\n  limits: {{failover_traffic_seconds: 1s}}\n",
        directory.path(),
        cluster.primary(0)
    ));
    // The usual traffic needs four windows of a second, and each can take two polls.
    await_count(&exporter, "rediscluster_exporter_polls_total", 12);

    assert_eq!(cluster.cli(cluster.replica(0), &["CLUSTER", "FAILOVER"]), "OK");
    await_that("the client is named", || exporter.get("/api/v1/clusters", "").unwrap().body.contains(CLIENT));
    stop(exporter);

    let text = fs::read_to_string(directory.file()).unwrap();
    assert!(text.contains("still send") && text.contains(&id(&cluster, cluster.primary(0))), "{text}");
    for secret in [PASSWORD, CLIENT, KEY] {
        assert!(!text.contains(secret), "{secret} in {text}");
    }
}

#[test]
fn check_accepts_only_the_saved_nodes_at_the_saved_addresses() {
    let Some(cluster) = boot() else { return };
    let directory = StateDirectory::new();
    let seed = cluster.primary(1);
    stop(directory.start(seed));
    let saved = fs::read(directory.file()).unwrap();

    let config = serde_json::json!({
        "clusters": [{"name": CLUSTER, "seeds": [seed]}],
        "storage": {"path": directory.path()},
        "poll": {"interval": "1s", "timeout": "900ms"},
    });
    fs::write(directory.join("c.yaml"), config.to_string()).unwrap();
    let check = || {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.args(["check", "--config.file"]).arg(directory.join("c.yaml"));
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };

    cluster.kill(seed);
    let report = check();
    assert!(report.contains("2 of 3 nodes reachable"), "{report}");

    for node in [0, 2] {
        assert_eq!(cluster.cli(cluster.primary(node), &["CLUSTER", "RESET", "HARD"]), "OK");
    }
    let report = check();
    assert!(report.contains("P1 cluster_unreachable"), "{report}");
    assert_eq!(fs::read(directory.file()).unwrap(), saved);
}
