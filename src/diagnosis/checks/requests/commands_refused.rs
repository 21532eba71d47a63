//! Clients get the errors CLUSTERDOWN, OOM, MISCONF or NOREPLICAS: the error counts of a node (INFO errorstats) grew since
//! the previous poll. A failover causes CLUSTERDOWN for some seconds, which the hold covers.
//!
//! Or about half of the requests of a primary fail with any other error, which explains that fewer succeed than usual: see
//! `trackers::requests`.
//!
//! Or primaries refuse all commands, whether clients try or not: see the module `cluster_state`. Or they have paused writes.
//!
//! CLUSTERDOWN is usually the state of the whole cluster: see the module `scope`. If only
//! a replica replies so, `requests_failing` reports that.
//!
//! OOM, MISCONF and NOREPLICAS refuse writes, which only primaries with slots accept. MISCONF also refuses PINGs, which are no
//! commands of clients, whoever sends them: exporters, liveness probes and connection pools do. They are subtracted.

mod cluster_state;
pub(super) mod paused_writes;
mod required_replicas;
mod scope;

use super::failure_causes::{evaluate_requests, find_uncounted_errors};
use super::refusal_rates::{list_paged_refusals, rate_of_refusals};
use crate::checks::data_loss::with_failed_saves;
use crate::checks::migrations::explain_by_import;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::find_hidden_owners;
use rce_trackers::requests::ErrorLevel;
use required_replicas::with_lower_requirement;
use scope::{RefusalScope, find_refusal_scope};

pub static CHECK: Check = check! {
    code: "commands_refused",
    severity: Severity::P1,
    hold: minutes(1),
    summary: "Commands refused: a node refuses writes or all commands, or about half of its requests fail.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    explains: &["requests_failing"],
    steps.shares_steps_of: Some("requests_failing"),
    sources: &[Source::Info("total_error_replies")],
    // A lost quorum makes the whole cluster refuse commands, which is a finding without a shard. If a single node refuses them, it
    // has a reason of its own, such as full memory.
    causes.has_local_causes: true,
    causes.is_explained_by: Some(is_explained_by),
    causes.has_own_cause: |finding, _| {
        [situation::MEMORY_IS_FULL, situation::SAVING_FAILS, situation::WRITES_ARE_PAUSED]
            .contains(&finding.situation)
    },
    limits: &["failed_requests_critical_ratio", "fallen_requests_ratio"],
    metrics: &["node_errors_total", "node_cluster_state_ok"],
    alerting.shares_page_with: Some("memory_exhaustion"),
    uncounted_harm: UncountedHarm::AtRisk,
};

fn is_explained_by(finding: &Finding, away: &AwayNodes<'_>) -> bool {
    let is_about_other_node = !finding.subject.nodes.is_empty() && !away.has_subject(finding);
    if is_about_other_node {
        return false;
    }

    [situation::SLOTS_HAVE_NO_LIVE_OWNER, situation::PRIMARIES_ARE_CUT_OFF].contains(&finding.situation)
        && away.list().any(Member::is_primary)
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = cluster_state::find_refusing_primaries(context);
    let state = context.evaluate_counters(evaluate_node);
    for counted in state.findings() {
        // A node that already has a finding for `cluster_state:fail` gets no second finding for its error counts.
        let is_told =
            counted.subject.shard.is_some() && findings.iter().any(|it| it.subject == counted.subject);
        if !is_told {
            findings.push(counted.clone());
        }
    }
    findings.extend(paused_writes::find_paused_owners(context));
    if !findings.is_empty() {
        return CheckState::Firing(findings);
    }
    state
        .or_unknown(find_uncounted_errors(context))
        .or_unknown(cluster_state::find_state_of_unknown_age(context))
        .or_unknown(paused_writes::find_pending_list(context))
}

fn evaluate_node<'a>(context: &Context<'a>, node: Node<'a>) -> CheckState {
    let mut paged = list_paged_refusals(context, node).peekable();
    let mut refused = Vec::new();
    if paged.peek().is_none() && context.new_errors(node, "CLUSTERDOWN").is_none() {
        return Unknown(format!("error counts of {node} cannot be compared with an earlier poll"));
    }

    for (kind, situation) in paged {
        let Some(rate) = rate_of_refusals(context, node, kind) else {
            return Unknown(format!("error counts of {node} cannot be compared with an earlier poll"));
        };
        if rate > 0.0 {
            refused.push((kind, rate, situation));
        }
    }

    if refused.is_empty() {
        let state = evaluate_requests(context, node, |level| level == ErrorLevel::Severe);
        return if node.member.owns_slots() && !state.findings().is_empty() { state } else { Clear };
    }

    let subject = match refused[..] {
        [("CLUSTERDOWN", ..)] => match find_refusal_scope(context, node.member) {
            RefusalScope::Cluster => Subject::cluster(),
            RefusalScope::Node => Subject::node(node.member),
            RefusalScope::SplitBrain => return Clear,
        },
        _ => Subject::node(node.member),
    };

    let rates: Vec<String> = refused.iter().map(|(kind, rate, _)| format!("{rate:.1}/s {kind}")).collect();
    let headline = match refused[..] {
        [("OOM", rate, _)] => describe_full_memory(node, rate),
        _ => format!("Commands refused by {node}: {}.", rates.join(", ")),
    };
    let rates = refused.iter().map(|(kind, rate, _)| (kind, PerSecond(*rate)));

    let situation = refused.first().map_or("", |(_, _, situation)| situation);
    // Turning off `stop-writes-on-bgsave-error` does not help if writes to the AOF fail, so the steps do not offer it then.
    let stops_writes = node.text("aof_last_write_status") != Some("err");
    let (title, caused_by) = match refused[..] {
        [("OOM", ..)] => (Some("Full memory"), Some("memory_exhaustion")),
        [("MISCONF", ..)] => (Some("Failing saves"), None),
        [("NOREPLICAS", ..)] => (Some("Too few replicas for writes"), None),
        _ => (None, None),
    };

    let finding = Finding { title, caused_by, ..Finding::new(subject, headline) }
        .with_magnitude(refused.iter().map(|(_, rate, _)| rate).sum())
        .in_situation(situation)
        .with_nodes(role::NODE, [node.member])
        .with_nodes("STOPPING", stops_writes.then_some(node.member))
        .with_word("MIN_REPLICAS", node.snapshot.required_replicas().unwrap_or(1))
        .with_map("refused", rates);
    let finding = with_failed_saves(context, finding, node.member);

    match refused[..] {
        [("CLUSTERDOWN", ..), ..] if !find_hidden_owners(context.view, node.member).is_empty() => {
            explain_by_import(context, &[node.member], &node.member.find_slots_without_live_owner(), finding)
                .into()
        }
        [("MISCONF", ..), ..] => {
            finding.with_details("It refuses writes, because it cannot save its data.").into()
        }
        [("NOREPLICAS", ..), ..] => with_lower_requirement(context, node, finding).into(),
        _ => finding.into(),
    }
}

fn describe_full_memory(node: Node<'_>, rate: f64) -> String {
    let limit = node.maxmemory().map(|limit| format!(" of {}", format_bytes(limit))).unwrap_or_default();
    format!("Memory full: {node} refuses writes ({rate:.1}/s OOM) at its maxmemory{limit}.")
}
