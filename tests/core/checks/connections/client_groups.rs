//! The limits of the series by user and client name.

use std::sync::Arc;

use crate::checks::timeline::Timeline;
use common::analyzed_replies::samples;
use common::samples::Samples;
use common::simulated_cluster::Cluster;
use rce_cluster::parse::client_names::parse_client_names;

const CONNECTIONS: &str = "rediscluster_client_connections";
const COMMANDS: &str = "rediscluster_client_commands_total";

/// Writes a number in letters, so that it is not recognised as an id.
fn spell(number: usize) -> String {
    number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
}

fn format_row(id: usize, user: &str, name: &str, commands: u64) -> String {
    format!("id={id} name={name} flags=N user={user} tot-cmds={commands}\n")
}

/// Lists these connections on the first primary, and returns the metrics of the next poll.
fn list(timeline: &mut Timeline, rows: impl IntoIterator<Item = String>) -> Samples {
    let cluster = Cluster::healthy(3, 1);
    let reply = String::from_iter(rows);
    timeline.analyzer.history.add_client_list(cluster.id("m1"), parse_client_names(reply.as_bytes()));
    samples(&Arc::new(timeline.poll(&cluster, 1).0))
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
fn commands_do_not_count_again_after_a_list_without_ids() {
    let mut timeline = Timeline::new();
    let pool = |commands| [format_row(1, "shop", "pool", commands)];
    let count = |samples: Samples| samples.value(COMMANDS, &[("user", "shop")]);
    list(&mut timeline, pool(9000));
    list(&mut timeline, ["name=other flags=N user=other\n".to_owned()]);

    assert_eq!(count(list(&mut timeline, pool(9000))), 0.0);
    assert_eq!(count(list(&mut timeline, pool(9007))), 7.0);
}
