//! The text of a finding: a headline, and the details that follow it.

use super::Finding;
use crate::model::cluster_view::ClusterView;

impl Finding {
    /// The headline, followed by the details.
    pub fn summary(&self) -> String {
        if self.details.is_empty() {
            return self.headline.clone();
        }

        format!("{} {}", self.headline, self.details)
    }

    /// Appends whole sentences to the details. The sentences must not repeat the headline.
    pub fn add_details(&mut self, sentences: impl AsRef<str>) {
        let sentences = sentences.as_ref().trim();
        if !self.details.is_empty() && !sentences.is_empty() {
            self.details.push(' ');
        }
        self.details.push_str(sentences);
    }

    /// As [`Self::add_details`], for a finding that is being built.
    #[must_use]
    pub fn with_details(mut self, sentences: impl AsRef<str>) -> Self {
        self.add_details(sentences);
        self
    }

    /// Puts a sentence before the other details, because a notification that is too long loses its end.
    #[must_use]
    pub fn with_first_details(mut self, sentence: String) -> Self {
        let others = std::mem::replace(&mut self.details, sentence);
        self.with_details(others)
    }

    /// Replaces the headline, and removes the details.
    #[must_use]
    pub fn with_headline(self, headline: impl Into<String>) -> Self {
        Self { headline: headline.into(), details: String::new(), ..self }
    }

    /// Adds the name of its pod or host to the first mention of each node in the summary.
    pub fn add_host_names(&mut self, view: &ClusterView) {
        let headline = view.add_host_names(&self.headline);
        let summary = view.add_host_names(&self.summary());

        self.details = match summary.strip_prefix(&headline) {
            Some(details) => details.trim_start().to_owned(),
            // The headline is also read alone, so it names a new address even if the details have it.
            None => view.add_host_names(&self.details),
        };
        self.headline = headline;
    }
}
