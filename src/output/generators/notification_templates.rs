//! Generates `alerts/notifications.tmpl`: the templates with which Alertmanager writes an alert for a service.
//!
//! They print the annotations that the exporter has written, and use only the functions of Alertmanager 0.25. Common lines are repeated
//! in each template, because a template cannot escape the output of another, and because the Prometheus Operator needs each template
//! complete in one field.

use rce_cluster::model::sorting::Order;

const FILE_HEADER: &str = "\
{{/* Notification templates for the alerts of redis-cluster-exporter, for Alertmanager 0.25 and later. `export` renews this file.
To change a template, define it again in a file of your own that Alertmanager loads after this one.

An alert has one of three states. It is firing, or resolved, or it is ending: it still fires, but its text has lost the step and
tells the end of the problem.

A message is about one alert, $main. Among firing alerts, that is the worst one with a step. Among resolved alerts, it is the one that
ended last. The message prints the annotations headline, finding and first_step of $main, and up to nine other headlines. An alert
without a headline shows its summary and its description. A resolved message has no commands.

The regular expressions escape the text for each service. */}}
";

/// Begins the name of each template.
pub(super) const PREFIX: &str = "redis_cluster.";

/// The template lines that set `$state` for the current alert of a loop: `firing`, `ending` or `resolved`. An alert is `ending` if it
/// still fires after its problem is over. It then has a text from the exporter, but no first step. With the label `together`, the
/// headline comes from the alert rule, so it does not count as such a text.
const READ_STATE: &str = r#"{{- $state := .Status }}
  {{- $has_text := or .Annotations.finding (and .Annotations.headline (not .Labels.together)) }}
  {{- if and (eq $state "firing") $has_text (not .Annotations.first_step) }}{{ $state = "ending" }}{{ end }}"#;

/// Selects `$main`, the alert that a message is about. The ranks are compared as texts, and these are the highest first:
///
/// 1. A firing alert with a step. Refused commands, which have the label `related_check`, come before full memory. Then the worst.
/// 2. A firing alert without a text.
/// 3. The ending alert that began last.
/// 4. The resolved alert that ended last. Prometheus repeats an end for 15 minutes, so a group can have older ones that were never sent.
const SELECT_MAIN: &str = r#"{{- $main := index .Alerts 0 }}{{ $main_state := "" }}{{ $main_rank := "" }}
{{- range .Alerts }}
  READ_STATE
  {{- $rank := print "a" .EndsAt.Unix .Labels.related_check }}
  {{- if eq $state "ending" }}{{ $rank = print "b" .StartsAt.Unix }}
  {{- else if and (eq $state "firing") .Annotations.first_step }}{{ $rank = print "d" .Labels.related_check "-" .Annotations.worst }}
  {{- else if eq $state "firing" }}{{ $rank = "c" }}{{ end }}
  {{- if gt $rank $main_rank }}{{ $main = . }}{{ $main_state = $state }}{{ $main_rank = $rank }}{{ end }}
{{- end }}"#;

/// The template for the title of a group of alerts. It ends with the number of other alerts in the same state as the main one.
/// Templates have no addition, so they count by appending to a string and taking its length.
///
/// The title of a resolved group uses only the annotations that all its alerts share, because Alertmanager includes resolved alerts
/// that it has never sent. If the alerts are all about one shard, they are one problem, so the summary of the main alert is used.
const TITLE: &str = r#"SELECT_MAIN
{{- $title := $main.Labels.priority }}{{ $about := $main.Annotations }}
{{- if eq $main_state "resolved" }}{{ $title = print "Resolved: " $title }}{{ $about = .CommonAnnotations }}{{ end }}
{{- with or (and .CommonLabels.together .CommonLabels) $main.Labels }}
  {{- with .redis_cluster }}{{ $title = print $title " " . }}{{ end }}
  {{- $names := "" }}
  {{- range stringSlice .redis_owner .redis_environment .cluster }}{{ with . }}{{ $names = print $names ", " . }}{{ end }}{{ end }}
  {{- with $names }}{{ $title = print $title " (" (slice . 2) ")" }}{{ end }}
{{- end }}
{{- $problem := or $about.headline $about.summary $about.description (and .CommonLabels.redis_shard $main.Annotations.summary) "Several problems." }}
{{- if and $main.Labels.together (eq $main_state "ending") }}{{ $problem = "Many clusters were unreachable at once." }}{{ end }}
{{- print $title ": " $problem ESCAPE}}
{{- $tally := "" }}
{{- range .Alerts }}
  READ_STATE
  {{- if eq $state $main_state }}{{ $tally = print $tally "|" }}{{ end }}
{{- end }}
{{- with slice $tally 1 }} (and {{ len . }} more){{ end }}"#;

/// The template for the text of a group: its main alert, the other alerts, and the links. If a resolved alert still has a first step,
/// its finding is left out, because it can contain advice that no longer applies.
const TEXT: &str = r#"SELECT_MAIN
{{- $about := $main.Annotations }}{{ $text := or $main.Labels.redis_node $main.Labels.instance }}
{{- if $about.headline }}
  {{- $text = "" }}
  {{- if NEEDS_HEADLINE }}{{ $text = print $about.headline " " }}{{ end }}
  {{- if not $about.first_step }}{{ $text = print $text $about.finding }}
  {{- else if eq $main_state "firing" }}{{ $text = print $text $about.finding "\nFirst: " $about.first_step }}{{ end }}
{{- else if or .Alerts.Firing (and $main.Labels.check (not (match "`" $about.description))) }}
  {{- $text = $about.description }}
{{- end }}
LIST_OTHERS
{{- $text | reReplaceAll "(?m)^\n| $" "" ESCAPE}}
LINKS"#;

/// The template lines that add the other alerts to `$text`, the firing ones first. Clusters that are unreachable together get one line
/// for each state, with up to 50 names in all. Up to nine other alerts get a line each, unless it would repeat a headline. An ending
/// alert is not labelled with its state, because its headline already states the end.
const LIST_OTHERS: &str = r#"{{- $tally := "" }}{{ $previous := "" }}
{{- range $wanted := stringSlice "firing" "ending" "resolved" }}{{ $clusters := "" }}{{ range $.Alerts }}
  READ_STATE
  {{- $headline := .Annotations.headline }}
  {{- $is_repeated := or (eq (or $headline .Annotations.description) (or $about.headline $about.description)) (and $headline (eq $headline $previous)) }}
  {{- if ne $state $wanted }}
  {{- else if $.CommonLabels.together }}
    {{- if lt (len $tally) 50 }}{{ $clusters = print $clusters ", " .Labels.redis_cluster }}{{ $tally = print $tally "|" }}{{ end }}
  {{- else if and (lt (len $tally) 9) (not $is_repeated) }}
    {{- $also := print "Also " $state }}{{ if eq $state "ending" }}{{ $also = "Also" }}{{ end }}
    {{- $problem := or $headline (print .Annotations.summary " " .Labels.redis_node) }}
    {{- $text = print $text "\n" $also " in " (or .Labels.redis_cluster .Labels.instance) ": " $problem }}
    {{- $previous = $headline }}{{ $tally = print $tally "|" }}
  {{- end }}
{{- end }}
  {{- $heading := "Clusters" }}{{ if ne $wanted $main_state }}{{ $heading = print "Alert " $wanted " for" }}{{ end }}
  {{- with $clusters }}{{ $text = print $text "\n" $heading ": " (slice . 2) }}{{ end }}
{{- end }}"#;

/// The first line for PagerDuty, which counts the alerts. Alertmanager 0.30 and later turn a detail into an object if it is YAML.
/// This line has no colon, so the text cannot be read as a YAML object.
const COUNT_ALERTS: &str = r#"{{- $firing := "" }}{{ $ending := "" }}
{{- range .Alerts.Firing }}
  READ_STATE
  {{- if eq $state "ending" }}{{ $ending = print $ending "|" }}{{ else }}{{ $firing = print $firing "|" }}{{ end }}
{{- end }}
{{- len $firing }} firing, {{ with $ending }}{{ len . }} ending, {{ end }}{{ len .Alerts.Resolved }} resolved{{ "\n" }}
"#;

/// The annotation and the text of each link in a message. A link is left out unless it begins with `http`, because a ruler that cannot
/// run queries writes it without a host.
const LINKS: [(&str, &str); 3] =
    [("status_url", "Status page"), ("runbook_url", "Runbook"), ("dashboard_url", "Dashboard")];

/// Writes `&`, `<` and `>` as entities.
const ENTITIES: &str = r#"| reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" "#;

/// The pipeline that escapes text for Slack. Slack has no escapes for its markup but leaves code alone, so each word with markup
/// becomes code.
const SLACK_PROSE: &str = r#"| reReplaceAll "`([^`]*)`|([^\\s`]*([*~]|\\b_)[^\\s`]*)" "`$1$2`" "#;

/// The pipeline that escapes Markdown for Teams. Teams has no code spans, so commands need backslashes, too. An underscore within a
/// word is no markup.
const MARKDOWN: &str =
    r#"| reReplaceAll "[\\\\*_`~<\\[]" "\\$0" | reReplaceAll "([[:alnum:]])\\\\_([[:alnum:]])" "${1}_$2" "#;

/// The pipeline that escapes HTML tags for Opsgenie. Opsgenie shows descriptions as HTML, but also sends them as plain text, so only
/// a `<` that would begin a tag is changed.
const TAGS: &str = r#"| reReplaceAll "<([[:alpha:]/!])" "&lt;$1" "#;

/// The pipeline that shortens a title for Opsgenie, which allows 130 characters including the number of alerts. The cut is after a
/// word, so that no address turns into another one.
const SHORT_TITLE: &str = r#"| reReplaceAll "^(.{115}).+" "$1…" | reReplaceAll " [^ ]*…$" "…" "#;

const PARAGRAPHS: &str = r#"| reReplaceAll "\n" "\n\n" "#;

const HTML: &str = r#"| reReplaceAll "`([^`]*)`" "<code>$1</code>" | reReplaceAll "\n" "<br>\n" | safeHtml "#;

/// The name of each title, and the parts of the pipeline that escapes it.
const TITLES: [(&str, &str); 5] = [
    ("slack.title", ENTITIES),
    ("pagerduty.title", ""),
    ("opsgenie.title", SHORT_TITLE),
    ("teams.title", MARKDOWN),
    ("email.subject", ""),
];

/// How the text of a notification is formatted for one service.
struct Format {
    name: &'static str,
    /// What precedes the text.
    start: &'static str,
    /// The condition under which the title lacks the headline, so that the text begins with it.
    needs_headline: &'static str,
    /// The parts of the pipeline that escapes the text.
    escapes: &'static [&'static str],
    /// Begins the line with the links.
    before_links: &'static str,
    /// A link with the text `NAME` to `URL`, and what separates it from the next one.
    link: &'static str,
}

const PLAIN: Format = Format {
    name: "email.text",
    start: "",
    needs_headline: "not (or .Alerts.Firing .CommonAnnotations.headline)",
    escapes: &[],
    before_links: "",
    link: r#"NAME: URL{{ "\n" }}"#,
};

/// The template condition under which an Opsgenie title lacks the full headline: as in [`PLAIN`], or because [`SHORT_TITLE`] may cut
/// it.
const MAY_BE_CUT: &str = "or (not (or .Alerts.Firing .CommonAnnotations.headline)) \
    (gt (len (print $about.headline $main.Labels.redis_cluster $main.Labels.redis_owner \
    $main.Labels.redis_environment $main.Labels.cluster)) 103)";

const TEXTS: [Format; 6] = [
    Format { name: "slack.text", escapes: &[SLACK_PROSE, ENTITIES], link: "<URL|NAME>   ", ..PLAIN },
    Format { name: "pagerduty.text", start: COUNT_ALERTS, ..PLAIN },
    Format { name: "opsgenie.text", needs_headline: MAY_BE_CUT, escapes: &[TAGS], ..PLAIN },
    Format {
        name: "teams.text",
        escapes: &[MARKDOWN, PARAGRAPHS],
        before_links: "\n",
        link: r#"[NAME](URL){{ "\n\n" }}"#,
        ..PLAIN
    },
    PLAIN,
    Format { name: "email.html", escapes: &[ENTITIES, HTML], link: r#"<br><a href="URL">NAME</a>"#, ..PLAIN },
];

/// Inserts the parts that titles and texts share.
fn insert_shared_parts(template: &str) -> String {
    template
        .replace("SELECT_MAIN", SELECT_MAIN)
        .replace("LIST_OTHERS", LIST_OTHERS)
        .replace("READ_STATE", READ_STATE)
}

fn format_title(escape: &str) -> String {
    insert_shared_parts(TITLE).replace("ESCAPE", escape)
}

fn format_text(format: &Format) -> String {
    let mut links = format.before_links.to_owned();
    for (annotation, name) in LINKS {
        let link = format.link.replace("NAME", name).replace("URL", "{{ $about.ANNOTATION }}");
        links += &[r#"{{ if match "^http" $about.ANNOTATION }}"#, &link, "{{ end -}}\n"]
            .concat()
            .replace("ANNOTATION", annotation);
    }

    insert_shared_parts(&[format.start, TEXT].concat())
        .replace("NEEDS_HEADLINE", format.needs_headline)
        .replace("ESCAPE", &format.escapes.concat())
        .replace("LINKS", links.trim_end())
}

/// The name of each template, without `PREFIX`, and its text.
pub fn list_templates() -> Vec<(&'static str, String)> {
    let titles = TITLES.map(|(name, escape)| (name, format_title(escape)));
    let mut templates = Vec::from(titles);
    templates.extend(TEXTS.iter().map(|format| (format.name, format_text(format))));
    templates.order_by_key(|(name, _)| name.split('.').next());
    templates
}

/// The file with all templates: `alerts/notifications.tmpl`.
pub fn notification_templates() -> String {
    let mut file = FILE_HEADER.to_owned();
    let mut templates = list_templates();

    // Two services have no markup, and share their templates in the file.
    for (name, plain) in [("plain.text", format_text(&PLAIN)), ("plain.title", format_title(""))] {
        for (_, text) in &mut templates {
            *text = text.replace(&plain, &format!("{{{{- template \"{PREFIX}{name}\" . }}}}"));
        }
        templates.insert(0, (name, plain));
    }

    for (name, text) in templates {
        file += &format!("\n{{{{ define \"{PREFIX}{name}\" }}}}\n{text}\n{{{{- end }}}}\n");
    }
    file
}
