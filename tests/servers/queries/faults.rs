//! Faults of a node: each has its error kind, ends before the deadline, and has no effect on later queries.

use std::time::{Duration, Instant};

use common::fake_node::{FakeNode, Fault};
use common::node_client::{TIMEOUT, TestClient, cluster, kind};
use rce_cluster::commands::CommandId;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;

#[tokio::test]
async fn classifies_each_fault_before_the_deadline() {
    for (fault, wanted) in [
        (Fault::Refuse, "connect"),
        (Fault::Hang, "timeout"),
        (Fault::Frozen, "timeout"),
        (Fault::Trickle, "timeout"),
        (Fault::CutMidReply, "connect"),
        (Fault::SilentClose, "connect"),
        (Fault::Garbage, "protocol"),
        (Fault::Http, "protocol"),
        (Fault::TlsAlert, "tls"),
        (Fault::EndlessBulk, "too_large"),
        (Fault::MillionElements, "too_large"),
        (Fault::LongText, "too_large"),
        (Fault::EndlessLine, "too_large"),
        (Fault::EndlessErrorCodes, "timeout"),
        (Fault::Nesting, "protocol"),
        (Fault::NoAuth, "auth"),
        (Fault::MaxClients, "rejected"),
        (Fault::ProtectedMode, "rejected"),
        (Fault::ExtraReply(0), "protocol"),
        (Fault::ExtraReply(1), "protocol"),
        (Fault::ExtraReply(7), "protocol"),
    ] {
        let node = FakeNode::healthy().fault(fault).spawn().await;
        // How soon the limit is reached depends on the machine.
        let floods = matches!(fault, Fault::LongText | Fault::EndlessLine);
        let timeout = if floods { Duration::from_secs(20) } else { TIMEOUT };
        let mut client = TestClient::with_timeout(cluster(), node.target(), timeout);

        let begun = Instant::now();
        let replies = client.query().await;

        assert!(begun.elapsed() < timeout + Duration::from_secs(2), "{fault:?} took {:?}", begun.elapsed());
        assert_eq!(kind(&replies), wanted, "{fault:?} gave {:?}", replies.error);
        assert!(replies.command_replies.is_empty(), "{fault:?}");
        assert!(!client.node.is_connected(), "{fault:?}");

        node.clear_fault();
        // The port is opened again by another task.
        tokio::time::sleep(Duration::from_millis(20)).await;
        assert_eq!(kind(&client.query().await), "none", "{fault:?}: retried with the next query");
    }
}

#[tokio::test]
async fn classifies_faults_on_open_connection_alike() {
    for (fault, wanted) in [
        (Fault::Refuse, "connect"),
        (Fault::Hang, "timeout"),
        (Fault::CutMidReply, "connect"),
        (Fault::SilentClose, "connect"),
        (Fault::Garbage, "protocol"),
        (Fault::NoAuth, "auth"),
        (Fault::ExtraReply(2), "protocol"),
        (Fault::ExtraReply(4), "protocol"),
    ] {
        let node = FakeNode::healthy().spawn().await;
        let mut client = TestClient::new(node.target());
        assert_eq!(kind(&client.query().await), "none");

        node.set_fault(fault);
        tokio::time::sleep(Duration::from_millis(20)).await;
        let replies = client.query().await;
        assert_eq!(kind(&replies), wanted, "{fault:?} gave {:?}", replies.error);

        node.clear_fault();
        tokio::time::sleep(Duration::from_millis(20)).await;
        assert_eq!(kind(&client.query().await), "none", "{fault:?}");
    }
}

#[tokio::test]
async fn names_http_server() {
    let node = FakeNode::healthy().fault(Fault::Http).spawn().await;
    let failure = TestClient::new(node.target()).query().await.error.unwrap();
    assert_eq!(failure.to_string(), "protocol: an HTTP server answered: \"HTTP/1.1 400 Bad Request\"");
}

#[tokio::test]
async fn timeout_names_the_step() {
    for (fault, wanted) in [(Fault::Hang, "waiting for replies"), (Fault::Trickle, "reading replies")] {
        let node = FakeNode::healthy().fault(fault).spawn().await;
        let replies = TestClient::new(node.target()).query().await;

        let Some(QueryError::Timeout { during, after_ms: 400 }) = replies.error else {
            panic!("{:?}", replies.error);
        };
        assert_eq!(during, wanted);
        assert_eq!(replies.response_time.is_some(), fault == Fault::Trickle);
    }
}

#[tokio::test]
async fn reconnects_at_once_if_connection_was_closed_between_polls() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());
    for round in 1..4 {
        assert_eq!(kind(&client.query().await), "none");
        assert_eq!(node.connections(), round);
        node.close_connections();
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn late_reply_is_not_taken_for_that_to_a_later_command() {
    let node = FakeNode::healthy().fault(Fault::LateReply).spawn().await;
    let mut client = TestClient::new(node.target());
    assert_eq!(kind(&client.query().await), "none");

    tokio::time::sleep(Duration::from_millis(80)).await;
    node.clear_fault();

    // The late reply is in the socket now, so that connection must not be used again.
    let replies = client.query().await;
    assert_eq!(replies.error, None);
    assert_eq!(*replies.reply_to(CommandId::Ping).unwrap().reply, Reply::Status("PONG".into()));
    assert_eq!(node.connections(), 2);

    assert_eq!(kind(&client.query().await), "none");
    assert_eq!(node.connections(), 2);
}

#[tokio::test]
async fn cancelled_query_closes_the_connection() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());
    client.query().await;

    node.set_fault(Fault::Hang);
    assert!(tokio::time::timeout(Duration::from_millis(50), client.query()).await.is_err());
    assert!(!client.node.is_connected());

    node.clear_fault();
    assert_eq!(kind(&client.query().await), "none");
}

#[tokio::test]
async fn node_replies_to_the_first_query_after_repeated_failures_to_connect() {
    for fault in [Fault::SilentClose, Fault::MaxClients] {
        let node = FakeNode::healthy().fault(fault).spawn().await;
        let mut client = TestClient::new(node.target());
        for _ in 0..4 {
            assert_ne!(kind(&client.query().await), "none");
        }

        node.clear_fault();

        assert_eq!(kind(&client.query().await), "none");
    }
}
