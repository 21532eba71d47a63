//! Arguments of the command `repair` and of its operations.

mod command_line;
mod each;
mod keys;
mod topology;
mod values;

use clap::Args;

use super::nodes::{is_id, parse_target};
pub use keys::{CutAof, Hold, MoveOrphans, Rejoin, Release, Restore, Save, Saved};
use rce_cluster::model::address::{SEPARATE_PORT, is_port};
pub use topology::{Assign, CloseSlots, CopyFunctions, Forget, Meet, Promote, Resync, Set, Wait};
use values::parse_node;
pub use values::parse_slots;

/// Arguments of the command `repair`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// What to do.
    #[command(subcommand)]
    pub operation: Operation,
    /// Answer all questions with yes. Required without a terminal
    #[arg(long, global = true, overrides_with = "yes", display_order = 100)]
    pub yes: bool,
    /// Print the commands, and change nothing
    #[arg(long, global = true, display_order = 101)]
    pub dry_run: bool,
    /// Go on although the call would lose keys, stop a shard, have no effect, or mix two clusters
    #[arg(long, global = true, display_order = 101)]
    pub accept_risk: bool,
    /// Work on several nodes: separate them, and their files, by commas. For save, restore, hold, release, rejoin and promote
    #[arg(long, global = true, display_order = 101)]
    pub each: bool,
    /// Address of a further node of the cluster that replies; can be repeated
    #[arg(long = "seed", id = "further_seeds", value_name = "SEED", global = true, value_parser = parse_node, display_order = 102)]
    pub seeds: Vec<String>,
    /// The user whose password is in REDISCLI_AUTH or VALKEYCLI_AUTH [default: operator.username, or default]
    #[arg(long, value_name = "NAME", global = true, display_order = 103)]
    pub user: Option<String>,
}

impl Repair {
    /// Refuses a host and its port as two words. `save HOST 7000` would save the node on the default port into the file `7000`.
    ///
    /// # Errors
    /// One argument is a host without a port, and another one can be a port. A number alone can be a file, or the beginning of an id.
    pub fn refuse_separate_port(&self) -> Result<(), String> {
        let nodes = self.operation.list_nodes().into_iter().chain(&self.seeds);
        let nodes = Vec::from_iter(nodes.flat_map(|list| list.split(',')));
        let has_host_alone = nodes.iter().any(|it| parse_target(it).is_none() && !is_id(it) && !is_port(it));
        if !has_host_alone {
            return Ok(());
        }

        if nodes.into_iter().any(is_port) {
            return Err(format!("Invalid node: {SEPARATE_PORT}."));
        }
        if let Operation::Save(Save { file: Some(file), .. }) = &self.operation
            && file.to_string_lossy().split(',').any(is_port)
        {
            return Err(format!("Invalid file: {SEPARATE_PORT}. If it is a file, write ./ before its name."));
        }
        Ok(())
    }
}

/// The operations of `repair`.
#[derive(Clone, Debug, PartialEq, Eq, clap::Subcommand)]
pub enum Operation {
    /// Copy the keys of a running node into a local file. Without FILE, let the node save them on its own disk
    Save(Save),
    /// Add the keys that the cluster lacks, from a file of `save` or from a temporary server. No key is overwritten
    Restore(Restore),
    /// List the files of `save` in the working directory, print one, or remove one. For containers without a shell
    Saved(Saved),
    /// Hold back the full syncs of a primary, so that a node that returns keeps its keys
    Hold(Hold),
    /// Allow the full syncs of a primary again
    Release(Release),
    /// Save a node that has returned, release the hold, and restore the keys that the cluster lacks
    Rejoin(Rejoin),
    /// Move the keys that a node has in the slots of other primaries to their owners
    MoveOrphans(MoveOrphans),
    /// Cut FLUSHALL or FLUSHDB, and all after it, off the copy of an AOF
    CutAof(CutAof),
    /// Make a replica the primary of its shard
    Promote(Promote),
    /// Give slots without a working owner to a primary
    Assign(Assign),
    /// Finish the migration of open slots, or end it
    CloseSlots(CloseSlots),
    /// Change a setting on several nodes
    Set(Set),
    /// Remove nodes from the node tables of all other nodes at once
    Forget(Forget),
    /// Introduce nodes to a node of the cluster
    Meet(Meet),
    /// Reset a replica that uses SYNC or lacks keys, and let it replicate again
    Resync(Resync),
    /// Copy the function libraries of one node to others
    CopyFunctions(CopyFunctions),
    /// Wait until a restarted node has all data, at whichever address. Nothing is changed
    Wait(Wait),
}

impl Operation {
    /// Lists the arguments that name nodes, beginning with the node through which the cluster is most likely reachable.
    pub fn list_nodes(&self) -> Vec<&String> {
        match self {
            Self::Save(Save { node, .. })
            | Self::Hold(Hold { node })
            | Self::Release(Release { node, .. })
            | Self::MoveOrphans(MoveOrphans { node })
            | Self::Wait(Wait { node, .. })
            | Self::Resync(Resync { node }) => vec![node],
            Self::Restore(restore) => vec![&restore.seed],
            Self::Rejoin(rejoin) => rejoin.primary.iter().chain([&rejoin.node]).collect(),
            Self::CutAof(_) | Self::Saved(_) => Vec::new(),
            Self::Promote(promote) => [&promote.node].into_iter().chain(&promote.replaces).collect(),
            Self::Assign(assign) => assign.to.iter().chain(&assign.from).collect(),
            Self::CloseSlots(close) => [&close.owner].into_iter().chain(&close.target).collect(),
            Self::Set(set) => set.nodes.iter().collect(),
            Self::Forget(forget) => forget.on.iter().chain(&forget.nodes).collect(),
            Self::Meet(meet) => [&meet.guide].into_iter().chain(&meet.nodes).collect(),
            Self::CopyFunctions(copy) => [&copy.source].into_iter().chain(&copy.nodes).collect(),
        }
    }

    /// Lists the arguments that name a node to which commands are sent. Other arguments may be the former address of a dead node.
    pub fn list_receivers(&self) -> Vec<&String> {
        match self {
            Self::Promote(promote) => vec![&promote.node],
            Self::Assign(assign) => assign.to.iter().collect(),
            Self::Forget(forget) => forget.on.iter().collect(),
            Self::Rejoin(rejoin) => vec![rejoin.primary.as_ref().unwrap_or(&rejoin.node)],
            // `meet` checks its other nodes in its own decision, and `wait` sends nothing.
            Self::Meet(meet) => vec![&meet.guide],
            Self::Wait(_) | Self::Restore(_) => Vec::new(),
            _ => self.list_nodes(),
        }
    }

    /// The arguments that stand for the primary of a shard. After a failover, they must name its successor.
    pub fn list_primaries(&mut self) -> Vec<&mut String> {
        match self {
            Self::Hold(Hold { node }) | Self::MoveOrphans(MoveOrphans { node }) => vec![node],
            Self::Restore(restore) => vec![&mut restore.seed],
            Self::Assign(assign) => assign.to.iter_mut().collect(),
            Self::CloseSlots(close) => [&mut close.owner].into_iter().chain(&mut close.target).collect(),
            Self::Meet(meet) if meet.as_replica => vec![&mut meet.guide],
            Self::CopyFunctions(copy) => [&mut copy.source].into_iter().chain(&mut copy.nodes).collect(),
            _ => Vec::new(),
        }
    }

    /// The command without which an operation is impossible. A managed service may refuse it.
    pub fn name_main_command(&self) -> &'static str {
        match self {
            Self::Save(save) if save.aof => "BGREWRITEAOF",
            Self::Save(save) if save.file.is_none() => "BGSAVE",
            Self::Save(_) | Self::Saved(_) => "DUMP",
            Self::Restore(_) | Self::CutAof(_) => "RESTORE",
            Self::Hold(_) | Self::Release(_) | Self::Rejoin(_) | Self::Set(_) => "CONFIG SET",
            // Providers offer a failover only as a test, which cannot replace a broken primary. So that case counts as another command.
            Self::Promote(promote)
                if promote.replaces.is_some() || promote.to_request(None).claims_fault() =>
            {
                "CLUSTER FAILOVER FORCE"
            }
            Self::Promote(_) => "CLUSTER FAILOVER",
            Self::Assign(_) => "CLUSTER ADDSLOTS",
            Self::MoveOrphans(_) | Self::CloseSlots(_) => "CLUSTER SETSLOT",
            Self::Forget(_) => "CLUSTER FORGET",
            Self::Meet(_) => "CLUSTER MEET",
            Self::Resync(_) => "CLUSTER RESET",
            Self::CopyFunctions(_) => "FUNCTION RESTORE",
            Self::Wait(_) => "INFO",
        }
    }
}
