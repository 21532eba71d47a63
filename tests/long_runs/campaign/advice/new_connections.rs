//! Scenarios in which a primary serves its old connections and takes no new ones.

use std::net::TcpStream;
use std::sync::mpsc::Sender;

use super::client_view::connect;
use super::faults::{primaries, repeat, without_failover};
use super::nodes::{open_connections, start_with_tls};
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::common::authority::Authority;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("connections_refused limit_reached", |name| {
        let mut stage = Stage::new(name, primaries().conf("maxclients 100"));
        let clients = open_connections(&stage, 100);
        let newcomers = keep_full(&stage);

        stage.follow_until("Stop");
        drop(clients);
        drop(newcomers);
        stage.await_reply(&stage.primary, "PING", "PONG");

        stage.follow_all();
        let _clients = open_connections(&stage, 100);
        stage.finish()
    }),
    Scenario("connections_refused no_descriptors", |name| {
        let mut stage = Stage::new(name, primaries().node_timeout_ms(60_000));
        stage.serves_old_connections = true;
        stage.run(&format!("prlimit --pid {} --nofile=8:", stage.cluster.pid(&stage.primary)));
        stage.finish()
    }),
    Scenario("connections_refused no_connection_arrives", listen_elsewhere),
    Scenario("connections_refused certificate_expired", |name| {
        let authority = Authority::new();
        let mut stage = start_with_tls(name, &authority, "");
        let (certificate, _) = authority.issue_until("node", "127.0.0.1", 2020);
        stage.change(&stage.primary, &format!("CONFIG SET tls-cert-file {}", certificate.display()));

        stage.follow_up_to("configure");
        authority.issue("node", "127.0.0.1");
        stage.fill_in("FILE", &certificate.display().to_string());
        stage.finish()
    }),
];

/// Opens a connection to the first primary again and again, until the result is dropped.
fn keep_connecting(stage: &Stage) -> Sender<()> {
    let address = stage.primary.clone();
    repeat(50, move || drop(TcpStream::connect(&address)))
}

/// Like [`keep_connecting`], but accepted connections stay open. They take the place that a probe or a key count of the exporter leaves.
fn keep_full(stage: &Stage) -> Sender<()> {
    let client = redis::Client::open(format!("redis://{}", stage.primary)).expect("an address");
    let mut accepted = Vec::new();
    repeat(50, move || {
        let Ok(mut connection) = client.get_connection() else { return };
        let reply = redis::cmd("PING").exec(&mut connection);
        if reply.is_ok() {
            accepted.push(connection);
        }
    })
}

fn listen_elsewhere(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, without_failover());
    stage.serves_old_connections = true;
    let _clients = keep_connecting(&stage);
    let mut old = connect(&stage.cluster, &stage.primary).expect("a connection");

    let mut bind =
        |host: &str| redis::cmd("CONFIG").arg(&["SET", "bind", host]).exec(&mut old).expect("a new address");
    stage.wait_for("the usual rate is known", || {
        stage.cluster.number(&stage.primary, &["INFO"], "total_connections_received") > 500.0
    });

    bind("127.0.0.2");
    stage.follow_up_to("configure");
    stage.await_reply(&stage.replica, "ROLE", "master");
    bind("127.0.0.1");
    stage.finish()
}
