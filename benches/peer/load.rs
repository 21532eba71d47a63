//! Sends the traffic of an application to a cluster: 60 different commands, of which a few fail all the time. Both exporters have
//! more to read then, and this exporter queries `INFO commandstats` in every poll.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::spawn;
use std::time::Duration;

use crate::common::real_servers::Cluster;

/// The commands; `K` stands for a key of the node, `N` for a number.
const COMMANDS: [&str; 60] = [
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
/// A command that fails with WRONGTYPE on a primary and on a replica.
const FAILING: &str = "LLEN K:s:0";
/// How many different numbers `N` stands for.
const NUMBERS: usize = 50;
/// Time after which all commands are sent again.
const PAUSE: Duration = Duration::from_millis(500);

/// Sends the commands to every node until the returned value is dropped. Replicas redirect the writes.
pub(crate) fn start_application(cluster: &Cluster) -> Sender<()> {
    let mut nodes = Vec::new();
    for node in cluster.nodes() {
        let mut server = BufReader::new(TcpStream::connect(node).expect("a connection"));
        send(&mut server, &["READONLY"], "", 0);
        nodes.push((server, find_key(cluster, node)));
    }
    let (stop, stopped) = channel();
    spawn(move || {
        for number in (0..NUMBERS).cycle() {
            for (server, key) in &mut nodes {
                send(server, &COMMANDS, key, number);
                send(server, &[FAILING], key, number);
            }
            if stopped.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
                return;
            }
        }
    });
    stop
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
    if server.get_mut().write_all(text.as_bytes()).is_ok() {
        commands.iter().try_for_each(|_| skip_reply(server));
    }
}

fn skip_reply(server: &mut impl BufRead) -> Option<()> {
    let mut head = String::new();
    server.read_line(&mut head).ok()?;
    let (kind, number) = head.trim_end().split_at_checked(1)?;
    match (kind, number.parse::<usize>()) {
        ("$", Ok(length)) => server.read_exact(&mut vec![0; length + 2]).ok(),
        ("*", Ok(length)) => (0..length).try_for_each(|_| skip_reply(server)),
        _ => Some(()),
    }
}
