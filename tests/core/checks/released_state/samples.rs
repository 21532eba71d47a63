//! Histories that together fill every tracker, and have every kind of event.

use std::collections::BTreeMap;
use std::sync::Arc;

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::SeedAddress;
use rce_cluster::model::node_snapshot::KeyCount;

use super::{LAST_MINUTE, cluster_at, poll_minute, seeds};
use crate::checks::incidents::storage::watch_two_incidents;
use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::simulated_cluster::{Cluster, Link, Server};

/// The content of the state file of each history, by name.
pub(super) fn save_samples() -> BTreeMap<&'static str, Vec<u8>> {
    let timelines = [
        ("incidents", watch_incidents()),
        ("incident_records", watch_two_incidents()),
        ("flush_and_stall", watch_flush_and_stall()),
        ("membership", watch_membership()),
        ("keys_and_migration", watch_keys_and_migration()),
        ("failing_requests", watch_failing_requests()),
        ("volatile_cache", watch_volatile_cache()),
    ];

    let save = |timeline: Timeline| timeline.analyzer.history.to_state(&seeds()).unwrap().to_bytes().unwrap();
    timelines.into_iter().map(|(name, timeline)| (name, save(timeline))).collect()
}

/// Failovers, lost keys, full syncs, outages and a forecast.
pub(super) fn watch_incidents() -> Timeline {
    let mut timeline = Timeline::new();
    timeline.analyzer.others = vec![("other".into(), Arc::new([cluster_at(0).renamed(1).id("m1")].into()))];

    for minute in 0..=LAST_MINUTE {
        poll_minute(&mut timeline, minute);
    }
    timeline
}

/// A primary that evicts only its keys with a TTL.
fn watch_volatile_cache() -> Timeline {
    let cluster = Cluster::healthy(3, 1).info("m1", "maxmemory", "1000000000");
    let mut timeline = Timeline::new();
    timeline.poll(&cluster.info("m1", "maxmemory_policy", "volatile-lru"), 1);
    timeline
}

/// Three shards after so many polls, in each of which every node has served 500 requests.
fn serve(polls: u64) -> Cluster {
    let mut cluster = Cluster::healthy(3, 1).server(Server::Valkey9);
    for name in cluster.names() {
        let calls = format!("calls={},usec={},failed_calls=0", polls * 500, polls * 5000);
        cluster = cluster
            .info(&name, "total_commands_processed", &(polls * 500).to_string())
            .info(&name, "cmdstat_get", &calls)
            .info(&name, "used_cpu_user_main_thread", &(polls as f64 * 0.4).to_string())
            .info(&name, "eventloop_duration_sum", &(polls * 400_000).to_string());
    }
    cluster
}

/// A flush, a rewritten AOF, a stall, a changed setting, a failed handover and the name of a pod.
fn watch_flush_and_stall() -> Timeline {
    let mut timeline = Timeline::new();
    let host_names = vec!["redis-0.redis.shop.svc.cluster.local".into()];
    timeline.analyzer.history.add_host_names(serve(0).id("m1"), host_names);

    for poll in 0..9 {
        let mut cluster = serve(poll).setting("m3", "repl-timeout", if poll < 5 { "60" } else { "90" });
        if poll >= 4 {
            cluster = cluster.cluster_info("m3", "cluster_stats_messages_mfstart_received", "1");
            cluster = cluster.info("m3", "aof_base_size", "100").info("m3", "aof_current_size", "200");
            cluster = cluster.info("m3", "aof_rewrite_in_progress", "1");
        }
        if poll >= 5 {
            cluster = cluster.info("m2", "cmdstat_keys", "calls=1,usec=4000000,failed_calls=0");
            cluster = cluster.info("m2", "used_cpu_user_main_thread", &(poll as f64 * 0.4 + 4.0).to_string());
            cluster = cluster.info("m2", "eventloop_duration_sum", &(poll * 400_000 + 4_000_000).to_string());
        }
        if poll >= 6 {
            for name in ["m1", "r1"] {
                cluster = with_keys(cluster, &[name], 0);
                cluster = cluster.info(name, "cmdstat_flushall", "calls=1,usec=70,failed_calls=0");
            }
        }

        timeline.poll(&cluster, 1);
    }
    timeline
}

/// Another cluster behind the seed, in which nodes then join, move, change their roles and leave.
fn watch_membership() -> Timeline {
    let mut timeline = Timeline::new();
    let cluster = Cluster::healthy(3, 1);
    let mut other = cluster.clone();
    for (host, name) in cluster.names().iter().enumerate() {
        let id = cluster.clone().renamed(7).id(name);
        other = other.with_id(name, id).at(name, &Address::new(&format!("10.0.1.{host}"), 6379));
    }

    for (state, was_member) in [(&other, false), (&other, true), (&cluster, false)] {
        let target = Target::Tcp(state.address("m1"));
        timeline.analyzer.seeds = Some(vec![SeedAddress { target, was_member }]);
        timeline.poll(state, 1);
    }

    timeline.analyzer.seeds = None;
    let joined = cluster.clone().join_replica("x", "m1");
    let moved = joined.clone().at("r2", &Address::new("10.0.0.99", 6379));
    let promoted = moved.clone().promote("r3");
    let left = on_all(promoted.clone(), |it, name| it.forget(name, "x")).kill("x");

    for state in [cluster, joined, moved, promoted, left] {
        timeline.poll(&state, 3);
    }
    timeline
}

/// Orphaned keys, keys with a TTL, a slot that is being migrated, a full sync, and a promoted replica without keys.
fn watch_keys_and_migration() -> Timeline {
    let mut timeline = Timeline::new();
    for poll in 0..8 {
        let mut cluster = serve(poll).info("m2", "db0", "keys=5000,expires=1000,avg_ttl=600000");
        cluster = cluster.open_slot(6000, "m2", "m1").key_count("m2", 6000, 1000 - 100 * poll);
        let calls = format!("calls={poll},usec={},rejected_calls=0,failed_calls={poll}", poll * 200);
        cluster = cluster.info("m2", "cmdstat_migrate", &calls);
        cluster = cluster.info("m2", "errorstat_IOERR", &format!("count={poll}"));

        if (2..5).contains(&poll) {
            cluster = restarted(cluster, "r1", 0).link("r1", Link::Syncing);
        }
        if poll >= 5 {
            cluster = with_keys(failed(cluster, "m3").promote("r3"), &["r3"], 0);
        }

        let mut replies = timeline.advance(&cluster).replies();
        let slots = cluster.seen("m2", "m2").slots.clone();
        replies[1].full_key_count =
            Ok(KeyCount { total_keys: 5000, slots, keys_by_slot: vec![(7000, 4000), (1, 1000)] });
        timeline.analyzer.replies(&replies);
    }
    timeline
}

/// Errors that were always there, errors that begin, requests that stop, and a failover under load.
fn watch_failing_requests() -> Timeline {
    let mut timeline = Timeline::new();
    for poll in 0..100_u64 {
        let mut cluster = serve(poll).info("m1", "errorstat_WRONGTYPE", &format!("count={}", poll * 20));
        let calls = format!("calls={},usec={},failed_calls={}", poll * 500, poll * 5000, poll * 20);
        cluster = cluster.info("m1", "cmdstat_get", &calls);
        cluster = cluster.info("m2", "errorstat_OOM", &format!("count={}", poll.saturating_sub(90) * 400));

        if poll >= 98 {
            cluster = failed(cluster, "m1").promote("r1");
        }
        if poll > 80 {
            cluster = cluster.info("m3", "total_commands_processed", "40000");
            cluster = cluster.info("m3", "cmdstat_get", "calls=40000,usec=400000,failed_calls=0");
        }

        timeline.poll(&cluster, 1);
    }
    timeline
}
