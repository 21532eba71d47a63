//! The finding of an alert about a measured level ends at a lower level than it begins.

use crate::checks::polls::healthy;
use crate::checks::timeline::Timeline;
use common::simulated_cluster::Cluster;

/// A check, and a cluster in which the value of a node is at this share of the limit.
type Case = (&'static str, fn(&str, f64) -> Cluster);

const CASES: [Case; 3] = [
    ("memory_exhaustion", |node, share| with_number(node, "used_memory", 800e6 * share)),
    ("clients_near_limit", |node, share| with_number(node, "connected_clients", 8000.0 * share)),
    ("lua_memory_high", |node, share| with_number(node, "used_memory_scripts", 5e6 * share)),
];

fn with_number(node: &str, field: &str, value: f64) -> Cluster {
    healthy().info(node, field, &format!("{value:.0}"))
}

/// A timeline in which the alert of a check is due for the first primary.
fn start_alert((code, at_share): Case) -> Timeline {
    let mut timeline = Timeline::new();
    timeline.analyzer.setup.overrides.entry(code.to_owned()).or_default().hold = Some(Default::default());
    assert_eq!(timeline.poll(&at_share("m1", 1.02), 8).is_due(code), Some(true), "{code}");
    timeline
}

#[test]
fn alerted_finding_stays_just_below_its_limit_and_ends_further_below() {
    for case @ (code, at_share) in CASES {
        let mut timeline = start_alert(case);

        let checked = timeline.poll(&at_share("m1", 0.97), 20);
        assert!(
            checked.finding(code).details.ends_with("but has not fallen far enough to end it."),
            "{code}"
        );
        assert_eq!(checked.is_due(code), Some(true));

        assert!(timeline.poll(&at_share("m1", 0.9), 1).is_clear(code), "{code}");
        assert!(timeline.poll(&at_share("m1", 0.97), 2).is_clear(code), "{code} begins at its limit again");
    }
}

#[test]
fn other_node_just_below_the_limit_gets_no_finding() {
    for case @ (code, at_share) in CASES {
        let mut timeline = start_alert(case);

        assert!(timeline.poll(&at_share("m2", 0.97), 2).is_clear(code), "{code}");
    }
}

#[test]
fn short_peak_above_the_limit_does_not_complete_a_hold() {
    for (code, at_share) in CASES {
        let mut timeline = Timeline::new();
        assert_eq!(timeline.poll(&at_share("m1", 1.02), 8).findings(code).len(), 1, "{code}");

        assert!(timeline.poll(&at_share("m1", 0.97), 1).is_clear(code), "{code}");
    }
}

#[test]
fn limit_that_is_raised_above_the_value_ends_the_finding() {
    let case @ (code, at_share) = CASES[0];
    let mut timeline = start_alert(case);

    timeline.analyzer.setup.limits.memory_used_ratio = 0.83;

    assert!(timeline.poll(&at_share("m1", 1.02), 2).is_clear(code));
}
