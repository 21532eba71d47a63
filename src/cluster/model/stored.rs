//! Custom serialisation for the state file, for values whose default serde form would be too large or would not be valid JSON.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value as Json;

use super::cluster_nodes::NodeId;
use super::slots::SlotSet;
use super::time::MonotonicTime;

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Self::parse(String::deserialize(from)?.as_bytes()).ok_or_else(|| Error::custom("expected a node id"))
    }
}

impl Serialize for SlotSet {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.ranges().serialize(to)
    }
}

impl<'de> Deserialize<'de> for SlotSet {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Vec::<(u16, u16)>::deserialize(from)?.into_iter().collect())
    }
}

/// A stored time. It is a JSON object of its own, so that [`shift_times`] finds it.
#[derive(Serialize, Deserialize)]
struct StoredTime {
    micros: u64,
}

impl Serialize for MonotonicTime {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        StoredTime { micros: self.0 }.serialize(to)
    }
}

impl<'de> Deserialize<'de> for MonotonicTime {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self(StoredTime::deserialize(from)?.micros))
    }
}

/// Adds `micros` to all monotonic times in a stored value. That is needed when a state file is read, because each process has its own
/// monotonic clock.
pub fn shift_times(value: &mut Json, micros: i64) {
    if let Some(time) = value.get("micros").and_then(Json::as_u64) {
        value["micros"] = time.saturating_add_signed(micros).into();
        return;
    }
    match value {
        Json::Array(items) => {
            for item in items {
                shift_times(item, micros);
            }
        }
        Json::Object(fields) => {
            for field in fields.values_mut() {
                shift_times(field, micros);
            }
        }
        _ => {}
    }
}

/// Stores a map whose keys are no texts as a list of pairs.
pub mod pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<K: Serialize, V: Serialize, S: Serializer>(
        map: &BTreeMap<K, V>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        to.collect_seq(map)
    }

    pub fn deserialize<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>, D: Deserializer<'de>>(
        from: D,
    ) -> Result<BTreeMap<K, V>, D::Error> {
        Ok(Vec::<(K, V)>::deserialize(from)?.into_iter().collect())
    }
}

/// Stores samples as their bytes in Base64: they are most of a state file, and JSON has no NaN.
pub mod samples {
    use std::collections::VecDeque;

    use base64::prelude::{BASE64_STANDARD, Engine};
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(samples: &VecDeque<f32>, to: S) -> Result<S::Ok, S::Error> {
        let bytes = Vec::from_iter(samples.iter().flat_map(|sample| sample.to_le_bytes()));
        to.serialize_str(&BASE64_STANDARD.encode(bytes))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<VecDeque<f32>, D::Error> {
        let bytes = BASE64_STANDARD.decode(String::deserialize(from)?).map_err(Error::custom)?;
        Ok(bytes.as_chunks().0.iter().copied().map(f32::from_le_bytes).collect())
    }
}
