//! Anonymises captures: replaces addresses, ids and names of users, each by the same substitute everywhere, so that the checks give the
//! same results.
//!
//! A host can be called `db0` or `master`, and replies have these words with another meaning. So each reply is read by its format, and
//! names of fields, flags and values of settings are never replaced.

mod substitutes;

use std::collections::BTreeSet;
use std::sync::Arc;

use itertools::Itertools;

use super::meta::ClientError;
use rce_cluster::commands::{CommandId, Replies, ReplyFormat};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{QueryError, find_denied_user, released_texts};
use rce_cluster::model::info::sub_value;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::service::Service;
use substitutes::Substitutes;

/// The settings whose value is a host.
const HOST_SETTINGS: [&str; 3] =
    ["cluster-announce-ip", "cluster-announce-client-ipv4", "cluster-announce-client-ipv6"];

/// Replaces the private names in the replies of one cluster.
#[derive(Debug)]
pub struct Anonymiser {
    substitutes: Substitutes,
}

impl Anonymiser {
    /// Chooses a substitute for every host and every node id in the replies.
    pub fn from_replies(replies: &[Replies]) -> Self {
        let mut hosts = BTreeSet::new();
        let mut listed_nodes = BTreeSet::new();
        for node in replies {
            let read = |command| node.reply_to(command).map(|found| &*found.reply);
            let read_text =
                |command| String::from_utf8_lossy(read(command).and_then(Reply::bytes).unwrap_or_default());

            hosts.extend(node.target.host().map(str::to_owned));
            hosts.extend(read_text(CommandId::Info).lines().filter_map(find_info_host).map(str::to_owned));
            for (name, value) in read(CommandId::ConfigGet).into_iter().flat_map(Reply::pairs) {
                if HOST_SETTINGS.contains(&name) {
                    hosts.extend(value.text().map(str::to_owned));
                }
            }

            // All tables list nearly the same nodes, so each pair of id and address is taken apart only once.
            for row in read_text(CommandId::ClusterNodes).lines().filter_map(RowColumns::split) {
                if !listed_nodes.contains(row.id_and_address) {
                    listed_nodes.insert(row.id_and_address.to_owned());
                }
            }
        }

        let mut node_ids = BTreeSet::new();
        for (id, address) in listed_nodes.iter().filter_map(|node| node.split_once(' ')) {
            let address = AddressColumn::split(address);
            hosts.extend([address.host, address.hostname].map(str::to_owned));
            node_ids.insert(id);
        }
        Self { substitutes: Substitutes::new(&hosts, &node_ids) }
    }

    /// Replaces hosts, ids, zones and users in the replies.
    pub fn anonymise(&mut self, replies: &mut [Replies]) {
        for node in replies {
            node.target = match &node.target {
                Target::Tcp(Address { host, port }) => {
                    Target::Tcp(Address::new(self.substitutes.replace_host(host), *port))
                }
                Target::Unix(path) => Target::Unix(self.substitutes.replace_socket(path)),
            };

            // The text of an error can contain host names, so it is removed. A timeout has no such text.
            if let Some(error) = &mut node.error
                && !matches!(error, QueryError::Timeout { .. })
            {
                node.error_cause = Some(released_texts::find_cause(error, node.error_cause));
                *error =
                    ClientError::from_query_error(error, None).without_texts().to_query_error(node.duration);
            }

            // Names of keys are private, and the checks do not need them.
            node.command_replies.retain(|reply| !reply.command.definition().has_key_names);
            for found in &mut node.command_replies {
                self.anonymise_reply(found.command, Arc::make_mut(&mut found.reply));
            }
        }
    }

    fn anonymise_reply(&mut self, command: CommandId, reply: &mut Reply) {
        match reply {
            Reply::Error { code, text } => *text = self.anonymise_error(code, text),
            Reply::Array(settings) if command == CommandId::ConfigGet => self.anonymise_settings(settings),
            Reply::Array(items) => {
                for item in items {
                    self.anonymise_reply(command, item);
                }
            }
            // A cluster of 200 nodes has a million values about its links, and only the ids among them are private.
            Reply::Bulk(bytes) if command == CommandId::ClusterLinks && !substitutes::is_id(bytes) => {}
            Reply::Bulk(bytes) => {
                *bytes = self.anonymise_text(command, &String::from_utf8_lossy(bytes)).into_bytes();
            }
            Reply::Status(_) | Reply::Int(_) | Reply::Nil => {}
        }
    }

    fn anonymise_text(&mut self, command: CommandId, text: &str) -> String {
        let format = command.definition().reply_format;
        if matches!(format, ReplyFormat::InfoSections | ReplyFormat::ClusterInfo) {
            return self.anonymise_fields(text);
        }

        match command {
            CommandId::ClusterNodes => self.anonymise_table(text),
            CommandId::ClusterLinks => self.substitutes.replace_id(text).to_owned(),
            CommandId::AclUsers => self.substitutes.replace_user(text),
            _ => self.substitutes.replace_in_text(text),
        }
    }

    fn anonymise_error(&mut self, code: &str, text: &str) -> String {
        let line = format!("{code} {text}");
        let Some(user) = find_denied_user(&line) else { return self.substitutes.replace_in_text(text) };

        // The rest of this error names only the command.
        let substitute = self.substitutes.replace_user(user);
        text.replacen(&format!("User {user}"), &format!("User {substitute}"), 1)
    }

    fn anonymise_settings(&self, settings: &mut [Reply]) {
        for [name, value] in settings.as_chunks_mut::<2>().0 {
            if name.text().is_some_and(|name| HOST_SETTINGS.contains(&name)) {
                *value = Reply::Bulk(self.substitutes.replace_host(value.text().unwrap_or_default()).into());
            }
        }
    }

    /// Anonymises the reply to CLUSTER NODES.
    fn anonymise_table(&mut self, table: &str) -> String {
        let mut out = String::with_capacity(table.len());
        for line in table.split_inclusive('\n') {
            match RowColumns::split(line) {
                Some(row) => self.write_row(&mut out, &row),
                None => out += &self.substitutes.replace_in_text(line),
            }
        }
        out
    }

    fn write_row(&mut self, out: &mut String, row: &RowColumns<'_>) {
        let address = AddressColumn::split(row.address);
        out.push_str(self.substitutes.replace_id(row.id));
        out.extend([" ", self.substitutes.replace_host(address.host), address.ports]);
        if !address.hostname.is_empty() {
            out.extend([",", self.substitutes.replace_host(address.hostname)]);
        }

        out.extend([" ", row.flags, " ", self.substitutes.replace_id(row.primary), " "]);
        let has_open_slots = row.rest.trim_end().ends_with(']');
        if has_open_slots {
            out.push_str(&self.substitutes.replace_ids(row.rest));
        } else {
            out.push_str(row.rest);
        }
    }

    /// Anonymises a reply with lines of the form `name:value`, such as INFO.
    fn anonymise_fields(&mut self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            let (content, end) = line.split_at(line.trim_end().len());
            let Some((name, value)) = content.split_once(':') else {
                out += line;
                continue;
            };

            if let Some(value) = self.anonymise_field(name, value) {
                out.extend([name, ":", &value, end]);
            }
        }
        out
    }

    /// Returns the anonymised value of a field; `None` if the field is left out.
    fn anonymise_field(&mut self, name: &str, value: &str) -> Option<String> {
        match name {
            "executable" | "config_file" => None,
            "os" => Service::find_by_os(value).map(|_| value.to_owned()),
            "availability_zone" => Some(self.substitutes.replace_zone(value)),
            "master_host" => Some(self.substitutes.replace_host(value).to_owned()),
            _ if name.starts_with("slave") || name.starts_with("listener") => {
                Some(value.split(',').filter_map(|part| self.anonymise_part(part)).join(","))
            }
            _ => Some(self.substitutes.replace_in_text(value)),
        }
    }

    /// Anonymises a part of a line such as `slave0:ip=10.0.0.2,port=6379` or `listener0:name=tcp,bind=10.0.0.1,port=6379`. Checks compare a
    /// bound address only with the hosts of nodes, so other addresses and the paths of sockets are left out.
    fn anonymise_part(&mut self, part: &str) -> Option<String> {
        match part.split_once('=') {
            Some(("ip", host)) => Some(format!("ip={}", self.substitutes.replace_host(host))),
            Some(("bind", host)) => Some(format!("bind={}", self.substitutes.find_host(host)?)),
            _ => Some(self.substitutes.replace_in_text(part)),
        }
    }
}

/// Finds the host of a primary or of a replica in a line of INFO.
fn find_info_host(line: &str) -> Option<&str> {
    match line.trim_end().split_once(':')? {
        ("master_host", host) => Some(host),
        (name, value) if name.starts_with("slave") => sub_value(value, "ip"),
        _ => None,
    }
}

/// The columns of a line of CLUSTER NODES.
struct RowColumns<'a> {
    id: &'a str,
    address: &'a str,
    /// The first two columns, with the space between them.
    id_and_address: &'a str,
    flags: &'a str,
    primary: &'a str,
    /// The times, the epoch, the state of the link and the slots.
    rest: &'a str,
}

impl<'a> RowColumns<'a> {
    fn split(line: &'a str) -> Option<Self> {
        let (id, address, flags, primary, rest) = line.splitn(5, ' ').collect_tuple()?;
        let id_and_address = line.get(..id.len() + 1 + address.len())?;
        Some(Self { id, address, id_and_address, flags, primary, rest })
    }
}

/// The parts of `10.0.0.1:6379@16379,redis-0`. Further parts, such as `nodename=orders`, are left out, because no check reads them.
struct AddressColumn<'a> {
    host: &'a str,
    /// The ports, with the colon before them.
    ports: &'a str,
    /// Empty if the node announces no host name.
    hostname: &'a str,
}

impl<'a> AddressColumn<'a> {
    fn split(column: &'a str) -> Self {
        let mut parts = column.split(',');
        let endpoint = parts.next().unwrap_or_default();
        let hostname = parts.next().filter(|name| !name.contains('=')).unwrap_or_default();
        let (host, ports) = endpoint.split_at(endpoint.rfind(':').unwrap_or(endpoint.len()));
        Self { host, ports, hostname }
    }
}
