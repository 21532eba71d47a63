//! The operation `resync`.

use std::time::Instant;

use tokio::time::sleep;

use super::plans::{agree, send, send_to_each};
use super::servers::read_server;
use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::{RepairError, Result};
use crate::session::{PAUSE, Session};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_operations::arguments::{Forget, Meet, Operation, Resync, Set, Wait};
use rce_operations::nodes::find_target;
use rce_operations::server_state::Reliance;
use rce_operations::topology::plan::{NodeCommand, list_nodes};
use rce_operations::topology::resync::{self, RESET, write_epoch_bumps, write_forgets};

/// The subject of the note about the settings that a failed run leaves.
const KEPT_SETTINGS: &str = "settings";

pub(crate) async fn run(session: &mut Session, arguments: &Resync) -> Result<()> {
    let old_id = session.wait_for_node(&arguments.node).await?;
    let target = find_target(&session.view, &old_id.to_string())?;

    let decide = async |session: &Session| {
        let mut plan = match resync::decide(&session.view, old_id) {
            Ok(plan) => plan,
            stop => return Ok(stop),
        };
        plan.commands.extend(write_attachment(session, &target, plan.terms).await?);
        plan.commands.extend(write_forgets(&session.view, old_id));
        Ok(Ok(plan))
    };
    let Some(plan) = agree(session, &decide).await? else { return Ok(()) };

    let [meet, replicate] = write_attachment(session, &target, plan.terms).await?;
    let primary = find_target(&session.view, &plan.terms.to_string())?;
    session.watch_as_announced(&primary, Reliance::RoleAndKeys).await?;
    session.watch_as_announced(&target, Reliance::Process).await?;
    set_for_sync(session, &plan.commands).await?;
    send(session, &write_epoch_bumps(&session.view)).await?;

    let mut server = session.connect(&target).await?;
    let settings = keep_settings(session, &target);
    // Once the node is reset, a repetition of this call would be refused, and only its address still names it.
    let address = session.write_target(&target);
    let mut way_forward = vec![
        Operation::Meet(Meet {
            guide: session.write_target(&primary),
            nodes: vec![address.clone()],
            as_replica: true,
        }),
        Operation::Forget(Forget { nodes: vec![old_id.to_string()], on: Vec::new() }),
        Operation::Wait(Wait { node: address, old_process: None }),
    ];
    way_forward.extend(settings.iter().filter_map(|command| to_operation(session, command)));
    session.set_way_forward(way_forward);

    // A server that crashes during the handshake is alone afterwards, so it must meet its primary again.
    session.extend_undo([replicate.clone(), meet.clone()]);
    let id = match reset(session, &mut server, &meet).await {
        Ok(id) => id,
        Err(error) => {
            if error.is_refusal_of("CLUSTER RESET") {
                session.take_undo();
                session.set_way_forward([Operation::Resync(arguments.clone())]);
                release_settings(session, settings);
            }
            return Err(error);
        }
    };

    let knows_primary = |view: &ClusterView| {
        view.member(id)?.row_of(plan.terms).filter(|row| row.is_voting_primary()).map(drop)
    };
    session.wait_for("the handshake", session.topology_wait(), knows_primary).await;
    send(session, &[replicate]).await?;
    session.take_undo();

    forget(session, old_id).await?;
    let outcome = wait_for_sync(session, id).await?;
    release_settings(session, settings);
    session.conclude(outcome.map_err(RepairError::Failed)?).await
}

/// Lets the temporary settings outlast the run, because they protect clients until the replica at `target` is in sync. Returns the
/// commands that set them back.
fn keep_settings(session: &mut Session, target: &Target) -> Vec<NodeCommand> {
    let settings = session.take_undo();
    if settings.is_empty() {
        return settings;
    }

    // This is printed in advance, because nobody reads the last lines of a run that has lost its terminal.
    session
        .print(format!("If this run ends early in any way, send that only when {target} is in sync again."));
    let names = settings.iter().map(|command| format!("{} on {}", command.words[2], command.target));
    let note = format!(
        "These settings keep their temporary values, which protect clients until {target} is in sync: {}. The way forward sets them back.",
        list_nodes(names)
    );
    session.set_failure_note(KEPT_SETTINGS, Some(note));
    settings
}

/// Makes the end of the run set back the settings that [`keep_settings`] has returned.
fn release_settings(session: &mut Session, settings: Vec<NodeCommand>) {
    session.extend_undo(settings);
    session.set_failure_note(KEPT_SETTINGS, None);
}

/// The call of `repair set` that does the same as a `CONFIG SET`.
fn to_operation(session: &Session, command: &NodeCommand) -> Option<Operation> {
    let [_, _, name, value] = &command.words[..] else { return None };
    let nodes = vec![session.write_target(&command.target)];
    Some(Operation::Set(Set { name: name.clone(), value: value.clone(), nodes }))
}

/// Changes the settings among the commands of the plan temporarily.
async fn set_for_sync(session: &mut Session, commands: &[NodeCommand]) -> Result<()> {
    for NodeCommand { target, words } in commands {
        let ["CONFIG", "SET", name, value] = Vec::from_iter(words.iter().map(String::as_str))[..] else {
            continue;
        };

        let mut server = session.connect(target).await?;
        match session.set_temporarily(&mut server, name, value).await {
            Err(RepairError::ErrorReply { .. }) => session.terminal.accept_risk(format!(
                "{target} refuses to set {name}, so clients can miss keys or be refused during the sync."
            ))?,
            result => result?,
        }
    }
    Ok(())
}

/// The commands that make the reset server at `target` a replica of its primary again.
async fn write_attachment(session: &Session, target: &Target, primary: NodeId) -> Result<[NodeCommand; 2]> {
    let server = read_server(session, &find_target(&session.view, &primary.to_string())?).await?;
    Ok([server.write_meet(target), NodeCommand::new(target, "CLUSTER REPLICATE").with(primary)])
}

/// Resets a server, and returns its new id. `meet` is sent in the same pipeline, so that an interruption cannot leave the server outside
/// the cluster.
async fn reset(session: &mut Session, server: &mut Connection, meet: &NodeCommand) -> Result<NodeId> {
    // The reset deletes all keys, which can take long.
    server.patience = LONG_REPLY_TIMEOUT;
    session.has_changed = true;
    server.call_all(&[&NodeCommand::new(&meet.target, RESET).words, &meet.words]).await?;
    Ok(server.read_table().await?.myself)
}

/// Removes the old id from the tables of all nodes that reply.
async fn forget(session: &mut Session, old_id: NodeId) -> Result<()> {
    let start = Instant::now();
    loop {
        let commands = write_forgets(&*session.look().await, old_id);
        if commands.is_empty() {
            return Ok(());
        }
        if Instant::now() >= session.find_deadline(start, session.gossip_wait()) {
            return Err(RepairError::Failed("Some nodes still list the old id.".to_owned()));
        }

        // Since Redis 7.2, a node can have forgotten the id through a peer, and then replies with an error. The next poll decides.
        match send_to_each(session, &commands).await {
            Err(error) if error.needs_other_login() => return Err(error),
            Err(RepairError::ErrorReply { node, code, .. }) if code == "LOADING" => {
                session.wait_for_server(&node, true).await?;
            }
            _ => sleep(PAUSE).await,
        }
    }
}

/// Waits until the full sync of a replica has ended, and returns the result of the resync. The wait begins again while that sync goes on.
async fn wait_for_sync(session: &mut Session, id: NodeId) -> Result<std::result::Result<String, String>> {
    let mut reached = [0; 3];
    loop {
        let outcome = session
            .wait_for("the full sync", session.topology_wait(), |view| resync::find_outcome(view, id))
            .await;
        if let Some(result) = outcome {
            return Ok(result);
        }

        let before = reached;
        for (highest, now) in reached.iter_mut().zip(resync::measure_progress(&session.view, id)) {
            *highest = now.max(*highest);
        }
        if reached == before {
            return Err(RepairError::Failed(
                "The replica has no link yet. Its log has the reason.".to_owned(),
            ));
        }
    }
}
