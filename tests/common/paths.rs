//! Finds the repository, the built exporter and Cargo's target directory.
//!
//! Cargo gives `CARGO_BIN_EXE_…` and `CARGO_TARGET_TMPDIR` only to test programs, and not to this library. So the last two are
//! found from the path of the running program, such as `target/debug/deps/core-1a2b`.

use std::path::{Path, PathBuf};

/// The top directory of the repository.
pub fn repository_root() -> &'static Path {
    let this_crate = Path::new(env!("CARGO_MANIFEST_DIR"));
    this_crate.parent().and_then(Path::parent).expect("this crate is tests/common")
}

/// The exporter that Cargo has built for the running test program, such as `target/debug/redis-cluster-exporter`.
pub fn exporter_program() -> String {
    let running = std::env::current_exe().expect("the path of this program");
    let mut candidates = running.ancestors().map(|directory| directory.join("redis-cluster-exporter"));
    let program = candidates.find(|path| path.is_file());
    let program =
        program.unwrap_or_else(|| panic!("no directory above {} has the exporter", running.display()));
    program.to_str().expect("UTF-8").to_owned()
}

/// Cargo's target directory.
pub fn target_directory() -> PathBuf {
    let program = PathBuf::from(exporter_program());
    let of_profile = program.parent().expect("a directory such as target/debug");
    of_profile.parent().expect("the target directory").to_owned()
}
