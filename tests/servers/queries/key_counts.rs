//! Counting the keys in all slots of a primary: it must not delay polls, it continues after an interruption, and it stops
//! where the server refuses.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::CheckState;
use rce_cluster::model::reply::Reply;
use rce_config::{self as config, Credentials, Poll, Secret};
use rce_polling::poll::{Poller, PollerContext};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::time::timeout;

/// Time limit of every step; reached only when something hangs.
const TIMEOUT: Duration = Duration::from_secs(60);

const HOUR: Duration = Duration::from_secs(3600);

const COUNT: &str = "CLUSTER COUNTKEYSINSLOT";

/// Short poll interval, and no other time limit.
const FREQUENT_POLLS: Poll = Poll {
    interval: Duration::from_millis(50),
    timeout: HOUR,
    slow_interval: HOUR,
    sweep_interval: HOUR,
    concurrency: 64,
};

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Serves three primaries with a replica each, without keys.
fn serve_empty_cluster() -> Served {
    let served = Served::start(Cluster::healthy(3, 1));
    for name in served.names() {
        served.node(&name).set_reply("DBSIZE", Reply::Int(0));
        served.node(&name).set_reply(COUNT, Reply::Int(0));
    }
    served
}

/// The slots for which a node received COUNTKEYSINSLOT, in order.
fn counted_slots(served: &Served, node: &str) -> Vec<u16> {
    let commands = served.node(node).commands();
    let slots = commands.iter().filter_map(|command| command.strip_prefix(COUNT));
    slots.map(|slot| slot.trim().parse().unwrap()).collect()
}

/// Why the result of `orphaned_keys` is unknown; `None` if it is known.
fn unknown_reason(result: &PollResult) -> Option<&str> {
    let check_result = result.problems.find_result("orphaned_keys");
    match &check_result.unwrap().state {
        CheckState::Unknown(why) => Some(why),
        _ => None,
    }
}

fn poller(served: &Served, poll: Poll, history: History) -> Poller {
    poller_with_context(served, poll, history, PollerContext::default())
}

fn poller_with_context(served: &Served, poll: Poll, history: History, context: PollerContext) -> Poller {
    let credentials =
        Credentials { password: Some(Secret::Value(Served::password().into())), ..Credentials::default() };
    let seeds = vec![served.node("m1").target()];
    let cluster = Arc::new(config::Cluster { seeds, credentials, ..common::node_client::cluster() });
    Poller::new(&cluster, poll, history, context)
}

/// Runs the poll loop and returns its results.
fn run(mut poller: Poller) -> watch::Receiver<Option<Arc<PollResult>>> {
    let publisher = watch::Sender::new(None);
    let results = publisher.subscribe();
    let publish = move |result, _: &History| drop(publisher.send_replace(Some(Arc::new(result))));
    tokio::spawn(async move { poller.run(publish, pending()).await });
    results
}

async fn next_result(results: &mut watch::Receiver<Option<Arc<PollResult>>>) -> Arc<PollResult> {
    timeout(TIMEOUT, results.changed()).await.expect("the next result").unwrap();
    results.borrow_and_update().clone().unwrap()
}

#[test]
fn polls_continue_while_a_node_does_not_reply_to_the_key_count() {
    let served = serve_empty_cluster();
    served.node("m1").set_fault(Fault::HangAt(COUNT));

    runtime().block_on(async {
        let mut results = run(poller(&served, FREQUENT_POLLS, History::default()));
        while counted_slots(&served, "m1").is_empty() {
            next_result(&mut results).await;
        }
        for _ in 0..20 {
            assert_eq!(next_result(&mut results).await.view.count_reachable(), 6);
        }

        assert_eq!(counted_slots(&served, "m1"), [0], "queried for one slot only, once");
    });
}

#[test]
fn first_count_waits_for_its_turn() {
    let served = serve_empty_cluster();
    let context = PollerContext { first_count_delay: HOUR, ..PollerContext::default() };

    runtime().block_on(async {
        let mut results = run(poller_with_context(&served, FREQUENT_POLLS, History::default(), context));
        for _ in 0..10 {
            next_result(&mut results).await;
        }
    });

    assert!(["m1", "m2", "m3"].iter().all(|node| counted_slots(&served, node).is_empty()));
}

#[test]
fn interrupted_count_resumes_where_it_stopped() {
    let served = serve_empty_cluster();
    served.node("m1").set_fault(Fault::HangAt("CLUSTER COUNTKEYSINSLOT 3000"));
    let sooner = Poll {
        timeout: Duration::from_millis(500),
        sweep_interval: Duration::from_millis(100),
        ..FREQUENT_POLLS
    };

    runtime().block_on(async {
        let mut results = run(poller(&served, sooner, History::default()));
        // Two attempts at the slot that hangs, and complete counts of the other primaries.
        let tried = || counted_slots(&served, "m1").iter().filter(|slot| **slot == 3000).count();
        while tried() < 2
            || !counted_slots(&served, "m2").contains(&10_921)
            || !counted_slots(&served, "m3").contains(&16_383)
        {
            next_result(&mut results).await;
        }

        served.node("m1").clear_fault();
        while !counted_slots(&served, "m1").contains(&5460) {
            next_result(&mut results).await;
        }

        let queried = counted_slots(&served, "m1");
        let again = queried.iter().filter(|slot| **slot == 0).count();
        assert_eq!(again, 1, "counted from the beginning again: {queried:?}");
    });
}

#[test]
fn count_continues_after_a_reload() {
    let served = serve_empty_cluster();
    served.node("m1").set_fault(Fault::HangAt("CLUSTER COUNTKEYSINSLOT 3000"));
    let limited = Poll { timeout: Duration::from_millis(500), ..FREQUENT_POLLS };

    runtime().block_on(async {
        let mut before = poller(&served, limited, History::default());
        before.poll().await;
        before.count_all_keys(TIMEOUT).await;

        served.node("m1").clear_fault();
        let mut after = poller(&served, limited, before.into_history());
        after.poll().await;
        after.count_all_keys(TIMEOUT).await;

        let queried = counted_slots(&served, "m1");
        let counts_of_first_slot = queried.iter().filter(|slot| **slot == 0).count();
        assert_eq!((counts_of_first_slot, queried.last()), (1, Some(&5460)), "{queried:?}");
    });
}

#[test]
fn refused_count_is_not_repeated() {
    let mut served = serve_empty_cluster();
    for name in &served.names() {
        served.node(name).set_fault(Fault::NoPerm(&["DBSIZE", COUNT]));
    }
    let often = Poll { sweep_interval: Duration::ZERO, ..FREQUENT_POLLS };

    runtime().block_on(async {
        let mut results = run(poller(&served, often, History::default()));
        for _ in 0..20 {
            next_result(&mut results).await;
        }
        let result = next_result(&mut results).await;

        let queried = |served: &Served| ["m1", "m2", "m3"].map(|node| counted_slots(served, node).len());
        assert_eq!(queried(&served), [1, 1, 1]);
        let why = unknown_reason(&result).unwrap();
        assert!(why.contains("were not counted: not permitted: NOPERM"), "{why}");

        let m1 = served.label("m1");
        let member = result.view.members.iter().find(|member| *member.label == *m1).unwrap();
        let snapshot = member.snapshot.as_ref().unwrap();
        for command in ["dbsize", "cluster_countkeysinslot"] {
            let refused = snapshot.executed_commands.iter().find(|fared| fared.command == command).unwrap();
            assert_eq!(refused.succeeded, Some(false), "{command}");
        }

        // The keys of an open slot are not counted either.
        served.change(|cluster| cluster.open_slot(7, "m1", "m2"));
        for _ in 0..5 {
            next_result(&mut results).await;
        }
        assert_eq!(queried(&served), [1, 1, 1]);
    });
}

#[test]
fn unfinished_count_is_reported_after_its_time_limit() {
    let served = serve_empty_cluster();
    served.node("m1").set_fault(Fault::Slow(Duration::from_millis(800)));

    runtime().block_on(async {
        let mut poller = poller(&served, FREQUENT_POLLS, History::default());
        poller.poll().await;
        // The others are counted completely, on a busy machine after several attempts.
        while !counted_slots(&served, "m2").contains(&10_921)
            || !counted_slots(&served, "m3").contains(&16_383)
        {
            poller.count_all_keys(Duration::from_secs(3)).await;
        }

        let result = poller.poll().await;
        let why = unknown_reason(&result).unwrap();
        let m1 = served.label("m1");
        assert!(
            why.contains(&format!("keys of {m1} were not counted: no complete reply within 3000 ms")),
            "{why}"
        );

        served.node("m1").clear_fault();
        poller.count_all_keys(TIMEOUT).await;
        assert_eq!(unknown_reason(&poller.poll().await), None);
    });
}

#[test]
fn distant_node_is_counted_in_fewer_pipelines() {
    let served = serve_empty_cluster();
    served.node("m1").set_fault(Fault::Slow(Duration::from_millis(500)));

    runtime().block_on(async {
        let mut poller = poller(&served, FREQUENT_POLLS, History::default());
        poller.poll().await;
        served.node("m1").new_commands();
        poller.count_all_keys(HOUR).await;
    });

    let commands = served.node("m1").new_commands();
    let pipelines = commands.split(|command| !command.starts_with(COUNT)).map(<[_]>::len);
    assert_eq!(pipelines.clone().sum::<usize>(), 5461);
    assert!(pipelines.max().is_some_and(|longest| longest > 256));
}
