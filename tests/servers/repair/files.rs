//! The file of `save`: what it holds, and what `restore` does with a damaged one.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use redis::Value;

use super::harness::{
    Client, Operator, boot, count_keys, has_databases, limit_memory, list_errors, write_keys,
};
use common::real_servers::{Cluster, Standalone, cli, cli_program};
use common::released::{list_releases, unpack_release};

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/keys-1.resp");

#[test]
fn keys_of_every_kind_come_back_unchanged() {
    skip_without_server!();
    let shape =
        if has_databases() { Cluster::of(3, 0).conf("cluster-databases 4") } else { Cluster::of(3, 0) };
    let cluster = boot(shape);
    let node = cluster.primary(0);
    let seed = cluster.primary(1);
    let operator = Operator::new();
    let mut client = Client::new(node);

    write_keys(&cluster, node, "b", "plain", 3000);
    client.send(b"SET {b}\xff\0\r\n' \x00\xfe\r\nerrorstat_x:count=1\r\n");
    client.send("SET {b}expiring value PXAT 4102444800000");
    client.send("SETRANGE {b}large 3000000 end");
    client.send("XGROUP CREATE {b}stream readers $ MKSTREAM");
    client.send("HSET {b}hash field value");
    let has_field_expiry = client.try_send("HPEXPIREAT {b}hash 4102444800000 FIELDS 1 field").is_ok();
    let library = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
    assert_eq!(cluster.cli(node, &["FUNCTION", "LOAD", library]), "shop");

    let mut reads: Vec<&[u8]> = vec![
        b"GET {b}\xff\0\r\n'",
        b"PEXPIRETIME {b}expiring",
        b"STRLEN {b}large",
        b"XPENDING {b}stream readers",
        b"DBSIZE",
        b"GET {b}plain3000",
        b"FCALL one 0",
    ];
    if has_field_expiry {
        reads.push(b"HPEXPIRETIME {b}hash FIELDS 1 field");
    }
    if has_databases() {
        assert_eq!(cluster.cli(node, &["-n", "2", "SET", "{b}numbered", "two"]), "OK");
        reads.extend([&b"SELECT 2"[..], b"GET {b}numbered", b"DBSIZE", b"SELECT 0"]);
    }
    let read_all = |client: &mut Client| Vec::from_iter(reads.iter().map(|command| client.send(command)));
    let before = read_all(&mut client);

    operator.run(&format!("save {node} keys --dry-run")).expect(0, "Dry run");
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 3,00");
    assert_eq!(fs::metadata(operator.path("keys")).unwrap().permissions().mode() & 0o777, 0o600);

    operator.run(&format!("save {node} keys --yes")).expect(0, "The earlier file is kept as keys.earlier-");
    fs::write(operator.path("notes"), "of a person").unwrap();
    operator.run(&format!("save {node} notes --yes")).expect(1, "notes exists already");

    client.send("FLUSHALL");
    operator.run(&format!("save {node} keys --yes")).expect(1, "is far smaller than the earlier keys");

    client.send("FUNCTION FLUSH");
    let errors = list_errors(&cluster);
    operator.run(&format!("restore keys {seed} --dry-run")).expect(0, "keys is complete");
    assert_eq!(count_keys(&cluster, node), 0);
    operator.run(&format!("restore keys {seed} --yes")).expect(0, "1 function library loaded");
    assert_eq!(read_all(&mut client), before);

    client.send("SET {b}plain1 newer");
    operator.run(&format!("restore keys {seed} --yes")).expect(0, "0 keys restored, 3,00");
    assert_eq!(client.send("GET {b}plain1"), Value::BulkString(b"newer".to_vec()));
    assert_eq!(list_errors(&cluster), errors);

    let server = Standalone::start();
    let mut pipe = Command::new(cli_program());
    pipe.args(["-u", &format!("redis://{}", server.address), "--pipe"])
        .stdin(File::open(operator.path("keys")).unwrap());
    let piped = pipe.output().unwrap();
    assert!(piped.status.success());
    assert_eq!(read_all(&mut Client::new(&server.address)), before);
    assert_eq!(cli(&server.address, None, &["GET", "{b}plain1"]), "value1");
}

#[test]
fn damaged_file_changes_nothing_that_is_not_reported() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();

    operator.run(&format!("save {node} empty --yes")).expect(0, "has no keys");
    operator.run(&format!("restore empty {node} --yes")).expect(0, "0 keys restored");

    write_keys(&cluster, node, "b", "", 40_000);
    let output = operator.command(&format!("save {node} - --yes")).output().unwrap();
    assert!(output.status.success());
    let whole = output.stdout;
    assert_eq!(cluster.cli(node, &["FLUSHALL"]), "OK");

    let last_command = whole.windows(4).rposition(|bytes| bytes == b"*2\r\n").unwrap();
    let mut renamed = whole.clone();
    let last_tag = whole.windows(3).rposition(|bytes| bytes == b"{b}").unwrap();
    renamed[last_tag + 1] = b'c';
    for (bytes, text) in [
        (&whole[..last_command], "is cut off"),
        (&whole[..whole.len() - 1], "is cut off"),
        (&[], "is cut off"),
        (&renamed, "is damaged"),
        (&[&whole[..], &whole].concat(), "is damaged"),
        (b"REDIS0011", "is no file of `repair save`"),
        (b"*2\r\n$4\r\nECHO\r\n$29\r\nredis-cluster-exporter keys 3\r\n", "newer version"),
    ] {
        fs::write(operator.path("bad"), bytes).unwrap();
        operator.run(&format!("restore bad {node} --yes")).expect(4, text);
    }

    let run_with_input = |bytes: &[u8], flag: &str| {
        fs::write(operator.path("input"), bytes).unwrap();
        operator.run_with_input(&format!("restore - {node} {flag}"), "input")
    };
    run_with_input(&whole[..last_command], "--dry-run").expect(4, "is cut off");
    run_with_input(&whole, "--dry-run").expect(0, "is complete, and has 40,000 keys");
    assert_eq!(count_keys(&cluster, node), 0);

    run_with_input(&whole[..last_command], "--yes").expect(4, "So far: 32,768 keys restored");
    assert_eq!(count_keys(&cluster, node), 32_768);
    run_with_input(&whole, "--yes").expect(0, "7,232 keys restored");
}

#[test]
fn damaged_length_is_reported_with_its_place_before_its_value_is_read() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let head = "*2\r\n$6\r\nEXISTS\r\n$29\r\nredis-cluster-exporter keys 2\r\n";

    for (damage, text) in [
        ("*5\r\n$900000000\r\n", "has the damaged length 900000000"),
        ("*5\r\n$3000000\r\n", "is damaged"),
        ("*900000000\r\n$1\r\na\r\n", "is damaged"),
    ] {
        let start = format!("{head}{damage}");
        fs::write(operator.path("bad"), start.clone() + &"*1\r\n$1\r\na\r\n".repeat(400_000)).unwrap();
        let wanted = format!("{text}, after {} bytes", start.len());

        operator.run(&format!("restore bad {node} --yes")).expect(4, &wanted);
        operator.run_with_input(&format!("restore - {node} --yes"), "bad").expect(4, &wanted);
    }
}

#[test]
fn released_file_is_restored() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));

    let restored = Operator::new().run(&format!("restore {RELEASED} {} --yes", cluster.primary(0)));
    restored.expect(0, "3 keys restored, 1 expired, 1 function library loaded.");

    assert_eq!(cluster.cli(cluster.primary(0), &["GET", "{b}text"]), "value");
    assert_eq!(cluster.cli(cluster.primary(1), &["PEXPIRETIME", "{c}expiring"]), "4102444800000");
    let binary_value = Client::new(cluster.primary(2)).send(b"HGET {a}\xff\r\n field");
    assert_eq!(binary_value, Value::BulkString(b"value".to_vec()));
    assert_eq!(cluster.cli(cluster.primary(2), &["FCALL", "one", "0"]), "1");
}

#[test]
fn released_file_with_an_origin_shows_it() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let operator = Operator::new();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/keys-1-origin.resp");

    let call = format!("restore {file} {} --yes", cluster.primary(0));
    let printed = operator.run(&call).expect(0, "2 keys restored");
    assert!(printed.contains(" of the cluster shop on 2026-12-31 at "), "{printed}");

    assert_eq!(cluster.cli(cluster.primary(0), &["GET", "{b}text"]), "value");

    operator.run(&call).expect(1, "are from another cluster");
}

#[test]
fn released_file_with_the_memory_of_its_keys_is_restored_where_they_fit() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let call = format!("restore {}/tests/released/keys-2.resp {node} --yes", env!("CARGO_MANIFEST_DIR"));

    // The file has a string of 1 MB, whose DUMP has 12 kB.
    limit_memory(&cluster, node, 2e6);
    operator.run(&call).expect(1, "and they can need 1.3 MB");

    cluster.all(&["FLUSHALL", "SYNC"]);
    limit_memory(&cluster, node, 3e6);
    operator.run(&call).expect(0, "5 keys restored");
    assert_eq!(cluster.cli(node, &["STRLEN", "{b}zeros"]), "1000000");
    assert_eq!(cluster.cli(cluster.primary(2), &["LRANGE", "{a}list", "0", "-1"]), "one\ntwo");
}

#[test]
fn file_of_version_0_6_0_is_restored_into_any_cluster() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let file = unpack_release("0.6.0").join("keys.resp").display().to_string();
    write_keys(&cluster, cluster.primary(0), "b", "own", 10);

    let restored = Operator::new().run(&format!("restore {file} {} --yes", cluster.primary(0)));
    restored.expect(0, "4 keys restored, 1 function library loaded.");

    assert_eq!(cluster.cli(cluster.primary(1), &["PEXPIRETIME", "{c}expiring"]), "4102444800000");
    assert_eq!(cluster.cli(cluster.primary(2), &["LRANGE", "{a}list", "0", "-1"]), "one\ntwo");
}

#[test]
fn released_files_with_an_origin_are_restored_into_an_empty_cluster() {
    skip_without_server!();
    let releases = list_releases();
    let first_with_origin = releases.iter().position(|version| version == "0.7.0").unwrap();

    for version in &releases[first_with_origin..] {
        let cluster = boot(Cluster::of(3, 0));
        let file = unpack_release(version).join("keys.resp").display().to_string();

        let restored = Operator::new().run(&format!("restore {file} {} --yes", cluster.primary(0)));
        restored.expect(0, "4 keys restored, 1 function library loaded.");
    }
}
