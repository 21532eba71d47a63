//! Remarks on the result of a poll that are not problems of the cluster.

use rce_cluster::model::finding::Finding;

/// The codes of all notes. The JSON schema lists them.
pub const NOTE_CODES: &[&str] = &[
    "announced_addresses_differ",
    "clients_redirected",
    "exporter_clock_differs",
    "exporter_outside",
    "hostnames_unresolved",
    "key_prefixes_denied",
    "optional_rights_missing",
    "own_address_differs",
    "pings_load_bus",
    "publish_loads_bus",
    "replica_age_unlimited",
    "requests_stopped",
    "seeds_failing",
    "stream_entries_removed_unread",
    "stream_groups_at_oldest_entry",
    "stream_groups_gone",
    "stream_groups_left_out",
    "stream_groups_over_limit",
    "stream_lag_unknown",
    "watched_keys_denied",
    "watched_keys_never_seen",
    "watched_keys_not_read",
    "watched_keys_of_other_type",
    "watched_keys_unsupported",
    "watched_schedules_of_other_type",
    "writes_may_be_paused",
];

/// A remark on the result of a poll, for example about missing permissions of the exporter. Notes are shown next to the
/// findings. They never affect the overall status, an exit code, a metric or an alert.
#[derive(Clone, Debug, PartialEq)]
pub struct Note {
    /// Stable name, such as `optional_rights_missing`.
    pub code: &'static str,
    /// The nodes concerned, one sentence with the values, and the evidence.
    pub content: Finding,
    /// Shell commands to run next, ready to copy; can be empty.
    pub shell_commands: Vec<String>,
}
