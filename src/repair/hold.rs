//! The operations `hold` and `release`.

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::session::Session;
use crate::cli::repair::{Hold, Release};
use crate::model::address::Target;
use crate::model::shell_quote::quote_for_shell;
use crate::repair_plan::decision::Announcement;
use crate::repair_plan::holds::{SyncSettings, announce_change, check_release};

pub(super) async fn run_hold(session: &mut Session, arguments: &Hold) -> Result<()> {
    let mut server = session.wait_for_named_server(&arguments.node, false).await?;
    let (target, now) = (server.target.clone(), read_settings(&mut server).await?);
    let wanted = now.to_held(&session.view);
    let way_back = format!("`repair release {}`", quote_for_shell(&target.to_string()));
    if now != wanted {
        let announcement = Announcement::new(format!("Hold back the full syncs of {target}."))
            .caution(format!("No replica gets a full sync until `repair rejoin` or {way_back}."));
        session.confirm(&announce_change(announcement, &target, now, wanted)).await?;
        hold(session, &target).await?;
    }
    session.print(format!("{target} holds back its full syncs. A restart of that server ends the hold."));
    Ok(())
}

pub(super) async fn run_release(session: &mut Session, arguments: &Release) -> Result<()> {
    let mut server = session.wait_for_named_server(&arguments.node, false).await?;
    let (target, now) = (server.target.clone(), read_settings(&mut server).await?);
    if !now.is_hold() {
        session.print(format!("{target} does not hold back its full syncs."));
        return Ok(());
    }
    let announcement = Announcement::new(format!("Allow the full syncs of {target} again."))
        .caution("A replica that needs a full sync then deletes its keys.");
    let announcement = announce_change(announcement, &target, now, now.to_released(&session.view));
    loop {
        if !arguments.discard_keys {
            check_release(&*session.reach_cluster().await?, &target)?;
        }
        if !session.confirm(&announcement).await? {
            return release(session, &target).await;
        }
    }
}

/// Holds back the full syncs of a server, and proves it. It does not ask. If the run fails later, the hold stays and is named.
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

/// Ends the hold of a server, if it has one, and proves it. It neither asks nor looks for replicas that wait with keys.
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
    server.call(&now.to_command(wanted)).await?;
    session.has_changed = true;
    if read_settings(server).await? != wanted {
        return Err(RepairError::Failed(format!(
            "{} has not taken the settings for full syncs.",
            server.target
        )));
    }
    Ok(())
}
