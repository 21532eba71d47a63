//! Parses CONFIG GET: a flat array of names and values, in any order.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use itertools::Itertools;

use super::cache::KnownSettings;
use crate::model::errors::ParseError;
use crate::model::node_snapshot::Settings;
use crate::model::reply::Reply;

/// Parses the settings, ascending by name. Nodes with equal settings share those in `known`, which are found by a hash of the reply.
pub(super) fn parse_settings(reply: &Reply, known: &mut KnownSettings) -> Result<Arc<Settings>, ParseError> {
    let items = reply.array().ok_or_else(|| ParseError::new("an array", "CONFIG GET"))?;
    // The sum does not depend on the order.
    let hasher = FixedState::with_seed(0);
    let hashes =
        items.chunks(2).map(|pair| hasher.hash_one((pair[0].bytes(), pair.get(1).map(Reply::bytes))));
    let settings = known.entry(hashes.fold(0, u64::wrapping_add)).or_insert_with(|| {
        let pairs =
            reply.pairs().filter_map(|(name, value)| Some((name.to_owned(), value.text()?.to_owned())));
        Arc::new(Settings(pairs.sorted().collect()))
    });
    Ok(Arc::clone(settings))
}
