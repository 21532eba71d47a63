//! Makes sure that a run acts on the cluster that the person has named.

use super::Session;
use crate::connection::Connection;
use crate::error::Result;
use rce_cluster::model::info::Info;
use rce_operations::arguments::{Operation, Repair};
use rce_operations::nodes::{find_node, parse_target};
use rce_operations::origin::{Origin, describe_cluster, is_in_other_cluster};
use rce_polling::system_clock::wall_time;

impl Session {
    /// Refuses a call if one of its seeds, or a node that would get its commands, belongs to another cluster than that of the newest
    /// poll.
    pub(crate) async fn check_place(&self, command: &Repair) -> Result<()> {
        let seed = match &command.operation {
            Operation::Restore(restore) => Some(&restore.seed),
            _ => None,
        };
        let seeds = command.seeds.iter().chain(seed).map(|name| (name, true));
        let receivers = command.operation.list_receivers().into_iter().map(|name| (name, false));

        for (name, is_seed) in seeds.chain(receivers) {
            // A known member passes even if it does not reply, because the operation waits for it. It is checked only if another server
            // has taken its address.
            let is_member = find_node(&self.view, name).is_ok_and(|node| node.replaced_by.is_none());
            if is_member {
                continue;
            }

            let Some(target) = parse_target(name) else { continue };
            let target = self.access.translate(target);
            let table = async { self.connect(&target).await?.read_table().await }.await;
            let is_foreign = match &table {
                Ok(table) => is_in_other_cluster(&self.view, table, is_seed),
                // A seed that demands a login counts as foreign: the cluster does not list it, and it does not get the configured
                // login, so its node table cannot be read.
                Err(error) => is_seed && error.needs_other_login() && self.view.has_reply(),
            };
            if is_foreign {
                self.terminal.accept_risk(format!(
                    "{target} does not belong to the cluster of the configuration or of the first address: {}. Check the addresses \
                     and --cluster.name.",
                    self.describe_cluster()
                ))?;
            }
        }
        Ok(())
    }

    pub(super) fn describe_cluster(&self) -> String {
        describe_cluster(&self.view, self.access.find_configured_name())
    }

    /// Reads where the keys of a server come from, for the first command of a key file. `info` is the server's `INFO`.
    pub(crate) async fn read_origin(&self, server: &mut Connection, info: &Info) -> Result<Origin> {
        let is_in_cluster = info.text("cluster_enabled") == Some("1");
        let table = if is_in_cluster { Some(server.read_table().await?) } else { None };
        let is_member = table.as_ref().is_some_and(|table| self.view.member(table.myself).is_some());
        let name = if is_member { self.access.find_configured_name() } else { None };
        Ok(Origin::new(server.target.to_string(), info, table.as_ref(), name, wall_time())
            .with_counters(&self.view))
    }
}
