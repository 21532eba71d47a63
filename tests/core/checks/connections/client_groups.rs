//! The limits of the series by user and client name.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::checks::timeline::Timeline;
use common::analyzed_replies::samples;
use common::samples::Samples;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;
use rce_cluster::parse::client_names::parse_client_names;
use rce_trackers::connections::ClientLists;

const CONNECTIONS: &str = "rediscluster_client_connections";
const COMMANDS: &str = "rediscluster_client_commands_total";

/// Writes a number in letters, so that it is not recognised as an id.
fn spell(number: usize) -> String {
    number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
}

fn format_row(id: usize, user: &str, name: &str, commands: u64) -> String {
    format!("id={id} name={name} flags=N user={user} tot-cmds={commands}\n")
}

/// Lists these connections on the first primary and none on the other nodes, and polls.
fn list_and_poll(timeline: &mut Timeline, rows: impl IntoIterator<Item = String>) -> CheckedPoll {
    let reply = String::from_iter(rows);
    let cluster = Cluster::healthy(3, 1).info("m1", "connected_clients", &reply.lines().count().to_string());
    let cluster = cluster.info("m1", "maxclients", "1000");

    let mut by_node =
        BTreeMap::from_iter(cluster.names().iter().map(|name| (cluster.id(name), Default::default())));
    by_node.insert(cluster.id("m1"), parse_client_names(reply.as_bytes()));
    let history = &mut timeline.analyzer.history;
    let listed_at = history.last_view.as_ref().map_or(cluster.time(), |view| view.polled_at);
    history.add_client_lists(ClientLists { by_node, listed_at, interval: Duration::from_secs(30) });
    timeline.poll(&cluster, 1)
}

fn list(timeline: &mut Timeline, rows: impl IntoIterator<Item = String>) -> Samples {
    samples(&Arc::new(list_and_poll(timeline, rows).0))
}

fn list_names(samples: &Samples) -> Vec<String> {
    samples.all(CONNECTIONS, &[]).map(|(labels, _)| labels["client_name"].clone()).collect()
}

#[test]
fn random_names_keep_the_total_and_create_no_further_series() {
    let mut timeline = Timeline::new();
    let random = |first| (first..first + 500).map(|id| format_row(id, "shop", &spell(id), 1));

    let first = list(&mut timeline, random(0));
    let second = list(&mut timeline, random(1000));

    assert_eq!(list_names(&first).len(), 21);
    assert_eq!(list_names(&second), list_names(&first));
    assert_eq!(second.sum(CONNECTIONS, &[("user", "shop")]), 500.0);
}

#[test]
fn name_with_many_connections_takes_the_place_of_a_random_one() {
    let mut timeline = Timeline::new();
    let random = (0..50).map(|id| format_row(id, "shop", &spell(id), 1));
    list(&mut timeline, random.clone());

    let samples =
        list(&mut timeline, random.chain((100..180).map(|id| format_row(id, "shop", "reports", 1))));

    assert_eq!(samples.value(CONNECTIONS, &[("client_name", "reports")]), 80.0);
    assert_eq!(samples.sum(CONNECTIONS, &[]), 130.0);
}

#[test]
fn many_users_keep_the_total_in_a_limited_number_of_series() {
    let samples = list(&mut Timeline::new(), (0..3000).map(|id| format_row(id, &spell(id), "app", 1)));

    assert_eq!(samples.all(CONNECTIONS, &[]).count(), 151);
    assert_eq!(samples.sum(CONNECTIONS, &[]), 3000.0);
}

#[test]
fn commands_count_by_connection_and_stay_when_it_ends() {
    let mut timeline = Timeline::new();
    let mut count = |connections: &[(usize, u64)]| {
        let rows = connections.iter().map(|(id, commands)| format_row(*id, "shop", "app", *commands));
        list(&mut timeline, rows).value(COMMANDS, &[])
    };

    assert_eq!(count(&[(1, 9000), (2, 500)]), 0.0);
    assert_eq!(count(&[(1, 9010), (3, 5)]), 15.0);
    assert_eq!(count(&[]), 15.0);
}

#[test]
fn commands_do_not_count_again_after_a_node_was_not_listed() {
    let mut timeline = Timeline::new();
    let pool = |commands| [format_row(1, "shop", "pool", commands)];
    let count = |samples: Samples| samples.value(COMMANDS, &[("user", "shop")]);
    list(&mut timeline, pool(9000));
    let unlisted = samples(&Arc::new(timeline.poll(&Cluster::healthy(3, 1), 25).0));

    assert_eq!(unlisted.value(CONNECTIONS, &[("user", "shop")]), 0.0);
    assert_eq!(count(list(&mut timeline, pool(9000))), 0.0);
    assert_eq!(count(list(&mut timeline, pool(9007))), 7.0);
}

/// Lists connections with these names until a finding can open, and returns the details of the finding about the first primary.
fn describe_connections(timeline: &mut Timeline, counts: &[(&str, usize)]) -> String {
    let names = counts.iter().flat_map(|(name, count)| std::iter::repeat_n(*name, *count));
    let rows = names.enumerate().map(|(id, name)| format_row(id, "shop", name, 1));
    for _ in 0..6 {
        list(timeline, rows.clone());
    }

    let poll = list_and_poll(timeline, rows);
    poll.findings("clients_near_limit").iter().map(|finding| finding.details.clone()).collect()
}

#[test]
fn finding_names_the_client_that_grew_and_not_the_largest() {
    let mut timeline = Timeline::new();
    describe_connections(&mut timeline, &[("checkout", 600), ("worker-7", 10)]);

    let text = describe_connections(&mut timeline, &[("checkout", 600), ("worker-7", 330)]);

    let named = "has 330 connections of the client \"worker-*\" (user \"shop\"), which grew most: by 320 in ";
    assert!(text.contains(named), "{text}");
}

#[test]
fn finding_names_the_largest_client_if_none_was_seen_to_grow() {
    let text = describe_connections(&mut Timeline::new(), &[("", 900), ("worker-7", 30)]);

    assert!(
        text.contains("900 connections of the user \"shop\" without a client name, which has the most."),
        "{text}"
    );
}

#[test]
fn finding_blames_no_client_if_all_grew_alike() {
    let mut timeline = Timeline::new();
    let names = ["cart", "mail", "search", "shop", "worker"];
    describe_connections(&mut timeline, &names.map(|name| (name, 20)));

    let text = describe_connections(&mut timeline, &names.map(|name| (name, 190)));

    assert!(text.starts_with("That is more than"), "{text}");
}
