//! Checks the line of one node in a `nodes.conf`. Servers accept any text as a time, an epoch, a port in the address or a link state.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::faults::{Fault, Servers};
use super::words::read_number;
use rce_cluster::model::slots::SLOT_COUNT;

pub(super) const ID_LENGTH: usize = 40;

const MAX_PORT_DIGITS: usize = 5;

/// The flags that all servers know.
const FLAGS: [&str; 9] =
    ["myself", "master", "slave", "fail?", "fail", "handshake", "noaddr", "nofailover", "noflags"];

/// The flags that only Valkey reads. No server writes them.
const FLAGS_OF_VALKEY: [&str; 2] = ["primary", "replica"];

/// The characters that no server allows in a field behind the address. Redis also forbids the colon.
const FORBIDDEN_IN_FIELDS: &str = "!#$%&()*+;<>?@[]^{|}~=";

/// The values of a row that are compared with other rows.
pub(super) struct Row {
    /// How often the row has the flag `myself`.
    pub(super) own_flags: usize,
    pub(super) primary: Option<String>,
    pub(super) shard_id: Option<String>,
}

/// Adds the faults of a line with these words. Returns `None` if it has too few for a node.
pub(super) fn read_row(words: &[String], faults: &mut Vec<Fault>) -> Option<Row> {
    let [id, address, flags, primary, _ping, _pong, _epoch, _link, slots @ ..] = words else {
        faults.push(Fault::TooFewColumns(words.len()));
        return None;
    };

    if !is_id(id) {
        faults.push(Fault::NodeId);
    }
    let shard_id = read_address(address, faults);
    faults.extend(flags.split(',').find_map(check_flag));

    let primary = if primary.starts_with('-') { None } else { Some(primary.clone()) };
    if primary.as_ref().is_some_and(|id| !is_id(id)) {
        faults.push(Fault::PrimaryId);
    }
    faults.extend(slots.iter().find_map(|word| check_slots(word)));

    let count_flag = |wanted: &str| flags.split(',').filter(|flag| flag.eq_ignore_ascii_case(wanted)).count();
    let own_flags = count_flag("myself");
    let has_role = if count_flag("slave") > 0 { primary.is_some() } else { count_flag("master") > 0 };
    if own_flags > 0 && !has_role {
        faults.push(Fault::OwnRole);
    }
    Some(Row { own_flags, primary, shard_id })
}

fn is_id(text: &str) -> bool {
    text.len() == ID_LENGTH && text.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_lowercase())
}

/// Adds the faults of a column such as `10.0.0.1:6379@16379,hostname,tls-port=0`, and returns its shard id.
fn read_address(column: &str, faults: &mut Vec<Fault>) -> Option<String> {
    let mut parts = column.split(',');
    if !parts.next().is_some_and(|endpoint| endpoint.contains(':')) {
        faults.push(Fault::AddressWithoutPort);
    }

    let mut shard_id = None;
    let fields_after_hostname = parts.skip(1);
    for field in fields_after_hostname {
        faults.extend(check_field(field));
        shard_id = field.strip_prefix("shard-id=").or(shard_id);
    }
    shard_id.map(str::to_owned)
}

fn check_field(field: &str) -> Option<Fault> {
    let Some((key, value)) = field.split_once('=') else { return Some(Fault::InvalidField) };

    let (is_valid, unknown_to) = match key {
        "shard-id" => (is_id(value), None),
        "tcp-port" | "tls-port" => (is_port(value), None),
        "nodename" => (true, value.contains(':').then_some(Servers::REDIS_SINCE_7_2)),
        "client-ipv4" => {
            (value.is_empty() || value.parse::<Ipv4Addr>().is_ok(), Some(Servers::REDIS_SINCE_7_2))
        }
        "client-ipv6" => {
            (value.is_empty() || value.parse::<Ipv6Addr>().is_ok(), Some(Servers::REDIS_SINCE_7_2))
        }
        "client-tcp-port" | "client-tls-port" => (is_port(value), Some(Servers::SINCE_7_2_BUT_VALKEY_9)),
        "availability-zone" => (true, Some(Servers::SINCE_7_2_BUT_VALKEY_9)),
        _ => return Some(Fault::UnknownField),
    };

    if !is_valid || value.contains(|c| FORBIDDEN_IN_FIELDS.contains(c)) {
        return Some(Fault::InvalidField);
    }
    if value.contains(|c: char| c == '\\' || c.is_ascii_control()) {
        return Some(Fault::CharacterInField);
    }
    unknown_to.map(Fault::FieldOfValkey)
}

fn is_port(text: &str) -> bool {
    (1..=MAX_PORT_DIGITS).contains(&text.len()) && u16::try_from(read_number(text)).is_ok()
}

fn check_flag(flag: &str) -> Option<Fault> {
    let is_among = |known: &[&str]| known.iter().any(|known| flag.eq_ignore_ascii_case(known));
    if is_among(&FLAGS) {
        return None;
    }
    Some(Fault::UnknownFlag(if is_among(&FLAGS_OF_VALKEY) { Servers::REDIS } else { Servers::ALL }))
}

/// Checks a slot, a range of slots, or an open slot such as `[5->-ID]`.
fn check_slots(word: &str) -> Option<Fault> {
    let Some(open) = word.strip_prefix('[') else {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        return (!is_slot(first) || !is_slot(last)).then_some(Fault::SlotNumber);
    };

    let Some((slot, rest)) = open.split_once('-') else { return Some(Fault::OpenSlot(Servers::ALL)) };
    if !is_slot(slot) {
        return Some(Fault::SlotNumber);
    }

    let after_arrow = rest.get(">-".len()..).unwrap_or_default();
    let has_id = after_arrow.split_once(']').is_some_and(|(id, _)| is_id(id));
    (!has_id).then_some(Fault::OpenSlot(Servers::SINCE_7_0))
}

fn is_slot(text: &str) -> bool {
    (0..i32::from(SLOT_COUNT)).contains(&read_number(text))
}
