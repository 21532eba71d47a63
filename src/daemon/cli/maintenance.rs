//! Arguments of the commands that answer questions before maintenance.

use clap::Args;

use super::{ReportFormat, SeedArguments, parse_addresses, parse_exporter_address};
use rce_analysis::maintenance::slot_moves::Measure;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::server_version::ServerVersion;
use rce_operations::node_selection::NodeNames;

/// Arguments of the command `ok-to-stop`.
#[derive(Args, Clone)]
pub struct OkToStop {
    /// Nodes to stop at the same time: host:port, host (all nodes there), node id, or pod name
    #[arg(value_name = "NODE", required_unless_present = "zones", value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Also stop all nodes of this availability zone (Valkey); can be repeated
    #[arg(long = "zone", value_name = "ZONE")]
    pub zones: Vec<String>,
    /// Address of any node of the cluster; can be repeated. Without it the configured clusters are queried; if there are none,
    /// NODE is the seed
    #[arg(long = "seed", value_name = "SEED", value_parser = parse_addresses)]
    pub seeds: Vec<String>,
    /// Ask this running exporter and query no node: HOST:19121, or its URL
    #[arg(long, value_name = "URL", value_parser = parse_exporter_address, conflicts_with = "seeds")]
    pub exporter: Option<url::Url>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
}

impl OkToStop {
    /// The names of the nodes.
    pub fn names(&self) -> NodeNames {
        NodeNames { nodes: self.nodes.clone(), zones: self.zones.clone() }
    }

    /// The seeds, if no cluster is configured: the nodes themselves, unless they are given by id.
    pub(super) fn nodes_as_seeds(&self) -> Vec<String> {
        self.nodes.iter().filter(|name| NodeId::parse(name.as_bytes()).is_none()).cloned().collect()
    }
}

/// Accepts the name of a node. It refuses a URL with a password, because reports print the name.
fn parse_node(text: &str) -> Result<String, String> {
    if let Some(address) = Address::from_node_table(text) {
        return Ok(address.to_string());
    }
    if text.contains('@') && !text.starts_with("unix://") {
        return Err("wanted host:port, host, node id or pod name, without user and password".to_owned());
    }
    parse_addresses(text)
}

/// The commands below `plan`. They print steps and commands, and run nothing.
#[derive(Clone, clap::Subcommand)]
pub enum Plan {
    /// Print an order in which the nodes can be restarted without errors for clients. The exit code is 0 if all nodes can be
    /// restarted, 1 if some nodes cannot, and 3 if the exporter cannot tell
    Restart(PlanRestart),
    /// Print which slots to move so that the primaries are balanced. If there are no measurements for single slots, the plan
    /// assumes that all slots have the same load. The exit code is 0 if the plan reaches its goal, 1 if it reaches only a part
    /// of the goal, and 3 if there is no plan
    Rebalance(PlanRebalance),
    /// Print which slots to move so that a primary is empty and can be removed. The exit codes are the same as for `plan
    /// rebalance`
    Drain(PlanDrain),
}

impl Plan {
    pub(super) fn seeds(&self) -> &SeedArguments {
        match self {
            Self::Restart(plan) => &plan.seeds,
            Self::Rebalance(plan) => &plan.seeds,
            Self::Drain(plan) => &plan.seeds,
        }
    }
}

/// Arguments of the command `plan restart`.
#[derive(Args, Clone)]
pub struct PlanRestart {
    /// Seeds of the cluster. Without seeds, the configured clusters are used.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Only nodes of this availability zone (Valkey); can be repeated
    #[arg(long = "zone", value_name = "ZONE")]
    pub zones: Vec<String>,
    /// Only nodes whose server is older than this version, such as 8.6.3
    #[arg(long, value_name = "VERSION")]
    pub below_version: Option<ServerVersion>,
    /// Keep polling, and print the next step whenever it changes, until all nodes are restarted
    #[arg(long)]
    pub watch: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
}

/// Arguments of the command `plan rebalance`.
#[derive(Args, Clone)]
pub struct PlanRebalance {
    /// Seeds of the cluster. Without seeds, the configured clusters are used.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// What all primaries get the same share of
    #[arg(long, value_enum, default_value = "slots")]
    pub by: Measure,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
}

/// Arguments of the command `plan drain`.
#[derive(Args, Clone)]
pub struct PlanDrain {
    /// The primary to empty: host:port, node id, or pod name. If no cluster is configured and no seed is given, it is the seed
    #[arg(value_name = "NODE", value_parser = parse_node)]
    pub node: String,
    /// Seeds of the cluster. Without seeds, the configured clusters are used.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
}
