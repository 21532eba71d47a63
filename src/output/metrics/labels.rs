//! Encodes the labels of a sample, and limits the length of their values.

use std::borrow::Cow;
use std::fmt::{Result, Write};
use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::FixedState;
use prometheus_client::encoding::{EncodeLabel, EncodeLabelSet, LabelSetEncoder};

/// The labels that all series of a cluster or of a node have, as they appear in the exposition. They are formatted once for each
/// scrape.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct CommonLabels {
    text: String,
    hash: u64,
}

impl CommonLabels {
    fn new(text: String) -> Self {
        Self { hash: foldhash::quality::FixedState::default().hash_one(&text), text }
    }

    pub(super) fn from_cluster(cluster: &str) -> Self {
        Self::new(["redis_cluster=\"", &escape(cluster), "\""].concat())
    }

    pub(super) fn with_node(&self, node: &str) -> Self {
        Self::new([&self.text, ",redis_node=\"", &escape(node), "\""].concat())
    }
}

fn escape(value: &str) -> Cow<'_, str> {
    if !value.contains(['\\', '"', '\n']) {
        return value.into();
    }
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").into()
}

pub(super) struct SampleLabels<'a> {
    pub(super) common: &'a CommonLabels,
    /// The labels that only this metric has.
    pub(super) extra: &'a [(&'a str, &'a str)],
}

impl SampleLabels<'_> {
    #[inline]
    pub(super) fn add_to_hash(&self, hash: &mut impl Hasher) {
        hash.write_u64(self.common.hash);
        for (name, value) in self.extra {
            hash.write(name.as_bytes());
            hash.write(value.as_bytes());
            hash.write_usize(value.len());
        }
    }
}

impl EncodeLabelSet for SampleLabels<'_> {
    fn encode(&self, encoder: &mut LabelSetEncoder<'_>) -> Result {
        // The common labels are already formatted, so they are written as if they were the name of one label. That works because the
        // library writes a label name unchanged in both text formats.
        encoder.encode_label().encode_label_key()?.write_str(&self.common.text)?;
        self.extra.iter().try_for_each(|(name, value)| {
            (*name, limit_label_value(name, value)).encode(encoder.encode_label())
        })
    }
}

/// Returns a hash of the label values as exported, by which duplicate series are recognised.
pub(super) fn hash_label_values(labels: &[(&str, &str)]) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    for (_, value) in labels {
        truncate_label_value(value).hash(&mut hasher);
    }
    hasher.finish()
}

/// Maximum length of a label value in bytes: that of a host name.
const MAX_LABEL_VALUE_BYTES: usize = 255;

/// Truncates a label value, except for the text of an alert, which has a limit of its own.
fn limit_label_value<'a>(name: &str, value: &'a str) -> &'a str {
    if matches!(name, "text" | "more_steps" | "finding" | "first_step") {
        value
    } else {
        truncate_label_value(value)
    }
}

/// Truncates a label value to [`MAX_LABEL_VALUE_BYTES`], at the end of a character.
fn truncate_label_value(value: &str) -> &str {
    if value.len() <= MAX_LABEL_VALUE_BYTES {
        return value;
    }
    (0..=MAX_LABEL_VALUE_BYTES).rev().find_map(|end| value.get(..end)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use prometheus_client::metrics::family::Family;
    use prometheus_client::metrics::gauge::Gauge;
    use prometheus_client::registry::Registry;

    use super::*;
    use crate::metrics::ExpositionFormat;

    impl EncodeLabelSet for CommonLabels {
        fn encode(&self, encoder: &mut LabelSetEncoder<'_>) -> Result {
            SampleLabels { common: self, extra: &[("type", "x")] }.encode(encoder)
        }
    }

    fn encode<L: EncodeLabelSet + Clone + Hash + Eq + std::fmt::Debug + Send + Sync + 'static>(
        labels: L,
    ) -> [String; 2] {
        let family = Family::<L, Gauge>::default();
        let mut registry = Registry::default();
        family.get_or_create(&labels).set(1);
        registry.register("name", "help", family);

        [ExpositionFormat::OpenMetrics, ExpositionFormat::PrometheusText]
            .map(|format| format.encode_to_string(&registry))
    }

    #[test]
    fn common_labels_are_written_as_the_library_writes_them() {
        for text in ["", "shop", "a\\b\"c\nd\\n", "\"},x=\"ü"] {
            let common = CommonLabels::from_cluster(text).with_node(text);

            let written = encode(common);

            assert_eq!(written, encode([("redis_cluster", text), ("redis_node", text), ("type", "x")]));
            assert!(written.iter().all(|page| page.contains("redis_cluster=")), "{written:?}");
        }
    }

    #[test]
    fn truncates_long_label_values_between_characters() {
        assert_eq!(truncate_label_value(&"é".repeat(200)), "é".repeat(127));
        assert_eq!(truncate_label_value("short"), "short");
    }
}
