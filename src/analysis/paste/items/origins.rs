//! Recognises prompts, command lines and headings. They separate replies, and may tell which node sent the next one.

use std::net::IpAddr;
use std::sync::Arc;

use itertools::Itertools;

use rce_cluster::model::address::Address;

/// Words that tell what was queried, and not which node.
const COMMAND_WORDS: [&str; 19] = [
    "cluster",
    "nodes",
    "info",
    "conf",
    "txt",
    "cat",
    "redis",
    "valkey",
    "cli",
    "all",
    "everything",
    "server",
    "clients",
    "memory",
    "persistence",
    "stats",
    "replication",
    "keyspace",
    "keysizes",
];

/// Flags of `redis-cli` that do not choose a node.
const OUTPUT_FLAGS: [&str; 4] = ["-c", "--raw", "--no-raw", "--no-auth-warning"];

/// Programs that print only some lines or columns.
const FILTERS: [&str; 10] =
    ["grep", "egrep", "rg", "head", "tail", "awk", "sed", "cut", "findstr", "Select-String"];

/// Maximum length of a host name with its port.
const MAX_ADDRESS_BYTES: usize = 261;

const HEADING_MARKS: [&str; 4] = ["==", "--", "#", "::::"];

#[derive(Clone, Default)]
pub(in crate::paste) struct Origin {
    /// The words of the line that can identify a node. Replies with equal names may be from the same node. The words may contain a
    /// password, so they are never shown.
    pub(in crate::paste) name: Arc<str>,
    /// The address that the line names.
    pub(in crate::paste) address: Option<Address>,
    /// Whether the line is a heading, which also holds for the commands below it.
    pub(in crate::paste) is_heading: bool,
    /// Whether the line begins with a single `#`. Such a line may be a remark in the middle of a reply.
    pub(in crate::paste) may_be_remark: bool,
    /// Whether the command prints only a part of the reply.
    pub(in crate::paste) is_filtered: bool,
}

pub(super) fn is_heading(words: &[&str]) -> bool {
    words.first().is_some_and(|first| HEADING_MARKS.iter().any(|mark| first.starts_with(mark)))
}

/// The prompt, command line or heading that these words are.
pub(super) fn find_origin(words: &[&str]) -> Option<Origin> {
    // `redis-cli --cluster call` prints `host:port:` before each reply.
    let prompt = words.first()?.strip_suffix(['>', ':']).and_then(parse_address);
    let is_command = is_command(words);
    if prompt.is_none() && !is_command && !is_heading(words) {
        return None;
    }

    let address = if prompt.is_some() {
        prompt.clone()
    } else if is_command {
        find_address_in_flags(words)
    } else {
        words.iter().find_map(|word| find_address_in_heading(word))
    };
    Some(Origin {
        name: build_name(&words.iter().filter(|word| !OUTPUT_FLAGS.contains(word)).join(" ")).into(),
        address,
        is_heading: prompt.is_none() && !is_command,
        may_be_remark: !is_command && words[0].starts_with('#') && !words[0].starts_with("##"),
        is_filtered: is_command && words.iter().any(|word| is_filter(word)),
    })
}

/// Reduces a file name, heading or command line to the words that can tell nodes apart. For example, `7000/nodes.conf` and `7000/info.txt`
/// both become `7000`.
pub(in crate::paste) fn build_name(text: &str) -> String {
    let text = text.to_lowercase();
    let words = text.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !word.is_empty() && !COMMAND_WORDS.contains(word)).join(" ")
}

fn is_command(words: &[&str]) -> bool {
    let runs_client = words.iter().any(|word| word.ends_with("-cli") || word.ends_with("-cli.exe"));
    let reads_file = words.iter().any(|word| *word == "cat" || is_filter(word))
        && words.iter().any(|word| word.contains(".conf"));
    let is_bare = words.len() <= 3
        && words.iter().any(|word| word.eq_ignore_ascii_case("info") || word.eq_ignore_ascii_case("nodes"))
        && build_name(&words.join(" ")).is_empty();
    // A short line that begins with a filter such as `grep` is the second line of a command.
    let is_continued = words.first().is_some_and(|word| is_filter(word)) && words.len() <= 4;
    runs_client || reads_file || is_bare || is_continued
}

fn is_filter(word: &str) -> bool {
    word.split('|').any(|part| FILTERS.contains(&part))
}

/// Parses an address, also one of IPv6 without brackets.
pub(super) fn parse_address(text: &str) -> Option<Address> {
    if text.len() > MAX_ADDRESS_BYTES {
        return None;
    }
    text.parse().ok().or_else(|| Address::from_node_table(&format!("{text}@0")))
}

fn find_address_in_flags(words: &[&str]) -> Option<Address> {
    // A line with several calls of redis-cli has no single address, because the replies of several nodes follow it.
    let client = words.iter().positions(|word| word.contains("-cli")).exactly_one().ok()?;
    let value = |flag: &str| words[client..].windows(2).find(|pair| pair[0] == flag).map(|pair| pair[1]);
    let host = value("-h");
    let port = value("-p");
    host.or(port)?;
    parse_address(&format!("{}:{}", host.unwrap_or("127.0.0.1"), port.unwrap_or("6379")))
}

/// Parses a word of a heading if it certainly is an address. Certainty is needed because the word is shown, and headings can contain
/// any text.
fn find_address_in_heading(word: &str) -> Option<Address> {
    let address = parse_address(word.trim_matches(['=', '(', ')', ',', ':', '#']))?;
    (address.host.parse::<IpAddr>().is_ok() || address.host.contains('.')).then_some(address)
}
