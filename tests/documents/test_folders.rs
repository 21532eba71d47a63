//! docs/development/tests.md describes every folder of the tests, and every finding that the replay leaves out.

use std::fs;

use super::links_and_commands::reader::absolute;
use crate::common::scenario::replay::PAST_EVENTS;

const PAGE: &str = include_str!("../../docs/development/tests.md");

#[test]
fn page_names_every_folder() {
    for entry in fs::read_dir(absolute("tests")).unwrap().map(Result::unwrap) {
        let folder = format!("`tests/{}/`", entry.file_name().display());
        assert!(!entry.path().is_dir() || PAGE.contains(&folder), "{folder}");
    }
}

#[test]
fn page_names_every_check_that_the_replay_leaves_out() {
    let (_, table) = PAGE.split_once("| exempt findings |").unwrap();
    let (table, _) = table.split_once("\n\n").unwrap();
    for (check, _) in PAST_EVENTS {
        assert!(table.contains(&format!("`{check}`")), "{check}");
    }
}
