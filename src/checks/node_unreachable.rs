//! A node does not reply to this exporter, although no majority flags it as FAIL. If no peer flags it, the fault is between
//! exporter and node: the network, the client port or the credentials. If some peers flag it, the finding contains their
//! number. A node that replies, but not at the address that it announces, is reported, too.
//!
//! Other checks report failed nodes (`node_failed`), entries of removed nodes (`ghost_nodes`) and nodes that refuse
//! commands (`view_incomplete`). A node that is loading does reply. A node that died is flagged as PFAIL after its node
//! timeout and as FAIL soon after, within the hold.

use super::internal_addresses::{InternalAddresses, has_connect_failure};
use crate::checks::prelude::*;
use crate::model::errors::{ErrorCause, QueryError};

pub(super) static CHECK: Check = check! {
    code: "node_unreachable",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Unreachable node: it does not reply to the exporter, but no majority flags it as FAIL.",
    evaluate: evaluate,
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let internal = InternalAddresses::find(context).filter(|internal| internal.concerns_all);
    let (mut findings, mut hidden) = (Vec::new(), Vec::new());
    for member in &context.view.members {
        let Some(finding) = evaluate_member(context, member) else { continue };
        let is_alive = member.flagged_by == 0 && finding.situation == "no_connection";
        if internal.is_some() && is_alive && has_connect_failure(member) {
            hidden.push(member);
        } else {
            findings.push(finding);
        }
    }
    if let (Some(internal), Some(first)) = (internal, hidden.first()) {
        let summary = format!(
            "Internal addresses: {} nodes announce addresses such as {first} that the exporter cannot connect to, as in Docker \
             or behind NAT. Their peers see them alive: the exporter needs an address_map.",
            hidden.len()
        );
        // The evidence is that of the node in the summary.
        let evidence = evaluate_member(context, first).map(|own| own.evidence).unwrap_or_default();
        let finding = Finding { evidence, ..Finding::new(Subject::nodes(&hidden), summary) };
        findings.insert(0, internal.describe(finding));
    }
    CheckState::from_findings(findings)
}

fn evaluate_member(context: &Context<'_>, member: &Member) -> Option<Finding> {
    let wrong_address = context.find_wrong_address(member).filter(|wrong| wrong.error.is_some());
    let error = member.query_error().or_else(|| wrong_address.as_ref()?.error)?;
    let has_replied = matches!(error, QueryError::Loading(_) | QueryError::Denied(_));
    if has_replied || member.is_failed || context.is_forgotten_by_most(member) || member.is_loading() {
        return None;
    }
    let not_flagging = context.view.peer_rows(member.id).filter(|(_, row)| !row.is_flagged()).count();
    let flagging = context.flagged_by(member.id, FailureFlag::Pfail);
    let peers = match (not_flagging, flagging.count) {
        (alive, 0) => format!("{alive} peers see it alive"),
        (0, flagged) => format!("{flagged} peers flag it as PFAIL or FAIL, but no majority does"),
        (alive, flagged) => format!("{flagged} peers flag it as PFAIL or FAIL, {alive} see it alive"),
    };
    let cause = member.error_cause().or(member.announced_address_cause);
    let summary = format!("No reply from {member}: {error}; {peers}.");
    let finding = Finding::new(Subject::node(member), summary)
        .with_evidence("error_kind", error.kind())
        .with_evidence("error", error.to_string())
        .with_optional_evidence("advice", cause.and_then(ErrorCause::advice))
        .with_evidence("held_alive_by", Count(not_flagging as u64))
        .with_evidence("suspected_by", flagging.labels())
        .with_optional_evidence("and_more", flagging.unnamed_count());
    if let Some(wrong_address) = wrong_address {
        return Some(wrong_address.describe(finding));
    }
    let situation = match error {
        QueryError::Busy(_) => "busy_script",
        QueryError::Auth(_) | QueryError::Tls(_) => "login_rejected",
        QueryError::Rejected(_) => "connections_rejected",
        _ => "no_connection",
    };
    Some(finding.in_situation(situation))
}
