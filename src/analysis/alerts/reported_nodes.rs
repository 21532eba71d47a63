//! Remembers the nodes whose failure an alert has reported. The failover after that failure is expected, so it gets no alert.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::finding::Finding;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::CheckResult;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ReportedNodes {
    /// The time up to which an alert has covered the failure of each node.
    told_until: BTreeMap<Arc<str>, MonotonicTime>,
    /// The nodes that this poll reports as failed. Their alerts may still become due.
    #[serde(skip)]
    failed: BTreeSet<Arc<str>>,
}

impl ReportedNodes {
    /// Begins a poll. Forgets each failure that is older than an hour, unless a finding still reports a consequence of it.
    pub(super) fn start_poll(&mut self, results: &[CheckResult], now: MonotonicTime) {
        /// The shortest time for which a failure is remembered. It covers the first polls after a start, which report no failover.
        const MIN_AGE: Duration = Duration::from_secs(3600);
        self.failed.clear();
        let findings = results.iter().flat_map(|result| result.state.findings());
        let followed = findings.filter_map(|finding| finding.after_failure.as_ref());
        self.told_until.retain(|label, until| {
            now < until.plus(MIN_AGE) || followed.clone().any(|(other, _)| other == label)
        });
    }

    /// Records the nodes of a finding as failed. `told_until` is set if the finding's alert is due: a failover up to that time then gets no
    /// alert of its own.
    pub(super) fn add(&mut self, finding: &Finding, told_until: Option<MonotonicTime>) {
        for label in &finding.subject.nodes {
            self.failed.insert(Arc::clone(label));
            self.told_until.extend(told_until.map(|until| (Arc::clone(label), until)));
        }
    }

    /// Whether a finding only follows from a failure that another alert has reported, or may be about to report.
    pub(super) fn covers(&self, finding: &Finding) -> bool {
        let Some((label, at)) = &finding.after_failure else { return false };
        self.failed.contains(label) || self.told_until.get(label).is_some_and(|until| at <= until)
    }
}
