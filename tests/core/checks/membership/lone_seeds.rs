//! A seed that knows no other node, next to a working cluster.

use super::identity::{later, seed, target, watch};
use common::simulated_cluster::Cluster;

#[test]
fn seed_that_is_alone_leads_to_another_cluster_only_if_it_owns_slots() {
    let ours = Cluster::healthy(3, 1);
    let with_slots = Cluster::healthy(1, 0).renamed(9);
    let without_slots = with_slots.clone().unassign(0..=16383);

    for (lone, is_cluster) in [(without_slots, false), (with_slots, true)] {
        let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
        analyzer.seeds = Some(vec![seed(target(&ours, "m1"), true), seed(target(&lone, "m1"), false)]);
        let replies = [later(&ours, 5).replies(), later(&lone, 5).replies()].concat();

        let checked = analyzer.replies(&replies);

        assert_eq!(checked.0.view.non_members.len(), 1);
        assert_eq!(checked.is_clear("seeds_disagree"), !is_cluster);
        assert_eq!(checked.findings("seeds_disagree").len(), usize::from(is_cluster));
    }
}
