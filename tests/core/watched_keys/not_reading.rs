//! Consumer groups that need attention, such as one whose worker has died, as the page shows them.

use std::sync::Arc;

use rce_cluster::model::watched_keys::{ConsumerGroup, KeyContents, StreamGroups, WatchedKey};
use rce_output::status::{ClusterStatus, render_cluster_page};

use super::simulated_keys::{Key, SimulatedKeys};
use common::html_page::Page;
use common::scenario::analyze;
use common::simulated_cluster::Cluster;

/// Polls in five minutes.
const POLLS: i64 = 60;

/// A lag that the server does not know.
const UNKNOWN: i64 = -1;

/// Polls a stream up to the poll `last`. `stream_at` returns its state in a poll.
fn poll_stream(last: i64, stream_at: fn(i64) -> Key) -> Vec<WatchedKey> {
    let mut cluster = SimulatedKeys::new(vec![("orders".to_owned(), Key::Missing)]);
    let mut keys = Vec::new();
    for poll in 0..=last {
        cluster.keys.insert("orders".to_owned(), stream_at(poll));
        keys = cluster.poll();
    }
    keys
}

/// The red lines about groups on the page.
fn list_red_lines(keys: Vec<WatchedKey>) -> Vec<String> {
    let mut result = analyze(&Cluster::healthy(3, 1)).0;
    Arc::make_mut(&mut result.view).watched_keys = keys;

    let now = result.view.polled_at.into();
    let status = ClusterStatus { name: "c", labels: &result.labels, result: Some(&result), now };
    let page = Page::read(&render_cluster_page(&status));
    page.class("bad").map(|line| line.text.clone()).filter(|text| text.contains("group")).collect()
}

#[test]
fn group_needs_attention_after_five_minutes_with_unread_entries_and_no_read() {
    let producer_goes_on = |poll| Key::Group { length: 500 + poll, read: 500, lag: poll, delivered: 0 };
    let producer_has_stopped = |_| Key::Group { length: 540, read: 500, lag: 40, delivered: 0 };
    let lag_is_unknown = |poll| Key::Group { length: 500 + poll, read: UNKNOWN, lag: UNKNOWN, delivered: 0 };

    assert_eq!(list_red_lines(poll_stream(POLLS, producer_goes_on)), [""; 0]);
    assert_eq!(
        list_red_lines(poll_stream(POLLS + 1, producer_goes_on)),
        ["group workers: has read nothing for 5 min (61 unread)"]
    );
    assert_eq!(
        list_red_lines(poll_stream(POLLS, producer_has_stopped)),
        ["group workers: has read nothing for 5 min (40 unread)"]
    );
    assert_eq!(
        list_red_lines(poll_stream(POLLS + 1, lag_is_unknown)),
        ["group workers: has read nothing for 5 min (lag unknown)"]
    );
}

#[test]
fn idle_group_and_slow_group_need_no_attention() {
    type StreamAt = fn(i64) -> Key;
    let cases: [(&str, StreamAt); 5] = [
        ("idle", |_| Key::Group { length: 500, read: 500, lag: 0, delivered: 0 }),
        ("idle with an unknown lag", |_| Key::Group {
            length: 500,
            read: UNKNOWN,
            lag: UNKNOWN,
            delivered: 0,
        }),
        ("first entry after a long pause", |poll| {
            let lag = poll / (2 * POLLS);
            Key::Group { length: 500 + lag, read: 500, lag, delivered: 0 }
        }),
        ("one read in four minutes", |poll| {
            let reads = poll / 48;
            Key::Group { length: 500 + poll, read: 500 + reads, lag: poll - reads, delivered: reads as u64 }
        }),
        ("reads again", |poll| {
            let reads = poll / (2 * POLLS);
            Key::Group { length: 540, read: 500 + reads, lag: 40 - reads, delivered: reads as u64 }
        }),
    ];

    for (what, stream_at) in cases {
        assert_eq!(list_red_lines(poll_stream(2 * POLLS, stream_at)), [""; 0], "{what}");
    }
}

#[test]
fn each_red_line_names_its_reason() {
    let mut keys = poll_stream(0, |_| Key::Stream(1));
    let polled_at = analyze(&Cluster::healthy(3, 1)).0.view.polled_at;
    let group =
        |name: &str, lag| ConsumerGroup { name: name.into(), lag: Some(lag), ..ConsumerGroup::default() };
    let exported = vec![
        ConsumerGroup { consumers: Some(0), ..group("a", 6) },
        ConsumerGroup { oldest_pending_age: Some(900.0), ..group("b", 5) },
        ConsumerGroup { is_at_oldest_entry: true, ..group("c", 4) },
        ConsumerGroup { removed_at: Some(polled_at), ..group("d", 3) },
        ConsumerGroup { not_reading_seconds: Some(600.0), is_at_oldest_entry: true, ..group("e", 2) },
        ConsumerGroup { consumers: Some(0), ..group("f", 1) },
        group("g", 0),
    ];
    let groups = StreamGroups::Listed { count: exported.len(), exported };
    keys[0].contents = KeyContents::Stream { length: Some(9), groups };

    assert_eq!(
        list_red_lines(keys),
        [
            "group a: has no consumer (6 unread, 0 consumers)",
            "group b: has not acknowledged an old entry (5 unread, the oldest added 15 min ago)",
            "group c: is behind by the whole stream (4 unread)",
            "group d: has lost entries (3 unread)",
            "group e: has read nothing for 10 min, and is behind by the whole stream (2 unread)",
            "and 2 more groups, such as one that has no consumer",
        ]
    );
}
