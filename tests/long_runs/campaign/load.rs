//! A client that reads and writes keys in all slots, and follows redirects.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

/// Number of keys.
const KEYS: usize = 5000;

/// How often the client tries to write one key. Like every client for clusters it follows redirects, and tries another node
/// where a connection is broken.
const MAX_ATTEMPTS: usize = 6;

/// What became of the commands.
#[derive(Debug, Default)]
struct Outcome {
    sent: AtomicU64,
    /// The last reply to each command that failed in all attempts.
    failures: Mutex<Vec<String>>,
}

/// A running client, which stops when dropped.
pub(crate) struct LoadGenerator {
    end: Arc<AtomicBool>,
    outcome: Arc<Outcome>,
    client: Option<JoinHandle<()>>,
}

impl LoadGenerator {
    /// Writes thousands of keys, then keeps writing a hundred of them, about two hundred commands a second.
    pub(crate) fn start(nodes: &[String]) -> Self {
        let end = Arc::<AtomicBool>::default();
        let nodes = nodes.to_vec();
        let ended = Arc::clone(&end);
        let outcome = Arc::<Outcome>::default();
        let shared = Arc::clone(&outcome);
        let mut client = Client { nodes, owners: BTreeMap::new(), streams: BTreeMap::new() };

        // In the first round the client learns the owner of each key.
        for turn in 0..2 * KEYS {
            drop(client.write_key(turn % KEYS, turn));
        }

        let client = spawn(move || {
            for turn in 0_usize.. {
                if ended.load(Ordering::Relaxed) {
                    return;
                }
                let result = client.write_key(turn % 100, turn);
                shared.sent.fetch_add(1, Ordering::Relaxed);
                shared.failures.lock().expect("no panic while it is held").extend(result.err());
                sleep(Duration::from_millis(4));
            }
        });

        Self { end, outcome, client: Some(client) }
    }

    /// Counts the commands that were sent since `start` returned.
    #[allow(dead_code, reason = "only some test programs count them")]
    pub(crate) fn count_sent(&self) -> u64 {
        self.outcome.sent.load(Ordering::Relaxed)
    }

    /// Lists the last reply to each command that has failed.
    #[allow(dead_code, reason = "only some test programs list them")]
    pub(crate) fn list_failures(&self) -> Vec<String> {
        self.outcome.failures.lock().expect("no panic while it is held").clone()
    }
}

impl Drop for LoadGenerator {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
        if let Some(client) = self.client.take() {
            drop(client.join());
        }
    }
}

struct Client {
    nodes: Vec<String>,
    owners: BTreeMap<usize, String>,
    streams: BTreeMap<String, TcpStream>,
}

impl Client {
    /// Writes a key. The error is the last reply if that failed in all attempts.
    fn write_key(&mut self, key: usize, turn: usize) -> Result<(), String> {
        let mut last = String::new();
        for attempt in 0..MAX_ATTEMPTS {
            match self.try_to_write(key, turn, attempt) {
                Ok(()) => return Ok(()),
                Err(reply) => last = reply,
            }
        }
        Err(last)
    }

    /// Sends the command to the known owner of the key, or to any node.
    fn try_to_write(&mut self, key: usize, turn: usize, attempt: usize) -> Result<(), String> {
        let any_node = &self.nodes[(turn + attempt) % self.nodes.len()];
        let owner = self.owners.remove(&key).unwrap_or_else(|| any_node.clone());
        let command = format!("SET load:{key} {turn}\r\n");

        let Some(reply) = self.send_command(&owner, &command) else {
            self.streams.remove(&owner);
            return Err(format!("no reply from {owner}"));
        };

        let mut words = reply.split_whitespace();
        match words.next() {
            Some("-MOVED") => {
                self.owners.insert(key, words.nth(1).unwrap_or_default().to_owned());
            }
            Some("-ASK") => {
                let target = words.nth(1).unwrap_or_default().to_owned();
                drop(self.send_command(&target, "ASKING\r\n"));
                let reply = self.send_command(&target, &command);
                if reply.is_some_and(|reply| reply.starts_with("+OK")) {
                    return Ok(());
                }
            }
            Some("+OK") => {
                self.owners.insert(key, owner);
                return Ok(());
            }
            _ => {}
        }
        Err(format!("{owner}: {}", reply.trim_end()))
    }

    fn send_command(&mut self, node: &str, command: &str) -> Option<String> {
        if !self.streams.contains_key(node) {
            let stream = TcpStream::connect(node).ok()?;
            stream.set_read_timeout(Some(Duration::from_secs(1))).ok()?;
            self.streams.insert(node.to_owned(), stream);
        }

        let stream = self.streams.get_mut(node)?;
        stream.write_all(command.as_bytes()).ok()?;

        let mut reply = Vec::new();
        while !reply.ends_with(b"\r\n") {
            let mut byte = [0];
            stream.read_exact(&mut byte).ok()?;
            reply.push(byte[0]);
        }
        String::from_utf8(reply).ok()
    }
}

/// Writes this number of bytes to slot 0 of a node: values of 10 kB in pipelines of 100, to `keys` different keys.
pub(crate) fn write_bytes(address: &str, bytes: usize, keys: usize) {
    let mut stream = TcpStream::connect(address).expect("connect");
    let value = "x".repeat(10_000);
    let mut written = 0;
    let mut at = 0;

    while written < bytes {
        let mut batch = String::new();
        for _ in 0..100 {
            at = (at + 1) % keys;
            let key = format!("{{06S}}{at:04}");
            batch += &format!("*3\r\n$3\r\nSET\r\n$9\r\n{key}\r\n$10000\r\n{value}\r\n");
        }

        stream.write_all(batch.as_bytes()).expect("write");
        let mut replies = [0; 500];
        stream.read_exact(&mut replies).expect("100 times +OK");
        assert!(replies.starts_with(b"+OK\r\n"), "{}", String::from_utf8_lossy(&replies));

        written += batch.len();
    }
}
