//! Names and samples of metrics in the form that the prometheus-client library encodes.

use std::fmt::{Error, Result};
use std::hash::Hasher;

use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Unit;

use rce_trackers::histogram::Histogram;

/// Type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// Can go up and down.
    Gauge,
    /// Only goes up until the server restarts; the name ends in `_total`.
    Counter,
    /// Counts durations in buckets; each series of it only goes up.
    Histogram,
}

/// Value of a sample. Integers have their own variants so that they are written without loss of precision.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum SampleValue {
    /// An unsigned integer.
    Uint(u64),
    /// A signed integer.
    Int(i64),
    /// A floating-point number.
    Float(f64),
}

impl SampleValue {
    /// Adds the value to a hash. The variant is hashed, too, because `Uint(1)` and `Float(1.0)` are written differently.
    #[inline]
    pub(super) fn add_to_hash(self, hash: &mut impl Hasher) {
        let (variant, bits) = match self {
            Self::Uint(n) => (1, n),
            Self::Int(n) => (2, n.cast_unsigned()),
            Self::Float(n) => (3, n.to_bits()),
        };
        hash.write_u128(variant << 64 | u128::from(bits));
    }
}

impl From<bool> for SampleValue {
    fn from(yes: bool) -> Self {
        Self::Uint(u64::from(yes))
    }
}

impl From<usize> for SampleValue {
    fn from(n: usize) -> Self {
        Self::Uint(n as u64)
    }
}

impl From<u32> for SampleValue {
    fn from(n: u32) -> Self {
        Self::Uint(n.into())
    }
}

impl From<u64> for SampleValue {
    fn from(n: u64) -> Self {
        Self::Uint(n)
    }
}

impl From<f64> for SampleValue {
    fn from(n: f64) -> Self {
        Self::Float(n)
    }
}

/// The exported name of a metric, split into the parts that OpenMetrics names separately.
pub struct FamilyName<'a> {
    pub(super) bare: &'a str,
    unit: Option<Unit>,
    pub kind: MetricKind,
}

impl<'a> FamilyName<'a> {
    /// Splits the name of a gauge or a counter.
    pub fn parse(name: &'a str) -> Self {
        let (name, kind) = match name.strip_suffix("_total") {
            Some(name) => (name, MetricKind::Counter),
            None => (name, MetricKind::Gauge),
        };
        match name.rsplit_once('_') {
            Some((bare, "bytes")) => Self { bare, unit: Some(Unit::Bytes), kind },
            Some((bare, "seconds")) => Self { bare, unit: Some(Unit::Seconds), kind },
            _ => Self { bare: name, unit: None, kind },
        }
    }

    /// Sets the kind, because no name shows that its metric is a histogram.
    pub(super) fn with_kind(self, kind: MetricKind) -> Self {
        Self { kind, ..self }
    }

    /// Writes the lines HELP, TYPE and UNIT, and returns the encoder for the samples.
    pub fn encode_descriptor(
        &'a self,
        encoder: &'a mut DescriptorEncoder<'_>,
        help: &'a str,
    ) -> std::result::Result<MetricEncoder<'a>, Error> {
        let kind = match self.kind {
            MetricKind::Gauge => MetricType::Gauge,
            MetricKind::Counter => MetricType::Counter,
            MetricKind::Histogram => MetricType::Histogram,
        };
        encoder.encode_descriptor(self.bare, help, self.unit.as_ref(), kind)
    }
}

pub fn encode_sample(
    family: &mut MetricEncoder<'_>,
    kind: MetricKind,
    labels: &impl EncodeLabelSet,
    value: SampleValue,
) -> Result {
    let mut sample = family.encode_family(labels)?;
    match (kind, value) {
        (MetricKind::Gauge, SampleValue::Uint(n)) => sample.encode_gauge(&n),
        (MetricKind::Gauge, SampleValue::Int(n)) => sample.encode_gauge(&n),
        (MetricKind::Gauge, SampleValue::Float(n)) => sample.encode_gauge(&n),
        (MetricKind::Counter, SampleValue::Uint(n)) => sample.encode_counter::<NoLabelSet, _, f64>(&n, None),
        (MetricKind::Counter, SampleValue::Int(n)) => {
            sample.encode_counter::<NoLabelSet, _, f64>(&n.unsigned_abs(), None)
        }
        (MetricKind::Counter, SampleValue::Float(n)) => sample.encode_counter::<NoLabelSet, _, f64>(&n, None),
        (MetricKind::Histogram, _) => Err(Error),
    }
}

/// One series of a gauge or a counter, or all series of one histogram.
#[derive(Clone, Copy)]
pub(super) enum Sample<'a> {
    Value(SampleValue),
    Histogram(&'a Histogram),
}

impl Sample<'_> {
    #[inline]
    pub(super) fn add_to_hash(self, hash: &mut impl Hasher) {
        match self {
            Self::Value(value) => value.add_to_hash(hash),
            // Buckets only grow, so none can change while these two numbers stay.
            Self::Histogram(histogram) => {
                SampleValue::Uint(histogram.count()).add_to_hash(hash);
                SampleValue::Float(histogram.sum).add_to_hash(hash);
            }
        }
    }

    pub(super) fn encode(
        self,
        family: &mut MetricEncoder<'_>,
        kind: MetricKind,
        labels: &impl EncodeLabelSet,
    ) -> Result {
        match self {
            Self::Value(value) => encode_sample(family, kind, labels, value),
            Self::Histogram(histogram) => {
                let buckets = Vec::from_iter(histogram.list_buckets());
                let mut series = family.encode_family(labels)?;
                series.encode_histogram::<NoLabelSet>(histogram.sum, histogram.count(), &buckets, None)
            }
        }
    }
}
