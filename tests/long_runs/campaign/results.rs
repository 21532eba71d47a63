//! Collects the results of a campaign as tables.

use std::fmt::Write;
use std::sync::Mutex;

/// One check that fired during a fault or an operation.
pub(crate) struct Row {
    /// The check.
    pub(crate) code: &'static str,
    /// Number of subjects with such a finding.
    pub(crate) subjects: usize,
    /// Seconds from the start of the fault to the first poll with the finding.
    pub(crate) seen_after: f64,
    /// Number of polls from the time at which the servers showed the fault to the first with the finding, 0 if it was
    /// earlier; `None` if the test did not wait for the finding.
    pub(crate) seen_polls: Option<usize>,
    /// Seconds from the repair to the first poll without the finding, negative if it was earlier; `None` if the finding
    /// did not end.
    pub(crate) gone_after: Option<f64>,
    /// Number of polls from the time at which the servers showed that all was well, 0 if the finding ended earlier.
    pub(crate) gone_polls: Option<usize>,
}

/// Rows and failures of one scenario.
#[derive(Default)]
pub(crate) struct Results {
    rows: Mutex<String>,
    failures: Mutex<Vec<String>>,
    compared: Mutex<String>,
    /// For each fault or operation, the polls until each finding that the test waited for.
    seen_polls: Mutex<Vec<Vec<usize>>>,
}

/// Head of the tables of findings.
pub(crate) const HEAD: &str = "| fault or operation | finding | first seen: s | polls | cleared: s | polls |\n\
                               |---|---|--:|--:|--:|--:|\n";

/// Head of the tables that compare `check` with `redis-cli --cluster check`.
pub(crate) const COMPARED_HEAD: &str =
    "| state of the cluster | reported by both | reported by `check` only |\n|---|---|---|\n";

impl Results {
    /// All rows without the head.
    pub(crate) fn text(&self) -> String {
        self.rows.lock().expect("no panic while it is held").clone()
    }

    /// Rows of the comparison with `redis-cli`.
    pub(crate) fn compared(&self) -> String {
        self.compared.lock().expect("no panic while it is held").clone()
    }

    /// Adds a row to the comparison: findings of both, and findings of `check` only.
    pub(super) fn add_comparison(&self, what: &str, both: &[&str], only: &[&str]) {
        let list =
            |codes: &[&str]| codes.iter().map(|code| format!("`{code}`")).collect::<Vec<_>>().join(", ");
        let mut text = self.compared.lock().expect("no panic while it is held");
        writeln!(text, "| {what} | {} | {} |", list(both), list(only)).expect("a string");
    }

    /// All failures.
    pub(crate) fn failures(&self) -> Vec<String> {
        self.failures.lock().expect("no panic while it is held").clone()
    }

    /// Adds a failure.
    pub(super) fn add_failure(&self, why: String) {
        self.failures.lock().expect("no panic while it is held").push(why);
    }

    /// Adds the rows of one fault or operation.
    pub(super) fn add(&self, what: &str, rows: Vec<Row>) {
        // A second panic while the first one unwinds would abort the test program.
        let Ok(mut text) = self.rows.lock() else { return };
        self.seen_polls.lock().unwrap().push(rows.iter().filter_map(|row| row.seen_polls).collect());

        let mut what = what;
        if rows.is_empty() {
            writeln!(text, "| {what} | nothing | | | | |").expect("a string");
        }
        for row in rows {
            let times = if row.subjects > 1 { format!(" ({})", row.subjects) } else { String::new() };
            let polls = |polls: Option<usize>| polls.map_or_else(String::new, |polls| polls.to_string());
            let gone = match row.gone_after {
                None => "fires".to_owned(),
                Some(after) if after < 0.0 => "before".to_owned(),
                Some(after) => format!("{after:.1}"),
            };

            let code = row.code;
            let seen = row.seen_after;
            let seen_polls = polls(row.seen_polls);
            let gone_polls = polls(row.gone_polls);
            writeln!(text, "| {what} | `{code}`{times} | {seen:.1} | {seen_polls} | {gone} | {gone_polls} |")
                .expect("a string");
            what = "";
        }
    }
}

/// Sums up all scenarios: faults and operations, findings within two polls, and the most polls that one took.
pub(crate) fn summary_cells(scenarios: &[Results]) -> String {
    let faults: Vec<_> =
        scenarios.iter().flat_map(|results| results.seen_polls.lock().unwrap().clone()).collect();
    let polls = faults.concat();
    let in_time = polls.iter().filter(|polls| **polls <= 2).count();
    format!("{} | {in_time} of {} | {}", faults.len(), polls.len(), polls.iter().max().unwrap_or(&0))
}
