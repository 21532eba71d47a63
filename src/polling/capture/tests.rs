use serde_json::json;

use super::*;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::{CertificateExpiry, KeyCount};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse::{ParseCache, parse_replies};

fn node(dir: &Path, meta: &str, files: &[(&str, &str)]) -> Replies {
    fs::create_dir(dir.join("m1")).unwrap();
    fs::write(dir.join("m1/_meta.json"), meta).unwrap();
    for (name, text) in files {
        fs::write(dir.join("m1").join(name), text).unwrap();
    }

    let mut nodes = read(dir).unwrap();
    assert_eq!(nodes.len(), 1);
    assert_eq!(nodes[0].0, "m1");
    nodes.remove(0).1
}

#[test]
fn prefers_raw_replies_to_text_files() {
    let dir = tempfile::tempdir().unwrap();
    let meta = r#"{"addr": "::1:7000", "unknown": 1, "commands": {
        "PING": {"at_ms": 5000, "us": 70}, "INFO": {"at_ms": 5002, "us": 300, "bytes": 9},
        "CLUSTER_MYSHARDID": {"at_ms": 5001, "us": 1, "err": "ERR unknown subcommand"}}}"#;
    let files = [
        ("PING.txt", "PONG\n"),
        ("INFO.txt", "# Server\r\nloading:0\r\n"),
        ("CLUSTER_NODES.txt", "not this"),
        ("CLUSTER_NODES.resp", "$3\r\nabc\r\n"),
        ("CLUSTER_MYSHARDID.txt", "(error) ERR unknown subcommand 'MYSHARDID'. Try CLUSTER HELP.\n"),
        ("CONFIG_GET_all.resp", "*4\r\n$11\r\nrequirepass\r\n$1\r\nx\r\n$9\r\nmaxmemory\r\n$1\r\n7\r\n"),
        ("LASTSAVE.txt", "(integer) 1795361612\n"),
        ("TIME.txt", "1) \"1\"\n2) \"2\"\n"),
        ("LATENCY_LATEST.resp", ""),
        ("CLUSTER_COUNTKEYSINSLOT_300.txt", "(integer) 40\n"),
        ("CLUSTER_COUNTKEYSINSLOT_all_nonzero.txt", "0:3"),
        ("ROLE.resp", "garbage in a file that is not needed"),
    ];

    let replies = node(dir.path(), meta, &files);

    let reply = |probe| replies.reply_to(probe).map(|reply| (*reply.reply).clone());
    assert_eq!(replies.target, Target::Tcp(Address::new("::1", 7000)));
    assert_eq!(replies.queried_at, MonotonicTime(5_000_000));
    assert_eq!(replies.response_time, Some(Duration::from_micros(70)));
    assert_eq!(replies.duration, Duration::from_micros(2300));
    assert_eq!(replies.error, None);

    assert_eq!(reply(CommandId::Ping), Some(Reply::Status("PONG".into())));
    assert_eq!(reply(CommandId::Info), Some(Reply::Bulk(b"# Server\r\nloading:0\r\n".to_vec())));
    assert_eq!(replies.reply_to(CommandId::Info).unwrap().sent_at, MonotonicTime(5_002_000));
    assert_eq!(reply(CommandId::ClusterNodes), Some(Reply::Bulk(b"abc".to_vec())));
    let refused = reply(CommandId::ShardId).unwrap();
    assert_eq!(refused, Reply::error("ERR unknown subcommand 'MYSHARDID'. Try CLUSTER HELP."));
    let setting = |text: &str| Reply::Bulk(text.into());
    assert_eq!(reply(CommandId::ConfigGet), Some(Reply::Array(vec![setting("maxmemory"), setting("7")])));
    assert_eq!(reply(CommandId::LastSave), Some(Reply::Int(1795361612)));

    assert_eq!(reply(CommandId::Time), None);
    assert_eq!(reply(CommandId::LatencyLatest), None);
    assert_eq!(replies.slot_key_counts, [(300, Reply::Int(40))]);
}

#[test]
fn folder_with_only_meta_file_is_a_failed_query() {
    for (meta, kind) in [
        (
            r#"{"client_error": {"where": "connect", "error": "ConnectionRefusedError", "text": "no"}}"#,
            "connect",
        ),
        (r#"{"client_error": {"where": "PING", "error": "TimeoutError", "text": "timed out"}}"#, "timeout"),
        (r#"{"client_error": {"where": "connect", "error": "SSLEOFError", "text": "EOF"}}"#, "tls"),
        (
            r#"{"client_error": {"kind": "rejected", "text": "ERR max number of clients reached"}}"#,
            "rejected",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let replies = node(dir.path(), meta, &[]);

        assert_eq!(replies.error.unwrap().kind(), kind, "{meta}");
        assert!(replies.command_replies.is_empty());
    }
}

/// The name of each cause in captures, with kind and text as 0.2.0 and 0.3.0 recorded such an error.
const RECORDED_ERRORS: [(&str, &str, &str); 30] = [
    ("unresolved", "resolve", "the name does not exist or has no address"),
    ("connection_refused", "connect", "10.0.0.1:1: Connection refused (os error 111)"),
    ("connection_closed", "connect", "closed by the server before it replied"),
    ("reply_timeout", "timeout", ""),
    ("tls_port", "tls", "the server speaks TLS, and none is configured"),
    ("plain_port", "tls", "what answers does not speak TLS: is it the plain port?"),
    ("unusable_tls_file", "tls", "unusable file of the exporter: ca.pem: no certificate"),
    ("client_certificate_required", "tls", "received fatal alert: CertificateRequired"),
    ("client_certificate_rejected", "tls", "received fatal alert: CertificateExpired"),
    ("authority_as_certificate", "tls", "invalid peer certificate: Other(OtherError(CaUsedAsEndEntity))"),
    ("wrong_certificate_name", "tls", "invalid peer certificate: certificate not valid for name h"),
    ("unknown_authority", "tls", "invalid peer certificate: UnknownIssuer"),
    ("untrusted_certificate", "tls", "invalid peer certificate: BadEncoding"),
    ("certificate_expired", "tls", "invalid peer certificate: certificate expired: verification time 2"),
    ("tls_failed", "tls", "received fatal alert: HandshakeFailure"),
    ("mistyped_secret", "auth", "WRONGPASS invalid; the exporter's password is in quotes"),
    ("password_unwanted", "auth", "ERR AUTH <password> called without any password configured"),
    ("password_required", "auth", "NOAUTH Authentication required."),
    ("wrong_password", "auth", "WRONGPASS invalid username-password pair or user is disabled."),
    ("login_failed", "auth", "the server does not have the command AUTH"),
    ("unreadable_secret", "auth", "cannot read the password from /p: No such file or directory"),
    ("permission_missing", "denied", "NOPERM this user has no permissions"),
    ("connection_limit", "rejected", "ERR max number of clients reached"),
    ("sentinel", "unsupported", "this is a Sentinel: ERR unknown command"),
    ("proxy", "unsupported", "this looks like a proxy: it ignores the argument of PING"),
    ("no_cluster_mode", "unsupported", "ERR This instance has cluster support disabled"),
    ("http_server", "protocol", "an HTTP server answered: HTTP/1.1 400"),
    ("other_protocol", "protocol", "not the Redis protocol: SSH-2.0"),
    ("unexpected_reply", "protocol", "the reply to INFO is nothing"),
    ("other", "connect", "not shown"),
];

/// The name of the cause that is read from this `client_error`.
fn read_cause(client_error: &serde_json::Value) -> serde_json::Value {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("_meta.json"), json!({ "client_error": client_error }).to_string()).unwrap();

    let replies = read_node(dir.path()).unwrap();
    json!(parse_replies(&replies, &mut ParseCache::default()).error_cause)
}

#[test]
fn cause_is_read_from_its_name_and_in_old_captures_from_the_text() {
    for (cause, kind, text) in RECORDED_ERRORS {
        assert_eq!(read_cause(&json!({ "kind": kind, "text": text })), cause);
        assert_eq!(read_cause(&json!({ "kind": kind, "text": text, "cause": "of_a_later_version" })), cause);
        assert_eq!(read_cause(&json!({ "kind": kind, "text": "reworded", "cause": cause })), cause);
    }

    assert_eq!(read_cause(&json!({ "kind": "timeout", "where": "connect" })), "connect_timeout");
    for cause in ["connect_timeout", "handshake_timeout"] {
        assert_eq!(read_cause(&json!({ "kind": "timeout", "cause": cause })), cause);
    }
}

#[test]
fn reads_what_it_has_written() {
    let queried_at = MonotonicTime(1_795_361_613_013_457);
    let complete = Replies {
        target: Target::Tcp(Address::new("::1", 7000)),
        queried_at,
        response_time: Some(Duration::from_micros(7)),
        duration: Duration::from_micros(99),
        error: None,
        error_cause: None,
        command_replies: CommandId::ALL
            .into_iter()
            .filter(|command| !command.definition().is_on_demand())
            .map(|command| CommandReply {
                command,
                sent_at: queried_at.plus(Duration::from_micros(command as u64)),
                duration: Duration::from_micros(99),
                reply: Arc::new(if command == CommandId::ConfigGet {
                    Reply::Array(vec![Reply::Bulk(b"save".to_vec()), Reply::Bulk(b"\r\n\x00\xff".to_vec())])
                } else {
                    Reply::Int(i64::from(command as u8))
                }),
            })
            .collect(),
        slot_key_counts: vec![(5, Reply::Int(1)), (10, Reply::error("LOADING wait"))],
        full_key_count: Ok(KeyCount { total_keys: 9, slots: SlotSet::all(), keys_by_slot: vec![(5, 1)] }),
        certificate_expiry: CertificateExpiry::default(),
        exporter_commands: 0,
    };

    let texts = ["x".to_owned(), String::new()];
    let errors = texts.into_iter().flat_map(|text| {
        let timeout = |during| QueryError::Timeout { during, after_ms: 2000 };
        [
            QueryError::Resolve { host: "h".into(), text: text.clone() },
            QueryError::Connect(text.clone()),
            QueryError::Tls(text.clone()),
            QueryError::Auth(text.clone()),
            QueryError::Denied(text.clone()),
            timeout("connecting"),
            timeout("reading the replies"),
            QueryError::Loading(text.clone()),
            QueryError::Busy(text.clone()),
            QueryError::Rejected(text.clone()),
            QueryError::Unsupported(text.clone()),
            QueryError::TooLarge { limit_bytes: 5 },
            QueryError::Protocol(text),
        ]
    });
    let failed =
        |error| Replies::from_error(Target::Unix("/run/r.sock".into()), queried_at, Duration::ZERO, error);
    let all: Vec<Replies> = std::iter::once(complete).chain(errors.map(failed)).collect();

    let dir = tempfile::tempdir().unwrap();
    for (number, replies) in all.iter().enumerate() {
        write_node(&dir.path().join(format!("n{number:03}")), replies).unwrap();
    }

    let read: Vec<_> = read(dir.path()).unwrap().into_iter().map(|(_, replies)| replies).collect();
    assert_eq!(format!("{read:#?}"), format!("{all:#?}"));
}

#[test]
fn error_names_the_invalid_file() {
    let dir = tempfile::tempdir().unwrap();
    assert!(read(dir.path()).unwrap_err().reason.starts_with("no nodes found"));
    assert!(read(&dir.path().join("absent")).unwrap_err().to_string().contains("absent: No such file"));

    fs::create_dir(dir.path().join("m1")).unwrap();
    fs::write(dir.path().join("m1/_meta.json"), "{}").unwrap();
    fs::write(dir.path().join("m1/INFO.resp"), "$9\r\nshort").unwrap();
    let error = read(dir.path()).unwrap_err().to_string();
    assert!(error.ends_with(&format!("m1/INFO.resp: incomplete capture: {NO_RESP}")), "{error}");

    fs::write(dir.path().join("m1/_meta.json"), "{").unwrap();
    let error = read(dir.path()).unwrap_err().to_string();
    assert!(
        error
            .contains("m1/_meta.json: incomplete capture: not the JSON that was recorded: EOF while parsing"),
        "{error}"
    );
}

/// The anonymised replies of a node to these commands.
fn anonymised<const N: usize>(replies: [(CommandId, Reply); N]) -> Vec<CommandReply> {
    let at = MonotonicTime::default();
    let mut node =
        Replies::from_error(Target::Unix("/s".into()), at, Duration::ZERO, QueryError::Busy(String::new()));
    node.command_replies = replies
        .map(|(command, reply)| CommandReply {
            command,
            sent_at: at,
            duration: Duration::ZERO,
            reply: Arc::new(reply),
        })
        .to_vec();

    let mut all = [node];
    Anonymiser::from_replies(&all).anonymise(&mut all);

    let [node] = all;
    node.command_replies
}

#[test]
fn anonymised_replies_have_no_names_of_keys() {
    let keys = || Reply::Array(vec![Reply::Bulk(b"secret:key".to_vec())]);
    let replies = anonymised([(CommandId::Ping, keys()), (CommandId::HotKeys, keys())]);
    assert_eq!(replies.iter().map(|reply| reply.command).collect::<Vec<_>>(), [CommandId::Ping]);
}

#[test]
fn anonymises_listeners_and_text_that_is_not_utf8() {
    let info = b"# Server\r\nexecutable:/srv/k\xfcnstler/redis-server\r\nlistener0:name=tcp,bind=10.9.8.7,port=1\r\n\
        listener1:name=unix,bind=/srv/k\xfcnstler/socket\r\nmaster_host:10.1.2.3\r\n";

    let [reply] = &anonymised([(CommandId::Info, Reply::Bulk(info.to_vec()))])[..] else {
        panic!("one reply")
    };

    let expected = "# Server\r\nlistener0:name=tcp,port=1\r\nlistener1:name=unix\r\nmaster_host:10.0.0.1\r\n";
    assert_eq!(reply.reply.text(), Some(expected));
}

#[test]
fn anonymises_announced_addresses_that_no_node_table_has() {
    let settings = |host: &str| {
        Reply::Array(["cluster-announce-client-ipv6", host].map(|text| Reply::Bulk(text.into())).into())
    };

    let replies = anonymised([(CommandId::ConfigGet, settings("2001:db8::7"))]);

    assert_eq!(*replies[0].reply, settings("fd00::1"));
}

#[test]
fn anonymises_whole_hosts_in_fields_that_it_does_not_know() {
    let info = "master_host:redis-1\r\nslave0:ip=master,port=1\r\nslave1:ip=2001:db8::7,port=1\r\nrole:master\r\n\
        future:redis-1, redis-12, master:6379, [2001:db8::7]:1, peer:redis-1:1 or redis-1.\r\n";

    let replies = anonymised([(CommandId::Info, Reply::Bulk(info.into()))]);

    let expected = "master_host:host-3.example\r\nslave0:ip=host-2.example,port=1\r\nslave1:ip=fd00::1,port=1\r\n\
        role:master\r\nfuture:host-3.example, redis-12, host-2.example:6379, [fd00::1]:1, peer:host-3.example:1 or \
        host-3.example.\r\n";
    assert_eq!(replies[0].reply.text(), Some(expected));
}

#[test]
fn anonymised_sockets_stay_different() {
    let mut nodes =
        ["/run/a.sock", "/run/b.sock"].map(|path| Replies::new(Target::Unix(path.into()), MonotonicTime(1)));

    Anonymiser::from_replies(&nodes).anonymise(&mut nodes);

    assert_eq!(nodes.map(|node| node.target.to_string()), ["unix:///socket-1", "unix:///socket-2"]);
}
