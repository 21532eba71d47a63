//! Converts Markdown into plain text of a given width. Each row of a table becomes a paragraph, because the rows are too long for columns.

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

/// A no-break space. It temporarily replaces the spaces in code, so that no line break splits a command.
const FIXED_SPACE: &str = "\u{a0}";

/// The cells of a table row that are shorter than this many bytes share one line.
const SHORT_CELL: usize = 12;

/// Returns the text without markup. Only code and single words can be longer than `width`.
pub fn render_plain_text(markdown: &str, width: usize) -> String {
    let mut out = String::new();
    let mut text = String::new();
    let mut head = Vec::new();
    let mut cells = Vec::new();
    let mut bullet = "";

    for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
        match event {
            Event::Text(part) => text += &part,
            Event::Code(code) => text += &code.replace(' ', FIXED_SPACE),
            Event::SoftBreak => text.push(' '),
            // Within a line, the documents have no other HTML than `<br>`.
            Event::InlineHtml(_) | Event::HardBreak => text.push('\n'),
            Event::Start(Tag::Item) => bullet = "- ",
            Event::End(TagEnd::Link | TagEnd::Emphasis | TagEnd::Strong) => {}
            Event::End(tag) => {
                let text = std::mem::take(&mut text);
                match tag {
                    TagEnd::Heading(_) => {
                        out += &format!("{text}\n{}\n\n", "=".repeat(text.len().min(width)));
                    }
                    TagEnd::Paragraph => out += &(wrap(&text, std::mem::take(&mut bullet), width) + "\n"),
                    TagEnd::Item => out += &wrap(&text, std::mem::take(&mut bullet), width),
                    TagEnd::List(_) => out.push('\n'),
                    TagEnd::CodeBlock => {
                        out += &format!("    {}\n\n", text.trim_end().replace('\n', "\n    "));
                    }
                    TagEnd::TableCell => cells.push(text),
                    TagEnd::TableHead => head = std::mem::take(&mut cells),
                    TagEnd::TableRow => out += &render_row(&head, &std::mem::take(&mut cells), width),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    out.trim_end().replace(FIXED_SPACE, " ") + "\n"
}

/// Renders a table row as a paragraph. The first cell is its title, and each other cell is written as `COLUMN: value`.
fn render_row(head: &[String], cells: &[String], width: usize) -> String {
    let mut short = Vec::new();
    let mut long = String::new();
    for (name, cell) in head.iter().zip(cells).skip(1).filter(|(_, cell)| !cell.is_empty()) {
        if cell.len() < SHORT_CELL {
            short.push(format!("{name}: {cell}"));
        } else {
            long += &wrap(&format!("{name}: {cell}"), "    ", width);
        }
    }

    let title = cells.first().map(|cell| cell.replace('\n', ", ")).unwrap_or_default();
    format!("{}{}{long}\n", wrap(&title, "", width), wrap(&short.join(", "), "    ", width))
}

/// Breaks lines between words. The first line begins with `start`, and the others are indented as far.
fn wrap(text: &str, start: &str, width: usize) -> String {
    let mut lines: Vec<String> = Vec::new();
    for (index, word) in text.lines().flat_map(|line| line.split(' ').enumerate()) {
        match lines.last_mut() {
            Some(line) if index > 0 && line.chars().count() + word.chars().count() < width => {
                *line += &format!(" {word}");
            }
            Some(_) => lines.push(" ".repeat(start.len()) + word),
            None => lines.push(format!("{start}{word}")),
        }
    }
    lines.into_iter().map(|line| line + "\n").collect()
}
