//! Text formats of the exposition: OpenMetrics and the Prometheus text format.

use std::fmt::{Result, Write};

use prometheus_client::encoding::{prometheus_text, text};
use prometheus_client::registry::Registry;

/// Text format of the exposition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpositionFormat {
    /// OpenMetrics 1.0.
    OpenMetrics,
    /// The Prometheus text format 0.0.4.
    PrometheusText,
}

impl ExpositionFormat {
    /// Returns the `Content-Type`. It must be exact: Prometheus 3 rejects a scrape with an unknown one.
    pub fn content_type(self) -> &'static str {
        match self {
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Self::PrometheusText => prometheus_text::CONTENT_TYPE,
        }
    }

    /// Returns the metrics of a registry as text.
    pub fn encode_to_string(self, registry: &Registry) -> String {
        let mut text = String::new();
        // Writing to a string does not fail.
        self.encode(&mut text, registry).unwrap_or_default();
        text
    }

    /// Writes the metrics of a registry.
    ///
    /// # Errors
    /// The writer fails.
    pub fn encode(self, writer: &mut impl Write, registry: &Registry) -> Result {
        match self {
            Self::OpenMetrics => text::encode(writer, registry),
            Self::PrometheusText => prometheus_text::encode(writer, registry),
        }
    }

    /// Writes the metrics of a registry without the end of the exposition, so that others can follow.
    pub(super) fn encode_without_end(self, writer: &mut impl Write, registry: &Registry) -> Result {
        match self {
            Self::OpenMetrics => text::encode_registry(writer, registry),
            Self::PrometheusText => prometheus_text::encode(writer, registry),
        }
    }
}
