//! Measures the value of each signal between two replies of a node, leaving out what the exporter and replication cause.

use std::collections::BTreeMap;

use super::signals::{FIELDS, ITEMS, Signal, TIME};
use crate::counters::{Span, count_growth};
use rce_cluster::commands::{COMMANDS, CommandId};
use rce_cluster::model::command_kinds::CommandKind;
use rce_cluster::model::error_codes::to_public_code;
use rce_cluster::model::finding::ChangeUnit;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::{CallField, CommandCounts};
use rce_cluster::model::node_snapshot::error_counts::ErrorCounts;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;

/// Error codes that are ignored, because every failover or migration causes them.
const LEFT_OUT_CODES: [&str; 3] = ["ASK", "CLUSTERDOWN", "MOVED"];
/// A command's time or calls count as 0 below this share of the floor of their scale. So most commands need no memory for peaks.
const NEGLIGIBLE: f32 = 0.01;

pub(super) struct Sample {
    pub(super) signal: Signal,
    pub(super) value: f32,
    /// The share of the time that a command takes; `None` for other numbers.
    pub(super) time_ratio: Option<f32>,
}

#[derive(Clone, Debug)]
pub(super) struct SignalReading {
    fields: [u64; FIELDS.len()],
    errors: ErrorCounts,
    /// The exporter's refused logins and denied commands so far.
    own_refusals: u64,
    /// The exporter's failed commands in this poll.
    own_failures: u64,
}

impl SignalReading {
    /// Reads the fields and errors of a node; `None` unless it has replied to INFO and CLUSTER INFO.
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = &**snapshot.info.as_ref().ok()?;
        let cluster = &snapshot.cluster_info.as_ref().ok()?.lines;
        let fields = FIELDS.each_ref().map(|field| {
            let lines = if field.name.starts_with("cluster_") { cluster } else { info };
            let parts = field.without.iter().filter_map(|name| lines.unsigned(name));
            parts.fold(lines.unsigned(field.name).unwrap_or(0), u64::saturating_sub)
        });

        Some(Self {
            fields,
            errors: snapshot.error_counts.clone(),
            own_refusals: snapshot.exporter_failed_logins + snapshot.exporter_denials,
            own_failures: snapshot.executed_commands.iter().filter(|it| it.succeeded != Some(true)).count()
                as u64,
        })
    }

    /// Appends to `samples` the value of each field and the rate of each error since an `earlier` reply.
    pub(super) fn measure_since(&self, earlier: &Self, span: Span, samples: &mut Vec<Sample>) {
        for (index, field) in FIELDS.iter().enumerate().filter(|(index, _)| self.fields[*index] > 0) {
            let rate = span.rate(self.fields[index], earlier.fields[index]).unwrap_or(0.0) as f32;
            let value = match field.scale.unit {
                ChangeUnit::Bytes | ChangeUnit::Count => self.fields[index] as f32,
                ChangeUnit::PerSecond | ChangeUnit::BytesPerSecond => rate,
                ChangeUnit::TimeRatio => rate / 1e3,
            };
            if value > 0.0 {
                samples.push(Sample { signal: Signal::Field(index), value, time_ratio: None });
            }
        }

        let own =
            count_growth(self.own_refusals, earlier.own_refusals) + self.own_failures + earlier.own_failures;
        let mut errors = BTreeMap::<_, f64>::new();
        for (code, count) in self.errors.iter().filter(|(code, _)| !LEFT_OUT_CODES.contains(code)) {
            let growth = earlier.errors.get(code).and_then(|before| span.growth(count, before));
            if let Some(growth) = growth.filter(|growth| *growth > own) {
                *errors.entry(to_public_code(code)).or_default() += growth as f64 / span.seconds;
            }
        }
        for (code, rate) in errors {
            samples.push(Sample { signal: Signal::Error(code), value: rate as f32, time_ratio: None });
        }
    }
}

/// Adds the time and the calls of each command between two replies to INFO commandstats. `has_applied_writes` is whether
/// another node has sent writes in that time.
pub(super) fn measure_commands(
    now: &CommandCounts,
    earlier: &CommandCounts,
    span: Span,
    has_applied_writes: bool,
    samples: &mut Vec<Sample>,
) {
    for (name, now, before) in now.iter_with(earlier) {
        if now == before || (has_applied_writes && name.is_replicated()) {
            continue;
        }

        let rate = |field| span.rate(now.count(field), before.count(field)).unwrap_or(0.0) as f32;
        let calls = rate(CallField::Calls);
        let time = rate(CallField::Micros) / 1e6;
        let is_notable = calls >= ITEMS.floor || time >= TIME.floor;
        if is_notable && name.kind() == CommandKind::Overhead && may_be_own(name, calls) {
            continue;
        }

        if time >= NEGLIGIBLE * TIME.floor {
            samples.push(Sample {
                signal: Signal::CommandTime(name.clone()),
                value: time,
                time_ratio: Some(time),
            });
        }
        if calls >= NEGLIGIBLE * ITEMS.floor {
            samples.push(Sample {
                signal: Signal::CommandCalls(name.clone()),
                value: calls,
                time_ratio: Some(time),
            });
        }
    }
}

/// Removes the samples of commands whose calls may all be exporters reading watched keys. Each such read comes with one `ASKING`, so the
/// rate of `ASKING` is the limit. Otherwise these reads would show as a rise on a node that takes over the keys.
pub(super) fn remove_samples_of_key_reads(samples: &mut Vec<Sample>) {
    let asking = samples.iter().find(|sample| find_key_command(sample) == Some(KeyCommand::Asking));
    let Some(reads) = asking.map(|sample| sample.value) else { return };

    samples.retain(|sample| sample.value > reads || find_key_command(sample).is_none());
}

/// Returns the command whose calls a sample counts, if it is one that exporters send for watched keys.
fn find_key_command(sample: &Sample) -> Option<KeyCommand> {
    let Signal::CommandCalls(name) = &sample.signal else { return None };
    KeyCommand::ALL.into_iter().find(|command| command.is_counted_as(name))
}

/// Whether exporters may have sent all the `calls` per second of a command. The commands that count or sample keys may have any rate, and other
/// commands of exporters fewer than 10 calls per second.
fn may_be_own(name: &str, calls: f32) -> bool {
    let is_same = |args: &[&str]| name.split('|').zip(args).all(|(word, arg)| word.eq_ignore_ascii_case(arg));
    let unlimited = [
        CommandId::CountKeysInSlot,
        CommandId::DbSize,
        CommandId::KeysInSlot,
        CommandId::MemoryUsage,
        CommandId::ExpiryTime,
    ];
    unlimited.iter().any(|id| is_same(id.definition().args))
        || (calls < ITEMS.floor && COMMANDS.iter().any(|command| is_same(command.args)))
}
