//! Boots clusters of real servers with `scripts/cluster`, each in a directory of its own, and ends them when dropped.
//!
//! `RCE_SERVER` and `RCE_CLI` choose other programs than `redis-server` and `redis-cli`.

mod node_files;

use std::fs::Permissions;
use std::io::{ErrorKind, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use super::paths::repository_root;
pub use super::ports::free_port;
use super::ports::free_ports;

/// Longer than anything here takes, even on a busy machine: reached only when something hangs.
pub const HANGS: Duration = Duration::from_secs(90);

/// What a machine of CI may lack. Each line has a name, a colon and the reason.
const ALLOWED_SKIPS: &str = include_str!("../allowed_skips.txt");

/// The server program.
pub fn server() -> String {
    std::env::var("RCE_SERVER").unwrap_or_else(|_| "redis-server".into())
}

/// The client program.
pub fn cli_program() -> String {
    std::env::var("RCE_CLI").unwrap_or_else(|_| "redis-cli".into())
}

/// Whether `program` is installed. If not, reports a skip.
pub fn available(program: &str) -> bool {
    let status = Command::new(program).arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status();
    let Err(error) = status else { return true };

    assert_eq!(error.kind(), ErrorKind::NotFound, "{program} does not start: {error}");
    skip(program);
    false
}

/// Whether the machine has this loopback address. If not, reports a skip.
pub fn has_loopback(ip: &str) -> bool {
    let Err(error) = TcpListener::bind((ip, 0)) else { return true };

    let lacks_protocol = error.raw_os_error() == Some(rustix::io::Errno::AFNOSUPPORT.raw_os_error());
    assert!(lacks_protocol || error.kind() == ErrorKind::AddrNotAvailable, "{ip}: {error}");
    skip(if ip.contains(':') { "IPv6" } else { ip });
    false
}

/// Whether this user may be root in namespaces of its own. If not, reports a skip.
pub fn has_namespaces() -> bool {
    if !available("unshare") {
        return false;
    }

    let output = Command::new("unshare").args(["-rmn", "true"]).env("LC_ALL", "C").output().expect("unshare");
    if output.status.success() {
        return true;
    }

    // The last one is the error for a limit of 0 namespaces.
    let refusals = ["Operation not permitted", "Permission denied", "No space left"];
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(refusals.iter().any(|refusal| error.contains(refusal)), "{error}");
    skip("user namespaces");
    false
}

/// Reports that the present test is skipped, because the machine lacks this thing. An error of a set-up must fail instead.
///
/// `scripts/test` counts the line. In CI the test fails, unless `tests/allowed_skips.txt` lists the thing.
pub fn skip(lacking: &str) {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");

    if std::env::var_os("CI").is_some() {
        let is_allowed = ALLOWED_SKIPS.lines().any(|line| line.starts_with(&format!("{lacking}: ")));
        assert!(is_allowed, "{test} needs {lacking}, and tests/allowed_skips.txt does not let CI lack that");
    }

    // The test runner would hide the output of `eprintln!`.
    let line = format!("skipped {test}: this machine lacks {lacking}\n");
    std::io::stderr().write_all(line.as_bytes()).expect("stderr");
}

/// Sends a signal (`STOP`, `CONT`, `TERM`, `KILL`) to a process that the test has started.
pub fn signal(pid: u32, name: &str) {
    let status = Command::new("sh").args(["-c", "kill -s \"$0\" \"$1\"", name, &pid.to_string()]).status();
    assert!(status.expect("sh").success(), "kill -s {name} {pid}");
}

/// Waits until `holds` returns true; fails with `what` if it never does.
pub fn await_that(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + HANGS;
    while !holds() {
        assert!(Instant::now() < end, "not within {HANGS:?}: {what}");
        sleep(Duration::from_millis(100));
    }
}

/// The reply of a node as `redis-cli` prints it, without the carriage returns of INFO.
pub fn cli(address: &str, password: Option<&str>, words: &[&str]) -> String {
    cli_of(&cli_program(), address, password, words)
}

fn cli_of(program: &str, address: &str, password: Option<&str>, words: &[&str]) -> String {
    let (host, port) = address.rsplit_once(':').expect("host:port");
    let host = host.trim_start_matches('[').trim_end_matches(']');

    let mut command = Command::new("timeout");
    command.arg("10").arg(program).args(["-h", host, "-p", port]).args(words);
    if let Some(password) = password {
        command.env("REDISCLI_AUTH", password);
    }

    let output = command.output().expect("redis-cli");
    String::from_utf8(output.stdout).expect("UTF-8").replace('\r', "").trim_end().to_owned()
}

/// The value of `key` in a reply of `key:value` lines.
pub fn field(reply: &str, key: &str) -> Option<String> {
    reply.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':').map(str::to_owned))
}

/// Describes a cluster to boot.
pub struct Shape {
    primaries: usize,
    replicas: usize,
    conf: Vec<String>,
    host: &'static str,
    node_timeout_ms: u32,
    password: Option<String>,
    cli_options: String,
    program: String,
}

impl Shape {
    /// Adds a line to the configuration of every node, where `{port}` is its port and `{spare}` another one.
    pub fn conf(mut self, line: &str) -> Self {
        self.conf.push(line.to_owned());
        self
    }

    /// Sets another loopback address than 127.0.0.1.
    pub fn host(mut self, host: &'static str) -> Self {
        self.host = host;
        self
    }

    /// Sets `cluster-node-timeout`.
    pub fn node_timeout_ms(mut self, ms: u32) -> Self {
        self.node_timeout_ms = ms;
        self
    }

    /// Sets a password for clients and for replication.
    pub fn password(mut self, password: &str) -> Self {
        self.password = Some(password.to_owned());
        self.conf(&format!("requirepass {password}")).conf(&format!("masterauth {password}"))
    }

    /// Adds options to `redis-cli`, for clusters that it cannot reach without them.
    pub fn cli_options(mut self, options: &str) -> Self {
        options.clone_into(&mut self.cli_options);
        self
    }

    /// Boots the nodes with another program as server.
    pub fn program(mut self, program: &str) -> Self {
        program.clone_into(&mut self.program);
        self
    }

    /// Boots the cluster and returns when `cluster_state` is ok on every node.
    pub fn boot(self) -> Cluster {
        let dir = TempDir::with_prefix("rce-cluster-").expect("temporary directory");
        let cli = self.cli_script(&dir);

        let nodes = self.primaries * (1 + self.replicas);
        // Each node has three ports: for clients, for the cluster bus, and `{spare}`.
        let ports = free_ports(u16::try_from(3 * nodes).expect("a small cluster"));

        let counts = [self.primaries, self.replicas, ports.into()].map(|count| count.to_string());
        let mut command = script(&dir, &cli, "up", &counts.each_ref().map(String::as_str));
        command.args(&self.conf).env("CLUSTER_HOST", self.host).env("REDIS_SERVER", &self.program);
        command.env("CLUSTER_NODE_TIMEOUT", self.node_timeout_ms.to_string());
        if let Some(password) = &self.password {
            command.env("REDISCLI_AUTH", password);
        }

        let nodes = run(command).lines().map(str::to_owned).collect();
        Cluster { dir, nodes, primaries: self.primaries, password: self.password, cli }
    }

    /// A script that runs `redis-cli` with the options.
    fn cli_script(&self, dir: &TempDir) -> String {
        if self.cli_options.is_empty() {
            return cli_program();
        }

        let path = dir.path().join("cli");
        let text = format!("#!/bin/sh\nexec {} {} \"$@\"\n", cli_program(), self.cli_options);
        std::fs::write(&path, text).expect("a script");
        std::fs::set_permissions(&path, Permissions::from_mode(0o700)).expect("permissions");
        path.to_str().expect("UTF-8").to_owned()
    }
}

/// The command `scripts/cluster VERB before… DIR`; the caller may add arguments.
fn script(dir: &TempDir, cli: &str, verb: &str, before: &[&str]) -> Command {
    let mut command = Command::new(repository_root().join("scripts/cluster"));
    command.arg(verb).args(before).arg(dir.path());
    command.env("REDIS_SERVER", server()).env("REDIS_CLI", cli);
    command
}

fn run(mut command: Command) -> String {
    let Output { status, stdout, stderr } = command.output().expect("scripts/cluster");
    assert!(status.success(), "{command:?}: {status}\n{}", String::from_utf8_lossy(&stderr));
    String::from_utf8(stdout).expect("UTF-8")
}

/// A running cluster. All its processes end when it is dropped, also after a panic.
pub struct Cluster {
    dir: TempDir,
    nodes: Vec<String>,
    primaries: usize,
    password: Option<String>,
    cli: String,
}

impl Cluster {
    /// Describes a cluster with so many primaries, and so many replicas of each.
    pub fn of(primaries: usize, replicas: usize) -> Shape {
        Shape {
            primaries,
            replicas,
            conf: Vec::new(),
            host: "127.0.0.1",
            node_timeout_ms: 5000,
            password: None,
            cli_options: String::new(),
            program: server(),
        }
    }

    /// The password of clients.
    pub fn password(&self) -> Option<&str> {
        self.password.as_deref()
    }

    /// The client program, with the options that these nodes need.
    pub fn cli_program(&self) -> &str {
        &self.cli
    }

    /// Addresses of the nodes: first those that were primaries at boot.
    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }

    /// Address of a node that was a primary at boot.
    pub fn primary(&self, at: usize) -> &str {
        assert!(at < self.primaries);
        &self.nodes[at]
    }

    /// Address of the first replica that this primary had at boot.
    pub fn replica(&self, at: usize) -> &str {
        &self.nodes[self.primaries + at]
    }

    /// The reply of a node as `redis-cli` prints it.
    pub fn cli(&self, address: &str, words: &[&str]) -> String {
        cli_of(&self.cli, address, self.password.as_deref(), words)
    }

    /// Sends a command to every node; fails unless all reply OK.
    pub fn all(&self, words: &[&str]) {
        for node in &self.nodes {
            assert_eq!(self.cli(node, words), "OK", "{node}: {words:?}");
        }
    }

    /// A number from a reply of `key:value` lines, such as INFO.
    pub fn number(&self, address: &str, words: &[&str], key: &str) -> f64 {
        let reply = self.cli(address, words);
        let value =
            field(&reply, key).unwrap_or_else(|| panic!("no {key} in {words:?} of {address}:\n{reply}"));
        value.parse().unwrap_or_else(|e| panic!("{key}:{value} of {address}: {e}"))
    }

    /// The client id of the exporter's oldest connection to each node. The exporter opens more connections at any time, for
    /// example to read a slow log.
    pub fn list_poll_connections(&self) -> Vec<u64> {
        let mut oldest = Vec::new();
        for node in self.nodes() {
            let clients = self.cli(node, &["CLIENT", "LIST"]);
            let own = clients.lines().filter(|line| line.contains(" name=redis-cluster-exporter "));
            let ids = own.filter_map(|line| line.strip_prefix("id=")?.split(' ').next()?.parse::<u64>().ok());
            oldest.push(ids.min().expect("the exporter is connected"));
        }
        oldest
    }

    /// The columns of the node's own line in its `CLUSTER NODES`.
    pub fn myself(&self, address: &str) -> Vec<String> {
        let nodes = self.cli(address, &["CLUSTER", "NODES"]);
        let line = nodes.lines().find(|line| line.contains("myself,")).expect("a line `myself`");
        line.split(' ').map(str::to_owned).collect()
    }

    fn node_dir(&self, address: &str) -> PathBuf {
        self.dir.path().join(address.rsplit_once(':').expect("host:port").1)
    }

    /// Path of a file in the node's directory.
    pub fn file(&self, address: &str, name: &str) -> String {
        self.node_dir(address).join(name).to_str().expect("UTF-8").to_owned()
    }

    /// Process id of a node.
    pub fn pid(&self, address: &str) -> u32 {
        let text = std::fs::read_to_string(self.node_dir(address).join("pid")).expect("pid file");
        text.trim().parse().expect("a number")
    }

    /// Kills the node, and returns when its port is closed.
    pub fn kill(&self, address: &str) {
        signal(self.pid(address), "KILL");
        await_that("the port is closed", || std::net::TcpStream::connect(address).is_err());
    }

    /// Stops the process with SIGSTOP: it still accepts connections and never replies.
    pub fn stop(&self, address: &str) {
        signal(self.pid(address), "STOP");
    }

    /// Continues a stopped process.
    pub fn resume(&self, address: &str) {
        signal(self.pid(address), "CONT");
    }

    /// Starts a node that was killed.
    pub fn start(&self, address: &str) {
        self.start_program(address, &server());
    }

    /// Starts a node that was killed, with another program as server.
    pub fn start_program(&self, address: &str, program: &str) {
        let mut command = script(&self.dir, &self.cli, "start", &[]);
        command.env("REDIS_SERVER", program);
        command.arg(address.rsplit_once(':').expect("host:port").1);
        if let Some(password) = &self.password {
            command.env("REDISCLI_AUTH", password);
        }

        run(command);
    }

    /// Sends CLUSTER MEET, so that the first node learns of this one.
    pub fn meet(&self, node: &str) {
        let (host, port) = node.rsplit_once(':').expect("host:port");
        let reply = self.cli(node, &["CONFIG", "GET", "cluster-port"]);
        let bus = reply.lines().nth(1).expect("a value");
        assert_eq!(self.cli(&self.nodes[0], &["CLUSTER", "MEET", host, port, bus]), "OK");
    }

    /// The output of `scripts/cluster status`: one line per node.
    pub fn status(&self) -> String {
        run(script(&self.dir, &self.cli, "status", &[]))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let ended = script(&self.dir, &self.cli, "down", &[]).status().is_ok_and(|status| status.success());
        if !ended {
            eprintln!("the cluster in {} may still run", self.dir.path().display());
        }
    }
}

/// A server that is not in cluster mode.
pub struct Standalone {
    child: Child,
    /// The listen address.
    pub address: String,
    /// Temporary directory, if it was created for this server.
    dir: Option<TempDir>,
}

impl Standalone {
    /// Starts a server and waits until it replies.
    pub fn start() -> Self {
        let dir = TempDir::with_prefix("rce-standalone-").expect("temporary directory");
        let mut this = Self::start_in(dir.path(), &[]);
        this.dir = Some(dir);
        this
    }

    /// Starts a server with the append-only files in `dir`.
    pub fn with_files(dir: &Path) -> Self {
        Self::start_in(dir, &["--appendonly", "yes"])
    }

    /// Starts a server with a copy of the RDB file in `dir`.
    pub fn with_copy_of(dir: &Path) -> Self {
        let copy = TempDir::with_prefix("rce-standalone-").expect("temporary directory");
        std::fs::copy(dir.join("dump.rdb"), copy.path().join("dump.rdb")).expect("the RDB file");

        let mut this = Self::start_in(copy.path(), &[]);
        this.dir = Some(copy);
        this
    }

    fn start_in(dir: &Path, options: &[&str]) -> Self {
        let port = free_port().to_string();
        let mut command = Command::new(server());
        command.args(["--port", &port, "--bind", "127.0.0.1", "--save", ""]).args(options).current_dir(dir);
        let child = command.stdout(Stdio::null()).spawn().expect("server");

        let this = Self { child, address: format!("127.0.0.1:{port}"), dir: None };
        await_that("the standalone server replies", || cli(&this.address, None, &["PING"]) == "PONG");
        this
    }
}

impl Drop for Standalone {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// Changes a setting of one node.
pub fn set(cluster: &Cluster, node: &str, name: &str, value: &str) {
    assert_eq!(cluster.cli(node, &["CONFIG", "SET", name, value]), "OK", "{node}: {name} {value}");
}

/// The node's id.
pub fn id(cluster: &Cluster, node: &str) -> String {
    cluster.cli(node, &["CLUSTER", "MYID"])
}

/// Kills a child process and waits for its end.
pub fn end(child: &mut Child) {
    let ended = child.kill().and_then(|()| child.wait());
    if ended.is_err() {
        eprintln!("process {} may still run", child.id());
    }
}
