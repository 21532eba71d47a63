//! What a managed service refuses, hides and announces: a profile of `profiles.toml`, applied to requests and replies.

use std::collections::BTreeMap;

use rce_cluster::model::reply::Reply;
use rce_cluster::model::service::{SERVICES, Service};

/// Values by the name of their field; the order does not matter.
type Texts = BTreeMap<String, String>;

/// What one managed service does. `profiles.toml` describes the fields.
#[derive(Clone, Debug, Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Profile {
    pub(crate) guess: String,
    pub(crate) service: Option<String>,
    endpoints: Endpoints,
    host: String,
    port: u16,
    gossip: Option<bool>,
    refuse: BTreeMap<String, Vec<String>>,
    cluster: Vec<String>,
    cluster_refusal: String,
    settings: Vec<String>,
    settings_refusal: Option<String>,
    info: Texts,
    info_without: Vec<String>,
    info_only: Vec<String>,
    cluster_info: Texts,
}

/// Which addresses a service announces.
#[derive(Clone, Copy, Debug, Default, PartialEq, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Endpoints {
    #[default]
    Nodes,
    Shards,
    Pair,
}

/// All profiles, by name.
pub(crate) fn profiles() -> BTreeMap<String, Profile> {
    let text = include_str!("profiles.toml");
    let tables: BTreeMap<String, toml::Table> = toml::from_str(text).expect("valid profiles");
    let complete = |table: &toml::Table| {
        let mut whole = match table.get("like") {
            Some(parent) => tables[parent.as_str().expect("a name")].clone(),
            None => toml::Table::new(),
        };
        whole.extend(table.clone());
        whole.remove("like");
        toml::Value::Table(whole).try_into().expect("known keys")
    };
    tables.iter().map(|(name, table)| (name.clone(), complete(table))).collect()
}

/// A real cluster of three shards with a replica each, as the service shows it. `nodes` are its ports, primaries first.
pub(crate) struct ShownCluster {
    pub(crate) profile: Profile,
    pub(crate) nodes: Vec<u16>,
}

/// The columns of a line of CLUSTER NODES.
type Columns<'a> = Vec<&'a str>;

impl ShownCluster {
    fn shards(&self) -> usize {
        self.nodes.len() / 2
    }

    /// Number of endpoints that the service announces.
    pub(crate) fn endpoint_count(&self) -> usize {
        match self.profile.endpoints {
            Endpoints::Nodes => self.nodes.len(),
            Endpoints::Shards => self.shards(),
            Endpoints::Pair => 2,
        }
    }

    /// Host and port that the service announces for an endpoint.
    pub(crate) fn announced(&self, endpoint: usize) -> (String, u16) {
        let numbers = [("{shard}", endpoint % self.shards() + 1), ("{member}", endpoint / self.shards() + 1)];
        let mut host = self.profile.host.clone();
        for (name, number) in numbers {
            host = host.replace(name, &number.to_string());
        }

        let has_own_host = host != self.profile.host;
        (host, self.profile.port + if has_own_host { 0 } else { endpoint as u16 })
    }

    /// The ports of the real nodes to which an endpoint may lead, best first, and the role that the node must have, if any.
    pub(crate) fn candidates(&self, endpoint: usize) -> (Vec<u16>, Option<&'static str>) {
        let shard = |shard: usize| vec![self.nodes[shard], self.nodes[shard + self.shards()]];
        match (self.profile.endpoints, endpoint) {
            (Endpoints::Nodes, _) => (vec![self.nodes[endpoint]], None),
            (Endpoints::Shards, _) => (shard(endpoint), Some("master")),
            (Endpoints::Pair, 0) => (shard(0), Some("master")),
            (Endpoints::Pair, _) => (shard(0).into_iter().rev().collect(), None),
        }
    }

    /// The error reply to a request that the service refuses.
    pub(crate) fn refusal(&self, words: &[String]) -> Option<Reply> {
        let profile = &self.profile;
        let [command, subcommand] =
            [0, 1].map(|at| words.get(at).map_or_else(String::new, |word| word.to_uppercase()));
        let both = format!("{command} {subcommand}");
        let fill = |text: &str| {
            Some(Reply::error(&text.replace("{command}", &command).replace("{subcommand}", &subcommand)))
        };

        let listed = profile
            .refuse
            .iter()
            .find(|(_, commands)| commands.iter().any(|refused| *refused == command || *refused == both));
        if let Some((text, _)) = listed {
            return fill(text);
        }

        if command == "CLUSTER" && !profile.cluster.is_empty() && !profile.cluster.contains(&subcommand) {
            return fill(&profile.cluster_refusal);
        }

        if both != "CONFIG GET" || profile.settings.is_empty() {
            return None;
        }

        match &words[2..] {
            [name] if profile.settings.contains(name) => None,
            [_] => Some(profile.settings_refusal.as_deref().map_or(Reply::Array(Vec::new()), Reply::error)),
            _ => fill("ERR Unknown subcommand or wrong number of arguments for 'GET'. Try CONFIG HELP."),
        }
    }

    /// The reply of a node, as the service shows it at this endpoint.
    pub(crate) fn rewrite(&self, endpoint: usize, words: &[String], reply: Reply) -> Reply {
        let request = words.iter().take(2).map(|word| word.to_uppercase()).collect::<Vec<_>>().join(" ");
        if !matches!(reply, Reply::Bulk(_)) {
            return reply;
        }
        let Some(text) = reply.text() else { return reply };

        let text = match request.as_str() {
            "CLUSTER NODES" => self.cluster_nodes(endpoint, text),
            "CLUSTER INFO" if !self.profile.cluster_info.is_empty() => {
                let lines = self.profile.cluster_info.iter();
                lines.map(|(name, value)| format!("{name}:{value}\r\n")).collect()
            }
            "INFO" => self.info(text),
            _ => return reply,
        };
        Reply::Bulk(text.into_bytes())
    }

    fn cluster_nodes(&self, endpoint: usize, text: &str) -> String {
        let rows: Vec<(usize, Columns<'_>)> = text.lines().filter_map(|line| self.find_row(line)).collect();
        let row_of = |node: usize| rows.iter().find(|(found, _)| *found == node).map(|(_, columns)| columns);

        let mut shown = String::new();
        for at in 0..self.endpoint_count() {
            let node = if self.profile.endpoints == Endpoints::Pair { at * self.shards() } else { at };
            let Some(row) = row_of(node) else { continue };

            let (flags, primary, slots) = match self.profile.endpoints {
                Endpoints::Nodes => (row[2].replace("myself,", ""), row[3], row[8..].join(" ")),
                Endpoints::Shards => {
                    let members = [row_of(at), row_of(at + self.shards())].into_iter().flatten();
                    let Some(owner) = members.max_by_key(|row| row.len()) else { continue };
                    let failure = ["fail?", "fail"]
                        .into_iter()
                        .find(|flag| owner[2].split(',').any(|own| own == *flag));
                    let flags = failure.map_or("master".to_owned(), |flag| format!("master,{flag}"));
                    (flags, "-", owner[8..].join(" "))
                }
                Endpoints::Pair if at == 0 => ("master".to_owned(), "-", "0-16383".to_owned()),
                Endpoints::Pair => ("slave".to_owned(), row_of(0).map_or("-", |row| row[0]), String::new()),
            };

            let myself = if at == endpoint { "myself," } else { "" };
            let (host, port) = self.announced(at);
            let bus = u32::from(port) + 10_000;
            let (flags, times, link) = if self.profile.gossip == Some(false) {
                let is_dead = row[2].contains("fail") && self.profile.endpoints == Endpoints::Nodes;
                let role = if flags.contains("master") { "master" } else { "slave" };
                (role.to_owned(), "0 0 0".to_owned(), if is_dead { "disconnected" } else { "connected" })
            } else {
                (flags, row[4..7].join(" "), row[7])
            };

            let line =
                format!("{} {host}:{port}@{bus} {myself}{flags} {primary} {times} {link} {slots}", row[0]);
            shown.push_str(line.trim_end());
            shown.push('\n');
        }

        shown
    }

    /// The columns of a line with the index of its node; `None` for nodes that have no address.
    fn find_row<'a>(&self, line: &'a str) -> Option<(usize, Columns<'a>)> {
        let columns: Columns<'_> = line.split(' ').collect();
        let port: u16 = columns[1].split('@').next()?.rsplit(':').next()?.parse().ok()?;
        Some((self.nodes.iter().position(|node| *node == port)?, columns))
    }

    fn info(&self, text: &str) -> String {
        let profile = &self.profile;
        let matches = |names: &[String], field: &str| {
            names.iter().any(|name| match name.strip_suffix('*') {
                Some(start) => field.starts_with(start),
                None => name == field,
            })
        };

        let mut changed = profile.info.clone();
        let mut lines = Vec::new();
        for line in text.lines() {
            let Some((field, value)) = line.split_once(':') else {
                lines.push(line.to_owned());
                continue;
            };

            let is_hidden = matches(&profile.info_without, field)
                || !(profile.info_only.is_empty() || matches(&profile.info_only, field));
            let value = changed.remove(field).unwrap_or_else(|| self.announced_replica(field, value));
            if !is_hidden {
                lines.push(format!("{field}:{value}"));
            }
        }

        let added = changed.iter().map(|(field, value)| format!("{field}:{value}"));
        lines.splice(1..1, added);
        lines.join("\r\n") + "\r\n"
    }

    /// A `slaveN` line with the address that the service announces; other values as they are.
    fn announced_replica(&self, field: &str, value: &str) -> String {
        let is_replica = field.strip_prefix("slave").is_some_and(|rest| rest.parse::<u8>().is_ok());
        if !is_replica {
            return value.to_owned();
        }

        let port = || value.split(",port=").nth(1)?.split(',').next()?.parse::<u16>().ok();
        let node = port().and_then(|port| self.nodes.iter().position(|node| *node == port));
        match (node, self.profile.endpoints) {
            (Some(node), Endpoints::Nodes) => {
                let (host, port) = self.announced(node);
                let rest = value.split_once(",state=").map_or("", |(_, rest)| rest);
                format!("ip={host},port={port},state={rest}")
            }
            _ => value.to_owned(),
        }
    }
}

#[test]
fn every_service_has_a_profile() {
    let played = profiles();
    for service in SERVICES {
        assert!(service.name == "self_hosted" || played.contains_key(service.name), "{}", service.name);
    }

    for (name, profile) in played {
        assert!(!profile.guess.is_empty(), "{name} does not say what is a guess");
        let service = profile.service.as_deref();
        assert!(service.is_none_or(|name| Service::find(name).is_some()), "{service:?}");
    }
}
