//! Minimal clients: they send the commands of a poll and ignore the replies, which shows what the queries alone cost on
//! this machine. Each runs as a process of this executable, so that its CPU time is measured like the exporter's.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use rce_cluster::commands::{COMMANDS, Frequency, Need};
use redis::aio::MultiplexedConnection;

use common::process_usage::Usage;
use common::real_servers::end;

/// The first argument of a process that runs as a minimal client.
const ARGUMENT: &str = "--query";

/// Argument of the last PING: its reply ends the replies of a poll.
const END_MARK: &str = "that-is-all";

/// How a minimal client sends and receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MinimalClient {
    /// With system calls only: one `send` to each node, then one `recv` after the other.
    Sockets,
    /// With the asynchronous connections of the client library, on a runtime with one thread.
    Library,
}

impl MinimalClient {
    fn name(self) -> &'static str {
        match self {
            Self::Sockets => "sockets",
            Self::Library => "library",
        }
    }

    /// Runs this client for `window`, and returns its CPU seconds per node and poll.
    pub(crate) fn cost(self, nodes: &[String], interval: Duration, window: Duration) -> f64 {
        let mut command = Command::new(std::env::current_exe().expect("this executable"));
        command.args([ARGUMENT, self.name(), &interval.as_millis().to_string()]).args(nodes);
        let mut process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("it starts");

        let cost = measure_cpu(&mut process, nodes.len() as f64, window);
        end(&mut process);
        cost
    }
}

/// Returns the CPU seconds per node and poll of a process that writes a byte in every poll.
fn measure_cpu(process: &mut Child, nodes: f64, window: Duration) -> f64 {
    let mut polls = process.stdout.take().expect("its output");
    let mut count_polls_until = |end: Instant| {
        let mut seen = 0.0;
        while Instant::now() < end {
            polls.read_exact(&mut [0]).expect("a poll");
            seen += 1.0;
        }
        seen
    };

    count_polls_until(Instant::now() + window / 10);
    let before = Usage::of(process.id()).cpu_seconds;
    let seen = count_polls_until(Instant::now() + window);
    (Usage::of(process.id()).cpu_seconds - before) / seen / nodes
}

/// Runs as a minimal client, if this process was started as one. Returns false otherwise.
pub(crate) fn run_if_requested() -> bool {
    let mut arguments = std::env::args().skip(1);
    if arguments.next().as_deref() != Some(ARGUMENT) {
        return false;
    }

    let how = arguments.next().expect("how");
    let interval = arguments.next().and_then(|millis| millis.parse().ok()).expect("milliseconds");
    let interval = Duration::from_millis(interval);
    let nodes: Vec<String> = arguments.collect();

    if how == MinimalClient::Library.name() {
        by_library(&nodes, interval);
    } else {
        by_sockets(&nodes, interval);
    }
    true
}

/// Reports a poll; returns false once the parent has closed the pipe.
fn report_poll() -> bool {
    let mut out = std::io::stdout();
    out.write_all(b".").and_then(|()| out.flush()).is_ok()
}

/// The commands that the exporter sends to every node in every poll.
fn commands() -> redis::Pipeline {
    let mut commands = redis::pipe();
    for command in COMMANDS
        .iter()
        .filter(|command| command.frequency == Frequency::EveryPoll && command.need == Need::Required)
    {
        let (name, words) = command.args.split_first().expect("a command");
        commands.cmd(name);
        for word in words {
            commands.arg(word);
        }
    }

    commands.cmd("PING").arg(END_MARK);
    commands
}

fn by_sockets(nodes: &[String], interval: Duration) {
    let request = commands().get_packed_pipeline();
    let mut streams: Vec<TcpStream> =
        nodes.iter().map(|node| TcpStream::connect(node).expect(node)).collect();
    let mut buffer = vec![0; 256 << 10];
    let end = format!("{END_MARK}\r\n");

    while report_poll() {
        let begun = Instant::now();
        for stream in &mut streams {
            stream.write_all(&request).expect("it is sent");
        }

        for stream in &mut streams {
            let mut read = 0;
            while !buffer[..read].ends_with(end.as_bytes()) {
                let more = stream.read(&mut buffer[read..]).expect("a reply");
                assert!(more > 0, "a server closed the connection");
                read += more;
            }
        }

        sleep(interval.saturating_sub(begun.elapsed()));
    }
}

fn by_library(nodes: &[String], interval: Duration) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let connect = async |node: &String| {
            let client = redis::Client::open(format!("redis://{node}/")).expect("an address");
            client.get_multiplexed_async_connection().await.expect("a connection")
        };
        let mut connections = join_all(nodes.iter().map(connect)).await;

        let commands = commands();
        let query = async |connection: &mut MultiplexedConnection| {
            let replies: Vec<redis::Value> = commands.query_async(connection).await.expect("replies");
            drop(replies);
        };

        let mut ticks = tokio::time::interval(interval);
        while report_poll() {
            ticks.tick().await;
            join_all(connections.iter_mut().map(query)).await;
        }
    });
}
