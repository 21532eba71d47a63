//! Nodes that take no new connection of the exporter, and whether the server confirms that other clients fare no better.

use crate::checks::prelude::*;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_trackers::connections::{NewConnections, OTHER_EXPORTERS, Standstill};

/// Number of probes in a row that must have failed. A single one may have met a lost packet or a restart.
const MIN_FAILURES: u32 = 2;

#[derive(Clone, Copy)]
pub(in crate::checks) struct ConnectFailure<'a> {
    pub(in crate::checks) error: &'a QueryError,
    pub(in crate::checks) cause: ErrorCause,
}

/// How a server confirms that it takes no new clients. Neither the exporter's path nor its password can cause any of these.
#[derive(Clone, Copy)]
pub(in crate::checks) enum ConnectionRefusal {
    /// The node's certificate has expired, also by the clock of the servers.
    CertificateExpired,
    NoDescriptors,
    /// The node is at `maxclients`. The value is the number of connections of other clients that it rejects per second.
    LimitReached(f64),
    /// The node is in protected mode. The value is the number of connections of other clients that it rejects per second.
    ProtectedMode(f64),
    /// Clients used to connect all the time, and no connection arrives any more.
    NothingArrives(Standstill),
}

/// Returns the error of the newest connection probe of a node, if at least `MIN_FAILURES` probes in a row have failed.
pub(in crate::checks) fn find_failed_probes(member: &Member) -> Option<ConnectFailure<'_>> {
    match &member.snapshot.as_ref()?.connection_probe {
        ConnectionProbe::Failed { error, cause, failures: MIN_FAILURES.. } => {
            Some(ConnectFailure { error, cause: *cause })
        }
        _ => None,
    }
}

impl ConnectFailure<'_> {
    /// Whether the connection got no reply at all, as it does from a server without file descriptors.
    pub(in crate::checks) fn is_unanswered(self) -> bool {
        self.cause.is_missing_reply() || self.cause == ErrorCause::ConnectTimeout
    }
}

/// Returns the error with which a running node fails new connections. It comes from the connection probes, or from the poll itself if
/// that failed. The error of a poll counts only if it shows that the server runs and refuses connections.
pub(super) fn find_connect_failure<'m>(
    context: &Context<'_>,
    member: &'m Member,
) -> Option<ConnectFailure<'m>> {
    let Some((error, cause)) = member.query_error().zip(member.error_cause()) else {
        return find_failed_probes(member);
    };
    let failure = ConnectFailure { error, cause };
    let is_refusal = matches!(error, QueryError::Rejected(_))
        || cause == ErrorCause::CertificateExpired
        || (failure.is_unanswered() && find_new_connections(context, member).lacks_descriptors);
    (is_refusal && member.flagged_by == 0).then_some(failure)
}

/// What the counters of a node show about the connections of other clients.
pub(super) fn find_new_connections(context: &Context<'_>, member: &Member) -> NewConnections {
    context.history.new_connections.get(&member.id).copied().unwrap_or_default()
}

/// Whether a node has reached `maxclients`. With TLS it closes new connections without naming the reason.
pub(in crate::checks) fn is_at_connection_limit(context: &Context<'_>, member: &Member) -> bool {
    let cause = member.error_cause().or(find_failed_probes(member).map(|failure| failure.cause));
    cause == Some(ErrorCause::ConnectionLimit)
        || context.replying_node(member.id).is_some_and(|node| node.is_full())
}

/// How a node confirms that it takes no new clients; `None` if it takes them, or does not confirm it.
///
/// Each cause except an expired certificate needs the counters of the node, which only an earlier connection can read. The command
/// `check` has no such connection, so it can confirm only an expired certificate.
pub(in crate::checks) fn find_refusal(context: &Context<'_>, member: &Member) -> Option<ConnectionRefusal> {
    let failure =
        find_connect_failure(context, member).filter(|failure| !failure.cause.is_login_failure())?;
    let counters = find_new_connections(context, member);
    let of_monitoring = context.limits.monitoring_connections_per_second;

    if failure.cause == ErrorCause::CertificateExpired {
        return has_expired_for_servers(context, member).then_some(ConnectionRefusal::CertificateExpired);
    }
    if counters.lacks_descriptors {
        return Some(ConnectionRefusal::NoDescriptors);
    }

    let is_full = is_at_connection_limit(context, member);
    if is_full || matches!(failure.error, QueryError::Rejected(_)) {
        // Other exporters also try to connect in every poll, so their rejected connections do not count as those of clients.
        let expected = of_monitoring + OTHER_EXPORTERS as f64 / context.interval.as_secs_f64();
        let rate = counters.rejected_per_second.filter(|rate| *rate > expected)?;
        return Some(if is_full {
            ConnectionRefusal::LimitReached(rate)
        } else {
            ConnectionRefusal::ProtectedMode(rate)
        });
    }

    let standstill = counters.standstill.filter(|standstill| standstill.usual_per_second > of_monitoring)?;
    Some(ConnectionRefusal::NothingArrives(standstill))
}

/// Whether the certificate of a node has also expired by the clock of a server. The exporter's clock alone is not trusted, because it
/// may be ahead.
fn has_expired_for_servers(context: &Context<'_>, member: &Member) -> bool {
    let Some(end) = member.snapshot.as_ref().and_then(|node| node.certificate_expiry.server) else {
        return true;
    };
    context
        .replying_nodes()
        .any(|node| node.snapshot.server_time(context.view.wall_clock).seconds_since(end) > 0.0)
}
