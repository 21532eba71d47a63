//! Parses the values in the arguments of `repair`.

use std::path::PathBuf;

use rce_cluster::model::address::Address;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse::{is_slot_range, parse_slot_range};

const WITHOUT_LOGIN: &str =
    "wanted an address without a login: let repair ask for it, or put the password into REDISCLI_AUTH";

/// Parses the name of a node. An address with a password is refused, because later error messages would print it.
pub(super) fn parse_node(text: &str) -> Result<String, String> {
    // In a node table, a host name follows the comma. So a list such as `a:1,b:1` must not be parsed as one address with a host name.
    let is_list = text.split_once(',').is_some_and(|(_, rest)| rest.contains(':') && !rest.contains('='));
    if !is_list && let Some(address) = Address::from_node_table(text) {
        return Ok(address.to_string());
    }

    let is_socket = text.starts_with("unix:///") || text.starts_with('/');
    if text.contains(['@', '?', '=', ' ']) && !is_socket {
        return Err(WITHOUT_LOGIN.to_owned());
    }
    parse_source(text)
}

/// Accepts any text, unless it is an address with a password: `user:password@host`, or a URL with a login or a query.
pub(super) fn parse_source(text: &str) -> Result<String, String> {
    let (is_url, rest) = text.split_once("://").map_or((false, text), |(_, rest)| (true, rest));
    let is_path = rest.starts_with(['/', '.']);
    let login = if is_path { None } else { rest.rsplit_once('@') };
    let has_login =
        login.is_some_and(|(login, host)| is_url || login.contains(':') || host.parse::<Address>().is_ok());
    let has_query =
        text.split(['?', '&', ',']).skip(1).any(|part| part.to_ascii_lowercase().starts_with("pass"));
    if has_login || has_query || (is_url && rest.contains('?')) {
        return Err(WITHOUT_LOGIN.to_owned());
    }
    Ok(text.to_owned())
}

/// Parses a path. An address with a password is refused here too, because a person may swap the arguments.
pub(super) fn parse_path(text: &str) -> Result<PathBuf, String> {
    parse_source(text).map(PathBuf::from)
}

/// Parses `0-5460,7000`.
pub fn parse_slots(text: &str) -> Result<SlotSet, String> {
    let ranges =
        text.split(',').map(|range| if is_slot_range(range) { parse_slot_range(range) } else { None });
    ranges.collect::<Option<_>>().ok_or_else(|| "wanted slots from 0 to 16383, as in 0-5460,7000".to_owned())
}
