//! Anonymises captures: replaces addresses, ids and names of users, each by the same substitute everywhere, so that the checks give the
//! same results.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use super::meta::ClientError;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{QueryError, find_denied_user};
use rce_cluster::model::info::sub_value;
use rce_cluster::model::reply::Reply;

/// Number of hexadecimal digits in node, shard, run and replication ids.
const ID_DIGITS: usize = 40;

/// Lines of INFO about the machine; they are removed.
const PRIVATE_LINES: [&str; 3] = ["executable:", "config_file:", "os:"];

/// Line of INFO with the availability zone. Its name is private, but checks need to know which nodes share a zone.
const ZONE_LINE: &str = "availability_zone:";

/// Substitutes for hosts, ids, zones and users.
#[derive(Debug, Default)]
pub struct Anonymiser {
    hosts: BTreeMap<String, String>,
    ids: BTreeMap<Vec<u8>, String>,
    zones: BTreeMap<String, usize>,
    users: BTreeMap<Vec<u8>, usize>,
}

impl Anonymiser {
    /// Chooses a substitute for every host in the replies.
    pub fn from_replies(replies: &[Replies]) -> Self {
        let mut hosts = BTreeSet::new();
        for replies in replies {
            hosts.extend(replies.target.host().map(str::to_owned));
            for command in [CommandId::ClusterNodes, CommandId::Info] {
                let text =
                    replies.reply_to(command).and_then(|reply| reply.reply.bytes()).unwrap_or_default();
                let text = String::from_utf8_lossy(text);
                hosts.extend(text.lines().flat_map(find_hosts));
            }
            hosts.extend(find_announced_hosts(replies));
        }
        hosts.remove("");

        let mut anonymiser = Self::default();
        for (n, host) in (1..).zip(hosts) {
            let new_host = match host.parse::<IpAddr>() {
                // Checks about hosts ignore loopback addresses, so a loopback address is replaced by another one. IPv6 has only one such
                // address.
                Ok(IpAddr::V4(ip)) if ip.is_loopback() => format!("127.1.{}.{}", n / 256, n % 256),
                Ok(IpAddr::V6(ip)) if ip.is_loopback() => host.clone(),
                Ok(IpAddr::V4(_)) => format!("10.0.{}.{}", n / 256, n % 256),
                Ok(IpAddr::V6(_)) => format!("fd00::{n:x}"),
                Err(_) => format!("host-{n}.example"),
            };
            anonymiser.hosts.insert(host, new_host);
        }
        anonymiser
    }

    /// Replaces hosts, ids, zones and users in the replies.
    pub fn anonymise(&mut self, replies: &mut [Replies]) {
        for replies in replies {
            if let Target::Tcp(address) = &replies.target {
                let host = self.hosts.get(&*address.host).map_or(&*address.host, String::as_str);
                replies.target = Target::Tcp(Address::new(host, address.port));
            } else {
                replies.target = Target::Unix("/anonymised".into());
            }

            // The text of an error can contain host names, so it is removed. A timeout has no such text.
            if let Some(error) = &mut replies.error
                && !matches!(error, QueryError::Timeout { .. })
            {
                *error = ClientError::from_query_error(error, None)
                    .without_texts()
                    .to_query_error(replies.duration);
            }

            // Names of keys are private, and the checks do not need them.
            replies.command_replies.retain(|reply| reply.command != CommandId::HotKeys);
            for command_reply in &mut replies.command_replies {
                command_reply.reply = Arc::new(match &*command_reply.reply {
                    Reply::Array(names) if command_reply.command == CommandId::AclUsers => {
                        self.anonymise_users(names)
                    }
                    reply => self.anonymise_reply(reply),
                });
            }
        }
    }

    /// Replaces the names in the reply to ACL USERS.
    fn anonymise_users(&mut self, names: &[Reply]) -> Reply {
        let names = names.iter().filter_map(Reply::bytes).map(|name| self.replace_user(name));
        Reply::Array(names.map(|name| Reply::Bulk(name.into_bytes())).collect())
    }

    /// Returns the substitute for a user name. `default` is not replaced: every server has that user, and some managed services are
    /// recognised by the commands that they refuse to it.
    fn replace_user(&mut self, name: &[u8]) -> String {
        if name == b"default" {
            return "default".to_owned();
        }
        let next = self.users.len() + 1;
        format!("user-{}", self.users.entry(name.to_vec()).or_insert(next))
    }

    fn anonymise_error(&mut self, code: &str, text: &str) -> String {
        let text = match find_denied_user(&format!("{code} {text}")) {
            Some(user) => text.replacen(
                &format!("User {user}"),
                &format!("User {}", self.replace_user(user.as_bytes())),
                1,
            ),
            None => text.to_owned(),
        };
        self.anonymise_text(&text)
    }

    fn anonymise_reply(&mut self, reply: &Reply) -> Reply {
        match reply {
            Reply::Bulk(bytes) => {
                Reply::Bulk(self.anonymise_text(&String::from_utf8_lossy(bytes)).into_bytes())
            }
            Reply::Error { code, text } => {
                Reply::Error { code: code.clone(), text: self.anonymise_error(code, text) }
            }
            Reply::Array(items) => {
                Reply::Array(items.iter().map(|item| self.anonymise_reply(item)).collect())
            }
            other => other.clone(),
        }
    }

    fn anonymise_text(&mut self, text: &str) -> String {
        let mut kept = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            let (content, end) = line.split_at(line.trim_end().len());
            if !PRIVATE_LINES.iter().any(|private| line.starts_with(private)) {
                kept.extend([&self.anonymise_line(content), end]);
            }
        }
        let text = self.replace_ids(&kept);
        self.replace_hosts(&text)
    }

    /// Replaces the name of an availability zone, and removes the addresses and socket paths of a listener:
    /// `listener0:name=tcp,bind=10.0.0.1,port=6379`.
    fn anonymise_line(&mut self, line: &str) -> String {
        if line.starts_with("listener") {
            return line.split(',').filter(|part| !part.starts_with("bind=")).collect::<Vec<_>>().join(",");
        }
        let Some(zone) = line.strip_prefix(ZONE_LINE).filter(|zone| !zone.is_empty()) else {
            return line.to_owned();
        };
        let next = self.zones.len() + 1;
        format!("{ZONE_LINE}zone-{}", self.zones.entry(zone.to_owned()).or_insert(next))
    }

    fn replace_hosts(&self, mut rest: &str) -> String {
        let mut out = String::with_capacity(rest.len());
        while let Some(next) = rest.chars().next() {
            // The hosts are sorted, so the last match is the longest. Example: 10.0.0.12 also begins with 10.0.0.1.
            let found = self.hosts.iter().rfind(|(host, _)| rest.starts_with(*host));
            let (part, more) = rest.split_at(found.map_or(next.len_utf8(), |(host, _)| host.len()));
            out.push_str(found.map_or(part, |(_, substitute)| substitute));
            rest = more;
        }
        out
    }

    fn replace_ids(&mut self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        for word in text.split_inclusive(|c: char| !c.is_ascii_alphanumeric()) {
            let (id, end) = word.split_at(word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()).len());
            // An id of 40 zeros means that there is no id, so it is not replaced.
            if is_id(id) && id.bytes().any(|c| c != b'0') {
                let n = self.ids.len() + 1;
                out.push_str(self.ids.entry(id.into()).or_insert_with(|| format!("{n:040x}")));
            } else {
                out.push_str(id);
            }
            out.push_str(end);
        }
        out
    }
}

fn is_id(word: &str) -> bool {
    word.len() == ID_DIGITS && word.bytes().all(|c| c.is_ascii_hexdigit())
}

/// Finds the addresses in the `cluster-announce-…` settings of a node. They are searched separately because CLUSTER NODES shows only one of
/// them.
fn find_announced_hosts(replies: &Replies) -> Vec<String> {
    const SETTINGS: [&[u8]; 3] =
        [b"cluster-announce-ip", b"cluster-announce-client-ipv4", b"cluster-announce-client-ipv6"];
    let Some(Reply::Array(settings)) = replies.reply_to(CommandId::ConfigGet).map(|it| &*it.reply) else {
        return Vec::new();
    };
    let announced =
        settings.chunks_exact(2).filter(|pair| pair[0].bytes().is_some_and(|name| SETTINGS.contains(&name)));
    announced.filter_map(|pair| Some(pair[1].text()?.to_string())).collect()
}

/// Finds the hosts in a line of CLUSTER NODES or INFO.
fn find_hosts(line: &str) -> Vec<String> {
    let mut hosts = Vec::new();
    let mut columns = line.split(' ');
    if columns.next().is_some_and(is_id)
        && let Some(address) = columns.next()
    {
        let (endpoint, name) = address.split_once(',').unwrap_or((address, ""));
        let endpoint = endpoint.split('@').next().unwrap_or_default();
        hosts.push(endpoint.rsplit_once(':').map_or("", |(host, _)| host).to_owned());
        hosts.push(name.split(',').next().unwrap_or_default().to_owned());
    }

    if let Some((key, value)) = line.split_once(':') {
        if key == "master_host" {
            hosts.push(value.trim_end().to_owned());
        }
        if key.starts_with("slave") {
            hosts.extend(sub_value(value, "ip").map(str::to_owned));
        }
    }
    hosts
}
