//! `_meta.json` of a node in a capture: its address, the times of all commands, and the error of the query.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{ErrorCause, QueryError, released_texts};
use rce_cluster::model::time::MonotonicTime;

/// Content of `_meta.json`. Unknown keys are ignored.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Meta {
    /// `host:port`, with or without brackets around IPv6 addresses, or `unix://path`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) addr: Option<String>,
    /// Times of each command, by the name of its file without extension.
    pub(super) commands: BTreeMap<String, CommandTimes>,
    /// When the connection was made. Used as the time of the query if no command was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) connect_at_ms: Option<f64>,
    /// When the pipeline was sent. If this is missing, the time of the first command is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) asked_at_ms: Option<f64>,
    /// Time until the last reply. If missing, the time until the end of the last command is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) took_us: Option<u64>,
    /// Time until the first byte. If missing, the duration of PING is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) response_us: Option<u64>,
    /// Why the query failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) client_error: Option<ClientError>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct CommandTimes {
    /// When the command was sent, in milliseconds since the Unix epoch.
    pub(super) at_ms: f64,
    /// Time until the reply, in microseconds.
    pub(super) us: u64,
    /// Size of the reply, bytes.
    pub(super) bytes: usize,
}

/// Why the query failed: as written by this exporter (`kind`), or by another recorder (`error`).
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct ClientError {
    /// The value of [`QueryError::kind`].
    #[serde(skip_serializing_if = "String::is_empty")]
    kind: String,
    /// Name of an [`ErrorCause`]. Captures up to version 0.3.0 lack it.
    #[serde(skip_serializing_if = "Option::is_none")]
    cause: Option<serde_json::Value>,
    /// Name of an error class, such as `TimeoutError`.
    #[serde(skip_serializing_if = "String::is_empty")]
    error: String,
    /// `connect`, or the command that was sent.
    #[serde(rename = "where", skip_serializing_if = "String::is_empty")]
    place: String,
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    after_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    limit_bytes: Option<u64>,
}

impl ClientError {
    /// The recorded cause of the error; `None` if there is none, or if a later version of the exporter wrote one that is unknown here.
    pub(super) fn cause(&self) -> Option<ErrorCause> {
        ErrorCause::deserialize(self.cause.as_ref()?).ok()
    }

    /// Converts the recorded error to the exporter's own error.
    pub(super) fn to_query_error(&self, duration: Duration) -> QueryError {
        let text = self.text.clone();
        let timeout = QueryError::Timeout {
            during: if self.place == "connect" { "connecting" } else { "reading the replies" },
            after_ms: self.after_ms.unwrap_or(duration.as_millis() as u64),
        };
        match self.kind.as_str() {
            "resolve" => QueryError::Resolve { host: self.host.clone().unwrap_or_default(), text },
            "connect" => QueryError::Connect(text),
            "tls" => QueryError::Tls(text),
            "auth" => QueryError::Auth(text),
            "denied" => QueryError::Denied(text),
            "timeout" => timeout,
            "loading" => QueryError::Loading(text),
            "busy" => QueryError::Busy(text),
            "rejected" => QueryError::Rejected(text),
            "unsupported" => QueryError::Unsupported(text),
            "too_large" => QueryError::TooLarge { limit_bytes: self.limit_bytes.unwrap_or(0) },
            "protocol" => QueryError::Protocol(text),
            _ if self.error.contains("Timeout") => timeout,
            _ if self.error.contains("SSL") => QueryError::Tls(text),
            _ => QueryError::Connect(text),
        }
    }

    /// Replaces texts of the resolver or the server, which can contain names of machines.
    pub(super) fn without_texts(self) -> Self {
        Self { text: "not shown".to_owned(), host: Some("not shown".to_owned()), ..self }
    }

    /// Creates the record of a failed query, with its cause if that is known.
    pub(super) fn from_query_error(error: &QueryError, cause: Option<ErrorCause>) -> Self {
        let name = cause.map(|cause| serde_json::json!(cause));
        let mut out = Self { kind: error.kind().to_owned(), cause: name, ..Self::default() };

        match error {
            QueryError::Resolve { host, text } => {
                out.host = Some(host.clone());
                out.text.clone_from(text);
            }
            QueryError::Timeout { after_ms, .. } => {
                let cause = released_texts::find_cause(error, cause);
                out.place = if cause == ErrorCause::ConnectTimeout { "connect" } else { "" }.to_owned();
                out.after_ms = Some(*after_ms);
            }
            QueryError::TooLarge { limit_bytes } => out.limit_bytes = Some(*limit_bytes),
            // This error arises when a reply is parsed, so a capture has that reply in its place.
            QueryError::TooManyNodes { .. } => {}
            QueryError::Connect(text)
            | QueryError::Tls(text)
            | QueryError::Auth(text)
            | QueryError::Denied(text)
            | QueryError::Loading(text)
            | QueryError::Busy(text)
            | QueryError::Rejected(text)
            | QueryError::Unsupported(text)
            | QueryError::Protocol(text) => out.text.clone_from(text),
        }
        out
    }
}

/// Converts milliseconds since the Unix epoch to a time of the exporter.
pub(super) fn time_from_millis(ms: f64) -> MonotonicTime {
    MonotonicTime((ms * 1000.0).round() as u64)
}

/// Parses `addr`. Other recorders write IPv6 addresses without brackets, so the port is after the last colon. A text
/// that is not an address becomes a host with port 0, which is shown but never connected to.
pub(super) fn parse_target(addr: &str) -> Target {
    if let Some(path) = addr.strip_prefix("unix://") {
        return Target::Unix(path.into());
    }
    let (host, port) = addr.rsplit_once(':').unwrap_or((addr, "0"));
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    match port.parse() {
        Ok(port) => Target::Tcp(Address::new(host, port)),
        Err(_) => Target::Tcp(Address::new(addr, 0)),
    }
}
