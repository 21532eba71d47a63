//! What the rules make of restarts, failed scrapes and pairs of exporters, at several intervals of scrapes and evaluations.
//!
//! A timeline has one character for each minute; the last one goes on. Of a series: a digit is its value, `N` is -1, `-` is absent,
//! and `!` is one failed scrape followed by the value of before. Of an alert: `F` fires at every evaluation, `.` at none, and
//! `?` depends on the interval. `P` is a `1` of an exporter that also reports the alert as planned.

use std::fs;

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::find_check;
use serde_json::{Value, json};

use super::{alerts, installed_program, run};

/// Length of all timelines.
const MINUTES: usize = 18;

/// Name, checks, and rows of `SOURCE[/SHARD] TIMELINE`. The source is `alert`, or the exporter `a` or `b` with its
/// `rediscluster_alert`. The source `planned` is the alert with that label,
/// and `old` is an exporter without `rediscluster_alert_planned`. `finding` and `up` are these metrics of `b`, `memory` is its
/// finding of `memory_exhaustion`, and `related` is the alert with the label `related_check`. `alias` is the metric by which `a`
/// tells that others call this shard `x`. `foreign` is a pending alert of a user's own rule for the check.
type Case = (&'static str, &'static [&'static str], &'static [&'static str]);

/// One check for each form of an expression.
const ORDINARY: &[&str] = &[
    "slots_uncovered",
    "node_failed",
    "failover_happened",
    "replication_lag",
    "migration_stalled",
    "keys_flushed",
];
/// Their alerts also end with the 0 of an exporter that has never reported them.
const STATES: &[&str] = &[
    "slots_uncovered",
    "node_failed",
    "commands_refused",
    "split_brain",
    "replication_lag",
    "migration_stalled",
];
const EVENTS: &[&str] = &["failover_happened", "data_lost", "keys_flushed"];
const DEAD_SHARDS: &[&str] = &["slots_uncovered", "node_failed"];
const FAILOVER: &[&str] = &["failover_happened"];
const UNREACHABLE: &[&str] = &["cluster_unreachable"];

#[rustfmt::skip]
const CASES: &[Case] = &[
    ("two exporters make one alert", ORDINARY, &[
        "a/s     --110",
        "b/s     --1110",
        "a       0---0",
        "alert/s ..FFF."]),
    ("the only exporter restarts and counts the hold again", ORDINARY, &[
        "a/s     11---10",
        "alert/s FFFFFF."]),
    ("the exporter returns with another address", ORDINARY, &[
        "a/s     11-",
        "b/s     ----10",
        "alert/s FFFFF."]),
    ("the problem ends during a restart with a state file, and later gaps do not bring the alert back", ORDINARY, &[
        "a/s     11-0!0---0",
        "alert/s FFF."]),
    ("the problem ends during a restart without a state file", STATES, &[
        "a/s     11-",
        "a       ---00!0---0",
        "alert/s FFF?."]),
    ("the alert of a replaced exporter does not return with that of another shard", STATES, &[
        "a/s     11-",
        "b       --00-",
        "b/t     -----110",
        "alert/s FF?.",
        "alert/t .....FF."]),
    ("the first polls of a new exporter miss the problem", &["slots_uncovered", "split_brain"], &[
        "a/s     11-",
        "b       --0-",
        "b/s     ----10",
        "alert/s FFFFF."]),
    ("a new exporter has only one of two problems", STATES, &[
        "a/s     11-",
        "a/t     11-",
        "b       ---0",
        "b/t     ---1",
        "alert/s FFF?.",
        "alert/t F"]),
    ("a new exporter has another name for a dead shard, and a second shard dies", DEAD_SHARDS, &[
        "a/s     11-",
        "alias/s 22-",
        "b       ---0",
        "b/x     ---11111111111110",
        "b/t     -----10",
        "alert/s FFFFFFFFFFFFFFFF.",
        "alert/x .",
        "alert/t .....F."]),
    ("the exporter that has another name for a dead shard restarts much later", DEAD_SHARDS, &[
        "a/s     1-",
        "alias/s 2-",
        "b/x     --11111111111--10",
        "alert/s FFFFFFFFFFFFFFFF.",
        "alert/x ."]),
    ("the alert of another rule starts no alert", ORDINARY, &[
        "a       0-",
        "foreign -1",
        "alert   ."]),
    ("the exporters of a pair have different names for a dead shard", DEAD_SHARDS, &[
        "a/s     11110",
        "alias/s 222-",
        "b/x     -11110",
        "alert/s FFFFF.",
        "alert/x ."]),
    ("a new exporter has not seen the event", EVENTS, &[
        "a/s     11-",
        "a       ---0!0---0",
        "alert/s FFFFFFFFFFF?."]),
    ("one of two exporters dies or stops polling, and the other sees the end", ORDINARY, &[
        "a/s     11-",
        "b/s     1110!0--0",
        "alert/s FFF."]),
    ("an ended alert of an exporter that is gone does not return with that of another shard", ORDINARY, &[
        "a/s     1-",
        "b/s     110",
        "b/t     -----110",
        "alert/s FF.",
        "alert/t .....FF."]),
    ("an exporter is gone, and the other sees the end in one of two shards", ORDINARY, &[
        "a/s     1-",
        "b/s     1110",
        "b/t     1",
        "alert/s FFF."]),
    ("one of two shards recovers while the exporter is replaced without its state file", ORDINARY, &[
        "a/s       1-",
        "b/t       ---1",
        "finding/s -----1",
        "alert/s   FFFFFFFFFF?."]),
    ("after a restart, one shard completes its hold later than another", ORDINARY, &[
        "a/s       1-",
        "b/t       ---1",
        "finding/s --11111-",
        "b/s       ------10",
        "alert/s   FFFFFFF."]),
    ("a blind exporter does not end the alert of one that restarts", ORDINARY, &[
        "a/s     11---10",
        "b       0-",
        "up      0",
        "alert/s FFFFFF."]),
    ("refusals are related to full memory in their own shard, until their alert ends", &["commands_refused"], &[
        "memory/s  111-",
        "b/s       -1111-",
        "b/t       -1110-",
        "finding/s 1",
        "alert/s   .FFFFFFFFFFFFF?.",
        "related/s .FFFFFFFFFFFFF?.",
        "alert/t   .FFF.",
        "related/t ."]),
    ("an exporter that was cut off is gone, and the other restarts later", UNREACHABLE, &[
        "a       11-",
        "b       000----0",
        "alert   ."]),
    ("only one of two exporters sees the problem", ORDINARY, &[
        "a/s     -110",
        "b       0",
        "alert/s .FF."]),
    ("one shard recovers before another", ORDINARY, &[
        "a/s     10",
        "a/t     1110",
        "alert/s F.",
        "alert/t FFF."]),
    ("scrapes fail", ORDINARY, &[
        "a       0!1!!10!0",
        "alert   ..FFFF."]),
    ("no decision any more: no exporter, unknown results, or a removed cluster", ORDINARY, &[
        "a/s     1-",
        "alert/s FFFFFFFFFF?."]),
    ("a hold that runs or an unknown result starts no alert", ORDINARY, &[
        "a       0---0-",
        "alert   ."]),
    ("a long hold is counted again after a restart", &["fragmentation_high"], &[
        "a/s     1---------------10",
        "alert/s FFFFFFFFFFFFFFFFF."]),
    ("a handover keeps its label through failed scrapes and a restart", FAILOVER, &[
        "a/s       -P!P--P0",
        "planned/s .FFFFFF.",
        "alert/s   ."]),
    ("a handover keeps its label when its exporter is gone", FAILOVER, &[
        "a/s       P-",
        "planned/s FFFFFFFFFF?.",
        "alert/s   ."]),
    ("a failure follows a handover, and another shard has only a handover", FAILOVER, &[
        "a/s       PP110",
        "a/t       PPPP0",
        "planned/s FF.",
        "alert/s   ..FF.",
        "planned/t FFFF.",
        "alert/t   ."]),
    ("only one of two exporters confirms a handover", FAILOVER, &[
        "a/s       PPP0",
        "b/s       1110",
        "planned/s .",
        "alert/s   FFF."]),
    ("one exporter confirms a handover and dies, and the other sees a failure", FAILOVER, &[
        "a/s       P-",
        "b/s       PP1111111111110",
        "planned/s FF.",
        "alert/s   ..FFFFFFFFFFFF."]),
    ("an old exporter confirms nothing", FAILOVER, &[
        "old/s     110",
        "a/s       PP0",
        "old/t     110",
        "planned/s .",
        "alert/s   FF.",
        "alert/t   FF."]),
    ("one exporter is cut off, and the other ends later", UNREACHABLE, &[
        "a       111111110",
        "b       00!0-",
        "alert   .....?FF."]),
    ("an exporter that has stopped polling does not hold back the page", UNREACHABLE, &[
        "a       0-110",
        "up      1",
        "alert   ..FF."]),
    ("all exporters lose the cluster and restart", UNREACHABLE, &[
        "a       0-1---10",
        "b       0-1---10",
        "alert   ..FFFFF."]),
];

/// With one scrape a minute, the exporter that sees nothing has the only recent decision.
#[rustfmt::skip]
const WITH_FREQUENT_SCRAPES: Case =
    ("a scrape of the only exporter that sees the problem fails", ORDINARY, &[
        "a/s     1!10",
        "b       0",
        "alert/s FFF."]);

fn minutes(timeline: &str) -> impl Iterator<Item = char> {
    timeline.chars().chain(timeline.chars().last().into_iter().cycle()).take(MINUTES)
}

/// The samples of a timeline in promtool's notation.
pub(super) fn format_samples(timeline: &str, per_minute: usize) -> String {
    let mut samples = Vec::new();
    let mut value = "stale";

    for minute in minutes(timeline) {
        value = match minute {
            '0' => "0",
            '2' => "2",
            'N' => "-1",
            '1' | 'P' => "1",
            '!' => value,
            _ => "stale",
        };
        samples.push(if minute == '!' { "stale" } else { value });
        samples.extend(vec![value; per_minute - 1]);
    }
    samples.join(" ")
}

/// One test for all cases, each of which is a cluster: evaluations are what takes time.
#[derive(Default)]
struct PromtoolTest {
    evaluations_per_minute: usize,
    series: Vec<Value>,
    expectations: Vec<Value>,
}

impl PromtoolTest {
    fn add_row(&mut self, cluster: &str, check: &str, row: &str, per_minute: usize) {
        let (source, timeline) = row.split_once(' ').unwrap();
        let (source, shard) = source.split_once('/').unwrap_or((source, ""));
        // A node has the same label under the alias of its shard.
        let node = if check == "node_failed" { shard.replace('x', "s") } else { String::new() };
        let node = if node.is_empty() { node } else { format!(",redis_node={node:?}") };
        let shard = if shard.is_empty() { String::new() } else { format!(",redis_shard={shard:?}") };
        let place = format!("redis_cluster={cluster:?},check={check:?}{shard}{node}");
        let instance = format!("instance=\"{source}, {cluster}\"");
        let of_b = format!("instance=\"b, {cluster}\",redis_cluster={cluster:?}");

        let names = match source {
            "alert" => return self.expect(&format!("{place},planned=\"\""), timeline.trim()),
            "planned" => {
                return self.expect(&format!("{place},planned=\"true\""), timeline.trim());
            }
            "related" => {
                return self.expect(&format!("{place},related_check!=\"\""), timeline.trim());
            }
            "finding" => vec![format!("rediscluster_finding{{{of_b},check={check:?}{shard}}}")],
            "memory" => vec![format!("rediscluster_finding{{{of_b},check=\"memory_exhaustion\"{shard}}}")],
            "alias" => vec![format!(
                "rediscluster_shard_alias_timestamp_seconds{{redis_cluster={cluster:?},alias=\"x\"{shard}}}"
            )],
            "foreign" => vec![format!("ALERTS{{alertname=\"Own\",alertstate=\"pending\",{place}}}")],
            "up" => vec![format!("rediscluster_up{{{of_b}}}")],
            "a" | "b" | "old" => vec![format!("rediscluster_alert{{{instance},{place}}}")],
            _ => panic!("unknown source {source}"),
        };

        let values = format_samples(timeline.trim(), per_minute);
        self.series.extend(names.iter().map(|name| json!({ "series": name, "values": values })));

        if FAILOVER.contains(&check) && ["a", "b"].contains(&source) {
            let name = format!("rediscluster_alert_planned{{{instance},{place}}}");
            let values = format_samples(&timeline.trim().replace('1', "0"), per_minute);
            self.series.push(json!({ "series": name, "values": values }));
        }
    }

    fn expect(&mut self, place: &str, timeline: &str) {
        for (minute, state) in minutes(timeline).enumerate().filter(|(_, state)| *state != '?') {
            self.expectations.push(json!({
                "expr": format!("sum(count_over_time(ALERTS{{alertstate=\"firing\",{place}}}[59s])) or vector(0)"),
                "eval_time": format!("{minute}m58s"),
                "exp_samples": [{ "labels": "{}", "value": if state == 'F' { self.evaluations_per_minute } else { 0 } }],
            }));
        }
    }
}

/// The seconds between scrapes and between evaluations, and whether the ruler stores the series `ALERTS`.
struct Ruler {
    scrape: usize,
    evaluation: usize,
    stores_alerts: bool,
}

fn assert_timelines(Ruler { scrape, evaluation, stores_alerts }: Ruler) {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };

    let mut rules = alerts();
    rules.retain(|rule| CASES.iter().flat_map(|case| case.1).any(|check| rule["labels"]["check"] == *check));
    // Texts have tests of their own.
    for rule in &mut rules {
        rule["annotations"] = json!({});
    }
    let rules = json!({ "groups": [{ "name": "health", "rules": rules }] }).to_string();
    let rules = if stores_alerts { rules } else { rules.replace("ALERTS", "no_series") };

    let mut cases = CASES.to_vec();
    if scrape < 60 {
        cases.push(WITH_FREQUENT_SCRAPES);
    }

    let mut test = PromtoolTest { evaluations_per_minute: 60 / evaluation, ..PromtoolTest::default() };
    for (name, checks, rows) in cases {
        for check in checks {
            let is_p1 = find_check(check).unwrap().severity == Severity::P1;
            if !stores_alerts && !is_p1 {
                continue;
            }
            for row in rows {
                test.add_row(&format!("{name} ({check})"), check, row, 60 / scrape);
            }
        }
    }

    let test = json!({ "interval": format!("{scrape}s"), "input_series": test.series, "promql_expr_test": test.expectations });
    let text = json!({ "rule_files": ["rules.json"], "evaluation_interval": format!("{evaluation}s"), "tests": [test] });

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("test.json");
    fs::write(directory.path().join("rules.json"), rules).unwrap();
    fs::write(&file, text.to_string()).unwrap();
    run(&promtool, &["test", "rules"], &[file]);
}

#[test]
fn alerts_follow_the_decisions_at_intervals_of_5_15_and_60_seconds() {
    for seconds in [5, 15, 60] {
        assert_timelines(Ruler { scrape: seconds, evaluation: seconds, stores_alerts: true });
    }
}

#[test]
fn alerts_follow_the_decisions_if_scrapes_are_rarer_than_evaluations() {
    assert_timelines(Ruler { scrape: 60, evaluation: 15, stores_alerts: true });
}

#[test]
fn p1_alerts_follow_the_decisions_on_a_ruler_that_does_not_store_its_alerts() {
    assert_timelines(Ruler { scrape: 60, evaluation: 60, stores_alerts: false });
}
