//! Starts a build of the exporter.

use std::fs;
use std::process::Command;
use std::time::Duration;

use super::daemon::Daemon;

/// Poll settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Time between two polls.
    pub(crate) interval: Duration,
    /// Time limit of a query.
    pub(crate) timeout: Duration,
    /// Time between two slow polls.
    pub(crate) slow_interval: Duration,
    /// Time between two counts of the keys in all slots of a primary.
    pub(crate) sweep_interval: Duration,
}

/// A `sweep_interval` that no benchmark reaches. A second count of the keys would fall into some short measurements, and not into others.
pub(crate) const COUNT_KEYS_ONCE: Duration = Duration::from_secs(3600);

impl Pace {
    /// The defaults of the exporter.
    pub(crate) const DEFAULT: Self = Self {
        interval: Duration::from_secs(5),
        timeout: Duration::from_secs(2),
        slow_interval: Duration::from_secs(30),
        sweep_interval: Duration::from_secs(300),
    };

    /// The defaults for a measurement that is shorter than the time between two counts of the keys.
    pub(crate) const WITHOUT_REPEATED_COUNTS: Self =
        Self { sweep_interval: COUNT_KEYS_ONCE, ..Self::DEFAULT };
}

/// The path of the measured program: that in `RCE_PROGRAM`, else the one that Cargo has built.
pub(crate) fn program() -> String {
    std::env::var("RCE_PROGRAM").unwrap_or_else(|_| env!("CARGO_BIN_EXE_redis-cluster-exporter").to_owned())
}

/// Starts the measured program with clusters given as name and seed, and waits until every one has been polled.
pub(crate) fn start(clusters: &[(String, String)], pace: Pace) -> Daemon {
    start_command(Command::new(program()), clusters, pace)
}

/// The same with further lines of YAML for the last cluster.
pub(crate) fn start_with_settings(clusters: &[(String, String)], pace: Pace, settings: &str) -> Daemon {
    start_with_config(Command::new(program()), &(config(clusters, pace) + settings))
}

/// The same with keys that the last cluster watches.
pub(crate) fn start_with_keys(clusters: &[(String, String)], pace: Pace, keys: &[String]) -> Daemon {
    start_with_settings(clusters, pace, &format!("    watched_keys: {keys:?}\n"))
}

/// The same with the metrics of single commands for the last cluster.
pub(crate) fn start_with_command_metrics(clusters: &[(String, String)], pace: Pace) -> Daemon {
    start_with_settings(clusters, pace, "    command_stats: true\n    latency_stats: true\n")
}

/// The same as [`start`] with another command, to which the flags of the exporter are added.
pub(crate) fn start_command(command: Command, clusters: &[(String, String)], pace: Pace) -> Daemon {
    start_with_config(command, &config(clusters, pace))
}

fn start_with_config(mut command: Command, config: &str) -> Daemon {
    let command = |dir: &tempfile::TempDir, address: &str| {
        let file = dir.path().join("config.yaml");
        fs::write(&file, config).expect("a file");
        command.env_clear().arg("--config.file").arg(file).args(["--web.listen-address", address]);
        command
    };
    Daemon::start(command, "/-/ready", Duration::from_secs(300))
}

fn config(clusters: &[(String, String)], pace: Pace) -> String {
    let millis = |duration: Duration| format!("{}ms", duration.as_millis());
    let mut text = format!(
        "poll:\n  interval: {}\n  timeout: {}\n  slow_interval: {}\n  sweep_interval: {}\nclusters:\n",
        millis(pace.interval),
        millis(pace.timeout),
        millis(pace.slow_interval),
        millis(pace.sweep_interval)
    );
    for (name, seed) in clusters {
        text += &format!("  - name: {name}\n    seeds: [\"{seed}\"]\n");
    }
    text
}
