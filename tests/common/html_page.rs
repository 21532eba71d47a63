//! Parses a page strictly: fails on HTML errors, and on elements and attributes that our pages do not use.

use std::collections::{BTreeMap, BTreeSet};

use html5gum::{Token, Tokenizer};

use super::plurals::assert_singular_after_one;

/// Elements without an end tag.
const VOID: [&str; 5] = ["link", "meta", "br", "hr", "wbr"];

/// All elements that the pages use. No frames, no forms, no inline style, no inline script.
const ELEMENTS: [&str; 57] = [
    "a",
    "article",
    "b",
    "bdi",
    "body",
    "button",
    "caption",
    "code",
    "dd",
    "details",
    "div",
    "dl",
    "dt",
    "em",
    "footer",
    "g",
    "h1",
    "h2",
    "h3",
    "h4",
    "head",
    "header",
    "html",
    "li",
    "link",
    "main",
    "meta",
    "nav",
    "noscript",
    "ol",
    "p",
    "path",
    "pre",
    "rect",
    "script",
    "section",
    "span",
    "strong",
    "summary",
    "svg",
    "table",
    "tbody",
    "td",
    "th",
    "thead",
    "time",
    "title",
    "tr",
    "ul",
    "br",
    "hr",
    "wbr",
    "h5",
    "h6",
    "text",
    "figure",
    "figcaption",
];

const ATTRIBUTES: [&str; 27] = [
    "aria-current",
    "aria-hidden",
    "aria-label",
    "aria-labelledby",
    "aria-live",
    "charset",
    "class",
    "colspan",
    "content",
    "d",
    "data-copy",
    "data-refresh",
    "datetime",
    "defer",
    "height",
    "href",
    "http-equiv",
    "id",
    "lang",
    "name",
    "preserveaspectratio",
    "rel",
    "role",
    "scope",
    "src",
    "tabindex",
    "title",
];

/// Attributes that only some elements have.
const MORE: [&str; 8] = ["data-name", "open", "type", "viewbox", "width", "start", "x", "y"];

/// An element of a page.
#[derive(Debug)]
pub struct Element {
    pub name: String,
    pub attributes: BTreeMap<String, String>,
    /// All text in the element, including the text of nested elements.
    pub text: String,
}

impl Element {
    pub fn attribute(&self, name: &str) -> &str {
        self.attributes.get(name).map_or("", String::as_str)
    }

    pub fn has_class(&self, class: &str) -> bool {
        self.attribute("class").split(' ').any(|one| one == class)
    }
}

/// A valid page.
#[derive(Debug)]
pub struct Page {
    pub elements: Vec<Element>,
}

impl Page {
    /// Parses a page; panics on the first problem, also on a text such as "1 nodes".
    pub fn read(html: &str) -> Self {
        Self::parse(html, assert_singular_after_one)
    }

    /// Like [`Self::read`], for a page that quotes random replies: any words are allowed.
    pub fn read_with_any_words(html: &str) -> Self {
        Self::parse(html, |_| {})
    }

    /// `check_text` gets each text between two tags, so that the words of different cells are not joined.
    fn parse(html: &str, check_text: fn(&str)) -> Self {
        let mut page = Self { elements: Vec::new() };
        let mut open: Vec<usize> = Vec::new();

        for token in Tokenizer::new(html) {
            let Ok(token) = token;
            match token {
                Token::StartTag(tag) => {
                    let name = text(&tag.name);
                    assert!(ELEMENTS.contains(&&*name), "<{name}> is not allowed in a page");
                    let attributes: BTreeMap<String, String> =
                        tag.attributes.iter().map(|(name, value)| (text(name), text(value))).collect();
                    for attribute in attributes.keys() {
                        let known = ATTRIBUTES.contains(&&**attribute) || MORE.contains(&&**attribute);
                        assert!(known, "<{name} {attribute}> is not allowed in a page");
                    }

                    if !VOID.contains(&&*name) && !tag.self_closing {
                        open.push(page.elements.len());
                    }
                    page.elements.push(Element { name, attributes, text: String::new() });
                }
                Token::EndTag(tag) => {
                    let at = open.pop().expect("an end tag without a start tag");
                    assert_eq!(page.elements[at].name, text(&tag.name), "wrongly nested");
                }
                Token::String(data) => {
                    let data = text(&data);
                    check_text(&data);
                    for at in &open {
                        page.elements[*at].text.push_str(&data);
                    }
                }
                Token::Doctype(_) => {}
                Token::Comment(comment) => panic!("a comment in the page: {}", text(&comment)),
                Token::Error(error) => panic!("{:?}", *error),
            }
        }

        assert!(open.is_empty(), "not closed: {open:?}");
        page.check_ids();
        page.check_links();
        page
    }

    fn check_ids(&self) {
        let mut ids = BTreeSet::new();
        for id in self.elements.iter().map(|element| element.attribute("id")).filter(|id| !id.is_empty()) {
            let is_new = ids.insert(id);
            assert!(is_new, "the id {id} occurs twice");
        }

        for element in &self.elements {
            let labels = element.attribute("aria-labelledby").split(' ').filter(|id| !id.is_empty());
            let anchor = element.attribute("href").strip_prefix('#').into_iter();
            for id in labels.chain(anchor) {
                assert!(ids.contains(id), "no element has the id {id}: {element:?}");
            }
        }
    }

    /// Fails on links to other sites, on anything loaded from there, and on paths from the root, which would leave the prefix of a proxy.
    fn check_links(&self) {
        for element in &self.elements {
            for attribute in ["href", "src"] {
                let link = element.attribute(attribute);
                let local = link.is_empty() || link.starts_with('#') || is_relative(link);
                let icon = element.name == "link" && link.starts_with("data:image/svg+xml,");
                assert!(local || icon, "{element:?}");
            }

            if element.name == "script" {
                assert_eq!(to_path(element.attribute("src")), "/assets/page.js");
                assert!(element.text.is_empty());
            }
        }
    }

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Element> {
        self.elements.iter().filter(move |element| element.name == name)
    }

    pub fn one<'a>(&'a self, name: &'a str) -> &'a Element {
        let mut all = self.all(name);
        let first = all.next().unwrap_or_else(|| panic!("no <{name}>"));
        assert!(all.next().is_none(), "more than one <{name}>");
        first
    }

    pub fn id(&self, id: &str) -> Option<&Element> {
        self.elements.iter().find(|element| element.attribute("id") == id)
    }

    pub fn class<'a>(&'a self, class: &'a str) -> impl Iterator<Item = &'a Element> {
        self.elements.iter().filter(move |element| element.has_class(class))
    }

    /// The relative addresses in links and sources.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        let links =
            self.elements.iter().flat_map(|element| ["href", "src"].map(|name| element.attribute(name)));
        links.filter(|link| is_relative(link))
    }

    /// The paths of this server that links and sources lead to.
    pub fn paths(&self) -> BTreeSet<String> {
        self.addresses().map(to_path).collect()
    }
}

fn is_relative(link: &str) -> bool {
    link.starts_with("./") || link.starts_with("../")
}

/// Converts an address that first leads up to the root into a path.
pub fn to_path(address: &str) -> String {
    format!("/{}", address.trim_start_matches("../").trim_start_matches("./"))
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("UTF-8")
}
