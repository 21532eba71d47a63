//! Something else than the expected node replies at a seed: the only finding says what, and does not page.

use rce_analysis::history::History;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_config::{Sources, load};
use rce_polling::poll::{Poller, PollerContext};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use common::fake_node::{FakeNode, Fault};
use common::scenario::{Analyzer, CheckedPoll, analyze_second, evidence};
use common::simulated_cluster::Cluster;

async fn assert_finding(seed: String, flags: &[(&str, &str)], wanted: &str) {
    let flags = flags
        .iter()
        .chain(&[("--poll.timeout", "4s")])
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let config = load(&Sources { seeds: vec![seed], flags: flags.collect(), ..Sources::default() }).unwrap();
    let mut poller =
        Poller::new(&config.clusters[0], config.poll, History::default(), PollerContext::default());

    let checked = CheckedPoll(poller.poll().await);

    assert_eq!(checked.firing(), ["view_incomplete"], "{wanted}");
    let summary = &checked.finding("view_incomplete").summary();
    assert!(summary.contains(wanted), "{wanted}: {summary}");
    assert!(!summary.contains("hunter2"), "{wanted}: {summary}");
}

#[tokio::test]
async fn server_without_cluster_commands_is_named_by_its_info() {
    let info =
        |line: &str| Reply::Bulk(format!("# Server\r\nredis_version:7.2.4\r\n{line}\r\n").into_bytes());
    for (info, wanted) in [
        (info("redis_mode:sentinel"), "is a Sentinel"),
        (info("server_mode:sentinel"), "is a Sentinel"),
        (info("redis_mode:standalone"), "is a single server"),
        (info("redis_mode:cluster"), "renamed"),
        (info("redis_mode:proxy"), "is a proxy, not"),
        (Reply::error("unsupported command 'INFO'"), "is a proxy, not"),
    ] {
        let node = FakeNode::healthy().fault(Fault::Lacks("CLUSTER")).set_reply("INFO", info).spawn().await;
        assert_finding(node.address().to_string(), &[], wanted).await;
    }
}

#[tokio::test]
async fn other_protocol_is_named() {
    for (fault, wanted) in [(Fault::Http, "an HTTP server"), (Fault::Garbage, "another protocol")] {
        let node = FakeNode::healthy().fault(fault).spawn().await;
        assert_finding(node.address().to_string(), &[], wanted).await;
    }
}

/// Replies only to requests that begin with `known`. At others it closes the connection, or keeps it open.
async fn serve_only(listener: TcpListener, known: &[u8], reply: &[u8], keeps_open: bool) {
    let mut open = Vec::new();
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = Vec::with_capacity(4096);
        stream.read_buf(&mut request).await.unwrap();
        if request.starts_with(known) {
            stream.write_all(reply).await.unwrap();
        }
        if keeps_open {
            open.push(stream);
        }
    }
}

#[tokio::test]
async fn seed_without_reply_is_tested_for_its_protocol() {
    // Each row: flags, the beginning of the requests that the server replies to, its reply, and the finding.
    for (flags, known, reply, wanted) in [
        (&[][..], "*1\r\n$4\r\nPING", "+PONG\r\n", "is a proxy"),
        (&[], "\x16\x03", "\x16\x03\x03\0\0", "is a TLS port"),
        (&[("--cluster.tls.insecure-skip-verify", "true")], "*", "-NOAUTH\r\n", "is a plain port"),
    ] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let seed = listener.local_addr().unwrap().to_string();
        tokio::select! {
            () = serve_only(listener, known.as_bytes(), reply.as_bytes(), !flags.is_empty()) => panic!("the server ended"),
            () = assert_finding(seed, flags, wanted) => {}
        }
    }
}

#[tokio::test]
async fn mistake_in_a_file_of_the_exporter_is_named() {
    let node = FakeNode::healthy().password("hunter2").spawn().await;
    let file = tempfile::NamedTempFile::new().unwrap();

    for (flag, text, wanted) in [
        ("--cluster.password-file", "hunter2 \n", "spaces at the end"),
        ("--cluster.password-file", "{\n\"redis://h\": \"hunter2\"\n}\n", "config from-redis-exporter"),
        ("--cluster.password-file", "'hunter2'", "in quotes"),
        ("--cluster.password-file", "REDIS_PASSWORD=hunter2", "name of a setting"),
        ("--cluster.tls.ca-file", "hunter2", "TLS file unusable"),
    ] {
        std::fs::write(&file, text).unwrap();
        assert_finding(node.address().to_string(), &[(flag, file.path().to_str().unwrap())], wanted).await;
    }
}

fn fail_everywhere(error: &QueryError) -> Cluster {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        cluster = cluster.silent(&name, error.clone());
    }
    cluster
}

#[test]
fn certificate_pages_only_if_no_client_can_accept_it() {
    for (fault, pages) in
        [("UnknownIssuer", false), ("Other(CaUsedAsEndEntity)", false), ("certificate expired", true)]
    {
        let failing = fail_everywhere(&QueryError::Tls(format!("invalid peer certificate: {fault}")));
        let firing = analyze_second(&Cluster::healthy(3, 1), &failing).firing();
        assert_eq!(firing.contains(&"cluster_unreachable"), pages, "{fault}");
    }
}

#[test]
fn internal_addresses_are_one_finding_with_their_map() {
    let mut replies =
        fail_everywhere(&QueryError::Timeout { during: "connecting", after_ms: 2000 }).replies();
    let mut seed = Cluster::healthy(3, 1).replies().remove(1);
    seed.target = Target::Tcp(Address::new("127.0.0.1", 7002));
    replies.push(seed);

    let checked = Analyzer::new().replies(&replies);

    assert_eq!(checked.firing(), ["node_unreachable", "view_incomplete"]);
    let finding = checked.finding("node_unreachable");
    assert!(finding.summary().starts_with("Internal addresses: 5 nodes"), "{}", finding.summary());

    let pasted: serde_json::Value = serde_saphyr::from_str(&evidence(finding, "configuration")).unwrap();
    for n in 1..=6 {
        assert_eq!(pasted["address_map"][format!("10.0.0.{n}:6379")], format!("127.0.0.1:700{n}"));
    }
}
