//! Checks the results of a run against its requirements.

use std::time::Duration;

use super::faults::FaultCounts;
use crate::soak_run::load::Tallies;
use crate::soak_run::slow_clients::Slow;

/// Allowed factor between the median response times of both phases: far more than the load of the machine explains, far less
/// than a scrape that waits for DNS or for a node.
const MAX_SLOWDOWN: f64 = 20.0;

/// Response times of `/metrics` and its failed requests, in one phase.
pub(crate) struct Scrapes {
    /// Sorted response times in milliseconds.
    took: Vec<f64>,
    failures: Vec<String>,
}

/// All results of a run.
pub(crate) struct Measurements {
    pub(crate) nodes: usize,
    pub(crate) interval: Duration,
    /// Share of the poll intervals that must bring a result.
    pub(crate) wanted: f64,
    /// Duration of the phase with faults.
    pub(crate) lasted: Duration,
    pub(crate) polls: f64,
    /// Events of the healthy cluster: opened and closed findings, and changes of its topology.
    pub(crate) events: Vec<String>,
    pub(crate) calm: Scrapes,
    pub(crate) disturbed: Scrapes,
    pub(crate) watchdog: Duration,
    /// Longest time between two watchdog messages.
    pub(crate) longest_gap: Duration,
    pub(crate) pings: usize,
    pub(crate) faults: FaultCounts,
    pub(crate) panics: f64,
    /// Number of queried host names that did not resolve.
    pub(crate) unresolved: usize,
    pub(crate) slow: Slow,
}

/// A requirement, the result, and whether the run meets it.
pub(crate) struct Requirement {
    pub(crate) what: String,
    pub(crate) found: String,
    pub(crate) holds: bool,
}

impl Scrapes {
    pub(crate) fn from_tallies(tallies: Tallies) -> Self {
        let mut took = Vec::new();
        let mut failures = Vec::new();
        for tally in tallies.into_values() {
            took.extend(tally.took.iter().map(|microseconds| f64::from(*microseconds) / 1000.0));
            failures.extend(tally.failures);
        }

        took.sort_by(f64::total_cmp);
        Self { took, failures }
    }

    /// A quantile of the response times in milliseconds.
    fn quantile(&self, share: f64) -> f64 {
        let last = self.took.len().saturating_sub(1);
        self.took.get((last as f64 * share).round() as usize).copied().unwrap_or(f64::NAN)
    }

    fn row(&self, name: &str) -> String {
        let half = self.quantile(0.5);
        let most = self.quantile(0.99);
        let all = self.quantile(1.0);
        format!("| {name} | {} | {half:.1} | {most:.1} | {all:.0} |\n", self.took.len())
    }
}

impl Measurements {
    fn intervals(&self) -> f64 {
        (self.lasted.as_secs_f64() / self.interval.as_secs_f64()).floor()
    }

    pub(crate) fn requirements(&self) -> Vec<Requirement> {
        let requirement = |what: String, found: String, holds| Requirement { what, found, holds };
        let intervals = self.intervals();
        let percent = self.wanted * 100.0;
        let reloads = self.faults.reloads + self.faults.reloads_failed.len();
        let failed = &self.disturbed.failures;
        let slowdown = self.disturbed.quantile(0.5) / self.calm.quantile(0.5);

        vec![
            requirement(
                format!("the healthy cluster gets a new result in {percent:.0} % of its intervals"),
                format!("{} results in {intervals} intervals", self.polls),
                self.polls >= intervals * self.wanted,
            ),
            requirement(
                "no finding opens on it, and its topology does not change".to_owned(),
                if self.events.is_empty() { "none".to_owned() } else { self.events.join("; ") },
                self.events.is_empty(),
            ),
            requirement(
                "every scrape gets a complete response".to_owned(),
                format!("{} of {} failed", failed.len(), failed.len() + self.disturbed.took.len()),
                failed.is_empty() && !self.disturbed.took.is_empty(),
            ),
            requirement(
                format!(
                    "the median time of a scrape stays below {MAX_SLOWDOWN:.0} times that without faults"
                ),
                format!("{slowdown:.1} times"),
                slowdown <= MAX_SLOWDOWN,
            ),
            requirement(
                format!("systemd's watchdog gets a message at least every {} s", self.watchdog.as_secs()),
                format!("{} times, at most {:.1} s apart", self.pings, self.longest_gap.as_secs_f64()),
                self.longest_gap <= self.watchdog,
            ),
            requirement(
                "every reload succeeds".to_owned(),
                format!("{} of {reloads} failed", self.faults.reloads_failed.len()),
                self.faults.reloads_failed.is_empty(),
            ),
        ]
    }

    /// The results as two Markdown tables.
    pub(crate) fn tables(&self) -> String {
        let mut text = "| requirement | result | |\n|---|---|---|\n".to_owned();
        for Requirement { what, found, holds } in self.requirements() {
            text += &format!("| {what} | {found} | {} |\n", if holds { "met" } else { "**not met**" });
        }
        text += "\n| `/metrics` | responses | p50, ms | p99, ms | longest, ms |\n|---|--:|--:|--:|--:|\n";
        text + &self.calm.row("without faults") + &self.disturbed.row("with all faults")
    }

    /// The rows for the page of results.
    pub(crate) fn summary_rows(&self) -> String {
        let minutes = self.lasted.as_secs_f64() / 60.0;
        let mut rows = format!("| run | {minutes:.0} minutes, {} simulated nodes |\n", self.nodes);
        for row in self.requirements() {
            rows += &format!("| {} | {} |\n", row.what, row.found);
        }
        rows
    }
}
