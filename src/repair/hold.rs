//! The operations `hold` and `release`.

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_operations::arguments::{Hold, Release};
use rce_operations::decision::Announcement;
use rce_operations::holds::{
    SyncSettings, announce_change, check_release, check_unseen_replicas, describe_endangered_replica,
    find_useless_hold,
};
use rce_operations::server_state::Reliance;

pub(super) async fn run_hold(session: &mut Session, arguments: &Hold) -> Result<()> {
    let mut server = session.wait_for_named_server(&arguments.node, false).await?;
    let target = server.target.clone();
    let now = read_settings(&mut server).await?;
    let wanted = now.to_held(&session.view);

    session.watch(&target, Reliance::Role).await?;
    let risk = find_useless_hold(&session.view, &target, &server.read_info().await?);
    session.check_risks(risk.as_slice())?;

    if now != wanted {
        let way_back = format!("`repair release {}`", quote_for_shell(&target.to_string()));
        let announcement = Announcement::new(format!("Hold back the full syncs of {target}.")).note(format!(
            "No replica gets a full sync until `repair rejoin NODE --no-restore` or {way_back}."
        ));
        session.confirm(&announce_change(announcement.risk(risk), &target, now, wanted)).await?;
        hold(session, &target).await?;
    }

    session
        .conclude(format!("{target} holds back its full syncs. A restart of that server ends the hold."))
        .await
}

pub(super) async fn run_release(session: &mut Session, arguments: &Release) -> Result<()> {
    let target = session.wait_for_named_server(&arguments.node, false).await?.target;
    if !ask_and_release(session, &target, arguments.discard_keys).await? {
        session.print(format!("{target} does not hold back its full syncs."));
    }
    Ok(())
}

/// Asks the person, and ends the hold of a server. Unless `discards_keys` is set, it refuses if a full sync would delete keys of a
/// replica. Returns whether it has ended a hold.
pub(super) async fn ask_and_release(
    session: &mut Session,
    target: &Target,
    discards_keys: bool,
) -> Result<bool> {
    loop {
        let mut server = session.connect(target).await?;
        let now = read_settings(&mut server).await?;
        if !now.is_hold() {
            session.record_hold(target, false);
            return Ok(false);
        }

        let info = server.read_info().await?;
        let view = session.look().await;
        if !discards_keys {
            check_release(&view, target)?;
            check_unseen_replicas(&view, target, &info)?;
        }

        let mut announcement = Announcement::new(format!("Allow the full syncs of {target} again."))
            .note("A replica that needs a full sync then deletes its keys.");
        announcement.cautions.extend(describe_endangered_replica(&view, target));
        if !session.confirm(&announce_change(announcement, target, now, now.to_released(&view))).await? {
            release(session, target).await?;
            return Ok(true);
        }
    }
}

/// Holds back the full syncs of a server without asking, and reads the settings back to verify them. If the run fails later, the hold
/// stays in place, and the final message mentions it.
pub(super) async fn hold(session: &mut Session, target: &Target) -> Result<()> {
    let mut server = session.connect(target).await?;
    let now = read_settings(&mut server).await?;
    let wanted = now.to_held(&session.view);
    session.record_hold(target, true);
    let result = change_settings(session, &mut server, now, wanted).await;
    if matches!(result, Err(RepairError::Denied { .. } | RepairError::ErrorReply { .. })) {
        session.record_hold(target, now.is_hold());
    }
    result
}

/// Ends the hold of a server, if it has one, and reads the settings back to verify them. It does not ask the person, and does not check
/// whether a replica would lose keys.
pub(super) async fn release(session: &mut Session, target: &Target) -> Result<()> {
    let mut server = session.connect(target).await?;
    let now = read_settings(&mut server).await?;
    if now.is_hold() {
        let wanted = now.to_released(&session.view);
        change_settings(session, &mut server, now, wanted).await?;
        session.print(format!("{target} allows full syncs again."));
    }
    session.record_hold(target, false);
    Ok(())
}

pub(super) async fn read_settings(server: &mut Connection) -> Result<SyncSettings> {
    let reply = server.call(&["CONFIG", "GET", "repl-diskless-sync*"]).await?;
    SyncSettings::from_settings(|name| reply.get(name)?.text())
        .ok_or_else(|| server.reject_reply("CONFIG GET"))
}

async fn change_settings(
    session: &mut Session,
    server: &mut Connection,
    now: SyncSettings,
    wanted: SyncSettings,
) -> Result<()> {
    server.call_all(&now.to_commands(wanted)).await?;
    session.has_changed = true;

    if read_settings(server).await? != wanted {
        return Err(RepairError::Failed(format!(
            "{} has not taken the settings for full syncs.",
            server.target
        )));
    }
    Ok(())
}
