//! Notifies systemd when the exporter is ready, reloads or stops (`Type=notify`), and sends its watchdog signals
//! (`WatchdogSec=`). Without `NOTIFY_SOCKET` in the environment nothing is sent.
#![allow(
    clippy::disallowed_methods,
    reason = "the watchdog needs a clock, and systemd passes its settings in the environment"
)]

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use sd_notify::NotifyState;
use tokio::time::sleep;

use crate::http::{Clusters, health};
use rce_cluster::model::log_message;

/// Longest time between two checks of the poll loops for the watchdog.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Sends the state of the exporter to systemd.
#[derive(Debug, Default)]
pub struct SystemdNotifier {
    ready: AtomicBool,
    shows_error: AtomicBool,
}

impl SystemdNotifier {
    /// Notifies systemd that a reload of the configuration has started. [`Self::notify_reloaded`] must follow.
    pub fn notify_reloading(&self) {
        if !self.ready.load(Relaxed) {
            return;
        }
        match NotifyState::monotonic_usec_now() {
            Ok(at) => send(&[NotifyState::Reloading, at]),
            Err(error) => {
                tracing::warn!(event = log_message::SYSTEMD_NOT_NOTIFIED, %error, "cannot read the monotonic clock to notify systemd of a reload");
            }
        }
    }

    /// Notifies systemd that the reload has finished, successfully or not.
    pub fn notify_reloaded(&self) {
        if self.ready.load(Relaxed) {
            send(&[NotifyState::Ready]);
        }
    }

    /// Shows in `systemctl status` why the last reload has failed, or removes that line.
    pub(crate) fn show_reload_error(&self, error: Option<&str>) {
        let first = error.and_then(|text| text.lines().next());
        let status = first
            .map(|line| format!("The last reload has failed, the previous configuration is in use: {line}"));
        if self.shows_error.swap(status.is_some(), Relaxed) || status.is_some() {
            send(&[NotifyState::Status(&status.unwrap_or_default())]);
        }
    }

    /// Sends `READY=1` once every cluster was polled, then `WATCHDOG=1` at half the watchdog interval, and `STOPPING=1` when
    /// `shutdown` completes. Call this when the listeners are bound.
    ///
    /// While a poll loop is stalled, no `WATCHDOG=1` is sent, so that systemd restarts the exporter. A poll loop that panics
    /// does not count as stalled: see [`health`].
    pub async fn notify_until(&self, clusters: Clusters, shutdown: impl Future<Output = ()>) {
        tokio::select! {
            () = shutdown => send(&[NotifyState::Stopping]),
            () = self.notify_while_running(&clusters) => {}
        }
    }

    async fn notify_while_running(&self, clusters: &Clusters) {
        while !health::never_polled(&clusters.load()).is_empty() {
            sleep(MAX_CHECK_INTERVAL / 10).await;
        }
        send(&[NotifyState::Ready]);
        self.ready.store(true, Relaxed);

        let Some(watchdog) = sd_notify::watchdog_enabled() else { return std::future::pending().await };
        let mut last_sent = None;
        loop {
            let is_due = last_sent.is_none_or(|at: Instant| at.elapsed() >= watchdog / 2);
            if is_due && health::stalled_loops(&clusters.load(), Instant::now()).is_empty() {
                send(&[NotifyState::Watchdog]);
                last_sent = Some(Instant::now());
            }
            sleep(MAX_CHECK_INTERVAL.min(watchdog / 8)).await;
        }
    }
}

/// Sends a notification. Errors are only logged: the exporter works without systemd too.
fn send(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(event = log_message::SYSTEMD_NOT_NOTIFIED, %error, ?states, "cannot notify systemd");
    }
}
