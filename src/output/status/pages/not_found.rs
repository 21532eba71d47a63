//! The page for a wrong address.

use maud::html;

use super::html::{Page, render_name};
use crate::status::facts::paths::encode_path_segment;

/// Number of clusters that the page links to. The start page has all.
const MAX_CLUSTERS: usize = 20;

/// Renders the page, with links to the `clusters`. `problem` is a sentence about what does not exist at `path`.
pub fn render_not_found_page(path: &str, problem: &str, clusters: &[&str]) -> String {
    let title = "Page not found";
    let content = html! {
        h1 { (title) }
        p { "404: " (problem) "." }
        p { "See " a href="/" { "all clusters" } ", or " a href="/runbooks" { "the runbooks" } "." }
        ul.index {
            @for name in clusters.iter().take(MAX_CLUSTERS) {
                li { a href={ "/clusters/" (encode_path_segment(name)) } { (render_name(name)) } }
            }
            @if clusters.len() > MAX_CLUSTERS { li { "and " (clusters.len() - MAX_CLUSTERS) " more" } }
        }
    };
    let depth = path.matches('/').count().saturating_sub(1);
    Page { title, depth, verdict: None, breadcrumb: Some(title), refresh_seconds: None, content }.render()
}
