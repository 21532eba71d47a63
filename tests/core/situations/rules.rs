//! The rules for steps find what they are meant to find.

use rce_cluster::model::finding::Finding;

use common::scenario::step_rules::{find_placeholder, find_shell_syntax};

#[test]
fn shell_programs_are_found_and_quoted_text_is_text() {
    for line in [
        "redis-cli INFO | grep fork",
        "redis-cli PING && redis-cli SAVE",
        "redis-cli PING;redis-cli SAVE",
        "redis-cli -x SCRIPT LOAD <FILE",
        "redis-cli ECHO \"$(date)\"",
        "redis-cli ECHO `date`",
        "redis-cli ECHO 'not closed",
        "redis-cli ECHO a#b | cat",
        "timeout 5 sh -c 'redis-cli PING'",
        "/bin/bash -c 'redis-cli PING'",
    ] {
        assert!(find_shell_syntax(line).is_some(), "{line}");
    }

    for line in [
        "",
        "timeout 5 redis-cli ACL SETUSER 'it'\\''s;app' '+config|get' \"a;b\"",
        "redis-cli -h 'x$(>MARK)' ECHO sh",
        "redis-cli PING  # it's a comment; | &",
    ] {
        assert_eq!(find_shell_syntax(line), None, "{line}");
    }
}

#[test]
fn unknown_word_in_capitals_is_a_placeholder() {
    let find = |text| find_placeholder(text, &Finding::default());
    assert_eq!(find("Let REPLICA use less CPU.").as_deref(), Some("REPLICA"));
    assert_eq!(find("redis-cli -h 10.0.0.1 -p PORT PING").as_deref(), Some("PORT"));
    assert_eq!(find("redis-cli CONFIG SET save VALUE").as_deref(), Some("VALUE"));
    assert_eq!(find("redis-cli CLIENT KILL ID CLIENT_ID"), None);
}
