//! Reads the paths and the texts in a source file, without its comments and its tests.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The code of one file of the program or the generator.
pub(super) struct SourceFile {
    /// Such as `src/cluster/parse/info.rs`.
    pub(super) name: String,
    /// The folder of the crate, and the path in it, such as `["cluster", "parse", "info"]`.
    pub(super) module: Vec<String>,
    /// Each name or path with its line. A `use` with braces gives one path for each item.
    pub(super) paths: Vec<(usize, Vec<String>)>,
    /// Each string literal with its line.
    pub(super) texts: Vec<(usize, String)>,
    /// The tokens, without any space between them.
    pub(super) code: String,
}

impl SourceFile {
    pub(super) fn parse(name: &str, source: &str) -> Self {
        let module = name
            .trim_start_matches("src/")
            .trim_end_matches(".rs")
            .split('/')
            .filter(|name| *name != "lib")
            .map(str::to_owned);
        let mut file = Self {
            name: name.to_owned(),
            module: module.collect(),
            paths: Vec::new(),
            texts: Vec::new(),
            code: String::new(),
        };

        file.add_tokens(source.parse().unwrap_or_else(|error| panic!("{name}: {error}")), &[]);
        file
    }

    /// The paths into the crate of this file, each beginning with the folder of that crate.
    pub(super) fn list_own_paths(&self) -> Vec<(usize, Vec<String>)> {
        let mut own = Vec::new();
        for (line, path) in &self.paths {
            let levels = path.iter().take_while(|name| *name == "super").count();
            let absolute: Vec<String> = match path[0].as_str() {
                "crate" => self.module.iter().take(1).chain(&path[1..]).cloned().collect(),
                "super" => {
                    [&self.module[..self.module.len().saturating_sub(levels)], &path[levels..]].concat()
                }
                _ => continue,
            };

            if path.len() > 1 && !absolute.is_empty() {
                own.push((*line, absolute));
            }
        }
        own
    }

    /// Adds tokens whose paths begin with `prefix`.
    fn add_tokens(&mut self, tokens: TokenStream, prefix: &[String]) {
        let mut path = Vec::new();
        let mut line = 0;
        let mut colons = 0;

        for token in remove_comments_and_tests(tokens) {
            let colons_before = std::mem::take(&mut colons);
            let is_colon = matches!(&token, TokenTree::Punct(it) if it.as_char() == ':');
            let continues_path = is_colon || colons_before == "::".len();
            if !continues_path {
                self.add_path(line, prefix, std::mem::take(&mut path));
            }

            match &token {
                TokenTree::Group(group) => {
                    self.code.push('(');
                    self.add_tokens(group.stream(), &[prefix, &std::mem::take(&mut path)].concat());
                    self.code.push(')');
                    continue;
                }
                TokenTree::Ident(name) => {
                    line = name.span().start().line;
                    path.push(name.to_string());
                }
                TokenTree::Literal(text) => self.texts.push((text.span().start().line, text.to_string())),
                TokenTree::Punct(_) => colons = if is_colon { colons_before + 1 } else { 0 },
            }
            self.code += &token.to_string();
        }

        self.add_path(line, prefix, path);
    }

    fn add_path(&mut self, line: usize, prefix: &[String], path: Vec<String>) {
        if !path.is_empty() {
            self.paths.push((line, [prefix, &path].concat()));
        }
    }
}

/// Leaves out doc comments, and each item that has `#[cfg(test)]`. Such an item ends with a semicolon or a block.
fn remove_comments_and_tests(tokens: TokenStream) -> Vec<TokenTree> {
    let mut kept = Vec::new();
    let mut is_test = false;

    for token in tokens {
        let attribute = match &token {
            TokenTree::Group(group) if group.delimiter() == Delimiter::Bracket => {
                group.stream().to_string().replace(' ', "")
            }
            _ => String::new(),
        };

        if is_test {
            let is_block = matches!(&token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
            is_test = !is_block && !matches!(&token, TokenTree::Punct(it) if it.as_char() == ';');
        } else if attribute == "cfg(test)" {
            is_test = true;
        } else if !attribute.starts_with("doc=") {
            kept.push(token);
        }
    }
    kept
}

/// All files in `src` and `generate`, except those that have only tests.
pub(super) fn read_sources() -> &'static [SourceFile] {
    static SOURCES: LazyLock<Vec<SourceFile>> = LazyLock::new(parse_sources);
    &SOURCES
}

fn parse_sources() -> Vec<SourceFile> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut files = Vec::new();
    let paths = [list_files(&root.join("src")), list_files(&root.join("generate"))].concat();
    for path in paths.into_iter().filter(|path| !path.ends_with("tests.rs")) {
        let name = path.strip_prefix(root).unwrap().to_string_lossy();
        files.push(SourceFile::parse(&name, &fs::read_to_string(&path).unwrap()));
    }

    assert!(files.len() > 20, "only {} source files found", files.len());
    files
}

fn list_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(list_files(&path));
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            files.push(path);
        }
    }

    files.sort();
    files
}
