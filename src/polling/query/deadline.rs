//! The deadline of one query, from connecting to the last reply.

use std::time::{Duration, Instant};

use tokio::time::timeout_at;

use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};

/// A step of a query at which its time can run out.
#[derive(Clone, Copy, Debug)]
pub(super) enum QueryStep {
    PasswordCommand,
    Resolve,
    Connect,
    Handshake,
    FirstReply,
    FurtherReplies,
}

/// When a query must have ended, and its timeout.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    at: Instant,
    /// The time that the whole query may take.
    pub(super) timeout: Duration,
}

impl Deadline {
    /// The deadline of a query that began at `started`.
    pub(super) fn after(started: Instant, timeout: Duration) -> Self {
        Self { at: started + timeout, timeout }
    }

    pub(super) fn remaining(self) -> Duration {
        self.at.saturating_duration_since(Instant::now())
    }

    /// Returns the result of `work`, or the timeout error of this `step`.
    pub(super) async fn run<T>(
        self,
        step: QueryStep,
        work: impl Future<Output = T>,
    ) -> Result<T, ClassifiedError> {
        timeout_at(self.at.into(), work).await.map_err(|_| self.missed(step))
    }

    pub(super) fn missed(self, step: QueryStep) -> ClassifiedError {
        let (during, cause) = match step {
            QueryStep::PasswordCommand => ("waiting for password_command", ErrorCause::Other),
            QueryStep::Resolve => ("resolving the host name", ErrorCause::Other),
            QueryStep::Connect => ("connecting", ErrorCause::ConnectTimeout),
            QueryStep::Handshake => ("performing the TLS handshake", ErrorCause::HandshakeTimeout),
            QueryStep::FirstReply => ("waiting for replies", ErrorCause::ReplyTimeout),
            QueryStep::FurtherReplies => ("reading replies", ErrorCause::Other),
        };
        QueryError::Timeout { during, after_ms: self.timeout.as_millis() as u64 }.with_cause(cause)
    }
}
