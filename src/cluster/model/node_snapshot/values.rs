//! Values that are computed from the replies of a node.

use super::command_counts::CallField;
use std::sync::Arc;
use std::time::Duration;

use super::NodeSnapshot;
use super::error_counts::STOPPED;
use crate::model::clock_offset::{ClockOffset, ClockReading};
use crate::model::cluster_nodes::{NodeId, NodeRow};
use crate::model::error_codes::REDIRECTS;
use crate::model::errors::QueryError;
use crate::model::slots::SlotSet;
use crate::model::time::{WallClock, WallTime};

impl NodeSnapshot {
    /// The number of error replies since the server's start, without redirects.
    pub fn count_errors_without_redirects(&self) -> u64 {
        let redirects = REDIRECTS.iter().filter_map(|code| self.error_counts.get(code));
        redirects.fold(self.unsigned("total_error_replies").unwrap_or(0), u64::saturating_sub)
    }

    /// Id of the node; `None` without a reply to `CLUSTER NODES`.
    pub fn id(&self) -> Option<NodeId> {
        self.cluster_nodes.as_ref().ok().map(|reply| reply.myself)
    }

    /// Whether the node table is from an earlier poll, as most are in a large cluster.
    pub fn has_old_table(&self) -> bool {
        self.cluster_nodes.as_ref().is_ok_and(|reply| reply.queried_at < self.queried_at)
    }

    /// The row of the node in its own node table.
    pub fn own_row(&self) -> Option<&NodeRow> {
        self.cluster_nodes.as_ref().ok()?.own_row()
    }

    /// A field of INFO as text.
    pub fn text(&self, field: &str) -> Option<&str> {
        self.info.as_ref().ok()?.text(field)
    }

    /// A field of INFO as an unsigned integer.
    pub fn unsigned(&self, field: &str) -> Option<u64> {
        self.info.as_ref().ok()?.unsigned(field)
    }

    /// Whether one of the node's replicas waits for a full sync that has not begun.
    pub fn has_replica_waiting_for_sync(&self) -> bool {
        let mut replicas = self.replication.iter().flat_map(|replication| &replication.replicas);
        replicas.any(|replica| replica.state == "wait_bgsave")
            && self.text("rdb_bgsave_in_progress") != Some("1")
    }

    /// The process of the server (INFO `run_id`): a restarted server has another one. `None` if it does not report it.
    pub fn run_id(&self) -> Option<&str> {
        self.shared_run_id().map(|id| &**id)
    }

    /// The run id in a form that trackers can keep without copying it.
    pub fn shared_run_id(&self) -> Option<&Arc<str>> {
        self.info.as_ref().ok()?.run_id.as_ref()
    }

    /// Seconds since the server was started; `None` if it does not report them.
    pub fn uptime_seconds(&self) -> Option<u64> {
        self.info.as_ref().ok()?.uptime
    }

    /// Commands that the server has run since its start or its last `CONFIG RESETSTAT` (INFO `total_commands_processed`).
    pub fn count_commands(&self) -> Option<u64> {
        self.info.as_ref().ok()?.commands
    }

    /// Saves memory by dropping the values of `command_stats` and keeping only its keys. The exporter reads the numbers from
    /// `command_counts`, which needs a quarter of the memory.
    pub fn drop_command_texts(&mut self) {
        let is_new = self.command_stats_at == Some(self.queried_at);
        // If the reply to INFO has the section commandstats, its lines are shared and stay as they are.
        if is_new && let Some(stats) = self.command_stats.as_mut().ok().and_then(Arc::get_mut) {
            *stats = stats.without_values();
        }
    }

    /// Moves the pong times of the node table into `shared_pongs`, so that the polls that reuse the table share them. In a partition
    /// of 1000 nodes, each copy of these times takes 16 MB.
    pub fn share_pongs(&mut self) {
        if let Some(reply) = self.cluster_nodes.as_mut().ok().filter(|reply| !reply.last_pongs.is_empty()) {
            self.shared_pongs = Some(std::mem::take(&mut reply.last_pongs).into());
        }
    }

    /// Availability zone of the server (INFO `availability_zone`, Valkey 8.0 and later); `None` if none is configured.
    pub fn availability_zone(&self) -> Option<&str> {
        self.text("availability_zone").filter(|zone| !zone.is_empty())
    }

    /// Number of keys in all databases, and how many of them have a TTL.
    pub fn count_keys(&self) -> Option<(u64, u64)> {
        if self.info.is_err() || (self.is_excerpt && self.databases.is_empty()) {
            return None;
        }

        Some(self.databases.iter().fold((0u64, 0u64), |(keys, expiring), database| {
            (keys.saturating_add(database.keys), expiring.saturating_add(database.expiring_keys))
        }))
    }

    /// Adds up this poll's key counts for these slots. Slots that were not counted are left out; `None` if none was counted.
    pub fn count_keys_in(&self, slots: &SlotSet) -> Option<u64> {
        let counted = self.slot_key_counts.iter().filter(|(slot, _)| slots.contains(*slot));
        counted.map(|(_, keys)| *keys).reduce(u64::saturating_add)
    }

    /// Memory used by the data, in bytes (INFO `used_memory_dataset`). Nearly empty servers compute a negative size and report
    /// it as a huge number: `None` if it exceeds the used memory.
    pub fn dataset_memory(&self) -> Option<u64> {
        let used = self.unsigned("used_memory").unwrap_or(i64::MAX as u64);
        self.unsigned("used_memory_dataset").filter(|dataset| *dataset <= used)
    }

    /// Whether there are keys in another database than the first. `CLUSTER COUNTKEYSINSLOT` and DBSIZE count one database, so
    /// they miss these keys (Valkey 9 and later).
    pub fn has_keys_in_other_databases(&self) -> bool {
        self.databases.iter().any(|database| database.number > 0 && database.keys > 0)
    }

    /// Bytes that the node has received by atomic migrations. Redis counts them with those of replication.
    pub fn count_imported_bytes(&self) -> Option<u64> {
        self.unsigned("total_net_cluster_slot_import_bytes")
            .or_else(|| self.unsigned("total_net_repl_input_bytes"))
    }

    /// Whether the server has stopped counting errors by code. Redis does so after 128 codes, 7.4 and later.
    pub fn has_stopped_counting_errors(&self) -> bool {
        self.text(STOPPED).is_some()
    }

    /// Server time in this poll, from INFO. If it is missing: the exporter's wall-clock time when the query was sent.
    pub fn server_time(&self, exporter_clock: WallClock) -> WallTime {
        let server_time = self.replication.as_ref().ok().and_then(|replication| replication.server_time);
        server_time.unwrap_or_else(|| exporter_clock.to_wall_time(self.queried_at))
    }

    /// The server time in INFO, with the exporter's time before and after.
    pub fn info_clock_reading(&self) -> Option<ClockReading> {
        let server = self.replication.as_ref().ok()?.server_time?;
        Some(ClockReading { server, sent: self.queried_at, received: self.queried_at.plus(self.duration) })
    }

    /// The time from the query until the server ran INFO, by its own clock; `None` if it does not report the time.
    pub fn measure_wait_for_info(&self, clock: Option<ClockOffset>) -> Option<Duration> {
        let reading = self.info_clock_reading()?;
        Some(reading.local_time(clock?).duration_since(reading.sent))
    }

    /// All readings of the server's clock in this poll: from INFO, and from TIME if it was sent in this poll.
    pub fn clock_readings(&self) -> impl Iterator<Item = ClockReading> {
        let poll = self.queried_at..=self.queried_at.plus(self.duration);
        let time = self.clock_reading.as_ref().ok().copied().filter(|time| poll.contains(&time.sent));
        time.into_iter().chain(self.info_clock_reading())
    }

    /// Whether the server is still loading its dataset and serves no clients (INFO `loading:1`).
    pub fn is_loading(&self) -> bool {
        self.text("loading") == Some("1") || matches!(self.query_result, Err(QueryError::Loading(_)))
    }

    /// Memory of all cluster bus links in bytes (INFO `mem_cluster_links`, 7.0 and later).
    pub fn bus_links_memory(&self) -> Option<u64> {
        self.unsigned("mem_cluster_links")
    }

    /// Maximum size in bytes of a bus link's send buffer, above which the node closes the link
    /// (`cluster-link-sendbuf-limit`); 0 means no limit.
    pub fn bus_link_buffer_limit(&self) -> Option<u64> {
        self.unsigned_setting("cluster-link-sendbuf-limit")
    }

    /// Connected replicas without which the node refuses writes (`min-replicas-to-write`); `None` if it needs none. That is
    /// also so if `min-replicas-max-lag` is 0.
    pub fn required_replicas(&self) -> Option<u64> {
        let is_checked = self.unsigned_setting("min-replicas-max-lag") != Some(0);
        self.unsigned_setting("min-replicas-to-write").filter(|wanted| *wanted > 0 && is_checked)
    }

    /// Memory that the node can use, in bytes: `maxmemory`, or the memory of the host (INFO `total_system_memory`) if
    /// that is 0.
    pub fn memory_limit(&self) -> Option<u64> {
        const MAX: &str = "maxmemory";
        self.unsigned(MAX).filter(|max| *max > 0).or_else(|| self.unsigned("total_system_memory"))
    }

    /// Calls of CLIENT PAUSE; `None` if the server does not count subcommands, as before Redis 7.0.
    pub fn count_pause_calls(&self) -> Option<u64> {
        let all = self.command_counts.as_ref()?;
        match all.find("client|pause") {
            Some(counts) => counts.get(CallField::Calls),
            None => all.find("cluster|info").map(|_| 0),
        }
    }

    /// The clients that are blocked without a timeout, as a pause of the writes blocks them. `None` if the server reports its pauses
    /// itself, or does not report its blocked clients.
    pub fn count_possibly_paused_clients(&self) -> Option<u64> {
        if self.text("paused_actions").is_some() {
            return None;
        }

        let with_timeout = self.unsigned("clients_in_timeout_table").unwrap_or(0);
        Some(self.unsigned("blocked_clients")?.saturating_sub(with_timeout))
    }

    /// INFO `rdb_changes_since_last_save`, which grows with each write and falls when a save ends. It shows writes better than the
    /// replication offset, which also grows during a pause, and stands still without replicas.
    pub fn count_changes(&self) -> Option<u64> {
        self.unsigned("rdb_changes_since_last_save")
    }
}
