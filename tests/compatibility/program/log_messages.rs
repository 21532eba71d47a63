//! Alerts on logs that were written for the previous version match the messages of this program, too.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use rce_cluster::model::log_message::LOG_MESSAGES;

use super::{assert_kept, previous_release, read};

fn names() -> BTreeSet<String> {
    LOG_MESSAGES.iter().map(|(name, _)| (*name).to_owned()).collect()
}

#[test]
fn released_log_messages_keep_their_names() {
    let file = previous_release().join("log_messages.txt");
    let released_names = read(&file).lines().map(str::to_owned).collect();
    assert_kept(&file, &released_names, &names());
}

pub(super) fn write(directory: &Path) {
    let names: String = names().iter().map(|name| format!("{name}\n")).collect();
    fs::write(directory.join("log_messages.txt"), names).unwrap();
}
