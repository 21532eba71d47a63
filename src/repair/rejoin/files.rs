//! Saves each node that waits at a hold to a file of its own.

use std::path::{Path, PathBuf};

use super::decision::{offer_restore, set_aside_if_outdated};
use crate::earlier_file::{EarlierFile, give_name_to_newer, require_similar_size};
use crate::error::{RepairError, Result};
use crate::key_file::file_writer::{KeyWriter, name_with_time};
use crate::save;
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::formats::format_keys;
use rce_operations::arguments::{Rejoin, Restore};
use rce_operations::nodes::find_target;
use rce_operations::rejoin::{describe_lead, find_newer_copy, list_newest_first};

/// The file for one node.
pub(super) struct NodeFile {
    node: NodeId,
    /// The earlier file, whose name the new file takes when it is complete.
    earlier: Option<EarlierFile>,
    pub(super) writer: KeyWriter,
}

/// The nodes that one call of `rejoin` saves, and the files that it writes for them.
pub(super) struct Files<'a> {
    pub(super) arguments: &'a Rejoin,
    /// The servers whose hold the call ends.
    pub(super) holders: Vec<Target>,
    /// The node of the call, if it has returned.
    pub(super) named: Option<NodeId>,
    pub(super) saved: Vec<NodeId>,
    /// The files that the call has written.
    pub(super) written: Vec<PathBuf>,
}

impl<'a> Files<'a> {
    pub(super) fn new(arguments: &'a Rejoin) -> Self {
        Self { arguments, holders: Vec::new(), named: None, saved: Vec::new(), written: Vec::new() }
    }

    /// Whether an existing file may keep its name: it was saved in the present incident, and from `node`, one of its replicas, or
    /// another node that this run saves under that name.
    pub(super) fn is_in_place(&self, session: &Session, earlier: &EarlierFile, node: Option<NodeId>) -> bool {
        let Some(saved) = earlier.node.and_then(|id| session.view.member(id)) else { return false };
        let is_for_node = node.is_none_or(|id| id == saved.id || saved.primary == Some(id));

        // Several calls of `--each` can have the same file.
        let other_call = session.rejoin_group.as_ref().and_then(|group| group.find_node(saved.id));
        let is_for_other_call = other_call.is_some_and(|call| call.file.as_ref() == Some(&earlier.path));

        earlier.is_current && (is_for_node || is_for_other_call || self.saved.contains(&saved.id))
    }

    fn find_next(&self, session: &Session) -> Option<NodeId> {
        let nodes = list_newest_first(&session.view, &self.holders, self.named);
        nodes.into_iter().find(|id| !self.saved.contains(id) && !is_saved_by_group(session, *id))
    }

    /// The value of `--file` that is meant for the keys of a node.
    fn find_given_path(&self, session: &Session, node: NodeId) -> Option<PathBuf> {
        let group = session.rejoin_group.as_ref();
        if let Some(named) = group.and_then(|group| group.find_node(node)) {
            return named.file.clone();
        }

        // With `--no-restore` or `--each`, `--file` is reserved for the named node, because a person will restore it as that node's
        // keys. Otherwise, or if the named node is a primary, it gets the newest copy, which is saved first.
        let names_primary = session.view.primaries().any(|it| Some(it.id) == self.named);
        let is_for_named = (self.arguments.no_restore || group.is_some()) && !names_primary;
        let is_meant = if is_for_named { self.named == Some(node) } else { self.saved.is_empty() };
        if is_meant { self.arguments.file.clone() } else { None }
    }

    /// Chooses the path to which a node is saved. If a file has the wanted name already, the path is a temporary one, and the existing
    /// file is returned so that it can be replaced afterwards.
    async fn choose_path(&self, session: &Session, node: NodeId) -> (PathBuf, Option<EarlierFile>) {
        let own_name = KeyWriter::choose_path(&node.to_string(), "");
        let Some(path) = self.find_given_path(session, node) else {
            let given = self.arguments.file.as_ref();
            return (given.map(|path| path.with_file_name(&own_name)).unwrap_or(own_name), None);
        };
        let Some(mut earlier) = EarlierFile::examine(session, &path).await else { return (path, None) };

        earlier.is_current = !earlier.is_empty && self.is_in_place(session, &earlier, self.named);
        if earlier.is_current && earlier.node != Some(node) {
            return (path.with_file_name(own_name), None);
        }
        (name_with_time(&path, "newer"), Some(earlier))
    }

    /// Creates the file for the newest copy that is not saved yet.
    pub(super) async fn create_next(&self, session: &Session) -> Result<Option<NodeFile>> {
        let Some(node) = self.find_next(session) else { return Ok(None) };
        let mut server = session.connect_to(node).await?;
        let info = server.read_info().await?;
        let origin = session.read_origin(&mut server, &info).await?;

        let (path, earlier) = self.choose_path(session, node).await;

        let address = session.view.member(node).and_then(|member| session.write_address(member));
        let [save, restore] = session.write_streams(&address.unwrap_or_else(|| node.to_string()), &path);
        let way_out = format!(
            "Give a path that can be written with --file, or use standard output.{}\n{save}\nIf the keys are to be restored, run:\n\
             {restore}\nWhen each waiting node is saved, end the hold with `repair release PRIMARY --discard-keys`.",
            session.describe_stream_login()
        );
        Ok(Some(NodeFile { node, earlier, writer: KeyWriter::create(&path, &way_out)?.with_origin(&origin) }))
    }

    /// Saves all nodes that wait at the holds, including those that return meanwhile. Returns the restore of the newest copy and its
    /// number of keys; `None` with `--no-restore`, or if no node was saved.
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
            self.written.push(PathBuf::from(&file.writer.name));
            if let Some(group) = &session.rejoin_group {
                group.record_save(file.node);
            }

            let view = session.reach_cluster().await?;
            let is_set_aside = self.arguments.no_restore
                && set_aside_if_outdated(session, file.node, file.writer.name.as_ref()).await;
            if is_set_aside {
                self.written.pop();
                continue;
            }

            if let Some(lead) = describe_lead(&view, file.node) {
                session.print(lead);
            }
            if let Some(newer) = find_newer_copy(&view, &self.holders, file.node) {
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

/// Turns the value `-` of `--file` into `./-`. `rejoin` never writes keys to standard output, because it could not verify that they
/// have arrived. So `-` is an ordinary file, which `restore` reads only under the name `./-`.
pub(super) fn escape_dash(path: &Path) -> PathBuf {
    if path == Path::new("-") { Path::new(".").join(path) } else { path.to_owned() }
}

/// Replaces an earlier file with a new one, and keeps the earlier file under another name. Fails if both are from the same incident and
/// the new file is less than half as large.
async fn take_name(session: &Session, newer: &Path, earlier: &EarlierFile) -> Result<()> {
    if earlier.is_current {
        require_similar_size(newer, &earlier.path).await?;
    }
    give_name_to_newer(session, newer, &earlier.path)
}

/// Whether any call of the same `rejoin --each` has saved a node.
pub(super) fn is_saved_by_group(session: &Session, node: NodeId) -> bool {
    session.rejoin_group.as_ref().is_some_and(|group| group.is_saved(node))
}

async fn write_file(session: &mut Session, NodeFile { node, earlier, writer }: &mut NodeFile) -> Result<()> {
    let target = find_target(&session.view, &node.to_string())?;
    session.wait_for_server(&target, true).await?;
    let copied = save::save_node(session, &target, writer).await;
    if matches!(copied, Err(RepairError::Refused(_))) {
        session.set_way_forward([]);
    }
    session.print(format!("Read {} of {target}.", format_keys(copied?.saved)));
    writer.finish().await?;

    if let Some(earlier) = earlier {
        match take_name(session, writer.name.as_ref(), earlier).await {
            Ok(()) => writer.name = earlier.path.display().to_string(),
            // The new file keeps its temporary name. No keys are lost, so the rejoin goes on.
            Err(error) => session.print(error.to_string()),
        }
    }

    session.print(format!(
        "Saved them to {}. Keep that file, because it also has the values that differ from those in the cluster.",
        writer.name
    ));
    Ok(())
}
