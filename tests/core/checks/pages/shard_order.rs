//! The pages and `check` show the worst shard first, whatever the size of the cluster is.

use rce_output::status::check_report::{BriefOptions, TextOptions};

use super::{assert_contains, read_page};
use crate::checks::load::workload::Work::{self, Calls, Counter, Cpu, SlowPings};
use crate::checks::load::workload::Workload;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

const USUAL: [Work; 2] = [Calls("get", 100.0, 0.01), Cpu(0.08)];

/// Twelve shards, in which one node has some work.
fn start(node: &'static str) -> Workload {
    let mut workload = Workload::unobserved();
    workload.cluster = Cluster::healthy(12, 1);
    workload.nodes = vec![node];
    workload
}

/// The rows of the shards in the table of the load that are not folded.
fn list_load_rows(checked: &CheckedPoll) -> Vec<String> {
    let page = read_page(checked);
    let table = page.elements.iter().skip_while(|element| element.attribute("id") != "load");
    let rows = table.take_while(|element| element.name != "details").filter(|element| element.name == "tr");
    rows.skip(1).map(|row| row.text.trim_start().to_owned()).collect()
}

#[track_caller]
fn assert_comes_first(checked: &CheckedPoll, primary: &str) {
    let nodes = read_page(checked).class("nodes").next().unwrap().text.clone();
    let options = BriefOptions { text: TextOptions::default(), width: 120, wraps_verdict: true };
    let screen = options.render([&checked.0].into_iter());

    assert!(list_load_rows(checked)[0].starts_with(primary), "{:?}", list_load_rows(checked));
    for table in [nodes, screen] {
        assert!(table[table.find("10.0.0.").unwrap()..].starts_with(primary), "{table}");
    }
}

#[test]
fn quiet_shard_whose_clients_wait_comes_first() {
    let checked = start("m11").poll(&[Calls("get", 20.0, 0.001), Cpu(0.08), SlowPings(1, 50)], 4);

    assert_comes_first(&checked, "10.0.0.11:6379");
}

#[test]
fn shard_with_a_busy_replica_comes_first_and_the_replica_is_named() {
    let checked = start("r9").poll(&[Calls("sort_ro", 30.0, 0.3), Cpu(0.35)], 4);

    assert_comes_first(&checked, "10.0.0.9:6379");
    assert_contains(&list_load_rows(&checked)[0], "35 % on the replica 10.0.0.21:6379");
    let page = read_page(&checked);
    let command = page.all("tr").find(|row| row.text.starts_with("SORT_RO")).unwrap();
    assert!(command.text.ends_with("10.0.0.21:6379"), "{}", command.text);
}

#[test]
fn shard_that_sends_large_values_comes_first_with_its_bytes() {
    let checked = start("m12").poll(&[USUAL[0], USUAL[1], Counter("total_net_output_bytes", 1e8)], 4);

    assert_comes_first(&checked, "10.0.0.12:6379");
    assert_contains(&list_load_rows(&checked)[0], "100.0 MB/s sent");
}

#[test]
fn load_that_comes_and_goes_moves_no_row() {
    let mut workload = start("m7");
    workload.poll(&[USUAL[0], Cpu(0.6)], 4);

    for busy in [0.01, 0.01, 0.6, 0.2] {
        assert_comes_first(&workload.poll(&[USUAL[0], Cpu(busy)], 3), "10.0.0.7:6379");
    }
}

#[test]
fn no_command_takes_more_than_the_busy_share_next_to_it() {
    let mut workload = start("m1");
    workload.cluster = Cluster::healthy(3, 1);

    // The thread is on a processor for far less time than the script takes.
    let checked = workload.poll(&[Calls("eval", 2.0, 0.22), Cpu(0.044)], 5);

    let row = &list_load_rows(&checked)[0];
    assert!(row.contains("EVAL 22 %") && !row.contains("4.4 %"), "{row}");
}
