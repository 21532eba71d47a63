//! The settings that `config_risky` has a rule or a note for. `limits.ignored_risky_settings` takes these names.

use serde::{Deserialize, Deserializer};

use crate::model::units::parsed;

pub const MAXMEMORY: &str = "maxmemory";
pub const BACKLOG_SIZE: &str = "repl-backlog-size";
pub const OUTPUT_BUFFER_LIMIT: &str = "client-output-buffer-limit";
pub const NODE_TIMEOUT: &str = "cluster-node-timeout";
pub const MIN_REPLICAS: &str = "min-replicas-to-write";
pub const VALIDITY_FACTOR: &str = "cluster-replica-validity-factor";

const ALL: [&str; 6] =
    [MAXMEMORY, BACKLOG_SIZE, OUTPUT_BUFFER_LIMIT, NODE_TIMEOUT, MIN_REPLICAS, VALIDITY_FACTOR];

/// One name in `limits.ignored_risky_settings`. It has a type of its own, so that an error names its index in the list.
struct Name(String);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let find = |text: &str| ALL.into_iter().find(|known| known.eq_ignore_ascii_case(text));
        let wanted = format!("no rule of config_risky: wanted one of {}", ALL.join(", "));
        parsed(from, find, &wanted).map(Self)
    }
}

/// Reads the list `limits.ignored_risky_settings`. The case of the names is ignored, as the servers do.
pub(super) fn read_names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    // After an error, the configuration is read again without the wrong item. That item arrives here as `None`, and is skipped.
    Ok(Vec::<Option<Name>>::deserialize(from)?.into_iter().flatten().map(|Name(name)| name).collect())
}
