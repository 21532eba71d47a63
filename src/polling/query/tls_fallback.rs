//! Decides whether a cluster whose `tls` has no value is queried in plain text.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::protocol_detection::PLAIN_PORT;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::log_message;
use rce_config::{Cluster, Credentials};

/// Whether new connections to the nodes of one cluster use plain text. The result of one server applies to all, until a server shows the
/// opposite, because detecting the protocol takes half of the timeout.
#[derive(Debug, Default)]
pub(super) struct TlsFallback {
    is_plain: AtomicBool,
}

impl TlsFallback {
    pub(super) fn is_plain(&self) -> bool {
        self.is_plain.load(Relaxed)
    }

    /// Switches to plain text, after a server has replied without TLS.
    ///
    /// # Errors
    /// The cluster has credentials, which anybody on the way could read.
    pub(super) fn switch_to_plain(&self, cluster: &Cluster) -> Result<(), ClassifiedError> {
        if cluster.credentials != Credentials::default() {
            let text = format!(
                "{PLAIN_PORT} The key tls has no value, so the password was not sent: set `tls: false` to send it in clear"
            );
            return Err(QueryError::Tls(text).with_cause(ErrorCause::PlainPort));
        }

        if !self.is_plain.swap(true, Relaxed) {
            let cluster = &*cluster.name;
            tracing::warn!(
                event = log_message::TLS_FALLBACK,
                cluster,
                "the servers speak no TLS, so plain text is used: set tls: false"
            );
        }
        Ok(())
    }

    /// Switches back, after a server has shown that it speaks TLS.
    pub(super) fn switch_to_tls(&self) {
        self.is_plain.store(false, Relaxed);
    }
}
