//! Parses ACL USERS: an array of names.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::cache::Interner;
use crate::model::errors::ParseError;
use crate::model::reply::Reply;

/// Parses the names. Nodes with the same users share those in `known`.
pub(super) fn parse_user_names(
    reply: &Reply,
    known: &mut Interner<BTreeSet<String>>,
) -> Result<Arc<BTreeSet<String>>, ParseError> {
    let names = reply.array().ok_or_else(|| ParseError::new("an array", "ACL USERS"))?;
    let names = names.iter().filter_map(Reply::bytes).map(|name| String::from_utf8_lossy(name).into_owned());
    Ok(known.intern(names.collect()))
}
