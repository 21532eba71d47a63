//! Generates what the commands `export`, `checks` and `access` write: Alertmanager's configuration and templates, the tables of the checks,
//! and ACL rules. The crate in `generate/` makes the committed files, also with these functions.

mod acl;
mod alertmanager_config;
mod check_table;
mod dashboard_links;
mod notification_templates;
mod receivers;

use std::time::Duration;

pub use acl::{ACL_SERVERS, AclRules, PASSWORD_RULE, acl_line};
pub use alertmanager_config::{TEMPLATES_FILE, configure_alertmanager, format_routing};
pub use check_table::{ClusterValues, insert_configured_values, list_check_cells, write_check_tables};
pub use dashboard_links::{DASHBOARD_PATH, add_dashboard_links};
pub use notification_templates::{list_templates, notification_templates};
pub use receivers::{EMAIL, INTEGRATIONS, Integration, OPSGENIE, ReceiverChoice, Receivers};

use rce_diagnosis::checks::Check;

/// How often the rules of the P1 alerts are evaluated.
pub const P1_RULE_INTERVAL: &str = "15s";

/// The name of a check's alert: `RedisClusterSplitBrain`.
pub fn alert_name(check: &Check) -> String {
    format!("RedisCluster{}", to_pascal_case(check.code))
}

/// Formats a duration like Prometheus: `30s`, `1m30s`, `6h`.
pub fn format_duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let parts = [(seconds / 3600, "h"), (seconds / 60 % 60, "m"), (seconds % 60, "s")];
    parts.iter().filter(|(n, _)| *n > 0).map(|(n, unit)| format!("{n}{unit}")).collect()
}

/// Turns `split_brain` into `SplitBrain`.
pub fn to_pascal_case(name: &str) -> String {
    let words = name.split('_').filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_uppercase() + rest).collect()
}
