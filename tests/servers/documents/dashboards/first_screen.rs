//! What the top of a dashboard shows in an incident. promtool evaluates its queries on given series.

use std::process::Command;

use serde_json::{Value, json};

use super::file::{Dashboard, all_dashboards};
use crate::common::real_servers::available;

const HEADLINE: &str = "cluster: What is wrong, and what to do first A";

const CAUSE: &str =
    "a:1 is full. First: Look at `a:1`. Step 2: Raise it. `redis-cli X` (Caution: y) Step 3: `redis-cli Z`";
const CAUSE_SHOWN: &str = "a:1 is full.\n\nFirst: Look at `a:1`. Step 2: Raise it.\n`redis-cli X` (Caution: y)\n (All steps: status page)";

fn series(metric: &str, labels: &str, value: f64) -> Value {
    json!({"series": format!(r#"rediscluster_{metric}{{job="j",redis_cluster="c",{labels}}}"#), "values": value.to_string()})
}

/// The series of a finding, with the text of each exporter for which its alert is due.
fn finding(check: &str, severity: &str, texts: &[&str]) -> Vec<Value> {
    let labels = format!("check={check:?},severity={severity:?}");
    let mut all = vec![series("check_firing", &labels, 1.0), series("finding", &labels, 1.0)];
    for (exporter, text) in texts.iter().enumerate() {
        all.push(series(
            "alert_text",
            &format!(r#"instance="{exporter}",check={check:?},text={text:?}"#),
            1.0,
        ));
    }
    all
}

/// Checks the rows of the query at `location`: the label `says`, and the sum of the values with it.
fn assert_rows(location: &str, input: &[Value], rows: &[(&str, f64)]) {
    if !available("promtool") {
        return;
    }
    let (_, query) =
        all_dashboards().iter().flat_map(Dashboard::queries).find(|(at, _)| at == location).unwrap();
    let query = query.replace("$job", ".+").replace("$redis_cluster", "c");
    let mut samples = Vec::new();
    for (says, value) in rows {
        let labels = if says.is_empty() { "{}".to_owned() } else { format!("{{says={says:?}}}") };
        samples.push(json!({"labels": labels, "value": value}));
    }
    let case = json!({"expr": format!("sum by (says) ({query})"), "eval_time": "0m", "exp_samples": samples});
    let tests = json!({"tests": [{"interval": "1m", "input_series": input, "promql_expr_test": [case]}]});
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, tests.to_string()).unwrap();
    let output = Command::new("promtool").args(["test", "rules"]).arg(file.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

#[test]
fn most_urgent_cause_is_shown_once_up_to_its_first_command() {
    let consequence = format!("Writes fail. The steps are those of memory_exhaustion: {CAUSE}");
    let others =
        [finding("commands_refused", "P1", &[&consequence]), finding("node_slow", "P2", &["Slow."])].concat();
    for texts in [&[][..], &[CAUSE, &CAUSE.replace('Z', "Y")]] {
        let input = [finding("memory_exhaustion", "P1", texts), others.clone()].concat();
        assert_rows(HEADLINE, &input, &[(CAUSE_SHOWN, 1.0)]);
    }
}

#[test]
fn p1_in_its_hold_comes_before_a_p2_that_is_due() {
    let input = [finding("split_brain", "P1", &[]), finding("node_slow", "P2", &["Slow."])].concat();
    assert_rows(HEADLINE, &input, &[("split_brain", 1.0)]);
}

#[test]
fn unreachable_node_is_shown_unless_another_cause_names_it() {
    let mut input = finding("node_unreachable", "P2", &["No reply."]);
    assert_rows(HEADLINE, &input, &[("No reply.", 1.0)]);
    input.extend(finding("replication_lag", "P2", &["It lags."]));
    assert_rows(HEADLINE, &input, &[("It lags.", 1.0)]);
}

#[test]
fn reshard_is_one_line_unless_it_has_stalled() {
    let mut input = vec![series("migration_moved_slots", r#"source="a:1",target="b:1""#, 312.0)];
    let line = "Reshard in progress from a:1 to b:1: 312 slots moved so far. Let it finish.";
    assert_rows(HEADLINE, &input, &[(line, 1.0)]);
    input.extend(finding("migration_stalled", "P2", &["Stalled."]));
    assert_rows(HEADLINE, &input, &[("Stalled.", 1.0)]);
}

#[test]
fn unknown_share_of_failing_commands_sorts_above_any_other() {
    let failing = "fleet: Clusters, worst first O";
    assert_rows(failing, &[series("up", "", 0.0)], &[("", 2.0)]);
    let share = series("impact_commands_ratio", r#"effect="commands_fail""#, 0.25);
    assert_rows(failing, &[series("up", "", 1.0), share], &[("", 0.25)]);
}

#[test]
fn exporters_down_leaves_out_the_targets_of_other_programs() {
    let target = |job: &str, host: &str, value: &str| json!({"series": format!("up{{job={job:?},instance={host:?}}}"), "values": value});
    let mut input =
        vec![series("up", r#"instance="a""#, 1.0), target("j", "a", "1"), target("node", "b", "0")];
    assert_rows("fleet: Exporters down A", &input, &[("", 0.0)]);
    input.push(target("j", "c", "0"));
    assert_rows("fleet: Exporters down A", &input, &[("", 1.0)]);
}

#[test]
fn worst_fragmentation_leaves_out_nodes_that_waste_little() {
    let node = |name: &str, ratio: f64, used: f64| {
        let values = [
            ("fragmentation_ratio", ratio),
            ("fragmentation_bytes", used * (ratio - 1.0)),
            ("used_bytes", used),
        ];
        values.map(|(metric, value)| {
            series(&format!("node_memory_{metric}"), &format!("redis_node={name:?}"), value)
        })
    };
    let (small, large) = (node("a:1", 5.0, 2e6), node("b:1", 1.75, 1e9));
    assert_rows("cluster: Worst fragmentation A", &small, &[("", 0.0)]);
    assert_rows("cluster: Worst fragmentation A", &[small, large].concat(), &[("", 1.75)]);
}

#[test]
fn split_brain_shows_its_slots_unless_requests_fail() {
    let panel = "cluster: Commands failing A";
    let slots = |share| series("impact_slots_ratio", r#"effect="two_primaries""#, share);
    let failing = |share| series("impact_commands_ratio", r#"effect="commands_fail""#, share);
    assert_rows(panel, &[slots(0.25)], &[("Split-brain slots", 0.25)]);
    assert_rows(panel, &[slots(0.25), failing(0.0)], &[("Split-brain slots", 0.25)]);
    assert_rows(panel, &[slots(0.25), failing(0.5)], &[("Requests", 0.5)]);
    assert_rows(panel, &[slots(0.0), failing(0.0)], &[("Requests", 0.0)]);
    assert_rows(panel, &[slots(0.0)], &[]);
}
