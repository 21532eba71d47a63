//! Recognises texts that people often paste and that cannot be judged, to say what to paste instead.

use itertools::Itertools;

use super::PasteError;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::error_codes::{is_server_error_code, to_public_code};

/// Beginnings of errors, and what to do about each.
const KNOWN_ERRORS: [(&str, &str); 12] = [
    ("NOAUTH", "give redis-cli the password, with --askpass or REDISCLI_AUTH"),
    ("WRONGPASS", "check the user and the password of redis-cli"),
    ("NOPERM", "log in as a user who may run this command"),
    ("LOADING", "try again when the node has loaded its data, or query another node"),
    ("BUSY", "a script or a module blocks the node, so query another node"),
    ("DENIED", "the node is in protected mode, so run redis-cli on its host"),
    ("ERR This instance has cluster support disabled", "query a node of a cluster"),
    ("ERR max number of clients", "the node accepts no further client, so query another node"),
    ("ERR unknown command", "check the command, and whether this is a node of a cluster"),
    ("Could not connect", "check the address, and whether the node runs"),
    ("Error: Connection reset by peer", "check the port, and whether it needs --tls"),
    ("Error: Server closed the connection", "check the port, and whether it needs --tls"),
];

/// An error that a server or redis-cli has printed. It has none of the words of its line, because an error can quote a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the error `{name}` in place of a reply: {advice}")]
pub struct PastedError {
    name: &'static str,
    advice: &'static str,
}

/// The first error in a text, with the number of its line.
pub(super) fn find_error(text: &str) -> Option<(usize, PastedError)> {
    text.lines().zip(1..).find_map(|(line, number)| Some((number, parse_error(line)?)))
}

fn parse_error(line: &str) -> Option<PastedError> {
    let line = line.trim_start_matches(['>', '-', ' ']);
    let line =
        ["(error) ", "AUTH failed: "].iter().find_map(|prefix| line.strip_prefix(prefix)).unwrap_or(line);
    if let Some(&(name, advice)) = KNOWN_ERRORS.iter().find(|(start, _)| line.starts_with(start)) {
        return Some(PastedError { name, advice });
    }

    let (code, _) = line.split_once(' ')?;
    is_server_error_code(code)
        .then(|| PastedError { name: to_public_code(code), advice: "the output of redis-cli has the reason" })
}

/// Returns the error for a text that has no replies, if the text is a server log, or the output of CLUSTER SLOTS or CLUSTER SHARDS.
pub(super) fn explain(text: &str) -> Option<PasteError> {
    if text.lines().any(is_line_of_log) {
        return Some(PasteError::ServerLog);
    }
    is_slot_map(text).then_some(PasteError::SlotMap)
}

/// Whether a line is from a server log. Such a line has the process id, the role and a date, as in `1234:M 05 Jan`. Valkey can also write
/// the time in ISO 8601, or the whole line as named fields.
fn is_line_of_log(line: &str) -> bool {
    let has_prefix = line.split_whitespace().tuple_windows().any(|(process, time)| {
        let number = process.strip_suffix(['M', 'S', 'C', 'X']).and_then(|rest| rest.strip_suffix(':'));
        number.is_some_and(|number| number.ends_with(|c: char| c.is_ascii_digit()))
            && time.starts_with(|c: char| c.is_ascii_digit())
    });
    let has_fields = |separator: &str| {
        ["pid", "role", "level"].iter().all(|key| line.contains(&format!("{key}{separator}")))
    };
    has_prefix || (line.contains("message") && (has_fields("=") || has_fields("\":")))
}

/// Whether a text is the output of CLUSTER SLOTS or CLUSTER SHARDS. Both have node ids in nested lists, whose elements redis-cli numbers or
/// prints on separate lines.
fn is_slot_map(text: &str) -> bool {
    let is_id = |word: &str| NodeId::parse(word.as_bytes()).is_some();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let has_command = words.clone().tuple_windows().any(|(first, second)| {
        first.eq_ignore_ascii_case("cluster")
            && ["slots", "shards"].iter().any(|it| second.eq_ignore_ascii_case(it))
    });
    let has_lists = ["(integer)", "[[", "endpoint"].iter().any(|sign| text.contains(sign));
    let mut lines = text.lines().map(|line| line.trim_start_matches(['>', ' ']).trim_end()).tuple_windows();
    has_command
        || (has_lists && words.clone().any(is_id))
        || lines.any(|(port, id)| port.parse::<u16>().is_ok() && is_id(id))
}
