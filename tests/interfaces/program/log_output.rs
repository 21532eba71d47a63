//! The log that the program writes to stderr, in both formats.

use std::io::{BufRead, BufReader, PipeReader, Read, Write, pipe};
use std::net::TcpStream;
use std::process::{Child, Command, ExitStatus};
use std::thread::sleep;
use std::time::Duration;

use itertools::Itertools;
use tempfile::NamedTempFile;

use common::real_servers::{HANGS, await_that};

/// The running program, which is killed when dropped.
struct Program(Child);

impl Program {
    /// Starts the program with a seed that refuses every connection; also returns the pipe of its stderr and its stdout.
    fn start(arguments: &[&str]) -> (Self, BufReader<PipeReader>) {
        Self::start_without_seed(&[arguments, &["127.0.0.1:1"]].concat())
    }

    fn start_without_seed(arguments: &[&str]) -> (Self, BufReader<PipeReader>) {
        let (lines, stderr) = pipe().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.env_clear().stdout(stderr.try_clone().unwrap()).stderr(stderr);
        command.args(["--web.listen-address", "127.0.0.1:0", "--poll.interval", "100ms"]).args(arguments);
        let child = command.args(["--poll.timeout", "90ms"]).spawn().unwrap();
        (Self(child), BufReader::new(lines))
    }

    fn signal(&self, name: &str) {
        let pid = self.0.id().to_string();
        assert!(Command::new("sh").args(["-c", "kill -s $0 $1", name, &pid]).status().unwrap().success());
    }

    fn terminate(mut self) -> ExitStatus {
        self.signal("TERM");
        await_that("the program ends", || self.0.try_wait().unwrap().is_some());
        self.0.wait().unwrap()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn read_line(lines: &mut impl BufRead) -> String {
    let mut line = String::new();
    lines.read_line(&mut line).unwrap();
    line
}

/// The address in the log line that reports where the program listens.
fn listen_address(line: &str) -> String {
    assert!(line.contains("msg=listening"), "{line}");
    line.split_once("address=").unwrap().1.split(' ').next().unwrap().to_owned()
}

/// Sends a request, such as `GET /metrics`, and returns the response.
fn request(address: &str, method_and_path: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(HANGS)).unwrap();
    write!(stream, "{method_and_path} HTTP/1.0\r\nHost: {address}\r\n\r\n").unwrap();

    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    text
}

fn read_counter(address: &str, name: &str) -> u64 {
    let text = request(address, "GET /metrics");
    let sample = text.lines().find(|line| line.starts_with(name));
    sample.map_or(0, |sample| sample.rsplit(' ').next().unwrap().parse().unwrap())
}

fn poll_count(address: &str) -> u64 {
    read_counter(address, "rediscluster_exporter_polls_total")
}

fn count_dropped_lines(address: &str) -> u64 {
    read_counter(address, "rediscluster_exporter_log_lines_dropped_total")
}

/// Waits for this many more polls.
fn await_polls(address: &str, more: u64) {
    let wanted = poll_count(address) + more;
    for _ in 0..400 {
        if poll_count(address) >= wanted {
            return;
        }
        sleep(Duration::from_millis(50));
    }
    panic!("no {more} polls within 20 s");
}

#[test]
fn logfmt_has_one_line_per_event_from_start_to_stop() {
    let (program, mut lines) = Program::start(&["--cluster.name", "two words"]);
    let listening = read_line(&mut lines);
    await_polls(&listen_address(&listening), 5);

    assert!(program.terminate().success());
    let mut logged = listening;
    lines.read_to_string(&mut logged).unwrap();

    let logged: Vec<(&str, &str)> = logged.lines().map(|line| line.split_once(' ').unwrap()).collect();
    for (instant, rest) in &logged {
        let instant = instant.strip_prefix("ts=").unwrap();
        assert_eq!(instant.len(), 24, "{instant} {rest}");
        assert!(instant.starts_with("20"), "{instant} {rest}");
        assert!(instant.ends_with('Z'), "{instant} {rest}");
    }

    let logged: Vec<&str> = logged.iter().map(|(_, rest)| *rest).collect();
    // Each event is logged once, although several polls have detected it.
    assert_eq!(
        logged[1..],
        [
            r#"level=warn msg="node does not answer" event=node_down cluster="two words" node=127.0.0.1:1 error=connect reason="cannot connect: 127.0.0.1:1: Connection refused (os error 111)""#,
            r#"level=error msg="no node of the cluster replies" event=cluster_down cluster="two words" nodes=0 advice="check host and port: nothing listens there, or not on this address""#,
            r#"level=warn msg="finding opened" event=finding_opened cluster="two words" check=cluster_unreachable priority=P1 subject=cluster summary="Cluster unreachable: no node replies at 127.0.0.1:1. Error: cannot connect: 127.0.0.1:1: Connection refused (os error 111). Host or port is wrong, or the servers are down.""#,
            "level=info msg=stopping event=stopping signal=SIGTERM",
            "level=info msg=stopped event=stopped",
        ]
    );
}

#[test]
fn json_has_one_line_per_event_from_start_to_stop() {
    let (program, mut lines) = Program::start(&["--log.format", "json"]);
    let mut logged: Vec<serde_json::Value> = Vec::new();
    for _ in 0..4 {
        logged.push(serde_json::from_str(&read_line(&mut lines)).unwrap());
    }

    assert!(program.terminate().success());
    logged.extend(lines.lines().map(|line| serde_json::from_str(&line.unwrap()).unwrap()));

    let events: Vec<&str> = logged.iter().map(|line| line["event"].as_str().unwrap()).collect();
    assert_eq!(events, ["listening", "node_down", "cluster_down", "finding_opened", "stopping", "stopped"]);
    assert_eq!(logged[1]["error"], "connect");
    assert_eq!(logged[2]["nodes"], 0);
    for line in &logged {
        for key in ["ts", "level", "msg"] {
            assert!(line[key].is_string(), "{logged:?}");
        }
    }
}

#[test]
fn continues_when_stderr_is_closed() {
    let (program, mut lines) = Program::start(&["--log.level", "trace"]);
    let address = listen_address(&read_line(&mut lines));

    drop(lines);
    for _ in 0..2 {
        program.signal("HUP");
        await_polls(&address, 2);
    }

    assert!(count_dropped_lines(&address) > 0);
    assert!(program.terminate().success());
}

/// Starts the program, and lets it log until the pipe and the queue are full. Also returns its address.
fn start_with_full_log() -> (Program, BufReader<PipeReader>, String) {
    // Each reload logs a warning for each of these hosts, which have only three numbers.
    let map = (1..=250).map(|host| format!("'10.0.{host}:6379': '127.0.0.1:1'")).join(", ");
    let mut file = NamedTempFile::with_suffix(".yaml").unwrap();
    write!(file, "clusters: [{{name: a, seeds: ['127.0.0.1:1'], address_map: {{{map}}}}}]").unwrap();

    let arguments = ["--web.enable-lifecycle", "--config.file", file.path().to_str().unwrap()];
    let (program, mut lines) = Program::start_without_seed(&arguments);
    let address = listen_address(&read_line(&mut lines));
    assert_eq!(count_dropped_lines(&address), 0);

    while count_dropped_lines(&address) == 0 {
        assert!(request(&address, "POST /-/reload").contains(" 200 "));
    }
    (program, lines, address)
}

#[test]
fn polls_serves_and_stops_while_nobody_reads_the_log() {
    let (program, _unread, address) = start_with_full_log();

    await_polls(&address, 2);

    assert!(program.terminate().success());
}

#[test]
fn log_goes_on_when_it_is_read_again() {
    let (program, lines, _) = start_with_full_log();
    let mut lines = lines.lines().map(Result::unwrap);

    let queued = Vec::from_iter(lines.by_ref().take(8000));
    program.signal("TERM");
    let rest = Vec::from_iter(lines);

    assert!(queued.iter().chain(&rest).all(|line| line.starts_with("ts=")));
    assert!(rest.last().unwrap().ends_with("event=stopped"));
}
