//! The key `tls` of a cluster: `true`, `false`, a map of settings, or nothing.

use std::fmt;

use config::{Map, Value, ValueKind};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};

use super::Tls;
use super::read::explain_text;
use rce_cluster::model::units;

/// The warning about `tls` without a value.
pub(super) const AMBIGUOUS: &str = "no value, which meant off in 0.2.0 and on in 0.3.0: wanted true or false. TLS is tried, and \
    plain text is used only if the servers speak no TLS and no user or password is configured";

/// What `tls` is set to.
#[derive(Default)]
pub(super) enum TlsKey {
    /// The key is left out, so the seeds decide on TLS.
    #[default]
    Absent,
    /// The key has no value.
    Empty,
    /// `false`
    Off,
    /// `true`, or a map.
    On(Tls),
}

/// Whether the variables `DEFAULTS__TLS` and `CLUSTER__TLS` are set but empty. Such a variable counts as `tls` without a value, unless
/// something else sets the key.
#[derive(Clone, Copy)]
pub(super) struct EmptyTls {
    pub(super) of_defaults: bool,
    pub(super) of_cluster: bool,
}

/// The value as `true` or `false`; `None` if it is neither.
pub(super) fn read_switch(value: &Value) -> Option<bool> {
    units::switch(value.clone()).ok()
}

/// Prepares the key `tls` of a cluster and of the `defaults` for their merge. If `tls` is `false` in the defaults, or the cluster
/// takes the default back with an empty value, the key is removed, and the seeds decide on TLS.
///
/// `has_empty_variable` is set if the cluster's own variable for `tls` exists and is empty.
pub(super) fn prepare_merge(
    cluster: &mut Map<String, Value>,
    defaults: &mut Map<String, Value>,
    has_empty_variable: bool,
) {
    if has_empty_variable && !defaults.contains_key("tls") {
        cluster.entry("tls".to_owned()).or_default();
    }
    if defaults.get("tls").and_then(read_switch) == Some(false) {
        defaults.remove("tls");
    }

    let Some(own) = cluster.get_mut("tls") else { return };
    match read_switch(own) {
        // `true` becomes an empty map, so that the merge keeps the TLS settings of the defaults.
        Some(true) => *own = Map::<String, Value>::new().into(),
        // In a cluster, `tls` without a value cancels the `tls` of the defaults. This case is not ambiguous: all versions read it as no
        // TLS.
        None if own.kind == ValueKind::Nil && defaults.contains_key("tls") => {
            cluster.remove("tls");
            defaults.remove("tls");
        }
        _ => {}
    }
}

impl<'de> Deserialize<'de> for TlsKey {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(TlsKeyVisitor)
    }
}

struct TlsKeyVisitor;

impl<'de> Visitor<'de> for TlsKeyVisitor {
    type Value = TlsKey;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("true, false or a map of keys")
    }
    fn visit_unit<E: Error>(self) -> Result<TlsKey, E> {
        Ok(TlsKey::Empty)
    }
    fn visit_bool<E: Error>(self, is_on: bool) -> Result<TlsKey, E> {
        Ok(if is_on { TlsKey::On(Tls::default()) } else { TlsKey::Off })
    }
    fn visit_str<E: Error>(self, text: &str) -> Result<TlsKey, E> {
        match read_switch(&text.into()) {
            Some(is_on) => self.visit_bool(is_on),
            None => Err(E::custom(explain_text::<Tls>(text, "true, false or a map of keys"))),
        }
    }
    fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<TlsKey, A::Error> {
        Tls::deserialize(MapAccessDeserializer::new(keys)).map(TlsKey::On)
    }
}
