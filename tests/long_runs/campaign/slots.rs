//! Slot migrations that do not progress, and keys in slots that their node does not own.

use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{LIMITS, STALLED_AFTER, WatchedClusters, exporter_config};
use common::real_servers::Cluster;
use common::real_servers::id;

/// Polls until orphaned keys are reported. The three primaries are counted in turn. The first count may have begun too early, and
/// two counts in a row must find the keys. Each of them is followed by one of all slots, and takes many polls on a busy machine.
const POLLS_TO_COUNT: usize = 160;

/// `{06S}` hashes to slot 0, which the first primary owns.
pub(crate) fn scenario(table: &Results) {
    let cluster = Cluster::of(3, 1).node_timeout_ms(3000).boot();
    let truth = ServerState::of(&[&cluster]);
    let source = cluster.primary(0);
    let target = cluster.primary(1);

    for key in 0..40 {
        assert_eq!(cluster.cli(source, &["SET", &format!("{{06S}}{key}"), "1"]), "OK");
    }

    let yaml =
        exporter_config(&[("e2e", source)], LIMITS).replace("sweep_interval: 3s", "sweep_interval: 500ms");
    let stage = WatchedClusters::with_config(&cluster, &yaml, table);

    let slot = |node: &str, words: &[&str]| {
        assert_eq!(cluster.cli(node, &[&["CLUSTER", "SETSLOT", "0"], words].concat()), "OK");
    };
    let is_open = |node: &str| truth.rows(node).iter().any(|row| !row.open.is_empty());
    let source_id = id(&cluster, source);
    let target_id = id(&cluster, target);

    let mut act = stage.measure("slot open at the source only");
    slot(source, &["MIGRATING", &target_id]);
    act.wait_until_visible(|| is_open(source));
    let finding = act.expect_finding("migration_stalled", Subject::Whole);
    assert_eq!(evidence(&finding, "reasons"), "only_source_open: 0");
    assert_eq!((evidence(&finding, "source"), evidence(&finding, "target")), (source.into(), target.into()));

    act.mark_repaired();
    slot(source, &["STABLE"]);
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("slot open at the target only");
    slot(target, &["IMPORTING", &source_id]);
    act.wait_until_visible(|| is_open(target));
    let finding = act.expect_finding("migration_stalled", Subject::Whole);
    assert_eq!(evidence(&finding, "reasons"), "only_target_open: 0");

    act.mark_repaired();
    slot(target, &["STABLE"]);
    act.expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("slot open at both ends, no progress");
    slot(target, &["IMPORTING", &source_id]);
    slot(source, &["MIGRATING", &target_id]);
    act.wait_until_visible(|| is_open(source) && is_open(target));
    let finding = act.expect_finding_after(STALLED_AFTER, "migration_stalled", Subject::Whole);
    assert_eq!(evidence(&finding, "reasons"), "no_progress: 0");
    assert_eq!(evidence(&finding, "keys_at_source"), "40");
    act.allow("migration_slow", "the limit of this check is shorter");

    act.mark_repaired();
    slot(source, &["STABLE"]);
    slot(target, &["STABLE"]);
    act.expect_clear(|| truth.is_healthy());

    // The source gives up a slot without moving its keys.
    let mut act = stage.measure("keys orphaned");
    assert_eq!(cluster.cli(source, &["CLUSTER", "DELSLOTS", "0"]), "OK");
    assert_eq!(cluster.cli(target, &["CLUSTER", "DELSLOTS", "0"]), "OK");
    assert_eq!(cluster.cli(target, &["CLUSTER", "ADDSLOTS", "0"]), "OK");
    // BUMPEPOCH replies STILL if the node has the highest epoch already, which it may have after epoch collisions.
    let epoch = cluster.cli(target, &["CLUSTER", "BUMPEPOCH"]);
    assert!(epoch.starts_with("BUMPED") || epoch.starts_with("STILL"), "{epoch}");

    act.wait_until_visible(|| truth.owns(target, 0) && !truth.owns(source, 0));
    let finding = act.expect_finding_within(POLLS_TO_COUNT, "orphaned_keys", Subject::Node(source));
    assert_eq!(evidence(&finding, "keys"), "40");
    act.allow("slot_maps_disagree", "node tables get the new owner one after the other");
    act.allow("nodes_unexpected", "until then their slot counts differ");
    act.allow("keys_flushed", "the repair flushes the source");

    act.mark_repaired();
    slot(source, &["NODE", &target_id]);
    assert_eq!(cluster.cli(source, &["FLUSHALL"]), "OK");
    act.expect_clear_within(POLLS_TO_COUNT, || truth.is_healthy());
}
