//! Chooses the substitutes for hosts, ids, zones, users and sockets. A substitute keeps what checks read from the original, such as that
//! an address is a loopback address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use itertools::Itertools;

use rce_cluster::model::cluster_view::find_pod;
use rce_cluster::model::service::Service;

/// Number of hexadecimal digits in node, shard, run and replication ids.
const ID_DIGITS: usize = 40;

/// The id that means that there is no id.
const NO_ID: &str = "0000000000000000000000000000000000000000";

/// The substitutes in one capture.
#[derive(Debug, Default)]
pub(super) struct Substitutes {
    hosts: BTreeMap<String, String>,
    ids: BTreeMap<String, String>,
    zones: Numbers,
    users: Numbers,
    sockets: Numbers,
}

impl Substitutes {
    /// Chooses the substitutes for all hosts and node ids. Those of the ids have the order of the originals, because that order breaks
    /// ties between nodes.
    pub(super) fn new(hosts: &BTreeSet<String>, node_ids: &BTreeSet<&str>) -> Self {
        let mut this = Self::default();
        for id in node_ids {
            this.replace_id(id);
        }

        let mut numbers = 1..;
        for host in hosts {
            let substitute = if is_same_everywhere(host) {
                Some(host.clone())
            } else {
                numbers.by_ref().map(|number| invent_host(host, number)).find(|new| !hosts.contains(new))
            };
            this.hosts.insert(host.clone(), substitute.unwrap_or_default());
        }
        this
    }

    /// The substitute for a host; `None` if it is not one of the hosts of this capture.
    pub(super) fn find_host(&self, host: &str) -> Option<&str> {
        self.hosts.get(host).map(String::as_str)
    }

    /// The substitute for a host. It is empty if the host is not known, so that no original remains.
    pub(super) fn replace_host(&self, host: &str) -> &str {
        self.find_host(host).unwrap_or_default()
    }

    /// The substitute for a word that is an id. Any other word is returned as it is.
    pub(super) fn replace_id<'a>(&'a mut self, word: &'a str) -> &'a str {
        if word.len() != ID_DIGITS || word == NO_ID {
            return word;
        }

        if !self.ids.contains_key(word) && is_id(word.as_bytes()) {
            let number = self.ids.len() + 1;
            self.ids.insert(word.to_owned(), format!("{number:040x}"));
        }
        self.ids.get(word).map_or(word, String::as_str)
    }

    /// The substitute for a user name. `default` is not replaced: every server has that user, and some managed services are
    /// recognised by the commands that they refuse to it.
    pub(super) fn replace_user(&mut self, name: &str) -> String {
        if name == "default" {
            return name.to_owned();
        }
        format!("user-{}", self.users.assign(name))
    }

    /// The substitute for an availability zone. Its name is private, but checks need to know which nodes share a zone.
    pub(super) fn replace_zone(&mut self, name: &str) -> String {
        if name.is_empty() {
            return String::new();
        }
        format!("zone-{}", self.zones.assign(name))
    }

    pub(super) fn replace_socket(&mut self, path: &Path) -> PathBuf {
        format!("/socket-{}", self.sockets.assign(&path.to_string_lossy())).into()
    }

    /// Replaces each word of a text that is an id.
    pub(super) fn replace_ids(&mut self, text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        for (word, end) in split_words(text, |c| c.is_ascii_alphanumeric()) {
            out.extend([self.replace_id(word), end]);
        }
        out
    }

    /// Replaces ids and hosts in a text without a known format, such as an error message.
    pub(super) fn replace_in_text(&mut self, text: &str) -> String {
        // Most values of INFO are numbers.
        if text.len() < ID_DIGITS && text.parse::<f64>().is_ok() {
            return text.to_owned();
        }

        let text = self.replace_ids(text);
        let mut out = String::with_capacity(text.len());
        for (word, end) in split_words(&text, |c| c.is_alphanumeric() || ".-_:".contains(c)) {
            out.extend([&self.replace_hosts_in_word(word), end]);
        }
        out
    }

    /// Replaces the hosts in a word such as `fd00::1`, `master:6379` or `peer:10.0.0.1:6379`.
    fn replace_hosts_in_word(&self, word: &str) -> String {
        if let Some(substitute) = self.find_certain_host(word) {
            return substitute.to_owned();
        }
        if let Some((host, port)) = word.rsplit_once(':')
            && port.parse::<u16>().is_ok()
            && let Some(substitute) = self.find_host(host)
        {
            return format!("{substitute}:{port}");
        }
        word.split(':').map(|part| self.find_certain_host(part).unwrap_or(part)).join(":")
    }

    /// The substitute for a word that can only mean a host, such as `10.0.0.1` or `redis-0`. A host that is called `master` or `1` is a
    /// common word or a number, too.
    fn find_certain_host(&self, word: &str) -> Option<&str> {
        let substitute = self.find_host(word)?;
        let is_common = word.chars().all(char::is_alphabetic) || word.chars().all(char::is_numeric);
        (!is_common).then_some(substitute)
    }
}

/// Numbers names from 1, in the order in which they are first seen.
#[derive(Debug, Default)]
struct Numbers(BTreeMap<String, usize>);

impl Numbers {
    fn assign(&mut self, name: &str) -> usize {
        let next = self.0.len() + 1;
        *self.0.entry(name.to_owned()).or_insert(next)
    }
}

pub(super) fn is_id(word: &[u8]) -> bool {
    word.len() == ID_DIGITS && word.iter().all(u8::is_ascii_hexdigit)
}

/// Whether a host has the same meaning on every machine, and no other host has that meaning.
fn is_same_everywhere(host: &str) -> bool {
    ["", "localhost", "::1", "0.0.0.0", "::"].contains(&host)
}

/// Makes up a host of the same kind as `host`: an address of the same family, the name of a pod, or a name of the same managed service.
fn invent_host(host: &str, number: usize) -> String {
    match host.parse::<IpAddr>() {
        Ok(IpAddr::V4(ip)) if ip.is_loopback() => format!("127.1.{}.{}", number / 256, number % 256),
        Ok(IpAddr::V4(_)) => format!("10.0.{}.{}", number / 256, number % 256),
        Ok(IpAddr::V6(_)) => format!("fd00::{number:x}"),
        Err(_) if find_pod(host).is_some() => format!("pod-{number}.service.namespace.svc"),
        Err(_) => {
            let domain = Service::find_domain(host).unwrap_or(".example");
            format!("host-{number}{}", domain.replace('*', "region"))
        }
    }
}

/// Splits a text into words, each with the punctuation after it. A word ends in a letter or a digit.
fn split_words(text: &str, is_in_word: fn(char) -> bool) -> impl Iterator<Item = (&str, &str)> {
    let pieces = text.split_inclusive(move |c| !is_in_word(c));
    pieces.map(move |piece| {
        let word = piece.trim_end_matches(|c: char| !is_in_word(c) || !c.is_alphanumeric());
        piece.split_at(word.len())
    })
}
