//! The table of the shards in the reports of `check`. A value that is not known is empty, and a column without any value is left out.
//! A table that is too wide gets shorter cells first, and then loses the columns that are no signals.

use std::collections::BTreeMap;

use itertools::Itertools;
use textwrap::core::display_width;

use super::lines::join_with_and;
use super::node_names::{NodeNames, find_sides};
use super::style::{BOLD, TextOptions, style_of};
use crate::status::facts::cluster_facts::{ClusterFacts, ShardFacts};
use crate::status::facts::node_facts::{NodeFacts, format_quantile};
use crate::status::facts::signal_words::{
    format_key_count, format_limit, format_memory, format_signal, format_signal_value,
};
use crate::status::facts::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::{MemoryUse, Signal, Signals};
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_response_time, format_seconds, format_short_percent};
use rce_cluster::model::sorting::Order;
use rce_trackers::load::STEP_SECONDS;

/// The columns, from left to right.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Heading {
    Primary,
    Slots,
    Keys,
    Memory,
    FullIn,
    Hits,
    Wait,
    Fragmentation,
    Replicas,
    Lag,
    Gossip,
}

/// The order in which columns get room in a narrow table. The first line of the report has the slot coverage, too.
const PRIORITIES: [Heading; 11] = [
    Heading::Primary,
    Heading::Fragmentation,
    Heading::Lag,
    Heading::Gossip,
    Heading::Replicas,
    Heading::FullIn,
    Heading::Slots,
    Heading::Memory,
    Heading::Wait,
    Heading::Keys,
    Heading::Hits,
];

/// The signals whose limits and worst values stand below the table, with their columns.
const SIGNAL_COLUMNS: [(Signal, Heading); 3] = [
    (Signal::Fragmentation, Heading::Fragmentation),
    (Signal::Lag, Heading::Lag),
    (Signal::Gossip, Heading::Gossip),
];

/// Maximum number of replicas with a fault that the brief report names for one primary.
const MAX_REPLICAS: usize = 3;

/// The worst values of the past are shown from this length of the history on.
const MIN_HISTORY_SECONDS: u64 = 120;

const GAP: &str = "  ";

/// How much the cells contain, from most to least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Detail {
    EveryReplica,
    FullNames,
    ShortNames,
    CountedReplicas,
}

#[derive(Default)]
pub(super) struct ShardTable {
    /// The headings and the rows; empty if nothing is known about the nodes but their names.
    pub(super) lines: Vec<String>,
    /// The sentences below the table.
    pub(super) remarks: Vec<String>,
}

struct Column {
    heading: Heading,
    /// The heading, and then the values.
    cells: Vec<String>,
    width: usize,
}

struct Cells<'a> {
    shards: &'a [ShardFacts<'a>],
    is_pasted: bool,
    style: &'a TextOptions,
    names: NodeNames<'a>,
    sides: BTreeMap<NodeId, &'static str>,
    detail: Detail,
}

impl Heading {
    fn as_str(self) -> &'static str {
        match self {
            Self::Primary => "PRIMARY",
            Self::Slots => "SLOTS",
            Self::Keys => "KEYS",
            Self::Memory => "MEMORY",
            Self::FullIn => "FULL IN",
            Self::Hits => "HITS",
            Self::Wait => "WAIT P99",
            Self::Fragmentation => "FRAGMENTATION",
            Self::Replicas => "REPLICAS",
            Self::Lag => "LAG",
            Self::Gossip => "GOSSIP",
        }
    }
}

impl ShardTable {
    /// Writes the table for one screen of this `width`. Without a width, it has all shards, replicas and columns.
    pub(super) fn new(result: &PollResult, style: &TextOptions, width: Option<usize>) -> Self {
        let facts = ClusterFacts::new(result);
        let chosen = if width.is_some() { facts.choose_shards() } else { facts.choose_all_shards() };
        let mut cells = Cells {
            shards: chosen.shown,
            is_pasted: result.view.is_pasted,
            style,
            names: NodeNames::new(&result.view),
            sides: find_sides(result),
            detail: Detail::EveryReplica,
        };

        let columns = match width {
            Some(width) => cells.shorten_to_fit(width),
            None => cells.write_columns(),
        };
        if columns.len() < 2 {
            return Self::default();
        }
        let (kept, lost) = split_by_room(columns, width.unwrap_or(usize::MAX));

        let lost = join_with_and(&Vec::from_iter(lost.iter().map(|it| it.heading.as_str().to_owned())));
        let omissions = [
            chosen.describe_hidden().map(|shards| format!("And {shards}.")),
            lost.map(|headings| format!("A wider terminal shows {headings}.")),
        ];
        let omissions = Some(omissions.iter().flatten().join(" ")).filter(|text| !text.is_empty());
        let remarks = [omissions, cells.describe_limits(&facts.signals), cells.describe_history(result)];
        Self { lines: join_columns(&kept), remarks: remarks.into_iter().flatten().collect() }
    }
}

/// Splits columns in the order of `PRIORITIES` into those that fit into a width and the others, both from left to right.
fn split_by_room(columns: Vec<Column>, width: usize) -> (Vec<Column>, Vec<Column>) {
    let mut kept = Vec::new();
    let mut lost = Vec::new();
    for column in columns {
        kept.push(column);
        if kept.len() > 1 && measure_width(kept.iter()) > width {
            lost.extend(kept.pop());
        }
    }

    kept.order_by_key(|column| column.heading);
    lost.order_by_key(|column| column.heading);
    (kept, lost)
}

fn measure_width<'a>(columns: impl Iterator<Item = &'a Column>) -> usize {
    columns.map(|column| column.width + GAP.len()).sum::<usize>().saturating_sub(GAP.len())
}

fn join_columns(columns: &[Column]) -> Vec<String> {
    let mut lines = vec![String::new(); columns[0].cells.len()];
    for column in columns {
        for (line, cell) in lines.iter_mut().zip(&column.cells) {
            *line += &format!("{cell}{}{GAP}", " ".repeat(column.width - display_width(cell)));
        }
    }
    lines.iter().map(|line| line.trim_end().to_owned()).filter(|line| !line.is_empty()).collect()
}

impl Cells<'_> {
    fn write_heading(&self, heading: Heading) -> &'static str {
        if heading == Heading::Fragmentation && self.detail >= Detail::ShortNames {
            "FRAG"
        } else {
            heading.as_str()
        }
    }

    fn describe_limits(&self, signals: &Signals) -> Option<String> {
        let limits = self.name_values(|signal| format_limit(signals, signal));
        (!limits.is_empty()).then(|| format!("Limits: {}.", limits.join(", ")))
    }

    /// Writes the worst value of each signal in the time that the exporter has seen.
    fn describe_history(&self, result: &PollResult) -> Option<String> {
        let series = &result.signal_series;
        let seconds = series.count_steps() as u64 * STEP_SECONDS;
        if seconds < MIN_HISTORY_SECONDS || result.history.is_from_captures {
            return None;
        }

        let write_worst = |signal| Some(format_signal_value(signal, series.find_worst(signal)?));
        let coverage = write_worst(Signal::Coverage).map(|slots| format!("{slots} slots covered"));
        let values = coverage.into_iter().chain(self.name_values(write_worst)).join(", ");
        (!values.is_empty()).then(|| format!("Worst in {}: {values}.", format_seconds(seconds as f64)))
    }

    /// Puts the heading of its column before the text of each signal that has one.
    fn name_values(&self, write: impl Fn(Signal) -> Option<String>) -> Vec<String> {
        let named = SIGNAL_COLUMNS
            .map(|(signal, heading)| Some(format!("{} {}", self.write_heading(heading), write(signal)?)));
        named.into_iter().flatten().collect()
    }

    /// Returns the columns with the most detail that fits into a width. While a shard has a problem, the names of the replicas matter
    /// more than the columns that are no signals.
    fn shorten_to_fit(&mut self, width: usize) -> Vec<Column> {
        self.detail = Detail::FullNames;
        let columns = self.write_columns();
        if measure_width(columns.iter()) <= width {
            return columns;
        }

        self.detail = Detail::ShortNames;
        let columns = self.write_columns();
        let has_problem = self.shards.iter().any(ShardFacts::has_problem);
        let is_needed = |it: &&Column| {
            !has_problem || it.heading == Heading::Primary || it.heading >= Heading::Fragmentation
        };
        if measure_width(columns.iter().filter(is_needed)) <= width {
            return columns;
        }

        self.detail = Detail::CountedReplicas;
        self.write_columns()
    }

    /// Returns the columns that have a value, in the order of `PRIORITIES`.
    fn write_columns(&self) -> Vec<Column> {
        let mut columns = Vec::new();
        for heading in PRIORITIES {
            let mut cells = vec![self.style.paint(BOLD, self.write_heading(heading))];
            for shard in self.shards {
                let mut lines = self.write_lines(shard, heading);
                lines.resize(self.list_named_replicas(shard).len().max(1), String::new());
                cells.extend(lines);
            }

            if cells[1..].iter().any(|cell| !cell.is_empty()) {
                let width = cells.iter().map(|cell| display_width(cell)).max().unwrap_or(0);
                columns.push(Column { heading, cells, width });
            }
        }
        columns
    }

    /// The replicas that get a line each. On one screen, these are the worst replica and those with a fault.
    fn list_named_replicas<'a>(&self, shard: &'a ShardFacts<'a>) -> &'a [NodeFacts<'a>] {
        let faulty = shard.replicas.iter().filter(|replica| replica.fault.is_some()).count();
        let count = match self.detail {
            Detail::EveryReplica => shard.replicas.len(),
            Detail::FullNames | Detail::ShortNames => faulty.clamp(1, MAX_REPLICAS).min(shard.replicas.len()),
            Detail::CountedReplicas => 0,
        };
        &shard.replicas[..count]
    }

    /// Returns the cells of a shard in one column. Only the replicas and their lag can have more than one.
    fn write_lines(&self, shard: &ShardFacts<'_>, heading: Heading) -> Vec<String> {
        let signals = &shard.signals;
        let named = self.list_named_replicas(shard);

        let cell = match heading {
            Heading::Primary => Some(self.write_primary(&shard.primary)),
            Heading::Slots => self.write_slots(shard),
            Heading::Keys => signals.keys.map(format_key_count),
            Heading::Memory => signals.memory.map(|memory| self.write_memory(memory)),
            Heading::FullIn => signals
                .full_in_seconds
                .map(|seconds| if seconds > 0.0 { format_seconds(seconds) } else { "full".to_owned() }),
            Heading::Hits => signals.hit_rate.map(format_short_percent),
            Heading::Wait => shard
                .nodes()
                .filter_map(|node| Some(node.wait?.p99))
                .max_by(|one, other| one.seconds.total_cmp(&other.seconds))
                .map(|p99| format_quantile(p99, format_response_time)),
            Heading::Fragmentation => self.write_worst_node(shard, Signal::Fragmentation),
            Heading::Gossip => self.write_worst_node(shard, Signal::Gossip),
            Heading::Replicas if named.is_empty() => self.count_replicas(shard),
            Heading::Replicas => return self.name_replicas(named, shard.replicas.len()),
            Heading::Lag if named.is_empty() => self.write_signal(signals, Signal::Lag),
            Heading::Lag => {
                return named
                    .iter()
                    .map(|it| self.write_signal(&it.signals, Signal::Lag).unwrap_or_default())
                    .collect();
            }
        };
        Vec::from_iter(cell)
    }

    /// Returns the value of a shard's worst node. If the primary has none, the value of a replica is shown only with a finding, because
    /// it would look like a sign of life in the row of a dead primary.
    fn write_worst_node(&self, shard: &ShardFacts<'_>, signal: Signal) -> Option<String> {
        if shard.primary.signals.value(signal).is_none() && shard.signals.severity(signal).is_none() {
            return None;
        }
        self.write_signal(&shard.signals, signal)
    }

    /// Returns the value of a signal, in the colour of its finding.
    fn write_signal(&self, signals: &Signals, signal: Signal) -> Option<String> {
        let value = format_signal(signals, signal)?;
        Some(match signals.severity(signal) {
            Some(severity) => self.style.paint(style_of(Verdict::Firing(severity)), &value),
            None => value,
        })
    }

    fn name_replicas(&self, named: &[NodeFacts<'_>], all: usize) -> Vec<String> {
        let mut lines = Vec::from_iter(named.iter().map(|replica| self.write_node(replica, None)));
        if all > named.len()
            && let Some(last) = lines.last_mut()
        {
            *last += &format!(" +{}", all - named.len());
        }
        lines
    }

    /// Writes `2`, or `2 (1 down)` with the first of their faults.
    fn count_replicas(&self, shard: &ShardFacts<'_>) -> Option<String> {
        let all = shard.replicas.len();
        let Some(fault) = shard.replicas.first()?.fault else { return Some(all.to_string()) };

        let faulty = shard.replicas.iter().filter(|replica| replica.fault == Some(fault)).count();
        Some(format!("{all} ({faulty} {})", self.paint_fault(fault)))
    }

    fn write_primary(&self, node: &NodeFacts<'_>) -> String {
        let role = match node.member.role {
            Some(Role::Primary) => self.sides.get(&node.member.id).copied(),
            Some(role) => Some(role.as_str()),
            None => Some("role unknown"),
        };
        self.write_node(node, role)
    }

    /// Returns the name of a node. This remark and its fault follow in parentheses.
    fn write_node(&self, node: &NodeFacts<'_>, remark: Option<&str>) -> String {
        let is_short = self.detail >= Detail::ShortNames;
        let name =
            if is_short { self.names.write_short(node.member) } else { self.names.write_full(node.member) };
        let name = replace_control_characters(&name);

        let fault = node.fault.map(|fault| self.paint_fault(fault));
        let remarks = Vec::from_iter(remark.map(str::to_owned).into_iter().chain(fault));
        if remarks.is_empty() { name.into_owned() } else { format!("{name} ({})", remarks.join(", ")) }
    }

    fn paint_fault(&self, fault: &str) -> String {
        self.style.paint(style_of(Verdict::Firing(Severity::P1)), fault)
    }

    /// Returns the used memory and its limit. A narrow table leaves the limit out if it is only the memory of the host.
    fn write_memory(&self, memory: MemoryUse) -> String {
        if self.detail >= Detail::ShortNames && !memory.has_maxmemory {
            return format_memory(MemoryUse { limit: None, ..memory });
        }
        format_memory(memory)
    }

    /// Writes `5461`, or `0 of 5461` if slots of the shard are uncovered.
    fn write_slots(&self, shard: &ShardFacts<'_>) -> Option<String> {
        let primary = shard.primary.member;
        // Pasted text may lack the slots of a node.
        if !primary.is_primary() || (self.is_pasted && primary.slots.is_empty()) {
            return None;
        }
        if shard.signals.coverage.is_some_and(|it| it.covered < it.slots) {
            return self.write_signal(&shard.signals, Signal::Coverage);
        }
        Some(primary.slots.len().to_string())
    }
}
