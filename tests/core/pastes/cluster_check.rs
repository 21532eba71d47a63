//! The output of `--cluster check`, as redis-cli 7.0 and 8.6 and valkey-cli 9.1 have printed it. `^[` stands for the escape character.

use itertools::Itertools;

use super::{Report, judge, table, try_to_judge};

const HEALTHY: &str = include_str!("cluster_check/healthy.txt");
const REPLICA_DOWN: &str = include_str!("cluster_check/replica-down.txt");
const PRIMARY_DOWN: &str = include_str!("cluster_check/primary-down.txt");
const SLOTS_DELETED: &str = include_str!("cluster_check/slots-deleted.txt");
const OPEN_SLOTS: &str = include_str!("cluster_check/open-slots.txt");

/// Each output with its outline, and a text in its report.
const OUTPUTS: [(&str, &str, &str); 5] = [
    (HEALTHY, "ok", "--cluster check of 127.0.0.1:7000"),
    (REPLICA_DOWN, "P2 replicas_missing node_unreachable", "0 replicas of primary 127.0.0.1:7002"),
    (
        PRIMARY_DOWN,
        "P1 slots_uncovered replicas_missing node_unreachable",
        "No node that redis-cli has checked is the owner of 0-5460",
    ),
    (
        SLOTS_DELETED,
        "P1 slots_uncovered slot_maps_disagree",
        "384 slots uncovered (2.3 %). No node that redis-cli has checked is the owner of 16000-16383",
    ),
    (OPEN_SLOTS, "P2 migration_stalled", "Open slots: 12000-12001."),
];

#[test]
fn each_output_has_the_same_findings_in_all_forms() {
    let forms: [fn(&str) -> String; 7] = [
        str::to_owned,
        |text| text.replace("^[", "\x1b"),
        |text| text.replace("^[", ""),
        |text| text.replace("^[", "\x1b").replace('\n', " "),
        |text| text.replace("^[", "\x1b").replace('\'', "’").replace('\n', "\r\n\r\n"),
        |text| text.lines().map(|line| format!("> 2026-01-01T00:00:00Z {line}\n")).collect(),
        |text| format!("$ redis-cli --cluster check 127.0.0.1:7000\n```\n{text}\n```\nWhat now?\n"),
    ];

    for ((text, outline, words), form) in OUTPUTS.into_iter().cartesian_product(forms) {
        judge(&form(text)).assert_outline(outline).assert_says(words);
    }

    judge(PRIMARY_DOWN).assert_says("$ redis-cluster-exporter check 127.0.0.1:7001");
}

#[test]
fn healthy_output_has_no_finding_whatever_is_left_out() {
    let lines = HEALTHY.lines().collect_vec();
    let cut = (0..HEALTHY.len()).flat_map(|at| [HEALTHY[..at].to_owned(), HEALTHY[at..].to_owned()]);
    let without_line = (0..lines.len()).map(|at| [&lines[..at], &lines[at + 1..]].concat().join("\n"));

    let mut judged = 0;
    for text in cut.chain(without_line) {
        let Some(paste) = try_to_judge(&text) else { continue };
        let report = Report::new(&paste);
        assert!(report.findings().is_empty(), "{text}\n{}", report.text);
        judged += 1;
    }

    assert!(judged > 0);
}

#[test]
fn output_that_ends_before_its_result_is_not_ok() {
    judge(SLOTS_DELETED.split("[ERR]").next().unwrap()).assert_outline("unknown");
}

#[test]
fn two_primaries_with_the_same_slots_are_a_split_brain() {
    let text = HEALTHY.replace("[5461-10921] (5461 slots)", "[5451-10921] (5471 slots)");
    judge(&text).assert_outline("P1 split_brain").assert_says("10 slots. The owners of 5451-5460");
}

#[test]
fn node_without_slots_and_peers_is_no_outage() {
    let text = format!(
        ">>> Performing Cluster Check (using node 192.0.2.1:6379)\nM: {} 192.0.2.1:6379\n   slots: (0 slots) master\n\
         [OK] All nodes agree about slots configuration.\n[ERR] Not all 16384 slots are covered by nodes.\n",
        "a".repeat(40)
    );

    judge(&text).assert_outline("P2 cluster_not_formed");
}

#[test]
fn slot_with_several_owners_is_reported() {
    judge(&format!("{HEALTHY}[WARNING] Slot 12 has 2 owners:\n    127.0.0.1:7000\n"))
        .assert_outline("P2 orphaned_keys");
}

#[test]
fn last_whole_run_is_judged() {
    judge(&format!("{REPLICA_DOWN}\n{PRIMARY_DOWN}")).assert_says("uncovered").assert_says("not judged");
    judge(&format!("{SLOTS_DELETED}\n{HEALTHY}\nIt said [ERR] Not all 16384 slots are covered by nodes."))
        .assert_outline("ok");
}

#[test]
fn result_alone_counts_unless_a_node_table_stands_next_to_it() {
    let line = "[ERR] Not all 16384 slots are covered by nodes.\n";
    judge(line).assert_outline("P1 slots_uncovered");
    judge(&(table('a', &[]) + line)).assert_outline("ok");
}

#[test]
fn errors_after_the_output_belong_to_it_unless_another_command_printed_them() {
    let error = "Could not connect to Redis at 127.0.0.1:7009: Connection refused\n";

    judge(&format!("{HEALTHY}\n{error}")).assert_outline("P2 node_unreachable");
    judge(&format!("{HEALTHY}\n$ redis-cli -p 7009 ping\n{error}")).assert_outline("ok");
    assert!(try_to_judge(error).is_none());
}

#[test]
fn replicas_of_an_unknown_primary_are_named() {
    const NAMED: &str =
        "127.0.0.1:7003 follows a primary that redis-cli did not find, and may have the only copy";
    judge(PRIMARY_DOWN).assert_says(NAMED);

    let without_list = PRIMARY_DOWN
        .lines()
        .filter(|line| !["S:", "replicates", "(0 slots)"].iter().any(|it| line.contains(it)));
    judge(&without_list.collect_vec().join("\n")).assert_says(NAMED);
}

#[test]
fn node_that_is_being_added_or_replies_later_is_not_missing() {
    let refused = |port| format!("Could not connect to Redis at 127.0.0.1:{port}: Connection refused\n");
    let adding = refused(7009) + ">>> Adding node 127.0.0.1:7009 to cluster 127.0.0.1:7000\n";

    for before in [adding, refused(7001)] {
        judge(&(before + HEALTHY)).assert_outline("ok");
    }
}

#[test]
fn voters_are_counted_only_if_the_text_has_all_slots() {
    let owner = |slots: &str| format!("M: {} 127.0.0.1:7000\n   slots:[{slots}] master\n", "a".repeat(40));

    judge(&owner("0-16383").replace(" master", " (16384 slots) master"))
        .assert_outline("P3 too_few_primaries");
    let partial = judge(&owner("0-99").replace(" master", " (100 slots) master"));
    assert!(!partial.outline().contains("too_few_primaries"));

    let info = |slots: u32| {
        format!(
            "cluster_state:ok\ncluster_slots_assigned:{slots}\ncluster_slots_ok:{slots}\ncluster_slots_pfail:0\ncluster_slots_fail:0\n\
             cluster_known_nodes:1\ncluster_size:1\ncluster_current_epoch:0\n"
        )
    };

    judge(&info(16384)).assert_outline("P3 too_few_primaries");
    judge(&info(14000)).assert_outline("P1 slots_uncovered").assert_says("never formed");
}
