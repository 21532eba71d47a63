//! Alerts on logs that were written for released versions match the messages of this program, too.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use rce_cluster::model::log_message::LOG_MESSAGES;

use super::{assert_kept, read, released};

fn names() -> BTreeSet<String> {
    LOG_MESSAGES.iter().map(|(name, _)| (*name).to_owned()).collect()
}

#[test]
fn released_log_messages_keep_their_names() {
    // Version 0.2.0 had no names.
    let mut files = Vec::from_iter(released().iter().map(|version| version.join("log_messages.txt")));
    files.retain(|file| file.exists());
    assert!(!files.is_empty());

    for file in files {
        let released_names = read(&file).lines().map(str::to_owned).collect();
        assert_kept(&file, &released_names, &names());
    }
}

pub(super) fn write(directory: &Path) {
    let names: String = names().iter().map(|name| format!("{name}\n")).collect();
    fs::write(directory.join("log_messages.txt"), names).unwrap();
}
