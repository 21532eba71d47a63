//! How the pages and `check` write the signals, so that both use the same words.

use rce_analysis::signals::{MemoryUse, Signal, Signals};
use rce_cluster::model::formats::{format_bytes, format_seconds, format_with_commas};

const MILLION: u64 = 1_000_000;

pub(in crate::status) fn name_signal(signal: Signal) -> &'static str {
    match signal {
        Signal::Coverage => "Slot coverage",
        Signal::Lag => "Replication lag",
        Signal::Fragmentation => "Fragmentation",
        Signal::Gossip => "Gossip",
    }
}

/// Writes the present value of a signal; `None` if it is unknown.
pub(in crate::status) fn format_signal(signals: &Signals, signal: Signal) -> Option<String> {
    if signal == Signal::Coverage {
        return signals.coverage.map(|it| format!("{} of {}", it.covered, it.slots));
    }
    signals.value(signal).map(|value| format_signal_value(signal, value))
}

/// Writes a number in the unit of a signal; see [`Signals::value`].
pub(in crate::status) fn format_signal_value(signal: Signal, value: f64) -> String {
    match signal {
        Signal::Coverage => format!("{value:.0}"),
        Signal::Lag => format_bytes(value as u64),
        Signal::Fragmentation if value == 1.0 => "low".to_owned(),
        Signal::Fragmentation => format!("{value:.2}"),
        Signal::Gossip => format!("{value:.1}/s"),
    }
}

/// Writes the limit of a signal, such as `10.0 MB or 30 s`; `None` if the signal is unknown or has no limit.
pub(in crate::status) fn format_limit(signals: &Signals, signal: Signal) -> Option<String> {
    Some(match signal {
        Signal::Coverage => return None,
        Signal::Lag => {
            let lag = signals.lag?;
            format!("{} or {}", format_bytes(lag.limit_bytes?), format_seconds(lag.limit_seconds))
        }
        Signal::Fragmentation => {
            let fragmentation = signals.fragmentation?;
            let wasted = format_bytes(fragmentation.limit_bytes as u64);
            format!("{:.2} with {wasted} wasted", fragmentation.limit_ratio)
        }
        Signal::Gossip => format_signal_value(signal, signals.limit(signal)?),
    })
}

/// Writes `2.0 GB of 4.0 GB`, or `2.0 GB` without a limit.
pub(in crate::status) fn format_memory(memory: MemoryUse) -> String {
    match memory.limit {
        Some(limit @ 1..) => format!("{} of {}", format_bytes(memory.used), format_bytes(limit)),
        _ => format_bytes(memory.used),
    }
}

/// Writes `16,212` or `1.2 M`.
pub(in crate::status) fn format_key_count(keys: u64) -> String {
    if keys < MILLION { format_with_commas(keys) } else { format!("{:.1} M", keys as f64 / MILLION as f64) }
}
