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
    // The stream is at its MAXLEN, so its length shows no new entry.
    let lag_is_unknown = |_| Key::Group { length: 500, read: UNKNOWN, lag: UNKNOWN, delivered: 0 };

    assert_eq!(list_red_lines(poll_stream(POLLS, producer_goes_on)), [""; 0]);
    assert_eq!(
        list_red_lines(poll_stream(POLLS + 1, producer_goes_on)),
        ["group workers: has read and acknowledged nothing for 5 min (61 unread)"]
    );
    assert_eq!(
        list_red_lines(poll_stream(POLLS, producer_has_stopped)),
        ["group workers: has read and acknowledged nothing for 5 min (40 unread)"]
    );
    assert_eq!(
        list_red_lines(poll_stream(POLLS, lag_is_unknown)),
        ["group workers: has read and acknowledged nothing for 5 min (lag unknown)"]
    );
}

#[test]
fn idle_group_and_slow_group_need_no_attention() {
    type StreamAt = fn(i64) -> Key;
    let cases: [(&str, StreamAt); 5] = [
        ("idle", |_| Key::Group { length: 500, read: 500, lag: 0, delivered: 0 }),
        ("reads and trims every 30 s", |poll| {
            let reads = poll / 6;
            Key::Group {
                length: 40 * (poll % 6),
                read: 240 * reads,
                lag: 40 * (poll % 6),
                delivered: reads as u64,
            }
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
fn worker_that_died_before_the_exporter_started_shows_after_a_minute() {
    // The servers' clock is an hour past the last delivered entry.
    let poll_late = |last: i64, stream_at: fn(i64) -> Key| {
        let mut cluster = SimulatedKeys::new(vec![("orders".to_owned(), Key::Missing)]);
        for _ in 0..720 {
            cluster.poll();
        }
        let polls = (0..=last).map(|poll| {
            cluster.keys.insert("orders".to_owned(), stream_at(poll));
            cluster.poll()
        });
        list_red_lines(Vec::from_iter(polls).pop().unwrap())
    };
    let dead = |_| Key::Group { length: 540, read: 500, lag: 40, delivered: 0 };
    let works_through_old_entries = |poll| Key::Group {
        length: 540,
        read: 500 + poll / 9,
        lag: 40 - poll / 9,
        delivered: poll as u64 / 9,
    };

    assert_eq!(poll_late(11, dead), [""; 0]);
    assert_eq!(
        poll_late(12, dead),
        ["group workers: has read and acknowledged nothing for 61 min (40 unread)"]
    );
    assert_eq!(poll_late(30, works_through_old_entries), [""; 0]);
}

#[test]
fn each_red_line_names_its_reason() {
    let mut keys = poll_stream(0, |_| Key::Stream(1));
    let polled_at = analyze(&Cluster::healthy(3, 1)).0.view.polled_at;
    let group =
        |name: &str, lag| ConsumerGroup { name: name.into(), lag: Some(lag), ..ConsumerGroup::default() };
    let exported = vec![
        ConsumerGroup { removed_at: Some(polled_at), ..group("loses", 3) },
        ConsumerGroup { stalled_seconds: 900.0, pending: Some(1), ..group("hangs", 0) },
        ConsumerGroup { stalled_seconds: 400.0, pending: Some(1), ..group("long job", 0) },
        ConsumerGroup { oldest_pending_age: Some(900.0), is_at_oldest_entry: true, ..group("catches up", 9) },
    ];
    let groups = StreamGroups::Listed { count: exported.len(), exported };
    keys[0].contents = KeyContents::Stream { length: Some(9), groups };

    assert_eq!(
        list_red_lines(keys),
        [
            "group loses: has lost entries (3 unread)",
            "group hangs: has read and acknowledged nothing for 15 min (0 unread, 1 pending)",
        ]
    );
}
