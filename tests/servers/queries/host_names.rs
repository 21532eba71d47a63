//! The names of nodes come from DNS, and no poll waits for them.

use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_cluster::model::address::{Address, Target};
use rce_config::{self as config, Poll};
use rce_output::status::check_report::render_json;
use rce_polling::poll::{Poller, PollerContext};

use common::dns_server::{Answer, DnsServer};
use common::fake_node::{FakeNode, answers};
use common::node_client::cluster;
use common::simulated_cluster::Cluster;

#[tokio::test]
async fn address_is_looked_up_in_the_hosts_file_and_then_in_dns() {
    let server = DnsServer::start().await;
    server.write_hosts("10.0.0.1 first\n");
    server.answer("2.0.0.10.in-addr.arpa", Answer::Names(&["second.example"]));
    server.answer("4.0.0.10.in-addr.arpa", Answer::ServFail);

    let mut found = Vec::new();
    for host in 1..=4 {
        let names = server.resolver().find_names([10, 0, 0, host].into()).await;
        found.push(names.map(|names| names.join(" ")));
    }

    assert_eq!(found, [Some("first"), Some("second.example"), Some(""), None].map(|it| it.map(String::from)));
}

/// Whether one of many polls names the replica, which refuses connections.
async fn is_replica_named(server: &DnsServer, name_lookups: bool) -> bool {
    let node = FakeNode::healthy().spawn().await;
    let replica = Address::new("127.0.0.2", node.address().port);
    let simulated = Cluster::healthy(1, 1).at("m1", &node.address()).at("r1", &replica);
    node.set_replies(answers(&simulated.replies()[0]));

    server.point("redis.example", "127.0.0.1");
    let mut cluster = config::Cluster {
        seeds: vec![Target::Tcp(Address::new("redis.example", replica.port))],
        ..cluster()
    };
    cluster.service.seed_hosts = vec!["redis.example".into()];
    cluster.name_lookups = name_lookups;

    let context = PollerContext { resolver: Some(server.resolver()), ..PollerContext::default() };
    let settings = Poll { timeout: Duration::from_secs(20), ..Poll::default() };
    let mut poller = Poller::new(&Arc::new(cluster), settings, History::default(), context);

    let polls = if name_lookups { 1000 } else { 20 };
    for poll in 0..polls {
        let report = render_json([&poller.poll().await].into_iter()).to_string();
        if report.contains(&format!("{replica} (redis-1")) {
            assert!(poll > 3);
            return true;
        }
        if poll == 3 {
            server.release();
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    false
}

#[tokio::test]
async fn name_comes_from_the_service_records_of_the_seed_unless_lookups_are_off() {
    for name_lookups in [true, false] {
        let server = DnsServer::start().await;
        server.add_service("redis.example", &["redis-1.redis.example"]);
        server.answer("redis-1.redis.example", Answer::Held(vec![[127, 0, 0, 2].into()]));

        assert_eq!(is_replica_named(&server, name_lookups).await, name_lookups);
        assert_eq!(server.count_lookups("redis-1.redis.example") > 0, name_lookups);
    }
}
