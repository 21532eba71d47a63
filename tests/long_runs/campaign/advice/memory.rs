//! Scenarios in which memory is full, wasted or not resident.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::mpsc::Sender;
use std::thread::sleep;
use std::time::Duration;

use redis::cmd;

use super::client_view::connect;
use super::faults::{repeat, without_failover};
use super::servers::{REDIS_7_2, REDIS_8_6, VALKEY_9, play_on};
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::campaign::load::write_bytes;
use crate::common::real_servers::{Cluster, Shape};

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("memory_exhaustion client_buffers", |name| {
        let mut stage = Stage::new(name, limited());
        let _client = send_part_of_a_value(&mut stage, 31_000_000, 30_000_000);
        stage.finish()
    }),
    Scenario("memory_exhaustion bus_buffers", |name| {
        let mut stage = Stage::new(name, without_failover().conf("maxmemory 30mb"));
        let peer = stop_reading(&mut stage, 5);
        send_large_values(&stage, &["PUBLISH", "news"], || stage.is_firing());
        let _publisher = stage.keep_sending("PUBLISH news x");

        stage.follow_until("Limit");
        stage.wait_for("the finding disappears", || !stage.is_firing());
        stage.cluster.resume(&peer);
        stage.finish()
    }),
    Scenario("memory_exhaustion replica_buffers", |name| {
        let shape =
            without_failover().conf("client-output-buffer-limit replica 0 0 0").conf("repl-timeout 600");
        let mut stage = Stage::with_config(name, shape, "limits: {host_memory_bytes: 300MB}");
        let list = stage.send(&stage.primary, "CLIENT LIST TYPE replica");
        stage.fill_in("CLIENT_ID", list.split(['=', ' ']).nth(1).expect("an id"));
        let replica = stop_reading(&mut stage, 3);
        send_large_values(&stage, &["SET", "{06S}value"], || stage.is_firing());

        stage.follow_until("Close");
        stage.wait_for("the finding disappears", || !stage.is_firing());
        stage.cluster.resume(&replica);
        stage.finish()
    }),
    Scenario("memory_exhaustion settings", |name| {
        let mut stage = Stage::new(name, limited());
        // The first five elements say nothing about the size of these lists.
        let script =
            "for i = 1, 100 do redis.call('RPUSH', KEYS[1], string.rep('x', i > 20 and 100000 or 5000)) end";
        for key in ["{06S}first", "{06S}second", "{06S}largest"] {
            assert_eq!(stage.cluster.cli(&stage.primary, &["EVAL", script, "1", key]), "");
        }
        stage.send(&stage.primary, &format!("RPUSH {{06S}}largest {}", "x".repeat(100_000)));

        stage.follow_all();
        stage.assert_printed("{06S}largest");
        stage.finish()
    }),
    Scenario("load_imbalanced", |name| {
        play_on(&[VALKEY_9, REDIS_8_6])?;
        let mut stage = Stage::new(name, Cluster::of(3, 0));
        let mut client = connect(&stage.cluster, &stage.primary).expect("a connection");
        let mut reads = redis::pipe();
        for _ in 0..500 {
            reads.cmd("GET").arg("{06S}hot");
        }
        stage.change(&stage.primary, "SET {06S}hot x");
        let _client = repeat(20, move || drop(reads.exec(&mut client)));

        stage.follow_all();
        stage.wait_for("the busy slot is named", || stage.has_summary("Its busiest slots: 0"));

        stage.continue_with(name);
        stage.follow_all();

        stage.assert_printed("{06S}hot");
        stage.assert_printed("No slot moves.");
        stage.remaining_checks = &["load_imbalanced"];
        stage.finish()
    }),
    Scenario("memory_exhaustion scripts", |name| {
        let stage = Stage::new(name, limited());
        load_scripts(&stage, 300);
        stage.finish()
    }),
    Scenario("memory_exhaustion settings", |name| {
        let stage = Stage::new(name, limited());
        write_bytes(&stage.primary, 25_000_000, 2500);
        stage.finish()
    }),
    Scenario("memory_exhaustion settings", |name| {
        let stage =
            Stage::new(name, without_failover().conf("maxmemory 30mb").conf("repl-backlog-size 26mb"));

        write_bytes(&stage.primary, 24_000_000, 10);
        stage.finish()
    }),
    Scenario("eviction_pressure client_buffers", |name| {
        evict(name, |stage| send_part_of_a_value(stage, 14_000_000, 13_000_000))
    }),
    Scenario("eviction_pressure scripts", |name| evict(name, |stage| load_scripts(stage, 120))),
    Scenario("eviction_pressure settings", |name| {
        evict(name, |stage| stage.cluster.all(&["CONFIG", "SET", "maxmemory", "18mb"]))
    }),
    Scenario("eviction_pressure clients_evicted_keys", |name| {
        let (mut stage, _reader) = start_slow_cache(name);
        let burst = |stage: &Stage| {
            let mut client = TcpStream::connect(&stage.primary).expect("a connection");
            for number in (1..=2000).chain(1..=700) {
                drop(client.write_all(format!("GET {{06S}}{number}\r\n").as_bytes()));
            }
            sleep(Duration::from_secs(6));
        };

        burst(&stage);
        stage.follow_all();

        let count_evicted =
            |stage: &Stage| stage.cluster.number(&stage.primary, &["INFO", "stats"], "evicted_keys");
        let before = count_evicted(&stage);
        burst(&stage);
        assert!(count_evicted(&stage) - before < 200.0);

        finish_refilled(stage)
    }),
    Scenario("eviction_pressure maxmemory_fell", |name| {
        let (mut stage, _reader) = start_slow_cache(name);
        stage.change(&stage.primary, "CONFIG SET maxmemory 10mb");

        stage.follow_all();

        assert_eq!(stage.setting(&stage.primary, "maxmemory"), (30 << 20).to_string());
        finish_refilled(stage)
    }),
    Scenario("lua_memory_high scripts", |name| {
        let stage = Stage::new(name, Cluster::of(3, 0));
        load_scripts(&stage, 100);
        stage.finish()
    }),
    Scenario("big_keys", |name| {
        play_on(&[REDIS_8_6])?;
        let mut stage = Stage::new(name, Cluster::of(3, 0));

        stage.send(&stage.primary, "SETRANGE {06S}big 20000000 x");
        stage.fill_in("KEY", "{06S}big");
        stage.finish()
    }),
    Scenario("fragmentation_high free_pages", |name| {
        let stage = Stage::with_config(name, fragmenting(), "limits: {fragmentation_bytes: 40MB}");
        write_and_delete(&stage, 30_000, 10_000, usize::MAX);
        stage.finish()
    }),
    Scenario("fragmentation_elevated free_pages", |name| {
        let limits = "limits: {fragmentation_bytes: 40MB, fragmentation_ratio: 1000}";
        let stage = Stage::with_config(name, fragmenting(), limits);
        write_and_delete(&stage, 30_000, 10_000, usize::MAX);
        stage.finish()
    }),
    Scenario("fragmentation_high needs_restart", |name| {
        play_on(&[REDIS_7_2])?;
        let mut stage = Stage::with_config(name, without_failover(), "limits: {fragmentation_bytes: 40MB}");
        stage.change(&stage.replica, "CONFIG SET activedefrag yes");
        stage.change(&stage.replica, "CONFIG SET active-defrag-ignore-bytes 1mb");

        // The commands of an open transaction lie between those of one that is discarded, and are never moved.
        let mut kept = TcpStream::connect(&stage.replica).expect("a connection");
        let mut discarded = TcpStream::connect(&stage.replica).expect("a connection");
        for client in [&mut kept, &mut discarded] {
            client.write_all(b"MULTI\r\n").expect("sent");
        }
        for _ in 0..6000 {
            for (client, count) in [(&mut kept, 1), (&mut discarded, 15)] {
                let commands = format!("*2\r\n$4\r\nECHO\r\n$1200\r\n{}\r\n", "x".repeat(1200));
                client.write_all(commands.repeat(count).as_bytes()).expect("sent");
                client.read_exact(&mut vec![0; "+QUEUED\r\n".len() * count]).expect("replies");
            }
        }
        discarded.write_all(b"DISCARD\r\n").expect("sent");
        sleep(Duration::from_secs(45));

        stage.follow_up_to("restart");
        assert!(stage.has_summary("runs without effect"));
        stage.restart(&stage.replica);
        stage.finish()
    }),
    Scenario("fragmentation_high defragmentation_is_too_slow", |name| {
        play_on(&[REDIS_7_2])?;
        let shape = Cluster::of(3, 0).node_timeout_ms(60_000);
        let mut stage = Stage::with_config(name, shape, "limits: {fragmentation_bytes: 40MB}");
        // With this little CPU time, one pass over so many keys takes minutes.
        write_and_delete(&stage, 1_200_000, 60, 2);
        for setting in ["active-defrag-ignore-bytes 1mb", "active-defrag-cycle-max 1", "activedefrag yes"] {
            stage.change(&stage.primary, &format!("CONFIG SET {setting}"));
        }
        sleep(Duration::from_secs(45));

        stage.follow_until("Give");
        stage.wait_for("the finding disappears", || !stage.has_summary("through fragmentation"));
        stage.change(&stage.primary, "CONFIG SET activedefrag no");
        stage.finish()
    }),
    Scenario("fragmentation_high gaps_between_objects", |name| {
        play_on(&[REDIS_7_2])?;
        let mut stage = Stage::with_config(name, fragmenting(), "limits: {fragmentation_bytes: 40MB}");
        let settings = ["active-defrag-ignore-bytes", "1mb", "jemalloc-bg-thread", "yes"];
        stage.cluster.all(&[&["CONFIG", "SET"], &settings[..]].concat());
        write_and_delete(&stage, 200_000, 400, 8);

        stage.follow_until("Turn on");
        stage.wait_for("the finding disappears", || !stage.is_firing());
        stage.finish()
    }),
    Scenario("memory_swapping", |name| {
        let mut stage = Stage::with_config(name, without_failover(), "limits: {swapping_used_bytes: 100MB}");
        // Like swapped memory, the buffer for a value that has not arrived is used and not resident.
        let mut client = send_part_of_a_value(&mut stage, 300_000_000, 1);
        let _client = repeat(200, move || drop(client.write_all(b"x")));

        stage.follow_up_to("restart");
        stage.restart(&stage.primary);
        stage.finish()
    }),
];

fn limited() -> Shape {
    Cluster::of(3, 0).conf("maxmemory 30mb")
}

fn fragmenting() -> Shape {
    Cluster::of(3, 0).node_timeout_ms(60_000).conf("jemalloc-bg-thread no")
}

/// Fills the input buffer of a client, which is `CLIENT_ID` in the steps.
fn send_part_of_a_value(stage: &mut Stage, size: usize, sent: usize) -> TcpStream {
    let mut client = TcpStream::connect(&stage.primary).expect("a connection");
    client.write_all(b"CLIENT ID\r\n").expect("sent");
    let id = BufReader::new(&client).lines().next().expect("a reply").expect("a line");
    stage.fill_in("CLIENT_ID", &id[1..]);

    write!(client, "*2\r\n$4\r\nECHO\r\n${size}\r\n{}", "x".repeat(sent)).expect("sent");
    client
}

/// Stops the process of a node, so that it reads nothing from its connections.
fn stop_reading(stage: &mut Stage, position: usize) -> String {
    let node = stage.node(position);
    stage.serves_old_connections = true;
    stage.cluster.stop(&node);
    node
}

/// Sends a command with a value of 1 MB to the first primary, until it is enough.
fn send_large_values(stage: &Stage, words: &[&str], is_enough: impl Fn() -> bool) {
    let mut client = connect(&stage.cluster, &stage.primary).expect("a connection");
    let value = "x".repeat(1_000_000);
    stage.wait_for("memory is full", || {
        for _ in 0..3 {
            drop(redis::Cmd::new().arg(words).arg(&value).exec(&mut client));
        }
        is_enough()
    });
}

/// Loads scripts of 100 kB.
fn load_scripts(stage: &Stage, count: usize) {
    let mut client = connect(&stage.cluster, &stage.primary).expect("a connection");
    for number in 0..count {
        let script = format!("return {number} --{}", "x".repeat(100_000));
        cmd("SCRIPT").arg("LOAD").arg(script).exec(&mut client).expect("loaded");
    }
}

/// Writes keys, and deletes all but one in every `kept`. With a `kept` of 8, the keys 8, 16, 24 and so on stay.
fn write_and_delete(stage: &Stage, keys: usize, size: usize, kept: usize) {
    const BATCH: usize = 5_000;
    let write = format!("redis.call('SET', KEYS[1] .. i, string.rep('x', {size}))");
    let delete = format!("if i % {kept} > 0 then redis.call('DEL', KEYS[1] .. i) end");

    for statement in [write, delete] {
        for first in (1..=keys).step_by(BATCH) {
            let script = format!("for i = {first}, {} do {statement} end", keys.min(first + BATCH - 1));
            assert_eq!(stage.cluster.cli(&stage.primary, &["EVAL", &script, "1", "{06S}"]), "");
        }
    }
}

/// A cache has 20 MB of keys with a TTL, which fit into its memory until the fault.
fn evict<T>(name: &'static str, fault: fn(&mut Stage) -> T) -> Outcome {
    let mut stage = Stage::new(name, limited().conf("maxmemory-policy volatile-random"));
    let mut client = connect(&stage.cluster, &stage.primary).expect("a connection");

    let script = "for i = 1, 2000 do local key = KEYS[1] .. i \
                  if redis.call('STRLEN', key) == 0 then redis.call('SETEX', key, 999, ARGV[1]) end end";
    let mut read_all =
        move || cmd("EVAL").arg(script).arg(1).arg("{06S}").arg("x".repeat(10_000)).exec(&mut client);

    for _ in 0..100 {
        read_all().expect("enough memory");
    }
    let _client = repeat(300, move || drop(read_all()));

    // A hit rate is judged over two minutes, against the time before. That is longer than a stage waits.
    sleep(Duration::from_secs(45));
    let _cause = fault(&mut stage);
    sleep(Duration::from_secs(90));

    stage.follow_all();
    sleep(Duration::from_secs(90));
    stage.finish()
}

/// A cache with 20 MB of keys, whose application needs 40 seconds to read all of them, and writes those that it misses.
fn start_slow_cache(name: &'static str) -> (Stage, Sender<()>) {
    let stage = Stage::new(name, limited().conf("maxmemory-policy volatile-random"));
    let mut client = connect(&stage.cluster, &stage.primary).expect("a connection");
    let script = "for i = ARGV[1] * 10 + 1, ARGV[1] * 10 + 10 do local key = KEYS[1] .. i \
                  if redis.call('STRLEN', key) == 0 then redis.call('SETEX', key, 999, ARGV[2]) end end";
    let fill = "for i = 1, 2000 do redis.call('SETEX', KEYS[1] .. i, 999, string.rep('x', 10000)) end";
    assert_eq!(stage.cluster.cli(&stage.primary, &["EVAL", fill, "1", "{06S}"]), "");

    let mut round = 0;
    let reader = repeat(200, move || {
        round = (round + 1) % 200;
        let value = "x".repeat(10_000);
        drop(cmd("EVAL").arg(script).arg(1).arg("{06S}").arg(round).arg(value).exec(&mut client));
    });

    sleep(Duration::from_secs(20));
    (stage, reader)
}

/// The hit rate must be back for two minutes. That is longer than a stage waits.
fn finish_refilled(stage: Stage) -> Outcome {
    sleep(Duration::from_secs(120));
    stage.finish()
}
