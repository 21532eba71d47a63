//! The example rules for queues in the manual fire for what their names state, and for nothing else.

use std::fs;
use std::path::Path;

use serde_json::json;

use crate::common::real_servers::available;
use crate::common::tools::run;

#[test]
fn example_rules_fire_for_a_growing_queue_and_a_stuck_group() {
    if !available("promtool") {
        return;
    }
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/prometheus.md")).unwrap();
    let mut blocks = page.split("```yaml\n").filter_map(|part| part.split("```").next());
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("rules.yml"), blocks.find(|block| block.contains("QueueGrows")).unwrap())
        .unwrap();

    let age = "stream_group_oldest_pending_age_seconds";
    let series = [
        ("key_length", "redis_cluster='grows',instance='a',key='celery'", "1000+100x30"),
        ("key_length", "redis_cluster='grows',instance='b',key='celery'", "1000+100x30"),
        ("key_length", "redis_cluster='drains',key='celery'", "9000-100x30"),
        ("key_length", "redis_cluster='short',key='celery'", "0+10x30"),
        (age, "redis_cluster='stuck',key='orders',group='shipping'", "0+60x30"),
        (age, "redis_cluster='works',key='orders',group='shipping'", "5+0x30"),
    ];
    let series = series.map(|(name, labels, values)| {
        json!({"series": format!("rediscluster_{name}{{{labels}}}"), "values": values})
    });

    let firing = [
        "{alertname='QueueGrows',redis_cluster='grows'}",
        "{alertname='ConsumerGroupStuck',redis_cluster='stuck'}",
    ];
    let wanted = json!({
        "expr": "count by (alertname, redis_cluster) (ALERTS{alertstate='firing'})",
        "eval_time": "25m",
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
