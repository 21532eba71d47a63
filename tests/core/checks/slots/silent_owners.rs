//! Owners of slots that reply to nobody.

use crate::checks::polls::poll_all;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::Cluster;

/// Reason and number of the uncovered slots.
fn uncovered_slots(checked: &CheckedPoll) -> Vec<(&'static str, u32)> {
    let reasons = checked.0.view.coverage.uncovered_by_reason();
    reasons.into_iter().map(|(reason, slots)| (reason, slots.len())).filter(|(_, count)| *count > 0).collect()
}

#[test]
fn slots_of_a_primary_that_replies_to_nobody_are_uncovered_after_two_polls() {
    let healthy = Cluster::healthy(3, 1);
    let scripted = healthy.clone().busy("m1");
    for hung in [healthy.clone().hang("m1"), scripted] {
        assert_eq!(uncovered_slots(&poll_all(&[healthy.clone(), hung.clone()])), []);

        let checked = poll_all(&[healthy.clone(), hung.clone(), hung.clone()]);
        assert_eq!(uncovered_slots(&checked), [("owner_unresponsive", 5461)]);
        assert_eq!(evidence(checked.finding("slots_uncovered"), "reason"), "owner_unresponsive");

        assert_eq!(uncovered_slots(&poll_all(&[healthy.clone(), hung.clone(), hung, healthy.clone()])), []);
    }

    let busy = healthy.clone().busy("m1");
    let checked = poll_all(&[healthy.clone(), busy.clone(), busy]);
    let finding = checked.finding("slots_uncovered");
    assert!(finding.summary().contains("runs a script"), "{}", finding.summary());
    assert_eq!(evidence(finding, "owners_with_a_script"), "10.0.0.1:6379");

    // Only the exporter has a problem: it cannot connect, it reaches hardly any node, or a replica receives writes.
    let hidden = healthy.clone().hide("m1");
    assert_eq!(uncovered_slots(&poll_all(&[hidden.clone(), hidden.clone(), hidden])), []);

    let slow = healthy.clone().hang("m1").hang("r1").hang("r2");
    assert_eq!(uncovered_slots(&poll_all(&[slow.clone(), slow.clone(), slow])), []);

    let writes = |offset| healthy.clone().hang("m1").offset("r1", offset);
    assert_eq!(uncovered_slots(&poll_all(&[writes(1_000_000), writes(1_010_000), writes(1_020_000)])), []);
}
