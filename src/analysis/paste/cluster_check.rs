//! Joins the statements of `redis-cli --cluster check` to reports.
//!
//! A report is no node table. It lists only the nodes that redis-cli has reached, each with the slots that it claims itself, and has
//! neither flags nor epochs. So it has findings of its own, which are in the module `findings`.

mod findings;

use std::collections::{BTreeMap, BTreeSet};

use super::JudgedReply;
use super::items::Statement;
use super::parts::{Lines, ReplyKind, SkipReason, Skipped};
pub(super) use findings::{add_results, count_owners_of_all_slots};
use rce_cluster::model::address::Address;
use rce_cluster::model::slots::SlotSet;

pub(super) struct CheckedNode {
    id: String,
    pub(super) address: Address,
    is_primary: bool,
    /// The slots that the node claims; `None` if the text does not show them.
    slots: Option<SlotSet>,
    /// The number of the node's replicas that redis-cli has reached.
    replicas: usize,
    primary: Option<String>,
}

pub(super) struct Report {
    pub(super) lines: Lines,
    /// The nodes that redis-cli has reached. The first one is the node that redis-cli was given, and has the address in that
    /// argument.
    pub(super) nodes: Vec<CheckedNode>,
    unreachable: Vec<Address>,
    /// The replicas whose primary redis-cli does not know.
    orphans: Vec<Address>,
    has_start: bool,
    /// Whether the command line or a gap shows that lines of the report are missing.
    pub(super) is_partial: bool,
    do_nodes_agree: Option<bool>,
    /// The open slots of each node. The flag in the key is true for slots that the node imports.
    open_on_nodes: BTreeMap<(bool, Address), SlotSet>,
    /// All open slots; `None` if the report names none. The set is empty if their list is damaged.
    open: Option<SlotSet>,
    is_covered: Option<bool>,
    with_several_owners: SlotSet,
}

impl Report {
    pub(super) fn new(lines: Lines, is_partial: bool) -> Self {
        Self {
            lines,
            nodes: Vec::new(),
            unreachable: Vec::new(),
            orphans: Vec::new(),
            has_start: false,
            is_partial,
            do_nodes_agree: None,
            open_on_nodes: BTreeMap::new(),
            open: None,
            is_covered: None,
            with_several_owners: SlotSet::new(),
        }
    }

    /// Whether a statement can be the next one of this report.
    pub(super) fn is_continued_by(&self, statement: &Statement) -> bool {
        let has_ended_list = self.do_nodes_agree.is_some() || self.open.is_some();
        match statement {
            Statement::SeveralOwners(_) => true,
            _ if self.is_covered.is_some() => false,
            Statement::Start => !self.has_start && self.nodes.is_empty() && !has_ended_list,
            Statement::Node { .. } | Statement::Agreement(_) => !has_ended_list,
            _ => true,
        }
    }

    pub(super) fn add(&mut self, statement: Statement) {
        // redis-cli prints each kind of line only once per node. A second one belongs to another node whose `M:` or `S:` line is missing,
        // so the report is partial.
        match (statement, self.nodes.last_mut()) {
            (Statement::Start, _) => self.has_start = true,
            (Statement::Node { id, address, is_primary }, _) => {
                // A node that is listed now is reachable, even if an earlier line failed to connect, as when a script waited for it. That
                // does not apply to masked addresses, because people replace all hosts by the same text.
                let is_masked =
                    address.host.parse::<std::net::IpAddr>().is_err() && !address.host.contains('.');
                self.unreachable.retain(|earlier| is_masked || *earlier != address);
                self.nodes.push(CheckedNode {
                    id,
                    address,
                    is_primary,
                    slots: None,
                    replicas: 0,
                    primary: None,
                });
            }
            (Statement::Slots(Some(slots)), Some(node)) if node.slots.is_none() => node.slots = Some(slots),
            (Statement::Replicas(count), Some(node)) if node.replicas == 0 => node.replicas = count,
            (Statement::Replicates(id), Some(node)) if node.primary.is_none() => node.primary = Some(id),
            (Statement::Slots(_) | Statement::Replicas(_) | Statement::Replicates(_), _) => {
                self.is_partial = true;
            }
            (Statement::Unreachable(address), _) => self.unreachable.push(address),
            (Statement::NewNode(address), _) => self.unreachable.retain(|earlier| *earlier != address),
            (Statement::Orphan(address), _) => self.orphans.push(address),
            (Statement::Agreement(agree), _) => self.do_nodes_agree = Some(agree),
            (Statement::OpenOnNode { address, is_importing, slots }, _) => {
                self.add_open_slots(&slots);
                self.open_on_nodes.insert((is_importing, address), slots);
            }
            (Statement::Open(slots), _) => self.add_open_slots(&slots),
            (Statement::Coverage(is_covered), _) => self.is_covered = Some(is_covered),
            (Statement::SeveralOwners(slot), _) => self.with_several_owners.insert(slot),
            (Statement::Remark, _) => {}
        }
    }

    fn add_open_slots(&mut self, slots: &SlotSet) {
        self.open = Some(self.open.take().unwrap_or_default().union(slots));
    }

    /// Adds the unreachable nodes and the orphaned replicas of `other`, a run of error lines that is not a report itself. redis-cli writes
    /// these lines to standard error, so they can appear after their report.
    pub(super) fn take_errors(&mut self, other: Self) {
        self.lines.last = other.lines.last;
        self.unreachable.extend(other.unreachable);
        self.orphans.extend(other.orphans);
    }

    /// Whether the lines are really a report. Lines that other commands print, too, such as `Could not connect`, are not enough.
    pub(super) fn is_report(&self) -> bool {
        let has_result = self.do_nodes_agree.is_some() || self.open.is_some() || self.is_covered.is_some();
        has_result || self.nodes.iter().any(|node| node.slots.is_some())
    }

    /// The number of nodes that the report names, with repetitions.
    pub(super) fn count_nodes(&self) -> usize {
        (self.nodes.len() + self.unreachable.len()).max(self.open_on_nodes.len())
    }

    /// Whether the report has the whole list of nodes, with the slots of each primary.
    fn has_all_nodes(&self) -> bool {
        let has_slots = self.nodes.iter().all(|node| !node.is_primary || node.slots.is_some());
        self.has_start
            && self.do_nodes_agree.is_some()
            && !self.is_partial
            && has_slots
            && !self.nodes.is_empty()
    }

    /// The address that redis-cli was given.
    fn find_seed(&self) -> Option<&Address> {
        if !self.has_start {
            return None;
        }
        self.nodes.first().map(|node| &node.address)
    }

    pub(super) fn describe(&self) -> JudgedReply {
        JudgedReply {
            lines: self.lines.clone(),
            kind: ReplyKind::ClusterCheck,
            node: self.find_seed().map_or_else(|| "HOST".to_owned(), ToString::to_string),
            is_node_known: self.find_seed().is_some(),
        }
    }

    /// Whether both reports have a whole list of at least three nodes, and no node in common.
    fn is_of_other_cluster(&self, other: &Self) -> bool {
        let ids: BTreeSet<&str> = self.nodes.iter().map(|node| &*node.id).collect();
        [self, other].iter().all(|report| report.has_all_nodes() && report.nodes.len() > 2)
            && other.nodes.iter().all(|node| !ids.contains(&*node.id))
    }
}

/// The reports of all texts. Each run of redis-cli queries all nodes, so only the last whole report is kept.
#[derive(Default)]
pub(super) struct Reports {
    pub(super) best: Option<Report>,
    pub(super) count: usize,
    pub(super) has_several_clusters: bool,
}

impl Reports {
    /// Adds a report, and keeps the better of it and the best report so far. Returns the other report, which is not judged.
    pub(super) fn add(&mut self, report: Report) -> Option<Report> {
        self.count += 1;
        let rank = |report: &Report| (report.has_all_nodes(), !report.nodes.is_empty());
        self.has_several_clusters |= self.best.as_ref().is_some_and(|best| best.is_of_other_cluster(&report));
        match &self.best {
            Some(best) if rank(best) > rank(&report) => Some(report),
            _ => self.best.replace(report),
        }
    }
}

impl From<Report> for Skipped {
    fn from(Report { lines, nodes, .. }: Report) -> Self {
        Self {
            lines,
            reason: if nodes.is_empty() { SkipReason::NotRecognised } else { SkipReason::Repeated },
        }
    }
}
