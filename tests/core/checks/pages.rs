//! What the pages say about a cluster over time: the worst comes first, nothing false is said, and changes can be found.

mod changes;
mod restores;
mod shard_order;
mod verdicts;

use rce_output::status;

use super::incidents::to_status;
use common::html_page::Page;
use common::scenario::CheckedPoll;

fn read_page(checked: &CheckedPoll) -> Page {
    Page::read(&status::render_cluster_page(&to_status(checked)))
}

/// The text of an element of the cluster's page; empty if there is none with this id.
fn read_section(checked: &CheckedPoll, id: &str) -> String {
    read_page(checked).id(id).map(|section| section.text.clone()).unwrap_or_default()
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}
