//! The command lines of procedures, for plans that put them into an order of their own.

use super::placeholders;
use super::procedures::{PROMOTE, Procedure};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::Finding;

/// Returns the command that starts a handover to a replica.
pub(crate) fn write_handover(replica: &Member, view: &ClusterView) -> String {
    // Installed copies of the script `wait-ok-to-stop` look for the words of the command directly after the port.
    write_first_command("hand-over", "REPLICA", replica, view).replace(" -e CLUSTER ", " CLUSTER ")
}

/// Returns the command that waits until a primary has become a replica, and fails if it does not.
pub(crate) fn write_wait_for_demotion(primary: &Member, view: &ClusterView) -> String {
    write_first_command(PROMOTE, "DEMOTED", primary, view)
}

/// The first command of a procedure that is sent to the node with this role.
fn write_first_command(procedure: &str, role: &'static str, node: &Member, view: &ClusterView) -> String {
    let host = format!("{role}_HOST");
    let steps = Procedure::find(procedure).map(Procedure::steps).unwrap_or_default();
    let template = steps.iter().flat_map(|step| &step.commands).find(|line| line.contains(&host));
    let roles = Finding::default().with_nodes(role, [node]);
    let commands = template.map(|line| placeholders::fill_in_command(line, &roles, view)).unwrap_or_default();
    commands.into_iter().next().map(|command| command.line).unwrap_or_default()
}
