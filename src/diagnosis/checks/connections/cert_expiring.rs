//! A TLS certificate expires within the limit, or has expired. Checked are the certificates that a node presents as a server
//! (seen in the newest handshake with the exporter, or reported in INFO by Valkey 9.1) and as a client of its peers (only reported
//! in INFO), and that of the exporter.
//!
//! A node without a TLS listener has no certificate to check. Valkey reports serial `none` and 0 seconds for a certificate
//! that is not set, which counts as none, too. A node that has a TLS listener, was queried without TLS and reports nothing
//! is unknown.

use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "cert_expiring",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Certificate expiring: new TLS connections will fail.",
    question: Question::FarFromLimits,
    evaluate: |context| evaluate_certificates(context, context.limits.certificate_remaining_seconds),
    causes.is_about_own_node: true,
    limits: &["certificate_remaining_seconds"],
};

const SERVER: (&str, &str) = ("tls_server_cert_expires_in_seconds", "tls_server_cert_serial");
const CLIENT: (&str, &str) = ("tls_client_cert_expires_in_seconds", "tls_client_cert_serial");

/// Finds the certificates that expire within `limit` seconds.
pub(in crate::checks) fn evaluate_certificates(context: &Context<'_>, limit: f64) -> CheckState {
    let nodes = context.replying_nodes().map(|node| evaluate_node(context, node, limit));
    CheckState::combine(nodes.chain(evaluate_exporter_certificate(context, limit)))
}

/// Evaluates the exporter's own certificate, as last presented to any node.
fn evaluate_exporter_certificate(context: &Context<'_>, limit: f64) -> Option<CheckState> {
    let end = context.replying_nodes().filter_map(|node| node.snapshot.certificate_expiry.exporter).max()?;
    let remaining = end.seconds_since(context.view.wall_time());
    if remaining >= limit {
        return Some(Clear);
    }
    let finding = start_finding(Subject::cluster(), "the exporter", remaining, limit)
        .with_evidence("certificate", "exporter")
        .with_evidence("remaining", Seconds(remaining))
        .with_evidence("limit", Seconds(limit))
        .with_evidence("ends", EvidenceValue::Time(end.as_seconds()))
        .in_situation("certificate_of_the_exporter");
    Some(finding.into())
}

fn start_finding(subject: Subject, holder: &str, remaining: f64, limit: f64) -> Finding {
    let finding = if remaining > 0.0 {
        Finding::new(subject, format!("Certificate of {holder} expires in {}.", format_seconds(remaining)))
            .with_details(format!("It is valid for less than {}.", format_seconds(limit)))
    } else {
        Finding::new(subject, format!("Certificate of {holder} has expired."))
    };

    finding.with_magnitude(limit / remaining.max(1.0))
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>, limit: f64) -> CheckState {
    let presented =
        node.snapshot.certificate_expiry.server.map(|end| end.seconds_since(context.view.wall_time()));
    let server = presented.or_else(|| reported_remaining_seconds(node, SERVER));
    let client = reported_remaining_seconds(node, CLIENT);

    let (usage, remaining) = match (server, client) {
        (Some(server), Some(client)) if client < server => ("client", client),
        (Some(server), _) => ("server", server),
        (None, Some(client)) => ("client", client),
        _ if has_tls_listener(node) => {
            return Unknown(format!("{node} does not report when its certificate expires"));
        }
        _ => return Clear,
    };
    if remaining >= limit {
        return Clear;
    }

    let label = &node.member.label;
    let finding = start_finding(Subject::node(node.member), &format!("{label} ({usage})"), remaining, limit);
    let caused_by = (usage == "server" && remaining <= 0.0).then_some("connections_refused");
    Finding { caused_by, ..finding }
        .with_evidence("certificate", usage)
        .with_evidence("remaining", Seconds(remaining))
        .with_evidence("limit", Seconds(limit))
        .with_evidence("ends", EvidenceValue::Time(context.view.wall_time().as_seconds() + remaining))
        .with_optional_evidence("server_remaining", server.map(Seconds))
        .with_optional_evidence("client_remaining", client.map(Seconds))
        .in_situation("certificate_of_a_node")
        .into()
}

/// Seconds until a certificate expires, as reported in INFO; `None` if it is not set.
fn reported_remaining_seconds(node: Node<'_>, (remaining, serial): (&str, &str)) -> Option<f64> {
    if node.text(serial) == Some("none") {
        return None;
    }
    // 0 without a serial also means that no certificate is set.
    node.number(remaining).filter(|seconds| *seconds != 0.0 || node.text(serial).is_some())
}

/// Whether the node has a TLS listener. INFO lists them from 7.0 on.
fn has_tls_listener(node: Node<'_>) -> bool {
    node.snapshot.listeners().any(|line| line.split(',').any(|pair| pair == "name=tls"))
}
