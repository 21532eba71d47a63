//! Metrics of the keys that the configuration lists under `watched_keys`.

use super::SampleSource::ClusterBy;
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::watched_keys::{ConsumerGroup, OverdueJobs, StreamGroups};

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "key_length",
        "Entries of a watched list, stream, set, sorted set or hash; 0 if the key does not exist",
        ClusterBy(&["key"], emit_lengths),
    ),
    Metric::gauge(
        "schedule_overdue_jobs",
        "Members of a watched schedule whose time has passed; 0 if the key does not exist (ZCOUNT)",
        ClusterBy(&["key"], |result, emit| emit_overdue_jobs(result, |jobs| jobs.all, emit)),
    ),
    Metric::gauge(
        "schedule_long_overdue_jobs",
        "Members of a watched schedule whose time has passed more than a minute ago (ZCOUNT)",
        ClusterBy(&["key"], |result, emit| emit_overdue_jobs(result, |jobs| jobs.long, emit)),
    ),
    Metric::gauge(
        "stream_groups",
        "Consumer groups of a watched stream (XINFO GROUPS)",
        ClusterBy(&["key"], emit_group_counts),
    ),
    Metric::gauge(
        "stream_group_lag_entries",
        "Entries that the group has not read; absent if the server does not know, as before Redis 7.0 (XINFO GROUPS lag)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.lag.map(SampleValue::from), emit);
        }),
    ),
    Metric::gauge(
        "stream_group_not_reading_seconds",
        "Time for which the group has had unread entries and has read none; absent if it is unknown whether it has any (XINFO GROUPS, XLEN)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.not_reading_seconds.map(SampleValue::from), emit);
        }),
    ),
    Metric::counter(
        "stream_group_removed_unread_entries_total",
        "Entries that were removed before the group read them, at least; only on Redis 7.0 and Valkey (XINFO GROUPS lag, XLEN)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.removed_unread.map(SampleValue::from), emit);
        }),
    ),
    Metric::gauge(
        "stream_group_pending_entries",
        "Entries that the group has read and not acknowledged (XINFO GROUPS pending)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.pending.map(SampleValue::from), emit);
        }),
    ),
    Metric::gauge(
        "stream_group_oldest_pending_age_seconds",
        "Time since the oldest pending entry was added; 0 if none is pending, absent if its id is no time (XPENDING)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.oldest_pending_age.map(SampleValue::from), emit);
        }),
    ),
    Metric::gauge(
        "stream_group_consumers",
        "Consumers of the group, also those that have disconnected (XINFO GROUPS consumers)",
        ClusterBy(&["key", "group"], |result, emit| {
            emit_groups(result, |group| group.consumers.map(SampleValue::from), emit);
        }),
    ),
];

fn emit_lengths(result: &PollResult, emit: &mut EmitSample<'_>) {
    for key in &result.view.watched_keys {
        if let Some(length) = key.length() {
            emit(&[("key", &key.name)], length.into());
        }
    }
}

fn emit_overdue_jobs(result: &PollResult, read: fn(OverdueJobs) -> u64, emit: &mut EmitSample<'_>) {
    for key in &result.view.watched_keys {
        if let Some(jobs) = key.overdue {
            emit(&[("key", &key.name)], read(jobs).into());
        }
    }
}

fn emit_group_counts(result: &PollResult, emit: &mut EmitSample<'_>) {
    for key in &result.view.watched_keys {
        if let Some(StreamGroups::Listed { count, .. }) = key.groups() {
            emit(&[("key", &key.name)], (*count).into());
        }
    }
}

fn emit_groups(
    result: &PollResult,
    read: fn(&ConsumerGroup) -> Option<SampleValue>,
    emit: &mut EmitSample<'_>,
) {
    for key in &result.view.watched_keys {
        let Some(StreamGroups::Listed { exported, .. }) = key.groups() else { continue };
        for group in exported {
            if let Some(value) = read(group) {
                emit(&[("key", &key.name), ("group", &group.name)], value);
            }
        }
    }
}
