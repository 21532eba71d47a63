//! `export --scrape`: one job for all series, two jobs at two rates, or one job for the series that the rules read.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::tempdir;

use super::export::export;
use common::real_servers::available;
use common::tools::run;

fn read_yaml(directory: &Path, name: &str) -> Value {
    serde_saphyr::from_str(&fs::read_to_string(directory.join(name)).unwrap()).unwrap()
}

/// The set, the interval and the target of each job in a file.
fn list_jobs(directory: &Path, name: &str) -> Value {
    let config = read_yaml(directory, name);
    let jobs = config["scrape_configs"].as_array().unwrap().iter();
    let summarize = |job: &Value| {
        json!([job["params"]["series"][0], job["scrape_interval"], job["static_configs"][0]["targets"][0]])
    };
    jobs.map(summarize).collect()
}

#[test]
fn each_choice_writes_its_jobs_and_is_remembered() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    let target = "localhost:7";
    for (flag, jobs, recorded_every) in [
        ("--web.listen-address :7", json!([[null, "15s", target]]), "15s"),
        ("--scrape split", json!([["rules", "5s", target], ["other", "30s", target]]), "30s"),
        ("--scrape rules", json!([["rules", "15s", target]]), "15s"),
        ("--scrape all", json!([[null, "15s", target]]), "15s"),
    ] {
        let (code, output) = export(dir, &format!(". {flag}"));

        assert_eq!(code, 0, "{output}");
        assert!(!output.contains(".new"), "{output}");
        assert_eq!(list_jobs(dir, "prometheus.yml"), jobs, "{flag}");
        let migration = read_yaml(dir, "migration/redis-exporter.rules.yml");
        assert_eq!(migration["groups"][0]["interval"], recorded_every, "{flag}");
        if available("promtool") {
            let file = dir.join("prometheus.yml");
            run("promtool", &["check", "config", "--syntax-only", file.to_str().unwrap()]);
        }

        // The record is enough.
        fs::remove_file(dir.join("prometheus.yml")).unwrap();
        let (code, output) = export(dir, ".");
        assert_eq!(code, 0, "{flag}: {output}");
        assert!(!output.contains(".new"), "{flag}: {output}");
        assert_eq!(list_jobs(dir, "prometheus.yml"), jobs, "{flag}");
    }
}

#[test]
fn refuses_an_unknown_choice_and_warns_of_names_that_cannot_be_recorded() {
    let dir = tempdir().unwrap();
    let (code, output) = export(dir.path(), ". --scrape other");
    assert_eq!(code, 4, "{output}");
    assert!(output.contains("all, split, rules"), "{output}");

    let warning = "needs series that --scrape rules leaves out";
    assert!(!export(dir.path(), ". --scrape rules").1.contains(warning));
    assert!(export(dir.path(), ". --job redis").1.contains(warning));
}

#[test]
fn documented_jobs_are_those_of_export() {
    let document =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/scaling.md")).unwrap();
    let example = document.split("```").find(|block| block.contains("series: [other]")).unwrap();
    let example: Value = serde_saphyr::from_str(example.strip_prefix("yaml").unwrap()).unwrap();

    let dir = tempdir().unwrap();
    export(dir.path(), ". --scrape split");

    assert_eq!(example["scrape_configs"], read_yaml(dir.path(), "prometheus.yml")["scrape_configs"]);
}

#[test]
fn address_for_links_reaches_every_job_and_is_remembered() {
    let dir = tempdir().unwrap();
    for flags in [". --exporter-url https://redis.example.com/", ". --scrape split"] {
        let (code, output) = export(dir.path(), flags);
        assert_eq!(code, 0, "{output}");
        assert!(!output.contains(".new"), "{output}");

        let config = read_yaml(dir.path(), "prometheus.yml");
        let jobs = config["scrape_configs"].as_array().unwrap();
        assert!(!jobs.is_empty(), "{flags}");
        for job in jobs {
            assert_eq!(job["static_configs"][0]["labels"]["exporter_url"], "https://redis.example.com");
        }
    }

    for wrong in ["monitor1:19121", "http://user:s3cret@monitor1", "http://monitor1/?a"] {
        let (code, output) = export(dir.path(), &format!(". --exporter-url {wrong}"));
        assert_eq!(code, 4, "{output}");
        assert!(output.contains("wanted an address"), "{output}");
        assert!(!output.contains("s3cret"), "{output}");
    }
}

#[test]
fn group_of_a_raised_check_is_evaluated_as_often_as_a_p1() {
    let dir = tempdir().unwrap();
    let dir = dir.path();
    let export_with = |checks: &str| {
        let config = format!("defaults: {{checks: {{{checks}}}}}\nclusters: [{{name: a, seeds: ['a:1']}}]\n");
        fs::write(dir.join("own.yaml"), config).unwrap();
        export(dir, ". --config.file own.yaml");

        let rules = read_yaml(dir, "rules/health.rules.yml");
        Value::from_iter(rules["groups"].as_array().unwrap().iter().map(|group| group["interval"].clone()))
    };

    assert_eq!(export_with("cert_expiring: {severity: P1}"), json!(["15s", "20s", "20s", "30s", "15s"]));
    assert_eq!(export_with("node_failed: {severity: P1}"), json!(["15s", "15s", "20s", "30s", "1m"]));

    export(dir, ".");
    let rules = read_yaml(dir, "rules/health.rules.yml");
    assert_eq!(rules["groups"][1]["interval"], "15s", "an export without flags keeps the interval");

    assert_eq!(export_with("node_failed: {severity: P3}"), json!(["15s", "20s", "20s", "30s", "1m"]));
}
