use std::io::Write;
use std::sync::{Arc, Mutex};

use super::*;

#[derive(Clone, Default)]
struct LogBuffer(Arc<Mutex<Vec<u8>>>);

impl Write for LogBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Everything that `log_messages` logs, without the timestamps, whose format is checked.
fn log_output(format: LogFormat, level: Level, log_messages: impl FnOnce()) -> String {
    let out = LogBuffer::default();
    let writer = out.clone();
    let log = Log { level, format };

    tracing::subscriber::with_default(subscriber(&log, move || writer.clone()).0, log_messages);

    let text = String::from_utf8(std::mem::take(&mut *out.0.lock().unwrap())).unwrap();
    text.lines().map(without_timestamp).collect()
}

fn without_timestamp(line: &str) -> String {
    let start = line.find("20").unwrap();
    let (before, rest) = line.split_at(start);
    let (timestamp, after) = rest.split_at("2026-11-22T17:51:29.448Z".len());

    let pattern: String = timestamp.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }).collect();
    assert_eq!(pattern, "0000-00-00T00:00:00.000Z", "{line}");

    format!("{before}{after}\n")
}

fn log_event() {
    let error = std::io::Error::other("no\n\"such\" node");
    tracing::warn!(cluster = "orders", nodes = 6_usize, id = %"a=b", ok = false, reason = %error, "node does not answer");
}

#[test]
fn writes_logfmt() {
    assert_eq!(
        log_output(LogFormat::Logfmt, Level::INFO, log_event),
        r#"ts= level=warn msg="node does not answer" cluster=orders nodes=6 id="a=b" ok=false reason="no\n\"such\" node""#
            .to_owned()
            + "\n"
    );
}

#[test]
fn writes_json() {
    assert_eq!(
        log_output(LogFormat::Json, Level::INFO, log_event),
        r#"{"ts":"","level":"warn","msg":"node does not answer","cluster":"orders","nodes":6,"id":"a=b","ok":false,"reason":"no\n\"such\" node"}"#
            .to_owned()
            + "\n"
    );
}

#[test]
fn writes_levels_in_lower_case_and_drops_messages_below_the_level() {
    let all = || {
        tracing::error!("a");
        tracing::warn!("a");
        tracing::info!("a");
        tracing::debug!("a");
        tracing::trace!("a");
    };

    let lines = log_output(LogFormat::Logfmt, Level::TRACE, all);
    assert_eq!(
        lines,
        ["error", "warn", "info", "debug", "trace"]
            .map(|level| format!("ts= level={level} msg=a\n"))
            .concat()
    );

    assert_eq!(log_output(LogFormat::Logfmt, Level::WARN, all).lines().count(), 2);
}

#[test]
fn writes_only_warnings_of_other_crates_and_with_their_module() {
    let messages = || {
        tracing::info!(target: "rustls::conn", "hello");
        tracing::warn!(target: "rustls::conn", "hello");
        tracing::warn!(target: "h2::proto::streams", "hello");
        tracing::warn!(target: "redis_cluster_exporter_of_others", "hello");
        tracing::warn!(target: "redis_cluster_exporter::poll::change_log", "hello");
    };

    assert_eq!(
        log_output(LogFormat::Logfmt, Level::TRACE, messages),
        "ts= level=warn msg=hello target=rustls::conn\n\
         ts= level=warn msg=hello target=redis_cluster_exporter_of_others\n\
         ts= level=warn msg=hello\n"
    );
}

#[test]
fn writes_formatted_message_and_empty_msg_without_one() {
    let name = "orders";
    assert_eq!(
        log_output(LogFormat::Logfmt, Level::INFO, || tracing::error!("cannot listen on {name}: {}", 5)),
        "ts= level=error msg=\"cannot listen on orders: 5\"\n"
    );

    assert_eq!(
        log_output(LogFormat::Json, Level::INFO, || tracing::info!(slots = ?[1, 2])),
        "{\"ts\":\"\",\"level\":\"info\",\"msg\":\"\",\"slots\":\"[1, 2]\"}\n"
    );
}
