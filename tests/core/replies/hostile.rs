//! Whatever text a node reports about itself, the exposition stays valid and of bounded size.

use common::analyzed_replies::{analyze_replies, exposition, samples};
use common::hostile::{bytes, put, replies_with, strange_texts};
use common::simulated_cluster::Cluster;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::errors::MAX_TABLE_ROWS;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::{ParseCache, parse_replies};

/// Longest label value.
const LONGEST: usize = 261;

#[test]
fn no_text_breaks_the_exposition() {
    let calm = Cluster::healthy(2, 1).replies();
    let calm = samples(&analyze_replies(&calm, AddressTranslator::default(), 2)).series();

    for text in strange_texts() {
        for prefer_hostnames in [false, true] {
            let naming = AddressTranslator { prefer_hostnames, ..AddressTranslator::default() };
            let result = analyze_replies(&replies_with(&text), naming, 2);
            let samples = samples(&result);

            let shown = String::from_utf8_lossy(&text[..text.len().min(40)]).into_owned();
            assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0, "{shown}");
            assert_eq!(samples.sum("rediscluster_node_up", &[]), 4.0, "{shown}");
            assert!(samples.series() < calm + 4 * 40, "{shown}: {} series", samples.series());

            for name in ["node_info", "node_latency_event_max_seconds", "node_command_calls_total", "node_up"]
            {
                for (labels, _) in samples.all(&format!("rediscluster_{name}"), &[]) {
                    assert!(labels.values().all(|value| value.len() <= LONGEST), "{name}: {labels:?}");
                }
            }
        }
    }
}

#[test]
fn a_text_comes_back_as_it_was_said() {
    let zone = "a \"b\" \\c\\ {d} ü";
    let replies = Cluster::healthy(1, 0).info("m1", "availability_zone", zone).replies();

    let samples = samples(&analyze_replies(&replies, AddressTranslator::default(), 1));
    assert_eq!(samples.label("rediscluster_node_info", &[], "availability_zone"), zone);
}

#[test]
fn a_node_that_names_without_end_is_cut_off() {
    let most = 2048;
    let mut replies = Cluster::healthy(1, 0).replies();
    let mut cluster = bytes(&replies[0], CommandId::ClusterInfo);
    let mut commands = Vec::new();
    let mut events = Vec::new();

    for number in 0..60_000 {
        cluster.extend(format!("cluster_stats_messages_t{number}_sent:1\r\n").into_bytes());
        commands.extend(format!("cmdstat_c{number}:calls=1,usec=1\r\n").into_bytes());
        let name = Reply::Bulk(format!("e{number}").into_bytes());
        events.push(Reply::Array(vec![name, Reply::Int(1), Reply::Int(1), Reply::Int(1)]));
    }

    put(&mut replies[0], CommandId::ClusterInfo, Reply::Bulk(cluster));
    put(&mut replies[0], CommandId::CommandStats, Reply::Bulk(commands));
    put(&mut replies[0], CommandId::LatencyLatest, Reply::Array(events));

    let result = analyze_replies(&replies, AddressTranslator::default(), 1);
    let samples = samples(&result);

    for name in ["node_bus_messages_sent_total", "node_command_calls_total", "node_latency_event_max_seconds"]
    {
        assert_eq!(samples.all(&format!("rediscluster_{name}"), &[]).count(), most, "{name}");
    }
    assert!(exposition(&result).len() < 2 << 20);
}

/// The replies of a healthy cluster of six nodes, of which the first lists dead nodes until its table has this many rows.
fn fill_first_table(rows: usize) -> Vec<Replies> {
    let mut replies = Cluster::healthy(3, 1).replies();
    let mut commands = replies[0].command_replies.iter_mut();
    let table = commands.find(|found| found.command == CommandId::ClusterNodes).unwrap();

    let mut text = table.reply.text().unwrap().to_owned();
    text.extend((6..rows).map(|id| format!("{id:040x} :0@0 master,fail,noaddr - 1 1 0 disconnected\n")));
    table.reply = Reply::Bulk(text.into()).into();
    replies
}

#[test]
fn node_table_at_the_limit_is_read() {
    let replies = fill_first_table(MAX_TABLE_ROWS);

    let snapshot = parse_replies(&replies[0], &mut ParseCache::default());

    assert_eq!(snapshot.cluster_nodes.unwrap().table.rows.len(), MAX_TABLE_ROWS);
}

#[test]
fn node_table_above_the_limit_adds_no_members_and_its_node_has_the_reason() {
    let replies = fill_first_table(MAX_TABLE_ROWS + 1);

    let view = &analyze_replies(&replies, AddressTranslator::default(), 2).view;

    assert_eq!(view.members.len(), 6);
    assert_eq!(view.count_reachable(), 5);
    let error = view.members.iter().find_map(|member| member.query_error()).unwrap();
    assert_eq!(error.kind(), "too_large");
    assert_eq!(error.to_string(), "CLUSTER NODES lists 4001 nodes, and the limit is 4000");
}
