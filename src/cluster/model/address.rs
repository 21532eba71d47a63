//! Addresses of nodes: what a node announces, what the exporter connects to, and the text of the `redis_node` label.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// Host (name, IPv4 or IPv6 address) and client port of a node.
/// Source: second column of `CLUSTER NODES`, a configured seed, or a key of `address_map`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Address {
    /// Host name or IP address; IPv6 addresses without brackets.
    pub host: Arc<str>,
    /// Client port: the TLS port if the node was queried over TLS.
    pub port: u16,
}

impl Address {
    /// Creates an address from host and port.
    pub fn new(host: &str, port: u16) -> Self {
        Self { host: Arc::from(host), port }
    }

    /// Parses an address that was copied from CLUSTER NODES: `host:port@bus-port`, perhaps with `,hostname` after it.
    pub fn from_node_table(text: &str) -> Option<Self> {
        let (address, rest) = text.split_once('@').filter(|(_, rest)| !rest.contains('@'))?;
        rest.split(',').next()?.parse::<u16>().ok()?;
        let (host, port) = address.rsplit_once(':')?;
        address.parse().or_else(|_| format!("[{host}]:{port}").parse()).ok()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// Why a text is not an address. The text is not repeated: it may hold a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// No `:port` at the end.
    #[error("no port: wanted host:port, for IPv6 [address]:port")]
    NoPort,
    /// The port is not a number from 1 to 65535.
    #[error("the port is not a number from 1 to 65535")]
    BadPort,
    /// The host is empty, has invalid characters, or is an IPv6 address without brackets.
    #[error("the host is missing, or no host name, IPv4 address or bracketed IPv6 address")]
    BadHost,
}

impl FromStr for Address {
    type Err = AddressError;

    /// Parses `host:port` and `[v6]:port`.
    fn from_str(text: &str) -> Result<Self, AddressError> {
        let (host, port) = text.rsplit_once(':').ok_or(AddressError::NoPort)?;
        let port = match port.parse::<u16>() {
            Ok(port) if port > 0 => port,
            _ => return Err(AddressError::BadPort),
        };

        if let Some(v6) = host.strip_prefix('[') {
            let v6 = v6.strip_suffix(']').ok_or(AddressError::BadHost)?;
            v6.parse::<Ipv6Addr>().map_err(|_| AddressError::BadHost)?;
            return Ok(Self::new(v6, port));
        }

        if host.is_empty() || !host.chars().all(|c| c.is_alphanumeric() || ".-_".contains(c)) {
            return Err(AddressError::BadHost);
        }
        Ok(Self::new(host, port))
    }
}

/// The error for a port that is a word of its own, as in `redis-cli --cluster check HOST PORT`.
pub const SEPARATE_PORT: &str = "found a port alone, wanted host and port in one word, as in 10.0.0.1:6379";

/// Whether a word is a port without a host.
pub fn is_port(word: &str) -> bool {
    word.trim().parse::<u16>().is_ok()
}

/// Whether a host is `localhost` or a loopback IP address.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Where the exporter connects to reach one server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// A TCP address, with or without TLS as configured for the cluster.
    Tcp(Address),
    /// Path of a unix domain socket.
    Unix(PathBuf),
}

impl Target {
    /// The host name or IP address; `None` for a unix socket.
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::Tcp(address) => Some(&address.host),
            Self::Unix(_) => None,
        }
    }

    /// The address, if its host is a name and not an IP address.
    pub fn named_address(&self) -> Option<&Address> {
        match self {
            Self::Tcp(address) if address.host.parse::<IpAddr>().is_err() => Some(address),
            Self::Tcp(_) | Self::Unix(_) => None,
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => write!(f, "unix://{}", path.display()),
        }
    }
}

/// Translates the addresses that nodes announce into those that the exporter connects to. Configuration keys
/// `address_map` and `prefer_hostnames`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressTranslator {
    /// Maps an announced address to the address that the exporter connects to, for nodes behind NAT or port forwarding.
    pub address_map: BTreeMap<Address, Target>,
    /// Whether announced host names are preferred to IP addresses.
    pub prefer_hostnames: bool,
}

impl AddressTranslator {
    /// Returns where to connect to a node that announces this address. The result is also the text of its `redis_node`
    /// label.
    pub fn translate(&self, announced: &Address, hostname: Option<&str>) -> Target {
        let by_name = match hostname {
            Some(name) if self.prefer_hostnames => Some(Address::new(name, announced.port)),
            _ => None,
        };
        let mapped = by_name.as_ref().and_then(|by_name| self.address_map.get(by_name));
        match mapped.or_else(|| self.address_map.get(announced)) {
            Some(target) => target.clone(),
            None => Target::Tcp(by_name.unwrap_or_else(|| announced.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_host_names_and_both_ip_versions() {
        for text in ["redis-0.redis:6379", "10.0.0.1:7000", "[::1]:7000"] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn rejects_invalid_addresses() {
        for (text, error) in [
            ("10.0.0.1", AddressError::NoPort),
            ("a:0", AddressError::BadPort),
            ("a:65536", AddressError::BadPort),
            ("::1:7000", AddressError::BadHost),
            (":7000", AddressError::BadHost),
            ("[::g]:7000", AddressError::BadHost),
        ] {
            assert_eq!(text.parse::<Address>(), Err(error), "{text}");
        }
    }
}
