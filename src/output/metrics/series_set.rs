//! Divides the metrics into those that the alert rules read and all others, so that Prometheus can scrape them at different rates.

/// The metrics that the alert rules read, in their expressions or in the queries of their annotations. A test compares this list
/// with the rule files.
const READ_BY_RULES: &[&str] = &[
    "rediscluster_alert",
    "rediscluster_alert_planned",
    "rediscluster_alert_text",
    "rediscluster_check_unknown",
    "rediscluster_exporter_config_last_reload_successful",
    "rediscluster_exporter_polls_overrun_total",
    "rediscluster_exporter_polls_panicked_total",
    "rediscluster_exporter_web_config_last_reload_successful",
    "rediscluster_finding",
    "rediscluster_findings_dropped",
    "rediscluster_node_info",
    "rediscluster_node_keys",
    "rediscluster_node_keys_expiring",
    "rediscluster_node_loading",
    "rediscluster_node_memory_cache",
    "rediscluster_node_name_info",
    "rediscluster_node_uptime_seconds",
    "rediscluster_poll_timestamp_seconds",
    "rediscluster_shard_alias_timestamp_seconds",
    "rediscluster_slots_observed_seconds_total",
    "rediscluster_unreachable_together",
    "rediscluster_up",
    "rediscluster_view_rank",
    // Only rules that users write read this metric.
    "rediscluster_check_firing",
    // This metric shows the version of an exporter of which only this set is scraped.
    "rediscluster_exporter_build_info",
    // No rule reads the following metrics. They are in this set so that the dashboards show the verdict and the problems as early as
    // the alerts do.
    "rediscluster_node_finding_start_timestamp_seconds",
    "rediscluster_problem_start_timestamp_seconds",
    "rediscluster_verdict",
];

/// The series of one scrape. Each metric is either in `Rules` or in `Other`, with all its series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeriesSet {
    /// `/metrics`
    All,
    /// `/metrics?series=rules`
    Rules,
    /// `/metrics?series=other`
    Other,
}

impl SeriesSet {
    /// Whether the set has the metric with this exported name.
    pub fn contains(self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Rules => READ_BY_RULES.contains(&name),
            Self::Other => !READ_BY_RULES.contains(&name),
        }
    }
}
