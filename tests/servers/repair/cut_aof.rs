//! `cut-aof`, and the restore from its result.

use std::fs;

use super::harness::{Operator, boot, count_keys, has_databases, write_keys};
use common::real_servers::{Cluster, Standalone};

#[test]
fn flushed_keys_of_all_databases_come_back() {
    skip_without_server!();
    let databases = if has_databases() { "cluster-databases 4" } else { "" };
    let cluster = boot(Cluster::of(3, 0).conf("appendonly yes\nappendfsync always").conf(databases));
    let node = cluster.primary(0);
    let operator = Operator::new();
    write_keys(&cluster, node, "b", "", 100);
    if has_databases() {
        assert_eq!(cluster.cli(node, &["-n", "2", "SET", "{b}numbered", "two"]), "OK");
    }
    assert_eq!(cluster.cli(node, &["FLUSHALL"]), "OK");
    assert_eq!(cluster.cli(node, &["SET", "{b}value", "*1\r\n$8\r\nFLUSHALL\r\n"]), "OK");
    assert_eq!(cluster.cli(node, &["FLUSHDB"]), "OK");
    let live = cluster.file(node, "appendonlydir");

    operator.run(&format!("cut-aof {live} --flushes 2 --yes")).expect(1, "A running server writes");

    fs::create_dir(operator.path("appendonlydir")).unwrap();
    for file in fs::read_dir(live).unwrap().flatten() {
        fs::copy(file.path(), operator.path("appendonlydir").join(file.file_name())).unwrap();
    }
    operator.run("cut-aof . --flushes 3 --yes").expect(1, "has 2 flush commands");
    operator.run("cut-aof appendonlydir --flushes 1 --dry-run").expect(0, "Dry run");

    operator.run("cut-aof appendonlydir --flushes 2 --yes").expect(0, "Cut.");

    let copy = Standalone::with_files(&operator.path(""));
    operator.run(&format!("restore {} {node} --yes", copy.address)).expect(0, "keys restored");

    assert_eq!(count_keys(&cluster, node), 100);
    if has_databases() {
        assert_eq!(cluster.cli(node, &["-n", "2", "GET", "{b}numbered"]), "two");
    }
}

#[test]
fn cuts_a_whole_transaction_and_only_once() {
    let pack = |name: &str| format!("*1\r\n${}\r\n{name}\r\n", name.len());
    let kept = pack("flushall") + "#TS:1\r\n" + &pack("PING");
    let rest = ["MULTI", "flushdb", "EXEC"].map(pack).concat() + "*3\r\n$3\r\nSE";
    let operator = Operator::new();
    fs::write(operator.path("copy.aof"), kept.clone() + &rest).unwrap();

    operator.run("cut-aof copy.aof --flushes 1").expect(4, "Add --yes");
    for text in ["Cut.", "was cut already"] {
        operator.run("cut-aof copy.aof --flushes 1 --yes").expect(0, text);

        let cut = fs::read_to_string(operator.path("copy.aof")).unwrap();
        assert_eq!(cut, kept.clone() + "#cut by redis-cluster-exporter\r\n");
        assert_eq!(fs::read_to_string(operator.path("copy.aof.cut-off")).unwrap(), rest);
    }

    fs::write(operator.path("other"), "no commands").unwrap();
    operator.run("cut-aof other --flushes 1 --yes").expect(4, "other is damaged");
}

#[test]
fn damaged_length_or_count_hides_no_later_flush() {
    let flush = "*1\r\n$8\r\nFLUSHALL\r\n";
    let operator = Operator::new();

    for (rest, text) in [
        (format!("*2\r\n$3\r\nDEL\r\n$900\r\na\r\n{flush}"), "has the damaged length 900, after 37 bytes"),
        (format!("*9\r\n$3\r\nDEL\r\n$1\r\na\r\n{flush}"), "is damaged, after 38 bytes"),
        (format!("*2\r\n$3\r\nDEL\r\n$4\r\na\r\n{flush}"), "is damaged, after 35 bytes"),
        ("*1\r\n$70\r\nflushdb\r\n".to_owned(), "A flush follows"),
        ("*7\r\n$7\r\nflushdb\r\n".to_owned(), "A flush follows"),
    ] {
        let damaged = format!("{flush}{rest}");
        fs::write(operator.path("copy.aof"), &damaged).unwrap();

        operator.run("cut-aof copy.aof --flushes 1 --yes").expect(4, text);

        assert_eq!(fs::read_to_string(operator.path("copy.aof")).unwrap(), damaged);
    }
}
