//! Counts the voting primaries in texts without a node table. The count is used only if all slots are assigned, because primaries may be
//! missing otherwise.

use super::cluster_check::{Report, count_owners_of_all_slots};
use super::nodes::PastedNode;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::finding::{CheckState, situation};
use rce_cluster::model::slots::SLOT_COUNT;
use rce_diagnosis::checks::failover::find_too_few_voters;
use rce_diagnosis::checks::{CheckResult, TOO_FEW_PRIMARIES};

/// Decides whether there are too few voting primaries, unless a node table has already decided that.
pub(super) fn add_result(
    results: &mut [CheckResult],
    nodes: &[PastedNode],
    report: Option<&Report>,
    limits: &Limits,
) {
    let voters =
        report.and_then(count_owners_of_all_slots).or_else(|| nodes.iter().find_map(read_cluster_size));
    let undecided = results
        .iter_mut()
        .find(|it| it.check.is(&TOO_FEW_PRIMARIES) && matches!(it.state, CheckState::Unknown(_)));

    if let Some((result, voters)) = undecided.zip(voters) {
        let finding = find_too_few_voters(voters, limits);
        result.state = CheckState::from_findings(finding.map(|it| it.in_situation(situation::NO_SITUATION)));
    }
}

fn read_cluster_size(node: &PastedNode) -> Option<usize> {
    // `cluster_current_epoch` follows `cluster_size`, so it proves that the text is not cut off within that number.
    node.cluster_field("cluster_current_epoch")?;
    node.cluster_number("cluster_slots_assigned").filter(|slots| *slots == u32::from(SLOT_COUNT))?;
    Some(node.cluster_number("cluster_size")? as usize)
}
