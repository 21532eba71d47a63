//! Keeps a file of keys from filling a volume that the state of the exporter or a server needs, too.

use std::io;
use std::os::fd::AsFd;
use std::path::Path;

use rce_cluster::model::formats::format_bytes;
use rce_daemon::storage::STATE_ENDING;

/// Bytes that always stay free, unless that is more than a quarter of the volume.
const MARGIN: u64 = 16 << 20;

/// The free bytes that the exporter's state files in the directory of `path` need for their next save. It is twice their size, because
/// a new state is written before the old one is removed, and grows in an outage.
pub(super) fn measure_state(path: &Path) -> u64 {
    let entries = std::fs::read_dir(path.with_file_name(".")).into_iter().flatten().flatten();
    let states = entries.filter(|entry| entry.file_name().to_string_lossy().ends_with(STATE_ENDING));
    2 * states.filter_map(|entry| entry.metadata().ok()).map(|file| file.len()).sum::<u64>()
}

/// Fails if writing `bytes` further bytes would leave too little space. A file system that reports no size is taken to have enough.
pub(super) fn check_space(file: impl AsFd, bytes: usize, state: u64) -> io::Result<()> {
    let Some(volume) = rustix::fs::fstatvfs(file).ok().filter(|volume| volume.f_blocks > 0) else {
        return Ok(());
    };
    let free = if rustix::process::geteuid().is_root() { volume.f_bfree } else { volume.f_bavail };
    let reserve = state + MARGIN.min(volume.f_blocks.saturating_mul(volume.f_frsize) / 4);
    if free.saturating_mul(volume.f_frsize) >= reserve + bytes as u64 {
        return Ok(());
    }
    let text = format!("No space left on the volume, of which {} must stay free", format_bytes(reserve));
    Err(io::Error::new(io::ErrorKind::StorageFull, text))
}
