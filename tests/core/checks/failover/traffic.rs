//! Whether the commands of a shard return after its failover.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::event_log::Event;
use rce_cluster::parse::parse_redirected_clients;

use common::analyzed_replies::{exposition, samples};
use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::Cluster;

const CODE: &str = "failover_traffic_missing";
const COMMANDS: &str = "total_commands_processed";
const MOVED: &str = "errorstat_MOVED";
const HITS: &str = "keyspace_hits";

/// A node, a counter of its INFO, and its growth per second. One command per second comes from the replica.
type Rate = (&'static str, &'static str, u64);

const OTHERS: Rate = ("m2", COMMANDS, 1001);
const USUAL: [Rate; 3] = [("m1", COMMANDS, 1001), ("r1", COMMANDS, 1000), OTHERS];
const STUCK: [Rate; 3] = [("r1", COMMANDS, 401), ("m1", MOVED, 600), OTHERS];

/// A cluster that is polled every 15 s.
struct Traffic {
    cluster: Cluster,
    analyzer: Analyzer,
    counters: BTreeMap<(&'static str, &'static str), u64>,
    has_fired: bool,
}

impl Traffic {
    fn after(seconds: u64, rates: &[Rate]) -> Self {
        let cluster = Cluster::healthy(3, 1);
        let analyzer = Analyzer::new();
        let mut traffic = Self { cluster, analyzer, counters: BTreeMap::new(), has_fired: false };

        traffic.run(seconds, rates);
        traffic
    }

    fn promote(mut self, name: &str) -> Self {
        self.cluster = self.cluster.promote(name);
        self.poll(1, &[]);
        self
    }

    /// The old primary is back with the poll that shows the failover.
    fn crash_and_promote(mut self, old: &str, new: &str) -> Self {
        let running = self.cluster.clone();
        self.cluster = self.cluster.kill(old);
        self.run(30, &[OTHERS]);
        self.cluster = running.later(Duration::from_secs(30));
        self.promote(new)
    }

    fn run(&mut self, seconds: u64, rates: &[Rate]) -> CheckedPoll {
        for _ in 1..seconds / 15 {
            self.poll(15, rates);
        }
        self.poll(15, rates)
    }

    fn poll(&mut self, seconds: u64, rates: &[Rate]) -> CheckedPoll {
        for (name, field, rate) in rates {
            *self.counters.entry((name, field)).or_default() += rate * seconds;
        }

        self.cluster = self.cluster.clone().later(Duration::from_secs(seconds));
        let mut cluster = self.cluster.clone();
        for ((name, field), count) in &self.counters {
            let prefix = if field.starts_with("errorstat_") { "count=" } else { "" };
            cluster = cluster.info(name, field, &format!("{prefix}{count}"));
        }

        let checked = self.analyzer.poll(&cluster);
        self.has_fired |= checked.firing().contains(&CODE);
        checked
    }
}

fn returned_after(checked: &CheckedPoll) -> Vec<f64> {
    let events = checked.0.history.event_log.newest_first().into_iter();
    let seconds = events.filter_map(|logged| match logged.event {
        Event::TrafficReturned { seconds, .. } => Some(seconds),
        _ => None,
    });
    seconds.collect()
}

#[test]
fn missing_share_is_reported_until_the_traffic_is_back() {
    let mut traffic = Traffic::after(180, &USUAL).promote("r1");

    let checked = traffic.run(90, &STUCK);

    assert_eq!(
        checked.finding(CODE).summary(),
        "10.0.0.4:6379 was promoted at 08:56:21 UTC, and 60 % of the shard's commands are still missing. \
         Clients still send commands to the old primary 10.0.0.1:6379."
    );
    assert_eq!(samples(&Arc::new(checked.0)).value("rediscluster_failover_traffic_ratio", &[]), 0.4);

    assert!(!traffic.run(15, &[("r1", COMMANDS, 5000), OTHERS]).is_clear(CODE), "a burst is no return");

    traffic.run(45, &STUCK);
    let back = traffic.run(75, &[("r1", COMMANDS, 1001), OTHERS]);
    assert!(back.is_clear(CODE));
    assert_eq!(returned_after(&back), [165.0]);

    assert!(traffic.run(120, &[OTHERS]).is_clear(CODE), "the failover does not explain what ends later");
    assert!(traffic.poll(900, &[]).0.history.failover_traffic.shards.is_empty());
}

#[test]
fn names_of_clients_are_evidence_and_in_no_metric() {
    let mut traffic = Traffic::after(180, &USUAL).promote("r1");
    let clients = parse_redirected_clients(b"id=1 addr=10.1.0.1:1 name=checkout idle=0 flags=N cmd=get\n");
    traffic.analyzer.history.add_redirected_clients(traffic.cluster.id("m1"), Ok(clients));

    let checked = traffic.run(240, &STUCK);

    assert_eq!(evidence(checked.finding(CODE), "redirected_clients"), "checkout (1)");
    let metrics = exposition(&Arc::new(checked.0));
    assert!(metrics.contains("1 client still sends commands"));
    assert!(!metrics.contains("checkout"));
}

#[test]
fn share_alone_counts_for_an_hour_if_the_old_primary_is_dead() {
    let mut traffic = Traffic::after(180, &USUAL);
    traffic.cluster = traffic.cluster.kill("m1");
    traffic.run(30, &[]);
    let mut traffic = traffic.promote("r1");

    assert_eq!(traffic.run(120, &[]).finding(CODE).situation, "clients_absent");

    traffic.run(15, &[("r1", COMMANDS, 5000)]);
    assert!(!traffic.run(45, &[]).is_clear(CODE), "a burst is no return");

    assert!(traffic.poll(3600, &[]).is_clear(CODE));
}

#[test]
fn missing_traffic_comes_before_the_failed_node() {
    let mut traffic = Traffic::after(180, &USUAL);
    traffic.cluster = traffic.cluster.kill("m1");
    traffic.run(30, &[]);

    let checked = traffic.promote("r1").run(120, &[]);

    let roots = checked.0.problems.list_root_causes();
    let first_roots = Vec::from_iter(roots.iter().take(2).map(|it| it.check_result.check.code));
    assert_eq!(first_roots, [CODE, "node_failed"]);
}

#[test]
fn loss_of_one_shard_counts_when_the_crashed_primary_is_back_and_over_a_second_failover() {
    let mut traffic = Traffic::after(180, &USUAL).crash_and_promote("m1", "r1");

    assert_eq!(traffic.run(420, &[OTHERS]).finding(CODE).situation, "clients_absent");

    let checked = traffic.crash_and_promote("r1", "m1").run(120, &[OTHERS]);
    assert_eq!(evidence(checked.finding(CODE), "commands_before"), "1000.0/s");
}

#[test]
fn harmless_failovers_have_no_finding() {
    let followed = [("r1", COMMANDS, 900), OTHERS];
    let mut burst = Traffic::after(180, &USUAL);
    burst.run(60, &[("m1", COMMANDS, 50_000), OTHERS]);
    let mut ended = Traffic::after(300, &USUAL);
    ended.run(120, &[OTHERS]);

    let cases: [(&str, Traffic, &[Rate]); 6] = [
        ("clients follow", Traffic::after(180, &USUAL), &followed),
        ("a burst came before", burst, &followed),
        ("the load had ended", ended, &[OTHERS]),
        (
            "all shards have less",
            Traffic::after(180, &USUAL),
            &[("r1", COMMANDS, 300), ("m2", COMMANDS, 300)],
        ),
        ("readers stay", Traffic::after(180, &USUAL), &[("r1", COMMANDS, 100), ("m1", HITS, 900), OTHERS]),
        ("few commands", Traffic::after(180, &[("m1", COMMANDS, 15), OTHERS]), &[OTHERS]),
    ];

    for (what, traffic, rates) in cases {
        let mut traffic = traffic.promote("r1");

        assert!(traffic.run(150, rates).is_clear(CODE), "{what}");
        assert!(!traffic.has_fired, "{what}");
    }
}

#[test]
fn only_clients_with_recent_commands_for_keys_and_without_readonly_count() {
    let lines = [
        "name=search idle=10 flags=N cmd=get",
        "name=shop idle=0 flags=N cmd=set",
        "name=shop idle=0 flags=x cmd=xinfo|stream",
        "name= idle=0 flags=N cmd=get lib-name=ioredis",
        "name= idle=0 flags=N cmd=get",
        "name=\u{1b}cmd=ping idle=0 flags=N cmd=get",
        "name=followed idle=11 flags=N cmd=get",
        "name=reader idle=0 flags=r cmd=get",
        "name=primary idle=0 flags=M cmd=set",
        "name=refresh idle=0 flags=N cmd=cluster|slots",
        "name=damaged idle=",
    ];
    let reply = lines.map(|line| format!("id=1 laddr=[::2]:1 addr=[::1]:5 {line}\n")).concat();

    assert_eq!(
        parse_redirected_clients(reply.as_bytes()).to_string(),
        "shop (2), [::1] (1), ioredis at [::1] (1), search (1), \u{fffd}cmd=ping (1)"
    );

    let many = (0..100).map(|n| format!("addr=h:1 name={n:x<500} idle=0 flags=N cmd=get\n"));
    let text = parse_redirected_clients(many.collect::<String>().as_bytes()).to_string();
    assert!(text.ends_with("and 92 more"), "{text}");
    assert!(text.len() < 500, "{text}");
}

#[test]
fn clients_that_sent_readonly_count_only_if_they_write() {
    let count = |command: &str| {
        let line = format!("id=1 addr=10.0.0.9:5 name=shop idle=0 flags=r cmd={command}\n");
        parse_redirected_clients(line.as_bytes()).count
    };

    for write in
        ["set", "hincrby", "xgroup|create", "getex", "blpop", "json.set", "JSON.ARRAPPEND", "bf.madd"]
    {
        assert_eq!(count(write), 1, "{write}");
    }

    for read in
        ["get", "xinfo|stream", "touch", "evalsha", "exec", "json.get", "FT.SEARCH", "readonly", "ping"]
    {
        assert_eq!(count(read), 0, "{read}");
    }
}

#[test]
fn commands_without_keys_that_the_old_primary_still_runs_are_not_missing() {
    // The old primary also runs the 400 writes of the new primary.
    let mut traffic = Traffic::after(180, &USUAL).crash_and_promote("m1", "r1");
    traffic.run(300, &[("r1", COMMANDS, 401), ("m1", COMMANDS, 1000), OTHERS]);
    assert!(!traffic.has_fired);

    let mut traffic = Traffic::after(180, &USUAL).crash_and_promote("m1", "r1");
    traffic.run(300, &[("r1", COMMANDS, 401), ("m1", COMMANDS, 400), OTHERS]);
    assert!(traffic.has_fired);
}

#[test]
fn job_that_ends_around_a_handover_is_no_finding_also_if_the_old_primary_is_stopped() {
    for is_stopped in [false, true] {
        let mut traffic = Traffic::after(180, &USUAL).promote("r1");
        if is_stopped {
            traffic.cluster = traffic.cluster.kill("m1");
        }

        traffic.run(240, &[("r1", COMMANDS, 101), OTHERS]);

        assert!(!traffic.has_fired, "{is_stopped}");
    }
}

#[test]
fn job_that_has_ended_before_a_crash_is_not_missing() {
    let mut traffic = Traffic::after(300, &USUAL);
    traffic.run(30, &[("m1", COMMANDS, 101), OTHERS]);
    let mut traffic = traffic.crash_and_promote("m1", "r1");

    traffic.run(150, &[("r1", COMMANDS, 101), OTHERS]);

    assert!(!traffic.has_fired);
}

#[test]
fn handover_is_no_excuse_if_the_old_primary_had_clients_when_it_stopped() {
    let stop_after = |seconds, rates: &[Rate]| {
        let mut traffic = Traffic::after(180, &USUAL).promote("r1");
        traffic.run(seconds, rates);
        traffic.cluster = traffic.cluster.kill("m1");
        traffic.run(120, &[OTHERS])
    };

    assert_eq!(stop_after(60, &STUCK).finding(CODE).situation, "clients_absent");
    assert_eq!(stop_after(15, &STUCK).finding(CODE).situation, "clients_absent");
    assert!(stop_after(60, &[OTHERS]).is_clear(CODE), "the old primary has shown that no client stayed");
}

#[test]
fn requests_that_fail_on_a_removed_node_are_reported() {
    let cases = [(Traffic::after(180, &USUAL).promote("r1"), "m1"), (Traffic::after(30, &USUAL), "r3")];

    for (mut traffic, name) in cases {
        traffic.cluster = traffic.cluster.strangers(&[name]);
        assert!(traffic.run(120, &[OTHERS]).is_clear("requests_failing"));

        let checked = traffic.run(150, &[OTHERS, (name, "errorstat_CLUSTERDOWN", 30)]);
        let start = format!("30 requests/s fail with CLUSTERDOWN on {}", traffic.cluster.address(name));
        assert!(checked.finding("requests_failing").summary().starts_with(&start));
        assert_eq!(checked.is_due("requests_failing"), Some(true));
        assert!(!traffic.has_fired);

        assert!(traffic.run(30, &[OTHERS]).is_clear("requests_failing"));
    }
}
