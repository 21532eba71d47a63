//! Recognises a lockout that began before the exporter started, so that no usual rate of requests is known. In a *lockout*, the server
//! refuses the logins of applications, and their requests stop.
//!
//! The counters of a server since its start stand in for that rate. For example, a server has run for an hour, has refused 600
//! logins, and refuses 5 per second now. So the refusals began about two minutes ago, and its successful requests belong to the
//! 58 minutes before. The counters do not show whether the requests ended at the same time, so this is never more than a P2.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::attribution::measure_requests;
use super::baseline::MIN_USUAL_REQUESTS;
use super::facts::{COLLAPSED, RequestFall, RequestRates, divide};
use super::reading::RequestReading;
use rce_cluster::model::time::MonotonicTime;

/// The fewest refused logins before the exporter's start that can be a lockout. Fewer may have been typed by hand.
const MIN_REFUSED_LOGINS: f64 = 5.0;
/// The longest time, in seconds, for which the refusals may have gone on before the exporter started. Older refusals are assumed to come
/// from a forgotten client.
const MAX_AGE_SECONDS: f64 = 6.0 * 3600.0;
/// If the refusals have gone on for more than this share of the server's uptime, they are not a lockout. They are then assumed to have
/// happened while other clients were served.
const MAX_UPTIME_SHARE: f64 = 0.75;
/// A lockout is over after this many seconds without a sign of it. The time is long, because clients wait between their attempts.
const MAX_QUIET_SECONDS: f64 = 120.0;

/// What a server that had refused logins has counted up to its first reply to the exporter.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct EarlyLockout {
    successful: f64,
    refused_logins: f64,
    uptime_seconds: f64,
    /// The successful requests per second before the refusals, from the first measurement that showed a lockout.
    rate_before: Option<f64>,
    /// The first reply, or the last measurement that showed a lockout.
    seen_at: MonotonicTime,
}

impl EarlyLockout {
    /// Reads the counters in the first reply of a server; `None` if the server has hardly refused a login.
    pub(super) fn from_first_reading(
        reading: &RequestReading,
        uptime: u64,
        now: MonotonicTime,
    ) -> Option<Self> {
        let totals = measure_requests(&reading.measure_lifetime(), &BTreeMap::new());
        let refused_logins = totals.refused_logins();
        if refused_logins < MIN_REFUSED_LOGINS {
            return None;
        }

        let uptime_seconds = uptime as f64;
        Some(Self {
            successful: totals.successful,
            refused_logins,
            uptime_seconds,
            rate_before: None,
            seen_at: now,
        })
    }

    /// Whether applications are served, or the refusals have ended.
    pub(super) fn is_over(&self, rates: &RequestRates, now: MonotonicTime) -> bool {
        let before = self.rate_before.unwrap_or(divide(self.successful, self.uptime_seconds));
        rates.successful > COLLAPSED * before || now.seconds_since(self.seen_at) > MAX_QUIET_SECONDS
    }

    /// Adds a measurement with frequent refused logins. Returns the fall of the requests if they have collapsed.
    pub(super) fn add_refusals(&mut self, rates: &RequestRates, now: MonotonicTime) -> Option<RequestFall> {
        let before = self.rate_before.or_else(|| self.estimate_rate_before(rates.refused_logins()))?;
        if before < MIN_USUAL_REQUESTS || rates.successful > COLLAPSED * before {
            return None;
        }

        self.rate_before = Some(before);
        self.seen_at = now;
        Some(RequestFall { before, now: rates.successful })
    }

    /// The mean rate of successful requests before the refusals; `None` if the refusals are too old.
    fn estimate_rate_before(&self, refused_per_second: f64) -> Option<f64> {
        let age = self.refused_logins / refused_per_second;
        if age > MAX_AGE_SECONDS || age > MAX_UPTIME_SHARE * self.uptime_seconds {
            return None;
        }
        Some(self.successful / (self.uptime_seconds - age))
    }
}
