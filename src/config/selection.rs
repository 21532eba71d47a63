//! Selects one cluster of the configuration file by `--cluster.name`, for the commands that a person runs.

use super::errors::Report;
use super::{Config, ConfigErrors, PREFIX, Poll, Sources, load, read_values};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::units::quote_value;

/// As [`load`]. But if `--cluster.name` is all that is given about a cluster, it selects that cluster of the file, whichever
/// exporter watches it.
///
/// # Errors
/// Those of [`load`], or the file has no such cluster.
pub fn load_selected(sources: &Sources) -> Result<Config, ConfigErrors> {
    let mut whole_file = sources.clone().without_sharding();
    let Some(name) = whole_file.flags.remove("--cluster.name") else {
        return load(sources);
    };
    if whole_file.find_file_of_clusters().is_none() {
        return load(sources);
    }

    // The `poll` durations in the file may be valid only together with a flag of the running exporter, such as `--poll.interval`. This
    // command does not have that flag, so after an error it tries the default durations.
    let mut config =
        load(&whole_file).or_else(|errors| load(&whole_file.with_default_times()).map_err(|_| errors))?;

    let names = join_first(config.clusters.iter().map(|cluster| &cluster.name), 10);
    config.clusters.retain(|cluster| *cluster.name == *name);
    if config.clusters.is_empty() {
        let message = format!("--cluster.name: the file has no cluster {}, only {names}", quote_value(&name));
        return Err(ConfigErrors(vec![message]));
    }
    Ok(config)
}

impl Sources {
    /// Whether the merged sources have the key `clusters`. A file may have only `defaults`.
    pub fn has_clusters(&self) -> bool {
        let mut sources = self.clone();
        sources.flags.remove("--cluster.name");
        let values = read_values(&sources, &mut Report::default()).ok();
        values
            .and_then(|(_, values)| values.into_table().ok())
            .is_some_and(|root| root.contains_key("clusters"))
    }

    fn with_default_times(mut self) -> Self {
        let Poll { interval, timeout, slow_interval, sweep_interval, .. } = Poll::default();
        let times = [
            ("INTERVAL", interval),
            ("TIMEOUT", timeout),
            ("SLOW_INTERVAL", slow_interval),
            ("SWEEP_INTERVAL", sweep_interval),
        ];
        for (key, time) in times {
            self.environment.insert(format!("{PREFIX}POLL__{key}"), format!("{}ms", time.as_millis()));
        }
        self
    }

    /// The same sources for an exporter that watches all configured clusters.
    pub fn without_sharding(mut self) -> Self {
        self.flags.extend(
            [("--shard.index", "0"), ("--shard.count", "1")].map(|(flag, value)| (flag.into(), value.into())),
        );
        self
    }
}
