//! Metrics of persistence: RDB saves and the append-only file, from INFO persistence.

use super::SampleSource::Node;
use super::{Metric, SampleValue, from_info, from_info_equals};

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "node_rdb_changes_since_last_save",
        "Changes since the last save; without AOF a crash would lose them",
        from_info("rdb_changes_since_last_save"),
    ),
    Metric::gauge(
        "node_rdb_save_in_progress",
        "1 while a background save runs",
        from_info_equals("rdb_bgsave_in_progress", "1"),
    ),
    Metric::gauge(
        "node_rdb_last_save_ok",
        "1 if the last background save succeeded",
        from_info_equals("rdb_last_bgsave_status", "ok"),
    ),
    Metric::gauge(
        "node_rdb_last_save_duration_seconds",
        "Duration of the last background save",
        from_info("rdb_last_bgsave_time_sec"),
    ),
    Metric::gauge(
        "node_last_save_timestamp_seconds",
        "Time of the last successful save, by the server's clock; a server start counts as a save (INFO \
         rdb_last_save_time, else LASTSAVE)",
        Node(|snapshot| Some(SampleValue::Uint(snapshot.last_saved_at()?.0 / 1_000_000))),
    ),
    Metric::gauge(
        "node_rdb_last_copy_on_write_bytes",
        "Memory copied during the last background save",
        from_info("rdb_last_cow_size"),
    ),
    Metric::gauge(
        "node_aof_enabled",
        "1 if the append-only file is enabled",
        from_info_equals("aof_enabled", "1"),
    ),
    Metric::gauge(
        "node_aof_rewrite_in_progress",
        "1 while the append-only file is rewritten",
        from_info_equals("aof_rewrite_in_progress", "1"),
    ),
    Metric::gauge(
        "node_aof_last_rewrite_ok",
        "1 if the last rewrite of the append-only file succeeded",
        from_info_equals("aof_last_bgrewrite_status", "ok"),
    ),
    Metric::gauge(
        "node_aof_last_write_ok",
        "1 if the last write to the append-only file succeeded",
        from_info_equals("aof_last_write_status", "ok"),
    ),
    Metric::gauge(
        "node_aof_current_size_bytes",
        "Size of the append-only file",
        from_info("aof_current_size"),
    ),
    Metric::gauge(
        "node_aof_base_size_bytes",
        "Size of the append-only file after the last rewrite",
        from_info("aof_base_size"),
    ),
    Metric::gauge(
        "node_copy_on_write_bytes",
        "Memory copied so far by the running child process",
        from_info("current_cow_size"),
    ),
    Metric::counter("node_rdb_saves_total", "Saves of an RDB file, 7.0 and later", from_info("rdb_saves")),
    Metric::counter(
        "node_aof_rewrites_total",
        "Rewrites of the append-only file, 7.0 and later",
        from_info("aof_rewrites"),
    ),
];
