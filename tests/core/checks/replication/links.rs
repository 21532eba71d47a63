//! Replicas without a link to their primary.

use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, poll_all, poll_once, poll_twice, with_full_syncs};
use common::simulated_cluster::{Cluster, Link};

#[test]
fn replica_without_its_link_is_reported() {
    let down = healthy().link("r1", Link::Down { seconds: 42 });
    let checked = poll_once(&down);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["replica_link_down", "replicas_missing"]);
    let finding = checked.finding("replica_link_down");
    assert_eq!(
        finding.summary(),
        "Replication link down for 42 s: replica 10.0.0.4:6379 has no link to 10.0.0.1:6379."
    );
    assert_eq!(*find_evidence(finding, "down"), EvidenceValue::Seconds(42.0));
    assert_eq!(*find_evidence(finding, "sync_in_progress"), EvidenceValue::Flag(false));

    let small = healthy().info("r1", "master_sync_total_bytes", "9000");
    let syncing =
        |read: &str| small.clone().link("r1", Link::Syncing).info("r1", "master_sync_read_bytes", read);
    assert!(
        poll_twice(&syncing("1000"), &syncing("2000")).is_clear("replica_link_down"),
        "the sync progresses"
    );

    let stuck = poll_twice(&syncing("2000"), &syncing("2000"));
    assert!(
        stuck
            .finding("replica_link_down")
            .summary()
            .ends_with("A full sync is in progress, 2.0 kB received.")
    );

    let saving = syncing("0").info("m1", "rdb_bgsave_in_progress", "1");
    let waiting = |keys: &str| saving.clone().info("m1", "current_save_keys_processed", keys);
    assert!(poll_twice(&waiting("1"), &waiting("1025")).is_clear("replica_link_down"));

    let ignored = poll_twice(&syncing("0"), &syncing("0"));
    assert!(ignored.finding("replica_link_down").summary().ends_with("received nothing yet."));

    let loading = |loaded: &str| {
        let cluster = healthy().link("r1", Link::Down { seconds: 9 }).loading("r1");
        cluster.info("r1", "loading_total_bytes", "9000").info("r1", "loading_loaded_bytes", loaded)
    };
    assert!(poll_twice(&loading("1000"), &loading("2000")).is_clear("replica_link_down"));

    assert!(poll_once(&healthy().kill("r1")).is_clear("replica_link_down"), "the replica does not reply");
    let orphan = poll_once(&healthy().kill("m1").link("r1", Link::Down { seconds: 9 }));
    assert_eq!(orphan.firing_of(&NODE_CHECKS), [""; 0], "its primary does not reply");

    let mute = Cluster::healthy(1, 0).info("m1", "role", "?");
    assert!(poll_once(&mute).is_clear("replica_link_down"), "a primary has no link that could be down");
    let mute = poll_once(&Cluster::healthy(1, 1).info("r1", "role", "?"));
    assert_eq!(mute.unknown("replica_link_down"), "10.0.0.2:6379 does not report its replication status");
}

#[test]
fn version_that_cannot_load_the_data_of_its_primary_is_named() {
    let polls = |version: &str| {
        let poll = |cluster: &Cluster| {
            cluster.clone().link("r1", Link::Syncing).info("r1", "redis_version", version)
        };
        let polls: Vec<Cluster> = with_full_syncs(&[1, 2, 3, 4, 5]).iter().map(poll).collect();
        poll_all(&polls).finding("resync_loop").clone()
    };

    let finding = polls("7.0.15");
    assert!(finding.summary().contains("unable to load the data: redis 7.0.15 on "), "{}", finding.summary());

    for version in ["7.2.1", "8.0.2"] {
        assert!(!polls(version).summary().contains("unable to load"), "{version}");
    }
}

#[test]
fn reason_for_a_missing_link_is_read_on_the_primary() {
    let down = healthy().link("r1", Link::Down { seconds: 42 });
    let refusing = poll_twice(&down, &down.clone().info("m1", "errorstat_NOAUTH", "count=5"));
    assert_eq!(refusing.finding("replica_link_down").situation, "login_refused");

    let waiting = healthy().link("r1", Link::Syncing).info("r1", "master_sync_read_bytes", "0");
    let holding =
        waiting.setting("m1", "repl-diskless-sync-delay", "86400").info("m1", "rdb_bgsave_in_progress", "0");
    assert_eq!(
        poll_twice(&holding, &holding).finding("replica_link_down").situation,
        "primary_holds_back_syncs"
    );
}
