//! An application that writes to all shards and reads from all nodes, and records what goes wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

use redis::{Cmd, Connection, RedisResult, Value, cmd};

use super::Harm;
use common::real_servers::{Cluster, HANGS, await_that};

/// The hash tags of the three shards.
const TAGS: [&str; 3] = ["b", "c", "a"];

/// Each shard has this many keys of 2 kB that the application reads, and some that it overwrites.
const READ_KEYS: usize = 3000;
const WRITTEN_KEYS: usize = 50;

/// A request fails after this many redirects.
const REDIRECTS: usize = 100;

const PAUSE: Duration = Duration::from_millis(20);

/// Writes the keys that the application reads. They expire in a day, so each policy may evict them.
pub(super) fn write_live_keys(cluster: &Cluster) {
    let script =
        "for n = 1, ARGV[1] do redis.call('SET', KEYS[1] .. n, string.rep('x', 2000), 'EX', 86400) end";
    for (shard, tag) in TAGS.iter().enumerate() {
        let words = ["EVAL", script, "1", &format!("{{{tag}}}live"), &READ_KEYS.to_string()];
        assert_eq!(cluster.cli(cluster.primary(shard), &words), "");
    }
}

#[derive(Default)]
struct Shared {
    harms: Mutex<BTreeSet<Harm>>,
    is_stopped: AtomicBool,
}

/// A running application, which stops when dropped.
pub(super) struct Application {
    shared: Arc<Shared>,
    /// The thread of each client, and the number of its requests.
    clients: Vec<(JoinHandle<()>, Arc<AtomicUsize>)>,
}

impl Application {
    /// Starts a writer for each shard, and a reader for each node that runs. A node that was added reads the first shard.
    pub(super) fn start(cluster: &Cluster) -> Self {
        let mut this = Self { shared: Arc::default(), clients: Vec::new() };
        for (shard, tag) in TAGS.iter().enumerate() {
            this.add_client(cluster.primary(shard), tag, Client::write_until_stopped);
        }
        for (node, tag) in cluster.nodes().iter().zip(TAGS.iter().cycle()) {
            if cluster.cli(node, &["PING"]) == "PONG" {
                this.add_client(node, tag, Client::read_until_stopped);
            }
        }
        this
    }

    fn add_client(&mut self, node: &str, tag: &'static str, work: fn(Client)) {
        let requests = Arc::<AtomicUsize>::default();
        let client = Client {
            node: node.to_owned(),
            tag,
            connections: BTreeMap::new(),
            shared: Arc::clone(&self.shared),
            requests: Arc::clone(&requests),
        };
        self.clients.push((spawn(move || work(client)), requests));
    }

    /// Waits for some more requests of each client, and returns all harms so far.
    pub(super) fn list_harms(&self) -> BTreeSet<Harm> {
        let wanted = Vec::from_iter(self.clients.iter().map(|(_, requests)| requests.load(Relaxed) + 10));
        await_that("each client has sent requests", || {
            self.clients.iter().zip(&wanted).all(|((_, requests), wanted)| requests.load(Relaxed) >= *wanted)
        });
        self.shared.harms.lock().unwrap().clone()
    }

    /// Stops the clients, and returns all harms. The writers look for lost keys at the end.
    pub(super) fn stop(mut self) -> BTreeSet<Harm> {
        self.list_harms();
        self.shared.is_stopped.store(true, Relaxed);
        for (thread, _) in self.clients.drain(..) {
            thread.join().unwrap();
        }
        self.shared.harms.lock().unwrap().clone()
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Relaxed);
    }
}

/// A client that sends each request to the same node first, and follows redirects.
struct Client {
    node: String,
    tag: &'static str,
    connections: BTreeMap<String, Connection>,
    shared: Arc<Shared>,
    requests: Arc<AtomicUsize>,
}

impl Client {
    fn read_until_stopped(mut self) {
        while let Some(number) = self.begin_request() {
            // A step of 977 spreads few requests over all keys.
            let key = format!("{{{}}}live{}", self.tag, 1 + number * 977 % READ_KEYS);
            if let Some((node, Value::Nil)) = self.request(cmd("GET").arg(key)) {
                self.record(Harm::WrongNil(node));
            }
        }
    }

    fn write_until_stopped(mut self) {
        let mut confirmed = BTreeMap::new();
        while let Some(number) = self.begin_request() {
            let key = format!("{{{}}}written{}", self.tag, number % WRITTEN_KEYS);
            if self.request(cmd("SET").arg(&key).arg(number)).is_some() {
                confirmed.insert(key, number);
            }
        }

        // A replica may lack the last writes, so these reads go to the primary.
        for connection in self.connections.values_mut() {
            drop(cmd("READWRITE").exec(connection));
        }
        for (key, number) in confirmed {
            let value = self.request(cmd("GET").arg(&key)).map(|(_, value)| value);
            if value != Some(Value::BulkString(number.to_string().into_bytes())) {
                self.record(Harm::LostKeys);
            }
        }
        let live = Vec::from_iter((1..=READ_KEYS).map(|number| format!("{{{}}}live{number}", self.tag)));
        if self.request(cmd("EXISTS").arg(live)).map(|(_, count)| count) != Some(Value::Int(READ_KEYS as i64))
        {
            self.record(Harm::LostKeys);
        }
    }

    /// Returns the number of the next request after a pause; `None` when the application has stopped.
    fn begin_request(&self) -> Option<usize> {
        sleep(PAUSE);
        if self.shared.is_stopped.load(Relaxed) {
            return None;
        }
        Some(self.requests.fetch_add(1, Relaxed))
    }

    /// Returns the node that has replied, and its reply. An error is recorded instead.
    fn request(&mut self, command: &Cmd) -> Option<(String, Value)> {
        let mut node = self.node.clone();
        let mut needs_asking = false;
        for redirects in 0..REDIRECTS {
            let error = match self.send(&node, command, needs_asking) {
                Ok(value) => return Some((node, value)),
                Err(error) => error,
            };

            let Some((next, _)) = error.redirect_node() else {
                self.connections.remove(&node);
                let is_loading = error.code() == Some("LOADING");
                self.record(if is_loading { Harm::FullSync } else { Harm::Refusal(node) });
                return None;
            };
            node = next.to_owned();
            needs_asking = error.code() == Some("ASK");
            if redirects > 1 {
                sleep(PAUSE);
            }
        }

        self.record(Harm::Refusal(node));
        None
    }

    fn send(&mut self, node: &str, command: &Cmd, needs_asking: bool) -> RedisResult<Value> {
        if !self.connections.contains_key(node) {
            let mut connection = redis::Client::open(format!("redis://{node}"))?.get_connection()?;
            connection.set_read_timeout(Some(HANGS))?;
            cmd("READONLY").exec(&mut connection)?;
            self.connections.insert(node.to_owned(), connection);
        }

        let connection = self.connections.get_mut(node).unwrap();
        if needs_asking {
            cmd("ASKING").exec(connection)?;
        }
        command.query(connection)
    }

    fn record(&self, harm: Harm) {
        self.shared.harms.lock().unwrap().insert(harm);
    }
}
