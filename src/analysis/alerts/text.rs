//! When the text of an alert changes. The text is a label in Prometheus, where each change makes a new series, so it changes rarely.

use std::sync::Arc;
use std::time::Duration;

use super::description::{Description, TextSources};
use super::ending::Problem;
use super::text_format::{Message, Parts};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::OpenFinding;

/// Shortest time between two changes of a text while its problem lasts.
pub(super) const MIN_TIME: Duration = Duration::from_secs(60);

/// Age from which a text is written again although only its quantities have changed. A P1 does not wait for this age.
pub(super) const MAX_AGE: Duration = Duration::from_secs(3600);

/// Time without the problem after which the text reports that the problem is over. The text does so earlier if the alert has less
/// than [`MIN_TIME`] left, because Prometheus must still scrape and evaluate the text.
const TIME_UNTIL_END: Duration = Duration::from_secs(30);

/// Shortest time between two changes of the text about the end.
const MIN_TIME_AFTER_END: Duration = Duration::from_secs(15);

/// How long an alert stays due with the text about its end. A scrape and an evaluation once a minute then see it.
const TIME_WITH_END: Duration = Duration::from_secs(62);

#[derive(Clone, Debug)]
pub(super) struct AlertText {
    /// The text while the problem lasts; `None` if its steps have become unsafe.
    alarm: Option<Arc<Message>>,
    /// The parts of the present text, with which a new text is compared.
    parts: Parts,
    guard: Option<(&'static str, &'static str)>,
    is_told: bool,
    /// Whether the steps are those of another finding.
    has_steps_of_cause: bool,
    written_at: MonotonicTime,
    /// When the text was last compared with a new one, whether it changed or not.
    renewed_at: MonotonicTime,
    problem: Problem,
    /// The text about the end of the problem, and when it was last written.
    end: Option<(Arc<Message>, MonotonicTime)>,
    /// Since when there is a text about the end.
    end_since: Option<MonotonicTime>,
    /// Whether the problem has returned after a text about its end. The next such text then waits for the whole `TIME_UNTIL_END`, so that a
    /// flapping problem makes few series.
    has_returned: bool,
}

impl AlertText {
    /// Writes the first text of an alert. `is_told` is whether another alert has had the same steps before this one.
    pub(super) fn new(description: &Description<'_>, is_told: bool) -> Self {
        let (shown, parts) = description.write(is_told);
        let view = description.poll.view;
        let OpenFinding { result, finding, .. } = description.problem;

        Self {
            alarm: Some(shown.to_message()),
            parts,
            guard: description.find_guard(),
            is_told,
            has_steps_of_cause: description.has_other_cause(),
            written_at: view.polled_at,
            renewed_at: view.polled_at,
            problem: Problem::new(result.check, finding, view),
            end: None,
            end_since: None,
            has_returned: false,
        }
    }

    pub(super) fn current(&self) -> Option<Arc<Message>> {
        self.find_end().or_else(|| self.alarm.clone())
    }

    pub(super) fn find_end(&self) -> Option<Arc<Message>> {
        self.end.as_ref().map(|(text, _)| Arc::clone(text))
    }

    /// Whether the text about the end is so new that Prometheus may not have read it.
    pub(super) fn is_end_new(&self, now: MonotonicTime) -> bool {
        self.end_since.is_some_and(|since| now.duration_since(since) < TIME_WITH_END)
    }

    /// Updates the text in a poll that shows the problem, at most once a minute. If the steps of the old text might now delete the last
    /// copy of some keys, the alert has no text until that minute is over.
    ///
    /// A text with the steps of a cause is written again as soon as no cause is left, because the alert is then sent with that text.
    pub(super) fn renew(&mut self, description: &Description<'_>) {
        let OpenFinding { result, finding, .. } = description.problem;
        let now = description.poll.view.polled_at;
        self.problem.follow(finding, description.poll.view);
        self.has_returned |= self.end.is_some();
        self.end = None;
        self.end_since = None;

        let has_lost_cause = self.has_steps_of_cause && !description.has_other_cause();
        if now.duration_since(self.renewed_at) < MIN_TIME && !has_lost_cause {
            if description.find_guard().is_some_and(|guard| Some(guard) != self.guard) {
                self.alarm = None;
            }
            return;
        }

        let (shown, parts) = description.write(self.is_told);
        self.guard = description.find_guard();
        self.has_steps_of_cause = description.has_other_cause();
        self.renewed_at = now;

        let is_recent = result.severity != Severity::P1 && now.duration_since(self.written_at) < MAX_AGE;
        if !is_recent || self.alarm.is_none() || !self.parts.is_like(&parts) {
            self.alarm = Some(shown.to_message());
            self.parts = parts;
            self.written_at = now;
        }
    }

    /// Updates the text in a poll that does not show the problem: after a short wait, it changes to the text about the end.
    /// `time_after_end` is how long the alert stays due after its problem.
    pub(super) fn tell_end(&mut self, poll: &TextSources<'_>, time_after_end: Duration) {
        let now = poll.view.polled_at;
        let unseen = self.problem.add_poll_without(now);
        let is_time = match &self.end {
            Some((_, at)) => now.duration_since(*at) >= MIN_TIME_AFTER_END,
            None if self.has_returned => unseen >= TIME_UNTIL_END,
            None => unseen >= TIME_UNTIL_END.min(time_after_end.saturating_sub(MIN_TIME)),
        };
        if is_time {
            self.end_since.get_or_insert(now);
            self.end = Some((poll.describe_end(&mut self.problem).to_message(), now));
        }
    }
}
