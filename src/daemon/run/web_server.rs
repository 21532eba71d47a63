//! Starts and stops the HTTP server. A reload replaces it if its settings have changed; listening sockets whose address is
//! still configured stay open.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::wait_until_set;
use crate::http::{self, AppState, ListenError, NeedRestart};
use rce_cluster::model::log_message;
use rce_config::Web;

/// A listening socket and its configured address, which may have port 0.
type BoundListener = (SocketAddr, Arc<TcpListener>);

pub(super) struct WebServer {
    app: Arc<AppState>,
    settings: Web,
    listeners: Vec<BoundListener>,
    /// Stops the current server when set to `true`, or dropped.
    stop: watch::Sender<bool>,
    /// The current server, and earlier ones that still have open requests.
    tasks: JoinSet<()>,
}

impl WebServer {
    /// Serves `app` on `listeners`, which are in the order of the addresses in `settings`.
    pub(super) fn start(app: Arc<AppState>, settings: &Web, listeners: Vec<TcpListener>) -> Self {
        let listeners = settings.listen.iter().copied().zip(listeners.into_iter().map(Arc::new)).collect();
        let stop = watch::Sender::new(false);
        let tasks = JoinSet::new();
        let mut this = Self { app, settings: settings.clone(), listeners, stop, tasks };
        this.serve();
        this
    }

    /// Applies new settings, and returns the names of the changed settings that need a restart. The path of the web configuration is one of
    /// them, so that a half-written configuration cannot turn off access control.
    pub(super) fn apply(&mut self, settings: &Web) -> NeedRestart {
        let mut next = settings.clone();
        let mut unchanged = Vec::new();
        if next.config_file != self.settings.config_file {
            next.config_file.clone_from(&self.settings.config_file);
            unchanged.push("web.config_file");
        }
        if next.enable_lifecycle != self.settings.enable_lifecycle {
            next.enable_lifecycle = self.settings.enable_lifecycle;
            unchanged.push("web.enable_lifecycle");
        }

        match next.listen.iter().map(|address| self.listen(*address)).collect() {
            Ok(listeners) => self.listeners = listeners,
            Err(error) => {
                // The message mentions a restart, because the new address may overlap with one on which this exporter still listens.
                tracing::error!(event = log_message::LISTEN_FAILED, %error, "cannot listen on the new addresses: the previous ones stay in use until a restart");
                next.listen.clone_from(&self.settings.listen);
                unchanged.push("web.listen_address");
            }
        }

        if next != self.settings {
            self.settings = next;
            self.serve();
        }
        unchanged
    }

    /// Accepts no more connections, and returns when all open requests were answered or have timed out.
    pub(super) async fn stop(mut self) {
        self.stop.send_replace(true);
        while let Some(result) = self.tasks.join_next().await {
            if let Err(error) = result {
                tracing::error!(event = log_message::HTTP_SERVER_PANICKED, %error, "the HTTP server panicked");
            }
        }
    }

    /// Starts a server with the current settings, and stops the previous one.
    fn serve(&mut self) {
        while self.tasks.try_join_next().is_some() {}
        let (stop, stopped) = watch::channel(false);
        let listeners = self.listeners.iter().map(|(_, listener)| Arc::clone(listener)).collect();
        self.tasks.spawn(http::serve(
            listeners,
            Arc::clone(&self.app),
            (&self.settings).into(),
            wait_until_set(stopped),
        ));
        self.stop = stop;
    }

    /// The listening socket for this address: the existing one, or a new one.
    fn listen(&self, address: SocketAddr) -> Result<BoundListener, ListenError> {
        if let Some(listening) = self.listeners.iter().find(|(known, _)| *known == address) {
            return Ok(listening.clone());
        }
        let listener = http::listen(address)?;
        tracing::info!(event = log_message::LISTENING, %address, "listening");
        Ok((address, Arc::new(listener)))
    }
}
