//! The order of clusters in a list: the greatest harm first.

use super::impact::current_impacts;
use super::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::CLUSTER_UNREACHABLE;

/// How urgent a cluster is. The fields are compared in their order, and a greater value is more urgent.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::status) struct Urgency {
    verdict: u8,
    /// The share of the commands that fail or go to two primaries, else that of the slots. It is rounded up to whole percent, so that
    /// rows seldom change places.
    harmed_percent: u64,
    harmed_per_second: u64,
    is_harm_unknown: bool,
}

impl Urgency {
    /// `result` is `None` if the cluster has no recent poll.
    pub(in crate::status) fn new(verdict: Verdict, result: Option<&PollResult>) -> Self {
        let mut urgency = Self { verdict: verdict.rank(), ..Self::default() };
        if verdict == Verdict::Ok {
            return urgency;
        }
        // No node shows an impact then, but all of the service may be gone.
        if result
            .is_some_and(|result| result.problems.list_findings_of(&CLUSTER_UNREACHABLE).next().is_some())
        {
            return Self { harmed_percent: 100, harmed_per_second: u64::MAX, ..urgency };
        }
        let Some(impacts) = result.and_then(current_impacts) else {
            return Self {
                is_harm_unknown: matches!(verdict, Verdict::Unknown | Verdict::Firing(Severity::P1)),
                ..urgency
            };
        };

        for impact in impacts {
            let share = impact.commands_ratio().unwrap_or(impact.slots_ratio);
            urgency.harmed_percent += (share * 100.0).ceil() as u64;
            urgency.harmed_per_second +=
                u64::from(impact.commands.map_or(0, |commands| commands.per_second as u32));
        }
        urgency.harmed_percent = urgency.harmed_percent.min(100);
        urgency
    }
}
