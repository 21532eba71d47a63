//! Generates `alerts/notifications.tmpl`: the templates with which Alertmanager writes an alert for a service.
//!
//! They print the annotations that the exporter has written, and use only the functions of Alertmanager 0.25. They repeat their common
//! lines: a template cannot escape the output of another, and the Prometheus Operator needs each one as a whole in its field.

const FILE_HEADER: &str = "\
{{/* Notification templates for the alerts of redis-cluster-exporter, for Alertmanager 0.25 and later. `export` renews this file.
To change a template, define it again in a file of your own that Alertmanager loads after this one.

A message is about one alert, $main: the worst one with a step, and refused commands before full memory. It prints the annotations
headline, finding and first_step, and up to nine other headlines. An alert without a headline shows its summary and its description.
A resolved message has no commands. The regular expressions escape the text for each service. */}}
";

/// Begins the name of each template.
pub(super) const PREFIX: &str = "redis_cluster.";

/// Selects the alert that a message is about. The ranks are compared as texts: `-` is the lowest, then `-true`. Alerts about refused
/// commands have the label `related_check`, and rank above both.
const SELECT: &str = r#"{{- $alerts := or .Alerts.Firing .Alerts }}{{ $main := index $alerts 0 }}{{ $top := "" }}
{{- range $alerts }}{{ $rank := print .Labels.related_check "-" .Annotations.worst }}
{{- if and .Annotations.first_step (gt $rank $top) }}{{ $main = . }}{{ $top = $rank }}{{ end }}{{ end }}"#;

/// The title of a group. That of an end has only what its alerts have in common, because Alertmanager adds resolved alerts that it
/// has never sent. Alerts of one shard share a group only if they are one problem.
const TITLE: &str = r#"SELECT
{{- $title := $main.Labels.priority }}{{ $about := $main.Annotations }}
{{- if not .Alerts.Firing }}{{ $title = print "Resolved: " $title }}{{ $about = .CommonAnnotations }}{{ end }}
{{- with or (and .CommonLabels.together .CommonLabels) $main.Labels }}{{ with .redis_cluster }}{{ $title = print $title " " . }}{{ end }}{{ $of := "" }}
{{- range stringSlice .redis_owner .redis_environment .cluster }}{{ with . }}{{ $of = print $of ", " . }}{{ end }}{{ end }}
{{- with $of }}{{ $title = print $title " (" (slice . 2) ")" }}{{ end }}{{ end }}
{{- print $title ": " (or $about.headline $about.summary $about.description (and .CommonLabels.redis_shard $main.Annotations.summary) "Several problems.") ESCAPE}}
{{- with slice $alerts 1 }} (and {{ len . }} more){{ end }}"#;

/// The text of a group: its main alert, the other alerts, and the links. The finding of a resolved alert is left out if it still has
/// a step, because it can be advice.
const TEXT: &str = r#"SELECT
{{- $a := $main.Annotations }}{{ $text := or $main.Labels.redis_node $main.Labels.instance }}
{{- if $a.headline }}{{ $text = "" }}{{ if NEEDS_HEADLINE }}{{ $text = print $a.headline " " }}{{ end }}
  {{- if or .Alerts.Firing (not $a.first_step) }}{{ $text = print $text $a.finding (and $a.first_step "\nFirst: ") $a.first_step }}{{ end }}
{{- else if or .Alerts.Firing (and $main.Labels.check (not (match "`" $a.description))) }}{{ $text = $a.description }}{{ end }}
{{- $last := "" }}{{ range $i, $_ := .Alerts }}{{ $h := .Annotations.headline }}
  {{- if $.CommonLabels.together }}{{ if lt $i 50 }}{{ $text = print $text (or (and $i ", ") "\nClusters: ") .Labels.redis_cluster }}{{ end }}
  {{- else if and (lt $i 10) (ne (or $h .Annotations.description) (or $a.headline $a.description)) (or (not $h) (ne $h $last)) }}
  {{- $last = $h }}{{ $text = print $text "\nAlso " .Status " in " (or .Labels.redis_cluster .Labels.instance) ": " (or $h (print .Annotations.summary " " .Labels.redis_node)) }}{{ end }}
{{- end }}
{{- $text | reReplaceAll "(?m)^\n| $" "" ESCAPE}}
LINKS"#;

/// The links of a message, by their annotation. A ruler that cannot query writes them without a host.
const LINKS: [(&str, &str); 3] =
    [("status_url", "Status page"), ("runbook_url", "Runbook"), ("dashboard_url", "Dashboard")];

/// Writes `&`, `<` and `>` as entities.
const ENTITIES: &str = r#"| reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" "#;

/// Slack cannot escape its markup. It leaves code alone, so each word with markup becomes code.
const SLACK_PROSE: &str = r#"| reReplaceAll "`([^`]*)`|([^\\s`]*([*~]|\\b_)[^\\s`]*)" "`$1$2`" "#;

/// Teams has no code in its Markdown, so commands need backslashes, too. An underscore within a word is no markup.
const MARKDOWN: &str =
    r#"| reReplaceAll "[\\\\*_`~<\\[]" "\\$0" | reReplaceAll "([[:alnum:]])\\\\_([[:alnum:]])" "${1}_$2" "#;

/// Opsgenie shows descriptions as HTML, but sends them as plain text, too. So only what would be a tag is changed.
const TAGS: &str = r#"| reReplaceAll "<([[:alpha:]/!])" "&lt;$1" "#;

/// Opsgenie allows 130 characters, with the number of alerts. The cut is after a word, so that no address turns into another one.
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

/// How one service wants its text.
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

/// Whether the names and the headline are so long that [`SHORT_TITLE`] may cut them.
const MAY_BE_CUT: &str = "gt (len (print $a.headline $main.Labels.redis_cluster $main.Labels.redis_owner \
    $main.Labels.redis_environment $main.Labels.cluster)) 103";

const TEXTS: [Format; 6] = [
    Format { name: "slack.text", escapes: &[SLACK_PROSE, ENTITIES], link: "<URL|NAME>   ", ..PLAIN },
    Format {
        name: "pagerduty.text",
        // Alertmanager 0.30 and later turn a detail into an object if it is YAML. After a line without a colon it is none.
        start: "{{- len .Alerts.Firing }} firing, {{ len .Alerts.Resolved }} resolved{{ \"\\n\" }}\n",
        ..PLAIN
    },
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

fn format_title(escape: &str) -> String {
    TITLE.replace("SELECT", SELECT).replace("ESCAPE", escape)
}

fn format_text(format: &Format) -> String {
    let mut links = format.before_links.to_owned();
    for (annotation, name) in LINKS {
        let link = format.link.replace("NAME", name).replace("URL", "{{ $a.ANNOTATION }}");
        links += &[r#"{{ if match "^http" $a.ANNOTATION }}"#, &link, "{{ end -}}\n"]
            .concat()
            .replace("ANNOTATION", annotation);
    }
    let text = TEXT.replace("SELECT", SELECT).replace("NEEDS_HEADLINE", format.needs_headline);
    format.start.to_owned()
        + &text.replace("ESCAPE", &format.escapes.concat()).replace("LINKS", links.trim_end())
}

/// The name of each template, without [`PREFIX`], and its text.
pub(super) fn list_templates() -> Vec<(&'static str, String)> {
    let titles = TITLES.map(|(name, escape)| (name, format_title(escape)));
    let mut templates = Vec::from(titles);
    templates.extend(TEXTS.iter().map(|format| (format.name, format_text(format))));
    templates.sort_by_key(|(name, _)| name.split('.').next());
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
