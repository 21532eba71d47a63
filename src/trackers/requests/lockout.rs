//! Finds out whether refused logins began when the successful requests collapsed. A forgotten client with a wrong password does not stop
//! the other clients. The refusals may also begin earlier, and grow as the requests fall: after a change of the password, open connections
//! work until they close.

use serde::{Deserialize, Serialize};

use super::node_rates::NodeRates;
use rce_cluster::model::time::MonotonicTime;

/// A collapse of the requests still belongs to the refused logins if it began up to this many seconds before them. The margin is needed,
/// because each measurement covers the last 15 to 45 seconds.
const MAX_EARLIER: f64 = 30.0;
/// A collapse of the requests still belongs to the refused logins if it began up to this many seconds after them.
const MAX_LATER: f64 = 45.0;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct LockoutOnset {
    /// The last measurement in which the requests had not collapsed.
    busy_at: Option<MonotonicTime>,
    refused_since: Option<MonotonicTime>,
    /// The refused logins per second before the requests began to fall.
    #[serde(default)]
    refused_before: f64,
}

impl LockoutOnset {
    /// Whether refused logins have risen so recently that the requests may still turn out to have collapsed with them.
    pub(super) fn has_new_refusals(&self, now: MonotonicTime) -> bool {
        self.refused_since.is_some_and(|since| now.seconds_since(since) <= MAX_LATER)
    }

    /// Adds a measurement, and returns whether the requests have collapsed at the same time as the refused logins rose.
    pub(super) fn update(&mut self, node: &NodeRates<'_>, now: MonotonicTime) -> bool {
        let have_refusals_risen = node.have_refused_logins_risen();
        let refused = node.rates.refused_logins();
        if have_refusals_risen {
            self.refused_since.get_or_insert(now);
        }

        if !node.have_requests_collapsed() {
            self.busy_at = Some(now);
            // Clients wait between their attempts, so the refusals have ended only when requests succeed.
            if !have_refusals_risen {
                self.refused_since = None;
            }
            if !node.has_fallen_to(node.limits.fallen_requests_ratio) {
                self.refused_before = refused;
            }
            return false;
        }

        let Some((busy, since)) = self.busy_at.zip(self.refused_since) else { return false };
        let fall = node.usual.map_or(0.0, |usual| usual.successful - node.rates.successful);
        let replaces_requests = fall > 0.0 && refused - self.refused_before >= fall / 2.0;
        let delay = busy.seconds_since(since);
        delay >= -MAX_EARLIER && (delay <= MAX_LATER || replaces_requests)
    }
}
