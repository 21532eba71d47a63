//! A node does not reply to this exporter, although no majority flags it as FAIL. If no peer flags it, the fault is between
//! exporter and node: the network, the client port or the credentials. If some peers flag it, the finding contains their
//! number. A node that replies, but not at the address that it announces, is reported, too. So is a node that replies on
//! the old connection and has failed two probes with a new one, and a node whose path loses many packets.
//!
//! Other checks report failed nodes (`node_failed`), entries of removed nodes (`ghost_nodes`) and nodes that refuse
//! commands or reply only to a single PING (`view_incomplete`). A node that is loading does reply. A node that died is flagged as
//! PFAIL after its node timeout and as FAIL soon after, within the hold.

use super::flagged_by::find_flagging_peers;
use super::lossy_path::find_lossy_path;
use crate::checks::addresses::{InternalAddresses, find_wrong_address};
use crate::checks::connections::{ConnectFailure, find_failed_probes, is_at_connection_limit};
use crate::checks::impact::measure_impact;
use crate::checks::membership::is_forgotten_by_most;
use crate::checks::node_states::describe_last_work;
use crate::checks::prelude::*;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::formats::capitalize;
use rce_cluster::model::impact::Effect;

/// The situation in which new connections to most nodes fail because of a password or a certificate.
const CREDENTIALS_OUTDATED: &str = "credentials_outdated";

/// The situation in which a node does not reply to the exporter in time.
pub(in crate::checks) const NO_REPLY: &str = "no_reply";

/// The situation in which a node replies only on the old connection.
const NO_NEW_CONNECTION: &str = "no_new_connection";

pub static CHECK: Check = check! {
    code: "node_unreachable",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Unreachable node: the exporter gets no reply or no new connection, but no majority flags it as FAIL.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    causes.is_explained_by: Some(is_explained_by),
    causes.has_own_cause: |finding, cause| {
        cause.follows_absences()
            && [situation::LOGIN_REJECTED, CREDENTIALS_OUTDATED].contains(&finding.situation)
    },
    causes.symptom: Symptom::Slowness,
    metrics: &["node_up", "node_connect_up"],
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    [NO_REPLY, situation::NO_CONNECTION].contains(&finding.situation) && away.has_subject(finding)
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let internal = InternalAddresses::find(context).filter(|internal| internal.concerns_all);
    let (logins, refusing) = find_refused_logins(context).unzip();
    let refusing = BTreeSet::from_iter(refusing.into_iter().flatten().map(|member| member.id));

    let mut findings = Vec::from_iter(logins);
    let mut hidden = Vec::new();
    for member in context.view.members.iter().filter(|member| !refusing.contains(&member.id)) {
        let Some(finding) = evaluate_path(context, member) else { continue };
        let is_alive = member.flagged_by == 0 && finding.situation == situation::NO_CONNECTION;
        if internal.is_some()
            && is_alive
            && member.has_connect_failure()
            && context.view.find_peer_contact(member).reaching > 0
        {
            hidden.push(member);
        } else {
            findings.push(finding);
        }
    }

    if let (Some(internal), Some(first)) = (internal, hidden.first()) {
        let nodes =
            format_count_with(hidden.len(), "node announces the address", "nodes announce addresses such as");
        let headline = format!("Internal addresses: {nodes} {first}.");
        let details = format!(
            "The exporter cannot connect there, as in Docker or behind NAT. {} alive: the exporter needs an \
             address_map.",
            choose_form(hidden.len(), "Its peers see it", "Their peers see them")
        );

        // The evidence is that of the node in the summary.
        let evidence = evaluate_member(context, first).map(|own| own.evidence).unwrap_or_default();
        let finding =
            Finding { evidence, ..Finding::new(Subject::nodes(&hidden), headline) }.with_details(details);
        findings.insert(0, internal.describe(finding));
    }
    CheckState::from_findings(findings)
}

/// Evaluates a member, and reports heavy packet loss in place of a missing reply or connection. Such a loss also makes single polls
/// and probes fail, so they are one problem.
fn evaluate_path(context: &Context<'_>, member: &Member) -> Option<Finding> {
    match evaluate_member(context, member) {
        Some(finding)
            if ![NO_REPLY, situation::NO_CONNECTION, NO_NEW_CONNECTION].contains(&finding.situation) =>
        {
            Some(finding)
        }
        finding => find_lossy_path(context, member).or(finding),
    }
}

fn evaluate_member(context: &Context<'_>, member: &Member) -> Option<Finding> {
    let wrong_address = find_wrong_address(context, member).filter(|wrong| wrong.error.is_some());
    let Some(error) = member.query_error().or_else(|| wrong_address.as_ref()?.error) else {
        return evaluate_probes(context, member);
    };

    let has_replied = matches!(error, QueryError::Loading(_) | QueryError::Denied(_))
        || member.error_cause() == Some(ErrorCause::RepliesCutOff);
    if has_replied || member.is_failed || is_forgotten_by_most(context, member) || member.is_loading() {
        return None;
    }

    let signs = context.view.find_signs(member);
    let peers = describe_peers(context, member);
    let cause = member.error_cause().or(member.announced_address_cause);
    let details = format!(
        "Error: {}. {}.{}",
        error.to_string().trim_end_matches('.'),
        capitalize(&peers),
        describe_last_work(context, member)
    );
    let mut finding = build_finding(context, member, format!("No reply from {member}."), error, cause)
        .with_details(details);
    // A stopped primary's impact is stated here, because no other finding names its slots until peers flag it after the node timeout.
    if signs.has_ended && signs.outage.is_none() && member.owns_slots() {
        finding = finding.with_impact(measure_impact(context, Effect::CommandsFail, &member.slots));
    }
    if signs.is_lost && signs.is_uncovered {
        finding.caused_by = Some("slots_uncovered");
    }

    let finding = match wrong_address {
        Some(wrong_address) => wrong_address.describe(finding),
        None if cause.is_some_and(ErrorCause::is_missing_reply) => finding.in_situation(NO_REPLY),
        None => finding.in_situation(find_situation(error).unwrap_or(situation::NO_CONNECTION)),
    };

    // The steps are left to `slots_uncovered`, because starting the primary at once can delete keys that those steps save first. An
    // error with a remedy of its own, such as a running script, keeps its steps.
    if signs.is_uncovered && [NO_REPLY, situation::NO_CONNECTION].contains(&finding.situation) {
        return Some(finding.with_repair_by("slots_uncovered", Some(member)));
    }
    Some(finding)
}

/// The finding for a node that replies on the old connection, and takes no new one.
fn evaluate_probes(context: &Context<'_>, member: &Member) -> Option<Finding> {
    if member.is_failed {
        return None;
    }

    let ConnectFailure { error, cause } = find_failed_probes(member)?;
    let reason = error.to_string();
    let headline = format!("No new connection to {member}.");
    let details = format!(
        "Error: {}. It still replies on the old one, so only new clients can be affected.",
        reason.trim_end_matches('.')
    );

    let situation = if is_at_connection_limit(context, member) {
        "connections_rejected"
    } else {
        find_situation(error).unwrap_or(NO_NEW_CONNECTION)
    };
    // The advice for most causes is about the first attempt to reach a seed. It does not fit here, because this address has worked.
    let cause = if situation == situation::LOGIN_REJECTED { Some(cause) } else { None };
    Some(build_finding(context, member, headline, error, cause).with_details(details).in_situation(situation))
}

/// The one finding for all nodes that refuse the login of probes, if most do: the exporter's own credentials are outdated then.
fn find_refused_logins<'a>(context: &Context<'a>) -> Option<(Finding, Vec<&'a Member>)> {
    let members = context.view.members.iter();
    let refusing =
        members.filter(|node| find_failed_probes(node).is_some_and(|it| it.cause.is_login_failure()));
    let refusing = refusing.collect_vec();
    if refusing.len() < 2 || refusing.len() * 2 <= context.view.count_reachable() {
        return None;
    }

    let ConnectFailure { error, cause } = find_failed_probes(refusing[0])?;
    let headline = format!("New logins fail on {} nodes.", refusing.len());
    let details = format!(
        "Error: {}. The exporter will be locked out when its old connections end.",
        error.to_string().trim_end_matches('.')
    );

    let finding = build_finding(context, refusing[0], headline, error, Some(cause)).with_details(details);
    Some((
        Finding { subject: Subject::nodes(&refusing), ..finding }.in_situation(CREDENTIALS_OUTDATED),
        refusing,
    ))
}

/// What the peers report about a node, as a part of a sentence.
fn describe_peers(context: &Context<'_>, member: &Member) -> String {
    let contact = context.view.find_peer_contact(member);
    let flagged = find_flagging_peers(context, member.id, FailureFlag::Pfail).count;
    let flagging = format_count_with(flagged, "peer flags", "peers flag");

    match (contact.reaching, flagged) {
        (_, 0) if !context.view.facts.has_gossip => "the nodes do not observe each other".to_owned(),
        (0, 0) if contact.missing > 0 && context.view.find_signs(member).has_ended => {
            "its peers have lost their links to it, but none flags it yet".to_owned()
        }
        (0, 0) => "no peer reports a recent pong from it, and none flags it".to_owned(),
        (alive, 0) => format!("{} it alive", format_count_with(alive, "peer sees", "peers see")),
        (0, _) => format!("{flagging} it as PFAIL or FAIL, but no majority does"),
        (alive, _) => {
            format!(
                "{flagging} it as PFAIL or FAIL, and {} it alive",
                format_count_with(alive, "sees", "see")
            )
        }
    }
}

fn build_finding(
    context: &Context<'_>,
    member: &Member,
    headline: String,
    error: &QueryError,
    cause: Option<ErrorCause>,
) -> Finding {
    let flagging = find_flagging_peers(context, member.id, FailureFlag::Pfail);
    let caused_by = is_at_connection_limit(context, member).then_some("clients_near_limit");
    Finding { caused_by, ..Finding::new(Subject::node(member), headline) }
        .with_evidence("error_kind", error.kind())
        .with_evidence("error", error.to_string())
        .with_optional_evidence("advice", cause.and_then(ErrorCause::advice))
        .with_word("KIND", member.find_script_kind())
        .with_evidence("held_alive_by", Count(context.view.find_peer_contact(member).reaching as u64))
        .with_evidence("suspected_by", flagging.labels())
        .with_optional_evidence("and_more", flagging.unnamed_count())
}

/// The situation of a node that has replied with this error; `None` for errors without a reply.
fn find_situation(error: &QueryError) -> Option<&'static str> {
    match error {
        QueryError::Busy(_) => Some("busy_script"),
        QueryError::Auth(_) | QueryError::Tls(_) => Some(situation::LOGIN_REJECTED),
        QueryError::Rejected(_) => Some("connections_rejected"),
        _ => None,
    }
}
