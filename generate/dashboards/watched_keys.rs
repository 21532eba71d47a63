//! The closed section of the dashboard of one cluster that shows its watched keys.

use super::panel::*;
use super::queries::*;
use super::style::*;

const GROUP: &str = "key, group";
const GROUP_LEGEND: &str = "{{key}}, {{group}}";
const NO_GROUP: &str = "unknown: needs a stream with a group in watched_keys";

pub(super) fn list_watched_keys() -> Vec<Panel> {
    vec![
        graph("Length by key", COUNT)
            .about(
                "Entries of each key in the setting `watched_keys`. A key that does not exist has 0. A gap \
                 means that the length is unknown.",
            )
            .series("{{key}}", peak("key", "@key_length"))
            .if_empty("unknown: needs watched_keys"),
        graph("Overdue jobs by schedule", COUNT)
            .about("Jobs in `watched_schedules` that were due over a minute ago. They show that nothing moves the due jobs.")
            .series("{{key}}", peak("key", "@schedule_long_overdue_jobs"))
            .if_empty("unknown: needs watched_schedules"),
        graph("Unread entries by group", COUNT)
            .about("Entries of a stream that a consumer group has not read yet. Redis 6.2 does not report them.")
            .series(GROUP_LEGEND, peak(GROUP, "@stream_group_lag_entries"))
            .if_empty(NO_GROUP),
        graph("Pending entries by group", COUNT)
            .about("Entries that a consumer group has read, and has not acknowledged.")
            .series(GROUP_LEGEND, peak(GROUP, "@stream_group_pending_entries"))
            .if_empty(NO_GROUP),
        graph("Age of the oldest pending entry", SECONDS)
            .about("Time since that entry was added. A line that rises steadily shows a consumer that is stuck or gone.")
            .series(GROUP_LEGEND, peak(GROUP, "@stream_group_oldest_pending_age_seconds"))
            .if_empty(NO_GROUP),
        graph("Consumers by group", COUNT)
            .about("Consumers that a group knows. One that has disconnected counts until it is deleted.")
            .series(GROUP_LEGEND, peak(GROUP, "@stream_group_consumers"))
            .if_empty(NO_GROUP),
    ]
}
