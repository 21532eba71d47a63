//! The table of the shards, with memory, fragmentation, replication lag and gossip rate. A value that is not known is empty, and a
//! column without any value is left out. A table that is too wide gets shorter cells first, and then loses columns from the right.

use std::collections::BTreeMap;

use textwrap::core::display_width;

use super::node_names::{NodeNames, describe_state, find_sides};
use super::screen::{Screen, join_with_and};
use super::shard_rows::{ChosenRows, Row, choose_rows};
use crate::status::facts::node_facts::{Fragmentation, NodeFacts, format_bus_rate};
use crate::status::facts::verdict::Verdict;
use crate::status::terminal::check_report::{BOLD, TextOptions, style_of};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_bytes, format_with_commas};
use rce_cluster::model::plural::format_count;

/// The heading of each column, and its form in a narrow table.
const HEADINGS: [(&str, &str); 8] = [
    ("PRIMARY", "PRIMARY"),
    ("SLOTS", "SLOTS"),
    ("KEYS", "KEYS"),
    ("MEMORY", "MEMORY"),
    ("FRAGMENTATION", "FRAG"),
    ("REPLICAS", "REPLICAS"),
    ("LAG", "LAG"),
    ("GOSSIP", "GOSSIP"),
];

/// The positions of the columns that have a line for each replica.
const REPLICAS: usize = 5;
const LAG: usize = 6;

/// Maximum number of replicas with a fault that are named for one primary.
const MAX_REPLICAS: usize = 3;

const GAP: &str = "  ";

const MILLION: u64 = 1_000_000;

type Line = [String; HEADINGS.len()];

struct Column {
    heading: &'static str,
    cells: Vec<String>,
    width: usize,
}

struct Cells<'a> {
    view: &'a ClusterView,
    style: &'a TextOptions,
    names: NodeNames<'a>,
    sides: BTreeMap<NodeId, &'static str>,
    is_narrow: bool,
}

/// Adds the table of a cluster, if more is known about its nodes than their names.
pub(super) fn add_table(screen: &mut Screen<'_>, result: &PollResult) {
    let chosen = choose_rows(result);
    let mut cells = Cells {
        view: &result.view,
        style: screen.style(),
        names: NodeNames::new(&result.view),
        sides: find_sides(result),
        is_narrow: false,
    };

    let mut columns = cells.write_columns(&chosen.rows);
    if columns.len() < 2 {
        return;
    }
    if count_fitting(&columns, screen.width()) < columns.len() {
        cells.is_narrow = true;
        columns = cells.write_columns(&chosen.rows);
    }
    let lost = columns.split_off(count_fitting(&columns, screen.width()).max(1));

    screen.begin_block();
    for position in 0..columns[0].cells.len() {
        let mut line = String::new();
        for column in &columns {
            let cell = &column.cells[position];
            line += &format!("{cell}{}{GAP}", " ".repeat(column.width - display_width(cell)));
        }

        if !line.trim().is_empty() {
            screen.add_line(&line);
        }
    }

    add_remark(screen, &chosen, &lost);
}

/// Returns how many columns fit into a width, from the left.
fn count_fitting(columns: &[Column], width: usize) -> usize {
    let mut used = 0;
    for (position, column) in columns.iter().enumerate() {
        used += column.width;
        if used > width {
            return position;
        }
        used += GAP.len();
    }
    columns.len()
}

/// Adds a line about the rows and columns that are left out.
fn add_remark(screen: &mut Screen<'_>, chosen: &ChosenRows<'_>, lost: &[Column]) {
    let mut sentences = Vec::new();

    if chosen.hidden > 0 {
        let shards = format_count(chosen.hidden, "more shard");
        sentences.push(match chosen.hidden_problems {
            0 => format!("And {shards}, none with a problem."),
            count => format!("And {shards}, {count} of them with a problem."),
        });
    }

    let headings = Vec::from_iter(lost.iter().map(|column| column.heading.to_owned()));
    if let Some(headings) = join_with_and(&headings) {
        sentences.push(format!("A wider terminal shows {headings}."));
    }

    if !sentences.is_empty() {
        screen.add_text("", &sentences.join(" "));
    }
}

impl Cells<'_> {
    /// Returns the columns that have a value.
    fn write_columns(&self, rows: &[Row<'_>]) -> Vec<Column> {
        let lines = Vec::from_iter(rows.iter().flat_map(|row| self.write_lines(row)));

        let mut columns = Vec::new();
        for (position, (heading, short_heading)) in HEADINGS.into_iter().enumerate() {
            if lines.iter().all(|line| line[position].is_empty()) {
                continue;
            }

            let mut cells =
                vec![self.style.paint(BOLD, if self.is_narrow { short_heading } else { heading })];
            cells.extend(lines.iter().map(|line| line[position].clone()));
            let width = cells.iter().map(|cell| display_width(cell)).max().unwrap_or(0);
            columns.push(Column { heading, cells, width });
        }
        columns
    }

    /// Returns the line of a primary, which names its worst replica. Each further replica with a fault has a line of its own.
    fn write_lines(&self, row: &Row<'_>) -> Vec<Line> {
        let primary = &row.primary;
        let mut lines = vec![[
            self.write_primary(primary.member),
            self.write_slots(primary.member),
            primary.member.keys().map(format_keys).unwrap_or_default(),
            self.write_memory(primary),
            primary.fragmentation.map(format_fragmentation).unwrap_or_default(),
            String::new(),
            String::new(),
            primary.bus_messages_per_second.map(format_bus_rate).unwrap_or_default(),
        ]];

        let faulty = row.replicas.iter().filter(|it| describe_state(self.view, it.member).is_some()).count();
        let named = faulty.clamp(1, MAX_REPLICAS).min(row.replicas.len());
        lines.resize(named.max(1), Line::default());

        for (line, replica) in lines.iter_mut().zip(&row.replicas) {
            line[REPLICAS] = self.write_node(replica.member, None);
            line[LAG] = replica.lag.map(|lag| format_bytes(lag.bytes)).unwrap_or_default();
        }
        if row.replicas.len() > named {
            lines[named - 1][REPLICAS] += &format!(" +{}", row.replicas.len() - named);
        }
        lines
    }

    fn write_primary(&self, member: &Member) -> String {
        let role = match member.role {
            Some(Role::Primary) => self.sides.get(&member.id).copied(),
            Some(role) => Some(role.as_str()),
            None => Some("role unknown"),
        };
        self.write_node(member, role)
    }

    /// Returns the name of a node. Its state and this remark follow in parentheses.
    fn write_node(&self, member: &Member, remark: Option<&str>) -> String {
        let name =
            if self.is_narrow { self.names.write_short(member) } else { self.names.write_full(member) };
        let name = replace_control_characters(&name);

        let state = describe_state(self.view, member);
        let state = state.map(|state| self.style.paint(style_of(Verdict::Firing(Severity::P1)), state));
        let remarks = Vec::from_iter(remark.map(str::to_owned).into_iter().chain(state));
        if remarks.is_empty() { name.into_owned() } else { format!("{name} ({})", remarks.join(", ")) }
    }

    /// Returns the used memory and its limit. A narrow table leaves the limit out if it is only the memory of the host.
    fn write_memory(&self, node: &NodeFacts<'_>) -> String {
        let Some(used) = node.memory_used else { return String::new() };
        let limit = if self.is_narrow {
            node.member.info().and_then(|info| info.unsigned("maxmemory"))
        } else {
            node.memory_limit
        };

        match limit {
            Some(limit @ 1..) => format!("{} of {}", format_bytes(used), format_bytes(limit)),
            _ => format_bytes(used),
        }
    }

    fn write_slots(&self, member: &Member) -> String {
        // Pasted text may lack the slots of a node.
        if !member.is_primary() || (self.view.is_pasted && member.slots.is_empty()) {
            return String::new();
        }
        member.slots.len().to_string()
    }
}

/// Writes `16,212` or `1.2 M`.
fn format_keys(keys: u64) -> String {
    if keys < MILLION { format_with_commas(keys) } else { format!("{:.1} M", keys as f64 / MILLION as f64) }
}

fn format_fragmentation(fragmentation: Fragmentation) -> String {
    match fragmentation {
        Fragmentation::Low => "low".to_owned(),
        Fragmentation::Ratio(ratio) => format!("{ratio:.2}"),
    }
}
