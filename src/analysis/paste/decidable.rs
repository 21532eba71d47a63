//! Which results of the checks a pasted text supports. All other checks need a second poll, the settings or all nodes.

use super::completeness::{Certainty, Completeness};
use super::nodes::PastedNode;
use crate::poll_result::PollResult;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, EvidenceValue, Finding, Subject, situation};
use rce_cluster::model::plural::{choose_form, format_count_with};
use rce_diagnosis::checks::Clearing::{Never, WithAllTables};
use rce_diagnosis::checks::Reads::{self, AllSlots, Info, ReplicaInfo, Rows, SeveralInfos};
use rce_diagnosis::checks::{
    CLUSTER_NOT_FORMED, Check, CheckResult, MEMORY_EXHAUSTION, NODE_SUSPECTED, SLOTS_UNCOVERED,
};

/// Added to the summary of a finding that could be wrong if lines are missing from the pasted text.
const DOUBT: &str = "This holds only if the text is complete: a node table that is cut off or filtered looks the same. Add the output of \
                     CLUSTER INFO from the same node to confirm it.";

const NEEDS_CLUSTER: &str = "this needs a running cluster";

pub(super) struct TableResults {
    pub(super) result: PollResult,
    pub(super) completeness: Completeness,
}

/// Restricts the state of a check to what the texts support. `of_all_nodes` is the result of the check with every INFO.
pub(super) fn restrict(
    of_all_nodes: &CheckResult,
    all_tables: &TableResults,
    whole_tables: &TableResults,
    nodes: &[PastedNode],
) -> CheckState {
    let check = of_all_nodes.check;
    let infos = nodes.iter().filter(|node| node.snapshot.info.is_ok()).count();
    let mut state = match check.inputs.in_paste {
        Some((SeveralInfos, _)) if infos > 1 => of_all_nodes.state.clone(),
        None | Some((SeveralInfos, _)) => unknown(NEEDS_CLUSTER),
        Some((Info | ReplicaInfo, _)) if infos == 0 => unknown("the text has no INFO"),
        Some((reads @ (Info | ReplicaInfo), _)) => restrict_info(reads, of_all_nodes.state.clone(), nodes),
        Some(_) if nodes.iter().all(|node| node.table().is_none()) => unknown("the text has no node table"),
        Some((reads, clearing)) => {
            let tables = if reads == Rows { all_tables } else { whole_tables };
            match restrict_table(check, reads, tables) {
                firing @ CheckState::Firing(_) => firing,
                _ if clearing == Never => unknown(NEEDS_CLUSTER),
                _ if clearing == WithAllTables && lacks_tables(&tables.result.view) => {
                    unknown("this needs the node tables of all nodes")
                }
                state => state,
            }
        }
    };

    if let CheckState::Firing(findings) = &mut state {
        // The impact is dropped, because it depends on a setting that a pasted text does not show.
        for finding in findings {
            finding.impact = None;
        }
    }
    state
}

/// Whether the texts decide no check, or show a sign of a P1 that they cannot decide. `may_lack_slots` is such a sign: a list
/// of nodes is cut off or filtered.
pub(super) fn is_inconclusive(result: &PollResult, may_lack_slots: bool, limits: &Limits) -> bool {
    let is_unknown = |result: &&CheckResult| matches!(result.state, CheckState::Unknown(_));
    let is_full = result
        .view
        .replying_nodes()
        .any(|node| node.used_memory_share().is_some_and(|share| share > limits.memory_used_ratio));
    let has_sign = |it: &CheckResult| {
        (it.check.is(&SLOTS_UNCOVERED) && may_lack_slots) || (it.check.is(&MEMORY_EXHAUSTION) && is_full)
    };

    let results = result.problems.check_results().iter();
    results.clone().all(|it| is_unknown(&it)) || results.filter(is_unknown).any(has_sign)
}

fn unknown(reason: &str) -> CheckState {
    CheckState::Unknown(reason.to_owned())
}

fn lacks_tables(view: &ClusterView) -> bool {
    view.members.iter().any(|member| member.cluster_nodes().is_none() && member.flagged_by == 0)
}

fn restrict_info(reads: Reads, state: CheckState, nodes: &[PastedNode]) -> CheckState {
    let has_link = nodes.iter().any(|node| node.snapshot.text("master_link_status").is_some());
    match state {
        CheckState::Clear if reads == ReplicaInfo && !has_link => {
            unknown("the text has no INFO of a replica")
        }
        CheckState::NotApplicable(_) => unknown("the text lacks the fields of INFO that show this"),
        state => state,
    }
}

fn restrict_table(
    check: &Check,
    reads: Reads,
    TableResults { result, completeness }: &TableResults,
) -> CheckState {
    let own = result.problems.find_result(check.code);
    let view = &*result.view;
    let state = own.map_or(CheckState::Clear, |it| it.state.clone());
    let certainty = if reads == AllSlots { &completeness.slots } else { &completeness.rows };

    match reads {
        _ if check.is(&NODE_SUSPECTED) => find_suspected_nodes(view).or_unknown(describe_gap(certainty)),
        _ if check.is(&SLOTS_UNCOVERED) => restrict_uncovered_slots(state, view, certainty),
        Rows => state.or_unknown(describe_gap(certainty)),
        AllSlots if !check.is(&CLUSTER_NOT_FORMED) && view.owners().next().is_none() => {
            unknown("no node owns slots")
        }
        _ => add_doubt(state, certainty),
    }
}

fn describe_gap(certainty: &Certainty) -> Option<&str> {
    if let Certainty::Incomplete(why) = certainty { Some(why) } else { None }
}

/// Adjusts the state of a check that concludes from missing rows or slots. It becomes unknown if the text is incomplete. If the text may be
/// incomplete, its findings get a warning.
fn add_doubt(mut state: CheckState, certainty: &Certainty) -> CheckState {
    match (certainty, &mut state) {
        (Certainty::Incomplete(why), _) => return unknown(why),
        (Certainty::Unconfirmed, CheckState::Firing(findings)) => {
            for finding in findings {
                finding.add_details(DOUBT);
                finding.evidence.push(("text_may_be_incomplete", true.into()));
                finding.situation = situation::NO_SITUATION;
            }
        }
        _ => {}
    }
    state
}

/// Restricts the findings about uncovered slots to what the texts prove. The slots of a failed owner are uncovered even if the texts are
/// incomplete. A finding is dropped if some nodes merely flag the owner as PFAIL, because that owner may still serve its slots.
fn restrict_uncovered_slots(state: CheckState, view: &ClusterView, certainty: &Certainty) -> CheckState {
    let CheckState::Firing(findings) = state else { return add_doubt(state, certainty) };

    let mut failed = Vec::new();
    let mut unassigned = Vec::new();
    for finding in findings {
        let slots = finding.subject.slots.clone().unwrap_or_default();
        if !slots.is_disjoint(&view.coverage.unassigned) {
            unassigned.push(finding);
        } else if slots.is_disjoint(&view.coverage.owner_unreachable) {
            failed.push(finding);
        }
    }

    let unassigned = add_doubt(CheckState::from_findings(unassigned), certainty);
    if failed.is_empty() {
        return unassigned.or_unknown(Some("an owner is flagged as PFAIL, and may still serve its slots"));
    }
    failed.extend_from_slice(unassigned.findings());
    CheckState::Firing(failed)
}

/// The nodes that peers flag, although they have not failed. A paste does not show whether they run.
fn find_suspected_nodes(view: &ClusterView) -> CheckState {
    let mut findings = Vec::new();
    for member in view.members.iter().filter(|member| !member.is_failed && member.announced_address.is_some())
    {
        let flagging = view.peer_rows(member.id).filter(|(peer, row)| row.is_flagged() && !peer.is_failed);
        let flags: Vec<_> = flagging
            .map(|(peer, row)| (peer, if row.failure_flag == FailureFlag::Fail { "fail" } else { "fail?" }))
            .collect();
        if flags.is_empty() {
            continue;
        }

        let headline = format!(
            "Suspected {} {member}: {} no reply from it over the cluster bus.",
            member.role.map_or("node", |role| role.as_str()),
            format_count_with(flags.len(), "peer gets", "peers get"),
        );
        let peers = choose_form(flags.len(), "this peer", "these peers");
        let details = format!("It is down, or {peers} cannot reach it.");
        let finding = Finding::new(Subject::node(member), headline)
            .with_details(details)
            .in_situation(situation::NO_SITUATION);
        findings.push(finding.with_evidence("suspected_by", EvidenceValue::map(flags)));
    }
    CheckState::from_findings(findings)
}
