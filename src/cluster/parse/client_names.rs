//! Groups the connections in CLIENT LIST by their user and name. Only `id`, `name`, `flags`, `user` and `tot-cmds` are read.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::model::control_characters::replace_control_characters;
use crate::model::name_ids::cut_before_id;

/// The user or the client name of the connections that have no series of their own.
pub const OTHER: &str = "other";

/// Users and client names are cut off after this many characters.
const LONGEST_NAME: usize = 48;

/// The flags of the connections of replication: to the primary, and from a replica.
const REPLICATION_FLAGS: [char; 2] = ['M', 'S'];

/// The flag of MONITOR, whose connections can also have the flag of a replica.
const MONITOR_FLAG: char = 'O';

/// The user of some connections, and their name without ids.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientName {
    pub user: String,
    /// Empty for connections without a name.
    pub name: String,
}

impl ClientName {
    pub fn new(user: &str, name: &str) -> Self {
        Self { user: shorten(user), name: shorten(name) }
    }
}

/// The connections of one node that have the same [`ClientName`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamedConnections {
    pub count: u64,
    /// The id of each connection with its commands; empty if the server does not count them.
    pub commands: Vec<(u64, u64)>,
}

pub type ConnectionsByName = BTreeMap<ClientName, NamedConnections>;

pub fn parse_client_names(reply: &[u8]) -> ConnectionsByName {
    let text = String::from_utf8_lossy(reply);
    let mut groups = BTreeMap::<_, NamedConnections>::new();
    for row in text.lines().map(Row::parse) {
        if row.flags.contains(REPLICATION_FLAGS) && !row.flags.contains(MONITOR_FLAG) {
            continue;
        }

        let group = groups.entry((row.user, remove_ids(row.name))).or_default();
        group.count += 1;
        group.commands.extend(row.id.zip(row.commands));
    }

    // Names that differ only after their limit become one.
    let mut by_name = ConnectionsByName::new();
    for ((user, name), group) in groups {
        let all = by_name.entry(ClientName::new(user, &name)).or_default();
        all.count += group.count;
        all.commands.extend(group.commands);
    }
    by_name
}

#[derive(Default)]
struct Row<'a> {
    id: Option<u64>,
    name: &'a str,
    flags: &'a str,
    user: &'a str,
    commands: Option<u64>,
}

impl<'a> Row<'a> {
    fn parse(line: &'a str) -> Self {
        let mut row = Self::default();
        for (key, value) in line.split(' ').filter_map(|pair| pair.split_once('=')) {
            match key {
                "id" => row.id = value.parse().ok(),
                "name" => row.name = value,
                "flags" => row.flags = value,
                "user" => row.user = value,
                "tot-cmds" => row.commands = value.parse().ok(),
                _ => {}
            }
        }
        row
    }
}

/// Replaces the first id in a name, and all that follows it, with `*`.
fn remove_ids(name: &str) -> Cow<'_, str> {
    cut_before_id(name).map_or(name.into(), |kept| format!("{kept}*").into())
}

fn shorten(text: &str) -> String {
    replace_control_characters(text).chars().take(LONGEST_NAME).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_removed_from_names() {
        for (name, without_ids) in [
            ("", ""),
            ("checkout", "checkout"),
            ("s3-sync-v2", "s3-sync-v2"),
            ("worker-7", "worker-*"),
            ("worker12", "worker*"),
            ("job:fa0912", "job:*"),
            ("bull:e21haWx9", "bull:*"),
            ("api-7d9f8b6c4-xkqzp", "api-*"),
            ("agent-xkqzp", "agent-*"),
            ("ann.lee@example.com", "*"),
            ("550e8400-e29b-41d4-a716-446655440000", "*"),
        ] {
            assert_eq!(remove_ids(name), without_ids);
        }
    }

    #[test]
    fn subscribers_count_and_replication_does_not() {
        let reply = "id=1 name= flags=S user=default tot-cmds=9\n\
                     id=2 name=a=b-1 flags=P user=shop lib-name=x tot-cmds=3\n\
                     id=3 name=a=b-2 flags=N user=shop lib-name=y tot-cmds=4\n";

        let parsed = parse_client_names(reply.as_bytes());

        let connections = NamedConnections { count: 2, commands: vec![(2, 3), (3, 4)] };
        assert_eq!(Vec::from_iter(parsed), [(ClientName::new("shop", "a=b-*"), connections)]);
    }
}
