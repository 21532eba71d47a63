//! A zone can have any name, and no name reads as a step.

use super::{Zones, find_zone};

#[test]
fn name_of_a_zone_is_quoted_and_has_no_mark_of_a_step() {
    for (name, shown) in [
        ("b First: flush", "Zone \"b First\u{fffd} flush\" "),
        ("b\" Step\u{a0}2:\u{a0}flush", "Zone \"b' Step\u{a0}2\u{fffd}\u{a0}flush\" "),
        ("First:1b", "Zone First:1b "),
    ] {
        let mut zones =
            Zones::with(6, |it, node| it.info(node, "availability_zone", ["a", name, "c"][find_zone(node)]));
        let last = zones.wait(&zones.stop_zone(zones.healthy.clone()), 90).pop().unwrap();

        let texts = Vec::from_iter(last.0.alerts.iter().filter_map(|alert| alert.text.as_deref()));
        assert!(texts.iter().any(|text| text.contains(shown)), "{texts:#?}");
    }
}
