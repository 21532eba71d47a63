//! TLS connections to nodes, with certificates generated here.

use std::path::Path;

use common::authority::Authority;
use common::fake_node::{FakeNode, Fault};
use common::node_client::{TestClient, cluster, kind};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::WallTime;
use rce_config::{Cluster, Tls};
use tokio::net::{TcpListener, TcpStream};

fn client(tls: Tls, node: &FakeNode) -> TestClient {
    TestClient::with_timeout(
        Cluster { tls: Some(tls), ..cluster() },
        node.target(),
        std::time::Duration::from_secs(10),
    )
}

async fn tls_failure(tls: Tls, node: &FakeNode) -> String {
    let failure = client(tls, node).query().await.error;
    let Some(QueryError::Tls(text)) = failure else { panic!("not of TLS: {failure:?}") };
    text
}

#[tokio::test]
async fn queries_server_of_trusted_authority() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("127.0.0.1", false)).spawn().await;
    let mut client = client(authority.trusted(), &node);

    // The replies to CLUSTER LINKS, CONFIG GET, ACL USERS and INFO commandstats are only returned once: their parsed form is kept.
    for answers in [16, 12, 12] {
        let replies = client.query().await;
        assert_eq!((kind(&replies), replies.command_replies.len()), ("none", answers));
        // The beginning of 4096: when certificates generated here expire by default.
        let end = replies.certificate_expiry.server.map(WallTime::as_seconds);
        assert_eq!((end, replies.certificate_expiry.exporter), (Some(67_090_118_400.0), None));
    }

    assert_eq!(node.connections(), 1);
}

#[tokio::test]
async fn refuses_server_of_another_authority() {
    let ours = Authority::new();
    let theirs = Authority::new();
    let node = FakeNode::healthy().tls(theirs.server("127.0.0.1", false)).spawn().await;

    let text = tls_failure(ours.trusted(), &node).await;
    assert!(text.contains("certificate"), "{text}");
    assert!(node.commands().is_empty());

    let careless = Tls { insecure_skip_verify: true, ..ours.trusted() };
    assert_eq!(kind(&client(careless, &node).query().await), "none");
}

#[tokio::test]
async fn accepts_certificate_for_configured_server_name() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("orders.example", false)).spawn().await;

    let text = tls_failure(authority.trusted(), &node).await;
    assert!(text.contains("not valid for name"), "{text}");

    let named = Tls { server_name: Some("orders.example".into()), ..authority.trusted() };
    assert_eq!(kind(&client(named, &node).query().await), "none");
}

#[tokio::test]
async fn accepts_host_name_of_seed_for_node_with_an_address() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("orders.example", false)).spawn().await;
    let with_seeds = |tls: Tls, seeds: &[&str]| {
        let seeds = seeds.iter().map(|host| Target::Tcp(Address::new(host, 6379))).collect();
        let cluster = Cluster { tls: Some(tls), seeds, ..cluster() };
        TestClient::with_timeout(cluster, node.target(), std::time::Duration::from_secs(10))
    };

    let seeds = ["10.0.0.1", "orders.example"];
    assert_eq!(kind(&with_seeds(authority.trusted(), &seeds).query().await), "none");

    // The certificate names none of the seeds, or a name is configured.
    let named = Tls { server_name: Some("cache.example".into()), ..authority.trusted() };
    for (tls, seeds) in [
        (authority.trusted(), &["10.0.0.1", "cache.example", "example"][..]),
        (authority.trusted(), &["127.0.0.1"]),
        (named, &seeds),
    ] {
        let failure = with_seeds(tls, seeds).query().await.error;
        assert!(
            matches!(&failure, Some(QueryError::Tls(text)) if text.contains("not valid for name")),
            "{failure:?}"
        );
    }

    // Nor is a certificate accepted that another authority has signed for the name of the seed.
    let failure = with_seeds(Authority::new().trusted(), &seeds).query().await.error;
    assert!(matches!(&failure, Some(QueryError::Tls(_))), "{failure:?}");
}

#[tokio::test]
async fn requires_the_name_of_a_node_with_a_host_name() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("orders.example", false)).spawn().await;
    let target = Target::Tcp(Address::new("localhost", node.address().port));
    let seeds = vec![Target::Tcp(Address::new("orders.example", 6379))];
    let cluster = Cluster { tls: Some(authority.trusted()), seeds, ..cluster() };

    let failure =
        TestClient::with_timeout(cluster, target, std::time::Duration::from_secs(10)).query().await.error;
    assert!(
        matches!(&failure, Some(QueryError::Tls(text)) if text.contains("not valid for name")),
        "{failure:?}"
    );
}

#[tokio::test]
async fn presents_client_certificate() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("127.0.0.1", true)).spawn().await;
    // In TLS 1.3 the server only refuses after the client has finished the handshake.
    let text = tls_failure(authority.trusted(), &node).await;
    assert!(text.contains("alert"), "{text}");

    let (cert_file, key_file) = authority.issue("client", "exporter");
    let mutual = Tls { cert_file: Some(cert_file), key_file: Some(key_file), ..authority.trusted() };
    let replies = client(mutual, &node).query().await;
    assert_eq!(kind(&replies), "none");
    assert_eq!(
        replies.certificate_expiry.exporter, replies.certificate_expiry.server,
        "both have the default end"
    );
}

#[tokio::test]
async fn reads_changed_files_again() {
    let old = Authority::new();
    let new = Authority::new();
    let node = FakeNode::healthy().tls(new.server("127.0.0.1", false)).spawn().await;
    let mut client = client(old.trusted(), &node);
    assert_eq!(kind(&client.query().await), "tls");

    // The new bundle holds both, as during a rotation. Its length differs even if the modification time does not.
    let both = [old.path("ca.pem"), new.path("ca.pem")].map(|file| std::fs::read_to_string(file).unwrap());
    std::fs::write(old.path("ca.pem"), both.concat()).unwrap();
    assert_eq!(kind(&client.query().await), "none");
}

#[tokio::test]
async fn names_unreadable_files() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("127.0.0.1", false)).spawn().await;
    let missing = Tls { ca_file: Some("missing.pem".into()), ..Tls::default() };
    assert!(tls_failure(missing, &node).await.starts_with("unusable file of the exporter: missing.pem: "));

    let empty = authority.path("empty.pem");
    std::fs::write(&empty, "no certificate").unwrap();
    let text = tls_failure(Tls { ca_file: Some(empty), ..Tls::default() }, &node).await;
    assert!(text.ends_with("holds no certificate"));

    let (cert_file, _) = authority.issue("client", "exporter");
    let (_, key_file) = authority.issue("other", "exporter");
    let mixed = Tls { cert_file: Some(cert_file), key_file: Some(key_file), ..authority.trusted() };
    let text = tls_failure(mixed, &node).await;
    assert!(text.contains(&shown(&authority.path("client.pem"))), "{text}");
}

fn shown(path: &Path) -> String {
    path.display().to_string()
}

/// Forwards TLS connections to one node and plain ones to another, as some proxies do.
async fn serve_both(listener: TcpListener, tls: &FakeNode, plain: &FakeNode) {
    let mut relays = tokio::task::JoinSet::new();
    while let Ok((mut client, _)) = listener.accept().await {
        let mut first = [0];
        client.peek(&mut first).await.unwrap();
        let node = if first == [0x16] { tls } else { plain };
        let mut server = TcpStream::connect(node.address().to_string()).await.unwrap();
        relays.spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
    }
}

#[tokio::test]
async fn untrusted_certificate_is_no_reason_for_plain_text() {
    let authority = Authority::new();
    let other = Authority::new();
    let untrusted = FakeNode::healthy().tls(other.server("127.0.0.1", false)).spawn().await;
    let plain = FakeNode::healthy().spawn().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = Target::Tcp(listener.local_addr().unwrap().to_string().parse().unwrap());
    let tls = Some(Tls { is_ambiguous: true, ..authority.trusted() });
    let mut client =
        TestClient::with_timeout(Cluster { tls, ..cluster() }, target, std::time::Duration::from_secs(10));

    tokio::select! {
        () = serve_both(listener, &untrusted, &plain) => panic!("the server ended"),
        replies = client.query() => assert_eq!((kind(&replies), plain.connections()), ("tls", 0)),
    }
}

#[tokio::test]
async fn ambiguous_tls_falls_back_with_a_server_that_refuses_pings() {
    let node = FakeNode::healthy().set_reply("PING", Reply::error("MISCONF cannot save")).spawn().await;
    let authority = Authority::new();
    let tls = Tls { is_ambiguous: true, ..authority.trusted() };

    assert_eq!(client(tls, &node).query().await.error, None);
}

#[tokio::test]
async fn distinguishes_plain_and_tls_ports() {
    let authority = Authority::new();
    let node = FakeNode::healthy().tls(authority.server("127.0.0.1", false)).spawn().await;
    let failure = TestClient::new(node.target()).query().await.error.unwrap();
    assert_eq!(failure.to_string(), "TLS: the server speaks TLS, and none is configured");

    let node = FakeNode::healthy().fault(Fault::MaxClients).spawn().await;
    let text = tls_failure(authority.trusted(), &node).await;
    assert_eq!(text, "what answers does not speak TLS: is it the plain port?");

    let silent = FakeNode::healthy().fault(Fault::Frozen).spawn().await;
    let tls = Some(authority.trusted());
    let replies = TestClient::with_cluster(Cluster { tls, ..cluster() }, silent.target()).query().await;
    assert!(
        matches!(replies.error, Some(QueryError::Timeout { during: "performing the TLS handshake", .. })),
        "{:?}",
        replies.error
    );
}
