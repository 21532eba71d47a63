//! The annotations of the alerts of the checks. They copy the labels of `rediscluster_alert_text`, and link to the exporter.
//!
//! They must stay short: the PrometheusRule repeats them for each alert, and `kubectl apply` limits it to 256 KiB.

use rce_diagnosis::problems::inhibition::MAX_INHERITED_AGE;
use rce_output::generators::format_duration;

/// The annotations that all alerts share. If the ruler cannot run queries in templates, the description is a fixed text. That text only
/// points to the status page, because no repair is safe in every situation. All annotations take the `first` result of their query, so
/// that they come from the same exporter.
const SHARED: &str = r#"
            headline: >-
              HEADLINE
            finding: >-
              FIND_TEXTBEFORE_FINDING{{ first . | label `finding` }}{{ end }}
            first_step: >-
              FIND_TEXT{{ first . | label `first_step` }}{{ end }}
            worst: >-
              FIND_TEXT{{ first . | label `worst` }}{{ end }}
            # The part after `or` is for a ruler with query_offset. Exporters before 0.9 remove their last text when the alert ends.
            description: >-
              {{ $labels.redis_cluster }}{{ with printf `MATCHERS`
              VALUES
              | printf `rediscluster_alert_text{%[1]s} or on () last_over_time(rediscluster_alert_text{%[1]s}[2m])
              and on () max(rediscluster_alert{%[1]s}) == 0`OR_BY_ALIAS | query }}:BEFORE_TEXT
              {{ first . | label `text` }}{{ first . | label `more_steps` }}
              {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
              First: open the status page of the exporter, which has the steps for this case.{{ end }}
            runbook_url: >-
              EXPORTER/runbooks/{{ $labels.check }}
            status_url: >-
              EXPORTER/clusters/
              {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}"#;

const HEADLINE: &str = "FIND_TEXT{{ first . | label `headline` }}{{ end }}";

const FIND_TEXT: &str = "{{ with query (printf `rediscluster_alert_text{MATCHERS}`
              VALUESOR_BY_ALIAS) }}";

/// A step of a template pipeline that adds a fallback to the query for the text of an alert. The rule may have renamed the shard of
/// the alert, while the exporter that has the text still names the shard by its alias. If the first query finds nothing, the fallback
/// looks up the alias and finds the text under that name.
///
/// In the format, `%[1]q` to `%[4]q` are the four labels in `VALUES`. `%[5]s` is the first query, which the pipe passes as the last
/// argument.
const OR_BY_ALIAS: &str = r#"
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[INHERITED_AGE]), "redis_shard", "$1", "alias", "(.*)")`
              VALUES"#;

const MATCHERS: &str = "redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q";

/// The arguments of `printf` that fill in `MATCHERS`: the cluster, check, shard and node of the alert. An alert may have no shard or
/// node, so `or` replaces these labels with an empty text. In vmalert a missing label is nil, which would break the query and drop
/// the alert.
const VALUES: &str =
    "$labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)";

/// The template for the URL of an exporter, for links. It prefers one that reports the alert, then one that reaches the cluster, and
/// then one that has monitored it in the last ten minutes.
const EXPORTER_URL: &str = "\
{{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}";

/// The headline of an alert with the label `together`.
const TOGETHER: &str = "Many clusters are unreachable at once: the exporter's own network may be the cause.";

/// Formats the annotations that alerts share. With `follows_shard_alias`, they also look for the alert's text under the alias of its
/// shard.
pub(super) fn format_shared_annotations(follows_shard_alias: bool) -> String {
    fill_in(HEADLINE, "", "", if follows_shard_alias { OR_BY_ALIAS } else { "" })
}

/// Formats the annotations of the alert for an unreachable cluster, which mention the label `together` if it is set. They are written
/// out in full instead of merging the shared ones, because strict YAML parsers refuse a key that overrides a merged key.
pub(super) fn format_unreachable_annotations(summary: &str) -> String {
    const LINE: &str = "\n              ";
    let if_together = |text: &str| [LINE, "{{- if $labels.together }}", text, "{{ end }}"].concat();
    let headline =
        ["{{ if $labels.together }}", TOGETHER, "{{ else -}}", LINE, HEADLINE, "{{ end }}"].concat();
    let sentence = if_together(&format!(" {TOGETHER}"));
    let others = fill_in(&headline, &if_together("{{ first . | label `headline` }} "), &sentence, "");
    format!("\n            summary: >-{LINE}{summary}{sentence}{others}").replace("\n  ", "\n")
}

fn fill_in(headline: &str, before_finding: &str, before_text: &str, or_by_alias: &str) -> String {
    SHARED
        .replace("HEADLINE", headline)
        .replace("BEFORE_FINDING", before_finding)
        .replace("BEFORE_TEXT", before_text)
        .replace("FIND_TEXT", FIND_TEXT)
        .replace("OR_BY_ALIAS", or_by_alias)
        .replace("INHERITED_AGE", &format_duration(MAX_INHERITED_AGE))
        .replace("MATCHERS", MATCHERS)
        .replace("VALUES", VALUES)
        .replace("EXPORTER", EXPORTER_URL)
}
