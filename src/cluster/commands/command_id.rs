//! The names by which code refers to the rows of the table of commands.

use super::{COMMANDS, Command};

/// Identifies the rows of [`COMMANDS`], in the same order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum CommandId {
    /// Response time.
    Ping,
    /// Statistics, memory, replication and persistence of the server.
    Info,
    /// Cluster state, epochs and bus messages.
    ClusterInfo,
    /// Node table.
    ClusterNodes,
    /// Shard id.
    ShardId,
    /// Atomic slot migrations (Valkey).
    SlotMigrations,
    /// Atomic slot migrations (Redis).
    MigrationStatus,
    /// Cluster bus links.
    ClusterLinks,
    /// Settings.
    ConfigGet,
    /// Time of the last successful save.
    LastSave,
    /// Server time.
    Time,
    /// Length of the slow log.
    SlowlogLen,
    /// Latest events of the latency monitor.
    LatencyLatest,
    /// Statistics by command.
    CommandStats,
    /// Latency percentiles by command.
    LatencyStats,
    /// Slots with the most keys.
    SlotStats,
    /// Keys that are used most.
    HotKeys,
    /// Number of keys in a slot.
    CountKeysInSlot,
    /// Number of keys of the node.
    DbSize,
    /// Connections of clients.
    ClientList,
    /// Names of the users.
    AclUsers,
    /// Newest entries of the slow log.
    SlowlogGet,
}

impl CommandId {
    /// All commands, in the order of the table.
    pub const ALL: [Self; COMMANDS.len()] = [
        Self::Ping,
        Self::Info,
        Self::ClusterInfo,
        Self::ClusterNodes,
        Self::ShardId,
        Self::SlotMigrations,
        Self::MigrationStatus,
        Self::ClusterLinks,
        Self::ConfigGet,
        Self::LastSave,
        Self::Time,
        Self::SlowlogLen,
        Self::LatencyLatest,
        Self::CommandStats,
        Self::LatencyStats,
        Self::SlotStats,
        Self::HotKeys,
        Self::CountKeysInSlot,
        Self::DbSize,
        Self::ClientList,
        Self::AclUsers,
        Self::SlowlogGet,
    ];

    /// Commands whose replies grow with the number of nodes. In a large cluster they are sent to a few nodes at a time, apart
    /// from the other commands, so that not all of them are in memory at the same time.
    pub const GROWING_REPLIES: [Self; 2] = [Self::ClusterNodes, Self::ClusterLinks];

    /// Commands whose replies are kept only in parsed form: the original replies would take more memory than all other
    /// data of a node.
    pub const KEPT_PARSED: [Self; 5] =
        [Self::ClusterNodes, Self::ClusterLinks, Self::ConfigGet, Self::CommandStats, Self::AclUsers];

    /// The command's row in [`COMMANDS`].
    pub fn definition(self) -> &'static Command {
        &COMMANDS[self as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_have_the_order_of_the_table() {
        for (index, id) in CommandId::ALL.into_iter().enumerate() {
            assert_eq!(id as usize, index);
        }

        assert_eq!(CommandId::ConfigGet.definition().name, "config_get");
        assert_eq!(CommandId::LatencyStats.definition().name, "info_latencystats");
    }

    #[test]
    fn names_are_unique() {
        let mut names: Vec<_> = COMMANDS.iter().map(|command| command.name).collect();

        names.sort_unstable();
        names.dedup();

        assert_eq!(names.len(), COMMANDS.len());
    }
}
