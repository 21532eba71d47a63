//! Reads the Markdown files of the repository: links, headings and code.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// Directories without documents of their own.
const SKIPPED: [&str; 4] = [".git", "dist", "node_modules", "target"];

/// A Markdown file.
#[derive(Default)]
pub(crate) struct Document {
    /// Path relative to the repository.
    pub(crate) path: PathBuf,
    /// Targets of links and images.
    pub(crate) links: Vec<String>,
    /// Names under which links reach the headings.
    pub(crate) anchors: BTreeSet<String>,
    /// Texts in backquotes.
    pub(crate) inline_code: Vec<String>,
    /// Code blocks with their language.
    pub(crate) code_blocks: Vec<(String, String)>,
}

/// Path of a file in the repository.
pub(crate) fn absolute(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// All documents of the repository.
pub(crate) fn all_documents() -> &'static [Document] {
    static DOCUMENTS: LazyLock<Vec<Document>> = LazyLock::new(read_documents);
    &DOCUMENTS
}

fn read_documents() -> Vec<Document> {
    let files = files_below(&absolute(""));
    let paths = files.iter().filter(|path| path.extension().is_some_and(|ending| ending == "md"));
    let documents: Vec<Document> = paths.map(|path| Document::read(path)).collect();

    assert!(documents.len() > 50, "only {} documents were found", documents.len());
    documents
}

/// All files below a directory, without build results.
pub(crate) fn files_below(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let wanted = entries.filter(|path| !SKIPPED.iter().any(|name| path.ends_with(name)));
    wanted.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

impl Document {
    fn read(path: &Path) -> Self {
        let mut document =
            Self { path: path.strip_prefix(absolute("")).unwrap().to_owned(), ..Self::default() };
        document.parse(&fs::read_to_string(path).unwrap());
        document
    }

    fn parse(&mut self, text: &str) {
        let mut heading: Option<String> = None;
        let mut block: Option<(String, String)> = None;

        for event in Parser::new_ext(text, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    self.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
                Event::End(TagEnd::Heading(_)) => self.add_anchor(&heading.take().unwrap_or_default()),
                Event::Start(Tag::CodeBlock(kind)) => {
                    let language = match kind {
                        CodeBlockKind::Fenced(language) => language.into_string(),
                        CodeBlockKind::Indented => String::new(),
                    };
                    block = Some((language, String::new()));
                }
                Event::End(TagEnd::CodeBlock) => self.code_blocks.extend(block.take()),
                Event::Text(text) => {
                    if let Some((_, code)) = &mut block {
                        code.push_str(&text);
                    } else if let Some(heading) = &mut heading {
                        heading.push_str(&text);
                    }
                }
                Event::Code(code) => {
                    if let Some(heading) = &mut heading {
                        heading.push_str(&code);
                    }
                    self.inline_code.push(code.into_string());
                }
                _ => {}
            }
        }
    }

    fn add_anchor(&mut self, heading: &str) {
        let mut name = anchor(heading);

        // The second heading of the same name gets a number.
        if self.anchors.contains(&name) {
            name = (1..).map(|n| format!("{name}-{n}")).find(|name| !self.anchors.contains(name)).unwrap();
        }
        self.anchors.insert(name);
    }

    /// All commands: inline code, and the lines of shell blocks without prompt and output.
    pub(crate) fn commands(&self) -> Vec<String> {
        let mut commands = self.inline_code.clone();
        for (language, code) in &self.code_blocks {
            let joined = code.replace("\\\n", " ");
            let lines = joined.lines().filter_map(|line| match language.as_str() {
                "console" => line.trim_start().strip_prefix("$ "),
                "sh" => Some(line),
                _ => None,
            });
            commands.extend(lines.map(str::to_owned));
        }
        commands
    }
}

/// The name of a heading in links, as code hosting services form it.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

#[test]
fn parses_links_anchors_and_commands() {
    let mut document = Document::default();

    document
        .parse("# A `b`, c\n[x](y.md#z)\n\n```console\n$ one \\\n  two\noutput\n```\n# A b c\n`make it`\n");

    assert_eq!(document.links, ["y.md#z"]);
    assert_eq!(Vec::from_iter(&document.anchors), ["a-b-c", "a-b-c-1"]);
    assert_eq!(document.commands(), ["b", "make it", "one    two"]);
}
