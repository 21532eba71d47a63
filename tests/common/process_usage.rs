//! Reads CPU time, memory and file counts of a process from `/proc`.

use std::fs;

/// Clock ticks per second in `/proc/PID/stat`: the same on every Linux.
const TICKS: f64 = 100.0;

/// Resources that a process uses, or has used so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// CPU time of all threads, in user space and in the kernel.
    pub cpu_seconds: f64,
    /// `VmRSS`
    pub rss_mb: f64,
    /// `RssAnon`: memory without the pages of the program file, which the kernel drops and reloads as it likes.
    pub anonymous_mb: f64,
    /// `VmHWM`
    pub peak_mb: f64,
    /// `Threads`
    pub threads: f64,
    /// Number of entries in `fd`.
    pub fds: f64,
}

impl Usage {
    /// Reads the usage of a running process.
    pub fn of(pid: u32) -> Self {
        let process = format!("/proc/{pid}");
        let status = fs::read_to_string(format!("{process}/status")).expect("the process lives");
        let number = |key: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(key)).expect("a line of status");
            line.split_ascii_whitespace().next().and_then(|word| word.parse::<f64>().ok()).expect("a number")
        };

        Self {
            // `schedstat` is more precise, but only the ticks include threads that have ended.
            cpu_seconds: scheduled(pid).max(ticks(pid)),
            rss_mb: number("VmRSS:") / 1024.0,
            anonymous_mb: number("RssAnon:") / 1024.0,
            peak_mb: number("VmHWM:") / 1024.0,
            threads: number("Threads:"),
            fds: fs::read_dir(format!("{process}/fd")).expect("the process lives").count() as f64,
        }
    }
}

/// Resets the peak memory of a process to its current memory.
pub fn forget_peak(pid: u32) {
    fs::write(format!("/proc/{pid}/clear_refs"), "5").expect("a process of our own");
}

/// CPU seconds of the running threads, from `schedstat`.
fn scheduled(pid: u32) -> f64 {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("the process lives");
    let nanoseconds = |thread: std::io::Result<fs::DirEntry>| {
        let text = fs::read_to_string(thread.ok()?.path().join("schedstat")).ok()?;
        text.split(' ').next()?.parse::<f64>().ok()
    };
    threads.filter_map(nanoseconds).sum::<f64>() / 1e9
}

/// CPU seconds of the whole process, from `utime` and `stime`.
fn ticks(pid: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).expect("the process lives");
    let behind_name = stat.rsplit_once(')').expect("a name in brackets").1;
    let fields = behind_name.split_ascii_whitespace().skip(11).take(2);
    fields.filter_map(|field| field.parse::<f64>().ok()).sum::<f64>() / TICKS
}
