//! The filter of the start page: `?owner=NAME` and `?environment=NAME`, and the links that set them.

use std::collections::BTreeSet;

use maud::{Markup, html};
use url::form_urlencoded::Serializer;

use super::html::render_name;
use rce_cluster::model::cluster_labels::ClusterLabels;

/// The headings of the links, in the order of [`ClusterLabels::KEYS`].
const HEADINGS: [&str; 2] = ["Owner", "Environment"];

/// The chosen values of each label. No value selects all clusters, and an empty value those without the label.
#[derive(Clone, Debug, Default)]
pub struct ClusterFilter([Vec<String>; 2]);

impl ClusterFilter {
    /// Reads the parameters of a URL, and ignores those with other names.
    pub fn from_query(query: &[(String, String)]) -> Self {
        Self(ClusterLabels::KEYS.map(|key| {
            query.iter().filter(|(name, _)| name == key).map(|(_, value)| value.clone()).collect()
        }))
    }

    /// Whether the filter selects all clusters, whatever their labels are.
    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(Vec::is_empty)
    }

    /// Whether the filter selects a cluster with these labels.
    pub(super) fn matches(&self, labels: &ClusterLabels) -> bool {
        let values = labels.values().map(Option::unwrap_or_default);
        self.0
            .iter()
            .zip(values)
            .all(|(chosen, value)| chosen.is_empty() || chosen.iter().any(|it| it == value))
    }

    /// Renders a row of links for each label that any of these clusters has.
    pub(super) fn render_links(&self, clusters: &[&ClusterLabels]) -> Markup {
        html! {
            @for (index, heading) in HEADINGS.into_iter().enumerate() {
                @let values = BTreeSet::from_iter(clusters.iter().map(|labels| labels.values()[index]));
                @if values.iter().any(Option::is_some) || !self.0[index].is_empty() {
                    nav.filter aria-label=(heading) {
                        span.quiet { (heading) }
                        (self.render_link(index, None, &html! { "all" }))
                        @for value in values.iter().flatten() { (self.render_link(index, Some(value), &render_name(value))) }
                        @if values.contains(&None) { (self.render_link(index, Some(""), &html! { "not set" })) }
                    }
                }
            }
        }
    }

    /// Renders the link that chooses one value of a label, or all. The choice of the other label stays.
    fn render_link(&self, index: usize, value: Option<&str>, text: &Markup) -> Markup {
        let chosen = &self.0[index];
        let is_current = value.map_or(chosen.is_empty(), |value| chosen.iter().any(|it| it == value));
        let mut target = self.clone();
        target.0[index] = Vec::from_iter(value.map(str::to_owned));
        html! { a href=(target.to_url()) aria-current=[is_current.then_some("true")] { (text) } }
    }

    fn to_url(&self) -> String {
        let mut query = Serializer::new(String::new());
        for (key, chosen) in ClusterLabels::KEYS.into_iter().zip(&self.0) {
            query.extend_pairs(chosen.iter().map(|value| (key, value)));
        }
        if self.is_empty() { "/".to_owned() } else { format!("/?{}", query.finish()) }
    }
}
