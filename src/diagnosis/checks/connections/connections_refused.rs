//! A primary with slots takes no new connection of the exporter, and the server confirms that this holds for all clients:
//!
//! - Its certificate has expired.
//! - It has no file descriptors left.
//! - It rejects more connections than exporters and health probes open: at `maxclients`, or in protected mode.
//! - Clients used to connect all the time, and no connection arrives any more: a firewall rule, or a changed `bind`.
//!
//! Without such a confirmation the exporter's own path or password may be the cause, and `node_unreachable` reports the node.
//! Clients that are connected are served, so the finding states no share of failing commands.
//!
//! A server without file descriptors reports `used_memory_rss:0`. No connection arrives if none was accepted for ten seconds. The
//! connections of monitoring are those of this exporter, of up to two more like it, and `monitoring_connections_per_second`.
//! While this alert is due, the alerts about the connection limit and the certificate of the primary are held back.

use super::clients_near_limit::{estimate_maxclients, with_higher_limit};
use super::leading_client::with_leading_client;
use super::new_connections::{
    ConnectFailure, ConnectionRefusal, find_connect_failure, find_new_connections, find_refusal,
    is_at_connection_limit,
};
use crate::checks::failover::replicas_for_handover;
use crate::checks::prelude::*;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_trackers::connections::Standstill;

pub(in crate::checks) static CHECK: Check = check! {
    code: "connections_refused",
    severity: Severity::P1,
    hold: seconds(30),
    summary: "New clients refused: a primary takes no new connections, and serves only those that are open.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    explains: &["node_unreachable"],
    limits: &["monitoring_connections_per_second"],
    metrics: &["node_connect_up"],
    uncounted_harm: UncountedHarm::AtRisk,
};

/// Number of file descriptors that the steps add to `maxclients` when they raise a server's limit of open files.
const SPARE_FILES: u64 = 10_000;

fn evaluate(context: &Context<'_>) -> CheckState {
    let findings = context.view.owners().filter_map(|owner| evaluate_owner(context, owner)).collect_vec();
    if !findings.is_empty() {
        return CheckState::Firing(findings);
    }

    let reason = match context.view.snapshots().next().map(|snapshot| &snapshot.connection_probe) {
        Some(ConnectionProbe::Off) => "connection_probes is turned off",
        Some(ConnectionProbe::NotRecorded) => "recorded replies contain no probes",
        _ => {
            let undecided = context.view.owners().find(|owner| is_undecided(context, owner));
            return Clear.or_unknown(undecided.map(|owner| {
                format!("a new connection to {owner} has failed, and nothing shows whether those of other clients do")
            }));
        }
    };
    CheckState::NotApplicable(reason.to_owned())
}

/// Whether a new connection to an owner has failed, and the owner's counters do not rule out that other clients fail, too.
fn is_undecided(context: &Context<'_>, owner: &Member) -> bool {
    let Some(snapshot) = &owner.snapshot else { return false };
    if let Some((error, cause)) = owner.query_error().zip(owner.error_cause()) {
        let may_run =
            matches!(error, QueryError::Rejected(_)) || ConnectFailure { error, cause }.is_unanswered();
        return may_run && owner.flagged_by == 0;
    }
    let ConnectionProbe::Failed { error, cause, .. } = &snapshot.connection_probe else { return false };
    let counters = find_new_connections(context, owner);
    if is_at_connection_limit(context, owner) || matches!(error, QueryError::Rejected(_)) {
        return !counters.has_full_window;
    }
    !cause.is_login_failure() && !counters.accepts_others
}

fn evaluate_owner(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let failure = find_connect_failure(context, owner)?;
    let refusal = find_refusal(context, owner)?;

    let slots = format_count(owner.slots.len(), "slot");
    let headline = format!("New clients refused by {owner}, the primary of {slots}.");
    let details = format!("Only new connections are affected: {}.", describe(refusal));
    let finding = Finding::new(Subject::node(owner), headline)
        .with_details(details)
        .with_magnitude(owner.slots.share())
        .with_evidence("error_kind", failure.error.kind())
        .with_evidence("error", failure.error.to_string());

    Some(match refusal {
        ConnectionRefusal::CertificateExpired => {
            let end = owner.snapshot.as_ref()?.certificate_expiry.server;
            finding
                .in_situation("certificate_expired")
                .with_optional_evidence("ends", end.map(|end| EvidenceValue::Time(end.as_seconds())))
        }
        ConnectionRefusal::NoDescriptors => {
            let id = find_new_connections(context, owner).process_id;
            with_leading_client(context, finding, owner)
                .in_situation("no_descriptors")
                .with_word("PID", id.map_or("PID".to_owned(), |id| id.to_string()))
                .with_word("OPEN_FILES", estimate_maxclients(context, owner).saturating_add(SPARE_FILES))
        }
        ConnectionRefusal::LimitReached(rate) => {
            with_higher_limit(context, with_leading_client(context, finding, owner), owner)
                .in_situation("limit_reached")
                .with_evidence("rejected", PerSecond(rate))
        }
        ConnectionRefusal::ProtectedMode(rate) => {
            finding.in_situation("protected_mode").with_evidence("rejected", PerSecond(rate))
        }
        ConnectionRefusal::NothingArrives(Standstill { seconds, usual_per_second }) => finding
            .in_situation("no_connection_arrives")
            .with_nodes(
                role::REPLICA,
                replicas_for_handover(context, owner).find(|replica| takes_connections(replica)),
            )
            .with_evidence("usual", PerSecond(usual_per_second))
            .with_evidence("none_for", Seconds(seconds)),
    })
}

fn describe(refusal: ConnectionRefusal) -> String {
    match refusal {
        ConnectionRefusal::CertificateExpired => "its certificate has expired".to_owned(),
        ConnectionRefusal::NoDescriptors => "it has no file descriptors left".to_owned(),
        ConnectionRefusal::LimitReached(rate) => {
            format!("it has reached maxclients and rejects {rate:.1} connections/s")
        }
        ConnectionRefusal::ProtectedMode(rate) => {
            format!("it is in protected mode and rejects {rate:.1} connections/s")
        }
        ConnectionRefusal::NothingArrives(Standstill { seconds, usual_per_second }) => {
            format!(
                "no connection has arrived for {}, after {usual_per_second:.1}/s before",
                format_seconds(seconds)
            )
        }
    }
}

fn takes_connections(member: &Member) -> bool {
    member.snapshot.as_ref().is_some_and(|snapshot| !snapshot.has_failed_probe())
}
