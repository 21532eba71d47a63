//! Recognises the statements of `redis-cli --cluster check`, of valkey-cli and of redis-trib.
//!
//! Statements are found by their words anywhere in a line, because logs put prefixes before them, and web pages join lines. The first word
//! of a line is often glued to the rest of a colour code, as in `[0mM:`, so the patterns do not require that word to match exactly.

use super::origins::parse_address;
use super::{DEFAULT_PORT, find_id};
use rce_cluster::model::address::Address;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse;

pub(in crate::paste) enum Statement {
    /// The beginning of the list of nodes.
    Start,
    /// A node that has replied. Its id may be shortened or masked.
    Node { id: String, address: Address, is_primary: bool },
    /// The slots that the last node claims; `None` if their list is damaged.
    Slots(Option<SlotSet>),
    /// The number of replicas of the last node.
    Replicas(usize),
    /// The id of the primary of the last node.
    Replicates(String),
    /// A node that has not replied.
    Unreachable(Address),
    /// A node that `--cluster add-node` is about to add, so it owns no slots.
    NewNode(Address),
    /// A replica whose primary is not in the list of nodes.
    Orphan(Address),
    /// Whether all nodes have the same slot map. It follows the list of nodes.
    Agreement(bool),
    /// The slots that a node migrates or imports.
    OpenOnNode { address: Address, is_importing: bool, slots: SlotSet },
    /// The slots that are open on any node.
    Open(SlotSet),
    /// Whether the nodes that have replied claim all slots.
    Coverage(bool),
    /// A slot that several primaries claim or have keys of. Only `--cluster-search-multiple-owners` prints it, after the coverage.
    SeveralOwners(u16),
    /// A line that adds nothing to the others.
    Remark,
}

pub(super) fn find_statements(words: &[&str]) -> Vec<Statement> {
    (0..words.len()).filter_map(|at| find_statement(&words[at..])).collect()
}

/// Whether a word is the `M:` or `S:` before a node.
pub(super) fn is_role_mark(word: &str) -> bool {
    let before = word.strip_suffix("M:").or_else(|| word.strip_suffix("S:"));
    before.is_some_and(|before| before.is_empty() || before.ends_with("0m"))
}

fn find_statement(words: &[&str]) -> Option<Statement> {
    Some(match words {
        ["Performing", "Cluster", "Check", ..] => Statement::Start,
        [mark, id, address, ..] if is_role_mark(mark) => Statement::Node {
            address: parse_address(address).or_else(|| find_id(id).map(|_| parse_masked_address(address)))?,
            id: (*id).to_owned(),
            is_primary: mark.ends_with("M:"),
        },
        [list, count, "slots)", ..] if list.starts_with("slots:") => {
            let slots = parse_slots(list.strip_prefix("slots:")?);
            let count = count.trim_start_matches('(').parse();
            Statement::Slots(slots.filter(|slots| count == Ok(slots.len())))
        }
        [list, ..] if list.starts_with("slots:[") => Statement::Slots(None),
        [count, "additional", "replica(s)", ..] => Statement::Replicas(count.parse().ok()?),
        ["replicates", id, ..] if id.contains(|c: char| c.is_ascii_digit()) || find_id(id).is_some() => {
            Statement::Replicates((*id).to_owned())
        }
        ["not", "connect", "to", "Redis" | "Valkey", "at", address, ..]
        | ["can't", "connect", "to", "node", address, ..]
        | ["Unable", "to", "load", "info", "for", "node", address, ..] => {
            Statement::Unreachable(parse_masked_address(address.trim_end_matches(':')))
        }
        ["Adding", "node", address, "to", "cluster", ..] => Statement::NewNode(parse_address(address)?),
        [address, "claims", "to", "be", _, "of", "unknown", "node", ..] => {
            Statement::Orphan(parse_masked_address(address))
        }
        ["All", "nodes", "agree", "about", "slots", ..] => Statement::Agreement(true),
        ["Nodes", _, "agree", "about", last, ..] if last.starts_with("configuration") => {
            Statement::Agreement(false)
        }
        ["Node", address, "has", "slots", "in", state @ ("migrating" | "importing"), "state", rest @ ..] => {
            let address = parse_masked_address(address);
            let slots = parse_open_slots(rest);
            Statement::OpenOnNode { address, is_importing: *state == "importing", slots }
        }
        ["following", "slots", "are", "open:", rest @ ..] => Statement::Open(parse_open_slots(rest)),
        ["All", "16384", "slots", last, ..] if last.starts_with("covered") => Statement::Coverage(true),
        ["Slot", slot, "has", _, "owners:", ..] if parse::is_slot_range(slot) => {
            Statement::SeveralOwners(slot.parse().ok()?)
        }
        ["Not", "all", "16384", "slots", "are", "covered", ..] => Statement::Coverage(false),
        ["->", _, "keys", _, "slots", ..]
        | ["keys", "in", _, "masters." | "primaries.", ..]
        | ["keys", "per", "slot", "on", "average.", ..]
        | ["Check", "for", "open", "slots..." | "slots…", ..]
        | ["Check", "slots", "coverage..." | "coverage…", ..] => Statement::Remark,
        _ => return None,
    })
}

/// Parses a word where only an address can stand. People replace its host by `<ip>` or `***`.
fn parse_masked_address(word: &str) -> Address {
    parse_address(word).unwrap_or_else(|| {
        let port = word.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        Address::new("HOST", port.unwrap_or(DEFAULT_PORT))
    })
}

/// Parses `[0-99],[200]`, or `0-99,200` of redis-trib.
fn parse_slots(list: &str) -> Option<SlotSet> {
    let ranges =
        list.split(',').map(|range| range.trim_matches(['[', ']'])).filter(|range| !range.is_empty());
    ranges
        .map(|range| if parse::is_slot_range(range) { parse::parse_slot_range(range) } else { None })
        .collect()
}

/// Parses a list of open slots such as `12000,12001.` from the first word. If the full stop is missing, the last of several numbers is
/// dropped, because it may be cut off.
fn parse_open_slots(words: &[&str]) -> SlotSet {
    let word = words.first().copied().unwrap_or_default();
    let whole = word.split_once('.').or_else(|| word.rsplit_once(',')).map_or(word, |(whole, _)| whole);
    parse_slots(whole.trim_matches(['(', ')'])).unwrap_or_default()
}
