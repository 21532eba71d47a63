//! The text of a finding. A check writes the headline and the details separately, and the summary is both of them joined.

use super::Finding;
use crate::model::cluster_view::ClusterView;

impl Finding {
    /// Appends whole sentences to the summary. The sentences must not repeat the headline.
    #[must_use]
    pub fn with_details(mut self, sentences: impl AsRef<str>) -> Self {
        let sentences = sentences.as_ref().trim();
        if !sentences.is_empty() {
            self.summary.push(' ');
            self.summary.push_str(sentences);
        }

        self
    }

    /// Replaces the headline and the whole summary with this headline.
    #[must_use]
    pub fn with_headline(self, headline: impl Into<String>) -> Self {
        let headline = headline.into();
        Self { summary: headline.clone(), headline, ..self }
    }

    /// The sentences of the summary that follow the headline.
    pub fn details(&self) -> &str {
        self.summary.strip_prefix(&self.headline).unwrap_or(&self.summary).trim_start()
    }

    /// Adds the name of its pod or host to the first mention of each node.
    pub fn add_host_names(&mut self, view: &ClusterView) {
        let headline = view.add_host_names(&self.headline);
        let mut summary = view.add_host_names(&self.summary);

        // The headline is also read alone, so it names a new address even if the details have it.
        if !summary.starts_with(&headline) {
            summary = format!("{headline} {}", view.add_host_names(self.details()));
        }

        self.headline = headline;
        self.summary = summary;
    }
}
