//! Nodes that serve old connections and take no new ones.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_cluster::model::time::WallTime;
use rce_diagnosis::checks::CheckSettings;

use common::scenario::{Analyzer, CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::{Cluster, START};

const CHECK: &str = "connections_refused";
const INTERVAL: u64 = 5;

type Failure = (QueryError, ErrorCause);

fn full() -> Failure {
    (QueryError::Rejected("ERR max number of clients reached".to_owned()), ErrorCause::ConnectionLimit)
}

fn protected() -> Failure {
    (QueryError::Rejected("DENIED Redis is running in protected mode".to_owned()), ErrorCause::Other)
}

fn dropped() -> Failure {
    (QueryError::Timeout { during: "connecting", after_ms: 2000 }, ErrorCause::ConnectTimeout)
}

fn unanswered() -> Failure {
    (QueryError::Timeout { during: "waiting for replies", after_ms: 2000 }, ErrorCause::ReplyTimeout)
}

fn wrong_password() -> Failure {
    (QueryError::Auth("WRONGPASS invalid username-password pair".to_owned()), ErrorCause::WrongPassword)
}

fn expired() -> Failure {
    (QueryError::Tls("invalid peer certificate: Expired".to_owned()), ErrorCause::CertificateExpired)
}

/// A cluster in which the probes of some nodes can fail. The counters are those of the first of these nodes.
struct Probed {
    analyzer: Analyzer,
    cluster: Cluster,
    names: Vec<&'static str>,
    failure: Option<Failure>,
    failures: u32,
    certificate_end: Option<WallTime>,
    accepted: u64,
    rejected: u64,
    /// The rejected connections that were probes of the exporter.
    own: u64,
}

impl Probed {
    fn new(names: &[&'static str]) -> Self {
        let mut probed = Self {
            analyzer: Analyzer::new(),
            cluster: Cluster::healthy(3, 1),
            names: names.to_vec(),
            failure: None,
            failures: 0,
            certificate_end: None,
            accepted: 100,
            rejected: 0,
            own: 0,
        };
        probed.poll(2, 0, 0);
        probed
    }

    fn change(&mut self, change: impl FnOnce(Cluster) -> Cluster) {
        self.cluster = change(self.cluster.clone());
    }

    /// Polls `polls` times. Before each poll, `accepted` connections of other clients are accepted, and `rejected` ones rejected.
    fn poll(&mut self, polls: u32, accepted: u64, rejected: u64) -> CheckedPoll {
        for _ in 1..polls {
            self.poll_once(accepted, rejected);
        }
        self.poll_once(accepted, rejected)
    }

    fn poll_once(&mut self, accepted: u64, rejected: u64) -> CheckedPoll {
        let is_rejected = matches!(self.failure, Some((QueryError::Rejected(_), _)));
        self.failures = if self.failure.is_some() { self.failures + 1 } else { 0 };
        self.own += u64::from(is_rejected);
        self.accepted += accepted;
        self.rejected += rejected + u64::from(is_rejected);

        let name = self.names[0];
        let all_accepted = self.accepted.to_string();
        let all_rejected = self.rejected.to_string();
        self.change(|cluster| {
            let cluster = cluster.later(Duration::from_secs(INTERVAL));
            let cluster = cluster.info(name, "total_connections_received", &all_accepted);
            cluster.info(name, "rejected_connections", &all_rejected)
        });

        let addresses = Vec::from_iter(self.names.iter().map(|name| self.cluster.address(name).to_string()));
        let failure = self.failure.clone();
        let failures = self.failures;
        let own = self.own;
        let end = self.certificate_end;
        self.analyzer.add_to_snapshot = Some(Box::new(move |snapshot| {
            let is_meant = addresses.iter().any(|address| snapshot.target.to_string().ends_with(address));
            snapshot.connection_probe = match failure.clone() {
                _ if snapshot.query_result.is_err() => ConnectionProbe::NoReply,
                Some((error, cause)) if is_meant => ConnectionProbe::Failed { error, cause, failures },
                _ => ConnectionProbe::Succeeded(None),
            };

            if is_meant {
                snapshot.exporter_connections = own;
                snapshot.certificate_expiry.server = end;
            }
        }));

        self.analyzer.poll(&self.cluster)
    }
}

fn due(checked: &CheckedPoll) -> Vec<&'static str> {
    checked.0.alerts.iter().filter(|alert| alert.is_due).map(|alert| alert.check).collect()
}

fn at_limit(name: &'static str) -> Probed {
    let mut probed = Probed::new(&[name]);
    probed.change(|cluster| cluster.info(name, "connected_clients", "10000"));
    probed.failure = Some(full());
    probed
}

fn without_descriptors() -> Probed {
    let mut probed = Probed::new(&["m1"]);
    probed.change(|cluster| {
        let cluster =
            cluster.info("m1", "used_memory_rss", "0").info("m1", "mem_fragmentation_ratio", "0.00");
        cluster.info("m1", "used_memory", "300000000")
    });
    probed.analyzer.setup.limits.swapping_used_bytes = 1_000_000;
    probed.failure = Some(unanswered());
    probed
}

#[test]
fn single_failed_probe_starts_nothing() {
    let mut probed = Probed::new(&["m1"]);
    assert!(probed.poll(8, 50, 0).is_clear(CHECK));

    for failure in [dropped(), wrong_password(), expired(), protected()] {
        probed.failure = Some(failure);
        assert_eq!(probed.poll(1, 0, 0).firing(), [""; 0]);
        probed.failure = None;
        assert!(probed.poll(1, 50, 0).is_clear(CHECK));
    }
}

#[test]
fn recorded_replies_have_no_result() {
    assert_eq!(analyze(&Cluster::healthy(3, 1)).not_applicable(CHECK), "recorded replies contain no probes");
}

#[test]
fn full_primary_that_rejects_applications_pages_once() {
    let mut probed = at_limit("m1");

    let checked = probed.poll(2, 0, 100);

    assert_eq!(checked.firing(), [CHECK, "node_unreachable", "clients_near_limit"]);
    let finding = checked.finding(CHECK);
    assert_eq!(finding.situation, "limit_reached");
    assert_eq!(finding.impact, None);
    checked.assert_steps(CHECK, &["Stop instances", "Raise the limit"]);
    assert!(commands(&checked, CHECK)[0].ends_with("CONFIG SET maxclients 20000"));
    for consequence in ["node_unreachable", "clients_near_limit"] {
        assert_eq!(checked.shown_steps(consequence), ["See connections_refused"]);
    }

    // The exporter holds back the alert about the limit, and Alertmanager inhibits `node_unreachable`.
    let later = probed.poll(70, 0, 100);
    assert_eq!(due(&later), [CHECK, "node_unreachable"]);
    assert_eq!(evidence(later.finding(CHECK), "rejected"), "20.0/s", "without the exporter's own");

    probed.change(|cluster| cluster.silent("m1", full().0));
    let disconnected = probed.poll(50, 0, 0);
    assert_eq!(due(&disconnected), [CHECK, "node_unreachable"]);
    assert_eq!(disconnected.finding(CHECK).situation, "limit_reached");
}

#[test]
fn alert_about_the_limit_does_not_follow_the_page_and_does_not_delay_its_end() {
    let mut probed = at_limit("m1");
    assert_eq!(probed.poll(70, 0, 100).is_due(CHECK), Some(true));

    probed.change(|cluster| cluster.info("m1", "connected_clients", "1"));
    probed.failure = None;

    let later = probed.poll(22, 50, 0);

    assert_eq!(later.is_due(CHECK), Some(false));
    assert_eq!(later.is_due("clients_near_limit"), Some(false));
}

#[test]
fn alerts_about_an_expired_certificate_are_held_back_during_the_page() {
    let mut probed = Probed::new(&["m1"]);
    probed.failure = Some(expired());
    probed.certificate_end = Some(WallTime(START.0));
    probed.analyzer.setup.interval = Duration::from_secs(300);

    for _ in 0..13 {
        probed.change(|cluster| cluster.later(Duration::from_secs(300 - INTERVAL)));
        probed.poll(1, 0, 0);
    }

    assert_eq!(due(&probed.poll(1, 0, 0)), [CHECK, "node_unreachable"]);
}

#[test]
fn rejected_exporters_and_health_probes_do_not_page() {
    // Two other exporters, and a health probe every second.
    let checked = at_limit("m1").poll(20, 0, 2 + INTERVAL);

    assert_eq!(checked.firing(), ["node_unreachable", "clients_near_limit"]);
    assert!(checked.is_clear(CHECK));
    assert_eq!(checked.shown_steps("node_unreachable"), ["See clients_near_limit"]);
    checked.assert_steps("clients_near_limit", &["Stop instances", "Raise the limit"]);
}

#[test]
fn single_peak_of_rejections_does_not_page() {
    let mut probed = at_limit("m1");
    probed.poll(1, 0, 100_000);

    for _ in 0..12 {
        assert_ne!(probed.poll(1, 0, 0).is_due(CHECK), Some(true));
    }
}

#[test]
fn full_replica_does_not_page() {
    assert_eq!(at_limit("r1").poll(5, 0, 100).firing(), ["node_unreachable", "clients_near_limit"]);
}

#[test]
fn full_primary_is_recognised_where_tls_hides_the_error() {
    let mut probed = at_limit("m1");
    probed.failure =
        Some((QueryError::Tls("closed by the server within the handshake".to_owned()), ErrorCause::Other));

    let checked = probed.poll(3, 0, 100);

    assert_eq!(checked.finding(CHECK).situation, "limit_reached");
    assert_eq!(checked.finding("node_unreachable").situation, "connections_rejected");
}

#[test]
fn protected_mode_pages_only_if_it_rejects_others() {
    let mut probed = Probed::new(&["m1"]);
    probed.failure = Some(protected());

    assert_eq!(probed.poll(5, 0, 0).firing(), ["node_unreachable"], "probes are no rejected clients");

    let checked = probed.poll(3, 0, 100);
    assert_eq!(checked.finding(CHECK).situation, "protected_mode");
    assert_eq!(checked.firing(), [CHECK, "node_unreachable", "clients_near_limit"]);
    assert_eq!(checked.shown_steps("clients_near_limit"), ["See connections_refused"]);
}

#[test]
fn primary_without_descriptors_pages_once_with_and_without_the_old_connection() {
    let mut probed = without_descriptors();

    let checked = probed.poll(2, 0, 0);

    assert_eq!(checked.firing(), [CHECK, "node_unreachable"]);
    assert_eq!(commands(&checked, CHECK)[1], "prlimit --pid 26963 --nofile=20000");

    probed.change(|cluster| cluster.silent("m1", unanswered().0));
    let disconnected = probed.poll(50, 0, 0);
    assert_eq!(disconnected.firing(), [CHECK, "node_unreachable"]);
    assert!(commands(&disconnected, CHECK)[0].starts_with("prlimit --pid 26963 "));

    probed.change(|cluster| cluster.kill("m1").seen_by_all("m1", FailureFlag::Fail));
    assert_eq!(probed.poll(2, 0, 0).firing_of(&[CHECK, "slots_uncovered"]), ["slots_uncovered"]);
}

#[test]
fn silent_primary_without_descriptors_is_uncovered_if_the_check_is_off() {
    let mut probed = without_descriptors();
    let disabled = CheckSettings { enabled: Some(false), severity: None, hold: None };
    probed.analyzer.setup.overrides.insert(CHECK.to_owned(), disabled);
    probed.poll(2, 0, 0);

    probed.change(|cluster| cluster.silent("m1", unanswered().0));

    assert_eq!(probed.poll(3, 0, 0).firing(), ["slots_uncovered", "node_unreachable"]);
}

#[test]
fn server_that_never_reports_resident_memory_has_descriptors() {
    let mut probed = without_descriptors();
    probed.change(|cluster| cluster.info("m1", "run_id", &"1".repeat(40)));

    assert_eq!(probed.poll(5, 0, 0).firing_of(&[CHECK, "node_unreachable"]), ["node_unreachable"]);
}

/// The result after new connections arrived as in `before`, and the probes have failed since, with `after` arriving per poll.
fn cut_off(before: &[u64], after: u64) -> CheckedPoll {
    let mut probed = Probed::new(&["m1"]);
    for accepted in before {
        probed.poll(1, *accepted, 0);
    }

    probed.failure = Some(dropped());
    probed.poll(4, after, 0)
}

#[test]
fn primary_at_which_no_connection_arrives_any_more_pages() {
    let checked = cut_off(&[50; 8], 0);

    assert_eq!(checked.firing(), [CHECK, "node_unreachable"]);
    assert_eq!(evidence(checked.finding(CHECK), "usual"), "10.0/s");
    checked.assert_steps(
        CHECK,
        &["Hand the shard over to `10.0.0.4:6379`", "Undo the last change", "Test a new"],
    );
}

#[test]
fn exporter_that_is_cut_off_alone_does_not_page() {
    let others_connect = cut_off(&[50; 8], 50);
    assert!(others_connect.is_clear(CHECK));

    let pooled = cut_off(&[0; 8], 0);
    let health_probes = cut_off(&[INTERVAL; 8], 0);
    let one_peak = cut_off(&[1, 1, 1, 1, 1, 1, 5000, 1], 0);
    assert!(pooled.unknown(CHECK).starts_with("a new connection to 10.0.0.1:6379 has failed"));

    for checked in [others_connect, pooled, health_probes, one_peak] {
        assert_eq!(checked.firing(), ["node_unreachable"]);
        assert_eq!(checked.finding("node_unreachable").situation, "no_new_connection");
    }
}

#[test]
fn clients_that_stopped_connecting_before_the_last_probe_confirm_nothing() {
    let mut probed = Probed::new(&["m1"]);
    probed.poll(8, 50, 0);
    probed.poll(5, 0, 0);
    probed.own += 1;
    probed.poll(1, 1, 0);

    probed.failure = Some(dropped());
    assert_eq!(probed.poll(4, 0, 0).firing(), ["node_unreachable"]);
}

#[test]
fn refused_logins_do_not_page_and_share_a_finding_on_most_nodes() {
    let cases = [(&["m1"][..], "login_rejected"), (&["m1", "m2", "m3", "r1"], "credentials_outdated")];

    for (names, situation) in cases {
        let mut probed = Probed::new(names);
        probed.poll(8, 50, 0);
        probed.failure = Some(wrong_password());

        let checked = probed.poll(5, 0, 0);

        assert_eq!(checked.firing(), ["node_unreachable"]);
        assert_eq!(checked.finding("node_unreachable").situation, situation);
        assert!(checked.is_clear(CHECK));
    }
}

#[test]
fn expired_certificate_pages_with_and_without_the_old_connection() {
    let mut probed = Probed::new(&["m1"]);
    probed.failure = Some(expired());
    probed.certificate_end = Some(WallTime(START.0));

    let checked = probed.poll(2, 0, 0);
    assert_eq!(checked.firing(), [CHECK, "node_unreachable", "full_within_hours", "cert_expiring"]);
    assert_eq!(checked.shown_steps("full_within_hours"), ["See connections_refused"]);

    let error = QueryError::Tls("invalid peer certificate: certificate expired".to_owned());
    let fresh = analyze(&Cluster::healthy(3, 1).silent("m1", error));
    assert_eq!(checked.finding(CHECK).situation, "certificate_expired");
    assert_eq!(fresh.finding(CHECK).situation, "certificate_expired");
}

#[test]
fn certificate_that_has_expired_only_by_the_clock_of_the_exporter_does_not_page() {
    let mut probed = Probed::new(&["m1"]);
    probed.failure = Some(expired());
    probed.certificate_end = Some(WallTime(START.0 * 2));

    assert_eq!(probed.poll(3, 0, 0).firing(), ["node_unreachable"]);
}
