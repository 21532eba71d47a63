//! The public API of the library does not grow by accident. Every public item is a promise for all later versions.
//!
//! `tests/released/VERSION/public_items.txt` lists the items of a version. Items that are `pub(crate)` or `#[doc(hidden)]` are not
//! public. That an item keeps its type is tested by the code in `tests/released/VERSION/library/`.

mod listing;
mod modules;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use listing::list_public_items;
use modules::Modules;

const FILE: &str = "public_items.txt";

/// Items that were made public on purpose, in the form in which the failing test prints them.
const ADDED: &[&str] = &[];

fn home() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

fn list_items_of_library() -> BTreeSet<String> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    list_public_items(&Modules::read(&source))
}

/// The items of all versions that have a list. The first is 0.4.0.
fn read_released_items() -> BTreeSet<String> {
    let files = fs::read_dir(home()).unwrap().map(|entry| entry.unwrap().path().join(FILE));
    let mut items = BTreeSet::new();
    for file in files.filter(|file| file.exists()) {
        items.extend(fs::read_to_string(file).unwrap().lines().map(str::to_owned));
    }

    assert!(!items.is_empty());
    items
}

#[test]
fn library_has_no_new_public_item() {
    let released = read_released_items();
    let now = list_items_of_library();

    let new = Vec::from_iter(now.difference(&released).filter(|item| !ADDED.contains(&item.as_str())));
    assert!(
        new.is_empty(),
        "new public items: make them `pub(crate)`, or `#[doc(hidden)]` if another crate or a test needs them: {new:#?}"
    );
}

#[test]
fn released_items_are_still_public() {
    let released = read_released_items();
    let now = list_items_of_library();

    let missing = Vec::from_iter(released.difference(&now));
    assert!(missing.is_empty(), "released, and now hidden or missing: {missing:#?}");
}

#[test]
fn items_count_only_if_users_can_see_them() {
    const SOURCE: &str = "
        pub mod open {
            pub use crate::closed::{Inner as Outer, Mode};
            #[doc(hidden)] pub use crate::closed::Secret;
            pub fn shown() {}
            #[doc(hidden)] pub fn hidden() {}
            pub(crate) const INTERNAL: u8 = 0;
        }
        #[doc(hidden)] pub mod for_tests { pub fn helper() {} }
        mod closed {
            #[derive(Clone)] pub struct Inner { pub shown: u8, private: u8, #[doc(hidden)] pub hidden: u8 }
            pub enum Mode { Fast { by: u8 }, #[doc(hidden)] Slow }
            pub struct Secret { pub field: u8 }
            impl From<Secret> for Inner {}
        }
        mod methods {
            use crate::open::*;
            impl Outer { pub fn shown() {} pub(crate) fn internal() {} }
            impl From<u8> for Mode {}
        }
        mod namesake { struct Inner; impl Inner { pub fn other() {} } }";
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("lib.rs"), SOURCE).unwrap();

    let items = list_public_items(&Modules::read(directory.path()));

    let expected = [
        "open",
        "open::Mode",
        "open::Mode: From<u8>",
        "open::Mode::Fast",
        "open::Mode::Fast.by",
        "open::Outer",
        "open::Outer.shown",
        "open::Outer: Clone",
        "open::Outer::shown",
        "open::shown",
    ];
    assert_eq!(Vec::from_iter(items), expected);
}

/// Adds the list to the directory of this version. `scripts/release` runs it.
#[test]
#[ignore = "writes tests/released/VERSION/public_items.txt, once for each version"]
fn write_public_items_of_this_version() {
    let file = home().join(env!("CARGO_PKG_VERSION")).join(FILE);
    assert!(!file.exists(), "{} exists: released versions never change", file.display());

    let text = String::from_iter(list_items_of_library().into_iter().map(|item| item + "\n"));
    fs::write(file, text).unwrap();
}
