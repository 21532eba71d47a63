//! Runs `repair` as a process, and breaks nodes of real clusters.

use std::fs::File;
use std::io::{PipeWriter, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use common::real_servers::{Cluster, HANGS, Shape, await_that, end, field, server, set, signal};

/// Boots a cluster that fails over quickly.
pub(super) fn boot(shape: Shape) -> Cluster {
    shape.node_timeout_ms(2000).boot()
}

/// A person with a working directory and an environment, and without a terminal, a shell or `redis-cli`.
pub(super) struct Operator {
    dir: TempDir,
    environment: Vec<(String, String)>,
}

impl Operator {
    pub(super) fn new() -> Self {
        Self { dir: TempDir::with_prefix("rce-repair-").unwrap(), environment: Vec::new() }
    }

    /// Sets an environment variable.
    pub(super) fn with(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    /// A file in the working directory.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The command `repair` with these arguments, which are separated by spaces.
    pub(super) fn command(&self, arguments: &str) -> Command {
        // If the tests run under `nohup`, `repair` would inherit that hangups are ignored.
        let mut command = Command::new("/usr/bin/env");
        command.args(["--default-signal=HUP", env!("CARGO_BIN_EXE_redis-cluster-exporter")]);
        command.arg("repair").args(arguments.split_whitespace()).current_dir(&self.dir).stdin(Stdio::null());
        command.env_clear().envs(self.environment.iter().cloned());
        command
    }

    /// Starts `repair`.
    pub(super) fn start(&self, arguments: &str) -> Running {
        Running::start(self.command(arguments))
    }

    /// Runs `repair` to its end.
    pub(super) fn run(&self, arguments: &str) -> Ended {
        self.start(arguments).wait()
    }

    /// Runs `repair` with a file of the working directory as its input.
    pub(super) fn run_with_input(&self, arguments: &str, name: &str) -> Ended {
        let mut command = self.command(arguments);
        command.stdin(File::open(self.path(name)).unwrap());
        Running::start(command).wait()
    }

    /// Rewrites a file of `save` as version 0.7.0 would have written it: with a shorter origin, and without the memory of the keys.
    pub(super) fn downgrade(&self, name: &str) {
        let bytes = std::fs::read(self.path(name)).unwrap();
        let mut rest = &bytes[..];
        let mut parser = redis::Parser::new();
        let mut old = Vec::new();
        loop {
            let words: Vec<Vec<u8>> =
                redis::from_redis_value(parser.parse_value(&mut rest).unwrap()).unwrap();
            let text = String::from_utf8_lossy(words.last().unwrap());
            match &words[0][..] {
                b"EXISTS" => {
                    let (origin, _) = text.split_once(",\"slots\"").unwrap();
                    let head = ["redis-cluster-exporter keys 1", &format!("{origin}}}")];
                    old.extend(redis::cmd("EXISTS").arg(&head).get_packed_command());
                }
                b"ECHO" => {
                    let Some((count, _)) = text.split_once(" crc32=") else { continue };
                    let mut checksum = flate2::Crc::new();
                    checksum.update(&old);
                    let end = format!("{count} crc32={:08x}", checksum.sum());
                    old.extend(redis::cmd("ECHO").arg(end).get_packed_command());
                    break;
                }
                _ => old.extend(redis::Cmd::new().arg(&words).get_packed_command()),
            }
        }
        std::fs::write(self.path(name), old).unwrap();
    }

    /// Starts `repair` on a terminal, and waits until it asks for consent.
    pub(super) fn start_until_question(&self, arguments: &str) -> Question {
        let (reader, keyboard) = std::io::pipe().unwrap();
        let line = format!("{} repair {arguments}", env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        let mut command = Command::new("script");
        command
            .args(["-qec", &line, "/dev/null"])
            .current_dir(&self.dir)
            .env_remove("REDISCLI_AUTH")
            .stdin(reader);

        let mut running = Running::start(command);
        running.await_text("Go on?");
        Question { running, keyboard }
    }

    /// Runs the commands that a failed run has printed. There must be some, and each must succeed.
    #[track_caller]
    pub(super) fn follow_way_forward(&self, printed: &str) {
        let calls = list_way_forward(printed);
        assert!(!calls.is_empty());

        for call in calls {
            self.run(call).expect(0, "");
        }
    }
}

/// The arguments of the commands that a failed run has printed.
#[track_caller]
pub(super) fn list_way_forward(printed: &str) -> Vec<&str> {
    let (_, rest) = printed.split_once("Way forward").unwrap();
    rest.lines().filter_map(|line| line.strip_prefix("  $ redis-cluster-exporter repair ")).collect()
}

/// A run that waits for an answer.
pub(super) struct Question {
    running: Running,
    keyboard: PipeWriter,
}

impl Question {
    pub(super) fn answer(&mut self, text: &str) {
        writeln!(self.keyboard, "{text}").unwrap();
    }

    pub(super) fn wait(self) -> Ended {
        self.running.wait()
    }

    pub(super) fn agree(mut self) -> Ended {
        self.answer("y");
        self.wait()
    }
}

/// A process of `repair`. It is killed when dropped.
pub(super) struct Running {
    child: Child,
    output: tempfile::NamedTempFile,
}

impl Running {
    pub(super) fn start(mut command: Command) -> Self {
        let output = tempfile::NamedTempFile::new().unwrap();
        let file = File::options().append(true).open(output.path()).unwrap();

        let child = command.stdout(file.try_clone().unwrap()).stderr(file).spawn().unwrap();
        Self { child, output }
    }

    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Standard output and standard error so far.
    pub(super) fn printed(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.output.path()).unwrap()).into_owned()
    }

    /// Waits until the process has printed this text.
    pub(super) fn await_text(&mut self, text: &str) {
        await_that(text, || {
            let has_ended = self.child.try_wait().unwrap().is_some();
            let printed = self.printed();
            assert!(printed.contains(text) || !has_ended, "it has ended without {text:?}:\n{printed}");
            printed.contains(text)
        });
    }

    /// Sends a signal, such as `INT`, and waits for the end.
    pub(super) fn interrupt(self, name: &str) -> Ended {
        signal(self.child.id(), name);
        self.wait()
    }

    /// Sends a signal at this time after the first output, unless the process has ended by then. Waits for the end.
    pub(super) fn interrupt_after(mut self, delay: Duration, name: &str) -> Ended {
        let mut signal_at = None;
        let end = Instant::now() + HANGS;
        while self.child.try_wait().unwrap().is_none() && Instant::now() < end {
            if signal_at.is_none() && !self.printed().is_empty() {
                signal_at = Some(Instant::now() + delay);
            }
            if signal_at.is_some_and(|at| Instant::now() >= at) {
                return self.interrupt(name);
            }
            sleep(Duration::from_millis(2));
        }
        self.wait()
    }

    pub(super) fn wait(mut self) -> Ended {
        await_that("repair ends", || self.child.try_wait().unwrap().is_some());
        Ended { code: self.child.wait().unwrap().code(), printed: self.printed() }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// The result of a run.
#[must_use]
pub(super) struct Ended {
    pub(super) code: Option<i32>,
    pub(super) printed: String,
}

impl Ended {
    /// Asserts the exit code and a part of the output, and returns the output.
    #[track_caller]
    pub(super) fn expect(self, code: i32, text: &str) -> String {
        println!("{}", self.printed);
        assert_eq!(self.code, Some(code), "wanted {code} and {text:?}, got {:?}", self.code);
        assert!(self.printed.contains(text), "wanted {code} and {text:?}, got {:?}", self.code);
        self.printed
    }
}

/// The ways in which a node is away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The host of the node refuses connections.
    Killed,
    /// The node accepts connections, and never replies.
    Frozen,
    /// New connections get no answer at all, as from a dead host: the node is frozen, and its queue of connections is full.
    BlackHoled,
}

/// A node that is away.
pub(super) struct Broken<'a> {
    cluster: &'a Cluster,
    node: &'a str,
    fault: Fault,
    /// The connections that fill the queue.
    queued: Vec<TcpStream>,
}

impl Fault {
    /// The faults to test: all in the long run, else this one.
    pub(super) fn or_all(self) -> Vec<Self> {
        if is_long_run() { vec![Self::Killed, Self::Frozen, Self::BlackHoled] } else { vec![self] }
    }

    pub(super) fn apply<'a>(self, cluster: &'a Cluster, node: &'a str) -> Broken<'a> {
        match self {
            Self::Killed => cluster.kill(node),
            Self::Frozen | Self::BlackHoled => cluster.stop(node),
        }

        let address: SocketAddr = node.parse().unwrap();
        let mut queued = Vec::new();
        let mut accepts = self == Self::BlackHoled;
        while accepts {
            match TcpStream::connect_timeout(&address, Duration::from_millis(500)) {
                Ok(stream) => queued.push(stream),
                Err(error) if error.kind() == std::io::ErrorKind::TimedOut => accepts = false,
                Err(error) => panic!("cannot fill the queue of {node}: {error}"),
            }
        }

        Broken { cluster, node, fault: self, queued }
    }
}

impl Broken<'_> {
    /// Starts the node again, or lets it continue.
    pub(super) fn bring_back(self) {
        drop(self.queued);
        match self.fault {
            Fault::Killed => self.cluster.start(self.node),
            Fault::Frozen | Fault::BlackHoled => self.cluster.resume(self.node),
        }
    }
}

/// The value of a setting.
pub(super) fn setting(cluster: &Cluster, node: &str, name: &str) -> String {
    cluster.cli(node, &["CONFIG", "GET", name]).lines().nth(1).unwrap_or_default().to_owned()
}

/// All settings of a node, to compare them before and after an operation.
pub(super) fn all_settings(cluster: &Cluster, node: &str) -> Vec<(String, String)> {
    let reply = cluster.cli(node, &["--no-raw", "CONFIG", "GET", "*"]);
    let words = Vec::from_iter(reply.lines().map(|line| line.split_once(") ").unwrap().1.to_owned()));
    let mut settings = Vec::from_iter(words.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())));

    settings.retain(|(name, _)| !["\"replicaof\"", "\"slaveof\""].contains(&name.as_str()));
    settings.sort();
    settings
}

/// Waits until a field of INFO has this value.
pub(super) fn await_info(cluster: &Cluster, node: &str, name: &str, value: &str) {
    await_that(&format!("{node} has {name}:{value}"), || {
        field(&cluster.cli(node, &["INFO"]), name).as_deref() == Some(value)
    });
}

/// Waits until the first replica has all writes of its primary.
pub(super) fn await_replica(cluster: &Cluster) {
    let offset = |node| cluster.number(node, &["INFO"], "master_repl_offset");
    await_that("the replica has all writes", || offset(cluster.replica(0)) == offset(cluster.primary(0)));
}

/// Writes the keys `{tag}prefix1` and so on to the primary that owns the slot of the tag. With three primaries, the tags `b`, `c`
/// and `a` belong to the first, the second and the third.
pub(super) fn write_keys(cluster: &Cluster, node: &str, tag: &str, prefix: &str, count: usize) {
    let script =
        "for n = 1, tonumber(ARGV[1]) do redis.call('SET', KEYS[1] .. n, 'value' .. n) end return 'OK'";
    let key_prefix = format!("{{{tag}}}{prefix}");
    assert_eq!(cluster.cli(node, &["EVAL", script, "1", &key_prefix, &count.to_string()]), "OK");
}

/// The number of keys in the first database.
pub(super) fn count_keys(cluster: &Cluster, node: &str) -> usize {
    cluster.cli(node, &["DBSIZE"]).parse().unwrap()
}

/// A connection for binary keys and for several commands in a row.
pub(super) struct Client(redis::Connection);

impl Client {
    pub(super) fn new(node: &str) -> Self {
        Self(redis::Client::open(format!("redis://{node}")).unwrap().get_connection().unwrap())
    }

    /// Sends a command whose words are separated by spaces.
    #[track_caller]
    pub(super) fn send(&mut self, command: impl AsRef<[u8]>) -> redis::Value {
        self.try_send(command).unwrap()
    }

    pub(super) fn try_send(&mut self, command: impl AsRef<[u8]>) -> redis::RedisResult<redis::Value> {
        let words = Vec::from_iter(command.as_ref().split(|byte| *byte == b' '));
        redis::Cmd::new().arg(words).query(&mut self.0)
    }
}

/// Whether the servers are Valkey 9 or later, which has several databases in a cluster.
pub(super) fn has_databases() -> bool {
    let version =
        Command::new(server()).arg("--version").output().map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&version)
        .strip_prefix("Valkey server v=")
        .is_some_and(|rest| !rest.starts_with(['7', '8']))
}

/// Breaks the replication link of a replica, and keeps it down.
pub(super) fn cut_link(cluster: &Cluster, replica: &str) {
    await_info(cluster, replica, "master_link_status", "up");
    assert_eq!(cluster.cli(replica, &["CONFIG", "SET", "masterauth", "wrong"]), "OK");
    assert_eq!(cluster.cli(replica, &["CLIENT", "KILL", "TYPE", "master"]), "1");
}

/// The lines of INFO that count the error replies of all nodes.
pub(super) fn list_errors(cluster: &Cluster) -> Vec<String> {
    let mut errors = Vec::new();
    for node in cluster.nodes() {
        let reply = cluster.cli(node, &["INFO", "errorstats"]);
        errors.extend(reply.lines().filter(|line| line.starts_with("errorstat_")).map(str::to_owned));
    }
    errors
}

/// Removes a slot from the tables of all nodes.
pub(super) fn unassign(cluster: &Cluster, slot: &str) {
    await_that("no node knows an owner", || {
        let mut had_owner = false;
        for node in cluster.nodes() {
            let reply = cluster.cli(node, &["CLUSTER", "DELSLOTS", slot]);
            had_owner |= reply == "OK";
        }
        !had_owner
    });
}

/// The id, the primary, the epoch and the slots of each node in the table of one node. A replica shows the epoch of its primary only after
/// a while, so its own is left out.
pub(super) fn list_owners(cluster: &Cluster, node: &str) -> Vec<String> {
    let mut rows = Vec::new();
    for line in cluster.cli(node, &["CLUSTER", "NODES"]).lines() {
        let columns = Vec::from_iter(line.split(' '));
        let epoch = if columns[3] == "-" { columns[6] } else { "" };
        rows.push(format!("{} {} {epoch} {}", columns[0], columns[3], columns[8..].join(" ")));
    }
    rows.sort();
    rows
}

/// Puts a directory in place of a file of a node, so that the node cannot write it.
pub(super) fn block_file(cluster: &Cluster, node: &str, name: &str) {
    let file = cluster.file(node, name);
    std::fs::remove_file(&file).unwrap_or_default();
    std::fs::create_dir(&file).unwrap();
}

/// Makes a node a cache with this much free memory, whose replies are as large as its values.
pub(super) fn limit_memory(cluster: &Cluster, node: &str, free: f64) {
    let used = cluster.number(node, &["INFO"], "used_memory")
        - cluster.number(node, &["INFO"], "mem_not_counted_for_evict");
    set(cluster, node, "rdbcompression", "no");
    set(cluster, node, "maxmemory-policy", "allkeys-lru");
    set(cluster, node, "maxmemory", &(used + free).to_string());
}

/// Whether this is the long run, which tests all combinations.
pub(super) fn is_long_run() -> bool {
    std::env::var("REPAIR").is_ok_and(|value| value == "full")
}
