//! Where one finding stands for several, it is the worst one, and the others are counted.

use std::time::Duration;

use rce_analysis::poll_result::PollResult;

use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

const CHECK: &str = "memory_exhaustion";

/// Polls a cluster every five seconds. Each item has the used memory of its three primaries, in percent.
fn watch(polls: &[[u64; 3]]) -> Vec<PollResult> {
    let mut analyzer = Analyzer::new();
    let mut results = Vec::new();

    for percents in polls {
        let mut cluster = Cluster::healthy(3, 1).later(Duration::from_secs(5 * results.len() as u64));
        for (name, percent) in ["m1", "m2", "m3"].into_iter().zip(percents) {
            cluster = cluster
                .info(name, "maxmemory", "100000000")
                .info(name, "maxmemory_policy", "noeviction")
                .info(name, "used_memory", &(percent * 1_000_000).to_string());
        }
        results.push(analyzer.analyze_without_replays(&cluster.replies()));
    }

    results
}

/// How often another node has become the worst one.
fn count_changes(results: &[PollResult]) -> usize {
    let checks =
        results.iter().flat_map(|result| result.problems.check_results()).filter(|it| it.check.code == CHECK);
    let mut worst = Vec::from_iter(checks.map(|it| &it.state.findings()[0].subject));
    worst.dedup();
    worst.len() - 1
}

#[test]
fn alert_problem_and_incident_name_the_worst_node() {
    let last = watch(&[[92, 99, 94]; 130]).pop().unwrap();

    let messages = last.alerts.iter().filter(|it| it.check == CHECK).filter_map(|it| it.message.as_ref());
    let worst = Vec::from_iter(messages.filter(|message| message.is_worst));
    assert_eq!(worst.len(), 1);
    assert!(worst[0].headline.contains("10.0.0.2:6379 is 99 % full"), "{worst:?}");

    let headline = &last.open_problems.iter().find(|it| it.check == CHECK).unwrap().message.headline;
    assert!(headline.contains("10.0.0.2:6379"), "{headline}");
    assert!(headline.contains("2 more"), "{headline}");

    let title = last.incidents[0].name_cause();
    assert!(title.ends_with("(10.0.0.2:6379) and 2 more"), "{title}");
}

#[test]
fn similar_nodes_do_not_take_turns_as_the_worst_one() {
    assert_eq!(count_changes(&watch(&[[98, 99, 92], [99, 98, 92]].repeat(18))), 0);
}

#[test]
fn worst_node_changes_at_most_once_a_minute() {
    assert_eq!(count_changes(&watch(&[[92, 99, 92], [99, 92, 92]].repeat(18))), 3);
}

/// Polls with these bytes missing on the first two replicas, and returns the replica that stands for the finding about the lag.
fn name_lagging_replica(lags: &[[u64; 2]]) -> String {
    let mut analyzer = Analyzer::new();
    let mut worst = String::new();
    for (poll, lag) in (0..).zip([[0, 0]].iter().chain(lags)) {
        let mut cluster = Cluster::healthy(3, 1).later(Duration::from_secs(5 * poll));
        for ((primary, replica), bytes) in [("m1", "r1"), ("m2", "r2")].into_iter().zip(lag) {
            cluster = cluster.offset(primary, 9_000_000 + bytes).offset(replica, 9_000_000);
        }

        let result = analyzer.analyze_without_replays(&cluster.replies());
        let first = result.problems.list_unexplained().next();
        worst = first.map(|open| open.finding.subject.to_string()).unwrap_or_default();
    }
    worst
}

#[test]
fn replica_with_a_critical_lag_is_named_before_one_with_a_small_lag() {
    let mut lags = vec![[8600, 0]; 9];
    assert_eq!(name_lagging_replica(&lags), "10.0.0.4:6379");

    lags.extend([[8600, 809_000]; 7]);
    assert_eq!(name_lagging_replica(&lags), "10.0.0.5:6379");
}
