//! Replaces the placeholders in the steps of a runbook by what they stand for in a finding.
//!
//! A placeholder is a word in capitals. Nodes have a role: `REPLICA` is the name of a node in a text, and in a command it has
//! `REPLICA_HOST`, `REPLICA_PORT` and `REPLICA_ID`. The node that the finding is about is `NODE` with `HOST`, `PORT` and
//! `NODE_ID`; `ADDRESS` is both, with an IPv6 address in brackets. `ANY_HOST` and `ANY_PORT` lead to any node that replies. For
//! `CLUSTER MEET`, which takes no host names, nodes have `REPLICA_IP`, `REPLICA_ANNOUNCED_PORT` and `REPLICA_BUS_PORT`. Servers
//! that are not in the cluster have only a host and a port. `REPLICA_LIST` is the `host:port` of all nodes with the role, for a
//! loop. Other placeholders are words that the check sets.
//!
//! A command is repeated if a placeholder in it stands for several values, and left out if no node has the role. A step is left
//! out if its text names such a role, or none of its commands remains.
//!
//! Each value is one quoted word of the shell. So in a command no placeholder may stand between quotes, except for an id.

use std::net::IpAddr;

use super::step::ShellCommand;
use crate::model::address::Target;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::control_characters::replace_control_characters;
use crate::model::finding::{Finding, Placeholder};
use crate::model::shell_quote::quote_for_shell;

/// Separates a command from what to know about it.
const COMMENT: &str = "  # ";

/// The role of the node that a finding is about.
const SUBJECT: &str = "NODE";

/// The role of a node that replies, whichever it is.
const ANY: &str = "ANY";

/// What a command can contain of a node: the endings of the placeholders. `PORT` comes after those that end with it.
const NODE_FIELDS: [&str; 7] = ["ADDRESS", "HOST", "ANNOUNCED_PORT", "BUS_PORT", "PORT", "ID", "IP"];

/// Whether a text names a role that no node has.
pub(super) fn lacks_a_node(text: &str, finding: &Finding) -> bool {
    let mut words = text.split(ends_word);
    words.any(|word| finding.placeholders.iter().any(|(name, nodes)| *name == word && is_empty(nodes)))
}

fn ends_word(c: char) -> bool {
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
pub(super) fn find_named_nodes<'a>(text: &str, finding: &Finding, view: &'a ClusterView) -> Vec<&'a Member> {
    let mut nodes: Vec<&Member> = Vec::new();
    for node in text.split(ends_word).flat_map(|word| find_nodes(word, finding, view)) {
        if !nodes.iter().any(|known| known.id == node.id) {
            nodes.push(node);
        }
    }
    nodes
}

/// Fills in a text, except for what it contains as code. Whatever a name contains, it becomes code and no markup.
pub(super) fn fill_in_text(template: &str, finding: &Finding, view: &ClusterView) -> String {
    let mut parts = Vec::new();
    for (index, part) in template.split('`').enumerate() {
        let is_code = index % 2 == 1;
        parts.push(if is_code {
            part.to_owned()
        } else {
            replace_words(part, |word| format_as_code(word, finding, view))
        });
    }
    parts.join("`")
}

/// What a placeholder in a text stands for; `None` if the word is none.
fn format_as_code(word: &str, finding: &Finding, view: &ClusterView) -> Option<String> {
    let mut values = find_values(word, finding, view);
    values.extend(find_servers(word, finding).iter().map(Target::to_string));
    for value in &mut values {
        *value = to_code(value);
    }
    for member in find_nodes(word, finding, view) {
        let name = view.host_name(member).map(|name| format!(" ({})", to_code(name)));
        values.push(to_code(&member.label) + &name.unwrap_or_default());
    }
    values.dedup();
    (!values.is_empty()).then(|| values.join(", "))
}

fn to_code(text: &str) -> String {
    format!("`{}`", replace_control_characters(text).replace('`', "'"))
}

/// Fills in a command line. It is repeated for each value of its placeholders; none is left if a role has no node.
pub(super) fn fill_in_command(template: &str, finding: &Finding, view: &ClusterView) -> Vec<ShellCommand> {
    let (line, comment) = template.split_once(COMMENT).unwrap_or((template, ""));
    let comment = fill_in_text(comment, finding, view).replace('`', "");
    let (mut repetitions, mut is_needed) = (1, true);
    replace_words(line, |word| {
        repetitions = repetitions.max(find_values(word, finding, view).len());
        is_needed &= !has_no_node(word, finding);
        None
    });
    if !is_needed {
        return Vec::new();
    }
    let mut commands = Vec::new();
    for index in 0..repetitions {
        let line = replace_words(line, |word| {
            let values = find_values(word, finding, view);
            values.get(index).or(values.last()).cloned()
        });
        commands.push(ShellCommand { line: with_connection_options(&line, view), comment: comment.clone() });
    }
    commands
}

/// Lets `redis-cli` use TLS where the servers need it, and sockets where the host is the path of one.
pub(super) fn with_connection_options(line: &str, view: &ClusterView) -> String {
    let redis_cli = view.redis_cli();
    let line = line.replace("redis-cli -h", &format!("{redis_cli} -h"));
    let line = line.replace("redis-cli --cluster", &format!("{redis_cli} --cluster"));
    line.replace(&format!("{redis_cli} -h {SOCKET}"), "redis-cli -s ").replace(&format!(" -p {SOCKET}"), "")
}

/// Marks the path of a socket in place of a host, and the missing port.
const SOCKET: &str = "unix:";

/// Replaces the words of a text for which there is a value.
fn replace_words(text: &str, mut find_value: impl FnMut(&str) -> Option<String>) -> String {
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

/// What a placeholder stands for; empty if the word is none, or the value is not known.
pub(super) fn find_values(word: &str, finding: &Finding, view: &ClusterView) -> Vec<String> {
    for (name, placeholder) in &finding.placeholders {
        if let (true, Placeholder::Words(words)) = (*name == word, placeholder) {
            return words.clone();
        }
    }
    if let Some(role) = word.strip_suffix("_LIST") {
        let addresses = find_nodes(role, finding, view).into_iter().filter_map(format_for_loop);
        return vec![Vec::from_iter(addresses).join(" ")];
    }
    let Some(field) = NODE_FIELDS.into_iter().find(|field| word.ends_with(field)) else { return Vec::new() };
    let role = match word.strip_suffix(field).unwrap_or_default() {
        // `ID` alone is a part of commands.
        "" if field == "ID" => return Vec::new(),
        "" => SUBJECT,
        role => match role.strip_suffix('_') {
            Some(role) => role,
            None => return Vec::new(),
        },
    };
    match find_servers(role, finding) {
        [] => {
            let nodes = find_nodes(role, finding, view).into_iter();
            nodes.filter_map(|member| read_field(member, field, view)).collect()
        }
        servers => servers.iter().filter_map(|target| read_target(target, field)).collect(),
    }
}

/// Whether a placeholder belongs to a role that no node has.
fn has_no_node(word: &str, finding: &Finding) -> bool {
    if finding.placeholders.iter().any(|(name, _)| *name == word) {
        return false;
    }
    let Some((role, _)) = word.split_once('_') else { return false };
    finding.placeholders.iter().any(|(name, nodes)| *name == role && is_empty(nodes))
}

/// The servers outside of the cluster that have a role in a finding.
pub(super) fn find_servers<'a>(role: &str, finding: &'a Finding) -> &'a [Target] {
    match finding.placeholders.iter().find(|(name, _)| *name == role) {
        Some((_, Placeholder::Servers(targets))) => targets,
        _ => &[],
    }
}

/// The nodes that have a role in a finding.
pub(super) fn find_nodes<'a>(role: &str, finding: &Finding, view: &'a ClusterView) -> Vec<&'a Member> {
    match finding.placeholders.iter().find(|(name, _)| *name == role) {
        Some((_, Placeholder::Nodes(ids))) => ids.iter().filter_map(|id| view.member(*id)).collect(),
        Some(_) => Vec::new(),
        None if role == SUBJECT => {
            let label = finding.subject.nodes.first();
            label.and_then(|label| view.member_by_label(label)).into_iter().collect()
        }
        None if role == ANY => view.any_replying_member().into_iter().collect(),
        None => Vec::new(),
    }
}

/// Host and port of a node as one word. An IPv6 address has no brackets, so that the shell can split the word at its last colon.
fn format_for_loop(member: &Member) -> Option<String> {
    let address = match member.replies_at()? {
        Target::Tcp(address) => address,
        Target::Unix(_) => member.announced_address.as_ref()?,
    };
    Some(quote_for_shell(&format!("{}:{}", address.host, address.port)).into_owned())
}

fn read_field(member: &Member, field: &str, view: &ClusterView) -> Option<String> {
    match field {
        "ID" => Some(member.id.to_string()),
        "IP" => member.current_address().map(|address| to_ip_address(&address.host)),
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
        ("ADDRESS", target) => Some(quote_for_shell(&target.to_string()).into_owned()),
        ("HOST", Target::Tcp(address)) => Some(quote_for_shell(&address.host).into_owned()),
        ("HOST", Target::Unix(path)) => {
            Some(format!("{SOCKET}{}", quote_for_shell(&path.display().to_string())))
        }
        ("PORT", Target::Tcp(address)) => Some(address.port.to_string()),
        ("PORT", Target::Unix(_)) => Some(SOCKET.to_owned()),
        _ => None,
    }
}

/// The word for an IP address. Some nodes announce a host name in its place: the shell looks that up.
fn to_ip_address(host: &str) -> String {
    let word = quote_for_shell(host);
    match host.parse::<IpAddr>() {
        Ok(_) => word.into_owned(),
        Err(_) => format!("\"$(getent ahosts {word} | awk '{{print $1; exit}}')\""),
    }
}
