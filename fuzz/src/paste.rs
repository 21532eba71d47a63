//! Checks for pasted text.

use rce_analysis::paste::{PastedText, judge_texts};
use rce_analysis::poll_result::AnalysisSettings;
use rce_output::status::check_report::{BriefOptions, TextOptions, render_paste_json, render_paste_text};

use super::Outcome;

/// Judges the bytes as pasted text, and renders both reports.
pub fn paste(bytes: &[u8]) -> Outcome {
    let text = PastedText { name: "paste".to_owned(), bytes: bytes.to_vec() };
    let Ok(paste) = judge_texts(&AnalysisSettings::default(), vec![text]) else { return Outcome::Refused };

    assert!(!paste.replies.is_empty(), "{paste:?}");
    assert!(!paste.limits.is_empty(), "{paste:?}");
    let reply_lines = paste.replies.iter().map(|reply| &reply.lines);
    let skipped_lines = paste.skipped.iter().map(|skipped| &skipped.lines);
    for lines in reply_lines.chain(skipped_lines) {
        assert!(lines.first > 0, "{paste:?}");
        assert!(lines.first <= lines.last, "{paste:?}");
        assert!(lines.last <= bytes.len(), "{paste:?}");
    }

    let brief = BriefOptions { text: TextOptions::default(), width: 80, wraps_verdict: true };
    let report = render_paste_text(&paste, &brief.text) + &brief.render_paste(&paste);
    assert!(!report.contains(|c: char| c.is_control() && c != '\n'), "control character: {report:?}");

    let json = render_paste_json(&paste);
    for finding in json["clusters"][0]["findings"].as_array().expect("a list") {
        assert!(finding["cause"].is_string() || finding["steps"][0].is_object(), "no step: {finding}");
    }
    Outcome::Accepted
}
