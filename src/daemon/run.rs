//! Runs the exporter: starts the poll loops and the HTTP server, reloads the configuration, shuts down. The submodules
//! `capture`, `check`, `export`, `healthcheck` and `maintenance` are commands.

#![allow(
    clippy::disallowed_methods,
    reason = "part of the shell: records when the configuration was reloaded, and runs the poll loops as tasks"
)]

mod acl_script;
pub mod capture;
pub mod check;
pub mod check_exporter;
pub mod cli_password;
pub mod exit_code;
pub mod export;
pub mod healthcheck;
mod http_client;
pub mod known_names;
pub mod maintenance;
pub mod open_files_limit;
pub mod output;
pub mod pasted_files;
mod poll_loops;
pub mod reference;
mod restart_after_panic;
pub mod slot_moves;
mod web_server;

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use arc_swap::ArcSwap;
use prometheus_client::metrics::counter::Counter;
use rustix::process::Signal;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, watch};

use crate::http::{self, AccessControl, AppState, Clusters, NeedRestart};
use crate::log::LogControl;
use crate::systemd::SystemdNotifier;
use poll_loops::PollLoops;
use rce_cluster::model::log_message;
use rce_config::{self as config, Config, ConfigErrors, Sources};
use rce_polling::exporter_metrics::ExporterMetrics;
use rce_polling::system_clock::now;
use web_server::WebServer;

/// The parts of the running exporter that a reload changes.
struct RunningExporter {
    exporter_metrics: Arc<ExporterMetrics>,
    clusters: Clusters,
    poll_loops: PollLoops,
    web_server: WebServer,
    log: LogControl,
}

/// Polls the configured clusters and serves the results until SIGTERM or SIGINT.
///
/// Each SIGHUP, and each `POST /-/reload`, reads the configuration again from `sources`; an invalid one is rejected and the current
/// one stays in use. `dropped_log_lines` is exported as a metric.
///
/// # Errors
/// The web configuration is invalid, or the exporter cannot listen on an address.
pub async fn run(
    config: &Config,
    sources: &Sources,
    log: LogControl,
    dropped_log_lines: Counter,
) -> anyhow::Result<()> {
    // The signal handlers are set before the first log line. From that line on, a signal must cause an orderly shutdown.
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hangups = signal(SignalKind::hangup())?;
    // By default, SIGXFSZ kills a process that exceeds its limit for the size of files. With a handler, only the save fails.
    let _file_too_large = signal(SignalKind::from_raw(Signal::XFSZ.as_raw()))?;

    let access = config.web.config_file.as_deref().map(AccessControl::open).transpose()?;
    let listeners = listen(config)?;
    log_warnings(config);

    let names = config.clusters.iter().map(|cluster| Arc::clone(&cluster.name));
    let exporter_metrics =
        Arc::new(ExporterMetrics::new(names, now()).with_dropped_log_lines(dropped_log_lines));
    let mut poll_loops = PollLoops::new(Arc::clone(&exporter_metrics));
    let clusters: Clusters = Arc::new(ArcSwap::from_pointee(poll_loops.apply(config).await));

    let (reload_sender, mut reload_requests) = mpsc::channel(4);
    let reload_sender = config.web.enable_lifecycle.then_some(reload_sender);
    let app = AppState::new(Arc::clone(&clusters), Arc::clone(&exporter_metrics), reload_sender)
        .with_access_control(access);
    let web_server = WebServer::start(Arc::new(app), &config.web, listeners);
    let mut running = RunningExporter { exporter_metrics, clusters, poll_loops, web_server, log };

    let systemd = SystemdNotifier::default();
    let clusters = Arc::clone(&running.clusters);
    let reload = async {
        loop {
            let reply = tokio::select! {
                Some(reply) = reload_requests.recv() => Some(reply),
                _ = hangups.recv() => None,
            };
            systemd.notify_reloading();
            let result = running.reload(load_in_background(sources.clone()).await).await;
            systemd.show_reload_error(result.as_ref().err().map(String::as_str));
            systemd.notify_reloaded();
            if let Some(reply) = reply {
                // The sender of the request may no longer be waiting for the result.
                drop(reply.send(result));
            }
        }
    };

    let shutdown = async {
        let signal = tokio::select! {
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
            never = reload => never,
        };
        tracing::info!(event = log_message::STOPPING, signal, "stopping");
    };
    systemd.notify_until(clusters, shutdown).await;

    // Open requests are still answered, with the last results.
    tokio::join!(running.poll_loops.stop(), running.web_server.stop());
    tracing::info!(event = log_message::STOPPED, "stopped");
    Ok(())
}

/// Reads the configuration on another thread, so that a large file or a slow disk delays neither polls nor scrapes.
async fn load_in_background(sources: Sources) -> Result<Config, ConfigErrors> {
    let loaded =
        tokio::task::spawn_blocking(move || config::load(&sources).inspect(Config::read_pipes)).await;
    loaded.unwrap_or_else(|_| Err(ConfigErrors(vec!["reading the configuration panicked".to_owned()])))
}

fn log_warnings(config: &Config) {
    for warning in &config.warnings {
        tracing::warn!(event = log_message::CONFIG_WARNING, "{warning}");
    }
}

fn listen(config: &Config) -> anyhow::Result<Vec<TcpListener>> {
    let listeners: Vec<_> = config.web.listen.iter().map(|it| http::listen(*it)).collect::<Result<_, _>>()?;
    let clusters = config.clusters.len();
    let shard = config.shard.if_shared().map(|shard| shard.to_string());
    for listener in &listeners {
        let address = listener.local_addr()?;
        let version = env!("CARGO_PKG_VERSION");
        tracing::info!(event = log_message::LISTENING, %address, clusters, shard, version, "listening");
    }
    Ok(listeners)
}

impl RunningExporter {
    /// Applies a configuration that was read again, unless it is invalid. Returns the changed settings that need a restart,
    /// or the text of the errors.
    async fn reload(&mut self, loaded: Result<Config, ConfigErrors>) -> Result<NeedRestart, String> {
        let config = loaded.map_err(|errors| {
            self.exporter_metrics.reload.record(false, now());
            tracing::error!(event = log_message::CONFIG_REJECTED, %errors, "configuration not reloaded, the previous one stays in use");
            errors.to_string()
        })?;

        self.clusters.store(Arc::new(self.poll_loops.apply(&config).await));
        self.log.apply(&config.log);
        log_warnings(&config);
        let unchanged = self.web_server.apply(&config.web);

        self.exporter_metrics.reload.record(true, now());
        self.exporter_metrics.restart_required.store(!unchanged.is_empty(), Relaxed);
        tracing::info!(
            event = log_message::CONFIG_RELOADED,
            clusters = config.clusters.len(),
            "configuration reloaded"
        );
        if !unchanged.is_empty() {
            tracing::warn!(
                event = log_message::CONFIG_RESTART_REQUIRED,
                settings = unchanged.join(", "),
                "changed settings need a restart"
            );
        }
        Ok(unchanged)
    }
}

/// Completes when the flag is set to `true`, or its sender is dropped.
async fn wait_until_set(mut flag: watch::Receiver<bool>) {
    drop(flag.wait_for(|is_set| *is_set).await);
}
