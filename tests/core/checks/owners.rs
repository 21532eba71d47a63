//! The labels of owner and environment, and which clusters are unreachable together.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_analysis::unreachable_together::UnreachableClusters;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::cluster_nodes::FailureFlag;

use common::analyzed_replies::samples;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

fn with_dead_shard(second: u64) -> Cluster {
    Cluster::healthy(3, 0).kill("m1").seen_by_all("m1", FailureFlag::Fail).later(Duration::from_secs(second))
}

/// Polls with this owner. Returns the series of the alert as `OWNER=VALUE`.
fn poll_alerts(analyzer: &mut Analyzer, owner: Option<&str>, second: u64) -> Vec<String> {
    analyzer.setup.labels.owner = owner.map(Arc::from);
    analyzer.setup.interval = Duration::from_secs(300);

    let samples = samples(&Arc::new(analyzer.poll(&with_dead_shard(second)).0));

    let series = samples.all("rediscluster_alert", &[("check", "slots_uncovered")]);
    let series =
        series.filter(|(labels, _)| labels.get("redis_shard").is_some_and(|shard| !shard.is_empty()));
    let texts =
        series.map(|(labels, value)| format!("{}={value}", labels.get("redis_owner").map_or("", |it| it)));
    Vec::from_iter(BTreeSet::from_iter(texts))
}

#[test]
fn only_up_and_alert_get_the_labels_and_values_stay_text() {
    let owner = r#"a "b" \n, é}"#;

    let mut analyzer = Analyzer::new();
    let plain = samples(&Arc::new(analyzer.poll(&Cluster::healthy(3, 1)).0));
    assert!(plain.iter().all(|(_, labels, _)| !labels.contains_key("redis_owner")));

    let mut analyzer = Analyzer::new();
    analyzer.setup.labels = ClusterLabels { owner: Some(owner.into()), environment: Some("test".into()) };
    let labelled = samples(&Arc::new(analyzer.poll(&Cluster::healthy(3, 1)).0));

    assert_eq!(labelled.series(), plain.series());
    for (name, labels, _) in labelled.iter() {
        let found = ["redis_owner", "redis_environment"].map(|label| labels.get(label).map(String::as_str));
        let has_labels = ["rediscluster_up", "rediscluster_alert"].contains(&name);
        assert_eq!(found, [owner, "test"].map(|value| has_labels.then_some(value)), "{name}");
    }
}

#[test]
fn alert_of_a_former_owner_is_reported_as_ended_for_ten_minutes() {
    let mut analyzer = Analyzer::new();
    poll_alerts(&mut analyzer, None, 0);

    assert_eq!(poll_alerts(&mut analyzer, None, 60), ["=1"]);
    assert_eq!(poll_alerts(&mut analyzer, Some("a"), 120), ["=0", "a=1"]);
    assert_eq!(poll_alerts(&mut analyzer, Some("b"), 180), ["=0", "a=0", "b=1"]);
    assert_eq!(poll_alerts(&mut analyzer, Some("a"), 480), ["=0", "a=1", "b=0"]);
    assert_eq!(poll_alerts(&mut analyzer, Some("a"), 780), ["a=1", "b=0"]);
    assert_eq!(poll_alerts(&mut analyzer, Some("a"), 1080), ["a=1"]);
}

#[test]
fn state_file_remembers_the_former_owner() {
    let mut analyzer = Analyzer::new();
    poll_alerts(&mut analyzer, Some("a"), 0);
    assert_eq!(poll_alerts(&mut analyzer, Some("a"), 60), ["a=1"]);

    analyzer.restart(with_dead_shard(70).time());
    assert_eq!(poll_alerts(&mut analyzer, Some("b"), 70), ["a=0", "b=1"]);
}

/// The clusters of one exporter, which are polled every ten seconds in their order.
struct Fleet {
    clusters: Vec<(AnalysisSettings, History)>,
    unreachable: UnreachableClusters,
    second: u64,
}

impl Fleet {
    fn new(size: usize) -> Self {
        let interval = Duration::from_secs(10);
        let settings = |number: usize| AnalysisSettings {
            cluster: number.to_string().into(),
            interval,
            ..Default::default()
        };
        let clusters = Vec::from_iter((0..size).map(|number| (settings(number), History::default())));

        let mut unreachable = UnreachableClusters::default();
        unreachable.set_clusters(clusters.iter().map(|(settings, _)| Arc::clone(&settings.cluster)));
        Self { clusters, unreachable, second: 0 }
    }

    fn poll_cluster(&mut self, number: usize, replies: bool) -> PollResult {
        let cluster = Cluster::healthy(1, 0).later(Duration::from_secs(self.second));
        let cluster = if replies { cluster } else { cluster.kill("m1") };
        let (settings, history) = &mut self.clusters[number];
        poll_result::analyze(settings, &cluster.replies(), history, cluster.time(), Duration::ZERO)
    }

    /// Polls `times` times. In `clusters`, an unreachable cluster is `x` and any other is `.`.
    /// Returns the last value of the gauge for each cluster, or `-` if it has none.
    fn poll(&mut self, times: usize, clusters: &str) -> String {
        let mut values = String::new();
        for _ in 0..times {
            self.second += 10;
            values.clear();
            for (number, state) in clusters.chars().enumerate() {
                let result = self.poll_cluster(number, state == '.');

                values.push(match self.unreachable.update(&result) {
                    Some(true) => '1',
                    Some(false) => '0',
                    None => '-',
                });
            }
        }
        values
    }
}

#[test]
fn clusters_are_together_if_three_and_half_of_all_are_unreachable() {
    for (clusters, wanted) in [
        ("xx", "00"),
        ("xx.", "00-"),
        ("xxx", "111"),
        ("xxx...", "111---"),
        ("xxx....", "000----"),
        ("x.x.x.x", "1-1-1-1"),
    ] {
        let mut fleet = Fleet::new(clusters.len());
        fleet.poll(1, &".".repeat(clusters.len()));

        assert_eq!(fleet.poll(2, clusters), wanted, "{clusters}");
    }
}

#[test]
fn no_cluster_is_alone_while_first_polls_can_change_that() {
    assert_eq!(Fleet::new(4).poll(1, "xxxx"), "--11");
    assert_eq!(Fleet::new(4).poll(1, "..xx"), "--00");
}

#[test]
fn returned_cluster_keeps_the_label_until_its_alert_ends_and_the_last_one_loses_it() {
    let mut fleet = Fleet::new(4);
    fleet.poll(1, "....");

    assert_eq!(fleet.poll(8, "xxxx"), "1111");
    assert_eq!(fleet.poll(2, "..xx"), "1111");
    assert_eq!(fleet.poll(1, "...x"), "1111");
    assert_eq!(fleet.poll(1, "...x"), "1110");

    let is_due =
        |result: PollResult| result.alerts.iter().any(|it| it.check == "cluster_unreachable" && it.is_due);
    let mut values = fleet.poll(1, "...x");
    while values != "---0" {
        assert!(fleet.second < 1000, "{values}");
        assert!(values.ends_with('0'), "{values}");
        assert!(!values.starts_with('0'), "{values}");
        values = fleet.poll(1, "...x");
    }

    assert!(!is_due(fleet.poll_cluster(0, true)));
}

#[test]
fn cluster_that_fails_first_in_another_outage_has_the_label_at_once() {
    let mut fleet = Fleet::new(3);
    fleet.poll(1, "...");

    assert_eq!(fleet.poll(2, "xxx"), "111");
    assert_eq!(fleet.poll(3, "..."), "---");
    assert_eq!(fleet.poll(1, "x.."), "1--");
    assert_eq!(fleet.poll(3, "x.."), "0--");

    fleet.poll(60, "...");
    assert_eq!(fleet.poll(1, ".x."), "-0-");
}
