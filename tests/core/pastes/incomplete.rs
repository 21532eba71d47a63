//! A reply that is cut off or filtered: what it lacks does not count as lost.

use itertools::Itertools;
use rce_cluster::commands::CommandId;

use super::{Report, cluster_info, dead_shard, judge, recorded, table, try_to_judge};
use common::captures;

fn select(text: &str, word: &str) -> String {
    text.lines().filter(|row| row.contains(word)).map(|row| format!("{row}\n")).collect()
}

/// Fails if a part of a healthy reply has a finding that does not state the doubt, or if no part is recognised as a reply.
fn assert_only_doubted_findings(parts: impl Iterator<Item = impl AsRef<str>>) {
    let mut judged = 0;
    for part in parts {
        let text = part.as_ref();
        let Some(paste) = try_to_judge(text) else { continue };
        judged += 1;

        let report = Report::new(&paste);
        for finding in report.findings() {
            let states_doubt = finding["summary"].as_str().unwrap().contains("only if the text is complete");
            assert!(states_doubt, "{text}\n{}", report.text);
            assert_eq!(finding["evidence"]["text_may_be_incomplete"], true, "{text}\n{}", report.text);
        }
    }

    assert!(judged > 0);
}

#[test]
fn any_selection_of_rows_of_a_healthy_table_has_only_doubted_findings() {
    let text = table('a', &[]);
    let selections = text.lines().powerset().map(|rows| rows.join("\n") + "\n");

    assert_only_doubted_findings(selections);
}

#[test]
fn healthy_replies_that_are_cut_anywhere_have_only_doubted_findings() {
    for text in [table('a', &[]), cluster_info("ok", [16384, 0, 0], 6)] {
        let without_end = (0..text.len()).map(|at| &text[..at]);
        let without_start = (0..text.len()).step_by(7).map(|at| &text[at..]);
        assert_only_doubted_findings(without_end.chain(without_start));
    }

    let info = recorded(&captures::state("redis-7.0.15", "healthy"), &[CommandId::Info]).remove(0);
    for key in [
        "maxclients:",
        "used_memory:",
        "used_memory_rss:",
        "total_system_memory:",
        "mem_fragmentation_ratio:",
    ] {
        let value = info.find(key).unwrap() + key.len();
        assert_only_doubted_findings((value..value + 4).map(|at| &info[..at]));
    }
}

#[test]
fn slots_of_a_table_that_is_visibly_incomplete_are_unknown() {
    let text = table('a', &[]);
    let without = |parts: &[&str]| -> String {
        text.lines()
            .filter(|row| !parts.iter().any(|part| row.contains(part)))
            .map(|row| format!("{row}\n"))
            .collect()
    };
    let two_shards = without(&["0.2.3:", "0.2.6:"]);

    for (text, why) in [
        (without(&["0.2.3:"]), "a replica follows a primary that has no line"),
        (without(&["0.2.1:", "0.2.4:"]), "no line has the flag myself"),
        (format!("{two_shards}...\n"), "a line is damaged or left out"),
        (format!("[snip]\n{two_shards}"), "a line is damaged or left out"),
        (text.replace("10923-16383", "10923-163"), "a line is damaged or left out"),
        (text.replace("5461-10922", "54\n61-10922"), "two of its lines own the same slots"),
        (format!("$ redis-cli cluster nodes | head -4\n{two_shards}"), "its command prints only some lines"),
        (
            format!("{two_shards}cluster_state:ok\ncluster_known_nodes:6\n"),
            "it has 4 nodes, and CLUSTER INFO counts 6",
        ),
        (format!("# cat nodes.conf|grep 192\n{two_shards}"), "its command prints only some lines"),
        (
            format!("$ redis-cli cluster nodes \\\n  | Select-String 192\n{two_shards}"),
            "its command prints only some lines",
        ),
        (select(&text, "myself") + &select(&table('b', &[]), "myself"), "it has only the line myself"),
    ] {
        judge(&text).assert_outline("unknown").assert_says(why);
    }

    judge(&(two_shards + &cluster_info("ok", [16384, 0, 0], 6)))
        .assert_outline("ok")
        .assert_says("CLUSTER INFO counts 16384");
}

#[test]
fn cluster_info_confirms_unassigned_slots() {
    let text = table('a', &[('a', "0-5460", "100-5460")]);
    judge(&text).assert_outline("P1 slots_uncovered").assert_says("only if the text is complete");

    let confirmed = judge(&(text + &cluster_info("fail", [16284, 0, 0], 6)));
    confirmed.assert_outline("P1 slots_uncovered");
    assert!(!confirmed.text.contains("is complete"), "{}", confirmed.text);
    assert_eq!(confirmed.findings()[0]["subject"]["slots"], "0-99");
}

#[test]
fn failed_owner_counts_also_in_a_filtered_table() {
    let report = judge(&select(&dead_shard(), "fail"));
    report.assert_outline("P1 slots_uncovered node_failed").assert_says("cut off or filtered");
    assert_eq!(report.findings()[0]["subject"]["slots"], "0-5460");
    assert_eq!(report.findings()[1]["check"], "node_failed");
}

#[test]
fn finding_in_a_filtered_table_is_the_verdict() {
    let text = select(&table('a', &[('d', "slave", "slave,fail")]), &"a".repeat(40));
    let report = judge(&format!("$ redis-cli cluster nodes | grep aaaa\n{text}"));

    report.assert_outline("P2 node_failed").assert_says("cannot rule out a P1");
    assert_eq!(report.json["paste"]["is_inconclusive"], true);
}

#[test]
fn selection_of_lines_hides_nothing_of_a_whole_table() {
    let whole = table('a', &[('b', "master", "master,fail?"), ('c', "master", "master,fail?")]);
    for selection in [select(&whole, "myself"), select(&table('b', &[]), "slave")] {
        let report = judge(&format!("{whole}$ redis-cli cluster nodes | grep x\n{selection}"));
        assert!(report.outline().starts_with("P1 quorum_lost"), "{}", report.text);
    }
}

#[test]
fn cluster_info_of_an_unnamed_node_disproves_lost_slots() {
    let text = select(&table('a', &[]), "myself")
        + "127.0.0.1:6379> cluster info\n"
        + &cluster_info("ok", [16384, 0, 0], 6);
    judge(&text).assert_outline("ok").assert_says("counts more nodes or slots");
}

#[test]
fn large_node_that_is_cut_anywhere_has_no_finding() {
    let text = "# Memory\nused_memory:6442450944\nused_memory_rss:6542450944\nmaxmemory:6442450944\nmaxmemory_policy:allkeys-lru\n\
                mem_fragmentation_ratio:1.02\nconnected_clients:900\nmaxclients:10000\nrdb_last_bgsave_status:ok\n\
                aof_enabled:1\naof_last_write_status:ok\nrole:slave\nmaster_link_status:up\n";

    for end in ["", "…\n"] {
        assert_only_doubted_findings((0..text.len()).map(|at| format!("{}{end}", &text[..at])));
    }
}

#[test]
fn last_number_is_used_only_if_it_is_whole() {
    let text = "# Memory\nused_memory:800000000\nused_memory_rss:3400000000";
    assert!(judge(text).assert_says("may be cut off").findings().is_empty());
    assert!(judge(&format!("{text}\n")).outline().contains("fragmentation"));

    let rotated = table('a', &[('a', "0-5460", "10923-16383"), ('c', "10923-16383", "0-546")]);
    judge(rotated.trim_end()).assert_outline("unknown");
    judge(&rotated).assert_outline("P1 slots_uncovered slots_imbalanced");
    judge(rotated.replace("0-546", "0-5001").trim_end()).assert_outline("P1 slots_uncovered");
}
