//! Watched keys and consumer groups that need attention come first, and stand out.

use std::sync::Arc;

use super::site::{CLUSTER_PAGE, Site, assert_contains, assert_lacks};
use common::simulated_cluster::Cluster;
use rce_cluster::model::watched_keys::{ConsumerGroup, KeyContents, OverdueJobs, StreamGroups, WatchedKey};

pub(super) fn build_list(name: &str, length: u64) -> WatchedKey {
    WatchedKey {
        name: name.into(),
        contents: KeyContents::Collection { length: Some(length) },
        refusals: Vec::new(),
        failure: None,
        was_seen: true,
        is_schedule: false,
        overdue: None,
        gone_groups: Vec::new(),
    }
}

pub(super) fn build_stream(name: &str, exported: Vec<ConsumerGroup>) -> WatchedKey {
    let groups = StreamGroups::Listed { count: exported.len(), exported };
    WatchedKey { contents: KeyContents::Stream { length: Some(500), groups }, ..build_list(name, 0) }
}

pub(super) fn build_group(name: &str, lag: Option<u64>) -> ConsumerGroup {
    ConsumerGroup { name: name.into(), lag, pending: Some(0), consumers: Some(1), ..ConsumerGroup::default() }
}

pub(super) fn poll_keys(site: &mut Site, keys: Vec<WatchedKey>) {
    site.poll_and_change(&Cluster::healthy(3, 1), |result| {
        Arc::make_mut(&mut result.view).watched_keys = keys;
    });
}

#[test]
fn stuck_group_and_group_with_unknown_lag_come_before_healthy_groups() {
    let Some(mut site) = Site::start() else { return };
    let mut groups =
        Vec::from_iter((1..=5).map(|number| build_group(&format!("fine-{number}"), Some(number))));
    groups.push(build_group("moved", None));
    groups.push(ConsumerGroup {
        pending: Some(3),
        oldest_pending_age: Some(900.0),
        stalled_seconds: 900.0,
        ..build_group("stuck", None)
    });

    poll_keys(&mut site, vec![build_list("mails", 900), build_stream("orders", groups)]);
    site.open(CLUSTER_PAGE);

    let lines = site.list_texts("#keys tbody tr:first-child td:last-child div");
    let groups = Vec::from_iter(lines.iter().map(|line| line.split(':').next().unwrap()));
    assert_eq!(groups[..3], ["group stuck", "group moved", "group fine-5"]);
    assert_eq!(site.list_texts("#keys td .bad"), lines[..1]);
    assert_eq!(site.list_texts("#keys td .doubt"), lines[1..2]);
    assert_eq!(site.list_texts("#verdict a[href='#keys']"), ["1 watched key needs attention"]);
    assert_eq!(site.browser.eval("document.querySelector('#keys').nextElementSibling.id"), "shards");
    site.audit("groups", "#keys");
}

#[test]
fn schedule_that_becomes_overdue_unfolds_the_keys_and_comes_first() {
    let Some(mut site) = Site::start() else { return };
    let list_keys = |overdue_jobs| {
        let mut keys = Vec::from_iter((0..120).map(|number| build_list(&format!("queue:{number}"), 1000)));
        let overdue = Some(OverdueJobs { all: overdue_jobs, long: overdue_jobs });
        keys.push(WatchedKey { is_schedule: true, overdue, ..build_list("delayed", 3) });
        keys
    };
    poll_keys(&mut site, list_keys(0));
    site.open(CLUSTER_PAGE);
    assert_eq!(site.list_texts("#keys tbody tr").len(), 0);

    poll_keys(&mut site, list_keys(3));
    site.refresh();

    assert_eq!(site.list_texts("#keys tbody th").first().map(String::as_str), Some("delayed"));
    assert_contains(&site.browser.text("#keys td .bad"), "3 overdue");
    site.audit("overdue", "#keys");

    site.browser.eval("document.querySelector('#keys-list').open = false");
    site.refresh();
    assert_eq!(site.list_texts("#keys tbody tr").len(), 0, "the reader has folded the keys");
    assert_contains(&site.browser.text("#keys summary"), "1 needs attention");
}

#[test]
fn schedule_that_was_never_seen_has_unknown_jobs() {
    let Some(mut site) = Site::start() else { return };
    let drained = WatchedKey {
        contents: KeyContents::Missing,
        is_schedule: true,
        overdue: Some(OverdueJobs::default()),
        ..build_list("delayed", 0)
    };
    let misspelt = WatchedKey { name: "dealyed".into(), was_seen: false, ..drained.clone() };

    poll_keys(&mut site, vec![misspelt, drained]);
    site.open(CLUSTER_PAGE);

    let rows = site.list_texts("#keys tbody tr");
    assert_lacks(&rows[0], "no overdue job");
    assert_contains(&rows[0], "overdue jobs unknown");
    assert_contains(&rows[1], "no overdue job");
    site.audit("misspelt", "#keys");
}
