//! Which node tables and cluster links are queried in which poll. In a large cluster a poll queries only some node
//! tables: most changes must still be detected in the same poll, and those that only a single node table shows within a
//! time limit. In smaller clusters CLUSTER LINKS is queried from a few nodes per poll, and the results are kept in
//! between.

use std::sync::Arc;
use std::time::Duration;

use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::errors::QueryError;
use rce_config::{self as config, Credentials, Secret};
use rce_polling::poll::{Poller, PollerContext};
use tokio::runtime::{Builder, Runtime};

/// Number of primaries, each with a replica: just too many nodes to query all node tables in every poll.
const PRIMARIES: u16 = 101;
const NODES: usize = 2 * PRIMARIES as usize;

/// Poll interval. With ten seconds every node table is queried within five minutes.
const INTERVAL: Duration = Duration::from_secs(10);
const TABLES_PER_POLL: usize = NODES.div_ceil(30);
const MAX_POLLS: usize = NODES.div_ceil(TABLES_PER_POLL);

/// Number of further nodes per poll that are queried for CLUSTER LINKS.
const LINKS_PER_POLL: usize = 2;

/// What one poll shows about CLUSTER LINKS.
#[derive(Debug, PartialEq)]
struct Links {
    /// The nodes that the poll has queried for their links.
    queried: Vec<String>,
    /// The nodes whose links are known after the poll.
    known: Vec<String>,
}

struct PolledCluster {
    cluster: Served,
    poll_loop: Poller,
    runtime: Runtime,
}

impl PolledCluster {
    /// A cluster that was polled until all node tables had been queried once.
    fn start_polled() -> Self {
        let mut watched = Self::new(PRIMARIES);
        let result = watched.poll();
        assert_eq!(result.view.count_reachable(), NODES);
        assert_eq!(
            result.view.node_tables[0].reported_by.len(),
            NODES,
            "the first poll must query all node tables"
        );

        watched.take_queried("CLUSTER NODES");
        watched
    }

    /// A cluster of this many primaries with a replica each, not polled yet.
    fn new(primaries: u16) -> Self {
        let served = Served::start(Cluster::healthy(primaries, 1));
        let label = served.label("m1");
        let (host, port) = label.rsplit_once(':').expect("host:port");
        let seeds = vec![Target::Tcp(Address::new(host, port.parse().expect("a port")))];

        let credentials = Credentials {
            password: Some(Secret::Value(Served::password().into())),
            ..Credentials::default()
        };
        let cluster = Arc::new(config::Cluster { seeds, credentials, ..common::node_client::cluster() });

        // The slow probes go with the first poll and with no other.
        let hour = Duration::from_secs(3600);
        let poll = config::Poll {
            interval: INTERVAL,
            // Tables that cannot be queried within half of the timeout are left to the next poll.
            timeout: Duration::from_secs(600),
            slow_interval: hour,
            sweep_interval: hour,
            ..config::Poll::default()
        };

        let poller = Poller::new(&cluster, poll, History::default(), PollerContext::default());
        let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
        Self { cluster: served, poll_loop: poller, runtime }
    }

    fn poll(&mut self) -> PollResult {
        self.runtime.block_on(self.poll_loop.poll())
    }

    /// Nodes that received this command since the last call, once for each time.
    fn take_queried(&self, what: &str) -> Vec<String> {
        let of = |name: &String| {
            let commands = self.cluster.node(name).new_commands();
            let times = commands.iter().filter(|command| *command == what).count();
            std::iter::repeat_n(name.clone(), times)
        };
        self.cluster.names().iter().flat_map(of).collect()
    }

    /// Number of node tables queried since the last call.
    fn take_table_queries(&self) -> usize {
        self.take_queried("CLUSTER NODES").len()
    }

    /// Polls once, and returns what the poll shows about the links.
    fn poll_links(&mut self) -> Links {
        let result = self.poll();
        let knows_links = |name: &String| {
            self.member(&result, name).snapshot.as_ref().is_some_and(|snapshot| snapshot.bus_links.is_ok())
        };
        let mut names = self.cluster.names();
        names.retain(knows_links);
        Links { queried: self.take_queried("CLUSTER LINKS"), known: names }
    }

    /// Polls until a condition holds for the links. Returns whether it did within as many polls as a large cluster has nodes.
    fn poll_links_until(&mut self, holds: impl Fn(&Links) -> bool) -> bool {
        for _ in 0..NODES {
            let links = self.poll_links();
            if holds(&links) {
                return true;
            }
        }
        false
    }

    fn member<'a>(&self, result: &'a PollResult, name: &str) -> &'a Member {
        let label = self.cluster.label(name);
        result.view.members.iter().find(|member| *member.label == *label).expect("a member of this name")
    }
}

fn view_age(result: PollResult) -> f64 {
    common::analyzed_replies::samples(&Arc::new(result)).value("rediscluster_view_age_seconds", &[])
}

#[test]
fn replies_are_kept_only_on_request() {
    let gathered = |wanted: bool| {
        let PolledCluster { cluster, poll_loop, runtime } = PolledCluster::new(PRIMARIES);
        let mut poll_loop = if wanted { poll_loop.with_replies() } else { poll_loop };
        let (replies, snapshots) = runtime.block_on(poll_loop.query_cluster());
        let view = snapshots.joined.expect("a view");
        assert_eq!((replies.len(), view.count_reachable()), (NODES, NODES));
        drop(cluster);
        replies
    };

    assert!(
        gathered(false).iter().all(|replies| replies.error.is_none() && replies.command_replies.is_empty())
    );

    let has_all = |replies: &Replies| {
        [CommandId::Info, CommandId::ClusterNodes]
            .iter()
            .all(|command_id| replies.reply_to(*command_id).is_some())
    };
    assert!(gathered(true).iter().all(has_all));
}

#[test]
fn stable_cluster_is_queried_for_few_node_tables_per_poll() {
    let mut watched = PolledCluster::start_polled();
    let connections: u64 =
        watched.cluster.names().iter().map(|name| watched.cluster.node(name).connections()).sum();

    let mut began = Vec::new();
    for _ in 0..MAX_POLLS {
        let result = watched.poll();

        let queried = watched.take_table_queries();
        assert!(
            (TABLES_PER_POLL..=TABLES_PER_POLL + LINKS_PER_POLL).contains(&queried),
            "{queried} tables in a poll"
        );
        assert_eq!((result.view.count_reachable(), result.view.coverage.covered.len()), (NODES, 16384));
        assert_eq!((result.view.partitions.len(), result.view.count_slot_maps()), (1, 1));
        assert_eq!(
            result.view.node_tables[0].reported_by.len(),
            NODES,
            "node tables of earlier polls must be kept"
        );
        began.push(result.view.polled_at);
    }

    let result = watched.poll();
    let bound = result.view.polled_at.seconds_since(began[0]);
    let age = view_age(result);
    assert!(age > 0.0 && age <= bound, "the oldest table is {age} s old, {MAX_POLLS} polls took {bound} s");

    let now: u64 = watched.cluster.names().iter().map(|name| watched.cluster.node(name).connections()).sum();
    let most = (MAX_POLLS + 1) * (TABLES_PER_POLL + LINKS_PER_POLL);
    assert!(now - connections <= most as u64, "other connections than one for each node table");
}

#[test]
fn change_of_cluster_info_is_detected_in_the_same_poll() {
    let mut watched = PolledCluster::start_polled();

    watched.cluster.change(|cluster| cluster.unassign(0..=0));
    let result = watched.poll();

    assert_eq!(result.view.coverage.covered.len(), 16383);
    assert_eq!(watched.take_table_queries(), NODES, "CLUSTER INFO changed on all nodes");
    assert_eq!(view_age(result), 0.0);
}

#[test]
fn failover_is_detected_in_the_same_poll() {
    let mut watched = PolledCluster::start_polled();

    watched.cluster.change(|cluster| cluster.promote("r7"));
    let result = watched.poll();

    assert!(watched.member(&result, "r7").is_primary() && !watched.member(&result, "m7").is_primary());
    assert_eq!(result.view.coverage.conflicting.len(), 0);
}

#[test]
fn change_of_a_single_node_table_is_detected_within_the_time_limit() {
    let mut watched = PolledCluster::start_polled();

    // No CLUSTER INFO shows that a replica is flagged PFAIL.
    watched.cluster.change(|cluster| cluster.seen_from("r7", "r9", FailureFlag::Pfail));

    let mut polls = 0;
    loop {
        let result = watched.poll();
        polls += 1;
        let queried = watched.take_table_queries();
        if watched.member(&result, "r9").flagged_by == 1 {
            assert_eq!(queried, NODES, "a changed node table must cause queries of all others");
            break;
        }
        assert!(polls < MAX_POLLS, "not seen in {polls} polls");
    }

    let result = watched.poll();
    assert_eq!(watched.member(&result, "r9").flagged_by, 1);
    let queried = watched.take_table_queries();
    assert!(
        (TABLES_PER_POLL..=TABLES_PER_POLL + LINKS_PER_POLL + 1).contains(&queried),
        "{queried} tables while nothing changes"
    );

    watched.cluster.change(|cluster| cluster.seen_from("r7", "r9", FailureFlag::NotFlagged));
    let result = watched.poll();
    assert_eq!(
        watched.member(&result, "r9").flagged_by,
        0,
        "a node that flags a peer must be queried in every poll"
    );
}

#[test]
fn failed_node_makes_all_tables_due_only_once() {
    let mut watched = PolledCluster::start_polled();

    watched.cluster.change(|cluster| cluster.seen_by_all("r9", FailureFlag::Fail));
    watched.cluster.node("r9").set_fault(Fault::Refuse);
    watched.poll();
    assert!(watched.take_table_queries() >= NODES - 1);

    let result = watched.poll();
    assert!(watched.member(&result, "r9").is_failed);
    assert!(watched.take_table_queries() <= TABLES_PER_POLL + LINKS_PER_POLL + 1);
}

#[test]
fn open_slot_is_detected_within_the_time_limit_on_both_ends() {
    let mut watched = PolledCluster::start_polled();

    watched.cluster.change(|cluster| cluster.open_slot(0, "m1", "m2"));
    let open = |result: &PollResult, name: &str| !open_slots(result, &watched.cluster.label(name)).is_empty();

    let mut results = Vec::new();
    for _ in 0..MAX_POLLS {
        results.push(watched.runtime.block_on(watched.poll_loop.poll()));
    }

    let first = results.iter().position(|result| open(result, "m1") || open(result, "m2"));
    let first = first.expect("one end was detected");
    assert!(results[first + 1..].iter().all(|result| open(result, "m1") && open(result, "m2")));
}

#[test]
fn node_that_refuses_cluster_nodes_is_queried_until_it_replies() {
    let mut watched = PolledCluster::start_polled();
    let refusal = "NOPERM User monitor has no permissions to run the 'cluster|nodes' command";
    let mut healthy = None;
    watched.cluster.change(|cluster| {
        healthy = Some(cluster.clone());
        cluster.refuse("r7", CommandId::ClusterNodes, refusal)
    });

    let reachable = |result: &PollResult| result.view.count_reachable();
    let mut is_seen = false;
    for _ in 0..MAX_POLLS {
        let result = watched.poll();
        if reachable(&result) < NODES {
            is_seen = true;
            break;
        }
    }
    assert!(is_seen, "not seen in {MAX_POLLS} polls");

    for _ in 0..3 {
        watched.take_queried("CLUSTER NODES");
        let result = watched.poll();
        assert_eq!(reachable(&result), NODES - 1, "other nodes must stay reachable");
        let refused = watched.member(&result, "r7").snapshot.as_ref().expect("a snapshot");
        assert_eq!(refused.query_result.as_ref().map_err(QueryError::kind), Err("denied"));
        assert!(refused.info.is_ok(), "its other replies must be kept");
        assert!(watched.take_queried("CLUSTER NODES").contains(&"r7".to_owned()));
    }

    watched.cluster.change(|_| healthy.unwrap());
    assert_eq!(reachable(&watched.poll()), NODES);
}

fn open_slots(result: &PollResult, label: &str) -> Vec<u16> {
    let member = result.view.members.iter().find(|member| *member.label == *label).expect("a member");
    member.cluster_nodes().expect("a table").open_slots.iter().map(|open| open.slot).collect()
}

/// Number of primaries of a cluster in which not all links are queried at once, and number of nodes queried per poll.
const PRIMARIES_WITH_SCHEDULED_LINKS: u16 = 15;
const NODES_PER_POLL: usize = 2;

#[test]
fn links_are_queried_from_few_nodes_per_poll_and_kept() {
    let mut watched = PolledCluster::new(PRIMARIES_WITH_SCHEDULED_LINKS);
    let nodes = 2 * usize::from(PRIMARIES_WITH_SCHEDULED_LINKS);

    let mut told_before: Vec<String> = Vec::new();
    for poll in 0..nodes / NODES_PER_POLL {
        let Links { queried: asked, known: mut knows_links } = watched.poll_links();
        let most = if poll == 0 { 1 + NODES_PER_POLL } else { NODES_PER_POLL };
        assert!(asked.len() <= most, "poll {poll}: {asked:?}");

        let mut all = [told_before, asked].concat();
        all.sort_unstable();
        all.dedup();
        knows_links.sort_unstable();
        assert_eq!(knows_links, all, "poll {poll}: wanted the links of all nodes queried so far");
        told_before = knows_links;
    }

    assert_eq!(told_before.len(), nodes);
    assert_eq!(watched.poll_links().queried, [""; 0], "queried again before the next slow poll");
}

#[test]
fn all_links_are_queried_at_once_in_small_clusters_and_on_request() {
    for (primaries, all) in [(4, false), (PRIMARIES_WITH_SCHEDULED_LINKS, true)] {
        let PolledCluster { cluster, poll_loop, runtime } = PolledCluster::new(primaries);
        let poll_loop = if all { poll_loop.with_complete_first_poll() } else { poll_loop };
        let mut watched = PolledCluster { cluster, poll_loop, runtime };

        let names = watched.cluster.names();
        assert_eq!(watched.poll_links(), Links { queried: names.clone(), known: names.clone() });
        assert_eq!(watched.poll_links(), Links { queried: vec![], known: names });
    }
}

#[test]
fn links_are_kept_after_a_reconnect_but_not_after_an_outage_or_restart() {
    let mut watched = PolledCluster::new(PRIMARIES_WITH_SCHEDULED_LINKS);
    let names = watched.cluster.names();
    let are_all_known = watched.poll_links_until(|links| links.known == names);
    assert!(are_all_known, "the links of all nodes are known");
    let but_m3: Vec<String> = names.iter().filter(|name| *name != "m3").cloned().collect();

    watched.cluster.node("m3").close_connections();
    assert_eq!(watched.poll_links(), Links { queried: vec![], known: names.clone() });

    watched.cluster.node("m3").set_fault(Fault::Loading);
    assert_eq!(watched.poll_links().known, but_m3);

    watched.cluster.node("m3").clear_fault();
    watched.take_queried("CLUSTER LINKS");
    assert_eq!(watched.poll_links(), Links { queried: vec!["m3".to_owned()], known: names.clone() });

    watched.cluster.change(|cluster| cluster.info("m3", "run_id", &"e".repeat(40)));
    watched.take_queried("CLUSTER LINKS");
    assert_eq!(watched.poll_links(), Links { queried: vec![], known: but_m3 });
    assert_eq!(watched.poll_links(), Links { queried: vec!["m3".to_owned()], known: names });
}

#[test]
fn links_with_changed_memory_are_queried_in_the_next_poll() {
    for primaries in [PRIMARIES_WITH_SCHEDULED_LINKS, PRIMARIES] {
        let mut watched = PolledCluster::new(primaries);
        let is_known = watched.poll_links_until(|links| links.known.contains(&"m7".to_owned()));
        assert!(is_known);

        watched.cluster.change(|cluster| cluster.info("m7", "mem_cluster_links", "9000000"));
        watched.poll();
        watched.take_queried("CLUSTER LINKS");

        assert!(watched.poll_links().queried.contains(&"m7".to_owned()));
        assert!(!watched.poll_links().queried.contains(&"m7".to_owned()));
    }
}

#[test]
fn clients_are_not_listed_above_ten_thousand_connections() {
    let mut watched = PolledCluster::new(3);
    watched.poll();
    watched.cluster.change(|mut cluster| {
        for (name, clients) in [("r1", "10000"), ("r2", "10001")] {
            cluster = cluster.info(name, "connected_clients", clients);
            cluster = cluster.info(name, "errorstat_MOVED", "count=1000000");
        }
        cluster
    });

    // This is the shortest time that a rate covers.
    std::thread::sleep(Duration::from_secs(3));
    watched.runtime.block_on(watched.poll_loop.poll_and_name_clients());

    assert_eq!(watched.take_queried("CLIENT LIST TYPE normal"), ["r1"]);
}
