//! Writes the runbook pages that the exporter serves: the text for people, followed by the templates that make sense without a finding.
//!
//! Most steps depend on which nodes have a role, and the exporter inserts saves before dangerous steps. So a list of steps is shown only if
//! it is the same for every finding of its situation. Each situation and procedure keeps its heading, because the JSON API refers to them
//! by name.

use itertools::Itertools;

use super::placeholders::{ends_word, replace_words};
use super::procedures::PROCEDURES_PAGE;
use super::templates::{AT_THE_END, Endangered, StepTemplate, find_section};
use crate::checks::Check;
use rce_cluster::model::finding::role;

/// The words in capitals that are not placeholders. Any other word in capitals counts as a placeholder, so its text is left out.
const ORDINARY_WORDS: &str = "ACL AOF ASYNC CA CLIENT CLUSTER CONFIG CPU DNS DOCTOR EVALSHA FAIL FLUSH FUNCTION GB GET HTTP INFO IP JSON \
    LINKS LIST LOG MB MEMORY MODULE MTU NAT NODES PFAIL PING PURGE RAM RDB REWRITE SCRIPT SET SLOWLOG TCP TLS TTL TYPE UDP UNPAUSE UPDATE UTC";

/// The roles that the runbook page writes as ordinary nouns: `NODE` becomes "the node".
const NOUNS: [&str; 7] =
    [role::NODE, role::OWNER, role::PRIMARY, role::REPLICA, role::SOURCE, role::TARGET, role::LOSER];

/// The heading at which the templates of the procedures begin. Its section is for the authors of templates.
const TEMPLATES_HEADING: &str = "## How to read the steps\n";

/// Returns the runbook of a check as Markdown.
pub fn write_runbook(check: &Check) -> String {
    let mut page = format!(
        "{}\n## Steps\n\nWhile a finding is open, the status page and `check` show its steps with the addresses of your nodes. This \
         section has only the steps that are the same in every cluster. For the other situations, *Fix* above has the usual way.\n\n",
        check.runbook_without_templates()
    );

    // The first line introduces the templates.
    let (_, templates) = check.step_templates().trim_start().split_once('\n').unwrap_or_default();
    for (index, section) in templates.split("\n### ").enumerate() {
        let has_heading = index > 0;
        let (situation, text) = match section.split_once('\n') {
            Some(parts) if has_heading => parts,
            _ => ("", section),
        };
        if has_heading {
            page += &format!("### {situation}\n\n");
        }
        page += &write_description(text, has_heading);

        let steps = find_section(templates, situation).steps;
        let list: Option<String> =
            steps.iter().zip(1..).map(|(step, number)| write_step(step, number)).collect();
        if let Some(list) = list {
            page += &format!("{list}\n");
        }
    }
    page
}

/// Returns the page of the procedures as Markdown.
pub fn write_procedures() -> String {
    let (for_people, templates) = PROCEDURES_PAGE.split_once(TEMPLATES_HEADING).unwrap_or_default();
    let mut page = format!(
        "{for_people}{TEMPLATES_HEADING}\nThe exporter builds the steps of a finding from the following procedures, and fills in \
         your nodes. In JSON, each step names its procedures.\n\n"
    );
    for (heading, text) in templates.split("\n## ").skip(1).filter_map(|section| section.split_once('\n')) {
        page += &format!("## {heading}\n\n{}", write_description(text, true));
    }
    page
}

/// Returns the paragraphs that precede the steps of a section, each cut before its first sentence with a placeholder. In the first sentence
/// below a heading, the roles in `NOUNS` are written as nouns instead.
fn write_description(section: &str, has_heading: bool) -> String {
    let mut text = String::new();
    let paragraphs = section.split("\n\n").map(str::trim);
    for paragraph in paragraphs.take_while(|it| !it.starts_with("1. ") && !it.starts_with(AT_THE_END)) {
        let mut kept = paragraph.to_owned();
        if has_placeholder(paragraph) {
            let line = remove_roles_in_parentheses(&paragraph.replace('\n', " "));
            let mut sentences = Vec::from_iter(line.split_inclusive(". ").map(str::to_owned));
            if has_heading && text.is_empty() {
                sentences[0] = write_nouns(&sentences[0]);
            }
            let is_prose = !paragraph.starts_with(['-', '|']);
            kept = sentences.into_iter().take_while(|it| is_prose && !has_placeholder(it)).collect();
        }

        if !kept.is_empty() {
            text += &format!("{}\n\n", kept.trim_end());
        }
    }
    text
}

/// Writes a step for the runbook page. Returns `None` if the step depends on the finding.
fn write_step(step: &StepTemplate<'_>, number: usize) -> Option<String> {
    let needs_other_steps =
        step.call.is_some() || step.reconnects_nodes || step.needs_quorum || step.keeps_stopped.is_some();
    let is_conditional = step.is_for_pods || step.ends_list || step.endangers != Endangered::Nothing;

    let host = step.host.map(|host| format!(" *({host})*")).unwrap_or_default();
    let mut text = format!("{number}. {}\n", write_nouns(&format!("{}{host}", step.text)));
    let commands = step.commands.iter().map(|line| format!("   $ {line}\n")).join("");
    let commands = commands.replace("-h ANY_HOST -p ANY_PORT", "-h HOST -p PORT");

    if needs_other_steps
        || is_conditional
        || has_placeholder(&text)
        || has_placeholder(&commands.replace("-h HOST -p PORT", ""))
    {
        return None;
    }

    if !commands.is_empty() {
        text += &format!("   ```console\n{commands}   ```\n");
    }
    Some(text)
}

fn is_placeholder(word: &str) -> bool {
    let is_in_capitals = word.len() > 1 && word.bytes().all(|c| c.is_ascii_uppercase() || c == b'_');
    is_in_capitals && !ORDINARY_WORDS.split(' ').contains(&word)
}

/// Whether a text has a placeholder outside of its code.
fn has_placeholder(text: &str) -> bool {
    text.split('`').step_by(2).flat_map(|prose| prose.split(ends_word)).any(is_placeholder)
}

/// Turns "a replica (SILENT)" into "a replica".
fn remove_roles_in_parentheses(text: &str) -> String {
    let roles = text.split(ends_word).filter(|word| is_placeholder(word));
    roles.fold(text.to_owned(), |text, role| text.replace(&format!(" ({role})"), ""))
}

fn write_nouns(text: &str) -> String {
    let to_noun = |word: &str| NOUNS.contains(&word).then(|| format!("the {}", word.to_lowercase()));
    let mut parts = text.split('`').enumerate().map(|(index, part)| match index % 2 {
        0 => replace_words(part, to_noun),
        _ => part.to_owned(),
    });
    format!(". {}", parts.join("`")).replace(". the ", ". The ").split_off(2)
}
