//! The report that a running exporter writes for `check --exporter`.

use serde_json::{Value as Json, json};

use super::ClusterStatus;
use super::facts::verdict::worst_verdict;
use super::json::api;
use super::terminal::brief::BriefOptions;
use super::terminal::style::{PART_GAP, TextOptions};
use rce_cluster::model::formats::format_seconds;

/// The form of the report, with the options of the terminal that will show it.
#[derive(Clone, Debug)]
pub enum ReportForm {
    Brief(BriefOptions),
    Text(TextOptions),
    Json,
}

/// Returns the report on these clusters, and the verdict from which the exit code is made.
pub fn render_exporter_report(clusters: &[ClusterStatus<'_>], form: &ReportForm) -> Json {
    let results = clusters.iter().filter_map(ClusterStatus::recent_result);
    let report = match form {
        ReportForm::Brief(options) => add_unpolled(options.render(results), clusters, &options.text).into(),
        ReportForm::Text(options) => add_unpolled(options.render(results), clusters, options).into(),
        ReportForm::Json => api::render_check_report(clusters),
    };

    let verdict = worst_verdict(clusters.iter().map(ClusterStatus::verdict));
    let mut reply = json!({ "version": 1, "verdict": verdict.as_str() });
    reply["report"] = report;
    reply
}

/// Adds a line for each cluster without a recent poll. Its old figures are left out, because they would look like present ones.
fn add_unpolled(mut report: String, clusters: &[ClusterStatus<'_>], options: &TextOptions) -> String {
    if clusters.is_empty() {
        return "The exporter has no cluster.\n".to_owned();
    }

    for status in clusters.iter().filter(|status| status.recent_result().is_none()) {
        let reason = match status.result {
            Some(result) => {
                let age = format_seconds(status.now.monotonic.seconds_since(result.view.polled_at));
                format!("The last poll was {age} ago. See the log of the exporter.")
            }
            None => "The first poll is still running.".to_owned(),
        };
        report +=
            &format!("{}: {}{PART_GAP}{reason}\n", status.name, options.paint_verdict(status.verdict()));
    }
    report
}
