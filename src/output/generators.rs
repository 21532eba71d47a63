//! Generates what the commands `export`, `checks` and `access` write: Alertmanager's configuration and templates, the tables of the checks,
//! and ACL rules. The crate in `generate/` makes the committed files, also with these functions.

mod alertmanager_config;
mod check_table;
mod dashboard_links;
mod notification_templates;
mod receivers;

use std::sync::Arc;
use std::time::Duration;

pub use alertmanager_config::{TEMPLATES_FILE, configure_alertmanager, format_routing};
pub use check_table::{ClusterValues, insert_configured_values, list_check_cells, write_check_tables};
pub use dashboard_links::{DASHBOARD_PATH, add_dashboard_links};
pub use notification_templates::{list_templates, notification_templates};
pub use receivers::{EMAIL, INTEGRATIONS, Integration, OPSGENIE, ReceiverChoice, Receivers};

use rce_cluster::commands::{COMMANDS, CommandId, list_key_sample_rules};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::watched_keys::permissions::ACL_SUPPORT;
use rce_diagnosis::checks::Check;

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

/// The ACL rule that lets the exporter name its connections, so that CLIENT LIST shows them. It is added separately, because the table
/// of commands has no row for `CLIENT SETNAME`.
const CLIENT_NAME_RULE: &str = "+client|setname";

/// Returns the ACL SETUSER command for a user with the minimum permissions. `since` selects the newer commands that the servers have,
/// as in `ACL_SERVERS`. Other commands are left out, because from Redis 7.0 on a server rejects the whole ACL SETUSER if it names an
/// unknown subcommand.
pub fn acl_line(since: &[&str]) -> String {
    format_acl_line(&list_acl_rules(since))
}

/// The command of [`acl_line`] without CONFIG GET, whose permission also reads the servers' passwords.
pub fn acl_line_without_settings(since: &[&str]) -> String {
    let mut rules = list_acl_rules(since);
    rules.retain(|rule| *rule != CommandId::ConfigGet.definition().acl_rule);
    format_acl_line(&rules)
}

fn list_acl_rules(since: &[&str]) -> Vec<&'static str> {
    let mut rules = Vec::new();
    for probe in COMMANDS.iter().filter(|probe| probe.since == "all" || since.contains(&probe.since)) {
        if !probe.acl_rule.is_empty() && !probe.is_opt_in() && !rules.contains(&probe.acl_rule) {
            rules.push(probe.acl_rule);
        }
    }
    rules
}

/// The password is a placeholder of two words, so that a server refuses a line that is pasted unchanged.
fn format_acl_line(rules: &[&str]) -> String {
    format!(
        "ACL SETUSER monitor on >YOUR PASSWORD resetkeys resetchannels -@all {} {CLIENT_NAME_RULE}",
        rules.join(" ")
    )
}

/// Replaces the user name `monitor` with `user` in the `ACL SETUSER` commands of a text.
pub fn insert_acl_user(text: &str, user: &str) -> String {
    text.replace("ACL SETUSER monitor ", &format!("ACL SETUSER {} ", quote_for_shell(user)))
}

/// The ACL SETUSER commands that add the permissions for these watched keys, each with the server versions that it is for.
pub fn list_key_acl_lines(
    user: &str,
    keys: &[Arc<str>],
    has_schedules: bool,
) -> [(&'static str, String); ACL_SUPPORT.len()] {
    ACL_SUPPORT.map(|(servers, support)| {
        let mut rules = support.list_command_rules(has_schedules);
        rules.extend(keys.iter().map(|key| support.format_key_rule(key)));
        (servers, format!("ACL SETUSER {} {}", quote_for_shell(user), rules.join(" ")))
    })
}

/// The ACL SETUSER commands that add the permissions for `key_prefixes`, each with the server versions that it is for.
pub fn list_sample_acl_lines(user: &str) -> [(&'static str, String); 2] {
    [("Redis 6.2", false), ("Redis 7.0 and later, Valkey", true)].map(|(servers, has_read_patterns)| {
        let rules = list_key_sample_rules(has_read_patterns);
        (servers, format!("ACL SETUSER {} {}", quote_for_shell(user), rules.join(" ")))
    })
}

/// Server versions, oldest first, with the values of [`rce_cluster::commands::Command::since`] whose commands they have.
pub const ACL_SERVERS: [(&str, &[&str]); 5] = [
    ("Redis 6.2", &[]),
    ("Redis 7.0", &["Redis 7.0, Valkey 7.2"]),
    ("Redis 7.2 to 8.0, Valkey 7.2", &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2"]),
    (
        "Redis 8.2 and later, Valkey 8.0 and 8.1",
        &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2", "Redis 8.2, Valkey 8.0"],
    ),
    ("Valkey 9", &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2", "Redis 8.2, Valkey 8.0", "Valkey 9.0"]),
];
