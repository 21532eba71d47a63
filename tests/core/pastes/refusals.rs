//! Texts that are not judged, and what their errors say.

use rce_analysis::paste::{PasteError, PastedText, judge_texts};
use rce_analysis::poll_result::AnalysisSettings;

use super::{judge, table};

fn refuse(text: &str) -> PasteError {
    let text = PastedText { name: "paste".to_owned(), bytes: text.into() };
    judge_texts(&AnalysisSettings::default(), vec![text]).unwrap_err()
}

#[test]
fn slot_maps_and_logs_are_named() {
    let id = "a".repeat(40);
    for (text, error) in [
        (
            format!(
                "1) 1) (integer) 0\n   2) (integer) 5460\n   3) 1) \"10.0.0.1\"\n 2) (integer) 7000\n 3) \"{id}\"\n"
            ),
            PasteError::SlotMap,
        ),
        (format!("0\n5460\n10.0.0.1\n7000\n{id}\n"), PasteError::SlotMap),
        (format!("[[0, 5460, ['10.0.0.1', 7000, '{id}', []]]]"), PasteError::SlotMap),
        (format!("slots\n0\n5460\nnodes\nid\n{id}\nport\n7000\nendpoint\n10.0.0.1\n"), PasteError::SlotMap),
        (
            format!("1:M 05 Jan 2026 03:14:58.001 * Marking node {id} as failing (quorum reached).\n"),
            PasteError::ServerLog,
        ),
        (
            "redis-1  | 7:S 2026-01-05T03:14:58.001+00:00 # Cluster state changed: fail\n".to_owned(),
            PasteError::ServerLog,
        ),
        (
            "pid=1 role=primary timestamp=\"x\" level=notice message=\"Server initialized\"\n".to_owned(),
            PasteError::ServerLog,
        ),
        (format!("{id} 10.0.0.1:6379@16379 master - 0\n"), PasteError::OnlyDamagedRows),
    ] {
        assert_eq!(refuse(&text), error, "{text}");
    }
}

#[test]
fn error_is_named_without_the_words_of_its_line() {
    for (text, name) in [
        ("NOAUTH Authentication required.\n\n", "`NOAUTH`"),
        (
            "Warning: unsafe\nAUTH failed: WRONGPASS invalid pair\nNOAUTH Authentication required.\n",
            "`WRONGPASS`",
        ),
        ("(error) ERR unknown command 'hunter2'\n", "`ERR unknown command`"),
        ("-MASTERDOWN hunter2\r\n", "`MASTERDOWN`"),
        ("Could not connect to Redis at 192.0.2.1:6379: Connection refused\n", "`Could not connect`"),
    ] {
        let alone = refuse(text).to_string();
        let after_reply = judge(&(table('a', &[]) + text)).text;

        for output in [alone, after_reply] {
            assert!(output.contains(name), "{output}");
            assert!(!output.contains("hunter2"), "{output}");
        }
    }
}
