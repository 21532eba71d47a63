//! Parses CLIENT LIST of a replica. Only `name`, `lib-name`, `addr`, `idle`, `cmd` and `flags` are read.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use crate::model::command_kinds::is_write;
use crate::model::control_characters::replace_control_characters;
use crate::model::sorting::Order;

/// Connections that have been idle for more seconds than this are ignored, because healthy clients keep idle connections to all nodes.
const MAX_IDLE: u64 = 10;

/// Maximum number of client names in `RedirectedClients`.
const MAX_NAMES: usize = 8;

/// Client names, library names and hosts are cut off after this many characters.
const LONGEST_NAME: usize = 48;

/// Flags of connections that belong on a replica: its primary, replicas, MONITOR, subscribers.
const EXPECTED_FLAGS: [char; 4] = ['M', 'S', 'O', 'P'];

/// Flag of a connection that has sent READONLY: only its writes are redirected.
const READONLY_FLAG: char = 'r';

/// Commands without keys, which libraries and monitors send to all nodes. `NULL` marks a connection that has sent no command yet.
const NEVER_REDIRECTED: &str = "NULL acl auth client cluster command config dbsize echo function hello info keys \
    lastsave latency memory ping publish pubsub readwrite role scan script select slowlog time";

/// Counts the connections that a replica redirects, by name.
pub fn parse_redirected_clients(reply: &[u8]) -> RedirectedClients {
    let mut by_name = BTreeMap::<String, usize>::new();
    for name in String::from_utf8_lossy(reply).lines().filter_map(name_redirected_client) {
        *by_name.entry(name).or_default() += 1;
    }
    let count = by_name.values().sum();
    let mut names = Vec::from_iter(by_name);
    names.order_by_key(|(_, count)| Reverse(*count));
    RedirectedClients { count, names: names.iter().take(MAX_NAMES).cloned().collect() }
}

/// Names the client in one line of CLIENT LIST: by its `name`, else by its library and host. `None` if the replica does not redirect
/// it.
fn name_redirected_client(line: &str) -> Option<String> {
    let field = |key: &str| line.split(' ').find_map(|pair| pair.strip_prefix(key));
    let command = field("cmd=")?.split('|').next()?;
    let flags = field("flags=")?;
    if field("idle=")?.parse::<u64>().ok()? > MAX_IDLE
        || flags.contains(EXPECTED_FLAGS)
        || (flags.contains(READONLY_FLAG) && !is_write(command))
        || NEVER_REDIRECTED.split(' ').any(|known| known == command)
    {
        return None;
    }

    let host = shorten(field("addr=")?.rsplit_once(':')?.0);
    Some(match ["name=", "lib-name="].map(|key| field(key).unwrap_or_default()) {
        ["", ""] => host,
        ["", library] => format!("{} at {host}", shorten(library)),
        [name, _] => shorten(name),
    })
}

fn shorten(text: &str) -> String {
    replace_control_characters(text).chars().take(LONGEST_NAME).collect()
}

/// The connections whose commands a replica redirects to its primary. Users choose the names of clients, so the names may appear in
/// evidence and notes. They must not appear in the summary or the steps of a finding, which become label values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RedirectedClients {
    /// Number of connections.
    pub count: usize,
    /// The most frequent names with their numbers of connections, largest first.
    pub names: Vec<(String, usize)>,
}

impl RedirectedClients {
    /// Name of the evidence that lists the redirected clients.
    pub const EVIDENCE: &str = "redirected_clients";
}

/// Writes `checkout (12), search (3)`.
impl fmt::Display for RedirectedClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::from_iter(self.names.iter().map(|(name, count)| format!("{name} ({count})")));
        let named: usize = self.names.iter().map(|(_, count)| count).sum();
        if named < self.count {
            parts.push(format!("and {} more", self.count - named));
        }
        f.write_str(&parts.join(", "))
    }
}
