//! Makes the addresses of a page relative, so that the page also works below a path of a proxy, such as `/redis/`.
//!
//! All other code writes a path from the root of the exporter, as in `href="/runbooks"`.

/// Rewrites the paths in the links and sources of a page. `depth` is the number of directories between the root and the page: 0 for `/` and
/// `/runbooks`, and 1 for `/clusters/orders`.
///
/// Only tags are changed. Texts contain no `<`, and values of attributes neither `>` nor `"`, because these are escaped.
pub(super) fn make_addresses_relative(html: &str, depth: usize) -> String {
    let root = if depth == 0 { "./".to_owned() } else { "../".repeat(depth) };

    let mut page = String::with_capacity(html.len() + html.len() / 16);
    for text_and_tag in html.split_inclusive('>') {
        let (text, tag) = text_and_tag.split_at(text_and_tag.find('<').unwrap_or(text_and_tag.len()));
        page += text;

        match tag.split_once("=\"/") {
            Some((start, path)) if start.ends_with(" href") || start.ends_with(" src") => {
                page.extend([start, "=\"", &root, path]);
            }
            _ => page += tag,
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_paths_in_tags_and_no_text() {
        let html =
            r##"<a class="x" href="/">a href="/b"</a><script src="/c"></script><a href="#d"><b title="/e">"##;

        let relative = r##"<a class="x" href="../../">a href="/b"</a><script src="../../c"></script><a href="#d"><b title="/e">"##;
        assert_eq!(make_addresses_relative(html, 2), relative);
        assert_eq!(make_addresses_relative(r#"<a href="/?owner=a">"#, 0), r#"<a href="./?owner=a">"#);
    }
}
