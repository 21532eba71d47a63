//! The numbers in the section errorstats of INFO.

use std::borrow::Cow;
use std::sync::Arc;

use crate::model::error_codes::{OTHER, is_server_error_code, to_public_code};
use crate::model::info::{Info, sub_value};

/// The line with which Redis 7.4 and later shows that it has stopped counting errors by code. It does so after 128 codes.
pub(super) const STOPPED: &str = "errorstat_ERRORSTATS_DISABLED";

/// The error replies of a node by their code. Codes of scripts and modules may contain data of users.
#[derive(Clone, Debug, Default)]
pub struct ErrorCounts {
    by_code: Arc<[(Cow<'static, str>, u64)]>,
    /// Whether the server counts all errors by code, so that a code without an entry has not occurred.
    is_complete: bool,
}

impl ErrorCounts {
    /// Parses the lines `errorstat_CODE:count=1`.
    pub fn from_info(info: &Info) -> Self {
        let mut is_complete = info.text("total_error_replies").is_some() && info.text(STOPPED).is_none();
        let mut by_code = Vec::new();
        for (code, counts) in info.with_prefix("errorstat_") {
            let Some(count) = sub_value(counts, "count").and_then(|count| count.parse().ok()) else {
                is_complete &= !is_server_error_code(code);
                continue;
            };
            let public = to_public_code(code);
            by_code.push((if public == OTHER { code.to_owned().into() } else { public.into() }, count));
        }
        Self { by_code: by_code.into(), is_complete }
    }

    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Number of errors with a code; `None` if the server does not count them.
    pub fn get(&self, code: &str) -> Option<u64> {
        self.is_complete.then(|| self.iter().find(|(known, _)| *known == code).map_or(0, |(_, count)| count))
    }

    /// Number of all errors; `None` if the server does not count them.
    pub fn sum(&self) -> Option<u64> {
        self.is_complete.then(|| self.iter().map(|(_, count)| count).fold(0, u64::saturating_add))
    }

    /// Each code that the server lists, with its count.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.by_code.iter().map(|(code, count)| (&**code, *count))
    }
}

/// The error replies that a node had counted when the exporter first saw it. These include errors that earlier runs of the exporter
/// caused, so the metrics subtract them. Prometheus would otherwise see all these errors at once after each restart.
#[derive(Clone, Debug)]
pub struct EarlierErrors {
    pub total: u64,
    pub by_code: ErrorCounts,
}
