//! Facts that a node reports in several replies. They are read from the best one that there is, so that checks and metrics do
//! not depend on commands that managed services refuse.

use super::NodeSnapshot;
use crate::model::time::{WallClock, WallTime};

/// Settings that INFO shows too, with the same text.
const SETTINGS_IN_INFO: [(&str, &str); 4] = [
    ("maxclients", "maxclients"),
    ("maxmemory", "maxmemory"),
    ("maxmemory-policy", "maxmemory_policy"),
    ("repl-backlog-size", "repl_backlog_size"),
];

impl NodeSnapshot {
    /// A setting: from CONFIG GET, else from INFO.
    pub fn setting(&self, name: &str) -> Option<&str> {
        if let Some(value) = self.queried_setting(name) {
            return Some(value);
        }
        let (_, field) = SETTINGS_IN_INFO.iter().find(|(setting, _)| *setting == name)?;
        self.text(field)
    }

    /// A setting in the reply to CONFIG GET.
    fn queried_setting(&self, name: &str) -> Option<&str> {
        let settings = self.settings.as_ref().ok()?;
        match self.setting_index.as_ref().and_then(|index| index.lines_of(settings)) {
            Some(lines) => lines.text(name),
            None => settings.get(name),
        }
    }

    /// The settings that INFO shows, by name.
    pub fn list_settings_in_info(&self) -> impl Iterator<Item = (&'static str, &str)> {
        SETTINGS_IN_INFO.into_iter().filter_map(|(name, field)| Some((name, self.text(field)?)))
    }

    /// A setting as an unsigned integer.
    pub fn unsigned_setting(&self, name: &str) -> Option<u64> {
        self.setting(name)?.parse().ok()
    }

    /// Version of the server (INFO `valkey_version`, else `redis_version`).
    pub fn server_version(&self) -> Option<&str> {
        self.text("valkey_version").or_else(|| self.text("redis_version"))
    }

    /// When the dataset was last saved, by the server's clock: from INFO, else from LASTSAVE.
    pub fn last_saved_at(&self) -> Option<WallTime> {
        let in_info =
            self.unsigned("rdb_last_save_time").map(|seconds| WallTime(seconds.saturating_mul(1_000_000)));
        in_info.or_else(|| self.last_save.as_ref().ok().copied())
    }

    /// Whether the server reports that its last RDB save or AOF write has failed.
    pub(crate) fn has_failed_to_save(&self) -> bool {
        self.text("rdb_last_bgsave_status") == Some("err")
            || self.text("aof_last_write_status") == Some("err")
    }

    /// Seconds since the last save. A server that has never saved reports the time of its start.
    pub fn seconds_since_save(&self, exporter_clock: WallClock) -> Option<f64> {
        Some(self.server_time(exporter_clock).seconds_since(self.last_saved_at()?))
    }

    /// Whether the server has written an RDB file since its start. Besides `rdb_saves`, a last save more than 2 seconds after the start
    /// proves that. The margin is needed because both times are whole seconds.
    pub fn has_saved_since_start(&self, exporter_clock: WallClock) -> bool {
        let times = self.seconds_since_save(exporter_clock).zip(self.uptime_seconds());
        self.unsigned("rdb_saves").is_some_and(|saves| saves > 0)
            || times.is_some_and(|(age, uptime)| age + 2.0 < uptime as f64)
    }

    /// The keys that the server got when it last loaded an RDB file, at its start or in a full sync; Redis 7.0 and later.
    pub fn count_loaded_keys(&self) -> Option<u64> {
        self.unsigned("rdb_last_load_keys_loaded")
    }
}
