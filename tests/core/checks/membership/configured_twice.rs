//! One cluster that is configured under two names.

use std::sync::Arc;

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::SeedAddress;

use crate::checks::polls::{healthy, on_all};
use crate::checks::timeline::Timeline;

#[test]
fn cluster_stays_reachable_if_its_other_name_has_dropped_a_node_first() {
    let cluster = healthy().kill("r3");
    let mut timeline = Timeline::new();
    timeline.analyzer.seeds =
        Some(vec![SeedAddress { target: Target::Tcp(cluster.address("m1")), was_member: true }]);
    timeline.poll(&healthy(), 2);

    let remaining = ["m1", "m2", "m3", "r1", "r2"].map(|name| cluster.id(name));
    timeline.analyzer.others = vec![("other".into(), Arc::new(remaining.into()))];
    let checked = timeline.poll(&on_all(cluster, |it, name| it.forget(name, "r3")), 3);

    assert_eq!(checked.firing(), ["clusters_merged", "replicas_missing"]);
}
