//! Which slots must move where, to even out the primaries or to empty one of them? Plans as few moves as possible, in batches
//! that the memory of the targets allows.
//!
//! The plan is a function of what was measured: nothing here moves a slot. The submodules measure the slots (`measure`),
//! choose them (`choose`), limit the memory (`memory`) and write the commands for the server (`commands`).

mod assumptions;
mod choose;
mod commands;
mod measure;
mod memory;
mod speed;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use commands::MoveCommand;
pub use measure::SlotStatistics;
pub(crate) use measure::measure_nodes;
pub use memory::FreeMemory;
pub(crate) use speed::measure_past_speed;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::checks::Context;

/// What is evened out between the primaries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Measure {
    /// Number of slots.
    Slots,
    /// Memory of the dataset.
    Memory,
    /// Number of keys.
    Keys,
    /// Commands per second.
    Commands,
}

impl Measure {
    /// All measures, in the order of their columns.
    pub const ALL: [Self; 4] = [Self::Slots, Self::Memory, Self::Keys, Self::Commands];

    /// Name on the command line and in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Slots => "slots",
            Self::Memory => "memory",
            Self::Keys => "keys",
            Self::Commands => "commands",
        }
    }
}

/// The goal of a plan of slot moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// All primaries have the same share of a measure.
    Even(Measure),
    /// This primary has no slots, and the others are as even as possible by the number of slots.
    Drain(NodeId),
}

impl Goal {
    fn measure(self) -> Measure {
        match self {
            Self::Even(measure) => measure,
            Self::Drain(_) => Measure::Slots,
        }
    }
}

/// Load of one slot, or of a whole node.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    /// The number of slots that the load belongs to: all slots of a node, or 1.
    pub slots: f64,
    /// Size of the keys in memory.
    pub bytes: f64,
    /// Number of keys.
    pub keys: f64,
    /// Commands per second.
    pub commands_per_second: f64,
}

impl Load {
    /// The value of one measure.
    pub fn get(&self, measure: Measure) -> f64 {
        match measure {
            Measure::Slots => self.slots,
            Measure::Memory => self.bytes,
            Measure::Keys => self.keys,
            Measure::Commands => self.commands_per_second,
        }
    }
}

impl std::ops::Add for Load {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            slots: self.slots + other.slots,
            bytes: self.bytes + other.bytes,
            keys: self.keys + other.keys,
            commands_per_second: self.commands_per_second + other.commands_per_second,
        }
    }
}

impl std::iter::Sum for Load {
    fn sum<I: Iterator<Item = Self>>(loads: I) -> Self {
        loads.fold(Self::default(), |sum, load| sum + load)
    }
}

/// A primary with its slots.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeLoad {
    /// The id of the primary.
    pub id: NodeId,
    /// The label of the primary.
    pub label: Arc<str>,
    /// Load of each of the primary's slots.
    pub slots: BTreeMap<u16, Load>,
    /// How much data the primary can take.
    pub memory: FreeMemory,
}

impl NodeLoad {
    /// Load of all of the primary's slots together.
    pub fn total(&self) -> Load {
        self.slots.values().copied().sum()
    }
}

/// Slots that move from one node to another.
#[derive(Clone, Debug, PartialEq)]
pub struct Move {
    /// Index of the node that gives the slots away.
    pub source: usize,
    /// Index of the node that receives the slots.
    pub target: usize,
    /// The slots that move.
    pub slots: SlotSet,
    /// The load of the slots.
    pub load: Load,
}

/// A plan of slot moves.
#[derive(Clone, Debug, PartialEq)]
pub struct MovePlan {
    /// What the plan is to reach.
    pub goal: Goal,
    /// The primaries before the first move.
    pub before: Vec<NodeLoad>,
    /// The primaries after the last move, in the same order.
    pub after: Vec<NodeLoad>,
    /// Moves that fit into the memory of their targets at the same time. A batch must have ended before the next begins.
    pub batches: Vec<Vec<Move>>,
    /// Why the goal is not reached; `None` if it is.
    pub obstacle: Option<String>,
    /// Bytes per second of earlier migrations; `None` if none was seen.
    pub past_speed: Option<f64>,
    /// The shell commands of each batch.
    pub commands: Vec<Vec<String>>,
    /// The measures that were not measured per slot. Their values in `after` and `batches` assume an even load.
    pub unmeasured: Vec<Measure>,
}

impl MovePlan {
    /// Load of all slots that move.
    pub fn moved(&self) -> Load {
        self.batches.iter().flatten().map(|slot_move| slot_move.load).sum()
    }

    /// Describes what stops working if the plan leaves only one or two voting primaries. A majority then needs all of them.
    pub fn risk(&self) -> Option<&'static str> {
        let voters = |nodes: &[NodeLoad]| nodes.iter().filter(|node| !node.slots.is_empty()).count();
        (voters(&self.after) < 3 && voters(&self.before) >= 3).then_some(
            "fewer than 3 primaries with slots are left: if one fails, no replica is promoted, and its slots stay down",
        )
    }

    /// Expected duration in seconds, at the speed of earlier migrations.
    pub fn expected_seconds(&self) -> Option<f64> {
        Some(self.moved().bytes / self.past_speed?)
    }
}

/// Plans the moves that reach a goal. `statistics` are those of the slots, as far as servers have them.
///
/// # Errors
/// The state of the cluster does not allow to move slots, or too little is known of it.
pub fn plan_moves(
    context: &Context<'_>,
    statistics: &SlotStatistics,
    goal: Goal,
) -> Result<MovePlan, String> {
    let nodes = measure_nodes(context, statistics, goal.measure())?;
    let command = MoveCommand::detect(context.view);
    let mut plan = choose::plan_batches(nodes, goal, command.takes_any_slots(), context.limits)?;
    plan.unmeasured = measure::find_unmeasured(context.view, statistics, &plan);
    plan.past_speed = measure_past_speed(context.view, &plan.before);
    plan.commands = command.write_commands(context, &plan);
    Ok(plan)
}
