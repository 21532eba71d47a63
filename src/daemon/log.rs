//! Writes log messages to standard error in the formats of Prometheus' own programs, one line per message.
//!
//! ```text
//! ts=2026-11-22T17:51:29.448Z level=info msg="node joined" event=joined cluster=orders node=10.0.0.1:6379
//! {"ts":"2026-11-22T17:51:29.448Z","level":"info","msg":"node joined","event":"joined","cluster":"orders","node":"10.0.0.1:6379"}
//! ```
//!
//! The field `event` is the name of the message in [`log_message`]. Messages of other crates have the field `target` instead, the
//! module that they come from. Spans are not shown.
//!
//! The crate `tracing-logfmt` writes `message=` where these formats have `msg=`, and no JSON.

mod journal;
mod logfmt;
mod queue;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use arc_swap::ArcSwap;
use serde_json::Value;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::{Layer, Registry, reload};

pub use queue::{LogQueue, QueueWriter};
use rce_cluster::model::control_characters::escape_in_json;
use rce_cluster::model::log_message;
use rce_config::{Log, LogFormat};
use rce_polling::system_clock;

/// The common beginning of the names of all our crates that write log messages.
const CRATE: &str = "redis_cluster_exporter";
/// The name of the HTTP/2 crate, whose warnings are left out. It logs one for every invalid frame, so a client could fill the log.
const HTTP2_CRATE: &str = "h2";
/// Name of the field in which `tracing` passes the text of a message.
const MESSAGE: &str = "message";

/// Changes level and format of the log while the exporter runs.
#[derive(Clone, Debug)]
pub struct LogControl {
    filter_handle: reload::Handle<Targets, Registry>,
    format: Arc<ArcSwap<LogFormat>>,
    has_priorities: Arc<AtomicBool>,
}

impl LogControl {
    /// For a log on standard error: begins each line with its priority, if that stream goes to the journal of systemd.
    pub fn adapt_to_journal(&self) {
        self.has_priorities.store(journal::is_standard_error(), Relaxed);
    }

    /// Applies new settings to all further messages.
    pub fn apply(&self, log: &Log) {
        self.format.store(Arc::new(log.format));
        if let Err(error) = self.filter_handle.reload(select_messages(log.level)) {
            tracing::error!(event = log_message::LOG_LEVEL_UNCHANGED, %error, "cannot change the log level");
        }
    }
}

/// A subscriber that writes messages in the format `log.format`: those of the exporter from `log.level` on, and warnings and
/// errors of other crates, but no warnings about invalid HTTP/2 frames. Messages that `writer` cannot write are lost.
pub fn subscriber<W>(log: &Log, writer: W) -> (impl Subscriber + Send + Sync + use<W>, LogControl)
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let format = Arc::new(ArcSwap::from_pointee(log.format));
    let has_priorities = Arc::new(AtomicBool::new(false));
    let (filter, filter_handle) = reload::Layer::new(select_messages(log.level));
    let formatter =
        LineFormatter { format: Arc::clone(&format), has_priorities: Arc::clone(&has_priorities) };
    let lines = tracing_subscriber::fmt::layer().event_format(formatter).with_writer(writer);
    (
        tracing_subscriber::registry().with(lines.with_filter(filter)),
        LogControl { filter_handle, format, has_priorities },
    )
}

/// Logs every panic as a message, with its location in the source. The default output is plain text, which log collectors
/// cannot parse.
pub fn log_panics() {
    std::panic::set_hook(Box::new(
        |panic| tracing::error!(event = log_message::PANIC, %panic, "the exporter panicked"),
    ));
}

/// Selects the messages of the exporter from `level` on, and those of other crates.
fn select_messages(level: Level) -> Targets {
    let others = Targets::new().with_default(LevelFilter::WARN).with_target(HTTP2_CRATE, LevelFilter::ERROR);
    others.with_target(CRATE, level)
}

/// Formats all messages. The format can change while the exporter runs.
struct LineFormatter {
    format: Arc<ArcSwap<LogFormat>>,
    has_priorities: Arc<AtomicBool>,
}

impl<S, N> FormatEvent<S, N> for LineFormatter
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, _: &FmtContext<'_, S, N>, mut out: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let line = LogLine::from_event(event);
        if self.has_priorities.load(Relaxed) {
            out.write_str(journal::write_priority(*event.metadata().level()))?;
        }

        let format = **self.format.load();
        let (start, separator, end) = match format {
            LogFormat::Json => ("{", ",", "}"),
            LogFormat::Logfmt => ("", " ", ""),
        };
        for (index, (key, value)) in line.fields.iter().enumerate() {
            out.write_str(if index == 0 { start } else { separator })?;
            match format {
                LogFormat::Logfmt => logfmt::write_pair(&mut out, key, value)?,
                LogFormat::Json => {
                    write!(out, "{}:{}", Value::from(*key), escape_in_json(&value.to_string()))?;
                }
            }
        }
        writeln!(out, "{end}")
    }
}

/// Keys and values of a line, in order. Numbers and booleans keep their type, all other values are text.
struct LogLine {
    fields: Vec<(&'static str, Value)>,
}

impl LogLine {
    /// The index of `msg` in `fields`. It is fixed, in whatever order `tracing` passes the fields.
    const MSG_INDEX: usize = 2;

    fn from_event(event: &Event<'_>) -> Self {
        let metadata = event.metadata();
        let mut line = Self {
            fields: vec![
                ("ts", Value::from(system_clock::wall_time().to_rfc3339())),
                ("level", Value::from(metadata.level().as_str().to_lowercase())),
                ("msg", Value::from("")),
            ],
        };

        let target = metadata.target();
        if !matches!(
            target.split("::").next().and_then(|name| name.strip_prefix(CRATE)),
            Some("" | "_polling" | "_daemon")
        ) {
            line.fields.push(("target", Value::from(target)));
        }
        event.record(&mut line);
        line
    }

    fn add_field(&mut self, field: &Field, value: Value) {
        match field.name() {
            MESSAGE => self.fields[Self::MSG_INDEX].1 = value,
            name => self.fields.push((name, value)),
        }
    }
}

impl Visit for LogLine {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add_field(field, Value::from(value));
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add_field(field, Value::from(value));
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add_field(field, Value::from(value));
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add_field(field, Value::from(value));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add_field(field, Value::from(value));
    }

    /// Called for fields written as `%value` or `?value`.
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add_field(field, Value::from(format!("{value:?}")));
    }
}
