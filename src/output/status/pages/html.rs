//! Layout shared by all pages (head, breadcrumb, footer) and small HTML components such as badges and timestamps.
//!
//! `maud` escapes every text; nothing that a node returns is inserted as markup. Texts from nodes are truncated to keep
//! pages small, and isolated with `bdi` so that right-to-left characters in them do not reorder the text that follows.

use std::borrow::Cow;

use maud::{DOCTYPE, Markup, html};

use super::relative_addresses::make_addresses_relative;
use crate::status::facts::verdict::Verdict;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::format_seconds;
use rce_cluster::model::time::{MonotonicTime, Now};

/// The stylesheet of all pages, served as `/assets/page.css`.
pub const STYLESHEET: &str = include_str!("page.css");

/// The script of all pages, served as `/assets/page.js`. Optional: without it pages are complete and still reload.
pub const SCRIPT: &str = include_str!("page.js");

/// The icon of pages without a verdict, served as `/favicon.ico`, which browsers also request for JSON, metrics and errors.
pub const FAVICON: &str = include_str!("favicon.svg");

/// The colour in [`FAVICON`] that is replaced by the colour of the verdict.
const FAVICON_COLOUR: &str = "#57606a";

/// Maximum length of a text from a node, in characters; longer ones are truncated.
const MAX_TEXT_LENGTH: usize = 400;

/// Length of the longest name that stays in one line, in bytes. An IPv4 address with its port is not longer.
const MAX_UNBROKEN_NAME: usize = 21;

/// Number of characters that are shown of an id.
const SHORT_ID_LENGTH: usize = 8;

/// Maximum length of a command, in characters; longer ones are not shown.
const MAX_COMMAND_LENGTH: usize = 10_000;

/// Seconds between two reloads of a page if scripts are disabled.
const RELOAD_SECONDS: u32 = 30;

/// Content of a page and what its layout needs.
pub(super) struct Page<'a> {
    pub(super) title: &'a str,
    /// The number of directories in the path of the page, such as 1 for `/clusters/orders`.
    pub(super) depth: usize,
    /// The verdict that determines the colour of the icon.
    pub(super) verdict: Option<Verdict>,
    /// Breadcrumb after "All clusters"; `None` on the start page.
    pub(super) breadcrumb: Option<&'a str>,
    /// Seconds between two refreshes; `None` if the content never changes.
    pub(super) refresh_seconds: Option<f64>,
    /// Content of the element `main`.
    pub(super) content: Markup,
}

impl Page<'_> {
    pub(super) fn render(&self) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (truncate(self.title)) }
                    link rel="icon" href=(favicon_url(self.verdict));
                    link rel="stylesheet" href="/assets/page.css";
                    script src="/assets/page.js" defer {}
                    @if self.refresh_seconds.is_some() {
                        noscript { meta http-equiv="refresh" content=(RELOAD_SECONDS); }
                    }
                }
                body {
                    a.skip href="#main" { "Skip to content" }
                    header {
                        nav aria-label="Breadcrumb" {
                            a href="/" { "All clusters" }
                            @if let Some(crumb) = self.breadcrumb {
                                span aria-hidden="true" { "›" }
                                span aria-current="page" { (render_name(crumb)) }
                            }
                        }
                    }
                    p #freshness role="status" {}
                    main #main tabindex="-1" data-refresh=[self.refresh_seconds] { (self.content) }
                    footer {
                        "redis-cluster-exporter " (env!("CARGO_PKG_VERSION"))
                        nav aria-label="Endpoints" {
                            a href="/runbooks" { "Runbooks" }
                            a href="/metrics" { "Metrics" }
                            a href="/api/v1/clusters" { "JSON API" }
                            a href="/api/v1/sd" { "Service discovery" }
                            a href="/-/healthy" { "Health" }
                            a href="/-/ready" { "Readiness" }
                        }
                    }
                }
            }
        };
        make_addresses_relative(&page.into_string(), self.depth)
    }
}

/// Returns the URL of the page's icon: a disc in the colour of the verdict, as a `data:` URL.
fn favicon_url(verdict: Option<Verdict>) -> String {
    let colour = match verdict {
        Some(Verdict::Ok) => "#1a7f37",
        Some(Verdict::Firing(Severity::P1)) => "#c4162a",
        Some(Verdict::Firing(Severity::P2)) => "#d9730d",
        Some(Verdict::Firing(Severity::P3)) => "#b58900",
        Some(Verdict::Unknown) => "#6e40c9",
        None => return "/favicon.ico".to_owned(),
    };
    let svg = FAVICON.replace(FAVICON_COLOUR, colour).replace('"', "'");
    format!(
        "data:image/svg+xml,{}",
        svg.trim_end().replace('<', "%3C").replace('>', "%3E").replace('#', "%23")
    )
}

/// Returns the CSS class of a verdict: `p1`, `p2`, `p3`, `ok`, `unknown`.
pub(super) fn verdict_class(verdict: Verdict) -> String {
    verdict.as_str().to_lowercase()
}

pub(super) fn render_badge(verdict: Verdict) -> Markup {
    html! { span.badge.(verdict_class(verdict)) { (verdict.as_str()) } }
}

/// Renders a name from a node or the configuration. A long name can break after its separators, so that its words stay whole.
pub(super) fn render_name(text: &str) -> Markup {
    let text = truncate(text);
    let is_long = text.len() > MAX_UNBROKEN_NAME;
    html! {
        bdi.name {
            @for (index, part) in text.split_inclusive(['.', ':', '_', '/']).enumerate() {
                @if is_long && index > 0 { wbr; }
                (part)
            }
        }
    }
}

/// Renders how long ago something happened: `5 s ago`, with the time in UTC as tooltip.
pub(super) fn render_time_ago(at: MonotonicTime, now: Now) -> Markup {
    let age = now.monotonic.seconds_since(at).max(0.0);
    let utc = now.to_wall_time(at).to_rfc3339();
    html! { time.ago datetime=(utc) title=(utc) { (format_seconds(age)) " ago" } }
}

/// Renders a time of day in UTC, with its date unless that is today.
pub(super) fn render_clock_time(at: MonotonicTime, now: Now) -> Markup {
    let wall_time = now.to_wall_time(at);
    let (date, time) = wall_time.to_date_and_time();
    let (today, _) = now.to_wall_time(now.monotonic).to_date_and_time();
    html! { time datetime=(wall_time.to_rfc3339()) { @if date != today { span.quantity { (date) } " " } (time) } }
}

/// Renders the start of the id of a node or a shard, with the whole id as tooltip.
pub(super) fn render_short_id(id: &str) -> Markup {
    html! { span title=(truncate(id)) { (render_name(&shorten_id(id))) } }
}

pub(super) fn shorten_id(id: &str) -> String {
    id.chars().take(SHORT_ID_LENGTH).collect()
}

/// Renders how long something has lasted: `for 5 s`, with its start in UTC as tooltip.
pub(super) fn render_duration(since: MonotonicTime, now: Now) -> Markup {
    let age = now.monotonic.seconds_since(since).max(0.0);
    let utc = now.to_wall_time(since).to_rfc3339();
    html! { "for " time datetime=(utc) title=(utc) { (format_seconds(age)) } }
}

/// Renders a command line with a copy button. It is never truncated, because half a command may do something else.
pub(super) fn render_command(line: &str) -> Markup {
    let length = line.chars().count();
    let line = replace_control_characters(line);

    html! {
        @if length > MAX_COMMAND_LENGTH {
            p.quiet { "Command of " (length) " characters: too long to show, see the JSON API." }
        } @else {
            div.command {
                (render_code(&line))
                button.copy type="button" data-copy=(line) { "Copy" span.hidden { " command" } }
            }
        }
    }
}

/// Renders a command or other code so that it wraps between its words. Browsers would also wrap it after each hyphen.
pub(super) fn render_code(line: &str) -> Markup {
    html! {
        code {
            @for (index, word) in line.split(' ').enumerate() {
                @if index > 0 { " " }
                @if word.contains('-') { span { (word) } } @else { (word) }
            }
        }
    }
}

/// Renders a section that shows its `content` only if that adds something. If one line has the `gist`, the content is folded below
/// that line.
pub(super) fn render_foldable_section(
    id: &str,
    heading: &str,
    gist: Option<&str>,
    content: &Markup,
) -> Markup {
    let title = html! { h2 #{ (id) "-title" } { (heading) } };
    html! {
        section #(id) aria-labelledby={ (id) "-title" } {
            @match gist {
                Some(line) => details #{ (id) "-folded" } { summary { (title) " " span.quiet { (line) } } (content) },
                None => { (title) (content) }
            }
        }
    }
}

pub(super) fn render_table_head(columns: &[&str]) -> Markup {
    html! { thead { tr { @for column in columns { th scope="col" { (column) } } } } }
}

/// Truncates a text to [`MAX_TEXT_LENGTH`] characters and replaces control and bidirectional characters.
pub(super) fn truncate(text: &str) -> Cow<'_, str> {
    let text = replace_control_characters(text);
    match text.char_indices().nth(MAX_TEXT_LENGTH) {
        Some(_) => text.chars().take(MAX_TEXT_LENGTH).chain(['…']).collect(),
        None => text,
    }
}

/// Renders a command with its comment. A caution stands out, and comes before the command. Either part can be empty.
pub(super) fn render_commented_command(line: &str, comment: &str) -> Markup {
    let is_caution = rce_diagnosis::advice::is_caution(comment);
    html! {
        @if is_caution { p.caution.bad { (comment) } }
        @if !line.is_empty() { (render_command(line)) }
        @if !is_caution && !comment.is_empty() { p.caution.quiet { (comment) } }
    }
}
