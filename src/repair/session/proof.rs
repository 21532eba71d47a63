//! Watches the servers that an operation relies on. Earlier replies are worthless if a server has since restarted, changed its role or
//! been flushed. So each watched server is read once more before a run reports success.

use std::collections::BTreeMap;

use super::Session;
use crate::connection::Connection;
use crate::error::{RepairError, Result};
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_operations::server_state::{Reliance, ServerState};

/// The watched servers, each with its state when the operation began to rely on it.
pub(super) type Watched = BTreeMap<Target, (ServerState, Reliance)>;

impl Session {
    /// Watches a server from now on: the run fails if the server loses what `reliance` names. A server that is watched already
    /// keeps its first state.
    pub(crate) async fn watch(&mut self, target: &Target, reliance: Reliance) -> Result<()> {
        if !self.watched.contains_key(target) {
            let state = read_state(&mut self.connect(target).await?).await?;
            self.watched.insert(target.clone(), (state, reliance));
        }
        Ok(())
    }

    /// Watches a server, starting from its state in the poll that has led to the announcement. So a change also counts if it
    /// happened while the person was reading the announcement.
    pub(crate) async fn watch_as_announced(&mut self, target: &Target, reliance: Reliance) -> Result<()> {
        let members = self.announced.members.iter();
        let mut there = members.filter(|node| node.is_up() && node.replies_at() == Some(target));
        let Some(state) = there.find_map(ServerState::from_member) else {
            return self.watch(target, reliance).await;
        };
        self.watched.insert(target.clone(), (state, reliance));
        Ok(())
    }

    /// Stops watching a server, because the result of the run no longer depends on it.
    pub(crate) fn stop_watching(&mut self, target: &Target) {
        self.watched.remove(target);
    }

    /// Fails if a watched server does not reply, or has changed in a way that its `Reliance` forbids.
    pub(crate) async fn check_watched(&mut self) -> Result<()> {
        self.compare_watched().await.map(drop)
    }

    /// Prints the result of an operation, and stops watching the servers. Fails instead if a watched server has changed.
    pub(crate) async fn conclude(&mut self, result: impl AsRef<str>) -> Result<()> {
        let evictions = self.compare_watched().await?;
        self.watched.clear();
        for (target, keys) in evictions {
            self.print(format!("Caution: {target} has evicted {} meanwhile.", format_keys(keys)));
        }
        if !result.as_ref().is_empty() {
            self.print(result);
        }
        Ok(())
    }

    /// Fails if a watched server has changed or cannot be read. Returns the servers that have evicted keys on which the operation relies.
    async fn compare_watched(&mut self) -> Result<Vec<(Target, u64)>> {
        let mut evictions = Vec::new();
        for (target, (before, reliance)) in &self.watched {
            let now = async { read_state(&mut self.connect(target).await?).await }.await;
            let now = match now {
                Ok(now) => now,
                Err(error) => {
                    self.is_disturbed = true;
                    return Err(error);
                }
            };

            if let Some(change) = now.find_change_since(before, *reliance) {
                self.is_disturbed = true;
                return Err(RepairError::Failed(format!(
                    "{target} {change} meanwhile, so the result is not certain."
                )));
            }

            let keys = now.count_evicted_since(before);
            if keys > 0 && *reliance != Reliance::Process {
                evictions.push((target.clone(), keys));
            }
        }
        Ok(evictions)
    }
}

/// Reads `INFO` and the command statistics of a server. Comparing two such states shows a restart, a change of role or a flush.
pub(crate) async fn read_state(server: &mut Connection) -> Result<ServerState> {
    let info = server.read_info().await?;
    let commands = match server.call_for_text(&["INFO", "commandstats"]).await {
        Ok(text) => Some(Info::parse(&text)),
        Err(RepairError::ErrorReply { .. } | RepairError::Denied { .. }) => None,
        Err(error) => return Err(error),
    };
    Ok(ServerState::new(info, commands.as_ref()))
}
