//! The count of slow commands is exact or absent.

use rce_cluster::commands::CommandId;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::parse_slow_log;

use crate::checks::timeline::Timeline;
use common::simulated_cluster::Cluster;

/// Polls a node whose slow log has these ids, oldest first. Reads the log if it is outdated, and returns the count after that.
fn count(timeline: &mut Timeline, cluster: &Cluster, ids: impl IntoIterator<Item = i64>) -> Option<u64> {
    let ids = Vec::from_iter(ids);
    let poll = |timeline: &mut Timeline| {
        let mut replies = timeline.advance(cluster).replies();
        let length = replies[0].command_replies.iter_mut().find(|it| it.command == CommandId::SlowlogLen);
        length.unwrap().reply = Reply::Int(ids.len() as i64).into();
        timeline.analyzer.analyze_without_replays(&replies).history.loads[0].clone()
    };

    let before = poll(timeline);
    if before.is_slow_log_outdated {
        let entry =
            |id: &i64| Reply::Array(vec![Reply::Int(*id), Reply::Int(1), Reply::Int(20_000), Reply::Nil]);
        let reply = Reply::Array(ids.iter().rev().take(32).map(entry).collect());
        let entries = parse_slow_log(&reply, None).unwrap();
        timeline.analyzer.history.add_slow_log(cluster.id("m1"), Ok(entries.into()));
    }

    poll(timeline).slow_commands
}

fn after_resets(command: &str, calls: u32) -> Cluster {
    let cluster = Cluster::healthy(1, 0).info("m1", "cmdstat_cluster|info", "calls=1,usec=1");
    cluster.info("m1", &format!("cmdstat_{command}|reset"), &format!("calls={calls},usec=1"))
}

#[test]
fn resets_neither_add_nor_hide_commands() {
    for command in ["slowlog", "commandlog"] {
        let mut timeline = Timeline::new();
        for (resets, ids, expected) in [
            (1, 0..0, Some(0)),
            (1, 500..503, Some(3)),
            (2, 503..506, Some(6)),
            (3, 0..0, None),
            (3, 510..511, Some(11)),
        ] {
            assert_eq!(count(&mut timeline, &after_resets(command, resets), ids), expected, "{command}");
        }
    }
}

#[test]
fn log_that_overflows_before_its_first_reading_is_counted_from_its_next_entry() {
    let mut timeline = Timeline::new();
    assert_eq!(count(&mut timeline, &after_resets("slowlog", 1), []), Some(0));
    assert_eq!(count(&mut timeline, &after_resets("slowlog", 1), 500..628), None);
    assert_eq!(count(&mut timeline, &after_resets("slowlog", 2), 628..630), Some(2));
}

#[test]
fn ids_of_several_threads_give_no_count() {
    let unnamed = Cluster::healthy(1, 0);
    let dragonfly = unnamed.clone().info("m1", "dragonfly_version", "df-v1.30.0");

    assert_eq!(count(&mut Timeline::new(), &unnamed, [3, 4]), Some(0));
    assert_eq!(count(&mut Timeline::new(), &unnamed, [3, 11]), None);
    assert_eq!(count(&mut Timeline::new(), &dragonfly, [3, 4]), None);
}
