//! Queries of one node: which commands are sent, what the replies become, and over which connections.

use std::time::Duration;

use common::dns_server::{Answer, DnsServer};
use common::fake_node::{FakeNode, Fault};
use common::node_client::{TestClient, cluster, kind, with_password_file};
use rce_cluster::commands::{COMMANDS, CommandId, OptIns, QUERIED_SETTINGS, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_config::Cluster;
use rce_diagnosis::checks::CheckSettings;
use rce_polling::system_clock;

fn reply(replies: &Replies, command_id: CommandId) -> &Reply {
    &replies.reply_to(command_id).unwrap_or_else(|| panic!("no answer to {command_id:?}")).reply
}

#[tokio::test]
async fn first_query_sends_every_command() {
    let node = FakeNode::healthy().spawn().await;
    let before = system_clock::now();

    let replies = TestClient::new(node.target()).query_with(false, &[5, 16383]).await;

    assert_eq!(replies.error, None);
    let asked: Vec<CommandId> = replies.command_replies.iter().map(|answer| answer.command).collect();
    let wanted: Vec<CommandId> = CommandId::ALL
        .into_iter()
        .filter(|command_id| !command_id.definition().is_opt_in() && !command_id.definition().is_on_demand())
        .collect();
    assert_eq!(asked, wanted);

    assert!(reply(&replies, CommandId::Info).text().unwrap().contains("redis_version:7.2.6"));
    assert_eq!(reply(&replies, CommandId::LastSave), &Reply::Int(1_759_999_900));
    assert_eq!(replies.slot_key_counts, [(5, Reply::Int(7)), (16383, Reply::Int(7))]);
    assert!((before..=system_clock::now()).contains(&replies.queried_at));
    assert!(
        replies.response_time.unwrap() > Duration::ZERO && replies.response_time.unwrap() <= replies.duration
    );
}

#[tokio::test]
async fn twenty_queries_use_one_connection_and_one_write_each() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());

    for _ in 0..20 {
        assert_eq!(kind(&client.query().await), "none");
    }

    assert_eq!((node.connections(), client.connector.counters.connects.get(), node.reads()), (1, 1, 20));
}

#[tokio::test]
async fn names_connection_with_first_request_only() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());

    client.query().await;
    let first = node.new_commands();
    assert_eq!(first[..2], ["CLIENT SETNAME redis-cluster-exporter", "PING"]);
    assert_eq!(
        first.len(),
        2 + 16,
        "every command but the opt-in ones, one of them PING, and the mark: {first:?}"
    );

    client.query().await;
    assert_eq!(node.new_commands()[0], "PING");
}

#[tokio::test]
async fn sends_slow_commands_seldom_and_repeats_their_last_replies() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());
    let first = client.query().await;
    node.set_reply("LASTSAVE", Reply::Int(1));
    node.new_commands();

    let second = client.query().await;
    assert_eq!(
        node.new_commands(),
        ["PING", "INFO", "CLUSTER INFO", "CLUSTER NODES", "PING redis-cluster-exporter-2"]
    );
    let old = first.reply_to(CommandId::LastSave).unwrap();
    let new = second.reply_to(CommandId::LastSave).unwrap();
    assert_eq!((&old.reply, old.sent_at), (&new.reply, new.sent_at));
    assert!(second.reply_to(CommandId::Info).unwrap().sent_at > old.sent_at);

    assert_eq!(reply(&client.query_slow().await, CommandId::LastSave), &Reply::Int(1));
}

#[tokio::test]
async fn sends_opt_in_commands_if_enabled() {
    let stats = Reply::Bulk("# Commandstats\r\ncmdstat_ping:calls=1,usec=1,usec_per_call=1.00\r\n".into());
    let node = FakeNode::healthy().set_reply("INFO commandstats", stats).spawn().await;
    let mut client = TestClient::with_cluster(
        Cluster {
            command_stats: true,
            opt_ins: OptIns { latency_stats: true, hot_keys: true, ..OptIns::default() },
            ..cluster()
        },
        node.target(),
    );

    let replies = client.query().await;
    assert!(reply(&replies, CommandId::CommandStats).text().unwrap().contains("cmdstat_ping"));
    let asked = COMMANDS.iter().filter(|command| !command.is_on_demand());
    assert_eq!(replies.command_replies.len(), asked.count());
}

#[tokio::test]
async fn sends_unsupported_command_once_per_connection() {
    let node = FakeNode::healthy().spawn().await;
    let mut client = TestClient::new(node.target());

    client.query().await;
    let times = |commands: &[String]| commands.iter().filter(|c| *c == "CLUSTER GETSLOTMIGRATIONS").count();
    assert_eq!(times(&node.new_commands()), 1);

    let replies = client.query_slow().await;
    assert_eq!(times(&node.new_commands()), 0);
    assert!(
        matches!(reply(&replies, CommandId::SlotMigrations), Reply::Error { .. }),
        "the refusal still stands"
    );

    node.set_reply("CLUSTER GETSLOTMIGRATIONS", Reply::Array(Vec::new()));
    node.close_connections();
    let upgraded = client.query().await;
    assert_eq!(reply(&upgraded, CommandId::SlotMigrations), &Reply::Array(Vec::new()));
}

#[tokio::test]
async fn sends_acl_users_once_to_a_node_that_refuses_it() {
    for error in ["NOPERM no permissions", "ERR unknown command 'ACL'", "ERR not for customers"] {
        let node = FakeNode::healthy().spawn().await;
        node.set_reply("ACL USERS", Reply::error(error));
        let mut client = TestClient::new(node.target());
        for _ in 0..3 {
            client.query_slow().await;
            assert_eq!(kind(&client.query_slow().await), "none");
            node.close_connections();
        }
        let sent = node.new_commands().iter().filter(|command| *command == "ACL USERS").count();
        assert_eq!((sent, node.connections()), (1, 3), "{error}");
    }
}

#[tokio::test]
async fn does_not_send_acl_users_if_its_check_is_disabled() {
    let node = FakeNode::healthy().spawn().await;
    let disabled = CheckSettings { enabled: Some(false), severity: None, hold: None };
    let checks = [("nodes_differ".to_owned(), disabled)].into();

    let replies = TestClient::with_cluster(Cluster { checks, ..cluster() }, node.target()).query().await;
    assert!(replies.reply_to(CommandId::Info).is_some() && replies.reply_to(CommandId::AclUsers).is_none());
}

#[tokio::test]
async fn does_not_repeat_denied_commands_on_the_same_connection() {
    let node = FakeNode::healthy().fault(Fault::NoPerm(&["CONFIG", "CLUSTER GETSLOT"])).spawn().await;
    let mut client = TestClient::new(node.target());

    let replies = client.query().await;
    assert_eq!(replies.error, None);
    let denied = reply(&replies, CommandId::ConfigGet).clone();
    assert!(matches!(denied, Reply::Error { code, .. } if code == "NOPERM"));

    node.clear_fault();
    node.new_commands();
    assert!(matches!(reply(&client.query_slow().await, CommandId::ConfigGet), Reply::Error { .. }));
    let sent = node.new_commands().join("\n");
    assert!(sent.contains("LASTSAVE") && !sent.contains("CONFIG") && !sent.contains("GETSLOT"), "{sent}");
}

#[tokio::test]
async fn denied_required_command_does_not_fail_the_query() {
    let node = FakeNode::healthy().fault(Fault::NoPerm(&["CLUSTER"])).spawn().await;
    let mut client = TestClient::new(node.target());

    for _ in 0..2 {
        let replies = client.query().await;
        assert_eq!(replies.error, None);
        assert!(
            matches!(reply(&replies, CommandId::ClusterNodes), Reply::Error { code, .. } if code == "NOPERM")
        );
    }

    assert_eq!(node.connections(), 1);
}

#[tokio::test]
async fn returns_errors_of_loading_busy_and_redirecting_nodes() {
    for (fault, code) in [(Fault::Loading, "LOADING"), (Fault::Busy, "BUSY"), (Fault::Moved, "MOVED")] {
        let node = FakeNode::healthy().fault(fault).spawn().await;
        let mut client = TestClient::new(node.target());

        let replies = client.query().await;
        assert_eq!(replies.error, None, "{fault:?}");
        assert!(
            matches!(reply(&replies, CommandId::Info), Reply::Error { code: c, .. } if c == code),
            "{fault:?}"
        );

        node.clear_fault();
        let healed = client.query().await;
        assert_eq!(healed.command_replies.len(), 16);
        let settings_are_back = matches!(reply(&healed, CommandId::ConfigGet), Reply::Array(_));
        assert_eq!(
            settings_are_back,
            fault != Fault::Moved,
            "loading and busy pass by themselves: {fault:?}"
        );
    }
}

#[tokio::test]
async fn requests_settings_one_by_one_if_server_takes_one_name() {
    let settings = ["cluster-node-timeout", "15000", "maxmemory", "0", "appendonly", "no"];
    let settings = Reply::Array(settings.map(|word| Reply::Bulk(word.into())).to_vec());
    let node = FakeNode::healthy().set_reply("CONFIG GET", settings).fault(Fault::OneSetting).spawn().await;
    let mut client = TestClient::new(node.target());

    assert!(matches!(reply(&client.query().await, CommandId::ConfigGet), Reply::Error { .. }));

    node.new_commands();
    let replies = client.query().await;
    let singles = |commands: Vec<String>| commands.iter().filter(|c| c.starts_with("CONFIG GET ")).count();
    assert_eq!(singles(node.new_commands()), QUERIED_SETTINGS.len());
    let pairs: Vec<_> =
        reply(&replies, CommandId::ConfigGet).pairs().map(|(name, value)| (name, value.text())).collect();
    assert_eq!(
        pairs,
        [("appendonly", Some("no")), ("cluster-node-timeout", Some("15000")), ("maxmemory", Some("0"))]
    );

    client.query().await;
    assert_eq!(singles(node.new_commands()), 0);

    client.query_slow().await;
    assert_eq!(singles(node.new_commands()), QUERIED_SETTINGS.len());
}

#[tokio::test]
async fn resolve_error_names_the_host() {
    let server = DnsServer::start().await;
    let target = Target::Tcp(Address::new("no-such-host", 6379));
    let mut client = TestClient::with_resolver(cluster(), target, Duration::from_secs(20), server.resolver());

    let failure = client.query().await.error.unwrap();
    assert!(matches!(&failure, QueryError::Resolve { host, .. } if host == "no-such-host"), "{failure}");
}

#[tokio::test]
async fn connects_to_known_addresses_if_name_cannot_be_resolved() {
    let server = DnsServer::start().await;
    server.point("redis", "127.0.0.1");
    let node = FakeNode::healthy().spawn().await;
    let target = Target::Tcp(Address::new("redis", node.address().port));
    let mut client = TestClient::with_resolver(cluster(), target, Duration::from_secs(2), server.resolver());

    assert_eq!(kind(&client.query().await), "none");

    for answer in [Answer::ServFail, Answer::Silent] {
        server.answer("redis", answer);
        node.close_connections();
        assert_eq!(kind(&client.query().await), "none");
    }

    assert_eq!(node.connections(), 3);
}

#[tokio::test]
async fn tries_all_addresses_of_a_host_name() {
    // Where the name has an IPv6 address as well, it refuses: the node listens on IPv4 only.
    let node = FakeNode::healthy().spawn().await;
    let target = Target::Tcp(Address::new("localhost", node.address().port));
    assert_eq!(kind(&TestClient::new(target).query().await), "none");
}

#[tokio::test]
async fn connects_over_ipv6_and_unix_sockets() {
    let node = FakeNode::healthy().spawn_at("[::1]:0").await;
    assert_eq!(kind(&TestClient::new(node.target()).query().await), "none");

    let dir = tempfile::tempdir().unwrap();
    let node = FakeNode::healthy().spawn_unix(&dir.path().join("redis.sock")).await;
    assert_eq!(kind(&TestClient::new(node.target()).query().await), "none");
    let gone = Target::Unix(dir.path().join("gone.sock"));
    assert_eq!(kind(&TestClient::new(gone).query().await), "connect");
}

#[tokio::test]
async fn logs_in_whether_line_ends_belong_to_the_password_or_not() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("password");
    std::fs::write(&file, "\u{feff}pass\n\n").unwrap();
    let node = FakeNode::healthy().password("pass").spawn().await;
    let mut client = TestClient::with_cluster(with_password_file(file), node.target());

    for (password, attempts, error) in [
        ("pass", 1, "none"),
        ("pass\n", 2, "none"),
        ("pass\n", 1, "none"),
        ("pass", 2, "none"),
        ("other", 2, "auth"),
    ] {
        node.set_password(password);
        node.close_connections();
        assert_eq!(kind(&client.query().await), error, "{password:?}");
        let logins = node.new_commands().iter().filter(|line| line.starts_with("AUTH")).count();
        assert_eq!(logins, attempts, "{password:?}");
    }
}

#[tokio::test]
async fn reads_password_file_for_every_connection() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("password");
    std::fs::write(&file, "old\n").unwrap();
    let node = FakeNode::healthy().password("old").spawn().await;
    let mut client = TestClient::with_cluster(with_password_file(file.clone()), node.target());

    assert_eq!(kind(&client.query().await), "none");
    assert_eq!(node.new_commands()[0], "AUTH old");

    node.set_password("new");
    assert_eq!(kind(&client.query().await), "none", "a live connection stays admitted");

    node.close_connections();
    let refused = client.query().await.error.unwrap();
    assert_eq!(
        refused.to_string(),
        "authentication failed: WRONGPASS invalid username-password pair or user is disabled."
    );

    std::fs::write(&file, "new").unwrap();
    assert_eq!(kind(&client.query().await), "none");

    std::fs::remove_file(&file).unwrap();
    node.close_connections();
    let missing = client.query().await.error.unwrap();
    assert!(
        matches!(&missing, QueryError::Auth(text) if text.contains("cannot read the password from")),
        "{missing}"
    );
}

#[tokio::test]
async fn reports_password_that_only_one_side_has() {
    let node = FakeNode::healthy().password("secret").spawn().await;
    let failure = TestClient::new(node.target()).query().await.error.unwrap();
    assert!(matches!(&failure, QueryError::Auth(text) if text.starts_with("NOAUTH")), "{failure}");

    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("password");
    std::fs::write(&file, "secret").unwrap();
    let node = FakeNode::healthy().spawn().await;
    let failure =
        TestClient::with_cluster(with_password_file(file), node.target()).query().await.error.unwrap();
    assert!(
        matches!(&failure, QueryError::Auth(text) if text.contains("without any password configured")),
        "{failure}"
    );
    assert!(!failure.to_string().contains("secret"));
}
