//! The configuration as it is written, before validation; `config.example.yaml` explains every key. Sections that
//! validation does not change have their types in the root of this crate.

use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::time::Duration;

use config::Value;
use secrecy::SecretString;
use serde::de::{Deserialize, Deserializer, Error};
use tracing::Level;

use super::read::Keys;
use super::seed::Seed;
use super::tls_key::TlsKey;
use super::{Log, LogFormat, Web};
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::service::{FactSettings, SERVICES, Service};
use rce_cluster::model::text_encoding::trim_pasted;
use rce_cluster::model::units::{self, Text};
use rce_diagnosis::checks::CheckSettings;

#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawConfig {
    pub(super) poll: Keys<RawPoll>,
    /// The values that are merged into each [`RawCluster`]. They include no name and no seeds.
    pub(super) defaults: Value,
    /// The clusters, still untyped. Each is read into a [`RawCluster`] separately, because reading starts again after every error, and
    /// should not repeat all clusters.
    pub(super) clusters: Vec<Value>,
    pub(super) shard: Keys<RawShard>,
    pub(super) storage: Keys<RawStorage>,
    pub(super) web: Keys<Web>,
    pub(super) log: Keys<Log>,
}

/// The section `poll`. A duration that is absent gets a default that depends on the interval.
#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawPoll {
    #[serde(deserialize_with = "units::duration")]
    pub(super) interval: Option<Duration>,
    #[serde(deserialize_with = "units::duration")]
    pub(super) timeout: Option<Duration>,
    #[serde(deserialize_with = "units::duration")]
    pub(super) slow_interval: Option<Duration>,
    #[serde(deserialize_with = "units::duration")]
    pub(super) sweep_interval: Option<Duration>,
    #[serde(deserialize_with = "units::count")]
    pub(super) concurrency: Option<u32>,
}

#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawCluster {
    #[serde(deserialize_with = "units::text")]
    pub(super) name: Option<String>,
    /// `None` for a seed that could not be read.
    pub(super) seeds: Vec<Option<Seed>>,
    #[serde(deserialize_with = "units::text")]
    pub(super) owner: Option<String>,
    #[serde(deserialize_with = "units::text")]
    pub(super) environment: Option<String>,
    #[serde(deserialize_with = "units::text")]
    pub(super) username: Option<SecretString>,
    #[serde(deserialize_with = "units::text")]
    pub(super) username_file: Option<PathBuf>,
    #[serde(deserialize_with = "units::text")]
    pub(super) password: Option<SecretString>,
    #[serde(deserialize_with = "units::text")]
    pub(super) password_file: Option<PathBuf>,
    pub(super) password_command: Option<Vec<Text>>,
    pub(super) operator: Keys<RawOperator>,
    pub(super) tls: TlsKey,
    pub(super) address_map: BTreeMap<String, Text>,
    #[serde(deserialize_with = "units::switch")]
    pub(super) prefer_hostnames: bool,
    #[serde(deserialize_with = "service")]
    pub(super) service: Option<&'static Service>,
    pub(super) service_facts: Keys<FactSettings>,
    pub(super) expect: Keys<Expect>,
    pub(super) limits: Keys<Limits>,
    pub(super) checks: BTreeMap<String, Keys<CheckSettings>>,
    #[serde(deserialize_with = "units::switch")]
    pub(super) command_stats: bool,
    #[serde(deserialize_with = "units::switch")]
    pub(super) latency_stats: bool,
    #[serde(deserialize_with = "units::switch")]
    pub(super) hot_keys: bool,
    #[serde(deserialize_with = "units::switch")]
    pub(super) client_stats: bool,
    #[serde(deserialize_with = "units::switch")]
    pub(super) key_prefixes: bool,
    #[serde(deserialize_with = "units::text")]
    pub(super) key_prefix_separator: Option<String>,
    /// `None` for a name that could not be read.
    pub(super) watched_keys: Vec<Option<Text>>,
    pub(super) watched_schedules: Vec<Option<Text>>,
    #[serde(deserialize_with = "units::switch")]
    pub(super) connection_probes: Option<bool>,
    #[serde(deserialize_with = "units::switch")]
    pub(super) stall_pings: Option<bool>,
    #[serde(deserialize_with = "units::switch")]
    pub(super) name_lookups: Option<bool>,
}

#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawOperator {
    #[serde(deserialize_with = "units::text")]
    pub(super) username: Option<String>,
    #[serde(deserialize_with = "units::text")]
    pub(super) redis_cli: Option<String>,
    #[serde(deserialize_with = "units::text")]
    pub(super) exporter: Option<String>,
}

#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawShard {
    #[serde(deserialize_with = "units::ordinal")]
    pub(super) index: Option<u32>,
    #[serde(deserialize_with = "units::count")]
    pub(super) count: Option<u32>,
}

#[derive(Default, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawStorage {
    /// Empty if nothing is to be stored.
    #[serde(deserialize_with = "units::text")]
    pub(super) path: Option<PathBuf>,
}

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Text::deserialize(from)?.0.parse().map_err(D::Error::custom)
    }
}

/// The name of a service; `None` for `auto`.
fn service<'de, D: Deserializer<'de>>(from: D) -> Result<Option<&'static Service>, D::Error> {
    let names: Vec<&str> = SERVICES.iter().map(|service| service.name).collect();
    let wanted = format!("no service: wanted auto, {}", names.join(", "));
    units::parsed(
        from,
        |name| match &*name.to_lowercase() {
            "auto" => Some(None),
            name => Service::find(name).map(Some),
        },
        &wanted,
    )
}

pub(super) fn log_level<'de, D: Deserializer<'de>>(from: D) -> Result<Level, D::Error> {
    let wanted = "no level: wanted error, warn, info, debug or trace";
    let levels = [Level::ERROR, Level::WARN, Level::INFO, Level::DEBUG, Level::TRACE];
    units::parsed(from, |text| levels.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(text)), wanted)
}

pub(super) fn log_format<'de, D: Deserializer<'de>>(from: D) -> Result<LogFormat, D::Error> {
    let formats = BTreeMap::from([("logfmt", LogFormat::Logfmt), ("json", LogFormat::Json)]);
    units::parsed(
        from,
        |text| formats.get(&*text.to_lowercase()).copied(),
        "no format: wanted logfmt or json",
    )
}

pub(super) fn listen_addresses<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<SocketAddr>, D::Error> {
    let addresses: Vec<Option<ListenAddress>> = Vec::deserialize(from)?;
    Ok(addresses.into_iter().flatten().flat_map(|address| address.0).collect())
}

/// The socket addresses of one `host:port`: a name may have several.
struct ListenAddress(Vec<SocketAddr>);

impl<'de> Deserialize<'de> for ListenAddress {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        resolve(trim_pasted(&Text::deserialize(from)?.0))
            .map(Self)
            .map_err(|error| D::Error::custom(format!("{error}: wanted host:port, [v6]:port or :port")))
    }
}

fn resolve(text: &str) -> Result<Vec<SocketAddr>, String> {
    let (host, port) = text.rsplit_once(':').ok_or("no port")?;
    let port: u16 = port.parse().map_err(|_| "the port is not a number up to 65535")?;
    if host.is_empty() {
        // The wildcard of IPv6 takes IPv4 too.
        return Ok(vec![SocketAddr::from((Ipv6Addr::UNSPECIFIED, port))]);
    }
    let addresses =
        text.to_socket_addrs().map_err(|error| format!("the host cannot be resolved ({error})"))?;
    Ok(addresses.collect())
}
