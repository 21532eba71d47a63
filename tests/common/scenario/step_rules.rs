//! Reads the text and the commands of a step: its shell syntax, and the placeholders that are left.

use std::cmp::Reverse;
use std::sync::LazyLock;

use rce_cluster::model::finding::{Finding, Placeholder};

use crate::recommended_commands::{CHANGING, HARMLESS};

/// Placeholders that only the reader can fill in: a server that does not exist yet, a backup, a file, a choice.
pub const FILLED_IN_BY_READER: &str =
    "BACKUP_HOST BACKUP_PORT CLIENT_ID FILE GROUP KEY NEW_HOST NEW_PORT PID RULES USER YOUR";

/// Words in capitals that are no placeholders: abbreviations, arguments of commands, and a part of the hostile names.
const NO_PLACEHOLDERS: &str = "ACL ALL AOF ASYNC AWS CA CLUSTER CONT COPY CPU DELSLOTS DNS EVALSHA FAIL ID IP MARK MEET MIGRATING MTU \
                               NAT OK P1 P2 RAM RDB REDISCLI_AUTH REPLACE SLOTSRANGE STABLE TCP TLS TTL TYPE UDP USR1 UTC WRITE";

/// The recommended commands, the longest first. `ACL_LINE` and `PORT SAVE` stand for commands in a runbook.
static COMMANDS: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let mut commands = [HARMLESS, CHANGING, &["CLUSTER ADDSLOTSRANGE", "TRIMSLOTS RANGES"]].concat();
    commands.retain(|words| !words.contains('_') && !words.contains("PORT "));
    commands.sort_by_key(|words| Reverse(words.len()));
    commands
});

/// Programs that run their arguments or their input as further commands, and the words that begin a compound command.
const INTERPRETERS: [&str; 12] =
    ["!", "{", "bash", "case", "eval", "for", "if", "sh", "until", "watch", "while", "xargs"];

/// Returns the first word in capitals that is neither a known word nor a value of the finding.
pub fn find_placeholder(text: &str, finding: &Finding) -> Option<String> {
    let mut known = vec![FILLED_IN_BY_READER, NO_PLACEHOLDERS];
    // Elsewhere these two arguments are roles.
    if text.contains("CLUSTER SETSLOT") || text.contains("CLUSTER MIGRATESLOTS") {
        known.push("IMPORTING NODE");
    }
    for (_, placeholder) in finding.roles.entries() {
        if let Placeholder::Words(values) = placeholder {
            known.extend(values.iter().map(String::as_str));
        }
    }

    let mut rest = text.to_owned();
    for command in COMMANDS.iter().filter(|command| text.contains(**command)) {
        rest = rest.replace(command, " ");
    }

    let is_known = |word: &str| known.iter().flat_map(|words| split_words(words)).any(|it| it == word);
    split_words(&rest).find(|word| is_in_capitals(word) && !is_known(word)).map(str::to_owned)
}

fn is_in_capitals(word: &str) -> bool {
    word.len() > 1 && word.starts_with(char::is_uppercase) && !word.contains(char::is_lowercase)
}

fn split_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c != '_' && !c.is_ascii_alphanumeric())
}

/// Returns Markdown with a word in place of each piece of code.
pub fn remove_code(markdown: &str) -> String {
    Vec::from_iter(markdown.split('`').step_by(2)).join("code")
}

/// Returns a command line as a shell reads it: without its comment, and with `q` in place of each character that is quoted.
pub fn remove_quoted(line: &str) -> String {
    let mut out = String::new();
    let mut quote = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '#') if out.is_empty() || out.ends_with(' ') => break,
            (None, '\'' | '"') => quote = Some(c),
            (Some(open), _) if open == c => quote = None,
            (None | Some('"'), '\\') => out.extend(chars.next().map(|_| 'q')),
            (None, _) | (Some('"'), '$' | '`') => out.push(c),
            (Some(_), _) => out.push('q'),
        }
    }

    out.extend(quote);
    out
}

/// Returns what makes a command line more than one program with its arguments. `timeout SECONDS` may precede the program.
pub fn find_shell_syntax(line: &str) -> Option<String> {
    let line = remove_quoted(line);
    if let Some(c) = line.chars().find(|c| "|&;<>()$`'\"\n".contains(*c)) {
        return Some(c.to_string());
    }

    let program = match Vec::from_iter(line.split_whitespace())[..] {
        ["timeout", _, program, ..] | [program, ..] => program.rsplit('/').next()?,
        [] => return None,
    };
    INTERPRETERS.contains(&program).then(|| program.to_owned())
}
