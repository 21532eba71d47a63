//! Files with which a server does not start. The expectations are those of the real servers that the reports name.

use rce_analysis::paste::{PasteError, PasteResult, PastedText, judge_texts};
use rce_analysis::poll_result::AnalysisSettings;

use super::{Report, table};

const VARS: &str = "vars currentEpoch 6 lastVoteEpoch 0\n";

/// The file of the primary `b`, as Redis 7.0 writes it.
fn old_file() -> String {
    table('b', &[]) + VARS
}

/// The same file with shard ids, as later servers write it.
fn new_file() -> String {
    let mut file = old_file();
    for (host, shard) in [(1, "1"), (4, "1"), (2, "2"), (5, "2"), (3, "3"), (6, "3")] {
        let address = format!("192.0.2.{host}:6379@16379");
        file = file.replace(&address, &format!("{address},,tls-port=0,shard-id={}", shard.repeat(40)));
    }
    file
}

/// Replaces the first occurrence of a text in the newer file.
fn change(old: &str, new: &str) -> String {
    assert!(new_file().contains(old), "{old}");
    new_file().replacen(old, new, 1)
}

fn judge_bytes(name: &str, bytes: &[u8]) -> Result<PasteResult, PasteError> {
    let text = PastedText { name: name.to_owned(), bytes: bytes.to_vec() };
    judge_texts(&AnalysisSettings::default(), vec![text])
}

fn judge_as(name: &str, text: &str) -> Report {
    Report::new(&judge_bytes(name, text.as_bytes()).unwrap())
}

#[track_caller]
fn assert_refused(report: &Report, line: usize, fault: &str) {
    let first = &report.json["paste"]["refused_files"][0];
    assert_ne!(report.json["verdict"], "ok", "{}", report.text);
    assert_eq!(first["lines"]["first"], line, "{}", report.text);
    report.assert_says(fault);
}

#[track_caller]
fn assert_accepted(report: &Report) {
    assert!(!report.text.contains("not start"), "{}", report.text);
}

#[test]
fn damaged_file_is_named_with_its_line_and_its_fault() {
    let cases = [
        (change(" 0 1700000000000 1 connected\n", " 0 1 connected\n"), 2, "has only 7 of the 8 columns"),
        (new_file() + "och 0\n", 8, "has only 2 of the 8 columns"),
        (new_file() + " \n", 8, "has only spaces"),
        (new_file().replace('\n', "\r\n") + "\r\n", 8, "has only spaces"),
        (format!("\u{feff}{}", new_file()), 1, "byte order mark"),
        (change(" 1 connected", "\0\0\0\0"), 1, "zero bytes"),
        (change("aaaa ", "aaa "), 1, "node id"),
        (change("slave aaaa", "slave AAAA"), 2, "id of its primary"),
        (change(".1:6379@", ".1@"), 1, "address has no port"),
        (change("tls-port=0", "tls-port"), 1, "field behind its address"),
        (change("tls-port=0", "tls-port=70000"), 1, "field behind its address"),
        (change("shard-id=1", "shard-id="), 1, "field behind its address"),
        (change(" master", " mastr"), 1, "unknown flag"),
        (change(" master", " myself,master"), 3, "flag myself for the second time"),
        (change("myself,", ""), 1, "no line has the flag myself"),
        (change("0-5460", "0-16384"), 1, "slot outside 0 to 16383"),
        (change("0-5460", "0-5460 [5->-bbb"), 1, "open slot"),
        (change("0-5460", "0-5460 [5"), 1, "open slot"),
        (change("0-5460", "0-5460 \"x"), 1, "quotation mark"),
        (change(" lastVoteEpoch 0", " lastVoteEpoch"), 7, "variable without a value"),
    ];

    for (file, line, fault) in cases {
        assert_refused(&judge_as("nodes.conf", &file), line, fault);
    }
}

#[test]
fn report_names_the_servers_if_only_some_refuse_the_file() {
    let first_row = new_file().lines().next().unwrap().to_owned();
    let cases = [
        (change("shard-id=1", "shard-id=9"), 2, "Valkey 8.1.1 does not start with it. Redis 6.2.6,"),
        (change("myself,master", "myself"), 3, "Redis 7.2.11, Redis 8.0.6 and Redis 8.6.3 do not start"),
        (format!("{first_row}\n{}", new_file()), 2, "Valkey 9.1.2 does not start with it."),
        (change("tls-port=0", "nodename=a\\b"), 1, "Redis 8.6.3 and Valkey 9.1.2 do not start"),
        (change(" master", " primary"), 1, "Valkey 8.1.1 and Valkey 9.1.2 accept"),
    ];

    for (file, line, servers) in cases {
        assert_refused(&judge_as("7000/nodes-7000.conf", &file), line, servers);
    }
}

#[test]
fn file_is_refused_wherever_a_cut_leaves_too_few_words() {
    let file = new_file();
    let last_row = file.find("\ncccc").unwrap() + 1;

    for end in last_row..=file.len() {
        let cut = file.get(..end).unwrap();
        let words: Vec<_> = cut.rsplit('\n').next().unwrap().split_whitespace().collect();
        let is_refused = match words.first() {
            None => false,
            Some(&"vars") => words.len() % 2 == 0,
            Some(_) => words.len() < 8,
        };

        for name in ["nodes.conf", "standard input"] {
            let report = judge_as(name, cut);
            if is_refused {
                assert_refused(&report, cut.lines().count(), "is cut");
            } else {
                assert_accepted(&report);
            }
        }
    }
}

#[test]
fn file_without_a_whole_row_has_its_fault_in_the_error() {
    let cut = new_file().get(..60).unwrap().to_owned();

    for (bytes, fault) in [(&[0; 600][..], "only zero bytes"), (cut.as_bytes(), "is cut")] {
        let error = judge_bytes("nodes.conf", bytes).unwrap_err().to_string();
        assert!(error.contains(fault), "{error}");
        assert!(error.contains("not start"), "{error}");
    }
}

#[test]
fn file_that_servers_write_or_accept_is_ok() {
    let files = [
        old_file(),
        new_file(),
        new_file().replace('\n', "\r\n"),
        new_file() + "\n\n",
        new_file() + "\0\0\0\0",
        new_file().replace(VARS, ""),
        change("tls-port=0", "tls-port=0,nodename=cache-1.a"),
    ];

    for file in files {
        assert_accepted(judge_as("nodes.conf", &file).assert_outline("ok"));
    }
}

#[test]
fn repeated_primary_is_accepted_if_its_replica_comes_first() {
    let last_primary = new_file().lines().nth(5).unwrap().to_owned();

    let report = judge_as("nodes.conf", &format!("{}{last_primary}\n", new_file()));

    assert_accepted(&report);
}

#[test]
fn fields_that_valkey_writes_are_no_damage() {
    let file = change("tls-port=0", "tls-port=0,client-ipv6=2001:db8::1,client-tcp-port=7000");

    let report = judge_as("nodes.conf", &file);

    report.assert_outline("ok").assert_says("only Valkey writes");
}

#[test]
fn field_of_a_newer_server_is_no_damage() {
    let file = change("tls-port=0", "tls-port=0,replica-priority=100");

    let report = judge_as("nodes.conf", &file);

    report.assert_outline("ok").assert_says("no tested server knows");
}

#[test]
fn pasted_file_is_refused_for_a_fault_that_pasting_does_not_cause() {
    let paste = format!("$ cat nodes.conf\n```\n{}```\nThanks!\n", change("shard-id=1", "shard-id=9"));

    assert_refused(&judge_as("paste", &paste), 4, "another shard id than its primary in line 3");
}

#[test]
fn open_slot_that_is_cut_to_the_length_of_an_id_is_no_joined_row() {
    let paste = new_file().replace(&format!("\n{VARS}"), &format!(" [7->-{}", "b".repeat(35)));

    assert_refused(&judge_as("paste", &paste), 6, "open slot");
}

#[test]
fn what_pasting_does_to_a_file_is_no_damage() {
    let file = new_file();
    let pastes = [
        format!("\u{feff}{}\r\n \r\n", file.replace('\n', "\r\n")),
        format!("$ cat nodes.conf\n{file}$ exit\n"),
        format!("{file}{file}"),
        format!("{}{file}", table('a', &[])),
        file.replace('\n', " "),
        file.replace(" slave ", " slave\n"),
        file.replace(" connected", "\nconnected"),
        file.replace(":6379@16379", ""),
        file.replace(&"1".repeat(40), "..."),
        format!("$ tail -3 nodes.conf\n{}", file.split_inclusive('\n').skip(4).collect::<String>()),
    ];

    let mut accepted = 0;
    for paste in pastes {
        match judge_bytes("paste", paste.as_bytes()) {
            Ok(result) => {
                assert_accepted(&Report::new(&result));
                accepted += 1;
            }
            Err(error) => assert_eq!(error, PasteError::OnlyDamagedRows, "{paste}"),
        }
    }

    assert!(accepted > 0);
}

#[test]
fn cut_reply_to_cluster_nodes_stays_a_paste() {
    let reply = table('b', &[]);

    for end in reply.len() - 130..reply.len() {
        assert_accepted(&judge_as("nodes.txt", reply.get(..end).unwrap()));
    }
}
