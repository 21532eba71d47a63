//! The operation `rejoin`: saves the nodes that wait for a full sync, restores the newest copy, and ends the holds of their shard.

pub(super) mod arrival;
mod decision;
mod files;
mod outcome;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use super::error::{RepairError, Result};
use super::session::{NODE_WAIT, Session};
use super::{hold, restore, save};
use files::{Files, escape_dash, is_saved_by_group};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::{format_keys, join_first};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::slots::SlotSet;
use rce_operations::arguments::{Operation, Rejoin};
use rce_operations::decision::{Announcement, Refusal};
use rce_operations::holds::{SyncSettings, announce_change, check_unseen_replicas};
use rce_operations::nodes::find_target;
use rce_operations::rejoin::absent::has_returned;
use rce_operations::rejoin::links::{Protection, find_primary_to_hold};
use rce_operations::rejoin::{
    describe_membership, have_requested_full_syncs, is_outdated_primary, list_endangered_nodes,
    list_possible_holders, needs_replicas_to_write,
};

/// How long to wait for a replica to request a sync from its primary. A replica tries to connect once a second.
const REQUEST_WAIT: Duration = Duration::from_secs(3);

/// Saves the nodes that wait for a full sync with keys, restores the missing keys, and releases the holds of the shard.
pub(super) async fn run(session: &mut Session, arguments: &Rejoin) -> Result<()> {
    let arguments = Rejoin { file: arguments.file.as_deref().map(escape_dash), ..arguments.clone() };
    let mut files = Files::new(&arguments);
    let result = bring_back(session, &mut files).await;

    if matches!(result, Err(RepairError::NeedsOwnFile(_))) {
        show_way_through_own_files(session, &files);
    }

    let has_not_begun = result.as_ref().is_err_and(|error| {
        error.needs_other_login()
            || matches!(error, RepairError::Cancelled | RepairError::Invalid(_))
            || matches!(error, RepairError::Refused(Refusal::UnknownNode(_) | Refusal::AmbiguousNode(_)))
    });
    let leaves_files = !has_not_begun && !session.terminal.is_dry_run;
    let left = if leaves_files { outcome::leave_file(session, &mut files).await } else { Ok(()) };

    let missed_keys = result?;
    if leaves_files {
        outcome::record_ends(session, &files, missed_keys.is_some()).await;
    }

    let Some(text) = missed_keys else { return left };
    session.set_way_forward([]);
    Err(RepairError::Failed(text))
}

/// Makes the run end with the steps for all nodes that wait at its holds and are not saved. The holds stay.
fn show_way_through_own_files(session: &mut Session, files: &Files<'_>) {
    let view = &session.view;
    let name = |node: &Member| session.write_address(node).unwrap_or_else(|| node.id.to_string());
    let waiting = list_endangered_nodes(view, &files.holders);
    let nodes = Vec::from_iter(waiting.into_iter().filter(|node| !files.saved.contains(&node.id)).map(name));
    let holders = Vec::from_iter(files.holders.iter().map(|holder| session.write_target(holder)));
    save::own_file::show_way(session, &nodes, &holders);
}

/// Saves and restores the endangered keys, ends the holds, and waits until the node of the call and all saved nodes have synced.
/// Returns a description of the keys that the node deleted before they could be saved, if there are any.
async fn bring_back(session: &mut Session, files: &mut Files<'_>) -> Result<Option<String>> {
    let arguments = files.arguments;

    // The holds are looked up before the wait, so that the run can name them if a signal ends it.
    find_holders(session, arguments).await?;
    if session.rejoin_group.is_some() {
        require_return(session, &arguments.node).await?;
    }

    let node = match session.wait_for_node(&arguments.node).await {
        Ok(id) => Some(id),
        Err(error) if session.rejoin_group.is_some() => return Err(error),
        Err(RepairError::NoReply { .. }) => None,
        Err(RepairError::Refused(Refusal::UnknownNode(_))) if arguments.primary.is_some() => None,
        Err(error) => return Err(error),
    };
    if let Some(id) = node {
        wait_until_settled(session, id).await?;
        wait_for_loading_nodes(session, id).await?;
    }

    let protection = node.map(|id| find_protection(session, id)).unwrap_or_default();
    let deleted_keys = node.and_then(|id| outcome::describe_deleted_keys(session, arguments, id));
    let mut held = find_holders(session, arguments).await?;
    let late_hold = find_late_hold(session, node, &held).await?;
    let is_hold_late = late_hold.is_some();
    held.extend(late_hold);

    files.named = node;
    files.holders = held.iter().map(|(holder, _)| holder.clone()).collect();
    if held.is_empty() && node.is_some_and(|id| is_saved_by_group(session, id)) {
        session.print("Its keys are saved, and the hold has ended.");
    } else if held.is_empty() {
        session.print("No server of the shard holds back a full sync, so no key is saved or restored.");
    } else if let Err(error) = rescue(session, files, &held).await {
        if !is_hold_late {
            return Err(error);
        }

        let has_lost_race = await_sync_after_lost_race(session, files, &error).await;
        if !has_lost_race {
            return Err(error);
        }

        // The node has synced before it could be saved. The second attempt saves the other nodes, and ends the holds.
        rescue(session, files, &held).await?;
    }

    let Some(node) = node else {
        let again = held
            .iter()
            .map(|(holder, _)| format!(" Before it returns, run `repair hold {}` again.", quote(holder)));
        return Err(RepairError::Failed(format!(
            "{} has not come back.{}",
            arguments.node,
            String::from_iter(again)
        )));
    };

    for id in BTreeSet::from_iter(files.saved.iter().copied().chain([node])) {
        prove_membership(session, id).await?;
    }
    let missed_keys = outcome::describe_missed_keys(session, files, node, protection).await;
    Ok(missed_keys.or(deleted_keys))
}

/// Finds out whether a hold has protected the keys of a node that has returned. With `--each`, the state at the node's arrival is
/// preferred, because an earlier call may have ended the hold since.
fn find_protection(session: &Session, id: NodeId) -> Protection {
    let at_arrival = session.rejoin_group.as_ref().and_then(|group| group.find_node(id));
    match at_arrival.map(|node| node.protection) {
        None | Some(Protection::None) => session
            .view
            .member(id)
            .map(|node| Protection::from_member(&session.view, node))
            .unwrap_or_default(),
        Some(protection) => protection,
    }
}

/// Finds a primary that still needs a hold because the node of the call is about to sync from it, and reads its settings. After a
/// reshard or another failover, the node can follow another primary than the one that got the hold.
async fn find_late_hold(
    session: &Session,
    node: Option<NodeId>,
    held: &[(Target, SyncSettings)],
) -> Result<Option<(Target, SyncSettings)>> {
    let unsaved = node.filter(|id| !is_saved_by_group(session, *id)).and_then(|id| session.view.member(id));
    let primary = unsaved.and_then(|node| find_primary_to_hold(&session.view, node));
    let Some(target) = primary.and_then(Member::replies_at) else { return Ok(None) };
    if held.iter().any(|(holder, _)| holder == target) {
        return Ok(None);
    }

    let settings = hold::read_settings(&mut session.connect(target).await?).await?;
    Ok(Some((target.clone(), settings)))
}

/// Checks whether the save of the named node has failed because its full sync began before the hold was set. If so, it waits for the
/// end of that sync, and returns true if the node has rejoined.
async fn await_sync_after_lost_race(session: &mut Session, files: &Files<'_>, error: &RepairError) -> bool {
    let Some(id) = files.named.filter(|id| !files.saved.contains(id)) else { return false };
    if !matches!(error, RepairError::Failed(_) | RepairError::ErrorReply { .. }) {
        return false;
    }

    let view = session.look().await;
    let Some(node) = view.member(id).filter(|node| node.is_loading() || node.is_link_up()) else {
        return false;
    };
    if let Some(target) = node.replies_at() {
        session.stop_watching(target);
    }
    prove_membership(session, id).await.is_ok()
}

/// Fails if a node of `--each` has stayed away. The run has waited for it already.
async fn require_return(session: &Session, name: &str) -> Result<()> {
    let node = session.find(name).await.ok().and_then(|id| session.view.member(id));
    if node.is_some_and(|node| node.is_loading() || has_returned(&session.view, node)) {
        return Ok(());
    }

    Err(RepairError::Failed(format!(
        "{name} has not come back, so each hold that it may need stays. Run the same command again when it is back. If it is gone \
         permanently, end these holds with `repair release`."
    )))
}

/// Why a call of `--each` keeps the hold of a server; `None` if the hold may end.
fn describe_kept_hold(session: &Session, holder: &Target) -> Option<String> {
    let awaited = session.rejoin_group.as_ref()?.list_awaited(&session.view, holder);
    if awaited.is_empty() {
        return None;
    }

    Some(format!(
        "The hold of {holder} stays, because these absent nodes may need it: {}. If they are gone permanently, run `repair release {}`.",
        join_first(&awaited, 5),
        quote(holder)
    ))
}

/// The servers that hold back a sync for the shard, with their settings.
async fn find_holders(session: &mut Session, arguments: &Rejoin) -> Result<Vec<(Target, SyncSettings)>> {
    let node = session.find(&arguments.node).await.ok().and_then(|id| session.view.member(id));
    let mut targets = node.map(|node| list_possible_holders(&session.view, node)).unwrap_or_default();
    if let Some(primary) = &arguments.primary {
        let target = find_target(&session.view, primary)?;
        let is_silent = session.view.members.iter().any(|member| {
            !member.is_up() && member.query_error().is_some() && member.replies_at() == Some(&target)
        });
        if !is_silent {
            targets.insert(target);
        }
    }

    let mut held = Vec::new();
    for target in targets {
        match async { hold::read_settings(&mut session.connect(&target).await?).await }.await {
            Ok(settings) => {
                session.record_hold(&target, settings.is_hold());
                if settings.is_hold() {
                    held.push((target, settings));
                }
            }
            Err(RepairError::NoReply { .. }) => {
                session.print(format!("{target} does not reply, so it may still have a hold."));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(held)
}

/// Waits until an old primary that has returned becomes a replica of its successor. Only then can a poll show that it needs a full
/// sync.
async fn wait_until_settled(session: &mut Session, id: NodeId) -> Result<()> {
    let is_settled = |view: &ClusterView| {
        view.member(id).is_some_and(|node| node.is_up() && !is_outdated_primary(view, node))
    };
    if is_settled(&session.view) {
        return Ok(());
    }

    let name = name_node(session, id);
    let limit = session.topology_wait();
    let settled = session
        .wait_for("the old primary to become a replica", limit, |view| is_settled(view).then_some(()))
        .await;
    if settled.is_some() {
        return Ok(());
    }

    Err(RepairError::Failed(format!(
        "{name} and another primary still claim the same slots. Repair the network between them first."
    )))
}

/// Waits for the other nodes that are still loading their data and may depend on the same hold as this node, so that the hold does not
/// end before they are saved.
async fn wait_for_loading_nodes(session: &mut Session, id: NodeId) -> Result<()> {
    let view = std::sync::Arc::clone(&session.view);
    let holders = view.member(id).map(|node| list_possible_holders(&view, node)).unwrap_or_default();
    for other in view.members.iter().filter(|other| other.is_loading()) {
        if list_possible_holders(&view, other).iter().any(|holder| holders.contains(holder)) {
            session.wait_for_node(&other.id.to_string()).await?;
            wait_until_settled(session, other.id).await?;
        }
    }
    Ok(())
}

/// Asks the person, saves the endangered nodes, restores their keys, and releases the holds. A server in `held` that has no hold yet
/// gets one first.
async fn rescue(session: &mut Session, files: &mut Files<'_>, held: &[(Target, SyncSettings)]) -> Result<()> {
    let arguments = files.arguments;
    let named = files.named;
    let holders = files.holders.clone();
    let have_requested = |view: &ClusterView| have_requested_full_syncs(view, &holders).then_some(());
    if have_requested(&session.view).is_none() {
        session.wait_for("the replicas to call their primary", REQUEST_WAIT, have_requested).await;
    }

    let first = files.create_next(session).await?;
    let name = first.as_ref().map(|file| &*file.writer.name);
    let announcement = announce(session, arguments, held, name, named.is_none()).await?;
    if named.is_none() {
        session.ask_separately();
    }
    let has_waited = session.confirm(&announcement).await?;
    for (holder, settings) in held {
        if !settings.is_hold() {
            hold::hold(session, holder).await?;
        }
    }
    if has_waited {
        session.reach_cluster().await?;
    }

    let newest = files.save_all(session, first).await?;
    let saved = &files.saved;
    let Some((restore, keys)) = newest else {
        return release_all(session, &holders, saved).await;
    };

    let path = PathBuf::from(&restore.source);
    let again = Operation::Rejoin(arguments.clone());
    session.set_way_forward([Operation::Restore(restore), again.clone()]);

    // While the hold stays, a run that is interrupted can simply be repeated. So it is released last, if the cluster allows that.
    if needs_replicas_to_write(&session.view, &holders) {
        release_all(session, &holders, saved).await?;
        for id in saved {
            prove_membership(session, *id).await?;
        }
    }

    let restored = match restore::restore_file(session, &path, keys, &SlotSet::all()).await {
        Ok(tally) => session.conclude(tally.to_string()).await,
        Err(error) => Err(error),
    };
    match restored {
        Ok(()) => session.set_way_forward([again]),
        Err(error) if error.needs_other_login() => return Err(error),
        // The restore has failed, but the holds end anyway: the keys are safe in the file, and the shard needs its replicas.
        Err(error) => {
            if let Err(release_error) = release_all(session, &holders, saved).await {
                session.print(release_error.to_string());
            }
            return Err(error);
        }
    }

    release_all(session, &holders, saved).await
}

/// Builds the announcement of what `rescue` will do. It also checks that the login may release the holds.
async fn announce(
    session: &Session,
    arguments: &Rejoin,
    held: &[(Target, SyncSettings)],
    file: Option<&str>,
    is_away: bool,
) -> Result<Announcement> {
    let mut announcement = Announcement::new(match (is_away, file) {
        (true, _) => format!("{} does not reply. If it is gone permanently, end the hold.", arguments.node),
        (false, Some(file)) if arguments.no_restore => {
            format!("Save the keys that a full sync would delete to {file}, and end the hold.")
        }
        (false, Some(file)) => {
            format!("Save the keys that a full sync would delete to {file}, restore them, and end the hold.")
        }
        (false, None) => "No node waits for a full sync with keys. End the hold.".to_owned(),
    });

    for (holder, now) in held.iter().filter(|(_, now)| !now.is_hold()) {
        announcement =
            announce_change(announcement, holder, *now, now.to_held(&session.view)).caution(format!(
                "{holder} has no hold yet, so the full sync of {} can begin at any moment.",
                arguments.node
            ));
    }

    let holders = Vec::from_iter(held.iter().map(|(holder, _)| holder.clone()));
    let endangered = list_endangered_nodes(&session.view, &holders);
    for node in &endangered {
        let mut server = session.connect_to(node.id).await?;
        // Any other run sets the missing holds before it refuses a save.
        if session.terminal.is_dry_run {
            save::check_in_advance(session, &server.target).await?;
        }
        announcement = save::announce(session, announcement, &mut server).await?;
    }
    if file.is_some() && !arguments.no_restore {
        let keys = format_keys(endangered.iter().filter_map(|node| node.keys()).sum());
        announcement = restore::announce(
            announcement,
            &session.view,
            &format!("the {keys} of {}", join_first(&endangered, 5)),
        );
    }

    for (holder, now) in held {
        if let Some(text) = describe_kept_hold(session, holder) {
            announcement = announcement.caution(text);
            continue;
        }

        let now = if now.is_hold() { *now } else { now.to_held(&session.view) };
        let wanted = now.to_released(&session.view);
        session.connect(holder).await?.check_permission(&now.to_commands(wanted)[0]).await?;
        announcement = announce_change(announcement, holder, now, wanted);
    }

    if is_away {
        announcement = announcement
            .caution(format!("If {} returns later, it deletes the keys that only it has.", arguments.node));
    }
    Ok(announcement)
}

/// Releases the holds, unless a node that is not saved has begun to wait meanwhile. Fails if a hold stays for an absent node.
async fn release_all(session: &mut Session, holders: &[Target], saved: &[NodeId]) -> Result<()> {
    let mut kept = Vec::new();
    for holder in holders {
        let info = session.connect(holder).await?.read_info().await?;
        let view = session.reach_cluster().await?;
        if let Some(node) = list_endangered_nodes(&view, holders)
            .iter()
            .find(|node| !saved.contains(&node.id) && !is_saved_by_group(session, node.id))
        {
            return Err(RepairError::Failed(format!(
                "{node} has returned with keys meanwhile. Run the command again."
            )));
        }
        if let Some(text) = describe_kept_hold(session, holder) {
            kept.push(text);
            continue;
        }

        check_unseen_replicas(&view, holder, &info)?;
        hold::release(session, holder).await?;
    }

    if kept.is_empty() { Ok(()) } else { Err(RepairError::Failed(kept.join(" "))) }
}

/// Waits until a node is a replica with a working link, or a primary that serves its slots. The wait is extended as long as a full sync
/// makes progress.
async fn prove_membership(session: &mut Session, id: NodeId) -> Result<()> {
    let measure_sync = |view: &ClusterView| {
        let node = view.member(id);
        let primary = node.and_then(|node| view.primary_of(node));
        let fields = [
            (node, "master_sync_read_bytes"),
            (node, "loading_loaded_bytes"),
            (primary, "current_save_keys_processed"),
        ];
        fields.map(|(member, field)| {
            member.and_then(Member::info).and_then(|info| info.unsigned(field)).unwrap_or(0)
        })
    };

    let name = name_node(session, id);
    let mut limit = session.topology_wait();
    loop {
        let before = measure_sync(&session.view);
        if let Some(text) = session
            .wait_for(&format!("{name} to copy its primary"), limit, |view| describe_membership(view, id))
            .await
        {
            session.print(text);
            return Ok(());
        }

        let after = measure_sync(&session.view);
        if before.iter().zip(after).all(|(before, after)| after <= *before) {
            let text = format!(
                "{name} is neither a replica with a link nor a primary that serves slots. Run `check` for the reason."
            );
            return Err(RepairError::Failed(text));
        }
        limit = NODE_WAIT;
    }
}

fn name_node(session: &Session, id: NodeId) -> String {
    session.view.member(id).map_or_else(|| id.to_string(), Member::to_string)
}

fn quote(target: &Target) -> String {
    quote_for_shell(&target.to_string()).into_owned()
}
