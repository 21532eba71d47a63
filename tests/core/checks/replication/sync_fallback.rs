//! Replicas whose primary has refused `PSYNC` or `REPLCONF`, and tools that sync like a replica. The fields are those of Redis 7.0, 8.6 and Valkey 9.1.

use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::model::finding::Finding;

use crate::checks::polls::{healthy, poll_all, poll_once};
use crate::checks::timeline::failed;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "replication_lag_critical";

fn write_line(ip: &str, acked: u64, ack_age: u64) -> String {
    format!("ip={ip},port=6379,state=online,offset={acked},lag={ack_age}")
}

/// The replica has all keys, but counts its offset from the sync.
fn after_fallback() -> Cluster {
    healthy().offset("m1", 12_000_170).offset("r1", 66).info("m1", "slave0", &write_line("10.0.0.4", 0, 13))
}

#[test]
fn fallback_to_sync_is_reported_in_place_of_a_lag() {
    for cluster in [
        after_fallback(),
        after_fallback().offset("m1", 170),
        after_fallback().info("r1", "master_replid", &"0".repeat(40)),
        // Behind a NAT, the primary sees another address than the announced one.
        after_fallback().info("m1", "slave0", &write_line("10.9.9.9", 0, 13)),
    ] {
        let checked = poll_once(&cluster);

        assert_eq!(checked.finding(CODE).situation, "psync_refused");
        assert!(checked.findings("replication_lag").is_empty());
        assert_eq!(checked.0.history.replication.lags.iter().flatten().count(), 2, "the other replicas");
    }
}

#[test]
fn other_links_without_an_acknowledgement_are_no_fallback() {
    let in_sync = || after_fallback().offset("r1", 12_000_170);

    for (what, cluster) in [
        ("just connected", in_sync().info("m1", "slave0", &write_line("10.0.0.4", 0, 1))),
        ("stalled in both directions", in_sync().info("r1", "master_last_io_seconds_ago", "13")),
        ("in a full sync", in_sync().link("r1", Link::Syncing)),
        ("connected again", in_sync().info("m1", "slave1", &write_line("10.0.0.4", 12_000_170, 0))),
    ] {
        assert!(poll_once(&cluster).is_clear(CODE), "{what}");
    }
}

/// The first primary has run these commands: their names with the numbers of calls and of refusals.
fn with_calls(mut cluster: Cluster, commands: &[(&str, u64, u64)]) -> Cluster {
    for (name, calls, rejected) in commands {
        let line = format!("calls={calls},usec=9,rejected_calls={rejected},failed_calls=0");
        cluster = cluster.info("m1", &format!("cmdstat_{name}"), &line);
    }
    cluster
}

#[test]
fn refusal_of_psync_is_certain_only_if_the_primary_has_counted_it() {
    // Returns the situation, and whether the summary is only a guess.
    let describe = |commands: &[_]| {
        let checked = poll_once(&with_calls(after_fallback(), commands));
        let finding = checked.finding(CODE);
        (finding.situation, finding.summary().contains("probably"))
    };

    assert_eq!(describe(&[("psync", 1, 1), ("sync", 1, 0)]), ("psync_refused", false));
    assert_eq!(describe(&[("sync", 1, 0)]), ("psync_refused", true));
    assert_eq!(describe(&[]), ("psync_refused", true));
    assert_eq!(describe(&[("psync", 1, 0)]), ("link_is_stalled", true));
}

/// Polls for so many seconds after a `SYNC` from which the replica has received nothing. The primary adds so many bytes per poll.
fn receive_nothing(seconds: u64, bytes: u64) -> CheckedPoll {
    let polls = (5..=seconds).step_by(5).map(|age| {
        let cluster =
            healthy().offset("m1", 1_000_000 + age / 5 * bytes).info("r1", "slave_repl_offset", "-1");
        let cluster = cluster.info("m1", "slave0", &write_line("10.0.0.4", 0, age));
        cluster.info("r1", "master_last_io_seconds_ago", &age.to_string())
    });
    poll_all(&Vec::from_iter(polls))
}

#[test]
fn replica_that_receives_nothing_after_its_sync_lags_and_gets_no_handover() {
    let checked = receive_nothing(35, 2000);
    assert_eq!(checked.finding("replication_lag").situation, "stream_has_not_begun");

    assert!(receive_nothing(25, 2000).findings("replication_lag").is_empty());
    assert!(receive_nothing(35, 7).findings("replication_lag").is_empty(), "only pings are missing");

    let early = receive_nothing(5, 0);
    let primary = early.0.view.index_of(healthy().id("m1")).unwrap();
    assert_eq!(StopSimulation::new(&early.0).stop(&[primary]).handovers, []);
}

#[test]
fn refused_replconf_is_reported_and_a_tool_that_reads_the_stream_is_not() {
    const WITHOUT_PORT: &str = "ip=10.0.0.4,port=0,state=online,offset=0,lag=0";
    let refused = healthy().info("m1", "slave0", WITHOUT_PORT);

    for (cluster, is_guess) in [(with_calls(refused.clone(), &[("replconf", 9, 6)]), false), (refused, true)]
    {
        let checked = poll_once(&cluster);
        let finding = checked.finding("replica_link_down");
        assert_eq!(finding.situation, "replconf_refused");
        assert_eq!(finding.summary().contains("probably"), is_guess);
    }

    assert!(poll_once(&healthy().info("m1", "slave1", WITHOUT_PORT)).is_clear("replica_link_down"));
}

#[test]
fn replica_without_an_acknowledgement_is_described_as_it_is() {
    let describe = |cluster: Cluster, state: &str| {
        let line = format!("ip=10.0.0.4,port=6379,state={state},offset=0,lag=1");
        let checked = poll_once(&cluster.info("m1", "slave0", &line));
        checked.findings("replica_link_down").iter().map(Finding::summary).collect::<String>()
    };

    assert!(describe(healthy().hang("r1"), "send_bulk").contains("in its full sync"));

    let online = describe(healthy().hang("r1"), "online");
    assert!(online.contains("does not reply"), "{online}");
    assert!(!online.contains("full sync"), "{online}");

    let loading = describe(healthy().link("r1", Link::Syncing).loading("r1"), "online");
    assert!(loading.contains("loading"), "{loading}");
    assert!(!loading.contains("does not reply"), "{loading}");
}

#[test]
fn only_the_syncs_of_replicas_are_a_loop() {
    let poll = |cluster: Cluster| {
        let backups = (1..=5).map(|n| cluster.clone().info("m1", "sync_full", &n.to_string()));
        poll_all(&Vec::from_iter(backups.map(|it| it.info("m1", "sync_partial_err", "1"))))
    };

    for cluster in [healthy(), Cluster::healthy(3, 0), failed(healthy(), "r1")] {
        assert!(poll(cluster).is_clear("resync_loop"));
    }

    for cluster in [healthy().link("r1", Link::NeverUp), healthy().hang("r1"), after_fallback()] {
        assert_eq!(poll(cluster).findings("resync_loop").len(), 1);
    }
}
