//! Remembers when each limit was last changed in the configuration. A finding that closes right after such a change does not prove that its
//! problem has ended.

use std::collections::BTreeMap;
use std::time::Duration;

use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::Check;

/// How long a finding can outlast the change of its limit, because trackers have used the earlier value.
const MAX_DELAY: Duration = Duration::from_secs(30);

/// The limits of the last poll, and the first poll after the last change of each key.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChangedLimits {
    last: Option<(Limits, Expect)>,
    changed_at: BTreeMap<String, MonotonicTime>,
}

impl ChangedLimits {
    /// Whether the last poll had the same limits.
    pub(crate) fn are_same(&self, limits: &Limits, expect: &Expect) -> bool {
        self.last.as_ref().is_some_and(|last| last.0 == *limits && last.1 == *expect)
    }

    pub(crate) fn update(&mut self, limits: &Limits, expect: &Expect, now: MonotonicTime) {
        if self.are_same(limits, expect) {
            return;
        }
        let Some(last) = self.last.replace((limits.clone(), *expect)) else { return };
        let before = last.0.format_values(&last.1);
        for (key, value) in limits.format_values(expect) {
            if before.get(&key) != Some(&value) {
                self.changed_at.insert(key, now);
            }
        }
    }

    /// Finds a configuration key of this check that was changed shortly before `closed_at`, and so may be why a finding closed then.
    pub(super) fn find_key(&self, check: &Check, closed_at: MonotonicTime) -> Option<&'static str> {
        let is_just_before = |at: &MonotonicTime| (*at..=at.plus(MAX_DELAY)).contains(&closed_at);
        check.limits.iter().copied().find(|key| self.changed_at.get(*key).is_some_and(is_just_before))
    }
}
