//! Merges the section `defaults` of the configuration into each cluster.

use config::{ConfigError, Map, Value, ValueKind};

use super::seed::{Seed, resolve_lone_words};
use super::tls_key::{EmptyTls, prepare_merge};

/// An artificial top-level key, below which all values are merged. At the top level, the `config` crate would split a key such as
/// `poll.interval` at its dot. Below another key, it leaves the key as it is.
pub(super) const ROOT: &str = "file";

/// Merges each of the `clusters` over the `defaults`.
pub(super) fn merge_defaults(root: &mut Map<String, Value>, empty_tls: EmptyTls) -> Result<(), ConfigError> {
    let mut defaults = root.remove("defaults").unwrap_or_default();
    if defaults.kind == ValueKind::Nil {
        defaults = Map::<String, Value>::new().into();
    }
    if empty_tls.of_defaults
        && let ValueKind::Table(defaults) = &mut defaults.kind
    {
        defaults.entry("tls".to_owned()).or_default();
    }

    if let Some(Value { kind: ValueKind::Array(clusters), .. }) = root.get_mut("clusters") {
        for cluster in clusters {
            add_defaults(cluster, &defaults, empty_tls)?;
        }
    }
    root.insert("defaults".to_owned(), defaults);
    Ok(())
}

/// Merges a cluster over the defaults, key by key. A key without a value cancels the default. If the cluster has its own user name or
/// password, as a key, as a file or in a seed, that replaces every form of it in the defaults.
fn add_defaults(cluster: &mut Value, defaults: &Value, empty_tls: EmptyTls) -> Result<(), ConfigError> {
    let (ValueKind::Table(own), ValueKind::Table(defaults)) = (&mut cluster.kind, &defaults.kind) else {
        return Ok(());
    };

    let mut defaults = defaults.clone();
    defaults.retain(|key, _| key != "name" && key != "seeds");
    prepare_merge(own, &mut defaults, empty_tls.of_cluster);

    let in_seeds = find_logins_in_seeds(own, &defaults);
    for what in ["username", "password"] {
        if in_seeds.contains(&what) || own.keys().any(|key| key.starts_with(what)) {
            defaults.retain(|key, _| !key.starts_with(what));
        }
    }

    let layers = config::Config::builder().set_default(ROOT, defaults)?.set_override(ROOT, own.clone())?;
    *cluster = layers.build()?.cache.into_table()?.remove(ROOT).unwrap_or_default();
    Ok(())
}

/// Returns which of the keys `username` and `password` a cluster does not inherit from the defaults, because its seeds have a login. A seed
/// such as `redis://word@host` replaces only one of the two.
fn find_logins_in_seeds(own: &Map<String, Value>, defaults: &Map<String, Value>) -> &'static [&'static str] {
    let mut seeds = own.get("seeds").map(parse_seeds_with_login).unwrap_or_default();
    if seeds.is_empty() {
        return &[];
    }
    if !seeds.iter().all(|seed| seed.has_lone_word) {
        return &["username", "password"];
    }
    let deciding = if own.keys().any(|key| key.starts_with("password")) { own } else { defaults };
    let has_password =
        deciding.iter().any(|(key, value)| key.starts_with("password") && value.kind != ValueKind::Nil);
    resolve_lone_words(&mut seeds, has_password);
    if seeds[0].password.is_some() { &["password"] } else { &["username"] }
}

/// The valid seeds that have a login, in a list or in one text with commas. The empty login of `redis://:@host` counts.
fn parse_seeds_with_login(seeds: &Value) -> Vec<Seed> {
    let texts: Vec<String> = match &seeds.kind {
        ValueKind::Array(items) => items.iter().map(Value::to_string).collect(),
        _ => seeds.to_string().split(',').map(str::to_owned).collect(),
    };
    texts
        .iter()
        .filter(|text| text.contains("://") && text.contains('@'))
        .filter_map(|text| text.parse().ok())
        .collect()
}
