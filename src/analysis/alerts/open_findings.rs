//! Detects findings that opened or closed since the previous poll, and keeps since when each has been open.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use serde::{Deserialize, Serialize};

use rce_cluster::model::event_log::{CloseReason, Event};
use rce_cluster::model::finding::{CheckState, Severity, Subject};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::find_check;
use rce_diagnosis::problems::{OpenFinding, Problems};

/// Number of polls after a start in which findings from the state file stay open unseen. Checks need that many polls to find them again.
const POLLS_TO_CONFIRM: u32 = 3;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct TrackedFinding {
    since: MonotonicTime,
    severity: Severity,
    subject: Subject,
}

/// The findings of the last poll, by check and subject.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FindingTracker {
    #[serde(with = "rce_cluster::model::stored::pairs")]
    open: BTreeMap<(Cow<'static, str>, String), TrackedFinding>,
    /// Number of remaining polls in which a finding from the state file stays open although no check reports it.
    #[serde(skip)]
    polls_to_confirm: u32,
}

impl FindingTracker {
    /// Sets since when each finding has been open. Returns an event for each finding that opened or closed.
    pub(crate) fn update(&mut self, problems: &mut Problems, now: MonotonicTime) -> Vec<Event> {
        let mut events = Vec::new();
        let mut previous = std::mem::take(&mut self.open);

        let mut opened_at = Vec::new();
        for OpenFinding { id, result, finding, .. } in problems.list_findings() {
            let check = result.check.code;
            let severity = result.severity;
            let key = (check.into(), finding.subject.key());
            self.open.extend(previous.remove_entry(&key));

            let open = match self.open.entry(key) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let subject = finding.subject.clone();
                    let summary = finding.summary();
                    events.push(Event::FindingOpened { check, severity, subject: subject.clone(), summary });
                    new.insert(TrackedFinding { since: now, severity, subject })
                }
            };
            opened_at.push((id, open.since));
        }
        for (id, since) in opened_at {
            problems.set_since(id, since);
        }

        if self.polls_to_confirm > 0 {
            self.polls_to_confirm -= 1;
            self.open.append(&mut previous);
        }

        for ((code, _), closed) in previous {
            let Some(check) = find_check(&code).map(|check| check.code) else { continue };
            let TrackedFinding { since, severity, subject } = closed;
            let reason = close_reason(problems, check);
            events.push(Event::FindingClosed { check, severity, subject, since, reason });
        }
        events
    }

    /// Whether stored findings stay open in the next poll although no check reports them.
    pub(crate) fn is_resuming(&self) -> bool {
        self.polls_to_confirm > 0
    }

    pub(super) fn resume(&mut self) {
        self.polls_to_confirm = POLLS_TO_CONFIRM;
    }
}

/// Why the findings of a check have closed.
fn close_reason(problems: &Problems, check: &str) -> CloseReason {
    match problems.find_result(check).map(|result| &result.state) {
        Some(CheckState::Clear | CheckState::Firing(_)) => CloseReason::Clear,
        Some(CheckState::Unknown(_)) => CloseReason::Unknown,
        Some(CheckState::NotApplicable(_)) => CloseReason::NotApplicable,
        None => CloseReason::Disabled,
    }
}
