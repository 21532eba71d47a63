//! The rules for the headlines of all findings and messages: each is one short sentence, and no other sentence repeats it.

use std::collections::BTreeSet;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;

/// The most characters of a headline, if its nodes have ordinary addresses and no names.
const MAX_LENGTH: usize = 100;

const ORDINARY_ADDRESS: &str = "10.0.0.1:6379";

/// Share of the words of a headline from which a sentence repeats it.
const REPEATED_SHARE: f64 = 0.8;

pub fn assert_headlines_follow_the_rules(result: &PollResult) {
    for check_result in result.problems.check_results() {
        let code = check_result.check.code;
        for finding in check_result.state.findings() {
            assert!(finding.summary().starts_with(&finding.headline), "{code}: {finding:#?}");
            assert_rules(code, &finding.headline, &finding.details, &result.view);
        }
    }

    for alert in &result.alerts {
        if let Some(message) = &alert.message {
            assert_rules(alert.check, &message.headline, &message.finding, &result.view);
        }
    }
}

fn assert_rules(code: &str, headline: &str, details: &str, view: &ClusterView) {
    let violation = find_violation(&remove_names(headline, view), details);
    assert_eq!(violation, None, "{code}: {headline:?}, followed by {details:?}");
}

fn find_violation(headline: &str, details: &str) -> Option<&'static str> {
    if !headline.ends_with('.') || headline.contains(". ") || headline.contains('…') {
        return Some("the headline is not one whole sentence");
    }
    if headline.chars().count() > MAX_LENGTH {
        return Some("the headline is too long");
    }

    let words = list_words(headline);
    for sentence in details.split(". ") {
        let repeated = words.intersection(&list_words(sentence)).count();
        if repeated as f64 >= words.len() as f64 * REPEATED_SHARE {
            return Some("a sentence repeats the headline");
        }
    }

    None
}

fn list_words(sentence: &str) -> BTreeSet<String> {
    let words = sentence.split(' ').map(|word| word.trim_matches(|c: char| c.is_ascii_punctuation()));
    words.map(str::to_lowercase).collect()
}

/// Returns a headline without the names of pods and hosts, and with ordinary addresses in the place of long ones.
fn remove_names(headline: &str, view: &ClusterView) -> String {
    let mut plain = headline.to_owned();
    for member in &view.members {
        // In a notification, a headline has an apostrophe in the place of a backquote.
        let names = [member.label.to_string(), member.label.replace('`', "'")];
        let Some(name) = names.into_iter().find(|name| headline.contains(name)) else { continue };

        if let Some(remark) = view.write_remark(member, "") {
            plain = plain.replace(&format!(" ({remark})"), "").replace(&format!("({remark}, "), "(");
        }
        if name.len() > ORDINARY_ADDRESS.len() {
            plain = plain.replace(&name, ORDINARY_ADDRESS);
        }
    }

    plain
}
