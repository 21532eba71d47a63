//! Runs the built exporter as a process and sends it HTTP requests.

use std::fs::File;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tempfile::TempDir;

use super::paths::exporter_program;
use super::real_servers::{HANGS, available, await_that, end, free_port, signal};
use super::samples::Samples;

/// Name of the cluster that the tests configure.
pub const CLUSTER: &str = "e2e";

/// Name of the configuration file.
const FILE: &str = "config.yaml";

/// Name of the file that lists the clusters whose poll loops shall panic.
const PANICS: &str = "panics";

/// Name of the file with the wall clock time of the exporter, where a test sets it.
const WALL_CLOCK: &str = "wall-clock";

/// A running exporter. It polls every second unless the test sets another interval, and is killed when dropped.
pub struct Exporter {
    child: Child,
    dir: TempDir,
    /// The listen address.
    pub address: String,
}

/// An HTTP response.
pub struct Response {
    /// Status code.
    pub code: u16,
    /// Header lines, unparsed.
    pub head: String,
    pub body: String,
}

impl Exporter {
    /// Starts an exporter with these seeds and flags, and waits until it is ready.
    pub fn start(arguments: &[&str]) -> Self {
        Self::start_through(&[], arguments)
    }

    /// Like [`Self::start`], through a command such as `env NAME=VALUE`, which must replace itself with the exporter.
    pub fn start_through(wrapper: &[&str], arguments: &[&str]) -> Self {
        let dir = TempDir::with_prefix("rce-exporter-").expect("temporary directory");
        let address = format!("127.0.0.1:{}", free_port());
        let flags = ["--web.listen-address", &address, "--cluster.name", CLUSTER];
        Self::launch_through(wrapper, dir, &address, &[&flags, arguments].concat(), &[])
    }

    /// Like [`Self::start_through`], for flags that name the clusters themselves.
    pub fn with_flags_through(wrapper: &[&str], flags: &[&str]) -> Self {
        let dir = TempDir::with_prefix("rce-exporter-").expect("temporary directory");
        let address = format!("127.0.0.1:{}", free_port());
        let arguments = [&["--web.listen-address", &address], flags].concat();
        Self::launch_through(wrapper, dir, &address, &arguments, &[])
    }

    /// Starts an exporter with this YAML as its configuration file, and waits until it is ready.
    pub fn with_file(yaml: &str) -> Self {
        Self::with_file_and(yaml, &[])
    }

    /// Like [`Self::with_file`], with flags that override the file.
    pub fn with_file_and(yaml: &str, flags: &[&str]) -> Self {
        let address = format!("127.0.0.1:{}", free_port());
        Self::listening_at(&address, yaml, &[&["--web.listen-address", &address], flags].concat())
    }

    /// Like [`Self::with_file_and`], where the file or a flag sets the listen address.
    pub fn listening_at(address: &str, yaml: &str, flags: &[&str]) -> Self {
        let dir = TempDir::with_prefix("rce-exporter-").expect("temporary directory");
        let path = dir.path().join(FILE);
        std::fs::write(&path, yaml).expect("configuration");

        let file = ["--config.file", path.to_str().expect("UTF-8")];
        Self::launch(dir, address, &[&file, flags].concat(), &[])
    }

    /// Starts an exporter with these seeds and with `time` as its wall clock, in the format of [`set_wall_clock`]. `None`
    /// where libfaketime is not installed.
    ///
    /// [`set_wall_clock`]: Self::set_wall_clock
    pub fn with_wall_clock(time: &str, arguments: &[&str]) -> Option<Self> {
        let dir = TempDir::with_prefix("rce-exporter-").expect("temporary directory");
        let environment = fake_wall_clock(&dir, time)?;

        let address = format!("127.0.0.1:{}", free_port());
        let flags = ["--web.listen-address", &address, "--cluster.name", CLUSTER];
        Some(Self::launch(dir, &address, &[&flags, arguments].concat(), &environment))
    }

    /// Starts an exporter with this configuration file, these flags and environment variables. The second value is whether
    /// the test can set the wall clock, which needs libfaketime.
    pub fn with_environment(yaml: &str, flags: &[&str], environment: &[(&str, &str)]) -> (Self, bool) {
        let dir = TempDir::with_prefix("rce-exporter-").expect("temporary directory");
        let path = dir.path().join(FILE);
        std::fs::write(&path, yaml).expect("configuration");

        let address = format!("127.0.0.1:{}", free_port());
        let own = ["--config.file", path.to_str().expect("UTF-8"), "--web.listen-address", &address];

        let clock = fake_wall_clock(&dir, "+0");
        let has_clock = clock.is_some();
        let mut all = clock.unwrap_or_default();
        all.extend(environment.iter().map(|(name, value)| (*name, (*value).to_owned())));

        (Self::launch(dir, &address, &[&own, flags].concat(), &all), has_clock)
    }

    /// Sets the wall clock of the exporter: `+60` is a minute ahead of the machine's clock, `-3600` an hour behind.
    pub fn set_wall_clock(&self, time: &str) {
        // The rename replaces the file at once: the exporter may be reading it.
        let new = self.dir.path().join("new");
        std::fs::write(&new, time).expect("a file");
        std::fs::rename(new, self.dir.path().join(WALL_CLOCK)).expect("renamed");
    }

    /// Sends a signal to the exporter.
    pub fn signal(&self, name: &str) {
        signal(self.child.id(), name);
    }

    /// Replaces the configuration file and sends SIGHUP, which reloads it.
    pub fn reload(&self, yaml: &str) {
        self.write_file(yaml);
        self.signal("HUP");
    }

    /// Makes every poll of these clusters panic: a debug build reads their names from a file. `NAME with history` panics
    /// only where there is an earlier result.
    pub fn panic_in(&self, clusters: &[&str]) {
        std::fs::write(self.dir.path().join(PANICS), clusters.join("\n")).expect("a file");
    }

    /// Replaces the configuration file without a reload.
    pub fn write_file(&self, yaml: &str) {
        std::fs::write(self.dir.path().join(FILE), yaml).expect("configuration");
    }

    fn launch(dir: TempDir, address: &str, arguments: &[&str], environment: &[(&str, String)]) -> Self {
        Self::launch_through(&[], dir, address, arguments, environment)
    }

    fn launch_through(
        wrapper: &[&str],
        dir: TempDir,
        address: &str,
        arguments: &[&str],
        environment: &[(&str, String)],
    ) -> Self {
        let log = File::create(dir.path().join("log")).expect("log file");
        let program = exporter_program();
        let words = [wrapper, &[&program]].concat();
        let mut command = Command::new(words[0]);
        command.args(&words[1..]);
        if !arguments.contains(&"--poll.interval") {
            command.args(["--poll.interval", "1s", "--poll.timeout", "900ms"]);
        }
        command.args(arguments);
        command.env_clear().env("PATH", std::env::var("PATH").unwrap_or_default());
        command.env("RCE_PANIC_FILE", dir.path().join(PANICS)).envs(environment.iter().cloned());

        let child = command.stdout(Stdio::null()).stderr(log).spawn().expect("the program starts");
        let mut this = Self { child, dir, address: address.to_owned() };

        let until = Instant::now() + HANGS;
        while this.get("/-/ready", "").is_none_or(|response| response.code != 200) {
            assert!(this.lives(), "the exporter ended:\n{}", this.log());
            assert!(Instant::now() < until, "not ready within {HANGS:?}:\n{}", this.log());
            sleep(Duration::from_millis(20));
        }
        this
    }

    /// Whether the process runs.
    pub fn lives(&mut self) -> bool {
        self.child.try_wait().expect("wait").is_none()
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The highest resident memory so far, in bytes.
    pub fn peak_memory(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).expect("it runs");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).expect("VmHWM");
        peak.trim().trim_end_matches(" kB").parse::<u64>().expect("kB") * 1024
    }

    /// A file of the exporter's `/proc` directory, which other users may read: `cmdline`, `environ`.
    pub fn shown(&self, file: &str) -> String {
        let bytes = std::fs::read(format!("/proc/{}/{file}", self.child.id())).expect("it runs");
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// The log of the exporter so far.
    pub fn log(&self) -> String {
        await_written_log(self.pid());
        std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }

    /// One GET request on a connection of its own; `None` without a complete response.
    pub fn get(&self, path: &str, accept: &str) -> Option<Response> {
        let accept = if accept.is_empty() { String::new() } else { format!("Accept: {accept}\r\n") };
        self.ask("GET", path, &accept)
    }

    /// One request with these header lines.
    pub fn ask(&self, method: &str, path: &str, lines: &str) -> Option<Response> {
        let mut stream = TcpStream::connect(&self.address).ok()?;
        stream.set_read_timeout(Some(HANGS)).ok()?;

        let host = &self.address;
        // HTTP/1.0: the body ends where the connection ends.
        write!(stream, "{method} {path} HTTP/1.0\r\nHost: {host}\r\n{lines}\r\n").ok()?;

        let mut text = String::new();
        stream.read_to_string(&mut text).ok()?;
        let (head, body) = text.split_once("\r\n\r\n")?;
        let code = head.split(' ').nth(1)?.parse().ok()?;
        Some(Response { code, head: head.to_owned(), body: body.to_owned() })
    }

    /// The body of `/metrics` in text format 0.0.4.
    pub fn text(&self) -> String {
        let response = self.get("/metrics", "").unwrap_or_else(|| panic!("no response:\n{}", self.log()));
        assert_eq!(response.code, 200, "{}", response.body);
        response.body
    }

    /// The parsed samples of `/metrics`.
    pub fn scrape(&self) -> Samples {
        Samples::parse(&self.text()).expect("a valid exposition")
    }

    /// Scrapes until every cluster has a poll that began after this call.
    pub fn fresh(&self) -> Samples {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs_f64();

        let mut text = String::new();
        await_that("a new poll of every cluster", || {
            text = self.text();
            let lines = text.lines().filter(|line| line.starts_with("rediscluster_poll_timestamp_seconds{"));
            let times = lines.filter_map(|line| line.rsplit(' ').next()?.parse().ok());
            let oldest = times.reduce(f64::min);
            oldest.is_some_and(|time| time > now)
        });

        Samples::parse(&text).expect("a valid exposition")
    }

    /// Scrapes until the exporter has opened this many connections: one to each node, and another to each primary to count its
    /// keys. Returns the second scrape after that, when the last count is complete.
    pub fn settled(&self, connections: usize) -> Samples {
        self.until(&format!("{connections} connections"), |samples| {
            samples.sum("rediscluster_exporter_connects_total", &[]) >= connections as f64
        });
        self.fresh();
        self.fresh()
    }

    /// Scrapes until `holds` returns true; if it never does, fails with `what`, the last scrape and the log.
    pub fn until(&self, what: &str, holds: impl Fn(&Samples) -> bool) -> Samples {
        let until = Instant::now() + HANGS;
        loop {
            let text = self.text();
            let samples = Samples::parse(&text).expect("a valid exposition");
            if holds(&samples) {
                return samples;
            }

            assert!(
                Instant::now() < until,
                "not within {HANGS:?}: {what}\n{}\n{}",
                outline(&text),
                self.log()
            );
            sleep(Duration::from_millis(100));
        }
    }

    /// Sends SIGTERM, waits for the end and returns the exit status.
    pub fn terminate(mut self) -> ExitStatus {
        signal(self.child.id(), "TERM");

        let until = Instant::now() + HANGS;
        while self.lives() {
            assert!(Instant::now() < until, "not ended within {HANGS:?} of SIGTERM:\n{}", self.log());
            sleep(Duration::from_millis(20));
        }
        self.child.wait().expect("wait")
    }
}

/// Waits until an exporter has written the queued lines of its log to a file. Its thread `log` sleeps only while the queue is empty.
pub fn await_written_log(pid: u32) {
    let is_writing = || {
        let threads = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        let mut states =
            threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok());
        states.any(|state| state.contains("(log) R") || state.contains("(log) D"))
    };
    await_that("the log is written", || !is_writing());
}

/// Environment variables that make libfaketime show `time` to a program; `None` where it is not installed.
fn fake_wall_clock(dir: &TempDir, time: &str) -> Option<Vec<(&'static str, String)>> {
    if !available("faketime") {
        return None;
    }

    let library = Command::new("faketime").args(["-f", "+0", "printenv", "LD_PRELOAD"]).output();
    let library = String::from_utf8(library.expect("faketime").stdout).expect("UTF-8");

    let file = dir.path().join(WALL_CLOCK);
    std::fs::write(&file, time).expect("a file");

    let variables = [
        ("LD_PRELOAD", library.trim()),
        ("FAKETIME_TIMESTAMP_FILE", file.to_str().expect("UTF-8")),
        ("FAKETIME_NO_CACHE", "1"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("NO_FAKE_STAT", "1"),
    ];
    Some(variables.map(|(name, value)| (name, value.to_owned())).to_vec())
}

/// The lines of a scrape that help to understand a failed test: those about the cluster and about which nodes replied.
fn outline(text: &str) -> String {
    let is_relevant = |line: &&str| !line.starts_with('#') && !line.starts_with("process_");
    let is_summary =
        |line: &&str| !line.contains("_node_") || line.contains("_node_up") || line.contains("_ask_error");
    text.lines().filter(is_relevant).filter(is_summary).collect::<Vec<_>>().join("\n")
}

impl Drop for Exporter {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}
