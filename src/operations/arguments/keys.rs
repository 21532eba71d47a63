//! Arguments of the operations on keys.

use std::path::PathBuf;

use clap::Args;

use super::values::{parse_node, parse_path, parse_source};

/// Arguments of `repair save`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Save {
    /// The node: its address, its id, or the beginning of its id
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// A file that does not exist yet, or - for standard output. Without it, the node runs BGSAVE
    #[arg(value_parser = parse_path)]
    pub file: Option<PathBuf>,
    /// Let the node rewrite its AOF instead of its RDB file
    #[arg(long, conflicts_with = "file")]
    pub aof: bool,
}

/// Arguments of `repair restore`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Restore {
    /// A file of `save`, - for standard input, or the address of a standalone server that has loaded an RDB file or an AOF
    #[arg(value_parser = parse_source)]
    pub source: String,
    /// Address of any node of the cluster
    #[arg(value_parser = parse_node)]
    pub seed: String,
    /// Restore only if the servers prove a loss since the save, such as a flush or a start without keys. Fail if they cannot tell
    #[arg(long)]
    pub if_lost: bool,
}

/// Arguments of `repair hold`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The server that other nodes would copy
    #[arg(value_parser = parse_node)]
    pub node: String,
}

/// Arguments of `repair release`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// The server that holds back its full syncs
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// Release the hold although a replica with keys waits for a full sync. That replica deletes its keys
    #[arg(long)]
    pub discard_keys: bool,
}

/// Arguments of `repair rejoin`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Rejoin {
    /// The node that returns, or the primary with the hold
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// The file for the saved keys, which is empty if there are none. A file of an earlier incident is renamed [default: a new file in the current directory]
    #[arg(long, value_parser = parse_path)]
    pub file: Option<PathBuf>,
    /// The primary with the hold. It is also released if NODE does not return
    #[arg(long, value_parser = parse_node)]
    pub primary: Option<String>,
    /// Only save the keys, and count those that the cluster lacks
    #[arg(long)]
    pub no_restore: bool,
}

/// Arguments of `repair move-orphans`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct MoveOrphans {
    /// The primary that has keys in the slots of other primaries
    #[arg(value_parser = parse_node)]
    pub node: String,
}

/// Arguments of `repair cut-aof`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct CutAof {
    /// The copy of an AOF: a file, or the directory with the manifest
    #[arg(value_parser = parse_path)]
    pub file: PathBuf,
    /// The number of flush commands to cut off, counted from the end
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub flushes: u32,
}

/// Arguments of `repair saved`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Saved {
    /// The file to write to standard output
    #[arg(value_parser = parse_path)]
    pub file: Option<PathBuf>,
    /// Remove the file instead
    #[arg(long, requires = "file")]
    pub remove: bool,
}
