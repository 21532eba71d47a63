//! Packets that the exporter's own link loses are no stalls, and freezes are still counted. Each test has a network namespace.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::Runtime;

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, has_namespaces, server};

const STALLS: &str = "rediscluster_node_stalls_total";
const IN_NAMESPACE: &str = "RCE_IN_NAMESPACE";
/// The addresses from which the exporter, its proxy and the clients connect.
const EXPORTER: &str = "127.0.0.1";
const PROXY: &str = "127.0.0.2";
const CLIENT: &str = "127.0.0.3";

const SET_UP: &str = "ip link set lo up && /usr/sbin/nft 'table ip link { \
    chain loss { type filter hook input priority 0; tcp dport 1 numgen random mod 2 == 0 drop; }; \
    chain proxy { type nat hook output priority -100; tcp dport 1 redirect; }; }'";

/// Runs the present test again in a network namespace. Returns whether this process is the one inside.
fn enter_namespace() -> bool {
    if std::env::var_os(IN_NAMESPACE).is_some() {
        return true;
    }
    if !available("ip") || !available("/usr/sbin/nft") || !has_namespaces() {
        return false;
    }

    let mut test = Command::new("unshare");
    test.args(["-rn", "sh", "-c", &format!("{SET_UP} && exec \"$0\" --exact \"$1\"")]);
    test.arg(std::env::current_exe().unwrap()).arg(std::thread::current().name().unwrap());
    let output = test.env(IN_NAMESPACE, "yes").output().unwrap();

    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(printed.contains("ok. 1 passed"), "{printed}");
    false
}

fn run_nft(command: &str) -> String {
    let output = Command::new("/usr/sbin/nft").arg(command).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn count_lost_packets() -> u32 {
    let rules = run_nft("list chain ip link loss");
    rules.split("packets ").skip(1).map(|rest| rest.split(' ').next().unwrap().parse::<u32>().unwrap()).sum()
}

async fn connect_from(source: &str, node: SocketAddr) -> std::io::Result<tokio::net::TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(format!("{source}:0").parse().unwrap())?;
    socket.set_nodelay(true)?;
    socket.connect(node).await
}

/// Puts a transparent proxy next to the exporter. It acknowledges each packet, as the sidecar of a service mesh does.
fn start_proxy(runtime: &Runtime, node: SocketAddr) {
    let listener = runtime.block_on(TcpListener::bind((EXPORTER, 0))).unwrap();
    let from = node.port();
    let to = listener.local_addr().unwrap().port();
    run_nft(&format!("add rule ip link proxy ip saddr {EXPORTER} tcp dport {from} redirect to :{to}"));

    runtime.spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            tokio::spawn(async move {
                near.set_nodelay(true)?;
                tokio::io::copy_bidirectional(&mut near, &mut connect_from(PROXY, node).await?).await
            });
        }
    });
}

/// Counts the long waits of a client without loss, until its server ends. A busy machine causes real stalls.
fn count_waits(mut client: TcpStream, waits: &AtomicU32) {
    client.set_nonblocking(false).unwrap();
    let mut last_reply = Instant::now();
    loop {
        let reply = client.write_all(b"PING\r\n").and_then(|()| client.read_exact(&mut [0; 7]));
        if reply.is_err() {
            return;
        }

        let time = last_reply.elapsed();
        last_reply = Instant::now();
        if time > Duration::from_millis(200) {
            waits.fetch_add(1, Relaxed);
        }
        sleep(Duration::from_millis(20));
    }
}

fn lose_packets_from(source: &str) {
    if !available(&server()) || !enter_namespace() {
        return;
    }

    // Protected mode accepts only 127.0.0.1.
    let cluster = Cluster::of(3, 0).conf("protected-mode no").node_timeout_ms(60_000).boot();
    let runtime = Runtime::new().unwrap();
    let waits = Arc::new(AtomicU32::new(0));

    let nodes = Vec::from_iter(cluster.nodes().iter().map(|node| node.parse::<SocketAddr>().unwrap()));
    for node in nodes.iter().copied() {
        let client = runtime.block_on(connect_from(CLIENT, node)).unwrap().into_std().unwrap();
        let waits = Arc::clone(&waits);
        spawn(move || count_waits(client, &waits));
        if source == PROXY {
            start_proxy(&runtime, node);
        }
    }

    let node = cluster.primary(0);
    let config = format!("clusters: [{{name: e2e, seeds: ['{node}']}}]");
    let exporter = Exporter::with_file_and(&config, &["--poll.interval", "5s", "--poll.timeout", "4s"]);
    let count_stalls =
        || exporter.until("all nodes reply", |it| it.all(STALLS, &[]).count() == 3).sum(STALLS, &[]);
    count_stalls();

    for port in nodes.iter().map(SocketAddr::port) {
        for packets in
            [format!("saddr {source} tcp dport {port}"), format!("daddr {source} tcp sport {port}")]
        {
            run_nft(&format!("add rule ip link loss ip {packets} numgen random mod 100 < 8 counter drop"));
        }
    }
    for lost in [40, 80, 120, 160] {
        await_that("packets are lost", || count_lost_packets() >= lost);
    }

    // Rarely, three connections lose packets so that two replies come together.
    let counted = count_stalls();
    let real = waits.load(Relaxed);
    assert!(counted <= f64::from(real + 1), "{counted} stalls, and clients have waited {real} times");

    await_that("freezes are counted", || {
        cluster.stop(node);
        sleep(Duration::from_millis(800));
        cluster.resume(node);
        sleep(Duration::from_millis(500));
        count_stalls() >= counted + 4.0
    });
}

#[test]
fn lost_packets_are_no_stalls() {
    lose_packets_from(EXPORTER);
}

#[test]
fn lost_packets_behind_a_proxy_are_no_stalls() {
    lose_packets_from(PROXY);
}
