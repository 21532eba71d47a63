//! The command `check --exporter`: prints the report of a running exporter, and queries no node.

use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;
use url::Url;

use super::check::{choose_brief_options, has_colours};
use super::http_client::{self, encode};
use super::output;
use crate::cli::ReportFormat;
use rce_cluster::model::control_characters::replace_in_lines;
use rce_cluster::model::finding::Severity;
use rce_output::status::check_report::{TextOptions, Verdict};

/// The report of an exporter.
pub struct ExporterReport {
    /// The text to print. Its only control characters are line breaks and colours.
    pub text: String,
    /// The worst verdict, from which the exit code is made.
    pub verdict: Verdict,
}

/// Why an exporter has sent no report.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The exporter has no cluster of the given name.
    #[error("{0}")]
    UnknownCluster(String),
    /// The exporter cannot be asked.
    #[error("{0}")]
    Exporter(String),
}

/// Asks an exporter for its report on one cluster, or on all that it polls.
///
/// # Errors
/// The exporter does not answer with a report, or has no such cluster.
pub async fn fetch_report(
    exporter: &Url,
    cluster: Option<&str>,
    format: ReportFormat,
) -> Result<ExporterReport, ReportError> {
    // Links and errors have only the origin of the URL, which has no user name and no password.
    let origin = exporter.origin().ascii_serialization();
    let base = format!("{origin}{}", exporter.path().trim_end_matches('/'));
    let path = write_path(&base, cluster, format);

    let response = http_client::get(exporter, &path, "application/json").await;
    let response = response.map_err(ReportError::Exporter)?;
    if response.status == 400
        && cluster.is_some()
        && let Some(problem) = response.excerpt().strip_prefix("400: ")
    {
        return Err(ReportError::UnknownCluster(problem.to_owned()));
    }

    let report = if response.status == 200 { parse_report(&response.body) } else { None };
    report.ok_or_else(|| ReportError::Exporter(response.explain(exporter, "report")))
}

fn write_path(base: &str, cluster: Option<&str>, format: ReportFormat) -> String {
    let screen = choose_brief_options(TextOptions::default());
    let format = match format {
        ReportFormat::Brief => "brief",
        ReportFormat::Text => "text",
        ReportFormat::Json => "json",
    };

    let mut path = format!(
        "/api/v1/check?format={format}&width={}&terminal={}&colours={}&url={}",
        screen.width,
        screen.wraps_verdict,
        has_colours(),
        encode(base)
    );
    if let Some(name) = cluster {
        path += &format!("&cluster={}", encode(name));
    }
    path
}

/// The body of the route. The report is parsed only after the verdict has shown that an exporter sent it.
#[derive(Deserialize)]
struct ReportBody<'a> {
    verdict: &'a str,
    #[serde(borrow)]
    report: &'a RawValue,
}

fn parse_report(body: &[u8]) -> Option<ExporterReport> {
    let reply: ReportBody<'_> = serde_json::from_slice(body).ok()?;
    let mut verdicts = Severity::ALL.map(Verdict::Firing).into_iter().chain([Verdict::Ok, Verdict::Unknown]);
    let verdict = verdicts.find(|verdict| reply.verdict == verdict.as_str())?;

    let text = match &serde_json::from_str(reply.report.get()).ok()? {
        Json::String(text) if has_colours() => keep_only_colours(text),
        Json::String(text) => replace_in_lines(text),
        report @ Json::Object(_) => output::format_json(report),
        _ => return None,
    };
    Some(ExporterReport { text, verdict })
}

/// Replaces all control characters but line breaks and the sequences for colours, because the text comes from another machine.
fn keep_only_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut safe = replace_in_lines(parts.next().unwrap_or_default());
    for part in parts {
        let is_colour = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').starts_with('m');
        if is_colour {
            safe += "\x1b[";
        }
        safe += &replace_in_lines(part);
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_keeps_its_colours_and_cannot_control_the_terminal() {
        let coloured = "a: \x1b[1;32mok\x1b[0m\n";

        assert_eq!(keep_only_colours(coloured), coloured);
        assert!(!keep_only_colours("\x1b[2J \x1b]0;title\x07 \x1b[?1049m\r").contains(char::is_control));
    }
}
