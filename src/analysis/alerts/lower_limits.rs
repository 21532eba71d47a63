//! Keeps the finding of a due alert open until its value has fallen to the lower level that `Level` defines.
//!
//! A finding without a due alert ends at its limit. Otherwise a value that has crossed the limit for one poll would complete a hold while
//! it stays below that limit.

use std::collections::{BTreeMap, BTreeSet};

use super::alert::{Alert, AlertPlace};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::CheckState;
use rce_diagnosis::checks::{CheckResult, Context, evaluate_with_lower_limits};

const NOT_LOW_ENOUGH: &str =
    "The value is below the limit of the alert again, but has not fallen far enough to end it.";

/// The places that had a finding and a due alert in the last poll with a known result, by the code of the check.
#[derive(Clone, Debug, Default)]
pub(crate) struct AlertedPlaces(BTreeMap<&'static str, BTreeSet<AlertPlace>>);

impl AlertedPlaces {
    /// Evaluates a check again with lower limits if one of its alerted findings has closed, and adds that finding if it is still there.
    pub(crate) fn keep_findings_open(&self, results: &mut [CheckResult], context: &Context<'_>) {
        for result in results {
            let Some(alerted) = self.0.get(result.check.code) else { continue };
            let open = list_places(result, context.view);
            if alerted.is_subset(&open) {
                continue;
            }

            let CheckState::Firing(mut kept) = evaluate_with_lower_limits(result.check, context) else {
                continue;
            };
            kept.retain(|finding| {
                let place = AlertPlace::from_finding(result.check, finding, context.view);
                alerted.contains(&place) && !open.contains(&place)
            });
            if kept.is_empty() {
                continue;
            }

            let mut findings = result.state.findings().to_vec();
            findings.extend(kept.into_iter().map(|finding| finding.with_details(NOT_LOW_ENOUGH)));
            result.state = CheckState::Firing(findings);
        }
    }

    /// Records the places of this poll that have both a finding and a due alert.
    pub(crate) fn update(&mut self, results: &[CheckResult], alerts: &[Alert], view: &ClusterView) {
        for result in results {
            let code = result.check.code;
            if matches!(result.state, CheckState::Unknown(_)) {
                continue;
            }

            self.0.remove(code);
            if result.state.findings().is_empty() {
                continue;
            }

            let due = alerts.iter().filter(|alert| alert.is_due && alert.check == code);
            let mut places = BTreeSet::from_iter(due.map(|alert| alert.place.clone()));
            if !places.is_empty() {
                let open = list_places(result, view);
                places.retain(|place| open.contains(place));
                self.0.insert(code, places);
            }
        }
    }
}

fn list_places(result: &CheckResult, view: &ClusterView) -> BTreeSet<AlertPlace> {
    let findings = result.state.findings().iter();
    findings.map(|finding| AlertPlace::from_finding(result.check, finding, view)).collect()
}
