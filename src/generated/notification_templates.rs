//! Generates `alerts/notifications.tmpl`: the templates with which Alertmanager writes an alert for a service.
//!
//! They take the annotation `description` apart by the format that `alerts::text` guarantees. They use only the functions of
//! Alertmanager 0.25. No template uses another, because the Prometheus Operator needs each one as a whole in its field.

use super::alert_rules::format_client_alerts;
use crate::alerts::{FIRST_STEP, NEXT_STEP};

const FILE_HEADER: &str = "\
{{/* Notification templates for the alerts of redis-cluster-exporter, for Alertmanager 0.25 and later. `export` renews this file.
To change a template, define it again in a file of your own that Alertmanager loads after this one. */}}
";

/// Begins the name of each template.
pub(super) const PREFIX: &str = "redis_cluster.";

/// Takes one alert apart. Only the descriptions of checks begin with the cluster and a finding; the others need their summary.
/// The owner and the environment follow the cluster in parentheses.
const READ_ALERT: &str = r#"{{- $cluster := "" }}{{ with .Labels.redis_cluster }}{{ $cluster = print . ": " }}{{ end }}
{{- $text := .Annotations.description }}
{{- if and $cluster (gt (len $text) (len $cluster)) (eq (slice $text 0 (len $cluster)) $cluster) }}{{ $text = slice $text (len $cluster) }}
{{- else }}{{ $text = print .Annotations.summary " " $text }}{{ end }}
{{- $labels := .Labels.redis_owner }}{{ with .Labels.redis_environment }}{{ if $labels }}{{ $labels = print $labels ", " }}{{ end }}{{ $labels = print $labels . }}{{ end }}
{{- if and $cluster $labels }}{{ $cluster = print .Labels.redis_cluster " (" $labels "): " }}{{ end }}
{{- if IS_ABOUT_OWNER }}{{ $cluster = "" }}{{ with $.CommonLabels.redis_owner }}{{ $cluster = print . ": " }}{{ end }}{{ end }}
{{- $start := print .Labels.priority " " $cluster }}{{ if eq .Status "resolved" }}{{ $start = print "Resolved: " $start }}{{ end }}
{{- $finding := reReplaceAll "(?s)FIRST_STEP.*" "" $text }}
{{- $sentence := reReplaceAll "(?s)^(.*?[.]) .*" "$1" $finding }}
{{- $title := print $start $sentence }}
{{- if gt (len $title) TITLE_LENGTH }}{{ $title = reReplaceAll "(?s)^(.{0,TITLE_LENGTH}) .*" "$1…" $title }}{{ end }}"#;

/// The title of a group: that of its first alert about clients, or else of its first alert. It is cut after a word, so that no address turns into another one.
const TITLE: &str = r#"{{- $alerts := or .Alerts.Firing .Alerts.Resolved }}
{{- $first := index $alerts 0 }}{{ $is_found := false }}
{{- range $alerts }}{{ if and (not $is_found) HURTS_CLIENTS }}{{ $first = . }}{{ $is_found = true }}{{ end }}{{ end }}
{{- with $first }}
READ_ALERT
{{- $title ESCAPE_TITLE}}
{{- end }}
{{- if gt (len $alerts) 1 }} ({{ len $alerts }} alerts){{ end }}"#;

/// Whether a group has several clusters that are unreachable together. Its title then names their owner, and no cluster.
const IS_TOGETHER: &str = "(and $.CommonLabels.together (gt (len $.Alerts) 1))";

/// Begins the text of such a group with its clusters. Only one of their alerts follows, because all have the same steps.
const LIST_CLUSTERS: &str = r#"{{- if IS_TOGETHER }}{{ $limit = 1 }}{{ $names := "" }}
{{- range or .Alerts.Firing .Alerts.Resolved }}{{ if lt (len $names) 1500 }}{{ $names = print $names ", " .Labels.redis_cluster }}
{{- else if not (match ", …$" $names) }}{{ $names = print $names ", …" }}{{ end }}{{ end }}
{{- print "Clusters: " (slice $names 2) ESCAPE_FINDINGFINISH}}LINE_END{{ end }}"#;

/// The text of a group, with the firing alerts first, and among them those about clients. An alert has all its steps or none: beyond 5000 bytes only titles follow, and
/// no more than ten. That stays below the smallest limit of the services, the 8000 characters of Slack. Resolved alerts have no steps,
/// because nobody should follow them any more. They link to the incidents, which have the times of the problem itself.
const TEXT: &str = r#"{{- $written := "" }}{{ $count := "" }}{{ $limit := 10 }}
LIST_CLUSTERS
{{- range $rank := stringSlice "firing true" "firing false" "resolved true" "resolved false" }}{{ range $.Alerts }}
{{- if and (eq (print .Status " " HURTS_CLIENTS) $rank) (lt (len $count) $limit) }}
READ_ALERT
{{- $steps := "" }}{{ if eq .Status "firing" }}{{ $steps = slice $text (len $finding) }}{{ end }}
{{- $steps = $steps ESCAPE_STEPS| reReplaceAll "(FIRST_STEP|NEXT_STEP)" "\n$1" | reReplaceAll "\n " "\n" }}
{{- if and SHOWS_TITLE (not IS_TOGETHER) (not $count) (eq $title (print $start $sentence)) }}{{ $finding = slice $finding (len $sentence) }}
{{- else }}{{ $finding = print $start $finding }}{{ end }}
{{- $text = print ($finding ESCAPE_FINDING) $steps | reReplaceAll "^\\s+" "" BREAK_COMMANDSBREAK_COMMANDS}}
{{- $written = print $written $text .Annotations.status_url .Annotations.runbook_url }}
{{- if $count }}LINE_END{{ end }}
{{- if and $count (gt (len $written) 5000) }}LINE_END{{ $title ESCAPE_FINDINGFINISH}}
{{- else }}{{ if $count }}LINE_END{{ end }}{{ with $text }}{{ . FINISH}}LINE_END{{ end }}
{{- $is_over := eq .Status "resolved" }}
{{- with .Annotations.status_url }}{{ if and $is_over (match "^https?://.*/clusters/" .) }}{{ with print . `#incidents` }}INCIDENTS_LINK{{ end }}
{{- else if match "^https?://" . }}STATUS_LINK{{ end }}{{ end }}
{{- with .Annotations.runbook_url }}{{ if match "^https?://" . }}RUNBOOK_LINK{{ end }}{{ end }}
{{- if $is_over }}The alert fired from {{ else }}Since {{ end }}{{ .StartsAt.UTC.Format "Jan 2, 15:04" }}
{{- if $is_over }} to {{ .EndsAt.UTC.Format "Jan 2, 15:04" }}{{ end }} UTC
{{- end }}
{{- $count = print $count "." }}
{{- end }}{{ end }}{{ end }}
{{- if or (gt (len .Alerts) $limit) (and (gt (len .Alerts) 1) (gt (len $written) 5000)) }}LINE_END
{{- "" }}This group has {{ len .Alerts }} alerts. The status page has all of them, with their steps.{{ end }}"#;

/// Begins a line with each command. A match takes the backquote that the next command needs, so this is applied twice.
const BREAK_COMMANDS: &str = r#"| reReplaceAll "([.:)`]) (\\\\?`[^` ]+ [^`]*`)" "$1\n$2" "#;

/// Writes `&`, `<` and `>` as entities.
const ENTITIES: &str = r#"| reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" "#;

/// Slack cannot escape its markup. It leaves a word alone that is written as code.
const SLACK_PROSE: &str = r#"| reReplaceAll "\\S*([*~]|\\b_)\\S*" "`$0`" "#;

/// Teams has no code in its Markdown, so commands need backslashes, too. An underscore within a word is no markup.
const MARKDOWN: &str =
    r#"| reReplaceAll "[\\\\*_`~<\\[]" "\\$0" | reReplaceAll "([[:alnum:]])\\\\_([[:alnum:]])" "${1}_$2" "#;

/// Opsgenie shows descriptions as HTML, but sends them as plain text, too. So only what would be a tag is changed.
const TAGS: &str = r#"| reReplaceAll "<([[:alpha:]/!])" "&lt;$1" "#;

const LINE_END: &str = r#"{{ "\n" }}"#;

/// How one service wants its text. The escapes are parts of a pipeline.
struct Format {
    /// The names of the templates for title and text; empty for none.
    names: [&'static str; 2],
    title_length: usize,
    /// Whether the title stands right above the text, which then does not repeat it.
    shows_title: bool,
    /// What precedes the text.
    start: &'static str,
    escape_title: &'static [&'static str],
    escape_finding: &'static [&'static str],
    escape_steps: &'static [&'static str],
    /// Turns the line ends and the code of the escaped text into markup.
    finish: &'static str,
    line_end: &'static str,
    /// A link with the text `NAME`, and what separates it from the next one.
    link: &'static str,
}

const PLAIN: Format = Format {
    names: ["email.subject", "email.text"],
    title_length: 250,
    shows_title: false,
    start: "",
    escape_title: &[],
    escape_finding: &[],
    escape_steps: &[],
    finish: "",
    line_end: LINE_END,
    link: r#"NAME: {{ . }}{{ "\n" }}"#,
};

const FORMATS: [Format; 6] = [
    Format {
        names: ["slack.title", "slack.text"],
        shows_title: true,
        escape_title: &[ENTITIES],
        escape_finding: &[SLACK_PROSE, ENTITIES],
        escape_steps: &[ENTITIES],
        link: "<{{ . }}|NAME> · ",
        ..PLAIN
    },
    Format {
        names: ["pagerduty.title", "pagerduty.text"],
        // Alertmanager 0.30 and later turn a detail into an object if it is YAML. After a line without a colon it is none.
        start: r#"{{- len .Alerts.Firing }} firing, {{ len .Alerts.Resolved }} resolved{{ "\n" }}"#,
        ..PLAIN
    },
    Format {
        names: ["opsgenie.title", "opsgenie.text"],
        // With the number of alerts, below its limit of 130.
        title_length: 115,
        escape_finding: &[TAGS],
        escape_steps: &[TAGS],
        ..PLAIN
    },
    Format {
        names: ["teams.title", "teams.text"],
        shows_title: true,
        escape_title: &[MARKDOWN],
        escape_finding: &[MARKDOWN],
        escape_steps: &[MARKDOWN],
        finish: r#"| reReplaceAll "\n" "\n\n" "#,
        line_end: r#"{{ "\n\n" }}"#,
        link: "[NAME]({{ . }}) · ",
        ..PLAIN
    },
    PLAIN,
    Format {
        names: ["", "email.html"],
        escape_finding: &[ENTITIES],
        escape_steps: &[ENTITIES],
        finish: r#"| reReplaceAll "`([^`]*)`" "<code>$1</code>" | reReplaceAll "\n" "<br>\n" | safeHtml "#,
        line_end: "<br>",
        link: r#"<a href="{{ . }}">NAME</a> · "#,
        ..PLAIN
    },
];

impl Format {
    fn fill_in(&self, template: &str) -> String {
        let link = |name| self.link.replace("NAME", name);
        let values = [
            ("READ_ALERT", READ_ALERT.to_owned()),
            ("LIST_CLUSTERS", LIST_CLUSTERS.to_owned()),
            ("IS_ABOUT_OWNER", if template == TITLE { IS_TOGETHER } else { "false" }.to_owned()),
            ("IS_TOGETHER", IS_TOGETHER.to_owned()),
            ("HURTS_CLIENTS", format!("(match \"^{}$\" .Labels.alertname)", format_client_alerts())),
            ("BREAK_COMMANDS", BREAK_COMMANDS.to_owned()),
            ("FIRST_STEP", FIRST_STEP.to_owned()),
            ("NEXT_STEP", format!("{NEXT_STEP}[0-9]+: ")),
            ("TITLE_LENGTH", self.title_length.to_string()),
            ("SHOWS_TITLE", self.shows_title.to_string()),
            ("ESCAPE_TITLE", self.escape_title.concat()),
            ("ESCAPE_FINDING", self.escape_finding.concat()),
            ("ESCAPE_STEPS", self.escape_steps.concat()),
            ("FINISH", self.finish.to_owned()),
            ("LINE_END", self.line_end.to_owned()),
            ("STATUS_LINK", link("Status page")),
            ("INCIDENTS_LINK", link("Incidents")),
            ("RUNBOOK_LINK", link("Runbook")),
        ];
        values.iter().fold(template.to_owned(), |text, (word, value)| text.replace(word, value))
    }
}

/// The name of each template, without [`PREFIX`], and its text.
pub(super) fn list_templates() -> Vec<(&'static str, String)> {
    let mut templates = Vec::new();
    for format in &FORMATS {
        templates.push((format.names[0], format.fill_in(TITLE)));
        templates.push((format.names[1], format.start.to_owned() + &format.fill_in(TEXT)));
    }
    templates.retain(|(name, _)| !name.is_empty());
    templates
}

/// The file with all templates: `alerts/notifications.tmpl`.
pub fn notification_templates() -> String {
    let mut file = FILE_HEADER.to_owned();
    for (name, text) in list_templates() {
        file += &format!("\n{{{{ define \"{PREFIX}{name}\" }}}}\n{text}\n{{{{- end }}}}\n");
    }
    file
}
