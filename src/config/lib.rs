//! The configuration: file, environment variables and flags become one valid [`Config`].
//!
//! 1. `sources`: the `config` crate merges the `file`, the environment and the flags.
//! 2. `read`: serde turns the result into the types of `raw`, the configuration as it is written.
//! 3. `validate` fills in defaults and compares the keys with each other.
//!
//! Each step adds its `errors` and warnings to a report. Only if there are any, `origins` finds the lines of the keys.
//! [`web_config`] reads the other file, `--web.config.file`, in the same way.

#![warn(clippy::needless_for_each)]

mod annotated;
pub mod bounded_read;
mod credentials;
mod errors;
mod file;
mod key_names;
mod merge_defaults;
mod misplaced_keys;
mod origins;
mod paths;
mod pem;
mod pipes;
mod ratios;
mod raw;
mod read;
mod redis_exporter;
mod seed;
mod selection;
mod sharding;
mod sources;
mod stray_characters;
pub mod tls_files;
mod tls_key;
mod validate;
mod value_reader;
pub mod web_config;
mod yaml;

use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;

pub use annotated::{EXAMPLE, render_annotated};
pub use credentials::{
    Credentials, DEFAULT_USER, PasswordProgram, Secret, decode_secret, find_secret_mistake, trim_line,
};
pub use errors::ConfigErrors;
pub use paths::describe_path;
pub use pipes::is_stream;
use rce_cluster::commands::OptIns;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::operator::Operator;
use rce_cluster::model::service::ServiceSettings;
use rce_cluster::model::time::DEFAULT_POLL_INTERVAL;
use rce_cluster::model::units;
use rce_diagnosis::checks::CheckSettings;
pub use redis_exporter::{Conversion, convert_redis_exporter};
pub use seed::split_seeds;
pub use selection::load_selected;
pub use sharding::ExporterShard;
pub use sources::{PREFIX, Sources};

/// The port on which the exporter listens by default.
pub const DEFAULT_WEB_PORT: u16 = 19121;

/// The default of `key_prefix_separator`.
const DEFAULT_SEPARATOR: &str = ":";

/// Reads and validates the configuration. A reload calls this function again with the same sources.
///
/// # Errors
/// The file cannot be read or parsed, or some values are wrong. If the configuration is valid, the errors are those of the web
/// configuration.
pub fn load(sources: &Sources) -> Result<Config, ConfigErrors> {
    let mut report = errors::Report::default();
    let (file, mut values) = read_values(sources, &mut report)?;
    let raw = read::read(&mut values, "", &mut report);
    let mut config = validate::validate(raw, sources, &mut report);
    misplaced_keys::explain_misplaced_keys(&mut report);
    config.warnings = origins::locate_errors(report, file.as_ref(), sources.given_keys())?;
    if let Some(file) = &config.web.config_file {
        config.warnings.extend(web_config::read(file).outcome?.warn_if_empty(file));
    }
    Ok(config)
}

/// Reads the file and merges all sources.
fn read_values(
    sources: &Sources,
    report: &mut errors::Report,
) -> Result<(Option<file::ConfigFile>, config::Value), ConfigErrors> {
    let file = sources.config_file().map(|path| file::ConfigFile::open(&path)).transpose()?;
    let mut values = sources.merge(file.as_ref(), report)?;
    let directories = read::Directories {
        file: file.as_ref().map_or(Path::new(""), file::ConfigFile::directory),
        credentials: sources.credentials_directory(),
        state: sources.state_directory(),
    };
    directories.normalize("", "", &mut values, report);
    Ok((file, values))
}

/// The whole configuration, validated.
#[derive(Clone, Debug)]
pub struct Config {
    /// When nodes are queried, and how long that may take.
    pub poll: Poll,
    /// The clusters that this exporter watches, in the order of the file. Their names are unique. The list is empty if sharding assigns all
    /// configured clusters to other exporters.
    pub clusters: Vec<Arc<Cluster>>,
    /// This exporter's share of the configured clusters.
    pub shard: ExporterShard,
    /// The HTTP server.
    pub web: Web,
    /// Logging.
    pub log: Log,
    /// Probable mistakes that do not keep the exporter from starting, in the form of [`ConfigErrors`].
    pub warnings: Vec<String>,
    /// The directory of the state files; `None` if nothing is stored.
    pub storage_path: Option<PathBuf>,
}

impl Config {
    /// Calls [`Cluster::read_pipes`] for all clusters.
    pub fn read_pipes(&self) {
        for cluster in &self.clusters {
            cluster.read_pipes();
        }
    }
}

/// When nodes are queried, and how long that may take. Key `poll:`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Poll {
    /// Time from one poll to the next. At least 100 ms.
    pub interval: Duration,
    /// How long one node may take, from connecting to its last reply. Less than `interval`.
    pub timeout: Duration,
    /// Time between two slow polls, which also send the commands that are expensive or whose replies rarely change. At least `interval`.
    pub slow_interval: Duration,
    /// How often all keys of a primary are counted, slot by slot. At least `interval`.
    pub sweep_interval: Duration,
    /// Maximum number of connected nodes of one cluster that are queried at the same time.
    pub concurrency: usize,
}

impl Default for Poll {
    fn default() -> Self {
        Self {
            interval: DEFAULT_POLL_INTERVAL,
            timeout: Duration::from_secs(2),
            slow_interval: Duration::from_secs(30),
            sweep_interval: Duration::from_secs(300),
            concurrency: 64,
        }
    }
}

/// One cluster. An entry of `clusters:`. If two are equal, a reload changes nothing for the cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct Cluster {
    /// Value of the label `redis_cluster`.
    pub name: Arc<str>,
    /// Nodes from which all others are found; at least one.
    pub seeds: Vec<Target>,
    /// User name and password. If they are in files, the files are read at every connect.
    pub credentials: Credentials,
    /// Present if connections to the nodes use TLS: `tls:` is given and not `false`, or a seed is `rediss://`.
    pub tls: Option<Tls>,
    /// Maps an address that a node announces to the address that is used and shown instead.
    pub address_map: BTreeMap<Address, Target>,
    /// Use and show announced host names instead of addresses, where there are any.
    pub prefer_hostnames: bool,
    /// The service that runs the cluster, and what is configured about it.
    pub service: ServiceSettings,
    /// Keys `owner` and `environment`: who runs the cluster, and for what.
    pub labels: ClusterLabels,
    /// How people run printed commands.
    pub operator: Arc<Operator>,
    /// The expected size of the cluster.
    pub expect: Expect,
    /// Thresholds of the checks.
    pub limits: Limits,
    /// Changed severities and disabled checks, by code of the check.
    pub checks: BTreeMap<String, CheckSettings>,
    /// Export the series by command, from INFO commandstats.
    pub command_stats: bool,
    /// The keys that turn on commands, such as `latency_stats`.
    pub opt_ins: OptIns,
    /// The text that ends the prefix of a key.
    pub key_prefix_separator: Arc<str>,
    /// Test whether the nodes accept new connections. Some services limit new connections, or charge for them.
    pub connection_probes: bool,
    /// Send PINGs between the polls, to measure stalls.
    pub stall_pings: bool,
    /// Look up the names of hosts and pods in DNS.
    pub name_lookups: bool,
    /// The names of the keys whose lengths are read. It also has those of `watched_schedules`.
    pub watched_keys: Vec<Arc<str>>,
    /// The names of the sorted sets whose scores are the times of jobs.
    pub watched_schedules: Vec<Arc<str>>,
}

impl Cluster {
    /// Creates a cluster without seeds, in which all other keys have their defaults. Tests begin with it, and set the fields that they need.
    pub fn with_defaults(name: &str) -> Self {
        Self {
            name: Arc::from(name),
            seeds: Vec::new(),
            credentials: Credentials::default(),
            tls: None,
            address_map: BTreeMap::new(),
            prefer_hostnames: false,
            service: ServiceSettings::default(),
            labels: ClusterLabels::default(),
            operator: Arc::default(),
            expect: Expect::default(),
            limits: Limits::default(),
            checks: BTreeMap::new(),
            command_stats: false,
            opt_ins: OptIns::default(),
            key_prefix_separator: Arc::from(DEFAULT_SEPARATOR),
            connection_probes: true,
            stall_pings: true,
            name_lookups: true,
            watched_keys: Vec::new(),
            watched_schedules: Vec::new(),
        }
    }

    /// Whether one of these addresses is a seed of the cluster.
    pub fn has_any_seed(&self, addresses: &[Target]) -> bool {
        self.seeds.iter().any(|seed| addresses.contains(seed))
    }

    /// Reads those files of the login and of TLS that are pipes, and waits for their writers. Call it before the first poll, because that
    /// wait would make queries time out. Errors are left to the connection that needs the file.
    pub fn read_pipes(&self) {
        for secret in [&self.credentials.username, &self.credentials.password].into_iter().flatten() {
            if matches!(secret, Secret::File(path) if is_stream(path)) {
                drop(secret.read());
            }
        }

        let tls_files = self.tls.iter().flat_map(|tls| [&tls.ca_file, &tls.cert_file, &tls.key_file]);
        for path in tls_files.flatten().filter(|path| is_stream(path)) {
            drop(tls_files::read_pem(path, |_| Ok(())));
        }
    }
}

/// TLS towards the nodes. Key `tls:` of a cluster. Files are read again when they change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Tls {
    /// PEM bundle of the certificate authorities to trust, instead of the system's.
    #[serde(deserialize_with = "units::text")]
    pub ca_file: Option<PathBuf>,
    /// PEM chain of the client certificate; together with `key_file`.
    #[serde(deserialize_with = "units::text")]
    pub cert_file: Option<PathBuf>,
    /// PEM key of `cert_file`.
    #[serde(deserialize_with = "units::text")]
    pub key_file: Option<PathBuf>,
    /// Name to send (SNI) and to find in the certificate, instead of the host of the address.
    #[serde(deserialize_with = "units::text")]
    pub server_name: Option<String>,
    /// Accept any certificate.
    #[serde(deserialize_with = "units::switch")]
    pub insecure_skip_verify: bool,
    /// Whether `tls` was given without a value, which meant off in 0.2.0 and on in 0.3.0. The exporter then tries TLS first. It falls back
    /// to plain text if the servers speak no TLS and no credentials are configured.
    #[serde(skip)]
    pub is_ambiguous: bool,
}

/// The HTTP server. Key `web:`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Web {
    /// Addresses to listen on. `[::]` takes IPv4 too.
    #[serde(rename = "listen_address", deserialize_with = "raw::listen_addresses")]
    pub listen: Vec<SocketAddr>,
    /// Access control, in the format of the exporter-toolkit: see [`web_config`].
    #[serde(deserialize_with = "units::text")]
    pub config_file: Option<PathBuf>,
    /// `POST /-/reload` is served.
    #[serde(deserialize_with = "units::switch")]
    pub enable_lifecycle: bool,
    /// Connections that may be open at the same time. At the limit an idle one is closed for a new one.
    #[serde(deserialize_with = "units::count")]
    pub max_connections: usize,
    /// How long a client may take to send the headers of a request, from its first byte.
    #[serde(deserialize_with = "units::duration")]
    pub header_timeout: Duration,
}

impl Default for Web {
    fn default() -> Self {
        Self {
            listen: vec![SocketAddr::from((Ipv6Addr::UNSPECIFIED, DEFAULT_WEB_PORT))],
            config_file: None,
            enable_lifecycle: false,
            max_connections: 512,
            header_timeout: Duration::from_secs(5),
        }
    }
}

/// Logging. Key `log:`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// Least severe level that is logged: `error`, `warn`, `info`, `debug`, `trace`.
    #[serde(deserialize_with = "raw::log_level")]
    pub level: tracing::Level,
    /// Format of a line.
    #[serde(deserialize_with = "raw::log_format")]
    pub format: LogFormat,
}

impl Default for Log {
    fn default() -> Self {
        Self { level: tracing::Level::INFO, format: LogFormat::Logfmt }
    }
}

/// Format of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// `ts=… level=info msg="…" key=value`
    Logfmt,
    /// One JSON object a line.
    Json,
}
