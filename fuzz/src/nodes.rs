//! Checks for the replies of a single node.

use std::sync::Arc;

use rce_cluster::commands::Replies;
use rce_cluster::model::info::Info;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::{self, ParseCache};

use super::Outcome;
use super::polls::{Poll, judged, node, sound};

/// Separates the replies to two polls in an input. Text replies never contain this byte.
pub const NEXT: u8 = 0;

const INFO: &str = "# Server\r\nredis_version:7.2.6\r\nrun_id:5c6ccd6fe24e7bbc98caf2f7265effcf0e1b1ad7\r\n";
const CLUSTER_INFO: &str = "cluster_state:ok\r\ncluster_known_nodes:1\r\ncluster_size:1\r\n\
    cluster_current_epoch:1\r\ncluster_my_epoch:1\r\n";
const CLUSTER_NODES: &str =
    "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-16383\n";

/// Parses the input as `INFO` replies of two polls, and as `CLUSTER INFO` replies.
pub fn info(bytes: &[u8]) -> Outcome {
    let texts = two(bytes).map(|text| Reply::Bulk(text.to_vec()));
    let as_info = |text: &Reply| with(&["info", "info_commandstats", "info_latencystats"], text);
    let as_cluster_info = |text: &Reply| with(&["cluster_info"], text);

    let mut outcome = Outcome::Refused;
    for replies in [texts.each_ref().map(as_info), texts.each_ref().map(as_cluster_info)] {
        let snapshot = read_twice(&replies);

        if let Ok(info) = &snapshot.info {
            check_lookups(info);
        }
        if let Ok(cluster_info) = &snapshot.cluster_info {
            check_lookups(&cluster_info.lines);
        }
        if snapshot.query_result.is_ok() {
            outcome = Outcome::Accepted;
        }

        sound(&judged(&replies.map(Poll::of)));
    }
    outcome
}

/// Parses the input as `CLUSTER NODES` replies of two polls.
pub fn cluster_nodes(bytes: &[u8]) -> Outcome {
    let replies = two(bytes).map(|text| with(&["cluster_nodes"], &Reply::Bulk(text.to_vec())));
    let snapshot = read_twice(&replies);

    assert!(snapshot.info.is_ok(), "the healthy INFO is refused");
    assert!(snapshot.cluster_info.is_ok(), "the healthy CLUSTER INFO is refused");
    if let Ok(view) = &snapshot.cluster_nodes {
        assert!(view.own_row().is_some(), "no row with `myself`");
        let rows = &view.table.rows;
        assert!(rows.windows(2).all(|pair| pair[0].id < pair[1].id), "rows are not sorted");
        for slot in rows.iter().flat_map(|row| row.slots.iter().max()) {
            assert!(slot < 16384, "slot {slot}");
        }
    }

    sound(&judged(&replies.map(Poll::of)));
    Outcome::of(&snapshot.query_result)
}

/// Parses the input as all other replies: one RESP map from command names to replies.
pub fn arrays(bytes: &[u8]) -> Outcome {
    let Some(map) = Reply::from_resp(bytes) else { return Outcome::Refused };

    let mut printed = Vec::new();
    map.write_resp(&mut printed);
    assert_eq!(Reply::from_resp(&printed).as_ref(), Some(&map), "changed by printing and parsing");

    let replies =
        node(ADDRESS, map.pairs().chain(required_replies().iter().map(|(command, text)| (*command, text))));
    let snapshot = read_twice(&[replies.clone(), replies.clone()]);

    for (slot, _) in &snapshot.slot_key_counts {
        assert!(*slot < 16384, "slot {slot}");
    }

    sound(&judged(&[Poll::of(replies.clone()), Poll::of(replies)]));
    Outcome::of(&snapshot.query_result)
}

const ADDRESS: &str = "127.0.0.1:7001";

/// Splits an input into the replies of two polls. Without a separator, both polls get the same reply.
fn two(bytes: &[u8]) -> [&[u8]; 2] {
    let mut parts = bytes.splitn(2, |byte| *byte == NEXT);
    let first = parts.next().unwrap_or_default();
    [first, parts.next().unwrap_or(first)]
}

/// The required replies, as a healthy node gives them.
fn required_replies() -> [(&'static str, Reply); 3] {
    let texts = [("info", INFO), ("cluster_info", CLUSTER_INFO), ("cluster_nodes", CLUSTER_NODES)];
    texts.map(|(command, text)| (command, Reply::Bulk(text.into())))
}

/// The replies of a healthy node, with `reply` to these commands.
fn with(probes: &[&str], reply: &Reply) -> Replies {
    let replies = probes.iter().map(|command| (*command, reply));
    node(ADDRESS, replies.chain(required_replies().iter().map(|(command, text)| (*command, text))))
}

/// Parses both polls and returns the second snapshot. The cached tables of the first must not change the result.
fn read_twice(replies: &[Replies; 2]) -> NodeSnapshot {
    let mut tables = ParseCache::default();
    // The cache keeps only what a snapshot still uses.
    let _first = parse::parse_replies(&replies[0], &mut tables);
    tables.remove_unused();
    let known = parse::parse_replies(&replies[1], &mut tables);
    tables.remove_unused();
    let fresh = parse::parse_replies(&replies[1], &mut ParseCache::default());

    assert_eq!(format!("{known:?}"), format!("{fresh:?}"), "cached tables change the result");
    check_same_lines(&known.info, &fresh.info);
    if let (Ok(known), Ok(fresh)) = (&known.cluster_info, &fresh.cluster_info) {
        assert_eq!(known, fresh);
    }

    let required = fresh.info.is_ok() && fresh.cluster_info.is_ok() && fresh.cluster_nodes.is_ok();
    assert_eq!(fresh.query_result.is_ok(), required, "{:?}", fresh.query_result);
    fresh
}

fn check_same_lines<E>(known: &Result<Arc<Info>, E>, fresh: &Result<Arc<Info>, E>) {
    if let (Ok(known), Ok(fresh)) = (known, fresh) {
        assert!(known.iter().eq(fresh.iter()), "wrong INFO layout");
    }
}

/// Checks that every key can be looked up, and that the first value counts if a key is repeated.
fn check_lookups(info: &Info) {
    let mut seen = std::collections::BTreeMap::new();
    for (key, value) in info.iter() {
        let first = *seen.entry(key).or_insert(value);
        assert_eq!(info.text(key), Some(first), "{key:?}");
    }
}
