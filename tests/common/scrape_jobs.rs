//! The scrape jobs that `export` writes, for tests with a real Prometheus.

use serde_json::Value;

use super::paths::exporter_program;
use super::tools::run;

/// The jobs for a choice of `--scrape`, with these exporters as targets.
pub fn export_jobs(choice: &str, targets: &[&str]) -> Vec<Value> {
    let dir = tempfile::tempdir().unwrap();
    run(&exporter_program(), &["export", dir.path().to_str().unwrap(), "--scrape", choice]);

    let text = std::fs::read_to_string(dir.path().join("prometheus.yml")).unwrap();
    let config: Value = serde_saphyr::from_str(&text).unwrap();

    let mut jobs = config["scrape_configs"].as_array().unwrap().clone();
    for job in &mut jobs {
        job["static_configs"][0]["targets"] = targets.into();
    }
    jobs
}
