//! What loads the cluster bus. The proportions of the counters are those of real servers.

use crate::checks::polls::{PollSequence, healthy, on_all, poll_twice};
use common::scenario::{CheckedPoll, commands, evidence};
use common::simulated_cluster::Cluster;

const CODE: &str = "gossip_rate_high";

/// Messages per second, by the end of the name of their counter.
type Rates = &'static [(&'static str, u64)];

/// Lets the messages of a node grow by these rates for one poll interval.
fn add_messages(mut cluster: Cluster, name: &str, rates: &[(&str, u64)]) -> Cluster {
    let mut sent = 2010;
    for (kind, rate) in rates {
        let before = match *kind {
            "ping_sent" | "pong_received" => 1000,
            "pong_sent" | "ping_received" => 1010,
            _ => 0,
        };
        if kind.ends_with("_sent") {
            sent += rate * 5;
        }

        let count = (before + rate * 5).to_string();
        cluster = cluster.cluster_info(name, &format!("cluster_stats_messages_{kind}"), &count);
    }

    cluster.cluster_info(name, "cluster_stats_messages_sent", &sent.to_string())
}

fn poll_sending(cluster: &Cluster, rates: &[(&str, u64)]) -> CheckedPoll {
    poll_twice(cluster, &add_messages(cluster.clone(), "m1", rates))
}

fn find_note<'a>(checked: &'a CheckedPoll, code: &str) -> Option<&'a str> {
    checked.0.notes.iter().find(|note| note.code == code).map(|note| &*note.content.summary().leak())
}

#[track_caller]
fn assert_cause(checked: &CheckedPoll, words: &str, situation: &str) {
    let finding = checked.finding(CODE);
    assert!(finding.details.split(". ").next().unwrap().contains(words), "{}", finding.summary());
    assert_eq!(finding.situation, situation);
}

#[test]
fn second_sentence_names_the_cause_of_most_messages() {
    // The rates, words of the sentence, and the situation.
    let causes: [(Rates, &str, &str); 10] = [
        (&[("module_sent", 50), ("ping_sent", 9)], "a module", "module_messages"),
        (
            &[("meet_sent", 8), ("ping_sent", 10), ("pong_received", 14)],
            "it runs CLUSTER MEET",
            "meet_in_a_loop",
        ),
        (
            &[("meet_received", 8), ("ping_received", 9), ("pong_sent", 17)],
            "another node runs",
            "meet_in_a_loop",
        ),
        (&[("fail_sent", 12)], "FAIL messages", "topology_keeps_changing"),
        (&[("auth-req_sent", 10), ("pong_sent", 12)], "elections", "elections_repeat"),
        (&[("update_sent", 12)], "UPDATE messages", "peer_is_outdated"),
        (&[("pong_sent", 30), ("ping_received", 1)], "announcing changes", "node_is_reconfigured"),
        (&[("ping_sent", 11), ("pong_received", 1)], "no ping is answered", "connections_fail"),
        (&[("ping_sent", 20), ("pong_received", 20)], "pings its peers too often", "pings_are_frequent"),
        (&[("ping_received", 20), ("pong_sent", 20)], "ping it too often", "pings_are_frequent"),
    ];

    for (rates, words, situation) in causes {
        assert_cause(&poll_sending(&healthy(), rates), words, situation);
    }
}

#[test]
fn closed_links_explain_the_pings_on_both_ends() {
    let closing = healthy().cluster_info("m1", "total_cluster_links_buffer_limit_exceeded", "60");
    let sender = add_messages(closing.clone(), "m1", &[("ping_sent", 14), ("pong_received", 14)]);
    let peer = add_messages(closing, "m2", &[("ping_received", 14), ("pong_sent", 14)]);

    for after in [sender, peer] {
        assert_cause(&poll_twice(&healthy(), &after), "cluster-link-sendbuf-limit", "links_overflow");
    }
}

#[test]
fn steps_for_a_node_that_is_met_lead_to_the_sender() {
    let met = add_messages(healthy(), "m1", &[("meet_received", 8), ("pong_sent", 17), ("ping_received", 9)]);

    let checked = poll_twice(&healthy(), &add_messages(met, "m2", &[("meet_sent", 2)]));

    assert!(commands(&checked, CODE)[0].contains("-h 10.0.0.2 "));
}

#[test]
fn publish_is_a_note_below_the_limit_in_bytes_and_a_finding_above_it() {
    assert!(poll_sending(&healthy(), &[("publish_sent", 20)]).0.notes.is_empty());

    let below = poll_sending(&healthy(), &[("publish_sent", 1500)]);
    let note = find_note(&below, "publish_loads_bus").unwrap();
    assert!(note.starts_with("PUBLISH sends an estimated 3.6 MB/s"), "{note}");
    assert!(note.contains("SPUBLISH"), "{note}");
    assert!(below.is_clear(CODE));

    let above = poll_sending(&healthy(), &[("publish_sent", 5000)]);
    assert_cause(&above, "each message goes to every node", "publish");

    let sharded = poll_sending(&healthy(), &[("publishshard_sent", 50_000)]);
    assert!(sharded.is_clear(CODE));
    assert!(sharded.0.notes.is_empty());
}

#[test]
fn valkey_has_short_headers_and_counts_the_bytes() {
    let valkey = healthy().info("m1", "valkey_version", "8.1.1");

    let estimated = poll_sending(&valkey, &[("publish_sent", 5000)]);
    assert!(estimated.is_clear(CODE));
    assert!(find_note(&estimated, "publish_loads_bus").unwrap().contains("900.0 kB/s"));

    let counted = |bytes| valkey.clone().cluster_info("m1", "cluster_stats_pubsub_bytes_sent", bytes);
    let checked =
        poll_twice(&counted("0"), &add_messages(counted("100000000"), "m1", &[("publish_sent", 10)]));
    assert_eq!(evidence(checked.finding(CODE), "publish_bytes_per_second"), "20.0 MB");
}

#[test]
fn large_messages_count_unless_writes_explain_the_input() {
    let input = |bytes| healthy().info("m1", "total_net_input_bytes", bytes);
    let after = add_messages(input("20000000"), "m1", &[("publish_sent", 50)]);

    assert_cause(&poll_twice(&input("0"), &after), "each message goes to every node", "publish");
    assert!(poll_twice(&input("0"), &after.offset("m1", 20_000_000)).is_clear(CODE));
}

#[test]
fn pings_that_the_timeout_explains_are_a_note() {
    let with_timeout =
        |ms| on_all(healthy(), |cluster, name| cluster.setting(name, "cluster-node-timeout", ms));
    let pings = |rate| [("ping_sent", rate), ("pong_sent", rate)];

    let checked = poll_sending(&with_timeout("500"), &pings(17));
    assert!(find_note(&checked, "pings_load_bus").unwrap().contains("cluster-node-timeout is only 500 ms"));
    assert!(checked.is_clear(CODE));

    assert_eq!(find_note(&poll_sending(&with_timeout("2000"), &pings(5)), "pings_load_bus"), None);
}

#[test]
fn regular_pings_are_the_cause_if_the_limit_is_below_them() {
    let mut sequence = PollSequence::default();
    sequence.analyzer.setup.limits.gossip_factor = 0.5;
    sequence.poll(&healthy());

    let checked = sequence.poll(&add_messages(healthy(), "m1", &[("ping_sent", 3), ("pong_received", 3)]));

    assert_cause(&checked, "the cluster has 6 nodes", "regular_pings");
}

#[test]
fn unknown_kind_of_message_is_not_blamed_on_connections() {
    let checked = poll_sending(&healthy(), &[("future_sent", 50)]);
    assert_cause(&checked, "a kind that the exporter does not know", "unknown_messages");
}

#[test]
fn pings_to_a_failed_peer_behind_a_proxy_are_no_second_problem() {
    let unanswered = [("ping_sent", 21), ("pong_received", 1)];
    let dead_shard = healthy().kill("m2").kill("r2");

    assert!(poll_sending(&dead_shard, &unanswered).is_clear(CODE));
    assert!(poll_sending(&healthy().split(&["r2"]), &unanswered).is_clear(CODE));

    let with_module =
        poll_sending(&dead_shard, &[("ping_sent", 21), ("pong_received", 1), ("module_sent", 50)]);
    assert_eq!(with_module.finding(CODE).situation, "module_messages");
}

#[test]
fn peer_that_only_the_exporter_misses_explains_no_unanswered_pings() {
    let checked = poll_sending(&healthy().hide("r2"), &[("ping_sent", 21), ("pong_received", 1)]);

    assert_eq!(checked.finding(CODE).situation, "connections_fail");
}
