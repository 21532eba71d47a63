//! Findings from CLUSTER INFO, for checks that have none from a node table. CLUSTER INFO counts slots, and does not name them.

use super::nodes::PastedNode;
use rce_cluster::model::finding::EvidenceValue::Count;
use rce_cluster::model::finding::{CheckState, Finding, Subject, situation};
use rce_cluster::model::plural::{choose_form, format_count};
use rce_cluster::model::slots::SLOT_COUNT;
use rce_diagnosis::checks::{
    CLUSTER_NOT_FORMED, COMMANDS_REFUSED, Check, CheckResult, ClusterStateUse, KNOWS_NO_OTHER,
    NODE_SUSPECTED, QUORUM_LOST, SLOTS_UNCOVERED,
};

/// Adds what the replies to CLUSTER INFO show.
pub(super) fn add_results(results: &mut [CheckResult], nodes: &[PastedNode]) {
    let is_explained = results.iter().any(|it| {
        it.check.inputs.cluster_state != ClusterStateUse::Unrelated && !it.state.findings().is_empty()
    });
    let mut findings: Vec<_> = nodes.iter().filter_map(find_problem).collect();
    findings.retain(|(check, _)| !is_explained || !(check.is(&QUORUM_LOST) || check.is(&COMMANDS_REFUSED)));

    let is_healthy = findings.is_empty()
        && nodes.iter().any(|node| {
            node.cluster_field("cluster_state") == Some("ok")
                && node.cluster_number("cluster_slots_ok") == Some(SLOT_COUNT.into())
        });

    for result in results.iter_mut().filter(|result| result.state.findings().is_empty()) {
        let own: Vec<_> = findings.extract_if(.., |(check, _)| check.is(result.check)).collect();
        if !own.is_empty()
            || (is_healthy
                && result.check.inputs.cluster_state == ClusterStateUse::ExplainsFailAndClearedByOk)
        {
            result.state = CheckState::from_findings(own.into_iter().map(|(_, finding)| finding));
        }
    }
}

/// The worst problem in the CLUSTER INFO of a node, with its check.
fn find_problem(node: &PastedNode) -> Option<(&'static Check, Finding)> {
    let label = &node.snapshot.target;
    let state = node.cluster_field("cluster_state");
    let [assigned, ok, suspected, failed] =
        ["assigned", "ok", "pfail", "fail"].map(|name| node.cluster_number(&format!("cluster_slots_{name}")));
    // Without `cluster_slots_ok`, which follows it, the text may be cut off within the number of assigned slots.
    let assigned = assigned.filter(|assigned| ok.is_some() || *assigned == 0);
    let unassigned = assigned.map_or(0, |assigned| u32::from(SLOT_COUNT).saturating_sub(assigned));
    let suspected = suspected.unwrap_or(0);
    let failed = failed.unwrap_or(0);

    let refusal = if state == Some("fail") { " It refuses commands (cluster_state:fail)." } else { "" };
    let mut details = refusal.to_owned();
    let (check, headline) = if assigned == Some(0) {
        (&CLUSTER_NOT_FORMED, format!("{label} reports that no slot is assigned to a node."))
    } else if unassigned > 0 || failed > 0 {
        let count = format_count(unassigned.saturating_add(failed), "slot");
        let causes =
            format!("{unassigned} without an owner, and {failed} with an owner that is flagged as FAIL");
        let is_alone = node.cluster_number("cluster_known_nodes") == Some(1)
            && node.cluster_field("cluster_size").is_some();
        let alone = if is_alone { KNOWS_NO_OTHER } else { "" };
        details = format!("It counts {causes}.{refusal} {alone}");
        (&SLOTS_UNCOVERED, format!("{count} uncovered, as {label} reports."))
    } else if suspected > 0 {
        let owners = format!(
            "the {} of {}",
            choose_form(suspected, "owner", "owners"),
            format_count(suspected, "slot")
        );
        match state {
            Some("fail") => {
                details = format!("It flags {owners} as PFAIL.{refusal}");
                (&QUORUM_LOST, format!("Quorum lost: {label} reaches no majority."))
            }
            _ => (
                &NODE_SUSPECTED,
                format!("{label} flags {owners} as PFAIL: it gets no reply over the cluster bus."),
            ),
        }
    } else if state == Some("fail") {
        details = "CLUSTER INFO does not show why.".to_owned();
        (&COMMANDS_REFUSED, format!("Commands refused: {label} reports cluster_state:fail."))
    } else {
        return None;
    };

    let mut finding = Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .in_situation(situation::NO_SITUATION);
    for key in [
        "cluster_slots_assigned",
        "cluster_slots_pfail",
        "cluster_slots_fail",
        "cluster_known_nodes",
        "cluster_size",
    ] {
        finding =
            finding.with_optional_evidence(key, node.cluster_number(key).map(|number| Count(number.into())));
    }
    Some((check, finding))
}
