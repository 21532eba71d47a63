//! Parses the values in the arguments of `repair`.

use crate::model::address::Address;
use crate::model::slots::SlotSet;
use crate::parse::{is_slot_range, parse_slot_range};

/// Accepts the name of a node, but no URL with a password.
pub(super) fn parse_node(text: &str) -> Result<String, String> {
    if let Some(address) = Address::from_node_table(text) {
        return Ok(address.to_string());
    }
    if text.contains('@') && !text.starts_with("unix://") && !text.starts_with('/') {
        return Err("wanted an address without a login: put the password into REDISCLI_AUTH".to_owned());
    }
    Ok(text.to_owned())
}

/// Parses `0-5460,7000`.
pub(super) fn parse_slots(text: &str) -> Result<SlotSet, String> {
    let ranges = text.split(',').map(|range| parse_slot_range(range).filter(|_| is_slot_range(range)));
    ranges.collect::<Option<_>>().ok_or_else(|| "wanted slots from 0 to 16383, as in 0-5460,7000".to_owned())
}
