//! Measures the load on the servers by differences of INFO, on persistent connections.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use common::real_servers::field;

/// One connection to every server.
pub(crate) struct Servers(Vec<BufReader<TcpStream>>);

/// The load on all servers together, since their start or in a time span.
#[derive(Clone, Copy, Default)]
pub(crate) struct Spent {
    /// Length of the time span. Only [`Servers::over`] sets it.
    pub(crate) seconds: f64,
    /// `used_cpu_user`, `used_cpu_sys`
    pub(crate) cpu_seconds: f64,
    /// `usec` of `commandstats`
    pub(crate) command_seconds: f64,
    /// `calls` of `commandstats`
    pub(crate) commands: f64,
    /// `calls` of `CLUSTER COUNTKEYSINSLOT`, which Redis 7.0 and later count separately
    pub(crate) counted_slots: f64,
    /// `total_reads_processed`: one request that arrives in one piece is one read.
    pub(crate) reads: f64,
    /// `total_connections_received`
    pub(crate) connections: f64,
    /// `total_net_input_bytes` without replication
    pub(crate) bytes_in: f64,
    /// `total_net_output_bytes` without replication
    pub(crate) bytes_out: f64,
}

impl Spent {
    pub(crate) fn minus(&self, other: &Self) -> Self {
        Self {
            seconds: self.seconds,
            cpu_seconds: self.cpu_seconds - other.cpu_seconds,
            command_seconds: self.command_seconds - other.command_seconds,
            commands: self.commands - other.commands,
            counted_slots: self.counted_slots - other.counted_slots,
            reads: self.reads - other.reads,
            connections: self.connections - other.connections,
            bytes_in: self.bytes_in - other.bytes_in,
            bytes_out: self.bytes_out - other.bytes_out,
        }
    }

    /// Adds the counters in one server's reply to INFO.
    fn add_reply(&mut self, text: &str) {
        let number = |key: &str| field(text, key).and_then(|value| value.trim().parse().ok()).unwrap_or(0.0);
        self.cpu_seconds += number("used_cpu_user") + number("used_cpu_sys");
        self.reads += number("total_reads_processed");
        self.connections += number("total_connections_received");
        self.bytes_in += number("total_net_input_bytes") - number("total_net_repl_input_bytes");
        self.bytes_out += number("total_net_output_bytes") - number("total_net_repl_output_bytes");

        for line in text.lines().filter(|line| line.starts_with("cmdstat_")) {
            self.commands += part(line, "calls=");
            self.command_seconds += part(line, "usec=") / 1e6;
            if line.starts_with("cmdstat_cluster|countkeysinslot:") {
                self.counted_slots += part(line, "calls=");
            }
        }
    }
}

impl Servers {
    pub(crate) fn connect(addresses: &[String]) -> Self {
        let mut connections = Vec::new();
        for address in addresses {
            let stream = TcpStream::connect(address).expect("a connection");
            stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a timeout");
            connections.push(BufReader::new(stream));
        }
        Self(connections)
    }

    /// The load while `window` runs, without the requests and the bytes that measure it.
    pub(crate) fn over(&mut self, window: impl FnOnce()) -> Spent {
        let replies_before = self.query_all();
        let started = Instant::now();
        window();
        let spent = self.read_counters().minus(&sum_counters(&replies_before));

        let servers = self.0.len() as f64;
        let own = Spent {
            commands: servers,
            reads: servers,
            bytes_in: servers * INFO.len() as f64,
            bytes_out: replies_before.iter().map(String::len).sum::<usize>() as f64,
            ..Spent::default()
        };
        Spent { seconds: started.elapsed().as_secs_f64(), ..spent.minus(&own) }
    }

    /// The load since the start of the servers.
    pub(crate) fn read_counters(&mut self) -> Spent {
        sum_counters(&self.query_all())
    }

    fn query_all(&mut self) -> Vec<String> {
        let mut replies = Vec::new();
        for connection in &mut self.0 {
            replies.push(info(connection));
        }
        replies
    }
}

fn sum_counters(replies: &[String]) -> Spent {
    let mut sum = Spent::default();
    for reply in replies {
        sum.add_reply(reply);
    }
    sum
}

const INFO: &str = "INFO ALL\r\n";

/// The reply to INFO with all sections.
fn info(connection: &mut BufReader<TcpStream>) -> String {
    connection.get_mut().write_all(INFO.as_bytes()).expect("sent");

    let mut head = String::new();
    connection.read_line(&mut head).expect("a reply");
    let length: usize = head.trim_end().strip_prefix('$').expect("a bulk reply").parse().expect("its length");

    let mut text = vec![0; length + 2];
    connection.read_exact(&mut text).expect("the whole reply");
    String::from_utf8_lossy(&text).into_owned()
}

/// Reads a number from a line such as `cmdstat_x:calls=1,usec=2,…`.
fn part(line: &str, key: &str) -> f64 {
    let value = line.split([':', ',']).find_map(|part| part.strip_prefix(key));
    value.and_then(|value| value.parse().ok()).unwrap_or(0.0)
}
