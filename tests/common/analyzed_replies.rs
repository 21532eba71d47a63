//! Processes replies like a poll does, and returns the result and its exposition.

use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_cluster::commands::Replies;
use rce_cluster::model::address::AddressTranslator;
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::check_report;

use super::samples::Samples;
use super::scenario::transcript;

/// Cluster name in the results.
pub const CLUSTER: &str = "recorded";

/// The result of the last of `polls` polls that all receive these replies. The first poll begins when the first node was
/// queried.
pub fn analyze_replies(replies: &[Replies], naming: AddressTranslator, polls: u32) -> Arc<PollResult> {
    let interval = Duration::from_secs(5);
    let setup =
        AnalysisSettings { cluster: Arc::from(CLUSTER), naming, interval, ..AnalysisSettings::default() };
    let first = replies.iter().map(|replies| replies.queried_at).min().unwrap();

    let mut history = History::default();
    let mut last_result = None;
    for number in 0..polls {
        let at = first.plus(interval * number);
        let result = poll_result::analyze(&setup, replies, &mut history, at, Duration::from_millis(40));
        transcript::add_poll(&result, &history);
        last_result = Some(result);
    }

    Arc::new(last_result.unwrap())
}

/// The exposition of a fresh result in text format 0.0.4.
pub fn exposition(result: &Arc<PollResult>) -> String {
    metrics::encode(&[Arc::clone(result)], result.view.polled_at, ExpositionFormat::PrometheusText)
}

/// The parsed samples of the exposition; fails on invalid text and on duplicate series.
pub fn samples(result: &Arc<PollResult>) -> Samples {
    Samples::parse(&exposition(result)).unwrap_or_else(|error| panic!("{error}"))
}

/// The exposition after two polls with these replies. Also checks that both reports contain every finding.
pub fn exposition_of(replies: &[Replies]) -> String {
    let result = analyze_replies(replies, AddressTranslator::default(), 2);

    let json = check_report::render_json(std::iter::once(&*result)).to_string();
    let text = check_report::render_text(std::iter::once(&*result));
    let options = check_report::BriefOptions { text: Default::default(), width: 80, wraps_verdict: true };
    let brief = options.render(std::iter::once(&*result));

    let with_findings = result
        .problems
        .check_results()
        .iter()
        .filter(|check_result| !check_result.state.findings().is_empty());
    for code in with_findings.map(|check_result| check_result.check.code) {
        assert!(text.contains(code), "{code} is in no report");
        assert!(json.contains(code), "{code} is in no report");
        assert!(brief.contains(code) || result.view.members.is_empty(), "{code} is missing: {brief}");
    }

    let text = exposition(&result);
    assert!(text == exposition(&result), "two encodings of one result differ");
    Samples::parse(&text).unwrap_or_else(|error| panic!("{error}"));
    text
}
