//! Every message that the exporter logs has a name, which alerts on logs can match.

use common::tools::files;

#[test]
fn every_message_from_level_info_on_has_a_name() {
    let mut seen = 0;
    for path in files("src").iter().filter(|path| !path.ends_with("tests.rs")) {
        let source = std::fs::read_to_string(path).unwrap();
        for call in ["tracing::error!(", "tracing::warn!(", "tracing::info!("] {
            for arguments in source.split(call).skip(1).map(str::trim_start) {
                let line = arguments.lines().next().unwrap();
                assert!(arguments.starts_with("event = log_message::"), "{path}: {call}{line}");
                seen += 1;
            }
        }
    }

    assert!(seen > 25, "{seen} messages");
}
