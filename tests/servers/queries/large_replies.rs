//! The largest replies of real servers. They come over a new connection, when nothing is known of the cluster.

use std::time::Duration;

use common::fake_node::{FakeNode, answers};
use common::node_client::{TestClient, cluster};
use common::simulated_cluster::{Cluster, Server};
use rce_cluster::commands::CommandId;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::{ParseCache, parse_replies};

#[tokio::test]
async fn reads_replies_of_a_cluster_with_thousands_of_nodes() {
    let mut nodes = Cluster::healthy(1000, 2).server(Server::Valkey9);
    for name in nodes.names() {
        nodes = nodes.hostname(&name, &format!("{name}.{}", "h".repeat(240)));
    }
    // Valkey keeps a log of a thousand migrations.
    for _ in 0..1000 {
        nodes = nodes.atomic("m1", "m2", 0..=15, "success");
    }
    let node = FakeNode::answering(answers(&nodes.replies_of("m1"))).spawn().await;

    let replies = TestClient::with_timeout(cluster(), node.target(), Duration::from_secs(20)).query().await;

    assert_eq!(replies.error, None);
    let snapshot = parse_replies(&replies, &mut ParseCache::default());
    assert_eq!(snapshot.cluster_nodes.unwrap().table.rows.len(), 3000);
    assert_eq!(snapshot.bus_links.unwrap().outbound, 2999);
    assert_eq!(snapshot.migration_log.unwrap().len(), 1000);
}

/// Up to Redis 7.2, an error code that contains a value gets a line for each value.
#[tokio::test]
async fn keeps_a_short_info_of_a_server_with_many_error_codes() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::with_timeout(cluster(), node.target(), Duration::from_secs(20));
    let first = client.query().await;
    let short = first.reply_to(CommandId::Info).unwrap().reply.text().unwrap().to_owned();

    let codes: String = (0..100_000).map(|id| format!("errorstat_last_{id:032}:count=2\r\n")).collect();
    let long = short.replace("# Errorstats\r\n", &format!("# Errorstats\r\n{codes}"));
    assert!(long.len() > 4 << 20);
    node.set_reply("INFO", Reply::Bulk(long.into_bytes()));

    let replies = client.query().await;

    assert_eq!(replies.error, None);
    let text = replies.reply_to(CommandId::Info).unwrap().reply.text().unwrap();
    assert_eq!(text, short + "errorstat_other:count=200000\r\n");
}

#[tokio::test]
async fn optional_reply_that_is_too_large_is_left_out_and_the_node_stays_up() {
    let node = FakeNode::healthy().spawn().await;
    node.set_reply("ACL USERS", Reply::Array(vec![Reply::Bulk(vec![b'u'; 1 << 20]); 17]));
    let mut client = TestClient::with_timeout(cluster(), node.target(), Duration::from_secs(20));

    for _ in 0..2 {
        let replies = client.query().await;
        assert_eq!(replies.error, None);
        assert!(replies.reply_to(CommandId::Info).is_some());
        assert!(matches!(*replies.reply_to(CommandId::AclUsers).unwrap().reply, Reply::Error { .. }));
    }

    assert_eq!(node.commands().iter().filter(|command| command.starts_with("ACL USERS")).count(), 1);
}
