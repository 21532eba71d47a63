//! What follows from the lags of a consumer group in several polls, by the way in which each server counts.

use rce_cluster::model::watched_keys::{ConsumerGroup, StreamGroups, WatchedKey};

use super::simulated_keys::{Key, SimulatedKeys};
use common::simulated_cluster::{Cluster, Server};

const NAME: &str = "orders";

fn watch(cluster: &Cluster) -> SimulatedKeys {
    SimulatedKeys::on_cluster(cluster, vec![(NAME.to_owned(), Key::Missing)])
}

fn watch_on(server: Server) -> SimulatedKeys {
    watch(&Cluster::healthy(3, 1).server(server))
}

fn watch_on_redis_7_0() -> SimulatedKeys {
    watch(&Cluster::healthy(3, 1).server(Server::Redis72).info("m1", "redis_version", "7.0.15"))
}

fn poll_key(cluster: &mut SimulatedKeys, key: Key) -> WatchedKey {
    cluster.keys.insert(NAME.to_owned(), key);
    cluster.poll().remove(0)
}

fn poll_group(cluster: &mut SimulatedKeys, key: Key) -> ConsumerGroup {
    match poll_key(cluster, key).groups() {
        Some(StreamGroups::Listed { exported, .. }) => exported[0].clone(),
        other => panic!("{other:?}"),
    }
}

/// Polls a stream of 1000 entries. Returns the exported lag, and the entries that were removed unread.
fn poll_counts(cluster: &mut SimulatedKeys, read: i64, lag: i64, delivered: u64) -> (u64, u64) {
    let group = poll_group(cluster, Key::Group { length: 1000, read, lag, delivered });
    (group.lag.unwrap(), group.removed_unread.unwrap())
}

#[test]
fn removed_entries_count_once_on_a_server_that_corrects_the_lag() {
    let mut cluster = watch_on(Server::Valkey9);

    assert_eq!(poll_counts(&mut cluster, 50, 0, 0), (0, 0));
    assert_eq!(poll_counts(&mut cluster, 50, 1100, 0), (1000, 100));
    assert_eq!(poll_counts(&mut cluster, 50, 1300, 0), (1000, 300));
    assert_eq!(poll_counts(&mut cluster, 360, 990, 6), (990, 300));

    cluster.reload();
    assert_eq!(poll_counts(&mut cluster, 360, 1040, 6), (1000, 340));
}

#[test]
fn removed_entries_leave_the_lag_on_a_server_that_keeps_them_in_it() {
    let mut cluster = watch_on_redis_7_0();

    assert_eq!(poll_counts(&mut cluster, 50, 4000, 0), (1000, 3000));
    assert_eq!(poll_counts(&mut cluster, 450, 3600, 0), (600, 3000));
    assert_eq!(poll_counts(&mut cluster, 1050, 3000, 1), (0, 3000));
}

fn poll_lag(cluster: &mut SimulatedKeys, read: i64, lag: i64) -> Option<u64> {
    poll_group(cluster, Key::Group { length: 1000, read, lag, delivered: 0 }).lag
}

#[test]
fn lag_of_a_group_that_may_have_read_everything_is_unknown_until_it_reads_a_new_entry() {
    let mut cluster = watch_on_redis_7_0();

    assert_eq!(poll_lag(&mut cluster, 1050, 3000), None);
    assert_eq!(poll_lag(&mut cluster, 1050, 3000), None);
    assert_eq!(poll_counts(&mut cluster, 1060, 3000, 6), (10, 2990));
}

#[test]
fn unknown_lag_is_known_once_a_whole_stream_has_been_added_unread() {
    let mut cluster = watch_on_redis_7_0();
    assert_eq!(poll_lag(&mut cluster, 50, 0), Some(0));

    assert_eq!(poll_lag(&mut cluster, 1050, 3000), None);
    assert_eq!(poll_lag(&mut cluster, 1100, 3500), None);
    assert_eq!(poll_lag(&mut cluster, 1150, 4000), Some(1000));
}

#[test]
fn older_count_of_a_promoted_replica_is_no_loss() {
    let mut cluster = watch_on_redis_7_0();

    assert_eq!(poll_counts(&mut cluster, 9000, 0, 0), (0, 0));
    assert_eq!(poll_counts(&mut cluster, 100, 8900, 0), (0, 0));
}

#[test]
fn server_that_limits_the_lag_only_shows_a_group_at_the_oldest_entry() {
    let mut cluster = watch_on(Server::Redis84);
    let mut poll =
        |length, delivered| poll_group(&mut cluster, Key::Group { length, read: 50, lag: length, delivered });

    let deleting_consumer = [poll(3, 1), poll(3, 2), poll(2, 3)];
    let stopped_consumer = poll(40, 3);

    assert!(deleting_consumer.iter().all(|group| !group.is_at_oldest_entry));
    assert!(stopped_consumer.is_at_oldest_entry);
    assert_eq!(stopped_consumer.removed_unread, None);
}

#[test]
fn group_has_gone_until_it_is_listed_again_also_after_a_reload() {
    let mut cluster = watch_on(Server::Valkey9);
    assert!(!poll_key(&mut cluster, Key::Missing).was_seen);
    poll_key(&mut cluster, Key::Stream(2));

    assert_eq!(poll_key(&mut cluster, Key::Missing).gone_groups.len(), 2);
    cluster.reload();
    assert!(poll_key(&mut cluster, Key::Missing).was_seen);

    assert_eq!(&*poll_key(&mut cluster, Key::Stream(1)).gone_groups[0].name, "group-1");
    assert!(poll_key(&mut cluster, Key::Stream(2)).gone_groups.is_empty());
}
