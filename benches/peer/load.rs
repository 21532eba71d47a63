//! The traffic of an application: 60 different commands, and one more that always fails. Both exporters have more to read from servers
//! that have run many commands, and this exporter queries `INFO commandstats` in every poll while a command fails.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::spawn;
use std::time::Duration;

use common::real_servers::Cluster;

/// The commands; `K` stands for a key of the node, `N` for a number.
pub(crate) const COMMANDS: [&str; 60] = [
    "SET K:s:N v",
    "GET K:s:N",
    "GETSET K:s:N w",
    "APPEND K:s:N x",
    "STRLEN K:s:N",
    "SETRANGE K:s:N 1 y",
    "GETRANGE K:s:N 0 1",
    "SETEX K:e:N 3600 v",
    "TTL K:e:N",
    "EXPIRE K:s:N 3600",
    "PERSIST K:s:N",
    "EXISTS K:s:N",
    "TYPE K:s:N",
    "INCR K:n",
    "INCRBY K:n N",
    "DECR K:n",
    "MSET K:a 1 K:b 2",
    "MGET K:a K:b",
    "SETNX K:x v",
    "HSET K:h f:N v",
    "HGET K:h f:N",
    "HMGET K:h f:N g",
    "HLEN K:h",
    "HINCRBY K:c f 1",
    "HDEL K:c g",
    "LPUSH K:l N",
    "RPUSH K:l N",
    "LRANGE K:l 0 9",
    "LLEN K:l",
    "LPOP K:l",
    "RPOP K:l",
    "SADD K:t N",
    "SCARD K:t",
    "SISMEMBER K:t N",
    "SMEMBERS K:u",
    "SREM K:t none",
    "ZADD K:z N m:N",
    "ZSCORE K:z m:N",
    "ZRANGE K:z 0 9",
    "ZCARD K:z",
    "ZINCRBY K:z 1 m:N",
    "PFADD K:p N",
    "PFCOUNT K:p",
    "SETBIT K:bit N 1",
    "BITCOUNT K:bit",
    "DEL K:x",
    "UNLINK K:a",
    "PTTL K:e:N",
    "PEXPIRE K:e:N 3600000",
    "GETDEL K:b",
    "DECRBY K:n N",
    "HGETALL K:c",
    "HEXISTS K:h f:N",
    "LTRIM K:l 0 99",
    "LINDEX K:l 0",
    "ZREM K:z none",
    "ZRANK K:z m:N",
    "XADD K:r maxlen 9 * f v",
    "XLEN K:r",
    "GETBIT K:bit N",
];
/// The commands of an ordinary application.
pub(crate) const ORDINARY_COMMANDS: [&str; 15] = [
    "SET K:s:N v",
    "GET K:s:N",
    "EXPIRE K:s:N 3600",
    "INCR K:n",
    "HSET K:h f:N v",
    "HGET K:h f:N",
    "LPUSH K:l N",
    "RPOP K:l",
    "SADD K:t N",
    "SCARD K:t",
    "ZADD K:z N m:N",
    "ZRANGE K:z 0 9",
    "EXISTS K:s:N",
    "TTL K:s:N",
    "DEL K:x",
];
/// A command that fails with WRONGTYPE on a primary and on a replica.
const FAILING: &str = "LLEN K:s:0";
/// How many different numbers `N` stands for.
const NUMBERS: usize = 50;
/// Time after which the application sends all commands again.
const PAUSE: Duration = Duration::from_millis(500);
/// Time between two failing commands without the application. Each poll of 5 s then sees a new error.
const FAILURE_PAUSE: Duration = Duration::from_millis(2500);

/// A connection to each node, with a hash tag of the node's shard.
struct Application(Vec<(BufReader<TcpStream>, String)>);

impl Application {
    fn connect(cluster: &Cluster) -> Self {
        Self::connect_to(cluster, cluster.nodes())
    }

    fn connect_to(cluster: &Cluster, addresses: &[String]) -> Self {
        let mut nodes = Vec::new();
        for node in addresses {
            let mut server = BufReader::new(TcpStream::connect(node).expect("a connection"));
            send(&mut server, &["READONLY"], "", 0);
            nodes.push((server, find_key(cluster, node)));
        }
        Self(nodes)
    }

    /// Replicas redirect the writes among the commands.
    fn send_to_all(&mut self, commands: &[&str], number: usize) {
        for (server, key) in &mut self.0 {
            send(server, commands, key, number);
        }
    }

    /// Sends the commands after each pause, until the returned value is dropped.
    fn repeat(mut self, commands: Vec<&'static str>, pause: Duration) -> Sender<()> {
        let (stop, stopped) = channel();
        spawn(move || {
            for number in (0..NUMBERS).cycle() {
                self.send_to_all(&commands, number);

                let waited = stopped.recv_timeout(pause);
                if waited != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        stop
    }
}

/// Sends all commands to every node, again and again, until the returned value is dropped.
pub(crate) fn start_application(cluster: &Cluster) -> Sender<()> {
    Application::connect(cluster).repeat([&COMMANDS[..], &[FAILING]].concat(), PAUSE)
}

/// Sends the commands to each of these primaries, again and again, until the returned value is dropped.
pub(crate) fn start_ordinary_application(
    cluster: &Cluster,
    primaries: &[String],
    commands: &[&'static str],
) -> Sender<()> {
    Application::connect_to(cluster, primaries).repeat(commands.to_vec(), PAUSE)
}

/// Leaves the keys and the statistics of the application on the servers.
pub(crate) fn run_application_once(cluster: &Cluster) {
    let mut application = Application::connect(cluster);
    for number in 0..NUMBERS {
        application.send_to_all(&COMMANDS, number);
    }
}

/// Sends only the failing command, and rarely, until the returned value is dropped. It needs the keys of the application.
pub(crate) fn start_failing_client(cluster: &Cluster) -> Sender<()> {
    Application::connect(cluster).repeat(vec![FAILING], FAILURE_PAUSE)
}

/// Finds a hash tag of the shard of a node.
fn find_key(cluster: &Cluster, node: &str) -> String {
    let own = cluster.myself(node);
    if !own[2].contains("master") {
        let primary = cluster.nodes().iter().find(|other| cluster.myself(other)[0] == own[3]);
        return find_key(cluster, primary.expect("a primary"));
    }

    let (first, last) = own[8].split_once('-').expect("a range of slots");
    let range = first.parse::<u16>().expect("a slot")..=last.parse().expect("a slot");
    let mut tags = (0..).map(|n| format!("{{{n}}}"));
    tags.find(|tag| range.contains(&slot(cluster, node, tag))).expect("a tag for every slot")
}

fn slot(cluster: &Cluster, node: &str, key: &str) -> u16 {
    cluster.cli(node, &["CLUSTER", "KEYSLOT", key]).parse().expect("a slot")
}

/// Sends commands in one pipeline, and reads their replies. It stops early if the server has ended.
fn send(server: &mut BufReader<TcpStream>, commands: &[&str], key: &str, number: usize) {
    let mut text = String::new();
    for command in commands {
        let (name, arguments) = command.split_once(' ').unwrap_or((command, ""));
        text += &format!("{name} {}\r\n", arguments.replace('K', key).replace('N', &number.to_string()));
    }

    let written = server.get_mut().write_all(text.as_bytes());
    if written.is_ok() {
        skip_replies(server, commands.len());
    }
}

fn skip_replies(server: &mut impl BufRead, count: usize) -> Option<()> {
    for _ in 0..count {
        skip_reply(server)?;
    }
    Some(())
}

fn skip_reply(server: &mut impl BufRead) -> Option<()> {
    let mut head = String::new();
    server.read_line(&mut head).ok()?;
    let (kind, number) = head.trim_end().split_at_checked(1)?;
    match (kind, number.parse::<usize>()) {
        ("$", Ok(length)) => server.read_exact(&mut vec![0; length + 2]).ok(),
        ("*", Ok(length)) => skip_replies(server, length),
        _ => Some(()),
    }
}
