//! The operation `copy-functions`.

use super::plans::{agree, wait_for_nodes, watch_receivers};
use crate::error::{RepairError, Result};
use crate::session::Session;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_operations::arguments::CopyFunctions;
use rce_operations::server_state::Reliance;
use rce_operations::topology::functions::{Libraries, decide};
use rce_operations::topology::plan::Stop;

pub(crate) async fn run(session: &mut Session, arguments: &CopyFunctions) -> Result<()> {
    let source = session.wait_for_node(&arguments.source).await?;
    let ids = wait_for_nodes(session, &arguments.nodes).await?;
    let decide = async |session: &Session| {
        let mut nodes = Vec::new();
        for id in &ids {
            nodes.push((*id, read_libraries(session, *id).await?));
        }
        Ok(decide(&session.view, &read_libraries(session, source).await?, &nodes, arguments.replace))
    };
    let Some(plan) = agree(session, &decide).await? else { return Ok(()) };

    watch_receivers(session, &plan.commands, Reliance::Role).await?;
    let mut server = session.connect_to(source).await?;
    let dump = server.call_for_value(&["FUNCTION", "DUMP"]).await?;
    let payload = dump.bytes().ok_or_else(|| server.reject_reply("FUNCTION DUMP"))?;

    for command in &plan.commands {
        session
            .connect(&command.target)
            .await?
            .call(&[b"FUNCTION", &b"RESTORE"[..], payload, b"REPLACE"])
            .await?;
        session.has_changed = true;
    }

    let Err(Stop::Done(text)) = decide(session).await? else {
        return Err(RepairError::Failed("The libraries still differ from those of the source.".to_owned()));
    };
    session.conclude(text).await
}

async fn read_libraries(session: &Session, id: NodeId) -> Result<Libraries> {
    let mut server = session.connect_to(id).await?;
    let reply = server.call(&["FUNCTION", "LIST", "WITHCODE"]).await?;
    let libraries = reply.array().into_iter().flatten().map(|library| {
        Some((
            library.get("library_name")?.text()?.to_owned(),
            library.get("library_code")?.bytes()?.to_vec(),
        ))
    });
    libraries.collect::<Option<_>>().ok_or_else(|| server.reject_reply("FUNCTION LIST"))
}
