//! Which key prefixes get a label, what a sample costs, and where the prefixes are named.

use std::collections::BTreeSet;
use std::sync::Arc;

use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::{CommandId, OptIns};
use rce_cluster::model::read_failure::ReadFailure;
use rce_output::status::render_cluster_page;

use super::keyspace::{Access, Keyspace};
use super::random::Random;
use super::workloads::write_word;
use super::world::SLOW_INTERVAL;
use crate::checks::incidents::to_status;
use common::analyzed_replies::samples;
use common::html_page::Page;
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, Server};

/// Three shards whose keys are sampled after each poll.
struct SampledCluster {
    keys: Keyspace,
    cluster: Cluster,
    access: Access,
    analyzer: Analyzer,
    random: Random,
    polls: u32,
    /// The calls of the last round.
    calls: u64,
}

impl SampledCluster {
    fn new() -> Self {
        let mut analyzer = Analyzer::new();
        analyzer.setup.interval = SLOW_INTERVAL;
        Self {
            keys: Keyspace::new(),
            cluster: Cluster::healthy(3, 1).server(Server::Valkey9),
            access: Access::FREE,
            analyzer,
            random: Random::new(1),
            polls: 0,
            calls: 0,
        }
    }

    /// Writes keys whose names are `start` and a number.
    fn write(&mut self, start: &str, count: usize, value_bytes: usize, has_ttl: bool) {
        for number in 0..count {
            self.keys.insert("", format!("{start}{number}"), value_bytes, has_ttl);
        }
    }

    fn poll(&mut self, polls: usize) -> Arc<PollResult> {
        self.polls += 1;
        let mut cluster = self.cluster.clone().later(SLOW_INTERVAL * self.polls);
        for node in ["m1", "m2", "m3"] {
            let slots = cluster.seen(node, node).slots.clone();
            cluster = self.keys.add_to_info(cluster, Server::Valkey9, node, &slots);
        }

        let result = self.analyzer.analyze_without_replays(&cluster.replies());
        let history = &mut self.analyzer.history;
        self.calls =
            self.keys.take_samples(&result.view, history, &mut self.random, |_| self.access).values().sum();
        if polls > 1 { self.poll(polls - 1) } else { Arc::new(result) }
    }
}

fn list_labels(result: &PollResult) -> BTreeSet<String> {
    result.history.key_prefixes.prefixes.iter().map(|usage| usage.prefix.clone()).collect()
}

fn assert_labels<const N: usize>(result: &PollResult, labels: [&str; N]) {
    assert_eq!(list_labels(result), labels.map(str::to_owned).into());
}

#[test]
fn rare_prefixes_and_names_of_people_count_for_their_parents() {
    let mut cluster = SampledCluster::new();
    cluster.write("prod:carts:", 6000, 100, false);
    for number in 0..200 {
        cluster.write(&format!("prod:{}:", write_word(number)), 5, 100, false);
        cluster.write(&format!("user:{}:item:", write_word(number)), 120, 100, false);
    }

    let result = cluster.poll(6);

    assert_labels(&result, ["prod:carts", "prod", "user", "other"]);
    let keys = samples(&result).value("rediscluster_key_prefix_keys", &[("prefix", "prod")]);
    assert!((700.0..1300.0).contains(&keys), "{keys}");
}

#[test]
fn none_of_many_equal_tenants_gets_a_label_by_chance_and_a_large_one_does() {
    let mut cluster = SampledCluster::new();
    for number in 0..300 {
        cluster.write(&format!("{}:", write_word(number)), 150, 100, false);
    }
    cluster.write("acme:", 3000, 100, false);
    cluster.poll(1);

    for _ in 0..6 {
        assert_labels(&cluster.poll(1), ["acme", "other"]);
    }
}

#[test]
fn prefixes_beyond_the_limit_count_for_their_team_and_the_labels_stay() {
    let mut cluster = SampledCluster::new();
    for number in 0..35 {
        cluster.write(&format!("red:{}:", write_word(number)), 300, 100, false);
        cluster.write(&format!("blue:{}:", write_word(number)), 300, 100, false);
    }

    let labels = list_labels(&cluster.poll(3));

    assert_eq!(labels.len(), 51);
    for _ in 0..5 {
        let result = cluster.poll(1);
        let red = result.history.key_prefixes.prefixes.iter().filter(|it| it.prefix.starts_with("red"));
        assert!((9500.0..11_500.0).contains(&red.map(|usage| usage.keys).sum::<f64>()));
        assert_eq!(list_labels(&result), labels);
    }
}

#[test]
fn label_of_deleted_keys_is_zero_for_a_quarter_of_an_hour() {
    let mut cluster = SampledCluster::new();
    cluster.write("job:", 300, 100, false);
    cluster.poll(2);

    cluster.keys.remove(|_| true);

    assert_eq!(samples(&cluster.poll(2)).value("rediscluster_key_prefix_keys", &[("prefix", "job")]), 0.0);
    assert_labels(&cluster.poll(30), ["other"]);
}

#[test]
fn big_keys_are_unexplained_on_their_shard_and_hash_tables_are_not() {
    let mut cluster = SampledCluster::new();
    cluster.write("session:", 60_000, 100, false);
    cluster.write("video:{b}", 1, 30_000_000, false);

    let result = cluster.poll(3);

    let shard = &result.view.member(cluster.cluster.id("m1")).unwrap().shard;
    for (name, bytes) in &result.history.key_prefixes.unexplained_bytes {
        let truth = if name == shard { 30e6 } else { 0.0 };
        assert!((bytes - truth).abs() < 2e5, "{name}: {bytes}");
    }
}

#[test]
fn sample_has_less_than_half_as_many_calls_as_there_are_slots() {
    let mut cluster = SampledCluster::new();
    cluster.write("session:", 30_000, 100, true);
    cluster.write("bull:{mail}:", 10_000, 100, false);
    cluster.poll(1);

    for round in 0..4 {
        cluster.write(&format!("cart:{round}:"), 2000, 100, false);
        cluster.poll(1);
        assert!(cluster.calls < 16_384 / 2, "{}", cluster.calls);
    }
}

#[test]
fn few_large_values_under_a_new_hash_tag_show_in_the_next_sample() {
    let mut cluster = SampledCluster::new();
    cluster.write("session:", 45_000, 100, false);
    cluster.poll(2);

    cluster.write("reports:{b}:", 150, 20_000, false);
    cluster.write("exports:{c}:", 150, 20_000, false);

    assert_labels(&cluster.poll(2), ["session", "reports", "exports", "other"]);
}

#[test]
fn without_the_permission_for_ttls_only_their_metric_is_missing() {
    let mut cluster = SampledCluster::new();
    cluster.write("session:", 600, 100, true);
    cluster.write("cart:", 600, 100, false);
    cluster.access.refused = Some((CommandId::ExpiryTime, ReadFailure::Denied));

    let result = cluster.poll(2);

    assert_labels(&result, ["cart", "session", "other"]);
    assert_eq!(samples(&result).kind("rediscluster_key_prefix_memory_without_ttl_bytes"), None);
}

/// The first shard has 40 MB of sessions, and a `maxmemory` of 100 MB.
fn with_other_teams() -> SampledCluster {
    let mut cluster = SampledCluster::new();
    cluster.cluster = cluster.cluster.info("m1", "maxmemory", "100000000");
    cluster.write("web:sessions:", 12_000, 10_000, true);
    cluster.write("prod:carts:", 6000, 100, false);
    cluster
}

fn read_notification(result: &PollResult) -> String {
    let alert = result.alerts.iter().find(|alert| alert.check == "memory_exhaustion" && alert.is_due);
    alert.unwrap().message.as_ref().unwrap().finding.clone()
}

#[test]
fn notification_about_full_memory_names_the_prefix_that_grew_and_not_the_largest() {
    for (has_ttl, words) in [(false, "without a TTL"), (true, "with a TTL")] {
        let mut cluster = with_other_teams();
        cluster.write("prod:reports:{b}:", 200, 20_000, has_ttl);
        cluster.cluster = cluster.cluster.info("m1", "maxmemory", "85000000");
        cluster.poll(3);

        cluster.write("prod:reports:{b}:", 1500, 20_000, has_ttl);

        let text = read_notification(&cluster.poll(13));
        let named = format!("MB {words} under the key prefix \"prod:reports\", which grew most: by 2");
        assert!(text.contains(&named), "{text}");
    }
}

#[test]
fn notification_names_the_largest_prefix_if_nothing_was_seen_to_grow() {
    let mut cluster = with_other_teams();
    cluster.write("prod:reports:{b}:", 2400, 20_000, false);

    let text = read_notification(&cluster.poll(13));

    assert!(text.contains("without a TTL under the key prefix \"prod:reports\", its largest."), "{text}");
}

#[test]
fn notification_blames_no_prefix_for_a_big_key_that_the_samples_miss() {
    let mut cluster = with_other_teams();
    cluster.poll(3);

    cluster.write("video:{b}", 1, 48_000_000, false);

    let text = read_notification(&cluster.poll(13));
    assert!(!text.contains("prefix"), "{text}");
}

#[test]
fn table_keeps_its_largest_rows_and_one_for_the_rest() {
    let mut cluster = SampledCluster::new();
    for number in 0..12 {
        cluster.write(&format!("{}:", write_word(number)), 500, 100, false);
    }
    cluster.write("", 3000, 10_000, false);

    let checked = CheckedPoll(Arc::into_inner(cluster.poll(3)).unwrap());

    let page = Page::read_with_any_words(&render_cluster_page(&to_status(&checked)));
    let table = &page.class("usage").next().unwrap().text;
    for row in ["other", "5 more prefixes", "not explained"] {
        assert!(table.contains(row), "{row}: {table}");
    }
}

#[test]
fn page_names_the_settings_that_are_off() {
    let read_page = |opt_ins| {
        let mut analyzer = Analyzer::new();
        analyzer.setup.opt_ins = opt_ins;
        render_cluster_page(&to_status(&analyzer.poll(&Cluster::healthy(3, 1))))
    };

    let by_default = read_page(OptIns::default());
    let with_prefixes = read_page(OptIns { key_prefixes: true, ..OptIns::default() });

    assert!(by_default.contains("key_prefixes: true") && by_default.contains("client_stats: true"));
    assert!(!with_prefixes.contains("key_prefixes: true") && with_prefixes.contains("client_stats: true"));
}
