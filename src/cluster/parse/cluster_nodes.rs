//! Parses CLUSTER NODES: one line per node,
//! `<id> <ip>:<port>@<bus port>[,<hostname>] <flags> <primary|-> <ping> <pong> <epoch> <link> [slots…] [[open slots]…]`.
//!
//! Each of N nodes sends N lines, and in a healthy cluster all of them report the same topology. So the topology
//! columns are hashed first, independent of the order of lines and of the reporting node, and rows are built only for a
//! table that is not in the cache. Ping and pong times and link states change every second and are not topology.

#[cfg(test)]
mod tests;

use std::hash::Hasher;
use std::sync::Arc;

use super::cache::NodeTables;
use super::scalars::parse_slot_range;
use crate::model::address::Address;
use crate::model::cluster_nodes::{
    ClusterNodes, DoubtfulLink, FailureFlag, NodeId, NodeRow, NodeTable, OpenSlot, Role, SlotDirection,
};
use crate::model::errors::ParseError;
use crate::model::info::parse_digits;
use crate::model::reply::Reply;
use crate::model::slots::SlotSet;
use crate::model::time::{MonotonicTime, WallTime};
use crate::model::word_search::{WORD, find_in_word};

/// When a server has written its node table, by its own clock.
#[derive(Clone, Copy)]
pub(super) struct ReplyTime {
    pub(super) earliest: WallTime,
    /// Seconds by which the table may have been written later than `earliest`.
    pub(super) spread: f64,
}

impl ReplyTime {
    fn is_before(self, time: WallTime) -> bool {
        time > self.earliest && time.seconds_since(self.earliest) > self.spread + DoubtfulLink::TOLERANCE
    }
}

/// The columns of one line, not parsed yet.
struct NodeLine<'a> {
    id: &'a [u8],
    address: &'a [u8],
    /// The flags, without `myself`.
    flags: &'a [u8],
    myself: bool,
    primary: &'a [u8],
    /// The columns from the id to the primary, as they are in the line, including the flag `myself`.
    head: &'a [u8],
    epoch: &'a [u8],
    connected: bool,
    ping: &'a [u8],
    pong: &'a [u8],
    /// Owned slots, then open slots in brackets.
    slots: &'a [u8],
}

impl<'a> NodeLine<'a> {
    fn split(line: &'a [u8]) -> Option<Self> {
        let ends = find_spaces(line);
        let column = |number| find_column(line, &ends, number);

        let id = column(0)?;
        let address = column(1)?;
        let flags = column(2)?;
        let primary = column(3).unwrap_or_default();
        let ping = column(4)?;
        let pong = column(5)?;
        let epoch = column(6)?;
        let link = column(7)?;

        let head = &line[..ends[3]];
        let (myself, flags) = match flags.strip_prefix(MYSELF) {
            Some(others) => (true, others.strip_prefix(b",").unwrap_or(others)),
            None => (false, flags),
        };
        let connected = link == b"connected";
        let slots = line.get(ends[7] + 1..).unwrap_or_default();
        Some(Self { id, address, flags, myself, primary, head, epoch, connected, ping, pong, slots })
    }

    /// Position of the open slots in `slots`. They are at the end, and few lines have any.
    fn open_slots_start(&self) -> usize {
        let start = if self.slots.ends_with(b"]") { memchr::memchr(b'[', self.slots) } else { None };
        start.unwrap_or(self.slots.len())
    }

    /// Owned slots, without the open slots, which a node reports only about itself.
    fn owned_slots(&self) -> &'a [u8] {
        self.slots[..self.open_slots_start()].trim_ascii_end()
    }

    fn open_slots(&self) -> &'a [u8] {
        &self.slots[self.open_slots_start()..]
    }

    fn is_flagged(&self) -> bool {
        let has_only_role = matches!(self.flags, b"master" | b"slave");
        !has_only_role && (self.has_flag(b"fail") || self.has_flag(b"fail?"))
    }

    fn has_flag(&self, name: &[u8]) -> bool {
        self.flags.split(|byte| *byte == b',').any(|flag| flag == name)
    }

    /// Time of the last pong, by the server's clock.
    fn last_pong(&self) -> WallTime {
        WallTime(parse_digits(self.pong).unwrap_or(0).saturating_mul(1000))
    }

    /// Returns the bus link of this line if it is doubtful: a ping is overdue although the peer is connected and not flagged, or the
    /// last pong is in the future. `written` is the server's time of the reply.
    fn find_doubtful_link(&self, written: ReplyTime) -> Option<DoubtfulLink> {
        let ping = WallTime(parse_digits(self.ping)?.saturating_mul(1000));
        let last_pong = self.last_pong();
        let is_overdue = ping.0 > 0 && written.earliest.seconds_since(ping) > DoubtfulLink::TOLERANCE;
        let is_pong_in_future = written.is_before(last_pong);
        let is_silence_hidden = is_overdue && self.connected && !self.is_flagged();
        if !is_silence_hidden && !is_pong_in_future {
            return None;
        }

        // A pong would have cleared the ping time. So a ping in the future, which was sent before the clock was set back, is
        // unanswered, too.
        let unanswered_ping = (is_overdue || written.is_before(ping)).then_some(ping);
        Some(DoubtfulLink { peer: NodeId::parse(self.id)?, unanswered_ping, last_pong, is_pong_in_future })
    }

    /// Hash of the topology columns. The hashes of all lines are added up, so that their order does not matter.
    fn hash(&self) -> u64 {
        let mut hash = fixed_hasher();
        if self.myself {
            // The flag `myself` is left out, so that the hash equals that of the same row in the tables of other nodes.
            hash.write(&[self.id, self.address, self.flags, self.primary].join(&b' '));
        } else {
            hash.write(self.head);
        }
        for column in [self.epoch, self.owned_slots()] {
            hash.write_u8(b' ');
            hash.write(column);
        }
        hash.finish()
    }
}

const MYSELF: &[u8] = b"myself";

/// The column with this number, unless it is empty. `ends` are the positions of the spaces.
fn find_column<'a>(line: &'a [u8], ends: &[usize; 8], number: usize) -> Option<&'a [u8]> {
    let start = number.checked_sub(1).map_or(0, |previous| ends[previous] + 1);
    line.get(start..ends[number]).filter(|text| !text.is_empty())
}

/// Positions of the first eight spaces; the end of the line for missing ones. Compares eight bytes at a time, because N
/// nodes send N lines each.
fn find_spaces(line: &[u8]) -> [usize; 8] {
    let mut ends = [line.len(); 8];
    let mut next_end = ends.iter_mut();
    let (words, rest) = line.as_chunks::<WORD>();
    for (index, word) in words.iter().enumerate() {
        for space in find_in_word(*word, b' ') {
            let Some(position) = next_end.next() else { return ends };
            *position = index * WORD + space;
        }
    }

    let rest = rest.iter().enumerate().filter(|(_, byte)| **byte == b' ');
    for (position, (index, _)) in next_end.zip(rest) {
        *position = words.len() * WORD + index;
    }
    ends
}

/// A hasher with the same results on every machine and in every run.
fn fixed_hasher() -> impl Hasher {
    use std::hash::BuildHasher;
    foldhash::quality::FixedState::with_seed(0).build_hasher()
}

/// Parses a reply of which the time on the server is not known.
fn parse_cluster_nodes(
    reply: &Reply,
    queried_at: MonotonicTime,
    tables: &mut NodeTables,
) -> Result<ClusterNodes, ParseError> {
    parse_with_links(reply, queried_at, None, tables).map(|(nodes, _)| nodes)
}

/// Parses the reply, and lists its doubtful links. The node table is taken from `tables` if it is known.
pub(super) fn parse_with_links(
    reply: &Reply,
    queried_at: MonotonicTime,
    written: Option<ReplyTime>,
    tables: &mut NodeTables,
) -> Result<(ClusterNodes, Vec<DoubtfulLink>), ParseError> {
    let text = reply.bytes().ok_or_else(|| ParseError::new("a bulk reply", "CLUSTER NODES"))?;
    let mut fingerprint = 0u64;
    let mut own = None;
    let mut disconnected_peers = Vec::new();
    let mut last_pongs = Vec::new();
    let mut receives_pongs = None;
    let mut links = Vec::new();

    for (number, line) in split_lines(text) {
        let line = split_columns(number, line)?;
        fingerprint = fingerprint.wrapping_add(line.hash());
        if line.myself {
            own = Some((parse_id(number, line.id)?, parse_open_slots(line.open_slots())));
        } else if !line.connected {
            disconnected_peers.push(parse_id(number, line.id)?);
        }

        let has_pong = line.pong.iter().any(|digit| *digit != b'0');
        if !line.myself && (line.connected || has_pong) {
            receives_pongs = Some(receives_pongs == Some(true) || has_pong);
        }
        if line.is_flagged() || !line.connected {
            last_pongs.push((parse_id(number, line.id)?, line.last_pong()));
        }
        links.extend(written.and_then(|written| line.find_doubtful_link(written)));
    }

    let (myself, open_slots) =
        own.ok_or_else(|| ParseError::new("a line flagged myself", "CLUSTER NODES"))?;
    let table = match tables.get(&fingerprint) {
        Some(table) => table,
        None => {
            let table = Arc::new(parse_table(text, fingerprint, tables.any_value().map(Arc::as_ref))?);
            tables.insert(fingerprint, table)
        }
    };

    disconnected_peers.sort_unstable();
    last_pongs.sort_unstable();
    disconnected_peers.shrink_to_fit();
    last_pongs.shrink_to_fit();
    links.sort_unstable_by_key(|link| link.peer);

    let nodes = ClusterNodes {
        queried_at,
        myself,
        table,
        open_slots,
        disconnected_peers,
        last_pongs,
        receives_pongs,
    };
    Ok((nodes, links))
}

/// Parses a reply that is not part of a poll.
pub fn parse_single_table(reply: &Reply) -> Option<ClusterNodes> {
    parse_cluster_nodes(reply, MonotonicTime::default(), &mut NodeTables::default()).ok()
}

pub fn parse_node_row(line: &str) -> Option<NodeRow> {
    parse_row(0, &NodeLine::split(line.as_bytes())?).ok()
}

/// Counts the lines of a reply, without parsing them.
pub(super) fn count_rows(text: &[u8]) -> usize {
    memchr::memchr_iter(b'\n', text.trim_ascii_end()).count() + 1
}

fn split_lines(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut start = 0;
    let lines = memchr::memchr_iter(b'\n', text).chain([text.len()]).map(move |end| {
        let line = &text[std::mem::replace(&mut start, end + 1)..end];
        line.strip_suffix(b"\r").unwrap_or(line)
    });
    // A Dragonfly replica does not know the id of its primary, so the primary's line begins with a space. That line is skipped.
    lines.enumerate().filter(|(_, line)| !line.is_empty() && !line.starts_with(b" "))
}

fn split_columns(number: usize, line: &[u8]) -> Result<NodeLine<'_>, ParseError> {
    NodeLine::split(line).ok_or_else(|| error_in_line("eight columns", number, line))
}

fn error_in_line(what: &'static str, number: usize, bytes: &[u8]) -> ParseError {
    ParseError::new(what, format!("line {}: {}", number + 1, String::from_utf8_lossy(bytes)))
}

fn parse_id(number: usize, text: &[u8]) -> Result<NodeId, ParseError> {
    NodeId::parse(text).ok_or_else(|| error_in_line("a node id of 40 hexadecimal digits", number, text))
}

fn parse_table(text: &[u8], fingerprint: u64, other: Option<&NodeTable>) -> Result<NodeTable, ParseError> {
    let mut rows = Vec::with_capacity(other.map_or(0, |other| other.rows.len()));
    for (number, line) in split_lines(text) {
        let row = parse_row(number, &split_columns(number, line)?)?;
        rows.push(match other.and_then(|other| other.row(row.id)) {
            Some(known_row) => share_memory(row, known_row),
            None => row,
        });
    }
    rows.sort_by_cached_key(|row: &NodeRow| row.id);
    rows.dedup_by_key(|row| row.id);

    let mut hash = fixed_hasher();
    for row in rows.iter().filter(|row| !row.slots.is_empty()) {
        hash.write(row.id.bytes());
        for (word, first) in row.slots.list_words() {
            hash.write_u16(first);
            hash.write_u64(word);
        }
    }
    Ok(NodeTable { slot_map_hash: hash.finish(), rows, fingerprint })
}

/// Makes a row share memory with the row of the same node in another table. During a failover every node reports a
/// different table for a while, and the slots of each primary take two kilobytes.
fn share_memory(mut row: NodeRow, other: &NodeRow) -> NodeRow {
    if row.slots == other.slots {
        row.slots = other.slots.clone();
    }
    if row.address == other.address {
        row.address.clone_from(&other.address);
    }
    if row.hostname == other.hostname {
        row.hostname.clone_from(&other.hostname);
    }
    row
}

fn parse_row(number: usize, line: &NodeLine<'_>) -> Result<NodeRow, ParseError> {
    let (address, bus_port, hostname) = parse_address(line.address)
        .ok_or_else(|| error_in_line("an address host:port@busport[,hostname]", number, line.address))?;
    Ok(NodeRow {
        id: parse_id(number, line.id)?,
        address: if line.has_flag(b"noaddr") { None } else { address },
        bus_port,
        hostname,
        role: match (line.has_flag(b"master"), line.has_flag(b"slave") || line.has_flag(b"replica")) {
            (true, _) => Some(Role::Primary),
            (false, true) => Some(Role::Replica),
            (false, false) => None,
        },
        failure_flag: match (line.has_flag(b"fail"), line.has_flag(b"fail?")) {
            (true, _) => FailureFlag::Fail,
            (false, true) => FailureFlag::Pfail,
            (false, false) => FailureFlag::NotFlagged,
        },
        handshake: line.has_flag(b"handshake"),
        nofailover: line.has_flag(b"nofailover"),
        primary: if matches!(line.primary, b"-" | b"") {
            None
        } else {
            Some(parse_id(number, line.primary)?)
        },
        config_epoch: parse_digits(line.epoch)
            .ok_or_else(|| error_in_line("a config epoch", number, line.epoch))?,
        slots: parse_slots(line.owned_slots())
            .ok_or_else(|| error_in_line("slots as n or n-m", number, line.owned_slots()))?,
    })
}

type AddressColumn = (Option<Address>, u16, Option<Arc<str>>);

/// Parses `ip:port@bus[,hostname[,…]]`. The port is after the last colon, because IPv6 addresses have no brackets.
fn parse_address(text: &[u8]) -> Option<AddressColumn> {
    let text = std::str::from_utf8(text).ok()?;
    let mut parts = text.split(',');
    let endpoint = parts.next()?;
    let hostname = parts.next().filter(|name| !name.is_empty() && !name.contains('=')).map(Arc::from);
    let (endpoint, bus_port) = endpoint.split_once('@').unwrap_or((endpoint, "0"));
    let (host, port) = endpoint.rsplit_once(':')?;
    let port = port.parse().ok()?;
    let has_address = port != 0 || !host.is_empty();
    Some((has_address.then(|| Address::new(host, port)), bus_port.parse().ok()?, hostname))
}

fn parse_slots(text: &[u8]) -> Option<SlotSet> {
    let text = std::str::from_utf8(text).ok()?;
    text.split_ascii_whitespace().map(parse_slot_range).collect()
}

/// Parses `[slot->-id]` and `[slot-<-id]`. Anything else is ignored: it comes from a newer server.
fn parse_open_slots(text: &[u8]) -> Vec<OpenSlot> {
    let text = std::str::from_utf8(text).unwrap_or_default();
    let mut open: Vec<_> = text.split_ascii_whitespace().filter_map(parse_open_slot).collect();
    open.sort_unstable();
    open
}

fn parse_open_slot(word: &str) -> Option<OpenSlot> {
    let word = word.strip_prefix('[')?.strip_suffix(']')?;
    let (slot, direction, peer) = match word.split_once("->-") {
        Some((slot, peer)) => (slot, SlotDirection::Migrating, peer),
        None => word.split_once("-<-").map(|(slot, peer)| (slot, SlotDirection::Importing, peer))?,
    };
    Some(OpenSlot { slot: slot.parse().ok()?, direction, peer: NodeId::parse(peer.as_bytes())? })
}
