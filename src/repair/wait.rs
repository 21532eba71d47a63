//! `repair wait`: waits for a node that is restarted, and changes nothing.

use std::sync::Arc;
use std::time::Duration;

use super::error::{RepairError, Result};
use super::session::Session;
use rce_analysis::maintenance::restart_plan::limit_restart;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_keys;
use rce_cluster::shard::is_loss;
use rce_operations::arguments::Wait;
use rce_operations::nodes::find_node;
use rce_operations::restarts::{can_appear, find_restarted};
use rce_operations::server_state::Reliance;

/// Time between two polls. The wait can take minutes, and each poll connects to all nodes.
const PAUSE: Duration = Duration::from_secs(2);

pub(super) async fn run(session: &mut Session, arguments: &Wait) -> Result<()> {
    let Wait { node, old_process } = arguments;
    can_appear(&session.view, node)?;
    session.set_failure_note(
        "plan",
        Some("Way forward: Do not go on with the plan. Run `check` for the next steps.".to_owned()),
    );

    let first = Arc::clone(&session.view);
    let member = find_node(&first, node).ok();
    // The primary is watched, too: if it lost its keys meanwhile, the restarted replica would copy the loss and still look complete.
    let primary = member
        .and_then(|member| first.primary_of(member))
        .filter(|primary| primary.is_up() && primary.is_primary());
    if let Some(target) = primary.and_then(Member::replies_at) {
        session.watch(target, Reliance::RoleAndKeys).await?;
    }

    let seconds = session.view.members.iter().map(limit_restart).max().unwrap_or_default();
    let find = |view: &ClusterView| find_restarted(view, node, old_process.as_deref());
    let what = format!("{node} to restart and get all data");
    session.wait_with_pauses(&what, Duration::from_secs(seconds), PAUSE, |view| find(view).ok()).await;
    let why = |why| RepairError::Failed(format!("{node} is not back after {seconds} s: {why}."));
    let target = find(&session.view).map_err(why)?;

    let restarted = find_node(&session.view, node).ok().filter(|node| node.is_primary());
    let counts = member
        .filter(|member| !member.is_loading())
        .and_then(Member::keys)
        .zip(restarted.and_then(Member::keys));
    if let Some((before, now)) = counts.filter(|(before, now)| is_loss(*before, *now)) {
        return Err(RepairError::Failed(format!(
            "{node} had {}, and is back with {now}.",
            format_keys(before)
        )));
    }

    session.conclude(format!("{node} is back at {target}, and has all data.")).await
}
