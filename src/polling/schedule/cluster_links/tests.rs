use std::sync::Arc;
use std::time::Duration;

use super::*;
use crate::schedule::Schedule;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::node_snapshot::{BusLinks, Settings};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::{self, ParseCache};
use rce_config::Poll;

const FULL: f64 = 0.8;
const BASELINE: u64 = 10_000;

fn target(node: usize) -> Target {
    Target::Tcp(Address::new("h", node as u16))
}

/// A node that replies, but was not queried for CLUSTER LINKS yet.
fn node(node: usize, memory: u64) -> NodeSnapshot {
    let info = format!("run_id:a\r\nmem_cluster_links:{memory}\r\n");
    let took = Duration::ZERO;
    let reply = Arc::new(Reply::Bulk(info.into_bytes()));
    let answers = vec![CommandReply {
        command: CommandId::Info,
        sent_at: MonotonicTime::default(),
        duration: took,
        reply,
    }];

    let failed = Replies::from_error(
        target(node),
        MonotonicTime::default(),
        took,
        QueryError::Connect("refused".to_owned()),
    );
    let snapshot = parse::parse_replies(
        &Replies { error: None, command_replies: answers, ..failed },
        &mut ParseCache::default(),
    );
    NodeSnapshot { query_result: Ok(()), ..snapshot }
}

/// A cluster whose nodes reply to CLUSTER LINKS when they are queried for it.
struct Cluster {
    schedule: Schedule,
    nodes: Vec<NodeSnapshot>,
}

impl Cluster {
    fn with_nodes(nodes: usize) -> Self {
        let nodes = (0..nodes).map(|index| node(index, BASELINE)).collect();
        Self { schedule: Schedule::new(Poll::default(), FULL), nodes }
    }

    /// Polls once and returns the indices of the nodes that were queried for CLUSTER LINKS.
    fn poll(&mut self, slow: bool) -> Vec<usize> {
        let targets: Vec<Target> = self.nodes.iter().map(|snapshot| snapshot.target.clone()).collect();
        let previous = self.nodes.iter().map(|snapshot| (&snapshot.target, snapshot)).collect();

        let now = if slow { self.schedule.next_slow_poll } else { MonotonicTime::default() };
        self.schedule.start_poll(now);
        self.schedule.start_round(&targets.iter().cloned().collect(), targets.len(), &previous);

        let queried: Vec<usize> =
            (0..targets.len()).filter(|index| self.schedule.options(&targets[*index]).links).collect();
        for index in &queried {
            let snapshot = &mut self.nodes[*index];
            if snapshot.query_result.is_ok() {
                snapshot.bus_links = Ok(BusLinks::default());
            }
            self.schedule.record_query(snapshot);
        }

        queried
    }

    /// Polls `count` times, every third time slow, and returns the nodes that were queried in each poll.
    fn poll_times(&mut self, count: usize) -> Vec<Vec<usize>> {
        let mut polls = Vec::new();
        for number in 0..count {
            let is_slow = number % 3 == 0;
            polls.push(self.poll(is_slow));
        }
        polls
    }

    /// For each node, the indices of the polls that queried it.
    fn polls_by_node(&self, polls: &[Vec<usize>]) -> Vec<Vec<usize>> {
        let polls_of = |node: usize| (0..polls.len()).filter(|poll| polls[*poll].contains(&node)).collect();
        (0..self.nodes.len()).map(polls_of).collect()
    }

    /// Polls until every node was queried.
    fn with_known_links(mut self) -> Self {
        while self.nodes.iter().any(|snapshot| snapshot.bus_links.is_err()) {
            self.poll(false);
        }
        self
    }

    fn set_links_memory(&mut self, index: usize, memory: u64) {
        let NodeSnapshot { bus_links, settings, .. } = self.nodes[index].clone();
        self.nodes[index] = NodeSnapshot { bus_links, settings, ..node(index, memory) };
    }

    fn set_buffer_limit(&mut self, limit: u64) {
        let settings = Settings(vec![("cluster-link-sendbuf-limit".to_owned(), limit.to_string())]);
        let settings = Arc::new(settings);
        for snapshot in &mut self.nodes {
            snapshot.settings = Ok(Arc::clone(&settings));
        }
    }
}

#[test]
fn queries_up_to_eight_nodes_with_every_slow_poll_only() {
    for nodes in 1..=8 {
        let mut cluster = Cluster::with_nodes(nodes);
        let all: Vec<usize> = (0..nodes).collect();

        assert_eq!(cluster.poll_times(6), [all.clone(), vec![], vec![], all, vec![], vec![]]);
    }
}

#[test]
fn never_queries_more_rows_than_eight_nodes_have_or_two_nodes() {
    for nodes in [9, 12, 20, 57, 100, 200, 1000] {
        let mut cluster = Cluster::with_nodes(nodes);
        let limit = (8 * 14 / (2 * (nodes - 1))).max(2);

        let sizes: Vec<usize> = cluster.poll_times(60).iter().map(Vec::len).collect();

        assert!(sizes.iter().all(|size| *size <= limit), "{nodes} nodes, limit {limit}: {sizes:?}");
        assert_eq!(sizes[0], limit);
    }
}

#[test]
fn queries_every_node_once_before_any_twice() {
    // The number of nodes, and the number of polls within which each is queried.
    for (nodes, within) in [(9, 3), (12, 3), (20, 10), (100, 50), (300, 150)] {
        let mut cluster = Cluster::with_nodes(nodes);
        let polls = cluster.poll_times(2 * within);

        for (node, queried_in) in cluster.polls_by_node(&polls).into_iter().enumerate() {
            assert!(
                matches!(queried_in[..], [first, second] if second - first <= within),
                "node {node} of {nodes} queried in polls {queried_in:?}"
            );
        }
    }
}

#[test]
fn queries_node_again_when_memory_of_its_links_has_changed() {
    let mut cluster = Cluster::with_nodes(100).with_known_links();

    cluster.set_links_memory(70, BASELINE + MIN_MEMORY_CHANGE - 1);
    assert_eq!(cluster.poll(false), [0; 0]);

    for node in [70, 20, 45] {
        cluster.set_links_memory(node, BASELINE + MIN_MEMORY_CHANGE);
    }
    assert_eq!(cluster.poll(false), [20, 45, 70]);
    assert_eq!(cluster.poll(false), [0; 0], "unchanged since the last query");

    cluster.set_links_memory(20, BASELINE);
    assert_eq!(cluster.poll(false), [20], "less memory is a change too");
}

#[test]
fn queries_idle_links_only_after_a_change_or_a_long_time() {
    let mut cluster = Cluster::with_nodes(30).with_known_links();
    for snapshot in &mut cluster.nodes {
        snapshot.bus_links = Ok(BusLinks { inbound: 29, outbound: 29, ..BusLinks::default() });
    }

    assert_eq!(cluster.poll_times(90).concat(), [0; 0]);

    cluster.set_links_memory(7, BASELINE - 1);
    assert_eq!(cluster.poll(false), [7]);

    let polls = cluster.poll_times(60);
    assert!(cluster.polls_by_node(&polls).iter().all(|queried_in| !queried_in.is_empty()));
}

#[test]
fn queries_node_with_every_poll_while_a_link_may_be_full() {
    let mut cluster = Cluster::with_nodes(100).with_known_links();
    cluster.set_buffer_limit(100_000);

    cluster.set_links_memory(3, 79_999);
    assert_eq!(cluster.poll(false), [0; 0]);

    cluster.set_links_memory(3, 80_000);
    assert_eq!([cluster.poll(false), cluster.poll(false)], [[3], [3]]);

    cluster.set_buffer_limit(0);
    assert_eq!(cluster.poll(false), [0; 0], "without a limit no link can be full");
}

#[test]
fn queries_eight_changed_nodes_at_a_time() {
    let mut cluster = Cluster::with_nodes(40).with_known_links();
    for node in 0..40 {
        cluster.set_links_memory(node, BASELINE + MIN_MEMORY_CHANGE);
    }

    let mut polls = Vec::new();
    for _ in 0..5 {
        polls.push(cluster.poll(false));
    }

    assert!(polls.iter().all(|polled| polled.len() == MAX_CHANGED_PER_POLL));
    assert!(cluster.polls_by_node(&polls).iter().all(|queried_in| queried_in.len() == 1));
}

#[test]
fn queries_node_without_known_links_first() {
    let mut cluster = Cluster::with_nodes(100).with_known_links();
    cluster.nodes[33].bus_links = Err(CommandError::NotQueried);

    let queried = cluster.poll(true);

    assert_eq!(queried.len(), 2, "{queried:?}");
    assert!(queried.contains(&33), "{queried:?}");
}

#[test]
fn unreachable_nodes_delay_no_others_and_are_queried_once_reachable() {
    let mut cluster = Cluster::with_nodes(100);
    let refused = QueryError::Connect("refused".to_owned());
    for snapshot in &mut cluster.nodes[..10] {
        snapshot.query_result = Err(refused.clone());
        snapshot.bus_links = Err(CommandError::Failed(refused.clone()));
    }

    let polls = cluster.poll_times(100);
    assert!(
        cluster.polls_by_node(&polls).iter().all(|queried_in| queried_in.len() == 2),
        "all equally often"
    );

    for snapshot in &mut cluster.nodes[..2] {
        *snapshot = NodeSnapshot {
            query_result: Ok(()),
            bus_links: Err(CommandError::NotQueried),
            ..snapshot.clone()
        };
    }
    assert_eq!(cluster.poll(false), [0, 1]);
}

#[test]
fn queries_node_without_command_or_right_as_often_as_others() {
    let mut cluster = Cluster::with_nodes(8).with_known_links();
    cluster.nodes[0].bus_links = Err(CommandError::Unsupported);
    cluster.nodes[1].bus_links = Err(CommandError::Failed(QueryError::Denied("NOPERM".to_owned())));

    assert_eq!(cluster.poll(false), [0; 0]);
    assert_eq!(cluster.poll(true).len(), 8);
}

#[test]
fn queries_all_nodes_at_once_on_request_except_in_large_clusters() {
    // The number of nodes, and how many of them are queried in the first and in the second poll.
    for (nodes, expected) in [(100, [100, 0]), (200, [200, 0]), (201, [2, 2])] {
        let mut cluster = Cluster::with_nodes(nodes);
        cluster.schedule.queries_all_links = true;

        assert_eq!([cluster.poll(true), cluster.poll(false)].map(|queried| queried.len()), expected);
    }
}

#[test]
fn removes_nodes_that_are_no_longer_known() {
    let mut cluster = Cluster::with_nodes(3).with_known_links();

    cluster.schedule.retain(&[target(1)].into());

    assert_eq!(cluster.schedule.nodes.keys().collect::<Vec<_>>(), [&target(1)]);
}

/// The reference of the ACL rules has `SMALL_CLUSTER_UP_TO` as plain text.
#[test]
fn reference_names_the_limit() {
    let reference = include_str!("../../../../docs/reference/redis-acl.md");
    assert!(reference.contains(&format!("more than {SMALL_CLUSTER_UP_TO} nodes")), "{reference}");
}
