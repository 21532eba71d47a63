//! The same replies as people paste them: each form gives the same findings.

use rce_analysis::paste::{MAX_NODES, PasteError, PastedText, judge_texts};
use rce_analysis::poll_result::AnalysisSettings;

use super::{cluster_info, dead_shard, judge, table, try_to_judge};

const MEMORY: &str = "# Server\nos:Linux 6.1.0 x86_64\nconfig_file:\n\n# Memory\nused_memory:5000000000\nused_memory_rss:12000000000\n\
                      mem_fragmentation_ratio:2.40\n";

fn with_prefix(text: &str, prefix: &str) -> String {
    text.lines().map(|line| format!("{prefix}{line}\n")).collect()
}

fn list_forms(text: &str) -> Vec<String> {
    vec![
        format!("127.0.0.1:6379> cluster nodes\n{text}127.0.0.1:6379> \n"),
        format!("root@cache-1:~# redis-cli -c -a hunter2 cluster nodes\n{text}"),
        format!("127.0.0.1:6379> cluster nodes {text}"),
        format!("192.0.2.5:6379: {text}"),
        format!("=== node 5 ===\n{text}"),
        format!("```text\n{text}```\n"),
        format!("```{}```", text.trim_end()),
        format!("\u{feff}{}", text.replace('\n', "\r\n")),
        format!("\"{}\"\n", text.replace('\n', "\\r\\n")),
        format!("b'{}'\n", text.replace('\n', "\\n")).replace("b'#", "b' #").replace("b'cl", "b' cl"),
        text.replace('\n', "\r"),
        text.replace('\n', "^M\n"),
        text.replace('\n', "\n\n"),
        text.replace('\n', " "),
        text.replace('\n', "<br>\n"),
        text.replace(' ', "\u{a0}"),
        text.replace(' ', " \t "),
        text.replace('_', "\\_"),
        text.replace("fail", "\u{1b}[01;31m\u{1b}[Kfail\u{1b}[m\u{1b}[K"),
        text.trim_end().to_owned(),
        with_prefix(text, "> "),
        with_prefix(text, ">>"),
        with_prefix(text, "    "),
        with_prefix(text, "&gt; "),
        with_prefix(text, "redis  | "),
        with_prefix(text, "2024-05-01T10:00:00.123Z stdout F "),
    ]
}

#[test]
fn every_form_of_a_reply_has_the_same_findings_and_no_skipped_line() {
    for (text, wanted) in [
        (dead_shard(), "P1 slots_uncovered node_failed"),
        (table('a', &[]), "ok"),
        (cluster_info("fail", [16384, 10923, 0], 6), "P1 quorum_lost"),
        (MEMORY.to_owned(), "P2 fragmentation_high fragmentation_elevated"),
    ] {
        for form in list_forms(&text) {
            let report = judge(&form);

            assert_eq!(report.outline(), wanted, "{form}\n{}", report.text);
            let judged = report.json["paste"]["judged"].as_array().unwrap();
            assert_eq!(judged.len(), 1, "{form}\n{}", report.text);
            assert!(!report.text.contains("is incomplete"), "{form}\n{}", report.text);
            assert!(!report.text.contains("hunter2"), "{form}\n{}", report.text);

            // A log prefix alone is what remains of an empty line. A number without a line end may be cut off.
            let may_skip = form.contains("stdout") || form.ends_with("cluster_my_epoch:1");
            assert!(!report.text.contains("skipped") || may_skip, "{form}\n{}", report.text);
        }
    }
}

#[test]
fn rows_may_be_wrapped_annotated_or_masked() {
    let text = dead_shard();
    let mut without_hosts = text.clone();
    for host in 1..=6 {
        without_hosts = without_hosts.replace(&format!("192.0.2.{host}"), "***");
    }

    for form in [
        text.replace(" - 0", "\n> - 0"),
        text.replace("connected ", "connected\n"),
        text.replace("@16379 ", "@16379\n"),
        text.replace("0-5460", "0-5460   <-- this one died at 3"),
        text.replace("0-5460\n", "0-5460\nthis one is dead\n"),
        with_prefix(&text, "data/nodes.conf:"),
        text.replace("192.0.2.", "x.x.x."),
        text.replace(":6379@16379", ""),
        text.replace("fail", "**fail**"),
        text.replace("5461-10922\n", "5461-10922\n# the other shards\n"),
        text.lines().zip(1..).map(|(row, number)| format!("  {number}\t{row}\n")).collect(),
        text.lines().map(|row| format!("  \"{row}\",\n")).collect(),
        without_hosts,
        text.replace("192.0.2.5:6379@", ":6379@"),
    ] {
        let report = judge(&form);
        report.assert_outline("P1 slots_uncovered node_failed");
        assert!(!report.text.contains("is incomplete"), "{}", report.text);
    }

    judge(&text.replace(":6379@16379", ":0@16379,,tls-port=6380")).assert_says("192.0.2.1:6380 is flagged");
}

#[test]
fn rows_may_be_wrapped_at_any_column_of_a_terminal() {
    for (text, wanted) in [(dead_shard(), "P1 slots_uncovered node_failed"), (table('a', &[]), "ok")] {
        let original = judge(&text);
        for width in (60..66).chain((70..140).step_by(5)) {
            let pieces = text.lines().flat_map(|row| row.as_bytes().chunks(width));
            let wrapped: String =
                pieces.map(|piece| format!("{}\n", str::from_utf8(piece).unwrap())).collect();
            let without_spaces = wrapped.replace(" \n", "\n");

            for form in [format!("{wrapped}127.0.0.1:6379>\n"), with_prefix(&wrapped, "> "), without_spaces] {
                let report = judge(&form);
                assert_eq!(report.outline(), wanted, "{form}\n{}", report.text);
                assert_eq!(report.findings(), original.findings(), "{form}");
                assert!(!report.text.contains("skipped"), "{form}\n{}", report.text);
            }
        }
    }
}

#[test]
fn stray_line_next_to_any_row_changes_no_verdict() {
    let suspected = ['b', 'c'].map(|node| (node, "master", "master,fail?"));
    for text in [table('a', &suspected), dead_shard(), table('a', &[])] {
        let wanted = judge(&text).outline();
        for stray in [
            "1",
            "6379",
            "16383",
            "70000",
            "1700000000",
            "1 2",
            "(integer) 1",
            "OK",
            "-1",
            "12:30",
            "2 nodes",
        ] {
            for position in 0..=6 {
                let mut lines = Vec::from_iter(text.lines());
                lines.insert(position, stray);
                let form = lines.join("\n");
                assert_eq!(judge(&form).outline(), wanted, "{form}");
            }
        }
    }

    let wrapped = table('a', &[('a', "0-5460", "1-5460"), ('c', "10923-", "\n0\n10923-")]);
    judge(&wrapped).assert_outline("ok");
}

#[test]
fn skipped_lines_are_named_by_number_and_never_repeated() {
    let text =
        format!("Hello,\nI get cluster_state:fail with hunter2:\n\n{}requirepass hunter2\n", table('a', &[]));
    let report = judge(&text);

    report.assert_outline("ok").assert_says("paste, lines 1-2, 10: not recognised");
    assert!(!report.text.contains("hunter2"));
    assert!(!report.json.to_string().contains("hunter2"));
}

#[test]
fn other_text_is_no_reply() {
    let id = "a".repeat(40);
    for text in [
        "",
        "hello\n",
        "# cluster_state: fail (should be ok)\n",
        "cluster_state:fail is what I get\n",
        "clusters:\n  - name: a\n    password_file: /x\n",
        &format!("M: {id} 192.0.2.1:6379\n   slots:[0-5460] master\n"),
    ] {
        assert!(try_to_judge(text).is_none(), "{text}");
    }
}

#[test]
fn errors_name_damaged_rows_other_clusters_and_too_many_nodes() {
    let error = |text: String| {
        let pasted = PastedText { name: String::new(), bytes: text.into() };
        judge_texts(&AnalysisSettings::default(), vec![pasted]).unwrap_err()
    };

    assert_eq!(
        error("07c37df 192.0.2.1:6379 master - 0 0 1 connected 0-5460\n".to_owned()),
        PasteError::OnlyDamagedRows
    );

    let mut other_ids = table('a', &[]);
    for (id, digit) in "abcdef".chars().zip(1..) {
        other_ids = other_ids.replace(&id.to_string().repeat(40), &digit.to_string().repeat(40));
    }
    assert_eq!(error(table('a', &[]) + "=== other ===\n" + &other_ids), PasteError::SeveralClusters);

    let rows = (0..=MAX_NODES).map(|n| format!("{n:040x} h{n}:1 master - 0 0 1 connected\n"));
    assert_eq!(error(rows.collect()), PasteError::TooManyNodes);
    assert_eq!(error("role:master\n".repeat(MAX_NODES + 1)), PasteError::TooManyNodes);
}
