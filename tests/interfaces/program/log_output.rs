//! The log that the program writes to stderr, in both formats.

use std::io::{BufRead, BufReader, PipeReader, Read, Write, pipe};
use std::net::TcpStream;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// The running program, which is killed when dropped.
struct Program(Child);

impl Program {
    /// Starts the program with a seed that refuses every connection; also returns its stderr.
    fn start(arguments: &[&str]) -> (Self, BufReader<PipeReader>) {
        let (lines, stderr) = pipe().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.env_clear().stdout(Stdio::null()).stderr(stderr);
        command.args(["--web.listen-address", "127.0.0.1:0", "--poll.interval", "100ms"]).args(arguments);
        let child = command.args(["--poll.timeout", "90ms", "127.0.0.1:1"]).spawn().unwrap();
        (Self(child), BufReader::new(lines))
    }

    fn signal(&self, name: &str) {
        let pid = self.0.id().to_string();
        assert!(Command::new("sh").args(["-c", "kill -s $0 $1", name, &pid]).status().unwrap().success());
    }

    fn terminate(mut self) -> ExitStatus {
        self.signal("TERM");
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

fn poll_count(address: &str) -> u64 {
    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "GET /metrics HTTP/1.0\r\nHost: {address}\r\n\r\n").unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();

    let polls = text.lines().find_map(|line| line.strip_prefix("rediscluster_exporter_polls_total{"));
    polls.map_or(0, |sample| sample.rsplit(' ').next().unwrap().parse().unwrap())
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

    assert!(program.terminate().success());
}
