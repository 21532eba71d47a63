//! Where configuration comes from: the file, environment variables and the command line, merged by the `config` crate.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use config::{Environment, Map, Value, ValueKind};

use super::credentials::trim_line;
use super::errors::{ConfigErrors, Origin, Report, parent};
use super::file::ConfigFile;
use super::merge_defaults::{ROOT, merge_defaults};
use super::paths::describe_path;
use super::seed::split_seeds;
use super::tls_key::{EmptyTls, read_switch};

/// The beginning of all environment variables of the exporter. The key follows, with `__` in place of each dot.
pub const PREFIX: &str = "REDIS_CLUSTER_EXPORTER_";

/// The path of keys to which flags such as `--cluster.name` and the `CLUSTER__…` variables are mapped. They describe a single cluster,
/// which replaces those of the file.
const CLUSTER: &str = "clusters[0].";

/// The variables for the key `tls`, without the prefix.
const TLS_VARIABLES: [&str; 2] = ["DEFAULTS__TLS", "CLUSTER__TLS"];

/// Where configuration comes from. It is kept for as long as the exporter runs: a reload reads the file again under the
/// same flags and the same environment.
#[derive(Clone, Default)]
pub struct Sources {
    /// `--config.file`; without it `REDIS_CLUSTER_EXPORTER_CONFIG__FILE`.
    pub file: Option<PathBuf>,
    /// Flags that were given, by name with the dashes; `--poll.interval` is the key `poll.interval`. The values of a
    /// repeated flag are joined by commas.
    pub flags: BTreeMap<String, String>,
    /// Seeds on the command line: they make one cluster, which replaces those of the file.
    pub seeds: Vec<String>,
    /// The environment.
    pub environment: BTreeMap<String, String>,
}

impl fmt::Debug for Sources {
    /// Prints no values, and no names of variables, because they may be secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sources")
            .field("file", &self.file.as_deref().map(describe_path))
            .field("flags", &self.flags.keys())
            .field("seeds", &self.seeds.len())
            .field("environment", &self.variables().count())
            .finish()
    }
}

impl Sources {
    /// The configuration file, by flag or environment.
    pub fn config_file(&self) -> Option<PathBuf> {
        let by_variable = self
            .environment
            .get(&format!("{PREFIX}CONFIG__FILE"))
            .map(|path| trim_line(path))
            .filter(|path| !path.is_empty());
        self.file.clone().or_else(|| by_variable.map(PathBuf::from))
    }

    /// Whether a file, the environment or the command line can name a cluster.
    pub fn names_clusters(&self) -> bool {
        let has_seeds_variable = self.variables().any(|(name, _)| key_of(name) == format!("{CLUSTER}seeds"));
        !self.seeds.is_empty() || self.config_file().is_some() || has_seeds_variable
    }

    /// The absolute path of the configuration file, unless seeds replace its clusters.
    pub(super) fn find_file_of_clusters(&self) -> Option<PathBuf> {
        let is_replaced = self.given_keys().keys().any(|key| key.starts_with(CLUSTER));
        if is_replaced {
            return None;
        }
        std::path::absolute(self.config_file()?).ok()
    }

    /// The directory of systemd credentials, where relative names of files with secrets begin.
    pub(super) fn credentials_directory(&self) -> Option<PathBuf> {
        self.environment.get("CREDENTIALS_DIRECTORY").filter(|path| !path.is_empty()).map(PathBuf::from)
    }

    /// The directory that systemd provides for state: the first, if the unit names several.
    pub(super) fn state_directory(&self) -> Option<PathBuf> {
        let first = self.environment.get("STATE_DIRECTORY")?.split(':').next();
        first.filter(|path| !path.is_empty()).map(PathBuf::from)
    }

    /// The environment variables that set keys, with their values. An empty one sets nothing.
    fn variables(&self) -> impl Iterator<Item = (&String, &str)> {
        // A password is not trimmed, because a line end can be part of it. The login tries it with and without the line end.
        let trimmed = self
            .environment
            .iter()
            .map(|(name, value)| (name, if name.ends_with("__PASSWORD") { value } else { trim_line(value) }));
        trimmed.filter(|(name, value)| {
            let Some(key) = name.strip_prefix(PREFIX) else { return false };
            !value.is_empty() && key != "CONFIG__FILE" && !is_service_link(key, value)
        })
    }

    /// Returns the name of a variable with its prefix, if the variable is set but empty.
    fn find_empty_variable(&self, name: &str) -> Option<&String> {
        let (name, value) = self.environment.get_key_value(&format!("{PREFIX}{name}"))?;
        trim_line(value).is_empty().then_some(name)
    }

    /// Merges all sources: the environment overrides the file, and the command line overrides both. The keys of each cluster then override
    /// `defaults`.
    pub(super) fn merge(
        &self,
        file: Option<&ConfigFile>,
        report: &mut Report,
    ) -> Result<Value, ConfigErrors> {
        let mut written = config::Config::default();
        if let Some(file) = file {
            written = config::Config::builder().set_default(ROOT, file.parse()?)?.build()?;
        }

        let mut layers = config::Config::builder().add_source(written.clone());
        let given = self.given_keys();
        if let Some(first) = given.keys().find_map(|key| key.strip_prefix(CLUSTER)) {
            // The one cluster from flags and variables replaces the clusters of the file.
            let cluster = Map::from_iter([("name".to_owned(), "default")]);
            let only = config::Config::builder().set_default(format!("{ROOT}.clusters"), vec![cluster])?;
            layers = layers.add_source(only.build()?);
            if !given.contains_key("clusters[0].seeds") {
                let message =
                    "given without a seed: it belongs to the cluster whose seeds are on the command line";
                report.unknown_key("clusters[0]", first, message);
            }
        }

        // Variables for `tls` itself are merged after the others. `false` discards the keys below `tls` that other variables set, and
        // `true` keeps them.
        let (tls, variables): (Vec<_>, Vec<_>) =
            self.variables().partition(|(name, _)| is_tls_key(&key_of(name)));
        let (on, off): (Vec<_>, Vec<_>) =
            tls.into_iter().partition(|(_, value)| read_switch(&(*value).into()) == Some(true));
        layers = layers.add_source(as_environment(variables)).add_source(as_environment(off));
        layers = layers.add_source(as_environment(&self.flags));
        for (name, _) in on {
            layers = layers.set_override(format!("{ROOT}.{}", key_of(name)), Map::<String, Value>::new())?;
        }

        // A wrong value in place of a section, such as `poll: 5s`, is kept so that it is reported. Otherwise a flag or variable for a key
        // of that section would replace it silently.
        for key in given.keys().filter(|key| !key.starts_with("clusters")) {
            for section in std::iter::successors(parent(key), |section| parent(section)) {
                let path = format!("{ROOT}.{section}");
                let value = written.get::<Value>(&path).unwrap_or_default();
                let is_switch = is_tls_key(section) && read_switch(&value).is_some();
                if !is_switch && !matches!(value.kind, ValueKind::Nil | ValueKind::Table(_)) {
                    layers = layers.set_override(path, value)?;
                }
            }
        }

        if !self.seeds.is_empty() {
            let seeds: Vec<&str> = self.seeds.iter().flat_map(|argument| split_seeds(argument)).collect();
            layers = layers.set_override(format!("{ROOT}.{CLUSTER}seeds"), seeds)?;
        }

        let mut merged = layers.build()?.cache.into_table()?;
        let mut root = merged.remove(ROOT).unwrap_or_else(|| Map::<String, Value>::new().into());
        // A variable whose name is no valid path of keys ends up next to `ROOT`, and not below it.
        for key in merged.into_keys() {
            let key = key.strip_prefix(ROOT).and_then(|key| key.strip_prefix('.')).unwrap_or(&key);
            report.unknown_key("", key, "unknown key: wanted names of keys with __ between them");
        }

        if let ValueKind::Table(root) = &mut root.kind {
            let [of_defaults, of_cluster] =
                TLS_VARIABLES.map(|name| self.find_empty_variable(name).is_some());
            merge_defaults(root, EmptyTls { of_defaults, of_cluster })?;
        }
        Ok(root)
    }

    /// The keys that are set outside the file, each with the variable or flag that sets it.
    pub(super) fn given_keys(&self) -> BTreeMap<String, Origin> {
        let variables = self.variables().map(|(name, _)| (key_of(name), Origin::Variable(name.clone())));
        let flags = self.flags.keys().map(|name| (key_of(name), Origin::Flag(name.clone())));
        let has_seeds = !self.seeds.is_empty();
        let seeds = has_seeds.then(|| (format!("{CLUSTER}seeds"), Origin::Flag("seed".to_owned())));
        // An empty variable for `tls` is always listed under `defaults`. As a key of `clusters[0]`, it would replace the clusters of the
        // file.
        let empty = TLS_VARIABLES.into_iter().filter_map(|name| self.find_empty_variable(name));
        let empty = empty.map(|name| ("defaults.tls".to_owned(), Origin::Variable(name.clone())));
        empty.chain(variables).chain(flags).chain(seeds).collect()
    }
}

/// Values of environment variables or flags as a source of the `config` crate. They stay text: a password 0123 must not
/// become 123.
fn as_environment<'a>(values: impl IntoIterator<Item = (&'a String, impl Into<String>)>) -> Environment {
    let by_path = values.into_iter().map(|(name, value)| (format!("{ROOT}.{}", key_of(name)), value.into()));
    Environment::default().source(Some(by_path.collect()))
}

/// Whether a variable was set by Kubernetes, and so is no setting. Kubernetes gives each container variables for every Service of its
/// namespace. A Service named `redis-cluster-exporter-metrics` causes `REDIS_CLUSTER_EXPORTER_METRICS_PORT_19121_TCP_ADDR` and others.
fn is_service_link(key: &str, value: &str) -> bool {
    let words: Vec<&str> = key.split('_').collect();
    let has_link_words = words.windows(2).any(|pair| match pair {
        ["SERVICE", "HOST" | "PORT"] => true,
        ["PORT", number] => number.parse::<u16>().is_ok(),
        _ => false,
    });
    has_link_words || words[0] == "PORT" || (key.ends_with("_PORT") && value.contains("://"))
}

fn is_tls_key(key: &str) -> bool {
    matches!(key, "defaults.tls" | "clusters[0].tls")
}

/// The key that an environment variable or a flag sets.
fn key_of(name: &str) -> String {
    let name = name.strip_prefix(PREFIX).unwrap_or(name).trim_start_matches("--");
    let key = name.to_lowercase().replace("__", ".").replace('-', "_");
    match key.strip_prefix("cluster.") {
        Some(key) => format!("{CLUSTER}{key}"),
        // The flag is named `--web.config.file`, as in other Prometheus exporters, but its key is `web.config_file`.
        None if key == "web.config.file" => "web.config_file".to_owned(),
        None => key,
    }
}
