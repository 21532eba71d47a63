//! Reads CPU time, memory, threads and file descriptors of this process, mostly from `/proc/self`. Values that cannot be
//! read are left out.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::time::Duration;

use rustix::param::page_size;
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};

/// Clock ticks per second in `/proc/self/stat`. `USER_HZ` is 100 on every architecture that Rust supports, whatever the
/// kernel's internal tick. Reading it would need `sysconf`, which is unsafe code.
const USER_HZ: f64 = 100.0;

/// Resource usage and limits of this process.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ProcessStats {
    /// User and system time, seconds.
    pub cpu_seconds: f64,
    /// Second field of `statm`, bytes.
    pub resident_bytes: Option<u64>,
    /// First field of `statm`, bytes.
    pub virtual_bytes: Option<u64>,
    /// Entries of `task`.
    pub threads: Option<u64>,
    /// Entries of `fd`.
    pub open_fds: Option<u64>,
    /// The soft limit of open files; absent where unlimited.
    pub max_fds: Option<u64>,
}

/// The files in `/proc/self` that every scrape reads. They are kept open, because opening them would be half of the work.
#[derive(Debug)]
pub(crate) struct ProcFiles {
    statm: Option<File>,
    task: Option<File>,
    fd: Option<File>,
}

impl ProcFiles {
    /// Opens the files that exist.
    pub(crate) fn open() -> Self {
        let open = |name: &str| File::open(format!("/proc/self/{name}")).ok();
        Self { statm: open("statm"), task: open("task"), fd: open("fd") }
    }

    /// Reads the current values.
    pub(crate) fn read(&self) -> ProcessStats {
        let cpu = clock_gettime(ClockId::ProcessCPUTime);
        let memory = self.statm.as_ref().and_then(Memory::read);
        ProcessStats {
            cpu_seconds: cpu.tv_sec as f64 + cpu.tv_nsec as f64 / 1e9,
            resident_bytes: memory.map(|memory| memory.resident),
            virtual_bytes: memory.map(|memory| memory.total),
            threads: self.task.as_ref().and_then(count_threads),
            open_fds: self.fd.as_ref().and_then(count_open_fds),
            max_fds: getrlimit(Resource::Nofile).current,
        }
    }
}

/// Memory of this process, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Memory {
    total: u64,
    resident: u64,
}

impl Memory {
    fn read(statm: &File) -> Option<Self> {
        let mut line = [0; 128];
        let length = statm.read_at(&mut line, 0).ok()?;
        Self::parse(std::str::from_utf8(line.get(..length)?).ok()?, page_size() as u64)
    }

    fn parse(statm: &str, page_size: u64) -> Option<Self> {
        let mut sizes =
            statm.split_whitespace().map(|pages| pages.parse::<u64>().ok()?.checked_mul(page_size));
        Some(Self { total: sizes.next()??, resident: sizes.next()?? })
    }
}

/// Counts the threads by the hard links of `/proc/self/task`. A directory has two links plus one for each subdirectory, and here each
/// thread has a subdirectory.
fn count_threads(task: &File) -> Option<u64> {
    task.metadata().ok()?.nlink().checked_sub(2).filter(|threads| *threads > 0)
}

/// Number of open file descriptors. Since Linux 6.2 it is the size of the directory. Before, the entries have to be counted,
/// except the one that is opened to list them.
fn count_open_fds(fd: &File) -> Option<u64> {
    match fd.metadata().ok()?.size() {
        0 => Some((fs::read_dir("/proc/self/fd").ok()?.count() as u64).saturating_sub(1)),
        size => Some(size),
    }
}

/// How long this process has been running, including time in which the machine was suspended. Does not use the wall clock.
pub(crate) fn process_age() -> Option<Duration> {
    let ticks: f64 = parse_stat_field(&read_file("/proc/self/stat"), 22)?;
    #[cfg(target_os = "linux")]
    let since_boot = Duration::try_from(clock_gettime(ClockId::Boottime)).ok();
    #[cfg(not(target_os = "linux"))]
    let since_boot = None;
    Some(since_boot?.saturating_sub(Duration::from_secs_f64(ticks / USER_HZ)))
}

/// The content of a file; empty if it cannot be read, so that no value is found in it.
fn read_file(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// A field of `/proc/self/stat`, numbered from 1 as in proc(5). The second field is the program's name in parentheses, which
/// may itself contain spaces and parentheses.
fn parse_stat_field(stat: &str, number: usize) -> Option<f64> {
    let (_, after_name) = stat.rsplit_once(") ")?;
    after_name.split(' ').nth(number.checked_sub(3)?)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAT: &str = "77 (a ) b) S 1 77 77 0 -1 4194304 97 0 0 0 150 25 9 9 20 0 3 0 138080 3133440 394 \
                        18446744073709551615 0";

    #[test]
    fn finds_fields_after_program_name_with_parentheses() {
        assert_eq!(parse_stat_field(STAT, 22), Some(138_080.0));
        assert_eq!(parse_stat_field(STAT, 2), None);
        assert_eq!(parse_stat_field("", 22), None);
    }

    #[test]
    fn converts_memory_from_pages_to_bytes() {
        let memory = Memory { total: 765 * 4096, resident: 440 * 4096 };
        assert_eq!(Memory::parse("765 440 180 5 0 600 0\n", 4096), Some(memory));
        assert_eq!(Memory::parse("765", 4096), None);
        assert_eq!(Memory::parse("", 4096), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn values_follow_memory_and_open_files() {
        let files = ProcFiles::open();
        let before = files.read();

        let more_files: Vec<_> = (0..64).map(|_| File::open("/proc/self/stat").expect("a file")).collect();
        let memory = vec![1u8; 32 << 20];
        let process = files.read();

        assert!(
            process.resident_bytes.unwrap() >= before.resident_bytes.unwrap() + (16 << 20),
            "{process:?}"
        );
        assert!(process.open_fds.unwrap() > before.open_fds.unwrap(), "{process:?}");
        drop((more_files, memory));

        assert!(process.resident_bytes.is_some_and(|bytes| bytes > 100_000), "{process:?}");
        assert!(process.virtual_bytes.unwrap() >= process.resident_bytes.unwrap(), "{process:?}");
        assert!(process.threads.is_some_and(|threads| threads >= 1), "{process:?}");
        assert!(process.open_fds.is_some_and(|fds| fds >= 1), "{process:?}");
        assert!(process.cpu_seconds > 0.0, "{process:?}");

        let age = process_age().expect("an age");
        assert!(age > Duration::ZERO && age < Duration::from_secs(3600), "{age:?}");
    }
}
