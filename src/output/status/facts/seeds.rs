//! The texts for a cluster of which no node is known, because no seed has led to one.

use super::grouping::group_by_key;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{capitalize, join_first};
use rce_diagnosis::checks::{CLUSTER_UNREACHABLE, CheckResult};

/// Maximum number of seeds that are named for one error.
const MAX_SEEDS: usize = 3;

/// Whether no node is known, and `cluster_unreachable` reports that.
pub(in crate::status) fn are_seeds_unreachable(result: &PollResult) -> bool {
    let is_unreachable =
        |it: &CheckResult| it.check.is(&CLUSTER_UNREACHABLE) && !it.state.findings().is_empty();
    !result.view.failed_seeds.is_empty() && result.problems.check_results().iter().any(is_unreachable)
}

/// Returns what to try, in sentences. If the seeds fail for different reasons, each line names its seeds.
pub(in crate::status) fn list_seed_advice(view: &ClusterView) -> Vec<String> {
    let by_advice = group_by_key(view.failed_seeds.iter().map(|seed| (seed.cause.advice(), seed)));
    if let [(advice, _)] = by_advice[..] {
        return Vec::from_iter(advice.map(|advice| format!("{}.", capitalize(advice))));
    }

    let mut lines = Vec::new();
    for (advice, seeds) in by_advice {
        let targets = join_first(seeds.iter().map(|seed| &seed.target), MAX_SEEDS);
        let text = advice.map_or_else(|| seeds[0].error.to_string(), str::to_owned);
        lines.push(format!("{targets}: {text}."));
    }
    lines
}
