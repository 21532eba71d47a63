//! Links the alerts to the dashboards.

/// The dashboard of an alert, below the address of Grafana.
pub const DASHBOARD_PATH: &str = "/d/rediscluster-{{ with $labels.redis_cluster }}cluster?var-redis_cluster=\
    {{ urlquery . | reReplaceAll `[+]` `%20` }}{{ else }}fleet{{ end }}";

/// Gives each alert in a file of rules the annotation `dashboard_url`. `grafana_url` must contain no quotes and no braces, because it
/// is not escaped.
pub fn add_dashboard_links(rules: &str, grafana_url: &str) -> String {
    let mut text = String::new();
    for line in rules.split_inclusive('\n') {
        if let Some((indentation, _)) = line.split_once("runbook_url: ") {
            text += &format!("{indentation}dashboard_url: '{grafana_url}{DASHBOARD_PATH}'\n");
        }
        text += line;
    }
    text
}
