//! Replaces the placeholders in the steps of a runbook by what they stand for in a finding.
//!
//! A placeholder is a word in capitals. Nodes have a role: `REPLICA` is the name of a node in a text, and in a command it has
//! `REPLICA_HOST`, `REPLICA_PORT` and `REPLICA_ID`. The node that the finding is about is `NODE` with `HOST`, `PORT` and
//! `NODE_ID`; `ADDRESS` is both, with an IPv6 address in brackets. `ANY_HOST` and `ANY_PORT` lead to any node that replies. The
//! address at which peers reach a node is `REPLICA_IP` with `REPLICA_ANNOUNCED_PORT` and `REPLICA_BUS_PORT`. `REPLICA_FILE` is the
//! name of a file for its keys. Servers that are not in the cluster have only a host and a port. Other placeholders are words that
//! the check sets.
//!
//! A command is repeated if a placeholder in it stands for several values, and left out if no node has the role. A step is left
//! out if its text names such a role, or none of its commands remains.
//!
//! Each value is one quoted word of the shell. So in a command no placeholder may stand between quotes, except for an id.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::{Finding, Placeholder, Roles, role};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::shard::find_winner;

/// The role of a node that replies, whichever it is.
const ANY: &str = "ANY";

/// The maximum number of nodes per role that the text of a step names. The commands of the step still cover all nodes.
pub(super) const MAX_NAMED_NODES: usize = 3;

/// The endings of the placeholders for a node, such as `HOST` in `REPLICA_HOST`. The first match is used, so `PORT` must come after
/// `ANNOUNCED_PORT` and `BUS_PORT`.
const NODE_FIELDS: [&str; 9] =
    ["FILE", "NAME", "ADDRESS", "HOST", "ANNOUNCED_PORT", "BUS_PORT", "PORT", "ID", "IP"];

/// Returns the roles for the steps of a finding's runbook. Unless the check has set `NODE`, that is the first node of the subject.
pub(super) fn complete_roles(finding: &Finding, view: &ClusterView) -> Roles {
    let roles = finding.roles.clone();
    let subject = finding.subject.nodes.first().and_then(|label| view.member_by_label(label));
    match subject {
        Some(node) if roles.get(role::NODE).is_none() => roles.with_nodes(role::NODE, [node]),
        _ => roles,
    }
}

/// Whether a text names a role that no node has.
pub(super) fn lacks_a_node(text: &str, roles: &Roles) -> bool {
    let mut words = text.split(ends_word);
    words.any(|word| roles.entries().iter().any(|(name, nodes)| *name == word && is_empty(nodes)))
}

pub(super) fn ends_word(c: char) -> bool {
    c != '_' && !c.is_ascii_alphanumeric()
}

fn is_empty(placeholder: &Placeholder) -> bool {
    match placeholder {
        Placeholder::Nodes(ids) => ids.is_empty(),
        Placeholder::Servers(targets) => targets.is_empty(),
        Placeholder::Words(_) => false,
    }
}

/// The nodes of all roles that a text names.
pub(super) fn find_named_nodes<'a>(text: &str, roles: &Roles, view: &'a ClusterView) -> Vec<&'a Member> {
    let mut nodes: Vec<&Member> = Vec::new();
    for node in text.split(ends_word).flat_map(|word| find_nodes(word, roles, view)) {
        if !nodes.iter().any(|known| known.id == node.id) {
            nodes.push(node);
        }
    }
    nodes
}

/// Replaces the placeholders in the text of a step, except between backquotes. Each value is written as inline code, so that the name of a
/// node cannot inject Markdown.
pub(super) fn fill_in_text(template: &str, roles: &Roles, view: &ClusterView) -> String {
    fill_in_short_text(template, roles, view, usize::MAX)
}

/// Fills in a text like [`fill_in_text`], but names at most `limit` nodes for each role.
pub(super) fn fill_in_short_text(template: &str, roles: &Roles, view: &ClusterView, limit: usize) -> String {
    let mut parts = Vec::new();
    for (index, part) in template.split('`').enumerate() {
        let is_code = index % 2 == 1;
        parts.push(if is_code {
            part.to_owned()
        } else {
            replace_words(part, |word| format_as_code(word, roles, view, limit))
        });
    }
    parts.join("`")
}

/// Formats the value of a placeholder as code, for a text. Returns `None` if the word is no placeholder.
fn format_as_code(word: &str, roles: &Roles, view: &ClusterView, limit: usize) -> Option<String> {
    let mut values = find_values(word, roles, view);
    let limit = limit.max(values.len());
    values.extend(roles.servers(word).iter().map(Target::to_string));
    for value in &mut values {
        *value = to_code(value);
    }

    for member in find_nodes(word, roles, view) {
        let name = view.host_name(member).map(|name| format!(" ({})", to_code(name)));
        let address = member.find_new_address().map_or_else(|| member.label.to_string(), Target::to_string);
        values.push(to_code(&address) + &name.unwrap_or_default());
    }

    values.dedup();
    (!values.is_empty()).then(|| join_first(values, limit))
}

pub(super) fn to_code(text: &str) -> String {
    format!("`{}`", replace_control_characters(text).replace('`', "'"))
}

/// Counts how often a command with these words is repeated. For example, `REPLICA_HOST` gives 3 if three nodes have the role `REPLICA`, and
/// 0 if no node has that role. A command without placeholders gives 1.
pub(super) fn count_repetitions(words: &[&str], roles: &Roles, view: &ClusterView) -> usize {
    let mut repetitions = 1;
    for word in words.iter().flat_map(|word| word.split(ends_word)) {
        if has_no_node(word, roles) {
            return 0;
        }
        repetitions = repetitions.max(find_values(word, roles, view).len());
    }
    repetitions
}

/// Caches the values of the placeholders of one step. A command can be repeated for hundreds of nodes, and each placeholder is looked up
/// only once.
#[derive(Default)]
pub(super) struct KnownValues<'a> {
    words: RefCell<BTreeMap<String, Vec<String>>>,
    nodes: RefCell<BTreeMap<String, Vec<&'a Member>>>,
}

impl<'a> KnownValues<'a> {
    /// Fills in a word of a command, for the repetition with this index.
    pub(super) fn fill_in_word(&self, word: &str, index: usize, roles: &Roles, view: &ClusterView) -> String {
        let mut words = self.words.borrow_mut();
        replace_words(word, |word| {
            let values = words.entry(word.to_owned()).or_insert_with(|| find_values(word, roles, view));
            values.get(index).or(values.last()).cloned()
        })
    }

    /// Returns the node with `role` for repetition `index` of a command. If the role has fewer nodes, its last node is used again.
    pub(super) fn find_node(
        &self,
        role: &str,
        index: usize,
        roles: &Roles,
        view: &'a ClusterView,
    ) -> Option<&'a Member> {
        let mut known = self.nodes.borrow_mut();
        let nodes = known.entry(role.to_owned()).or_insert_with(|| find_nodes(role, roles, view));
        nodes.get(index).or(nodes.last()).copied()
    }
}

/// The marker for a node on a Unix socket: `HOST` becomes this prefix followed by the path, and `PORT` becomes the marker alone. Both are
/// later turned into the option `-s` of `redis-cli`.
pub(super) const SOCKET: &str = "unix:";

/// Replaces the words of a text for which there is a value.
pub(super) fn replace_words(text: &str, mut find_value: impl FnMut(&str) -> Option<String>) -> String {
    let mut out = String::with_capacity(text.len());
    for piece in text.split_inclusive(ends_word) {
        let word = piece.trim_end_matches(ends_word);
        match find_value(word) {
            Some(value) => out += &value,
            None => out += word,
        }
        out.extend(piece.strip_prefix(word));
    }
    out
}

/// Returns the values of a placeholder. The list is empty if the word is no placeholder, or if its value is not known.
pub(super) fn find_values(word: &str, roles: &Roles, view: &ClusterView) -> Vec<String> {
    for (name, placeholder) in roles.entries() {
        if *name == word
            && let Placeholder::Words(words) = placeholder
        {
            return words.clone();
        }
    }

    let Some(field) = NODE_FIELDS.into_iter().find(|field| word.ends_with(field)) else { return Vec::new() };
    let role = match word.strip_suffix(field).unwrap_or_default() {
        // Without a role, these words are not replaced: `ID` is a keyword of Redis commands, and the reader fills in `FILE` and `NAME`.
        "" if matches!(field, "ID" | "FILE" | "NAME") => return Vec::new(),
        "" => role::NODE,
        role => match role.strip_suffix('_') {
            Some(role) => role,
            None => return Vec::new(),
        },
    };

    match roles.servers(role) {
        [] => {
            let nodes = find_nodes(role, roles, view).into_iter();
            nodes.filter_map(|member| read_field(member, field, view)).collect()
        }
        servers => servers.iter().filter_map(|target| read_target(target, field)).collect(),
    }
}

/// Whether a placeholder belongs to a role that no node has.
pub(super) fn has_no_node(word: &str, roles: &Roles) -> bool {
    if roles.get(word).is_some() {
        return false;
    }
    let Some((role, _)) = word.split_once('_') else { return false };
    roles.entries().iter().any(|(name, nodes)| *name == role && is_empty(nodes))
}

pub(super) fn find_nodes<'a>(role: &str, roles: &Roles, view: &'a ClusterView) -> Vec<&'a Member> {
    if role == ANY && roles.get(ANY).is_none() {
        return Vec::from_iter(view.any_replying_member());
    }
    roles.nodes(role).iter().filter_map(|id| view.member(*id)).collect()
}

fn read_field(member: &Member, field: &str, view: &ClusterView) -> Option<String> {
    match field {
        "ID" | "NAME" => Some(member.id.to_string()),
        "IP" => member.current_address().map(|address| quote_for_shell(&address.host).into_owned()),
        "FILE" => Some(name_file(member, view)),
        "ANNOUNCED_PORT" => member.current_address().map(|address| address.port.to_string()),
        "BUS_PORT" => {
            let own_row = member.cluster_nodes().and_then(|reply| reply.own_row());
            let row = own_row.or_else(|| view.reference_table.as_ref()?.row(member.id));
            row.map(|row| row.bus_port.to_string())
        }
        _ => read_target(member.replies_at()?, field),
    }
}

fn read_target(target: &Target, field: &str) -> Option<String> {
    match (field, target) {
        ("ADDRESS" | "NAME", target) => Some(quote_for_shell(&target.to_string()).into_owned()),
        ("HOST", Target::Tcp(address)) => Some(quote_for_shell(&address.host).into_owned()),
        ("HOST", Target::Unix(path)) => {
            Some(format!("{SOCKET}{}", quote_for_shell(&path.display().to_string())))
        }
        ("PORT", Target::Tcp(address)) => Some(address.port.to_string()),
        ("PORT", Target::Unix(_)) => Some(SOCKET.to_owned()),
        _ => None,
    }
}

/// Names the file for the keys of a node, such as `keys-1a2b3c4d-7.resp` for epoch 7. The epoch keeps the file apart from the file of an
/// earlier failover.
///
/// The name uses the epoch of the primary that the node will follow. The node reports that epoch once it is a replica, so the name stays
/// the same.
pub(super) fn name_file(member: &Member, view: &ClusterView) -> String {
    let primary = view.primary_of(member).unwrap_or(member);
    let heir = view.find_successor(primary).or_else(|| find_winner(view, primary));
    format!("keys-{:.8}-{}.resp", member.id.to_string(), heir.unwrap_or(member).config_epoch)
}
