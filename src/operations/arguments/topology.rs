//! Arguments of the operations on the topology.

use clap::Args;

use super::values::{parse_node, parse_slots, parse_source};
use crate::topology::promote::Request;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SlotSet;

/// Arguments of `repair promote`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Promote {
    /// The replica: its address, its pod name, its id, or the beginning of its id
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// The primary that it replaces
    #[arg(long, value_name = "PRIMARY", value_parser = parse_node)]
    pub replaces: Option<String>,
    /// Refuse a replica with fewer keys; 0 allows an empty replica
    #[arg(long, value_name = "N")]
    pub min_keys: Option<u64>,
    /// State that a silent or cut-off primary does not run, and that nothing starts it
    #[arg(long)]
    pub primary_is_gone: bool,
    /// Replace a primary that replies but has lost its keys
    #[arg(long)]
    pub primary_is_emptied: bool,
    /// Replace a primary that replies but serves no client
    #[arg(long)]
    pub primary_is_blocked: bool,
    /// Take over without the votes of the other primaries
    #[arg(long)]
    pub without_election: bool,
}

impl Promote {
    /// Converts the flags into the request for the decision. `replaces` is the node that `--replaces` names.
    pub fn to_request(&self, replaces: Option<NodeId>) -> Request {
        Request {
            replaces,
            min_keys: self.min_keys,
            is_gone: self.primary_is_gone,
            is_emptied: self.primary_is_emptied,
            is_blocked: self.primary_is_blocked,
            skips_election: self.without_election,
            accepts_risk: false,
        }
    }
}

/// Arguments of `repair assign`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Assign {
    /// The slots, as in 0-5460,7000
    #[arg(value_parser = parse_slots)]
    pub slots: SlotSet,
    /// The new owner [default: the only primary that has keys in the slots]
    #[arg(long, value_name = "NODE", value_parser = parse_node)]
    pub to: Option<String>,
    /// Take the slots from this failed primary. Its keys are lost
    #[arg(long, value_name = "OWNER", value_parser = parse_node)]
    pub from: Option<String>,
    /// State that a silent or cut-off owner does not run, and that nothing starts it
    #[arg(long, requires = "from")]
    pub owner_is_gone: bool,
}

/// Arguments of `repair close-slots`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct CloseSlots {
    /// The primary that owns the open slots
    #[arg(value_parser = parse_node)]
    pub owner: String,
    /// The primary that gets them. Without it, OWNER keeps them
    #[arg(value_parser = parse_node)]
    pub target: Option<String>,
}

/// Arguments of `repair set`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Set {
    /// The name of the setting
    #[arg(value_parser = parse_source)]
    pub name: String,
    /// Its new value
    #[arg(allow_negative_numbers = true, value_parser = parse_source)]
    pub value: String,
    /// The nodes to change [default: all that reply]
    #[arg(value_name = "NODE", value_parser = parse_node)]
    pub nodes: Vec<String>,
}

/// Arguments of `repair forget`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Forget {
    /// The nodes to forget
    #[arg(value_name = "NODE", required = true, value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Only this node forgets them, to separate merged clusters; can be repeated
    #[arg(long, value_name = "NODE", value_parser = parse_node)]
    pub on: Vec<String>,
}

/// Arguments of `repair meet`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Meet {
    /// A node of the cluster
    #[arg(value_parser = parse_node)]
    pub guide: String,
    /// The nodes to introduce to it
    #[arg(value_name = "NODE", required = true, value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Make the nodes replicas of GUIDE. They must have no keys and no slots
    #[arg(long)]
    pub as_replica: bool,
}

/// Arguments of `repair resync`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Resync {
    /// The replica
    #[arg(value_parser = parse_node)]
    pub node: String,
}

/// Arguments of `repair wait`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The node: its pod name, its id, or its address
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// Do not accept the process with this `run_id`, which is the one before the restart
    #[arg(long, value_name = "RUN_ID")]
    pub old_process: Option<String>,
}

/// Arguments of `repair copy-functions`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct CopyFunctions {
    /// The node that has the libraries
    #[arg(value_parser = parse_node)]
    pub source: String,
    /// The primaries that get them
    #[arg(value_name = "NODE", required = true, value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Replace libraries of the same name
    #[arg(long)]
    pub replace: bool,
}
