//! Results depend on the cause of an error, which is decided where the error arises, and not on its text.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use rce_analysis::history::History;
use rce_analysis::poll_result::{AnalysisSettings, Snapshots, analyze_snapshots, parse_all_nodes};
use rce_cluster::commands::Replies;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::parse_replies;
use rce_config::{self as config, Credentials, Secret, Tls};
use rce_polling::capture::{self, Anonymiser};
use tokio::net::TcpStream;

use common::authority::Authority;
use common::fake_node::{FakeNode, Fault, Script};
use common::node_client::{TestClient, cluster};
use common::scenario::evidence;
use common::simulated_cluster::Cluster;

/// Settings of the exporter, a node that it cannot query with them, and why.
type Case = (config::Cluster, Script, ErrorCause);

fn with_password(password: Secret) -> config::Cluster {
    let credentials = Credentials { password: Some(password), ..Credentials::default() };
    config::Cluster { credentials, ..cluster() }
}

fn with_tls(tls: Tls) -> config::Cluster {
    config::Cluster { tls: Some(tls), ..cluster() }
}

fn list_plain_cases() -> Vec<Case> {
    let faulty = |fault| FakeNode::healthy().fault(fault);
    let password = |text: &str| with_password(Secret::Value(text.into()));
    let protected = || FakeNode::healthy().password("right");
    let in_mode = |mode: &str| {
        let info = format!("# Server\r\nredis_version:7.2.4\r\nredis_mode:{mode}\r\n");
        faulty(Fault::Lacks("CLUSTER")).set_reply("INFO", Reply::Bulk(info.into_bytes()))
    };
    vec![
        (cluster(), faulty(Fault::Refuse), ErrorCause::ConnectionRefused),
        (cluster(), faulty(Fault::SilentClose), ErrorCause::ConnectionClosed),
        (cluster(), faulty(Fault::CloseAt("CONFIG GET")), ErrorCause::RepliesCutOff),
        (cluster(), faulty(Fault::Hang), ErrorCause::ReplyTimeout),
        (cluster(), faulty(Fault::CutMidReply), ErrorCause::Other),
        (cluster(), faulty(Fault::TlsAlert), ErrorCause::TlsPort),
        (cluster(), faulty(Fault::Http), ErrorCause::HttpServer),
        (cluster(), faulty(Fault::Garbage), ErrorCause::OtherProtocol),
        (cluster(), faulty(Fault::ExtraReply(2)), ErrorCause::UnexpectedReply),
        (cluster(), faulty(Fault::MaxClients), ErrorCause::ConnectionLimit),
        (cluster(), faulty(Fault::NoPerm(&["CLUSTER"])), ErrorCause::PermissionMissing),
        (cluster(), in_mode("sentinel"), ErrorCause::Sentinel),
        (cluster(), in_mode("proxy"), ErrorCause::Proxy),
        (cluster(), in_mode("standalone"), ErrorCause::NoClusterMode),
        (cluster(), protected(), ErrorCause::PasswordRequired),
        (password("wrong"), protected(), ErrorCause::WrongPassword),
        (password("'right'"), protected(), ErrorCause::MistypedSecret),
        (password("any"), FakeNode::healthy(), ErrorCause::PasswordUnwanted),
        (with_password(Secret::File("/no/such/file".into())), protected(), ErrorCause::UnreadableSecret),
    ]
}

fn list_tls_cases(authority: &Authority) -> Vec<Case> {
    let serving = |config| FakeNode::healthy().tls(config);
    let trusting = || with_tls(authority.trusted());
    let expired = authority.issue_until("expired", "127.0.0.1", 2001);
    let (cert_file, key_file) = authority.issue_until("client", "monitor", 2001);
    let expired_client = Tls { cert_file: Some(cert_file), key_file: Some(key_file), ..authority.trusted() };

    std::fs::write(authority.path("ca.key"), authority.issuer.key().serialize_pem()).unwrap();
    let own = (authority.path("ca.pem"), authority.path("ca.key"));
    let foreign = Authority::new();
    std::fs::write(foreign.path("ca.key"), foreign.issuer.key().serialize_pem()).unwrap();
    let foreign_own = (foreign.path("ca.pem"), foreign.path("ca.key"));

    let missing_file = Tls { ca_file: Some(authority.path("missing.pem")), ..Tls::default() };
    let mutual = || serving(authority.server("127.0.0.1", true));

    vec![
        (trusting(), FakeNode::healthy().fault(Fault::Frozen), ErrorCause::HandshakeTimeout),
        (trusting(), FakeNode::healthy().fault(Fault::MaxClients), ErrorCause::PlainPort),
        (trusting(), serving(Authority::new().server("127.0.0.1", false)), ErrorCause::UnknownAuthority),
        (trusting(), serving(authority.server("other.test", false)), ErrorCause::WrongCertificateName),
        (trusting(), serving(authority.server_with(expired, false)), ErrorCause::CertificateExpired),
        (trusting(), serving(authority.server_with(foreign_own, false)), ErrorCause::UnknownAuthority),
        (trusting(), serving(authority.server_with(own, false)), ErrorCause::AuthorityAsCertificate),
        (trusting(), mutual(), ErrorCause::ClientCertificateRequired),
        (with_tls(expired_client), mutual(), ErrorCause::ClientCertificateRejected),
        (with_tls(missing_file), mutual(), ErrorCause::UnusableTlsFile),
    ]
}

/// The replies of one failed query for each cause.
async fn provoke_errors() -> Vec<Replies> {
    let authority = Authority::new();
    let cases = list_plain_cases().into_iter().chain(list_tls_cases(&authority));
    join_all(cases.map(provoke_error)).await
}

/// Queries the node of a case, and checks that the query fails with the cause of the case.
async fn provoke_error((cluster, script, cause): Case) -> Replies {
    let node = script.spawn().await;
    if cause == ErrorCause::ConnectionRefused {
        // The node closes its port a moment after it has started.
        while TcpStream::connect(node.address().to_string()).await.is_ok() {}
    }

    let mut client = TestClient::with_timeout(cluster, node.target(), Duration::from_secs(5));
    let failed = client.query().await;

    let snapshot = parse_replies(&failed, &mut Default::default());
    assert_eq!(snapshot.error_cause, Some(cause), "{:?}", snapshot.query_result);
    failed
}

fn reword(error: &mut QueryError) {
    match error {
        QueryError::Timeout { during, .. } => *during = "reworded",
        QueryError::TooLarge { .. } | QueryError::TooManyNodes { .. } => {}
        QueryError::Resolve { text, .. }
        | QueryError::Connect(text)
        | QueryError::Tls(text)
        | QueryError::Auth(text)
        | QueryError::Denied(text)
        | QueryError::Loading(text)
        | QueryError::Busy(text)
        | QueryError::Rejected(text)
        | QueryError::Unsupported(text)
        | QueryError::Protocol(text) => "reworded".clone_into(text),
    }
}

/// What is decided if a seed, one primary, or all nodes fail like this for two polls: the state of each check, the situation and
/// advice of each finding, and the notes. `change` is applied to the errors of the parsed replies.
fn list_verdicts(failed: &Replies, change: fn(&mut QueryError)) -> Vec<String> {
    let mut verdicts = Vec::new();
    for (first_poll, failing) in [(1, 6), (0, 1), (0, 6)] {
        let mut history = History::default();
        for poll in first_poll..3 {
            let mut replies = Cluster::healthy(3, 1).later(Duration::from_secs(5 * poll)).replies();
            let failing_now = if poll == 0 { 0 } else { failing };
            for node in replies.iter_mut().take(failing_now) {
                let target = node.target.clone();
                let queried_at = node.queried_at;
                *node = Replies { target, queried_at, ..failed.clone() };
            }

            let mut nodes = parse_all_nodes(&replies, &mut history.parse_cache, None);
            for node in &mut nodes {
                if let Err(error) = &mut Arc::make_mut(node).query_result {
                    change(error);
                }
            }

            let snapshots = Snapshots { nodes, polled_at: replies[0].queried_at, ..Snapshots::default() };
            let result = analyze_snapshots(&AnalysisSettings::default(), snapshots, &mut history);
            for checked in result.problems.check_results() {
                let findings = checked.state.findings().iter();
                let findings: Vec<_> = findings.map(|it| (it.situation, evidence(it, "advice"))).collect();
                let state = std::mem::discriminant(&checked.state);
                verdicts.push(format!("{} {state:?} {findings:?}", checked.check.code));
            }
            verdicts.extend(result.notes.iter().map(|note| evidence(&note.content, "advice")));
        }
    }

    verdicts
}

#[tokio::test]
async fn rewording_an_error_changes_no_verdict() {
    let mut depend_on_cause = 0;
    for original in provoke_errors().await {
        let verdicts = list_verdicts(&original, |_| {});

        let mut reworded = original.clone();
        if let Some(error) = &mut reworded.error {
            reword(error);
        }
        assert_eq!(list_verdicts(&reworded, reword), verdicts, "{:?}", original.error);

        let without_cause = Replies { error_cause: None, ..reworded };
        if list_verdicts(&without_cause, reword) != verdicts {
            depend_on_cause += 1;
        }
    }

    assert!(depend_on_cause > 15, "the verdicts show only {depend_on_cause} causes");
}

#[tokio::test]
async fn capture_keeps_the_verdicts_also_without_the_texts() {
    for original in provoke_errors().await {
        let dir = tempfile::tempdir().unwrap();
        let mut anonymised = [original.clone()];
        Anonymiser::from_replies(&anonymised).anonymise(&mut anonymised);
        capture::write(dir.path(), &anonymised).unwrap();

        let (_, read) = capture::read(dir.path()).unwrap().remove(0);

        assert_eq!(list_verdicts(&read, |_| {}), list_verdicts(&original, |_| {}), "{:?}", original.error);
    }
}

/// The checks that fire, with their situations, after the nodes at these positions have failed with `cause` for ten minutes.
fn list_firing(cause: ErrorCause, failing: &[usize]) -> Vec<(&'static str, &'static str)> {
    let mut history = History::default();
    let mut firing = Vec::new();
    for poll in 0..120 {
        let mut replies = Cluster::healthy(3, 1).later(Duration::from_secs(5 * poll)).replies();
        if poll > 1 {
            for &index in failing {
                let node = Replies::new(replies[index].target.clone(), replies[index].queried_at);
                replies[index] = node.with_error(QueryError::Connect("failed".to_owned()).with_cause(cause));
            }
        }

        let nodes = parse_all_nodes(&replies, &mut history.parse_cache, None);
        let snapshots = Snapshots { nodes, polled_at: replies[0].queried_at, ..Snapshots::default() };

        firing.clear();
        let result = analyze_snapshots(&AnalysisSettings::default(), snapshots, &mut history);
        for checked in result.problems.check_results() {
            for finding in checked.state.findings() {
                firing.push((checked.check.code, finding.situation));
            }
        }
    }

    firing
}

#[test]
fn nodes_that_run_and_cannot_be_queried_are_only_an_incomplete_view() {
    for (cause, situation) in
        [(ErrorCause::OutOfFiles, "too_few_open_files"), (ErrorCause::RepliesCutOff, "replies_are_cut_off")]
    {
        for failing in
            [&[0][..], &[1], &[3], &[0, 3], &[0, 1, 2], &[3, 4, 5], &[1, 2, 3, 4, 5], &[0, 1, 2, 3, 4, 5]]
        {
            assert_eq!(list_firing(cause, failing), [("view_incomplete", situation)], "{failing:?}");
        }
    }
}
