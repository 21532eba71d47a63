//! The example rules for queues in the manual fire for what their names state, and for nothing else.

use std::fs;
use std::path::Path;

use serde_json::json;

use common::real_servers::available;
use common::tools::run;

#[test]
fn example_rules_fire_for_growth_overdue_jobs_and_a_stuck_group_and_for_no_healthy_queue() {
    if !available("promtool") {
        return;
    }

    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/prometheus.md")).unwrap();
    let mut blocks = page.split("```yaml\n").filter_map(|part| part.split("```").next());
    let rules = blocks.find(|block| block.contains("QueueGrows")).unwrap();
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("rules.yml"), rules).unwrap();

    let age = "stream_group_oldest_pending_age_seconds";
    let lag = "stream_group_lag_entries";
    let not_reading = "stream_group_not_reading_seconds";
    let overdue = "schedule_long_overdue_jobs";
    let series = [
        ("key_length", "redis_cluster='grows',instance='a',key='bull:{mail}:wait'", "1000+100x60"),
        ("key_length", "redis_cluster='grows',instance='b',key='bull:{mail}:wait'", "1000+100x60"),
        ("key_length", "redis_cluster='drains',key='bull:{mail}:wait'", "9000-100x60"),
        ("key_length", "redis_cluster='short',key='bull:{mail}:wait'", "0+10x60"),
        ("key_length", "redis_cluster='burst',key='bull:{mail}:wait'", "0x20 90000-1000x40"),
        ("key_length", "redis_cluster='waves',key='bull:{mail}:wait'", "2000+100x24 2000+100x24 2000+100x10"),
        (age, "redis_cluster='stuck',key='orders',group='shipping'", "0+60x60"),
        (lag, "redis_cluster='stuck',key='orders',group='shipping'", "0+5x60"),
        (age, "redis_cluster='works',key='orders',group='shipping'", "5+0x60"),
        (age, "redis_cluster='backlog',key='orders',group='shipping'", "0+60x60"),
        (lag, "redis_cluster='backlog',key='orders',group='shipping'", "90000-1000x60"),
        (not_reading, "redis_cluster='dead',key='orders',group='shipping'", "0x54 60+60x5"),
        (not_reading, "redis_cluster='idle',key='orders',group='shipping'", "0x60"),
        (not_reading, "redis_cluster='slow',key='orders',group='shipping'", "0x45 0+60x4 0+60x4 0+60x4"),
        (lag, "redis_cluster='slow',key='orders',group='shipping'", "0+500x60"),
        (overdue, "redis_cluster='stopped',key='delayed'", "0+60x60"),
        (overdue, "redis_cluster='restarted',key='delayed'", "0x45 30 90 0x12"),
        ("schedule_overdue_jobs", "redis_cluster='busy',key='delayed'", "40+0x60"),
    ];
    let series = series.map(|(name, labels, values)| {
        json!({"series": format!("rediscluster_{name}{{{labels}}}"), "values": values})
    });

    let firing = [
        "{alertname='QueueGrows',redis_cluster='grows'}",
        "{alertname='ConsumerGroupStuck',redis_cluster='stuck'}",
        "{alertname='ConsumerGroupNotReading',redis_cluster='dead'}",
        "{alertname='JobsOverdue',redis_cluster='stopped'}",
    ];
    let wanted = json!({
        "expr": "group by (alertname, redis_cluster) (last_over_time(ALERTS{alertstate='firing'}[30m]))",
        "eval_time": "60m",
        "exp_samples": firing.map(|labels| json!({"labels": labels, "value": 1})),
    });
    let test = json!({
        "rule_files": ["rules.yml"],
        "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [wanted]}],
    });

    let file = directory.path().join("test.yml");
    fs::write(&file, test.to_string()).unwrap();
    run("promtool", &["test", "rules", file.to_str().unwrap()]);
}
