//! Generates `alerts/notifications.tmpl`: the templates with which Alertmanager writes an alert for a service.
//!
//! They take the annotation `description` apart by the format that `alerts::text_format` guarantees. They use only the functions of
//! Alertmanager 0.25. No template uses another, because the Prometheus Operator needs each one as a whole in its field.

use super::alert_rules::{WITHOUT_TEXT, format_client_alerts};
use crate::alerts::{ENDED, FIRST_STEP, MORE_STEPS, NEXT_STEP, NOT_REPORTED, RECORD};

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
{{- if IS_TOGETHER }}{{ $cluster = "" }}{{ with $.CommonLabels.redis_owner }}{{ $cluster = print . ": " }}{{ end }}{{ end }}
{{- $start := print .Labels.priority " " $cluster }}{{ if eq .Status "resolved" }}{{ $start = print "Resolved: " $start }}{{ end }}
{{- $finding := reReplaceAll "(?s)FIRST_STEP.*" "" $text }}
{{- $sentence := reReplaceAll "(?s)^(.*?[.]) .*" "$1" $finding }}
{{- $title := print $start $sentence }}
{{- if gt (len $title) TITLE_LENGTH }}{{ $title = reReplaceAll "(?s)^(.{0,TITLE_LENGTH}) .*" "$1…" $title }}{{ end }}"#;

/// Selects the alert that a message is about: the first one about clients, or else the first one. Firing alerts come first,
/// and among them those that have a text of their own and whose problem lasts.
const SELECT_ALERT: &str = r#"{{- $alerts := or .Alerts.Firing .Alerts.Resolved }}
{{- $first := index $alerts 0 }}{{ $is_found := false }}
{{- range $wanted := stringSlice "both" "current" "clients" }}{{ range $alerts }}
{{- $is_current := not (or (match "NO_TEXT" .Annotations.description) (and (eq .Status "firing") (match ": END_MARK" .Annotations.description))) }}
{{- if and (not $is_found) (or $is_current (eq $wanted "clients")) (or (eq $wanted "current") HURTS_CLIENTS) }}{{ $first = . }}{{ $is_found = true }}{{ end }}
{{- end }}{{ end }}
{{- $number := "" }}{{ if gt (len $alerts) 1 }}{{ $number = printf " (%d alerts)" (len $alerts) }}{{ end }}"#;

/// Titles the end of different problems by what they have in common. Alertmanager adds resolved alerts that it has never sent, and a
/// template cannot tell them from the others.
const COMMON_TITLE: &str = r#"{{- if not (or $.Alerts.Firing IS_TOGETHER) }}{{ $problem := `(?s)^(?:.*?END_MARK.*?UTC: )?(.*?)[.](?: .*)?$` }}
{{- $naming := `(?s)^(?:.*?END_MARK.*?UTC: ([^(:.]*[^(:. ]))?.*` }}{{ $name := reReplaceAll $naming "$1" $first.Annotations.description }}
{{- range $alerts }}{{ if ne $name (reReplaceAll $naming "$1" .Annotations.description) }}{{ $name = "" }}{{ end }}{{ end }}{{ range $alerts }}
{{- if ne (reReplaceAll $problem "$1" .Annotations.description) (reReplaceAll $problem "$1" $first.Annotations.description) }}
{{- $title = print $start (or (and $name (print $name ".")) (reReplaceAll "(?s):.*" "." $.CommonAnnotations.summary) "No alert of this group fires any more.") }}
{{- if not $.CommonLabels.redis_cluster }}{{ $title = print "Resolved: " .Labels.priority " " (slice $title (len $start)) }}{{ end }}
{{- end }}{{ end }}{{ end }}"#;

/// Whether a group has several clusters that are unreachable together. Its title then names their owner, and no cluster.
const IS_TOGETHER: &str = "(and $.CommonLabels.together (gt (len $.Alerts) 1))";

/// Describes the other alerts of the group in three lengths. `$others` has up to nine titles. In `$fewer`, the alerts with the name
/// of the first one have only their places. `$fewest` is one short line. Clusters that are unreachable together have only their names.
const LIST_OTHERS: &str = r#"{{- $others := "" }}{{ $fewer := "" }}{{ $places := "" }}{{ $names := "" }}{{ $count := "" }}{{ $previous_title := "" }}{{ $same := reReplaceAll "(?s)[.] .*" "" $first.Annotations.description }}
{{- range $status := stringSlice "firing" "resolved" }}{{ range $.Alerts }}
{{- if and (eq .Status $status) (ne (print .Labels) (print $first.Labels)) (lt (len $count) 9) }}{{ $count = print $count "." }}
READ_ALERT
{{- $is_same := and (eq .Status $first.Status) (eq .Labels.alertname $first.Labels.alertname) .Labels.check (not (match "NO_TEXT" .Annotations.description)) (eq $same (reReplaceAll "(?s)[.] .*" "" .Annotations.description)) }}
{{- if not (or $is_same (eq $title $previous_title)) }}{{ $others = print $others "\n" $title }}{{ end }}{{ $previous_title = $title }}
{{- $address := reReplaceAll "(?s)^(?:.*?([^ (]+:[0-9]{2,5})\\b)?.*" "$1" (reReplaceAll "[0-9:]+ UTC" "" $finding) }}
{{- $place := or .Labels.redis_node $address (and .Labels.redis_shard (printf "shard %.8s" .Labels.redis_shard)) .Labels.instance "the cluster" }}
{{- if ne .Labels.redis_cluster $first.Labels.redis_cluster }}{{ $place = .Labels.redis_cluster }}{{ end }}
{{- if or $is_same (ne .Status $first.Status) }}
{{- else if eq .Labels.alertname $first.Labels.alertname }}{{ $places = print $places ", " $place }}
{{- else }}{{ $fewer = print $fewer "\n" $title }}
{{- if not (match (print `\Q, ` .Labels.alertname `\E(,|$)`) $names) }}{{ $names = print $names ", " .Labels.alertname }}{{ end }}{{ end }}
{{- end }}{{ end }}{{ end }}
{{- if and $others (gt (len .Alerts) 10) }}{{ $others = printf "%s\nThis group has %d alerts. The status page has all of them." $others (len .Alerts) }}{{ end }}
{{- with $places }}{{ $fewer = print "\nAlso: " (slice . 2) $fewer }}{{ end }}
{{- $fewest := "" }}{{ with print $names $places }}{{ $fewest = print "\nAlso: " (slice . 2) }}{{ end }}
{{- if IS_TOGETHER }}{{ $names = "" }}{{ range $alerts }}{{ $names = print $names ", " .Labels.redis_cluster }}{{ end }}
{{- $fewest = print "\nClusters: " (slice $names 2) }}
{{- $others = reReplaceAll "^(\n.{1000}[^,]*), .*" "$1, …" $fewest }}{{ $fewer = reReplaceAll "^(\n.{200}[^,]*), .*" "$1, …" $fewest }}{{ end }}
{{- $fewest = reReplaceAll "^(\n.{40}[^,]*), .*" "$1, …" $fewest }}"#;

/// Finds the parts of the text of an alert. It has only the first step. A resolved alert has none, because nobody should follow it
/// any more. If its text does not tell the end, only the first sentence stays, because the others can be advice. It links to its
/// record, or else to all incidents.
const FIND_PARTS: &str = r#"{{- $is_over := eq .Status "resolved" }}
{{- $steps := "" }}{{ if not $is_over }}{{ $steps = slice $text (len $finding) }}{{ end }}
{{- $step := reReplaceAll "(?s)(NEXT_STEP|MORE_STEPS).*" "" $steps }}
{{- $link := "Status page" }}{{ if ne $step $steps }}{{ $link = "Next steps" }}{{ end }}
{{- $step = $step ESCAPE_STEPS| reReplaceAll "^ " "\n" BREAK_COMMANDSBREAK_COMMANDS}}
{{- $record := "" }}{{ if match "^END_MARK.*RECORD_MARK" $finding }}{{ $record = reReplaceAll ".*RECORD_MARK" "$1" $finding }}{{ $finding = reReplaceAll "RECORD_MARK" "" $finding }}
{{- else if and $is_over .Labels.check (not (match "^END_MARK" $finding)) (not (match "NO_TEXT" $text)) }}{{ $finding = $sentence }}{{ end }}
{{- if and SHOWS_TITLE (eq $title (print $start $sentence)) }}{{ $finding = slice $finding (len $sentence) }}
{{- else }}{{ $finding = print $start $finding }}{{ end }}
{{- $url := .Annotations.status_url }}{{ $runbook := .Annotations.runbook_url }}
{{- if not (match "^https?://" $runbook) }}{{ $runbook = "" }}{{ end }}
{{- $dashboard := .Annotations.dashboard_url }}{{ if not (match "^https?://" $dashboard) }}{{ $dashboard = "" }}{{ end }}
{{- if and $record (match "^https?://.*/clusters/" $url) }}{{ $url = print $url "/incidents/" $record }}{{ $link = "Record" }}{{ $runbook = "" }}
{{- else if and $is_over (match "^https?://.*/clusters/" $url) }}{{ $url = print $url `#incidents` }}{{ $link = "Incidents" }}
{{- else if not (match "^https?://" $url) }}{{ $url = $runbook }}{{ $runbook = "" }}{{ $link = "Runbook" }}{{ end }}
{{- $time := print "Alert fired " (.StartsAt.UTC.Format "Jan 2, 15:04") " UTC" }}
{{- if $is_over }}{{ $time = print "The alert fired from " (.StartsAt.UTC.Format "Jan 2, 15:04") " to " (.EndsAt.UTC.Format "Jan 2, 15:04") " UTC" }}{{ end }}"#;

/// Shortens the parts until title and text have at most 700 bytes, with the markup of Slack and with the URLs. The stages are in
/// the order of what a reader misses least. The step keeps its commands whole, with its first sentence and the one that leads to them.
/// If even that cannot fit, only its first sentence stays. The link to the dashboard always stays, and cuts neither title nor step.
const SHORTEN: &str = r#"
{{- $short_title := reReplaceAll "^(.{100}[^ ]*) .*" "$1…" $title }}
{{- $short_step := reReplaceAll "^(\nPROSE*?[.]) PROSE*[.] (PROSE*[.:)](\n|$))" "$1 … $2" $step }}
{{- if and $step (gt (len (print ($short_title ESCAPE_TITLE) $number $short_step ($fewest ESCAPE_FINDING) "\n<|>" $url $link)) 700) }}
{{- $step = reReplaceAll "(?s)^(\nPROSE*?)(?:[.]\\s|[.]$|:\n).*" "$1." $step | reReplaceAll "^(\n.{200}[^ ]*) .*" "$1 …" }}
{{- $step = print $step " The status page has the whole step." }}{{ $short_step = $step }}{{ end }}
{{- range $stage := stringSlice "same alerts" "runbook" "time" SENTENCES "finding" "other alerts" "title" "step" }}
{{- $footer := print "\n<|>" $url $link }}{{ with $runbook }}{{ $footer = print $footer " · <|Runbook>" . }}{{ end }}{{ with $time }}{{ $footer = print $footer " · " . }}{{ end }}
{{- if and $dashboard (ne $stage "title") (ne $stage "step") }}{{ $footer = print $footer " · <|Dashboard>" $dashboard }}{{ end }}
{{- if le (len (print ($title ESCAPE_TITLE) $number ($finding ESCAPE_FINDING) $step ($others ESCAPE_FINDING) $footer)) 700 }}
{{- else if eq $stage "same alerts" }}{{ $others = $fewer }}
{{- else if eq $stage "runbook" }}{{ $runbook = "" }}
{{- else if eq $stage "time" }}{{ $time = "" }}
{{- else if eq $stage "sentence" }}{{ $finding = reReplaceAll "^(.*[.]) .*" "$1" $finding }}
{{- else if eq $stage "finding" }}{{ $finding = "" }}
{{- else if eq $stage "other alerts" }}{{ $others = $fewest }}
{{- else if eq $stage "title" }}{{ if gt (len (print ($title ESCAPE_TITLE) $number $short_step ($others ESCAPE_FINDING) $footer)) 700 }}{{ $title = $short_title }}{{ end }}
{{- else }}{{ $step = $short_step }}{{ end }}
{{- end }}"#;

/// One character of the first line of a step, or a whole piece of code in it.
const PROSE: &str = r"(?:[^`\n]|`[^`\n]*`)";

/// Number of sentences that can be removed one by one from a finding.
const MAX_SENTENCES: usize = 8;

/// The title of a group. It is cut after a word, so that no address turns into another one.
const TITLE: &str = r#"SELECT_ALERT
BEFORE_TITLE{{- with $first }}
READ_ALERT
COMMON_TITLESHORTEN_TITLE
{{- $title ESCAPE_TITLE}}
{{- end }}{{ $number }}"#;

/// The text of a group: the rest of its first alert, the other alerts, and the links.
const TEXT: &str = r#"SELECT_ALERT
LIST_OTHERS
{{- with $first }}
READ_ALERT
COMMON_TITLE
FIND_PARTSSHORTEN_TEXT
{{- with print ($finding ESCAPE_FINDING) $step ($others ESCAPE_FINDING) | reReplaceAll "^\\s+" "" }}{{ . FINISH}}LINE_END{{ end }}
{{- with $url }}MAIN_LINK{{ end }}{{ with $runbook }}SEPARATORRUNBOOK_LINK{{ end }}
{{- with $dashboard }}{{ if $url }}SEPARATOR{{ end }}DASHBOARD_LINK{{ end }}
{{- with $time }}{{ if or $url $dashboard }}SEPARATOR{{ end }}{{ . }}{{ end }}
{{- end }}"#;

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
    /// Whether the message is shortened by [`SHORTEN`].
    is_short: bool,
    /// What precedes the text.
    start: &'static str,
    escape_title: &'static [&'static str],
    escape_finding: &'static [&'static str],
    escape_steps: &'static [&'static str],
    /// Turns the line ends and the code of the escaped text into markup.
    finish: &'static str,
    line_end: &'static str,
    /// A link with the text `NAME`.
    link: &'static str,
    /// What follows a link.
    separator: &'static str,
}

const PLAIN: Format = Format {
    names: ["email.subject", "email.text"],
    title_length: 250,
    shows_title: false,
    is_short: false,
    start: "",
    escape_title: &[],
    escape_finding: &[],
    escape_steps: &[],
    finish: "",
    line_end: LINE_END,
    link: "NAME: {{ . }}",
    separator: LINE_END,
};

const FORMATS: [Format; 6] = [
    Format {
        names: ["slack.title", "slack.text"],
        shows_title: true,
        is_short: true,
        escape_title: &[ENTITIES],
        escape_finding: &[SLACK_PROSE, ENTITIES],
        escape_steps: &[ENTITIES],
        link: "<{{ . }}|NAME>",
        separator: " · ",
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
        link: "[NAME]({{ . }})",
        separator: " · ",
        ..PLAIN
    },
    PLAIN,
    Format {
        names: ["", "email.html"],
        escape_finding: &[ENTITIES],
        escape_steps: &[ENTITIES],
        finish: r#"| reReplaceAll "`([^`]*)`" "<code>$1</code>" | reReplaceAll "\n" "<br>\n" | safeHtml "#,
        line_end: "<br>",
        link: r#"<a href="{{ . }}">NAME</a>"#,
        separator: " · ",
        ..PLAIN
    },
];

impl Format {
    fn fill_in(&self, template: &str) -> String {
        let link = |name| self.link.replace("NAME", name);
        let if_short = |part: &str| if self.is_short { part.to_owned() } else { String::new() };
        let values = [
            ("BEFORE_TITLE", if_short("LIST_OTHERS\n")),
            ("SHORTEN_TITLE", if_short(&format!("\nFIND_PARTS{SHORTEN}"))),
            ("SHORTEN_TEXT", if_short(SHORTEN)),
            ("SELECT_ALERT", SELECT_ALERT.to_owned()),
            ("LIST_OTHERS", LIST_OTHERS.to_owned()),
            ("COMMON_TITLE", COMMON_TITLE.to_owned()),
            ("FIND_PARTS", FIND_PARTS.to_owned()),
            ("READ_ALERT", READ_ALERT.to_owned()),
            ("END_MARK", format!("(?:{ENDED}|{NOT_REPORTED})")),
            ("RECORD_MARK", format!("{RECORD}([0-9]+)[.]$")),
            ("NO_TEXT", format!("{FIRST_STEP}{WITHOUT_TEXT}")),
            ("PROSE", PROSE.to_owned()),
            ("SENTENCES", [r#""sentence""#; MAX_SENTENCES].join(" ")),
            ("MORE_STEPS", MORE_STEPS.to_owned()),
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
            ("SEPARATOR", self.separator.to_owned()),
            ("MAIN_LINK", link("{{ $link }}")),
            ("DASHBOARD_LINK", link("Dashboard")),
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
