//! The note on announced addresses, and addresses with control characters.

use super::{judge, table};

#[test]
fn addresses_that_reach_less_far_than_others_get_a_note() {
    let local = table('a', &[]).replace("192.0.2.", "127.0.0.");
    let private = table('a', &[]).replace("192.0.2.", "172.17.0.");

    for (text, wanted) in [
        (local.replace("127.0.0.2:", "10.0.0.2:"), "5 nodes announce a loopback address"),
        (table('a', &[('b', "192.0.2.2", "::1")]), "1 node announces a loopback address"),
        (format!("$ redis-cli -h 10.0.0.9 cluster nodes\n{local}"), "also reached at 10.0.0.9:6379"),
        (private.replace("172.17.0.2:", "192.0.2.2:"), "5 nodes announce a private address"),
    ] {
        judge(&text).assert_says("note: announced_addresses_differ").assert_says(wanted);
    }

    let through_tunnel = format!("127.0.0.1:6379> cluster nodes\n{private}");
    for text in [local, private.replace("172.17.0.2:", "redis-1.shop:"), private, through_tunnel] {
        assert_eq!(judge(&text).json["notes"], serde_json::json!([]), "{text}");
    }
}

#[test]
fn report_has_no_control_characters_of_an_address() {
    let text = table('a', &[('b', "master", "master,fail?"), ('d', "slave", "slave,fail")]);
    let report = judge(&text.replace("192.0.2.", "host\u{7}\u{9b}\u{202e}"));

    assert!(!report.findings().is_empty(), "{}", report.text);
    assert!(!report.text.contains(['\u{7}', '\u{9b}', '\u{202e}']), "{}", report.text);
}
