//! Unpacks the xz archives in which the repository keeps data of the tests.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::paths::{repository_root, target_directory};

/// Unpacks an archive of the repository into the target directory, and returns the directory with its files.
///
/// That directory is named by the hash of the archive, so that all test programs share one copy.
pub fn unpack(path: &str) -> PathBuf {
    let file = repository_root().join(path);
    let archive = fs::read(file).unwrap_or_else(|error| panic!("{path}: {error}"));
    let home = target_directory().join("tmp");
    let place = home.join(format!("unpacked-{:016x}", hash_fnv1a(&archive)));
    if place.exists() {
        return place;
    }

    fs::create_dir_all(&home).unwrap();
    let fresh = tempfile::tempdir_in(&home).unwrap();
    extract(&archive, fresh.path()).unwrap_or_else(|error| panic!("cannot unpack {path}: {error:?}"));

    // The rename makes the complete directory appear at once. If another test was faster, its copy is used.
    let renamed = fs::rename(fresh.path(), &place);
    if let Err(error) = renamed {
        assert!(place.exists(), "cannot move the files of {path} to {}: {error}", place.display());
    }
    place
}

fn extract(archive: &[u8], directory: &Path) -> io::Result<()> {
    let mut files = tar::Archive::new(lzma_rust2::XzReader::new(archive, false));
    files.unpack(directory)?;

    // tar stops after the last file, and xz compares its checksum only at the end of the stream.
    io::copy(&mut files.into_inner(), &mut io::sink())?;
    Ok(())
}

fn hash_fnv1a(bytes: &[u8]) -> u64 {
    const OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x100_0000_01b3;

    let mut hash = OFFSET_BASIS;
    for byte in bytes {
        hash = (hash ^ u64::from(*byte)).wrapping_mul(PRIME);
    }
    hash
}
