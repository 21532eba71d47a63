//! How long an alert stays due after its problem: a minute, or longer if the values of the check fluctuate around their limit. A cause
//! outlasts the alerts that it explains, so that no symptom notifies alone. `due_alerts::early_end` shortens this time if a symptom goes on.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use rce_diagnosis::checks::{CHECKS, Check, find_check};

/// The shortest time for which an alert stays due after its problem. Prometheus then sees the alert even if it scrapes only once a minute,
/// and a problem that returns quickly notifies only once.
const MIN_TIME_AFTER_END: Duration = Duration::from_secs(60);

/// How much longer a cause stays due than the alerts that it explains.
pub(super) const EXTRA_TIME_OF_CAUSE: Duration = Duration::from_secs(30);

/// Returns how long an alert of this check stays due after its problem has ended. For example, if a symptom stays due for 60 s, its cause
/// stays for at least 90 s, and the cause of that cause for at least 120 s.
pub(super) fn time_after_end(check: &Check) -> Duration {
    static BY_CODE: LazyLock<BTreeMap<&str, Duration>> =
        LazyLock::new(|| CHECKS.into_iter().map(|check| (check.code, compute_time(check))).collect());
    BY_CODE.get(check.code).copied().unwrap_or(MIN_TIME_AFTER_END)
}

fn compute_time(check: &Check) -> Duration {
    let mut longest = check.alerting.min_clear_time.max(MIN_TIME_AFTER_END);
    for explained in check.explains {
        if let Some(explained) = find_check(explained) {
            longest = longest.max(compute_time(explained) + EXTRA_TIME_OF_CAUSE);
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_stay_due_for_longer_than_what_they_explain() {
        let mut compared = 0;
        for check in CHECKS {
            for explained in check.explains.iter().filter_map(|code| find_check(code)) {
                assert!(
                    time_after_end(check) > time_after_end(explained),
                    "{}, {}",
                    check.code,
                    explained.code
                );
                compared += 1;
            }
        }

        assert!(compared > 0, "no check explains another");
    }
}
