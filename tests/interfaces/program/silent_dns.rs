//! A command waits for the names of the nodes only while DNS replies, unless it needs a name.

use std::net::UdpSocket;
use std::process::Output;
use std::time::Duration;

use tokio::process::Command;
use tokio::time::timeout;

use common::dns_server::{Answer, DnsServer};
use common::fake_node::{FakeNode, answers};
use common::simulated_cluster::Cluster;
use common::web::HANGS;

/// Starts a cluster of one node, which announces 10.0.0.1, and returns a command whose configuration leads to the node. The polls of the
/// command have no time limit that a test would reach.
async fn prepare(dns: &DnsServer, port: u16, words: &str) -> (FakeNode, Command) {
    let node = FakeNode::answering(answers(&Cluster::healthy(1, 0).replies()[0])).spawn().await;
    // This address leads to the loopback interface, but unlike 127.0.0.1 it is looked up in DNS.
    let address = format!("0.0.0.0:{}", node.address().port);
    let config = serde_json::json!({
        "poll": { "interval": "60m", "timeout": "50m" },
        "web": { "listen_address": "127.0.0.1:0" },
        "clusters": [{
            "name": "orders",
            "seeds": [address],
            "address_map": { "10.0.0.1:6379": address },
        }],
    });
    std::fs::write(dns.path("config.yaml"), config.to_string()).unwrap();
    dns.write_resolv_conf("nameserver 127.0.0.1\noptions timeout:3600\n");

    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().env("RCE_RESOLV_CONF", dns.path("resolv.conf")).env("RCE_DNS_PORT", port.to_string());
    command.args(words.split(' ')).arg("--config.file").arg(dns.path("config.yaml")).kill_on_drop(true);
    (node, command)
}

async fn finish(mut command: Command) -> Output {
    timeout(HANGS, command.output()).await.expect("the command waits for DNS").unwrap()
}

#[tokio::test]
async fn command_with_addresses_ends_while_dns_is_silent() {
    let dns = DnsServer::start().await;
    dns.answer("0.0.0.0.in-addr.arpa", Answer::Silent);

    for words in ["ok-to-stop 10.0.0.1:6379", "plan restart"] {
        let (_node, command) = prepare(&dns, dns.port(), words).await;

        let output = finish(command).await;

        assert_eq!(output.status.code(), Some(1), "{words}: {output:?}");
    }
    assert!(dns.questions().iter().any(|name| name == "0.0.0.0.in-addr.arpa"), "{:?}", dns.questions());
}

#[tokio::test]
async fn command_with_the_name_of_a_node_waits_for_slow_dns() {
    let dns = DnsServer::start().await;
    dns.answer("0.0.0.0.in-addr.arpa", Answer::Names(&["redis-0.example"]));
    let relay = UdpSocket::bind("127.0.0.1:0").unwrap();
    let (_node, command) = prepare(&dns, relay.local_addr().unwrap().port(), "ok-to-stop redis-0").await;
    let port = dns.port();
    std::thread::spawn(move || relay_late(&relay, port));

    let output = finish(command).await;

    assert!(output.stdout.starts_with(b"no: stop "), "{output:?}");
}

/// Passes one question to the DNS server on `port`, later than a command waits for mere labels.
fn relay_late(relay: &UdpSocket, port: u16) {
    let mut packet = [0; 1500];
    let (length, client) = relay.recv_from(&mut packet).unwrap();
    std::thread::sleep(Duration::from_secs(1));

    let upstream = UdpSocket::bind("127.0.0.1:0").unwrap();
    upstream.send_to(&packet[..length], ("127.0.0.1", port)).unwrap();
    let length = upstream.recv(&mut packet).unwrap();
    relay.send_to(&packet[..length], client).unwrap();
}
