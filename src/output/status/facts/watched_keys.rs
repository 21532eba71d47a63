//! The watched keys in words, for the status page and `check`.

use std::cmp::Reverse;

use rce_cluster::model::formats::{format_seconds, format_with_commas};
use rce_cluster::model::plural::{choose_form, format_count};
use rce_cluster::model::watched_keys::{ConsumerGroup, KeyContents, StreamGroups, WatchedKey};

/// Consumer groups that are shown for one stream, at most.
const MAX_GROUPS: usize = 5;

pub(crate) struct KeyRow<'a> {
    pub(crate) name: &'a str,
    /// The length of the key, or why it has none.
    pub(crate) length: String,
    /// One line for the key's overdue jobs, and one for each consumer group.
    pub(crate) details: Vec<String>,
}

/// The keys in the order of the configuration. Of more than `limit` keys, it returns the longest.
pub(crate) fn list_key_rows(keys: &[WatchedKey], limit: usize) -> Vec<KeyRow<'_>> {
    let mut shown = Vec::from_iter(keys);
    if shown.len() > limit {
        shown.sort_by_key(|key| Reverse(key.length()));
        shown.truncate(limit);
    }

    let rows = shown.into_iter().map(|key| KeyRow {
        name: &key.name,
        length: describe_length(key),
        details: list_details(key),
    });
    rows.collect()
}

/// The line about the keys beyond the `limit`; `None` if there are none.
pub(crate) fn describe_further_keys(keys: &[WatchedKey], limit: usize) -> Option<String> {
    let further = keys.len().saturating_sub(limit);
    (further > 0)
        .then(|| format!("These are the {limit} longest of {} keys. The metrics have all.", keys.len()))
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

fn list_details(key: &WatchedKey) -> Vec<String> {
    let mut details = Vec::new();
    match key.overdue {
        Some(jobs) if jobs.all == 0 => details.push("no overdue job".to_owned()),
        Some(jobs) => details.push(format!(
            "{} overdue, {} of them by more than a minute",
            format_with_commas(jobs.all),
            format_with_commas(jobs.long)
        )),
        None => {}
    }

    for group in key.gone_groups.iter().take(MAX_GROUPS) {
        details.push(format!("group {}: has gone", group.name));
    }
    match key.groups() {
        Some(StreamGroups::Listed { count: 0, .. }) => details.push("no consumer group".to_owned()),
        Some(StreamGroups::Listed { count, exported }) => details.extend(describe_groups(exported, *count)),
        Some(_) => details.push("its consumer groups were not read".to_owned()),
        None => {}
    }
    details
}

/// Returns a line for each of the consumer groups that lag most, and one line that counts the others. `count` is the number of all
/// groups.
fn describe_groups(groups: &[ConsumerGroup], count: usize) -> Vec<String> {
    let mut shown = Vec::from_iter(groups);
    shown.sort_by_key(|group| Reverse((group.lag, group.pending)));

    let mut lines = Vec::from_iter(shown.into_iter().take(MAX_GROUPS).map(describe_group));
    let further = count.saturating_sub(lines.len());
    if further > 0 {
        lines.push(format!("and {}", format_count(further, "more group")));
    }
    lines
}

fn describe_group(group: &ConsumerGroup) -> String {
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

    format!("group {}: {}", group.name, parts.join(", "))
}
