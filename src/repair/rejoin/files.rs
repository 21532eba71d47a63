//! Saves each node that waits at a hold to a file of its own.

use std::path::PathBuf;

use super::decision::offer_restore;
use crate::error::{RepairError, Result};
use crate::key_file::file_writer::{KeyWriter, is_file_of_save, name_with_time};
use crate::save;
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::formats::format_keys;
use rce_diagnosis::operations::arguments::{Rejoin, Restore};
use rce_diagnosis::operations::nodes::find_target;
use rce_diagnosis::operations::rejoin::{find_newer_copy, list_newest_first};

/// The file for one node. `wanted` is the name of an earlier file, which it takes when it is complete.
pub(super) struct NodeFile {
    node: NodeId,
    wanted: Option<PathBuf>,
    pub(super) writer: KeyWriter,
}

/// The saves of one call.
pub(super) struct Files<'a> {
    pub(super) arguments: &'a Rejoin,
    pub(super) holders: &'a [Target],
    /// The node of the call, if it has returned.
    pub(super) named: Option<NodeId>,
    pub(super) saved: Vec<NodeId>,
}

impl Files<'_> {
    fn find_next(&self, session: &Session) -> Option<NodeId> {
        let nodes = list_newest_first(&session.view, self.holders, self.named);
        nodes.into_iter().find(|id| !self.saved.contains(id) && !is_saved_by_group(session, *id))
    }

    /// The value of `--file` that is meant for the keys of a node.
    fn find_given_path(&self, session: &Session, node: NodeId) -> Option<PathBuf> {
        let group = session.rejoin_group.as_ref();
        if let Some(named) = group.and_then(|group| group.find_node(node)) {
            return named.file.clone();
        }

        // A person restores `--file` as the keys of the named node. If the call names the primary, it is for the newest copy.
        let names_primary = session.view.primaries().any(|it| Some(it.id) == self.named);
        let is_for_named = (self.arguments.no_restore || group.is_some()) && !names_primary;
        let is_meant = if is_for_named { self.named == Some(node) } else { self.saved.is_empty() };
        if is_meant { self.arguments.file.clone() } else { None }
    }

    /// Creates the file for the newest copy that is not saved yet.
    pub(super) async fn create_next(&self, session: &Session) -> Result<Option<NodeFile>> {
        let Some(node) = self.find_next(session) else { return Ok(None) };
        let mut server = session.connect_to(node).await?;
        let info = server.read_info().await?;
        let origin = session.read_origin(&mut server, &info).await?;

        let given = self.find_given_path(session, node);
        let is_meant = given.is_some();
        let own_name = KeyWriter::choose_path(&node.to_string(), "");
        let (path, wanted) = match given.as_ref().or(self.arguments.file.as_ref()) {
            Some(path) if is_meant && !(self.arguments.no_restore && is_file_of_save(path)) => {
                (path.clone(), None)
            }
            Some(path) if is_meant && save::is_earlier_copy(session, path, &origin.server, &info).await => {
                (name_with_time(path, "newer"), Some(path.clone()))
            }
            Some(path) => (path.with_file_name(own_name), None),
            None => (own_name, None),
        };

        let address = session.view.member(node).and_then(|member| session.write_address(member));
        let [save, restore] = session.write_streams(&address.unwrap_or_else(|| node.to_string()), &path);
        let way_out = format!(
            "Give a path that can be written with --file, or use standard output.{}\n{save}\nIf the keys are to be restored, run:\n\
             {restore}\nWhen each waiting node is saved, end the hold with `repair release PRIMARY --discard-keys`.",
            session.describe_stream_login()
        );
        Ok(Some(NodeFile { node, wanted, writer: KeyWriter::create(&path, &way_out)?.with_origin(&origin) }))
    }

    /// Saves all nodes, also those that return meanwhile. Returns the restore that is due, with its number of keys.
    pub(super) async fn save_all(
        &mut self,
        session: &mut Session,
        first: Option<NodeFile>,
    ) -> Result<Option<(Restore, u64)>> {
        let mut next = first.filter(|file| self.find_next(session) == Some(file.node));
        let mut newest = None;
        loop {
            if next.is_none() {
                next = self.create_next(session).await?;
            }
            let Some(mut file) = next.take() else { break };

            write_file(session, &mut file).await?;
            self.saved.push(file.node);
            if let Some(group) = &session.rejoin_group {
                group.record_save(file.node);
            }

            let view = session.reach_cluster().await?;
            if let Some(newer) = find_newer_copy(&view, self.holders, file.node) {
                let name = &file.writer.name;
                session.print(format!(
                    "{name} is an older copy: {newer} has later writes. If you restore keys, take the file of that node."
                ));
            }

            let seed = view.any_replying_member().and_then(|node| session.write_address(node));
            let restore =
                Restore { source: file.writer.name.clone(), seed: seed.unwrap_or_default(), if_lost: false };
            if self.arguments.no_restore || newest.is_some() {
                offer_restore(session, restore, file.writer.keys).await;
            } else {
                newest = Some((restore, file.writer.keys));
            }
        }
        Ok(newest)
    }
}

/// Whether any call of the same `rejoin --each` has saved a node.
pub(super) fn is_saved_by_group(session: &Session, node: NodeId) -> bool {
    session.rejoin_group.as_ref().is_some_and(|group| group.is_saved(node))
}

async fn write_file(session: &mut Session, NodeFile { node, wanted, writer }: &mut NodeFile) -> Result<()> {
    let target = find_target(&session.view, &node.to_string())?;
    session.wait_for_server(&target, true).await?;
    let keys = save::save_node(session, &target, writer).await;
    if matches!(keys, Err(RepairError::Refused(_))) {
        session.set_way_forward([]);
    }
    session.print(format!("Read {} of {target}.", format_keys(keys?)));
    writer.finish().await?;

    if let Some(wanted) = wanted {
        match save::give_name_to_newer(writer.name.as_ref(), wanted).await {
            Ok(earlier) => {
                session.print(format!("The earlier file is kept as {}.", earlier.display()));
                writer.name = wanted.display().to_string();
            }
            // Both files stay, so the rejoin can go on.
            Err(error) => session.print(error.to_string()),
        }
    }

    session.print(format!(
        "Saved them to {}. Keep that file: it also has their values of the keys that both sides changed.",
        writer.name
    ));
    Ok(())
}
