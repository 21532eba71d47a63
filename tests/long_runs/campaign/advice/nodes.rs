//! Scenarios about single nodes: connections, disks, clocks, settings, permissions and certificates.

use std::net::TcpStream;
use std::thread::sleep;
use std::time::Duration;

use super::faults::{primaries, repeat, without_failover};
use super::servers::{VALKEY_9, play_on};
use super::stage::{Stage, watch};
use super::{Outcome, Scenario};
use crate::common::authority::Authority;
use crate::common::real_servers::signal;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("clients_near_limit almost_full", |name| {
        let stage = Stage::new(name, without_failover().conf("maxclients 100"));
        let _clients = open_connections(&stage, 75);
        stage.finish()
    }),
    Scenario("clients_near_limit full", |name| {
        let mut stage = Stage::new(name, primaries().conf("maxclients 100"));
        stage.exporter.signal("STOP");
        stage.send(&stage.primary, "CLIENT KILL TYPE normal");
        let clients = open_connections(&stage, 100);
        stage.exporter.signal("CONT");

        stage.follow_until("Stop");
        drop(clients);
        stage.await_reply(&stage.primary, "PING", "PONG");

        stage.follow_all();
        let _clients = open_connections(&stage, 100);
        stage.finish()
    }),
    Scenario("commands_refused saving_fails", fail_to_save),
    Scenario("persistence_failing", fail_to_save),
    Scenario("persistence_failing save_hangs", |name| hang_child(name, "save 3600 1", "BGSAVE")),
    Scenario("persistence_failing save_hangs", |name| hang_child(name, "appendonly yes", "BGREWRITEAOF")),
    Scenario("commands_refused primaries_wait", |name| {
        let mut stage = Stage::new(name, without_failover().conf("appendonly yes").node_timeout_ms(5000));
        // A primary waits for two seconds by its clock after its start.
        let clock = stage.restart_with_own_clock();
        clock.set("-3600");

        stage.follow_up_to("configure");
        stage.await_reply(&stage.replica, "SET {06S} 1", "OK");
        clock.set("+0");

        stage.follow_up_to("restart");
        stage.restart(&stage.primary);
        stage.finish()
    }),
    Scenario("commands_refused writes_are_paused", |name| {
        let stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "CLIENT PAUSE 600000 WRITE");
        let _client = stage.keep_sending("SET {06S} 1");
        stage.finish()
    }),
    Scenario("view_incomplete replies_are_cut_off", |name| {
        play_on(&[VALKEY_9])?;
        let mut stage = Stage::new(name, primaries());
        stage.cluster.all(&["CONFIG", "SET", "client-output-buffer-limit", "normal 16kb 0 0"]);
        // The longest replies are those on a new connection.
        for node in stage.cluster.nodes() {
            stage.send(node, "CLIENT KILL TYPE normal");
        }

        // `clients_rejected` counts the closed connections for a minute.
        stage.remaining_checks = &["clients_rejected"];
        stage.finish()
    }),
    Scenario("clock_skew", |name| {
        let mut stage = Stage::new(name, without_failover().conf("appendonly yes"));
        let clock = stage.restart_with_own_clock();
        stage.await_reply(&stage.replica, "INFO replication", "master_link_status:up");
        stage.await_reply(&stage.primary, "SET {06S} 1", "OK");
        clock.set("+5");

        stage.follow_up_to("configure");
        stage.await_reply(&stage.replica, "ROLE", "master");
        clock.set("+0");
        stage.finish()
    }),
    Scenario("config_drift", |name| {
        let stage = Stage::new(name, without_failover());
        stage.change(&stage.replica, "CONFIG SET maxmemory-policy allkeys-lru");
        stage.finish()
    }),
    Scenario("config_drift emergency_value_left", |name| {
        let stage = Stage::new(name, without_failover().conf("appendonly yes"));
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.node(1), "CLUSTER INFO", "cluster_state:fail");
        stage.exporter.fresh();

        for node in &stage.cluster.nodes()[1..] {
            stage.change(node, "CONFIG SET cluster-require-full-coverage no");
        }
        stage.cluster.start(&stage.primary);

        stage.finish()
    }),
    Scenario("config_drift emergency_value_suspected", |name| {
        let mut stage = Stage::new(name, without_failover());
        for node in &stage.cluster.nodes()[1..] {
            stage.change(node, "CONFIG SET cluster-require-full-coverage no");
        }
        stage.exporter = watch(stage.cluster.nodes(), "", "");
        stage.finish()
    }),
    Scenario("config_risky syncs_held_back", |name| {
        let stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "CONFIG SET repl-diskless-sync-delay 86400");
        stage.finish()
    }),
    Scenario("config_risky syncs_held_for_a_node", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "CONFIG SET repl-diskless-sync-delay 86400");
        stage.cluster.kill(&stage.replica);
        stage.serves_old_connections = true;

        stage.follow_all();
        stage.cluster.start(&stage.replica);
        stage.finish()
    }),
    Scenario("config_risky better_values_known", |name| {
        let stage = Stage::new(name, without_failover().node_timeout_ms(90_000));

        stage.finish()
    }),
    Scenario("node_slow thread_is_idle", |name| {
        let mut stage = Stage::new(name, without_failover());
        // The host lets the server run only now and then.
        let pid = stage.cluster.pid(&stage.primary);
        let throttle = repeat(60, move || {
            signal(pid, "STOP");
            sleep(Duration::from_millis(230));
            signal(pid, "CONT");
        });

        stage.follow_all();
        drop(throttle);
        stage.finish()
    }),
    Scenario("node_unreachable busy_script", |name| {
        let stage = Stage::new(name, without_failover());
        stage.block_by_script(&stage.primary, "");
        stage.finish()
    }),
    Scenario("view_incomplete missing_permissions", |name| {
        let shape = primaries().conf("user monitor on >secret +@all");
        let mut stage = Stage::with_config(name, shape, "username: monitor, password: secret");
        stage.cluster.all(&["ACL", "SETUSER", "monitor", "-cluster"]);
        stage.expected_errors = &["not configured to use an ACL file"];
        stage.finish()
    }),
    Scenario("cert_expiring certificate_of_a_node", renew_certificate),
];

pub(super) fn open_connections(stage: &Stage, count: usize) -> Vec<TcpStream> {
    let mut connections = Vec::new();
    for _ in 0..count {
        connections.push(TcpStream::connect(&stage.primary).expect("a connection"));
    }
    connections
}

/// A directory at the path of the RDB file makes saves fail, until a step repairs the disk.
fn fail_to_save(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, without_failover().conf("save 3600 1"));
    let file = stage.cluster.file(&stage.primary, "dump.rdb");
    std::fs::create_dir(&file).expect("a directory");
    stage.send(&stage.primary, "BGSAVE");
    let _client = stage.keep_sending("SET {06S} 1");

    stage.follow_up_to("repair_disk");
    std::fs::remove_dir(file).expect("removed");
    stage.finish()
}

/// Stops the child process that a command starts.
fn hang_child(name: &'static str, persistence: &str, command: &str) -> Outcome {
    let shape = without_failover().conf(persistence);
    let mut stage = Stage::with_config(name, shape, "limits: {save_duration_seconds: 8s}");
    stage.change(&stage.primary, "CONFIG SET rdb-key-save-delay 1000000");
    stage.await_reply(&stage.primary, command, "started");
    stage.change(&stage.primary, "CONFIG SET rdb-key-save-delay 0");

    let server = stage.cluster.pid(&stage.primary);
    let child = std::fs::read_to_string(format!("/proc/{server}/task/{server}/children")).expect("a child");
    signal(child.trim().parse().expect("one process"), "STOP");
    stage.fill_in("PID", child.trim());

    stage.follow_until("End");
    stage.change(&stage.primary, "SET {06S} 1");
    stage.finish()
}

/// The nodes have a plain port for the scenario, and one with TLS for the exporter and the steps. `limits` are those of the exporter.
pub(super) fn start_with_tls(name: &'static str, authority: &Authority, limits: &str) -> Stage {
    let (certificate, key) = authority.issue("node", "127.0.0.1");
    let ca = authority.path("ca.pem").display().to_string();
    let shape = primaries()
        .conf("tls-port {spare}\ntls-cluster yes\ntls-auth-clients no")
        .conf(&format!("tls-ca-cert-file {ca}"))
        .conf(&format!("tls-cert-file {}\ntls-key-file {}", certificate.display(), key.display()));

    let mut stage = Stage::new(name, shape);
    let seed = format!("127.0.0.1:{}", stage.setting(&stage.primary, "tls-port"));
    stage.exporter = watch(&[seed], &format!("tls: {{ca_file: {ca}}}, limits: {{{limits}}}"), "");
    stage.fill_in("--tls", &format!("--tls --cacert {ca}"));
    stage
}

fn renew_certificate(name: &'static str) -> Outcome {
    let authority = Authority::new();
    let mut stage = start_with_tls(name, &authority, "certificate_remaining_seconds: 36500d");
    let (certificate, _) = authority.issue_until("node", "127.0.0.1", 2100);
    stage.change(&stage.primary, &format!("CONFIG SET tls-cert-file {}", certificate.display()));

    stage.follow_up_to("configure");
    authority.issue("node", "127.0.0.1");
    stage.fill_in("FILE", &certificate.display().to_string());
    stage.finish()
}
