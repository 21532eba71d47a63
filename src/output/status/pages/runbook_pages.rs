//! Renders the runbooks as HTML pages from their Markdown, which is compiled in. HTML in it is escaped.

use std::collections::BTreeMap;

use itertools::Itertools;
use maud::{Markup, PreEscaped, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use pulldown_cmark::{CodeBlockKind, CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd};

use super::html::{Page, render_badge, render_code, render_commented_command};
use crate::status::ClusterStatus;
use crate::status::facts::verdict::Verdict;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::markdown_escape::escape_markdown;
use rce_cluster::model::units::format_duration;
use rce_diagnosis::advice::{to_anchor, write_runbook};
use rce_diagnosis::checks::{CHECKS, Check};

/// What precedes the heading of a section in Markdown.
const SECTION_START: &str = "\n## ";

/// Renders the Markdown of a runbook as a page. Its first section, with the symptoms, is folded, because the reader comes from an alert
/// or a finding.
pub fn render_runbook_page(check: &Check, markdown: &str) -> String {
    let (introduction, sections) = split_before_section(markdown);
    let (heading, text) = sections.trim_start_matches(SECTION_START).split_once('\n').unwrap_or_default();
    let (first_section, other_sections) = split_before_section(text);

    let render = |markdown| PreEscaped(render_markdown(markdown));
    let article = html! {
        (render(introduction))
        details { summary { h2 id=(to_anchor(heading)) { (heading) } } (render(first_section)) }
        (render(other_sections))
    };
    render_article_page(check.code, &article)
}

/// Renders the Markdown of the procedures as a page.
pub fn render_procedures_page(markdown: &str) -> String {
    render_article_page("Procedures", &PreEscaped(render_markdown(markdown)))
}

fn render_article_page(title: &str, article: &Markup) -> String {
    let content = html! { article.runbook { (article) } };
    Page { title, depth: 1, verdict: None, breadcrumb: Some(title), refresh_seconds: None, content }.render()
}

/// Splits Markdown before the heading of its next section. The second part is empty if no section follows.
fn split_before_section(markdown: &str) -> (&str, &str) {
    markdown.split_at(markdown.find(SECTION_START).unwrap_or(markdown.len()))
}

/// Returns a runbook as Markdown. Before its first section, it names the clusters in which the check fires or is configured.
pub fn write_runbook_for_clusters(check: &Check, clusters: &[ClusterStatus<'_>]) -> String {
    let mut notes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (cluster, poll) in clusters.iter().filter_map(|cluster| Some((cluster, cluster.result?))) {
        let name = escape_markdown(cluster.name);
        let link = format!("[{name}](../clusters/{})", utf8_percent_encode(cluster.name, NON_ALPHANUMERIC));
        let mut add = |note: String| notes.entry(note).or_default().push(link.clone());

        let Some(result) = poll.problems.find_result(check.code) else {
            add("Disabled for".to_owned());
            continue;
        };
        if (result.severity, result.hold) != (check.severity, check.hold) {
            add(format!(
                "Configured as {} with a hold of {} for",
                result.severity.as_str(),
                format_duration(result.hold)
            ));
        }
        if !result.state.findings().is_empty() && !cluster.is_stale() {
            add("**A finding is open.** See the steps for".to_owned());
        }
    }

    let notes = notes.iter().map(|(note, links)| format!("\n{note} {}.\n", join_first(links, 10))).join("");
    let runbook = write_runbook(check);
    let (introduction, sections) = split_before_section(&runbook);
    format!("{introduction}{notes}{sections}")
}

/// Renders the page that lists all runbooks.
pub fn render_runbook_index() -> String {
    let content = html! {
        h1 { "Runbooks" }
        p { "The " a href="/runbooks/procedures" { "procedures" } " are the dangerous operations that several runbooks need." }
        ul.index {
            @for check in CHECKS {
                li {
                    (render_badge(Verdict::Firing(check.severity))) " "
                    a href={ "/runbooks/" (check.code) } { (check.code) } " " (check.summary)
                }
            }
        }
    };
    Page {
        title: "Runbooks",
        depth: 0,
        verdict: None,
        breadcrumb: Some("Runbooks"),
        refresh_seconds: None,
        content,
    }
    .render()
}

/// Renders a step of a runbook without a paragraph around it.
pub(super) fn render_step(step: &str) -> Markup {
    let html = render_markdown(step);
    let inline = html.trim().strip_prefix("<p>").and_then(|html| html.strip_suffix("</p>"));
    PreEscaped(inline.unwrap_or(&html).to_owned())
}

/// Converts Markdown to HTML. Blocks marked `console` get copy buttons, links between runbooks lead to their pages.
fn render_markdown(markdown: &str) -> String {
    let mut console_block: Option<String> = None;
    let parser = Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter();
    let events = parser.filter_map(|(event, range)| match event {
        Event::Start(Tag::Heading {
            level: level @ (HeadingLevel::H2 | HeadingLevel::H3),
            classes,
            attrs,
            ..
        }) => {
            let id = markdown.get(range).map(|line| to_anchor(line.trim_matches(['#', ' ', '\n'])).into());
            Some(Event::Start(Tag::Heading { level, id, classes, attrs }))
        }
        Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(kind))) if &*kind == "console" => {
            console_block = Some(String::new());
            None
        }
        Event::Text(text) if console_block.is_some() => {
            if let Some(block) = &mut console_block {
                block.push_str(&text);
            }
            None
        }
        Event::End(TagEnd::CodeBlock) if console_block.is_some() => Some(Event::Html(
            render_console_block(&console_block.take().unwrap_or_default()).into_string().into(),
        )),
        Event::Start(Tag::Link { link_type, dest_url, title, id }) => {
            Some(Event::Start(Tag::Link { link_type, dest_url: resolve_link(&dest_url), title, id }))
        }
        Event::Code(code) => Some(Event::InlineHtml(render_code(&code).into_string().into())),
        Event::Html(text) | Event::InlineHtml(text) => Some(Event::Text(text)),
        other => Some(other),
    });

    let mut html = String::with_capacity(markdown.len() * 2);
    pulldown_cmark::html::push_html(&mut html, events);
    html
}

/// Returns the URL of a link: `<check>.md` becomes the path of that runbook's page. Links other than to runbooks, to clusters and to
/// `https://` are disabled.
fn resolve_link(link: &str) -> CowStr<'static> {
    let (file, anchor) = link.split_at(link.find('#').unwrap_or(link.len()));
    // A link without a file, such as `#section`, leads to the page of the procedures. Only that page has such links, and its steps also
    // appear on other pages.
    let page = if file.is_empty() { Some("procedures") } else { file.strip_suffix(".md") };
    match page {
        Some(page) if page == "procedures" || CHECKS.iter().any(|check| check.code == page) => {
            format!("/runbooks/{page}{anchor}").into()
        }
        _ if link.starts_with("https://") || link.starts_with("../clusters/") => link.to_owned().into(),
        _ => "#".into(),
    }
}

/// Begins a comment after a command: a caution, or the servers that have the command.
const COMMENT_MARK: &str = "  # ";

/// Renders a console block: lines that begin with `$` get a copy button, which copies them without their comment.
fn render_console_block(block: &str) -> Markup {
    html! {
        @for line in block.lines() {
            @match line.strip_prefix("$ ").map(|line| line.split_once(COMMENT_MARK).unwrap_or((line, ""))) {
                Some((command, comment)) => (render_commented_command(command, comment)),
                None => pre { (line) },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_diagnosis::advice::{PROCEDURES_PAGE, write_procedures};

    #[test]
    fn renders_markdown_and_escapes_html() {
        let html = render_markdown(
            "# a\n\nx <script>x</script> [b](node_failed.md) [c](javascript:x) **d** <i>e</i>\n\n\
             ```console\n$ redis-cli <HOST>  # Caution: it deletes keys\n```\n",
        );

        assert!(html.contains("<h1>a</h1>"), "{html}");
        assert!(html.contains("<strong>d</strong>"), "{html}");
        assert!(html.contains("<a href=\"/runbooks/node_failed\">b</a> <a href=\"#\">c</a>"), "{html}");
        assert!(html.contains("&lt;script&gt;"), "{html}");
        assert!(html.contains("&lt;i&gt;e&lt;/i&gt;"), "{html}");
        assert!(html.contains("data-copy=\"redis-cli &lt;HOST&gt;\""), "{html}");
        assert!(html.contains("Caution: it deletes keys"), "{html}");
        assert!(!html.contains("<script"), "{html}");
        assert!(!html.contains("<i>"), "{html}");
    }

    #[test]
    fn links_in_runbooks_are_valid() {
        for check in CHECKS {
            let html = render_markdown(check.runbook);

            assert!(!html.is_empty(), "{}", check.code);
            assert!(!html.contains("href=\"#\""), "{}", check.code);
        }
    }

    #[test]
    fn links_lead_to_sections_of_the_served_pages() {
        let pages = CHECKS
            .iter()
            .map(|check| (check.code, write_runbook(check)))
            .chain([("procedures", write_procedures())]);
        let pages: BTreeMap<_, _> = pages.map(|(name, text)| (name, render_markdown(&text))).collect();

        // The steps of a finding have the links of their templates.
        let sources =
            CHECKS.iter().map(|check| check.runbook).chain([PROCEDURES_PAGE]).map(render_markdown).join("");

        let mut sections = 0;
        for link in sources.split("href=\"/runbooks/").skip(1) {
            let Some((page, anchor)) = link.split('"').next().unwrap().split_once('#') else { continue };
            assert!(pages[page].contains(&format!(" id=\"{anchor}\"")), "{page}#{anchor}");
            sections += 1;
        }

        assert!(sections > CHECKS.len(), "{sections}");
    }

    #[test]
    fn renders_step_without_paragraph() {
        assert_eq!(render_step("**Save** `it`.").into_string(), "<strong>Save</strong> <code>it</code>.");
    }
}
