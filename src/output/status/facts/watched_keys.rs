//! The watched keys in words, for the status page and `check`.

use std::cmp::Reverse;

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_seconds, format_with_commas};
use rce_cluster::model::plural::{choose_form, format_count};
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::model::watched_keys::{ConsumerGroup, KeyContents, StreamGroups, WatchedKey};

/// Consumer groups that are shown for one stream, at most.
const MAX_GROUPS: usize = 5;

/// Seconds without progress from which a group with unread entries needs attention, and one that has only pending entries. The second
/// may be a long job. The example rules in the manual have the same limits.
const UNREAD_SECONDS: f64 = 300.0;
const PENDING_SECONDS: f64 = 600.0;

/// The state of a key or of a consumer group, in the order in which they are shown.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum QueueState {
    NeedsAttention,
    /// A figure is missing that could show a problem.
    Unknown,
    Normal,
}

/// A text about a key, with the state that it describes.
pub(crate) struct KeyFact {
    pub(crate) text: String,
    pub(crate) state: QueueState,
}

impl KeyFact {
    fn new(state: QueueState, text: impl Into<String>) -> Self {
        Self { text: text.into(), state }
    }
}

pub(crate) struct KeyRow<'a> {
    pub(crate) key: &'a WatchedKey,
    /// The length of the key, or why it has none.
    pub(crate) length: KeyFact,
    /// One line for the key's overdue jobs, and one for each consumer group.
    pub(crate) details: Vec<KeyFact>,
    /// The worst state of the length and the details.
    pub(crate) state: QueueState,
}

/// Lists all keys by their state, and then in the order of the configuration. If only `limit` of them are shown, the keys with the most
/// overdue jobs and the longest keys come first within each state.
pub(crate) fn list_key_rows(view: &ClusterView, limit: usize) -> Vec<KeyRow<'_>> {
    let mut rows = Vec::from_iter(view.watched_keys.iter().map(|key| build_row(key, view.polled_at)));
    if rows.len() > limit {
        rows.order_by_key(|row| Reverse((row.key.overdue.map_or(0, |jobs| jobs.all), row.key.length())));
    }

    rows.order_by_key(|row| row.state);
    rows
}

/// The line about the keys beyond the `limit`; `None` if there are none.
pub(crate) fn describe_further_keys(keys: &[WatchedKey], limit: usize) -> Option<String> {
    (keys.len() > limit).then(|| {
        format!("These are {limit} of {} keys: first those that need attention, then the longest. The metrics have all.", keys.len())
    })
}

fn build_row(key: &WatchedKey, now: MonotonicTime) -> KeyRow<'_> {
    let is_known = key.length().is_some() && !is_never_seen(key);
    let length =
        KeyFact::new(if is_known { QueueState::Normal } else { QueueState::Unknown }, describe_length(key));
    let details = list_details(key, now);
    let state = details.iter().map(|detail| detail.state).fold(length.state, QueueState::min);
    KeyRow { key, length, details, state }
}

/// Whether the key has not existed in any poll, so that its name may be wrong.
fn is_never_seen(key: &WatchedKey) -> bool {
    key.contents == KeyContents::Missing && !key.was_seen
}

fn describe_length(key: &WatchedKey) -> String {
    match (&key.contents, key.length()) {
        (KeyContents::Missing, _) if key.was_seen => "empty".to_owned(),
        (KeyContents::Missing, _) => "never seen".to_owned(),
        (KeyContents::OtherType(type_name), _) => format!("no length: the type is {type_name:.40}"),
        (_, Some(length)) => {
            format!("{} {}", format_with_commas(length), choose_form(length, "entry", "entries"))
        }
        (_, None) => key.failure.map_or_else(
            || "not read: the node refuses it".to_owned(),
            |failure| format!("not read: {failure}"),
        ),
    }
}

fn list_details(key: &WatchedKey, now: MonotonicTime) -> Vec<KeyFact> {
    let mut details = Vec::new();
    if key.is_schedule {
        details.push(describe_jobs(key));
    }

    for group in key.gone_groups.iter().take(MAX_GROUPS) {
        details.push(KeyFact::new(QueueState::NeedsAttention, format!("group {}: has gone", group.name)));
    }
    match key.groups() {
        Some(StreamGroups::Listed { count: 0, .. }) => {
            details.push(KeyFact::new(QueueState::Normal, "no consumer group"));
        }
        Some(StreamGroups::Listed { count, exported }) => {
            details.extend(describe_groups(exported, *count, now));
        }
        Some(_) => details.push(KeyFact::new(QueueState::Unknown, "its consumer groups were not read")),
        None => {}
    }
    details
}

fn describe_jobs(schedule: &WatchedKey) -> KeyFact {
    let jobs = match schedule.overdue {
        Some(jobs) if !is_never_seen(schedule) => jobs,
        _ => return KeyFact::new(QueueState::Unknown, "overdue jobs unknown"),
    };
    if jobs.all == 0 {
        return KeyFact::new(QueueState::Normal, "no overdue job");
    }

    let state = if jobs.long > 0 { QueueState::NeedsAttention } else { QueueState::Normal };
    let all = format_with_commas(jobs.all);
    let long = format_with_commas(jobs.long);
    KeyFact::new(state, format!("{all} overdue, {long} of them by more than a minute"))
}

/// Returns a line for each of the first consumer groups, by state and lag, and one line that counts the others. `count` is the number of
/// all groups.
fn describe_groups(groups: &[ConsumerGroup], count: usize, now: MonotonicTime) -> Vec<KeyFact> {
    let mut sorted = Vec::from_iter(groups);
    sorted.order_by_key(|group| {
        (judge_group(group, now), Reverse((group.lag, group.pending)), group.last_delivered)
    });

    let shown = sorted.iter().take(MAX_GROUPS);
    let mut lines =
        Vec::from_iter(shown.map(|group| KeyFact::new(judge_group(group, now), describe_group(group, now))));
    let further = count.saturating_sub(lines.len());
    if further > 0 {
        let state = sorted.get(MAX_GROUPS).map_or(QueueState::Unknown, |worst| judge_group(worst, now));
        let mut text = format!("and {}", format_count(further, "more group"));
        if let Some(reason) =
            sorted.get(MAX_GROUPS).and_then(|worst| list_problems(worst, now).into_iter().next())
        {
            text += &format!(", such as one that {reason}");
        }
        lines.push(KeyFact::new(state, text));
    }
    lines
}

/// Lists why a group needs attention. Each reason continues a sentence whose subject is the group.
fn list_problems(group: &ConsumerGroup, now: MonotonicTime) -> Vec<String> {
    let mut problems = Vec::new();
    let has_unread = group.not_reading_seconds.is_some_and(|seconds| seconds > 0.0);
    if group.stalled_seconds >= if has_unread { UNREAD_SECONDS } else { PENDING_SECONDS } {
        problems
            .push(format!("has read and acknowledged nothing for {}", format_seconds(group.stalled_seconds)));
    }
    if group.has_recent_loss(now) {
        problems.push("has lost entries".to_owned());
    }
    problems
}

fn judge_group(group: &ConsumerGroup, now: MonotonicTime) -> QueueState {
    if !list_problems(group, now).is_empty() {
        return QueueState::NeedsAttention;
    }

    if group.lag.is_none() { QueueState::Unknown } else { QueueState::Normal }
}

fn describe_group(group: &ConsumerGroup, now: MonotonicTime) -> String {
    let mut parts = vec![
        group
            .lag
            .map_or_else(|| "lag unknown".to_owned(), |lag| format!("{} unread", format_with_commas(lag))),
    ];
    if let Some(pending) = group.pending {
        parts.push(format!("{} pending", format_with_commas(pending)));
    }
    if let Some(age) = group.oldest_pending_age.filter(|age| *age > 0.0) {
        parts.push(format!("the oldest added {} ago", format_seconds(age)));
    }
    if let Some(removed) = group.removed_unread.filter(|removed| *removed > 0) {
        parts.push(format!("at least {} removed unread", format_with_commas(removed)));
    }
    parts.extend(group.consumers.map(|consumers| format_count(consumers, "consumer")));

    let figures = parts.join(", ");
    let problems = list_problems(group, now);
    if problems.is_empty() {
        return format!("group {}: {figures}", group.name);
    }
    format!("group {}: {} ({figures})", group.name, problems.join(", and "))
}
