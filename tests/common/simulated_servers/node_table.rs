//! CLUSTER NODES, CLUSTER LINKS and the counts of CLUSTER INFO of a simulated cluster. The text is rendered once; each
//! reply is a copy with the `myself` flag and the pong times of the replying node.

use std::io::Write as _;
use std::net::SocketAddr;

use super::{Deviation, Shape};

/// Slots of a cluster.
const SLOTS: usize = 16_384;
/// Number of digits of a time in milliseconds since the Unix epoch.
const DIGITS: usize = 13;
/// The highest age of a pong in milliseconds: half of a node timeout of 15 s.
const OLDEST_PONG: u64 = 7_500;

/// Nodes, roles and slots of a cluster; all its nodes share this.
pub(super) struct Layout {
    pub(super) shape: Shape,
    /// Listen addresses.
    pub(super) addresses: Vec<SocketAddr>,
    /// Node ids.
    pub(super) ids: Vec<String>,
    /// For each node, the two links to it as CLUSTER LINKS of a peer shows them.
    pub(super) links: Vec<Vec<u8>>,
    /// Start of the simulation, microseconds since the Unix epoch.
    pub(super) started: u64,
}

impl Layout {
    pub(super) fn new(shape: Shape, addresses: Vec<SocketAddr>, started: u64) -> Self {
        let ids: Vec<String> = addresses.iter().map(|address| digest(&address.to_string())).collect();
        let links = ids.iter().map(|id| links_to(id, started / 1000)).collect();
        Self { shape, addresses, ids, links, started }
    }

    /// Number of a node's primary, or of the node itself if it is one.
    pub(super) fn shard(&self, node: usize) -> usize {
        node % self.shape.primaries
    }

    pub(super) fn is_primary(&self, node: usize) -> bool {
        node < self.shape.primaries
    }

    /// The replicas of a primary.
    pub(super) fn replicas(&self, primary: usize) -> impl Iterator<Item = usize> {
        let primaries = self.shape.primaries;
        (1..=self.shape.replicas).map(move |copy| copy * primaries + primary)
    }

    /// Number of slots of a shard.
    pub(super) fn slots(&self, primary: usize) -> usize {
        let (first, last) = self.range(primary);
        last + 1 - first
    }

    /// First and last slot of a shard.
    fn range(&self, primary: usize) -> (usize, usize) {
        let bound = |number: usize| number * SLOTS / self.shape.primaries;
        (bound(primary), bound(primary + 1) - 1)
    }
}

/// Derives 40 hexadecimal digits from a name.
pub(super) fn digest(name: &str) -> String {
    // FNV-1a hashes the name, and a step like that of SplitMix64 stretches the hash.
    let mut state = 0xcbf2_9ce4_8422_2325_u64;
    for byte in name.bytes() {
        state = (state ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    }

    let mut word = || {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed ^ (mixed >> 27)
    };
    format!("{:016x}{:016x}{:08x}", word(), word(), word() as u32)
}

fn links_to(id: &str, created: u64) -> Vec<u8> {
    let link = |direction: &str, allocated: u64| {
        format!(
            "*12\r\n$9\r\ndirection\r\n${}\r\n{direction}\r\n$4\r\nnode\r\n$40\r\n{id}\r\n$11\r\ncreate-time\r\n\
             :{created}\r\n$6\r\nevents\r\n$1\r\nr\r\n$21\r\nsend-buffer-allocated\r\n:{allocated}\r\n\
             $16\r\nsend-buffer-used\r\n:0\r\n",
            direction.len()
        )
    };
    (link("to", 4512) + &link("from", 0)).into_bytes()
}

/// One line of a node table.
struct Row {
    node: usize,
    primary: Option<usize>,
    slots: Option<(usize, usize)>,
    epoch: usize,
    suspected: bool,
}

/// The counts of CLUSTER INFO, computed from a node table.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    pub(super) known: usize,
    pub(super) size: usize,
    pub(super) assigned: usize,
    pub(super) suspected: usize,
}

/// A rendered node table, without the parts that depend on the replying node.
pub(super) struct Table {
    text: Vec<u8>,
    lines: Vec<Line>,
    pub(super) counts: Counts,
}

/// Position of one line in the text, and of the parts of it that depend on the replying node.
struct Line {
    node: usize,
    begins: usize,
    /// Where `myself,` is inserted.
    flags: usize,
    pong: usize,
}

impl Table {
    /// The node table of `viewer` with this deviation.
    pub(super) fn of(layout: &Layout, viewer: usize, act: Deviation) -> Self {
        let mut rows: Vec<Row> = (0..layout.shape.nodes()).map(|node| row(layout, node)).collect();
        match act {
            Deviation::None | Deviation::Silent | Deviation::Delayed(_) => {}
            Deviation::Suspects(node) | Deviation::SuspectsSlowly(node, _) => rows[node].suspected = true,
            Deviation::Forgets(node) => rows.retain(|row| row.node != node),
            Deviation::Outdated(node) => rows[node].epoch -= 1,
            Deviation::Promoted => promote(&mut rows, viewer, layout.shard(viewer)),
        }

        let mut table =
            Self { text: Vec::new(), lines: Vec::with_capacity(rows.len()), counts: count(&rows) };
        for row in &rows {
            table.push(layout, row);
        }
        table
    }

    fn push(&mut self, layout: &Layout, row: &Row) {
        let text = &mut self.text;
        let begins = text.len();
        let address = layout.addresses[row.node];
        let bus = address.port().saturating_add(10_000);
        write!(text, "{} {address}@{bus} ", layout.ids[row.node]).unwrap();

        let flags = text.len();
        text.extend(if row.primary.is_some() { &b"slave"[..] } else { b"master" });
        text.extend(if row.suspected { &b",fail? "[..] } else { b" " });
        text.extend(row.primary.map_or("-", |primary| &layout.ids[primary]).as_bytes());
        text.extend(b" 0 ");

        let pong = text.len();
        write!(text, "{:0DIGITS$} {} connected", 0, row.epoch).unwrap();
        match row.slots {
            Some((first, last)) if first == last => writeln!(text, " {first}").unwrap(),
            Some((first, last)) => writeln!(text, " {first}-{last}").unwrap(),
            None => text.push(b'\n'),
        }

        self.lines.push(Line { node: row.node, begins, flags, pong });
    }

    /// Writes CLUSTER NODES of `viewer` at `now`, in microseconds. The viewer's own line comes first: the order differs between
    /// real nodes too.
    pub(super) fn write(&self, viewer: usize, now: u64, out: &mut Vec<u8>) {
        const MYSELF: &[u8] = b"myself,";

        let own = self.lines.iter().position(|line| line.node == viewer).unwrap();
        let line = &self.lines[own];
        write!(out, "${}\r\n", self.text.len() + MYSELF.len()).unwrap();

        let begins = out.len();
        out.extend(&self.text[line.begins..line.flags]);
        out.extend(MYSELF);
        out.extend(&self.text[line.flags..]);
        out.extend(&self.text[..line.begins]);

        let millis = now / 1000;
        for other in &self.lines {
            let at = if other.node >= viewer {
                begins + other.pong - line.begins + MYSELF.len()
            } else {
                begins + MYSELF.len() + self.text.len() - line.begins + other.pong
            };
            let age = (viewer as u64 * 7919 + other.node as u64 * 104_729 + millis / 64) % OLDEST_PONG;
            put(&mut out[at..at + DIGITS], millis - age);
        }

        out.extend(b"\r\n");
    }
}

/// Writes a number in decimal digits.
fn put(place: &mut [u8], mut number: u64) {
    for digit in place.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}

fn row(layout: &Layout, node: usize) -> Row {
    let shard = layout.shard(node);
    let is_primary = layout.is_primary(node);
    Row {
        node,
        primary: (!is_primary).then_some(shard),
        slots: is_primary.then(|| layout.range(shard)),
        epoch: shard + 1,
        suspected: false,
    }
}

fn promote(rows: &mut [Row], replica: usize, primary: usize) {
    assert_ne!(replica, primary, "only a replica can be promoted");
    let epoch = rows.iter().map(|row| row.epoch).max().unwrap() + 1;

    for row in rows.iter_mut().filter(|row| row.primary == Some(primary)) {
        row.primary = Some(replica);
        row.epoch = epoch;
    }

    rows[replica].primary = None;
    rows[replica].epoch = epoch;
    rows[replica].slots = rows[primary].slots.take();

    rows[primary].primary = Some(replica);
    rows[primary].epoch = epoch;
}

fn count(rows: &[Row]) -> Counts {
    let mut counts = Counts { known: rows.len(), ..Counts::default() };
    for (row, (first, last)) in rows.iter().filter_map(|row| Some((row, row.slots?))) {
        let slots = last + 1 - first;
        counts.size += 1;
        counts.assigned += slots;
        counts.suspected += if row.suspected { slots } else { 0 };
    }
    counts
}
