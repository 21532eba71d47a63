//! Every scenario tests that an impact which lasts for 30 seconds is named by a finding.

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::impact::Impact;
use rce_cluster::model::time::MonotonicTime;

const MAX_SECONDS: f64 = 30.0;

/// A smaller share of failing requests is stated, but needs a finding only if a node refuses them.
const MIN_NAMED_SHARE: f64 = 0.05;

/// Since when polls in a row have had an impact, and no finding about clients.
#[derive(Default)]
pub(super) struct UnnamedImpact(Option<MonotonicTime>);

impl UnnamedImpact {
    pub(super) fn add_poll(&mut self, result: &PollResult) {
        let mut impacts = result.impact.iter().flatten();
        let impact =
            impacts.find(|it| it.slots_ratio > 0.0 || it.commands.is_some_and(|share| share.ratio > 0.0));
        let is_named = result.problems.check_results().iter().any(|it| {
            let is_about_clients = it.check.hurts_clients || it.check.code == "client_errors";
            it.state.findings().iter().any(|finding| is_about_clients || finding.impact.is_some())
        });

        let is_refusing = result.history.requests.iter().any(|node| !node.refusing_since.is_empty());
        let is_small = |it: &Impact| {
            it.slots_ratio <= 0.0 && it.commands_ratio().is_some_and(|ratio| ratio < MIN_NAMED_SHARE)
        };

        if is_named || impact.is_none_or(|impact| is_small(impact) && !is_refusing) {
            self.0 = None;
            return;
        }

        let now = result.view.polled_at;
        let since = *self.0.get_or_insert(now);
        assert!(now.seconds_since(since) < MAX_SECONDS, "no finding names {impact:?}");
    }
}
