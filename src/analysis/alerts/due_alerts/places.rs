//! Assigns the findings of a check to the places of its alerts.

use std::collections::{BTreeMap, BTreeSet};

use crate::alerts::alert::AlertPlace;
use crate::alerts::carried_findings::CarriedFindings;
use crate::alerts::lasting::ends_hold_early;
use rce_cluster::model::cluster_view::ClusterView;
use rce_diagnosis::problems::OpenFinding;

/// Maximum number of alerts of one check. If the check has findings in more places, the further places get no alert.
const MAX_PLACES: usize = 200;

#[derive(Default)]
pub(super) struct Places<'a> {
    /// The finding that represents each place.
    pub(super) findings: BTreeMap<AlertPlace, OpenFinding<'a>>,
    /// The places whose problem this poll shows. The findings of the others are carried.
    pub(super) observed: BTreeSet<AlertPlace>,
    /// The observed places whose hold ends early.
    pub(super) with_early_end: BTreeSet<AlertPlace>,
}

/// Chooses one finding for each place: the first one, unless another one guards the last copy of some keys.
pub(super) fn group_by_place<'a>(
    findings: impl Iterator<Item = OpenFinding<'a>>,
    carried: &CarriedFindings,
    view: &ClusterView,
) -> Places<'a> {
    let mut places = Places::default();
    for open in findings {
        let OpenFinding { result, finding, .. } = open;
        let place = AlertPlace::from_finding(result.check, finding, view);
        if !carried.contains(result.check.code, finding) {
            places.observed.insert(place.clone());
            if ends_hold_early(result, finding) {
                places.with_early_end.insert(place.clone());
            }
        }

        let first = places.findings.entry(place).or_insert(open);
        if finding.guards_last_copy && !first.finding.guards_last_copy {
            *first = open;
        }
        if places.findings.len() == MAX_PLACES {
            break;
        }
    }
    places
}
