//! Adapts the files of `export` to the choice of `--scrape`.

use super::replacement::replace_part;
use crate::cli::Scrape;

/// Seconds between two scrapes of the series that no alert rule reads.
const OTHER_INTERVAL_SECONDS: u64 = 30;

/// The interval of the example's job with its comment, and what replaces it for the faster job of two.
const USUAL_INTERVAL: &str = "    # A longer interval delays alerts.\n    scrape_interval: 15s\n";
const FAST_INTERVAL: &str = "    # The time between polls.\n    scrape_interval: 5s\n";

/// The line of the example's job before which the parameter is inserted.
const TARGETS: &str = "\n    static_configs:";

/// The scrape job for the series that no alert rule reads. Its series are relabelled to the main job, but its `up` is not. So the rules,
/// which join `up` and `rediscluster_up` by `job`, do not take it for a second exporter.
const OTHER_JOB: &str = r#"
  # The series that no alert rule reads, for the dashboards. Keep the targets and their labels equal in both jobs.
  - job_name: redis-cluster-other
    scrape_interval: SECONDSs
    params: { series: [other] }
    static_configs:
      - targets: ["TARGET"]
    metric_relabel_configs:
      # All series have the same labels as with one job, so queries can combine both sets.
      - { target_label: job, replacement: redis-cluster }
"#;

/// Adapts the example configuration of Prometheus to `scrape`. `Rules` limits its job to the series that the alert rules read.
/// `Split` also scrapes them after each poll, and adds a second job for the other series.
pub(super) fn adapt_jobs(example: &str, scrape: Scrape, target: &str) -> anyhow::Result<String> {
    let parameter = "\n    # Only the series that the alert rules read.\n    params: { series: [rules] }";
    let limited = replace_part(example, TARGETS, &format!("{parameter}{TARGETS}"))?;
    match scrape {
        Scrape::All => Ok(example.to_owned()),
        Scrape::Rules => Ok(limited),
        Scrape::Split => {
            let fast_job = replace_part(&limited, USUAL_INTERVAL, FAST_INTERVAL)?;
            let other_job =
                OTHER_JOB.replace("SECONDS", &OTHER_INTERVAL_SECONDS.to_string()).replace("TARGET", target);
            Ok(fast_job + &other_job)
        }
    }
}

/// With `--scrape split`, raises the interval of each rule group to that of the slower job. Otherwise one scraped value would be recorded
/// twice, and `irate()` would give 0.
pub(super) fn adapt_recording_intervals(rules: &str, scrape: Scrape) -> String {
    const INTERVAL: &str = "    interval: ";
    let mut text = String::new();
    for line in rules.lines() {
        let seconds =
            line.strip_prefix(INTERVAL).and_then(|rest| rest.strip_suffix('s')?.parse::<u64>().ok());
        match seconds {
            Some(seconds) if scrape == Scrape::Split => {
                text += &format!("{INTERVAL}{}s\n", seconds.max(OTHER_INTERVAL_SECONDS));
            }
            _ => text += &format!("{line}\n"),
        }
    }
    text
}
