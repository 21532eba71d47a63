//! Checks of replication, and of memory, persistence, clients and errors of single nodes. For each there is a simulated
//! cluster in which it fires, a similar one in which it must not, and one in which its result is unknown.

use std::sync::Arc;
use std::time::Duration;

use crate::common::scenario::{CheckedPoll, commands};
use crate::common::simulated_cluster::{Cluster, Link, START};
use redis_cluster_exporter::commands::{CommandId, Replies};
use redis_cluster_exporter::history::History;
use redis_cluster_exporter::model::address::Address;
use redis_cluster_exporter::model::check_limits::{Expect, Limits};
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::model::errors::QueryError;
use redis_cluster_exporter::model::finding::{EvidenceValue, Finding};
use redis_cluster_exporter::model::reply::Reply;
use redis_cluster_exporter::poll_result::{self, AnalysisSettings};

const CODES: [&str; 14] = [
    "commands_refused",
    "memory_exhaustion",
    "replication_lag_critical",
    "replica_link_down",
    "resync_loop",
    "replicas_missing",
    "node_slow",
    "fragmentation_high",
    "fragmentation_elevated",
    "memory_swapping",
    "eviction_pressure",
    "redirect_storm",
    "persistence_failing",
    "clients_near_limit",
];

const INTERVAL: Duration = Duration::from_secs(5);

/// Changes replies in a way that the simulated cluster has no method for.
type ChangeReplies<'a> = &'a dyn Fn(&Cluster, &mut Vec<Replies>);

fn poll_all_with(setup: &AnalysisSettings, polls: &[Cluster], twist: ChangeReplies<'_>) -> CheckedPoll {
    let mut history = History::default();
    let mut last = None;
    for (poll, cluster) in (0..).zip(polls) {
        let cluster = cluster.clone().later(INTERVAL * poll);
        let mut replies = cluster.replies();
        twist(&cluster, &mut replies);
        let at = START.plus(INTERVAL * poll);
        last = Some(poll_result::analyze(setup, &replies, &mut history, at, Duration::from_millis(5)));
    }
    CheckedPoll(last.unwrap())
}

fn setup() -> AnalysisSettings {
    AnalysisSettings { cluster: Arc::from("c"), interval: INTERVAL, ..AnalysisSettings::default() }
}

/// Polls the clusters one after the other, and returns the result of the last poll.
fn poll_all(polls: &[Cluster]) -> CheckedPoll {
    poll_all_with(&setup(), polls, &|_, _| ())
}

fn poll_once(cluster: &Cluster) -> CheckedPoll {
    poll_all(std::slice::from_ref(cluster))
}

fn poll_twice(before: &Cluster, after: &Cluster) -> CheckedPoll {
    poll_all(&[before.clone(), after.clone()])
}

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn evidence<'a>(finding: &'a Finding, name: &str) -> &'a EvidenceValue {
    let found = finding.evidence.iter().find(|(key, _)| *key == name);
    &found.unwrap_or_else(|| panic!("no {name} in {finding:#?}")).1
}

fn label(cluster: &Cluster, name: &str) -> String {
    cluster.address(name).to_string()
}

fn map<const N: usize>(pairs: [(&str, EvidenceValue); N]) -> EvidenceValue {
    EvidenceValue::Map(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

#[test]
fn nothing_fires_on_a_healthy_cluster() {
    for cluster in [healthy(), Cluster::healthy(3, 0), Cluster::healthy(5, 2)] {
        assert_eq!(poll_once(&cluster).firing_of(&CODES), [""; 0]);
        let checked = poll_twice(&cluster, &cluster);
        for code in CODES {
            assert!(checked.is_clear(code), "{code}: {:?}", checked.check_state(code));
        }
    }
}

#[test]
fn refused_commands_are_reported() {
    let refusing = healthy()
        .info("m1", "errorstat_OOM", "count=50")
        .info("m1", "errorstat_CLUSTERDOWN", "count=5")
        .info("m1", "errorstat_WRONGTYPE", "count=900");
    let checked = poll_twice(&healthy().info("m1", "errorstat_OOM", "count=40"), &refusing);
    assert_eq!(checked.firing_of(&CODES), ["commands_refused"]);
    let finding = checked.finding("commands_refused");
    assert_eq!(finding.summary, "Commands refused by 10.0.0.1:6379: 1.0/s CLUSTERDOWN, 2.0/s OOM.");
    let refused =
        map([("CLUSTERDOWN", EvidenceValue::PerSecond(1.0)), ("OOM", EvidenceValue::PerSecond(2.0))]);
    assert_eq!(*evidence(finding, "refused"), refused);
    assert_eq!(finding.situation, "slots_have_no_live_owner");

    assert!(
        poll_twice(&refusing, &refusing).is_clear("commands_refused"),
        "refused before the previous poll"
    );
    assert!(poll_once(&refusing).unknown("commands_refused").contains("earlier poll"));
    let disabled = Cluster::healthy(1, 0).info("m1", "errorstat_ERRORSTATS_DISABLED", "count=1");
    poll_twice(&disabled, &disabled).unknown("commands_refused");
    let restarted = Cluster::healthy(1, 0).info("m1", "errorstat_OOM", "count=3").info("m1", "run_id", "new");
    poll_twice(&Cluster::healthy(1, 0), &restarted).unknown("commands_refused");
}

#[test]
fn refused_ping_of_the_exporter_does_not_count() {
    let error = "MISCONF Redis is configured to save RDB snapshots";
    let count = |n: u64| {
        let errors = healthy().refuse("m1", CommandId::Ping, error).info("m1", "total_error_replies", "9");
        errors.info("m1", "errorstat_MISCONF", &format!("count={n}"))
    };
    assert!(poll_twice(&count(7), &count(8)).is_clear("commands_refused"));
    let checked = poll_twice(&count(7), &count(13));
    let refused = map([("MISCONF", EvidenceValue::PerSecond(1.0))]);
    assert_eq!(*evidence(checked.finding("commands_refused"), "refused"), refused);
}

#[test]
fn memory_near_maxmemory_is_reported() {
    let full = healthy().info("m2", "used_memory", "900013472");
    let checked = poll_once(&full);
    assert_eq!(checked.firing_of(&CODES), ["memory_exhaustion"]);
    let finding = checked.finding("memory_exhaustion");
    assert_eq!(
        finding.summary,
        "Memory 90 % full, more than 80 %: 10.0.0.2:6379 uses 900.0 MB of its maxmemory of 1.0 GB. It evicts nothing \
         (noeviction) and refuses writes when full."
    );
    assert_eq!(
        *evidence(finding, "used"),
        EvidenceValue::Bytes(900_000_000),
        "without the memory that maxmemory ignores"
    );
    assert_eq!(*evidence(finding, "share"), EvidenceValue::Ratio(0.9));

    let cache = full.clone().info("m2", "maxmemory_policy", "allkeys-lru");
    assert!(poll_once(&cache).is_clear("memory_exhaustion"), "caches are always near maxmemory");
    let buffers = full.clone().info("m2", "mem_not_counted_for_evict", "200000000");
    assert!(poll_once(&buffers).is_clear("memory_exhaustion"), "maxmemory ignores replica buffers");
    assert!(
        poll_once(&healthy().info("r2", "used_memory", "900000000")).is_clear("memory_exhaustion"),
        "a replica"
    );
    let volatile = full.info("m2", "maxmemory_policy", "volatile-lru");
    let with_ttl = volatile.clone().info("m2", "db0", "keys=9,expires=4");
    assert!(poll_once(&with_ttl).is_clear("memory_exhaustion"), "keys with a TTL can be evicted");
    let eternal =
        volatile.info("m2", "db0", "keys=9,expires=0").info("m2", "db0_distrib_strings_sizes", "1=9");
    assert_eq!(poll_once(&eternal).firing_of(&CODES), ["memory_exhaustion"]);
    let mute = Cluster::healthy(1, 0).info("m1", "used_memory", "");
    assert!(poll_once(&mute).unknown("memory_exhaustion").contains("does not report its memory"));
}

#[test]
fn exhausted_memory_of_a_host_is_reported() {
    let crowd = |rss: &str, one_host: bool| {
        let names = healthy().names();
        names.iter().zip(1..).fold(healthy(), |cluster, (name, port)| {
            let cluster = cluster.info(name, "maxmemory", "0").info(name, "used_memory_rss", rss);
            let cluster = cluster.info(name, "used_memory", rss).info(name, "mem_fragmentation_ratio", "1.0");
            if one_host { cluster.at(name, &Address::new("127.0.0.1", 7000 + port)) } else { cluster }
        })
    };
    let checked = poll_once(&crowd("4000000000", true));
    assert_eq!(checked.firing_of(&CODES), ["memory_exhaustion"]);
    let finding = checked.finding("memory_exhaustion");
    assert_eq!(
        finding.summary,
        "Memory 95 % full, more than 80 %: 6 nodes on localhost use 24.0 GB of its 25.3 GB. The kernel may kill one of \
         them."
    );
    assert_eq!(finding.subject.nodes.len(), 6);
    assert!(poll_once(&crowd("4000000000", false)).is_clear("memory_exhaustion"), "six hosts");
    assert!(poll_once(&crowd("3000000000", true)).is_clear("memory_exhaustion"));

    let mut tight = setup();
    tight.limits = Limits { host_memory_bytes: Some(4_500_000_000), ..Limits::default() };
    let checked = poll_all_with(&tight, &[crowd("4000000000", false)], &|_, _| ());
    assert_eq!(
        checked.check_state("memory_exhaustion").findings().len(),
        6,
        "the configured limit is per pod"
    );
    let blind = Cluster::healthy(1, 0).info("m1", "maxmemory", "0").info("m1", "total_system_memory", "0");
    assert!(poll_once(&blind).unknown("memory_exhaustion").contains("is not known"));
}

#[test]
fn replica_beyond_the_backlog_is_reported() {
    let lagging = |lag: u64| healthy().offset("m1", 900_000_000).offset("r1", 900_000_000 - lag);
    let checked = poll_once(&lagging(600_000));
    assert_eq!(checked.firing_of(&CODES), ["replication_lag_critical"]);
    let finding = checked.finding("replication_lag_critical");
    assert_eq!(
        finding.summary,
        format!(
            "Replica {} lags 600.0 kB behind its primary 10.0.0.1:6379. That is more than 524.3 kB (of 1.0 MB backlog): \
             if the link breaks, it needs a full sync.",
            label(&healthy(), "r1")
        )
    );
    assert_eq!(*evidence(finding, "backlog_size"), EvidenceValue::Bytes(1_048_576));
    assert_eq!(*evidence(finding, "lag"), EvidenceValue::Bytes(600_000));

    let roomy = |lag: u64| lagging(lag).info("m1", "repl_backlog_size", "1000000000");
    assert_eq!(poll_once(&roomy(60_000_000)).firing_of(&CODES), ["replication_lag_critical"], "50 MB");
    assert_eq!(poll_once(&roomy(40_000_000)).firing_of(&CODES), ["replication_lag_critical"], "soft limit");
    let hard = "normal 0 0 0 slave 64000000 0 0 pubsub 0 0 0";
    let hard = poll_once(&roomy(40_000_000).setting("m1", "client-output-buffer-limit", hard));
    assert!(hard.is_clear("replication_lag_critical"), "a hard limit below the backlog has no effect");
    let valkey = poll_once(&roomy(40_000_000).info("m1", "mem_replicas_repl_buffer", "0"));
    assert!(valkey.is_clear("replication_lag_critical"), "nor has a soft one");
    let limit = "normal 0 0 0 slave 0 64000000 60 pubsub 0 0 0";
    let backlog = roomy(40_000_000).setting("m1", "client-output-buffer-limit", limit);
    let backlog = backlog.info("m1", "repl_backlog_size", "50000000");
    let finding = poll_once(&backlog).finding("replication_lag_critical").clone();
    assert_eq!(
        *evidence(&finding, "output_buffer"),
        EvidenceValue::Bytes(64_000_000),
        "only the soft limit is set"
    );

    assert!(poll_once(&lagging(400_000)).is_clear("replication_lag_critical"));
    let down = lagging(60_000_000).link("r1", Link::Down { seconds: 9 });
    assert!(poll_once(&down).is_clear("replication_lag_critical"), "replica_link_down reports this");
    let alone = Cluster::healthy(1, 1).hide("m1");
    assert!(poll_once(&alone).unknown("replication_lag_critical").contains("its primary does not report"));
}

#[test]
fn lag_of_milliseconds_is_no_problem_of_a_busy_replica() {
    // 100 MB/s: the backlog of 1 MB holds 10 ms.
    let polls = |lag: u64| {
        let poll = |number: u64| {
            let offset = 1_000_000_000 + number * 500_000_000;
            healthy().offset("m1", offset).offset("r1", offset - lag)
        };
        poll_all(&[poll(0), poll(1), poll(2)])
    };
    assert!(polls(800_000).is_clear("replication_lag_critical"));
    assert!(polls(800_000).is_clear("replication_lag"));
    assert_eq!(polls(120_000_000).firing_of(&CODES), ["replication_lag_critical"]);
}

#[test]
fn nearly_empty_backlog_is_not_a_problem() {
    // 14 of 28 bytes: half of the history, but nothing compared to the size of the backlog.
    let young = healthy().offset("m1", 28).offset("r1", 14).info("m1", "repl_backlog_histlen", "28");
    assert!(poll_once(&young).is_clear("replication_lag_critical"));
}

#[test]
fn replica_without_its_link_is_reported() {
    let down = healthy().link("r1", Link::Down { seconds: 42 });
    let checked = poll_once(&down);
    assert_eq!(checked.firing_of(&CODES), ["replica_link_down", "replicas_missing"]);
    let finding = checked.finding("replica_link_down");
    assert_eq!(
        finding.summary,
        "Replication link down for 42 s: replica 10.0.0.4:6379 has no link to 10.0.0.1:6379."
    );
    assert_eq!(*evidence(finding, "down"), EvidenceValue::Seconds(42.0));
    assert_eq!(*evidence(finding, "sync_in_progress"), EvidenceValue::Flag(false));

    let syncing = |read: &str| healthy().link("r1", Link::Syncing).info("r1", "master_sync_read_bytes", read);
    assert!(
        poll_twice(&syncing("1000"), &syncing("2000")).is_clear("replica_link_down"),
        "the sync progresses"
    );
    let stuck = poll_twice(&syncing("2000"), &syncing("2000"));
    assert!(
        stuck.finding("replica_link_down").summary.ends_with("a full sync is in progress, 2.0 kB received.")
    );
    let waiting = |seconds: &str| syncing("0").info("m1", "rdb_current_bgsave_time_sec", seconds);
    assert!(poll_twice(&waiting("60"), &waiting("65")).is_clear("replica_link_down"));
    let ignored = poll_twice(&waiting("-1"), &waiting("-1"));
    assert!(ignored.finding("replica_link_down").summary.ends_with("received nothing yet."));
    let loading = |loaded: &str| {
        healthy().link("r1", Link::Down { seconds: 9 }).loading("r1").info(
            "r1",
            "loading_loaded_bytes",
            loaded,
        )
    };
    assert!(poll_twice(&loading("1000"), &loading("2000")).is_clear("replica_link_down"));
    assert!(poll_once(&healthy().kill("r1")).is_clear("replica_link_down"), "the replica does not reply");
    let orphan = poll_once(&healthy().kill("m1").link("r1", Link::Down { seconds: 9 }));
    assert_eq!(orphan.firing_of(&CODES), [""; 0], "its primary does not reply");
    let mute = Cluster::healthy(1, 0).info("m1", "role", "?");
    poll_once(&mute).unknown("replica_link_down");
}

/// Polls of a cluster in which m1 has these numbers of full syncs.
fn with_full_syncs(counts: &[u64]) -> Vec<Cluster> {
    counts.iter().map(|count| healthy().info("m1", "sync_full", &count.to_string())).collect()
}

#[test]
fn repeated_full_syncs_are_reported() {
    let checked = poll_all(&with_full_syncs(&[1, 2, 3, 4]));
    assert_eq!(checked.firing_of(&CODES), ["resync_loop"]);
    let finding = checked.finding("resync_loop");
    assert_eq!(*evidence(finding, "full_resyncs"), EvidenceValue::Count(3));
    assert_eq!(*evidence(finding, "primary"), EvidenceValue::from("10.0.0.1:6379"));
    assert!(finding.subject.shard.is_some() && finding.subject.nodes.is_empty());

    assert!(poll_all(&with_full_syncs(&[1, 2, 3, 3])).is_clear("resync_loop"), "two full syncs are fine");
    assert!(poll_all(&with_full_syncs(&[9, 1, 1])).is_clear("resync_loop"), "a restart");
    poll_once(&healthy()).unknown("resync_loop");
    let old = Duration::from_secs(1000);
    let mut polls = with_full_syncs(&[1, 2, 3, 4, 4]);
    polls[4] = polls[4].clone().later(old);
    let setup = AnalysisSettings { interval: INTERVAL, ..AnalysisSettings::default() };
    let mut history = History::default();
    let mut last = None;
    for (poll, cluster) in (0..).zip(polls) {
        let at = START.plus(INTERVAL * poll + if poll == 4 { old } else { Duration::ZERO });
        last = Some(poll_result::analyze(&setup, &cluster.replies(), &mut history, at, INTERVAL));
    }
    assert!(CheckedPoll(last.unwrap()).is_clear("resync_loop"), "older than the time window");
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
    assert!(finding.summary.contains("unable to load the data: redis 7.0.15 on "), "{}", finding.summary);
    for version in ["7.2.1", "8.0.2"] {
        assert!(!polls(version).summary.contains("unable to load"), "{version}");
    }
}

#[test]
fn rolling_restart_is_not_a_resync_loop() {
    let poll = |lives: [u32; 3], syncs: u64| {
        let cluster = Cluster::healthy(3, 3).info("m1", "sync_full", &syncs.to_string());
        (1..).zip(lives).fold(cluster, |cluster, (copy, life)| {
            cluster.info(&format!("r1_{copy}"), "run_id", &format!("life{life}"))
        })
    };
    let restarts = [poll([1, 1, 1], 3), poll([2, 1, 1], 4), poll([2, 2, 1], 5), poll([2, 2, 2], 6)];
    assert!(poll_all(&restarts).is_clear("resync_loop"));
    let crashes = [1, 2, 3, 4, 5].map(|life| poll([life, 1, 1], 2 + u64::from(life)));
    assert_eq!(poll_all(&crashes).firing_of(&CODES), ["resync_loop"], "the same replica each time");
}

#[test]
fn replica_disconnected_for_its_output_buffer_is_reported() {
    let poll = |syncs: u64, cut: u64| {
        let cluster = healthy().info("m1", "sync_full", &syncs.to_string());
        cluster.info("m1", "client_output_buffer_limit_disconnections", &cut.to_string())
    };
    let checked = poll_all(&[poll(1, 0), poll(1, 1), poll(2, 1), poll(2, 1)]);
    assert_eq!(checked.firing_of(&CODES), ["resync_loop"]);
    let finding = checked.finding("resync_loop");
    assert_eq!(*evidence(finding, "cut_off_for_output_buffer"), EvidenceValue::Count(1));
    assert!(
        poll_all(&[poll(1, 0), poll(1, 5), poll(1, 9)]).is_clear("resync_loop"),
        "subscribers were disconnected"
    );
    let apart = poll_all(&[poll(1, 0), poll(1, 5), poll(1, 5), poll(1, 5), poll(2, 5)]);
    assert!(apart.is_clear("resync_loop"), "none of them was a replica");
}

#[test]
fn missing_replicas_are_reported() {
    let killed = healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail);
    let checked = poll_once(&killed);
    assert_eq!(checked.firing_of(&CODES), ["replicas_missing"]);
    let finding = checked.finding("replicas_missing");
    assert_eq!(
        finding.summary,
        "0 replicas connected to primary 10.0.0.1:6379, expected at least 1: 10.0.0.4:6379 is failed."
    );
    assert_eq!(*evidence(finding, "connected"), EvidenceValue::Count(0));
    assert_eq!(*evidence(finding, "missing"), map([("10.0.0.4:6379", EvidenceValue::from("is failed"))]));

    let more =
        AnalysisSettings { expect: Expect { replicas_per_primary: Some(2), ..Expect::default() }, ..setup() };
    let findings = poll_all_with(&more, &[healthy()], &|_, _| ());
    assert_eq!(findings.check_state("replicas_missing").findings().len(), 3);
    let none =
        AnalysisSettings { expect: Expect { replicas_per_primary: Some(1), ..Expect::default() }, ..setup() };
    let findings = poll_all_with(&none, &[Cluster::healthy(3, 0)], &|_, _| ());
    assert_eq!(findings.check_state("replicas_missing").findings().len(), 3, "expected, but there are none");

    assert!(poll_once(&Cluster::healthy(3, 0)).is_clear("replicas_missing"), "no replicas by design");
    assert!(poll_once(&healthy().hide("r1")).is_clear("replicas_missing"), "its peers still see it");
    assert!(poll_once(&healthy().join("m4")).is_clear("replicas_missing"), "it has no slots yet");
    let two = Cluster::healthy(3, 2).kill("r1_1").seen_by_all("r1_1", FailureFlag::Fail);
    assert!(poll_once(&two).is_clear("replicas_missing"), "the other replica is connected");
    assert!(poll_once(&healthy().kill("m1").kill("m2")).unknown("replicas_missing").contains("only 1 of 3"));
}

#[test]
fn slow_node_is_reported() {
    let slow = |cluster: &Cluster, replies: &mut Vec<Replies>, name: &str, response| {
        let at = cluster.names().iter().position(|known| known == name).unwrap();
        replies[at].response_time = response;
    };
    let late = |millis| {
        poll_all_with(&setup(), &[healthy()], &move |cluster, replies| {
            slow(cluster, replies, "m3", Some(Duration::from_millis(millis)));
        })
    };
    let checked = late(1500);
    assert_eq!(checked.firing_of(&CODES), ["node_slow"]);
    let finding = checked.finding("node_slow");
    assert_eq!(finding.summary, "PING took 2 s on 10.0.0.3:6379, more than 1 s.");
    assert_eq!(*evidence(finding, "response"), EvidenceValue::Seconds(1.5));
    assert_eq!(*evidence(finding, "critical"), EvidenceValue::Flag(false));
    assert_eq!(*evidence(finding, "nodes_slow"), EvidenceValue::Count(1));
    assert_eq!(finding.situation, "node_is_slow");
    assert_eq!(commands(&checked, "node_slow"), ["timeout 10 redis-cli -h 10.0.0.3 -p 6379 SLOWLOG GET 10"]);
    let all_late = poll_all_with(&setup(), &[healthy()], &|_, replies| {
        replies.iter_mut().for_each(|replies| replies.response_time = Some(Duration::from_secs(2)));
    });
    assert!(all_late.findings("node_slow").iter().all(|finding| finding.situation == "most_nodes_are_slow"));
    assert_eq!(*evidence(late(5500).finding("node_slow"), "critical"), EvidenceValue::Flag(true));
    assert!(late(900).is_clear("node_slow"));
    assert!(poll_once(&healthy().hang("m3")).is_clear("node_slow"), "it does not reply at all");
    let mute = |cluster: &Cluster, replies: &mut Vec<Replies>| slow(cluster, replies, "m1", None);
    poll_all_with(&setup(), &[Cluster::healthy(1, 0)], &mute).unknown("node_slow");
}

#[test]
fn disk_that_is_too_slow_for_the_aof_is_reported() {
    let delayed =
        |count: &str| healthy().info("m1", "aof_enabled", "1").info("m1", "aof_delayed_fsync", count);
    let checked = poll_twice(&delayed("7"), &delayed("9"));
    assert_eq!(checked.firing_of(&CODES), ["node_slow"]);
    assert!(checked.finding("node_slow").summary.starts_with("Slow disk of 10.0.0.1:6379"));
    assert_eq!(checked.finding("node_slow").situation, "disk_is_slow");
    assert!(poll_twice(&delayed("9"), &delayed("9")).is_clear("node_slow"), "that was before");
    let rewriting = delayed("9").info("m1", "aof_rewrite_in_progress", "1");
    assert!(poll_twice(&delayed("7"), &rewriting).is_clear("node_slow"), "a rewrite keeps the disk busy");
}

fn with_fragmentation(ratio: &str, bytes: &str) -> Cluster {
    healthy().info("m1", "mem_fragmentation_ratio", ratio).info("m1", "mem_fragmentation_bytes", bytes)
}

#[test]
fn fragmented_memory_is_reported() {
    let outside = with_fragmentation("2.50", "300000000").info("m1", "rss_overhead_bytes", "290000000");
    let checked = poll_once(&outside);
    assert_eq!(checked.firing_of(&CODES), ["fragmentation_high", "fragmentation_elevated"]);
    let finding = checked.finding("fragmentation_high");
    assert_eq!(
        finding.summary,
        "Fragmentation ratio 2.50 on 10.0.0.1:6379, more than 1.50: 300.0 MB lost in addition to 200.0 MB in use, \
         outside the allocator: fail over, then restart it."
    );
    assert_eq!(*evidence(finding, "lost_limit"), EvidenceValue::Bytes(100_000_000));
    let inside = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "280000000");
    let remedy = "between objects: active defragmentation helps";
    assert_eq!(
        *evidence(poll_once(&inside).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );
    let blind = inside.info("m1", "allocator_frag_bytes", "0").info("m1", "allocator_active", "299000000");
    let remedy = "between objects; this build cannot defragment: fail over, then restart it";
    assert_eq!(
        *evidence(poll_once(&blind).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );

    let split = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "300000000");
    let libc = poll_once(&split.clone().info("m1", "mem_allocator", "libc"));
    assert_eq!(*evidence(libc.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));
    let running = poll_once(&split.info("m1", "active_defrag_running", "12"));
    let remedy = "between objects: active defragmentation is reducing it";
    assert_eq!(*evidence(running.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));

    assert_eq!(
        poll_once(&with_fragmentation("1.40", "110000000")).firing_of(&CODES),
        ["fragmentation_elevated"]
    );
    assert_eq!(
        poll_once(&with_fragmentation("4.60", "15000000")).firing_of(&CODES),
        [""; 0],
        "an empty node"
    );
    let large = with_fragmentation("1.60", "150000000").info("m1", "used_memory", "1600000000");
    let large = large.info("m1", "maxmemory", "0");
    assert_eq!(poll_once(&large).firing_of(&CODES), [""; 0], "less than 10 % of the used memory");
    for busy in ["rdb_bgsave_in_progress", "aof_rewrite_in_progress", "slot_migration_fork_in_progress"] {
        assert_eq!(
            poll_once(&with_fragmentation("2.50", "300000000").info("m1", busy, "1")).firing_of(&CODES),
            [""; 0],
            "{busy}"
        );
    }
    let saving = Cluster::healthy(1, 0).info("m1", "rdb_bgsave_in_progress", "1");
    assert!(poll_once(&saving).unknown("fragmentation_high").contains("child process"));
    assert!(poll_once(&saving).unknown("fragmentation_elevated").contains("child process"));
}

#[test]
fn swapped_memory_is_reported() {
    let node = |used: &str, ratio: &str| {
        let cluster = healthy().info("m1", "used_memory", used).info("m1", "maxmemory", "0");
        cluster.info("m1", "mem_fragmentation_ratio", ratio).info("m1", "used_memory_rss", "1400000000")
    };
    let checked = poll_once(&node("2000000000", "0.70"));
    assert_eq!(checked.firing_of(&CODES), ["memory_swapping"]);
    let finding = checked.finding("memory_swapping");
    assert_eq!(*evidence(finding, "ratio"), EvidenceValue::Ratio(0.7));
    assert_eq!(*evidence(finding, "resident"), EvidenceValue::Bytes(1_400_000_000));
    assert_eq!(
        poll_once(&node("900000000", "0.70")).firing_of(&CODES),
        [""; 0],
        "too little memory for a result"
    );
    assert_eq!(poll_once(&node("2000000000", "0.95")).firing_of(&CODES), [""; 0]);
    assert_eq!(poll_once(&node("2000000000", "0.70").info("m1", "loading", "1")).firing_of(&CODES), [""; 0]);
    poll_once(&Cluster::healthy(1, 0).info("m1", "loading", "1")).unknown("memory_swapping");

    // Before Redis 7.0, a backlog of 2 GB is allocated at once, and resident only as far as it was written.
    let with_backlog = |written: &str| {
        let cluster = node("3400000000", "0.41").info("m1", "mem_replication_backlog", "2000000000");
        poll_once(&cluster.info("m1", "repl_backlog_histlen", written))
    };
    assert_eq!(with_backlog("1000").firing_of(&CODES), [""; 0]);
    assert_eq!(with_backlog("2000000000").firing_of(&CODES), ["memory_swapping"]);
}

/// A cluster with m1 as a cache: policy, evicted keys, hits, misses.
fn with_cache(policy: &str, evicted: u64, hits: u64, misses: u64) -> Cluster {
    let cluster = healthy().info("m1", "maxmemory_policy", policy);
    let cluster = cluster.info("m1", "evicted_keys", &evicted.to_string());
    let cluster = cluster.info("m1", "keyspace_hits", &hits.to_string());
    cluster.info("m1", "keyspace_misses", &misses.to_string())
}

#[test]
fn eviction_of_needed_keys_is_reported() {
    let lru = |evicted, hits, misses| with_cache("volatile-lru", evicted, hits, misses);
    let checked = poll_twice(&lru(0, 900, 100), &lru(50, 950, 150));
    assert_eq!(checked.firing_of(&CODES), ["eviction_pressure"]);
    let finding = checked.finding("eviction_pressure");
    assert_eq!(
        finding.summary,
        "10.0 keys/s evicted by 10.0.0.1:6379, at its maxmemory of 1.0 GB: 50.0 % of reads find their key, 90.0 % did \
         before."
    );
    assert_eq!(*evidence(finding, "hit_rate"), EvidenceValue::Ratio(0.5));
    assert!(
        poll_twice(&lru(0, 900, 100), &lru(50, 990, 110)).is_clear("eviction_pressure"),
        "the same hit rate as before"
    );
    assert!(
        poll_twice(&lru(50, 900, 100), &lru(50, 950, 150)).is_clear("eviction_pressure"),
        "no key evicted"
    );

    let allkeys = |hits, misses| {
        poll_twice(&with_cache("allkeys-lru", 0, 900, 100), &with_cache("allkeys-lru", 50, hits, misses))
    };
    assert!(allkeys(990, 110).is_clear("eviction_pressure"), "a cache whose keys have no TTL");
    let allkeys = allkeys(950, 150);
    let finding = allkeys.finding("eviction_pressure");
    assert_eq!(*evidence(finding, "keys_without_ttl"), EvidenceValue::Count(16727 - 1654));
    let first = Cluster::healthy(1, 0).info("m1", "maxmemory_policy", "allkeys-lru");
    assert!(poll_once(&first).unknown("eviction_pressure").contains("earlier poll"));
    assert!(poll_once(&first.info("m1", "maxmemory", "0")).is_clear("eviction_pressure"), "it never evicts");
}

fn with_redirects(moved: u64, ask: u64) -> Cluster {
    let cluster = healthy().info("m1", "errorstat_MOVED", &format!("count={moved}"));
    cluster.info("m1", "errorstat_ASK", &format!("count={ask}"))
}

#[test]
fn many_redirects_are_reported() {
    let checked = poll_twice(&with_redirects(0, 0), &with_redirects(1000, 500));
    assert_eq!(checked.firing_of(&CODES), ["redirect_storm"]);
    let finding = checked.finding("redirect_storm");
    assert_eq!(finding.summary, "300 redirects/s from primary 10.0.0.1:6379, more than 100/s.");
    assert_eq!(*evidence(finding, "moved"), EvidenceValue::PerSecond(200.0));
    assert_eq!(*evidence(finding, "ask"), EvidenceValue::PerSecond(100.0));

    assert!(
        poll_twice(&with_redirects(0, 0), &with_redirects(300, 100)).is_clear("redirect_storm"),
        "a few redirects are normal"
    );
    let changed = [
        with_redirects(0, 0),
        with_redirects(0, 0).assign("m2", 0..=99),
        with_redirects(9000, 0).assign("m2", 0..=99),
    ];
    assert!(
        poll_all(&changed).is_clear("redirect_storm"),
        "slots have just moved, so clients are redirected"
    );
    let open = |moved, ask| with_redirects(moved, ask).open_slot(5, "m1", "m2").key_count("m1", 5, 10);
    let asking = poll_twice(&open(0, 0), &open(0, 9000));
    assert!(asking.is_clear("redirect_storm"), "an open slot causes ASK redirects");
    assert!(poll_once(&with_redirects(9000, 0)).unknown("redirect_storm").contains("long enough"));
}

#[test]
fn failed_persistence_is_reported() {
    let failed = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let checked = poll_once(&failed);
    assert_eq!(checked.firing_of(&CODES), ["persistence_failing"]);
    let finding = checked.finding("persistence_failing");
    assert_eq!(
        finding.summary,
        "Persistence failing on 10.0.0.1:6379: the last RDB save failed, so it refuses writes (MISCONF)."
    );
    assert_eq!(*evidence(finding, "failed"), EvidenceValue::List(vec![EvidenceValue::from("RDB save")]));
    let tolerant = poll_once(&failed.setting("m1", "stop-writes-on-bgsave-error", "no"));
    assert_eq!(
        *evidence(tolerant.finding("persistence_failing"), "refuses_writes"),
        EvidenceValue::Flag(false)
    );
    let replica = poll_once(&healthy().info("r1", "rdb_last_bgsave_status", "err"));
    assert_eq!(
        *evidence(replica.finding("persistence_failing"), "refuses_writes"),
        EvidenceValue::Flag(false)
    );

    let aof = healthy().info("m1", "aof_last_write_status", "err");
    assert!(poll_once(&aof).is_clear("persistence_failing"), "the AOF is off");
    let checked =
        poll_once(&aof.info("m1", "aof_enabled", "1").info("m1", "aof_last_bgrewrite_status", "err"));
    let finding = checked.finding("persistence_failing");
    assert!(finding.summary.starts_with(
        "Persistence failing on 10.0.0.1:6379: the last AOF write and the last AOF rewrite failed"
    ));
    let saving = poll_once(&healthy().info("m1", "rdb_bgsave_in_progress", "1"));
    assert!(saving.is_clear("persistence_failing"), "a save is in progress");
    let cut = |_: &Cluster, replies: &mut Vec<Replies>| {
        let info =
            replies[0].command_replies.iter_mut().find(|answer| answer.command == CommandId::Info).unwrap();
        let Reply::Bulk(text) = &*info.reply else { panic!("INFO is text") };
        let text =
            String::from_utf8(text.clone()).unwrap().replace("rdb_last_", "x_").replace("aof_last_", "x_");
        info.reply = Arc::new(Reply::Bulk(text.into_bytes()));
    };
    poll_all_with(&setup(), &[Cluster::healthy(1, 0)], &cut).unknown("persistence_failing");
}

#[test]
fn clients_near_maxclients_are_reported() {
    let crowded = healthy().info("m1", "connected_clients", "7990");
    let checked = poll_once(&crowded);
    assert_eq!(checked.firing_of(&CODES), ["clients_near_limit"]);
    let finding = checked.finding("clients_near_limit");
    assert_eq!(
        finding.summary,
        "8001 of 10000 connections of 10.0.0.1:6379 are in use (80 %), more than 80 %."
    );
    assert_eq!(
        *evidence(finding, "connections"),
        EvidenceValue::Count(8001),
        "clients, one replica, ten bus links"
    );
    let rejecting = healthy().info("m1", "rejected_connections", "10");
    let checked = poll_twice(&healthy(), &rejecting);
    assert_eq!(checked.firing_of(&CODES), ["clients_near_limit"]);
    assert_eq!(*evidence(checked.finding("clients_near_limit"), "rejected"), EvidenceValue::PerSecond(2.0));

    assert!(
        poll_twice(&rejecting, &rejecting).is_clear("clients_near_limit"),
        "rejected before the previous poll"
    );
    let busy = healthy().info("m1", "connected_clients", "7989");
    assert!(poll_twice(&busy, &busy).is_clear("clients_near_limit"));
    assert!(poll_once(&healthy()).unknown("clients_near_limit").contains("earlier poll"));
    let full = QueryError::Rejected("ERR max number of clients reached".to_owned());
    let rejected = poll_once(&healthy().silent("m2", full));
    assert!(rejected.finding("clients_near_limit").summary.contains("All connections of 10.0.0.2:6379"));
}
