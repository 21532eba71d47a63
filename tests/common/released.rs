//! Finds the stored data of the released versions, which `tests/released/VERSION.tar.xz` holds.

use std::path::PathBuf;

use super::archives::unpack;
use super::tools::files;

/// The numbers of all released versions, such as `0.2.0`, oldest first.
pub fn list_releases() -> Vec<String> {
    let mut versions = Vec::new();
    for path in files("tests/released") {
        if let Some(version) = path.trim_start_matches("tests/released/").strip_suffix(".tar.xz") {
            versions.push(version.to_owned());
        }
    }
    assert!(!versions.is_empty());

    versions
        .sort_by_key(|version| Vec::from_iter(version.split('.').map(|part| part.parse::<u32>().unwrap())));
    versions
}

/// The directory with the stored data of a version. It has the name of the version. All tests share it, so none may change it.
pub fn unpack_release(version: &str) -> PathBuf {
    unpack(&format!("tests/released/{version}.tar.xz")).join(version)
}
