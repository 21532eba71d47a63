//! Writes quantities for people: bytes, times, shares, rates, counts and lists.

use std::fmt::Display;

use itertools::Itertools;

/// Formats a number of bytes with a suitable unit, in powers of 1000.
pub fn format_bytes(n: u64) -> String {
    match n {
        0..1_000 => format!("{n} B"),
        1_000..1_000_000 => format!("{:.1} kB", n as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} MB", n as f64 / 1e6),
        _ => format!("{:.1} GB", n as f64 / 1e9),
    }
}

/// Formats seconds with a suitable unit.
pub fn format_seconds(s: f64) -> String {
    match s {
        s if s < 1.0 => format!("{:.0} ms", s * 1e3),
        s if s < 120.0 => format!("{s:.0} s"),
        s if s < 7200.0 => format!("{:.0} min", s / 60.0),
        s if s < 172_800.0 => format!("{:.1} h", s / 3600.0),
        s => format!("{:.1} d", s / 86400.0),
    }
}

/// Formats a share: `31 %`, `0.4 %`, `less than 0.1 %`.
pub fn format_percent(ratio: f64) -> String {
    match ratio * 100.0 {
        percent if percent > 0.0 && percent < 0.1 => "less than 0.1 %".to_owned(),
        percent if percent < 9.95 && percent.fract() != 0.0 => format!("{percent:.1} %"),
        percent => format!("{percent:.0} %"),
    }
}

/// Formats the share of time in which a node is busy, in whole percent. The value changes too fast for more digits.
pub fn format_busy(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

/// Writes `40/s` or `1.5/s`.
pub fn format_rate(per_second: f64) -> String {
    format!("{}/s", format_number(per_second))
}

pub fn format_number(number: f64) -> String {
    // Drops the sign, because an empty sum of floats is -0, which would be printed as `-0.0`.
    let number = number.abs();
    if number < 9.95 { format!("{number:.1}") } else { format!("{number:.0}") }
}

pub fn format_byte_rate(bytes: f64) -> String {
    format!("{}/s", format_bytes(bytes as u64))
}

/// Writes a time that may be far below a millisecond.
pub fn format_short_time(seconds: f64) -> String {
    match seconds {
        ..0.000_1 => format!("{:.0} µs", (seconds * 1e6).max(1.0)),
        ..0.009_95 => format!("{:.1} ms", seconds * 1e3),
        1.0..9.95 => format!("{seconds:.1} s"),
        _ => format_seconds(seconds),
    }
}

pub fn format_response_time(duration: f64) -> String {
    if duration < 0.1 { format!("{:.1} ms", duration * 1e3) } else { format_seconds(duration) }
}

/// Formats a share for a narrow column.
pub fn format_short_percent(ratio: f64) -> String {
    if ratio > 0.0 && ratio < 0.001 { "< 0.1 %".to_owned() } else { format_percent(ratio) }
}

/// Writes a duration in its two largest units: `48 s`, `2 min 12 s`, `3 h 5 min`.
pub fn format_exact_duration(seconds: f64) -> String {
    let s = seconds.round() as u64;
    let (large, small) = match s {
        0..60 => return format!("{s} s"),
        60..3600 => ((s / 60, "min"), (s % 60, "s")),
        3600..86_400 => ((s / 3600, "h"), (s / 60 % 60, "min")),
        _ => ((s / 86_400, "d"), (s / 3600 % 24, "h")),
    };
    [large, small]
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, unit)| format!("{count} {unit}"))
        .join(" ")
}

/// Writes `16,212`.
pub fn format_with_commas(count: u64) -> String {
    count.to_string().as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).join(",")
}

/// Writes `1 key`, `16,212 keys`.
pub fn format_keys(count: u64) -> String {
    format!("{} {}", format_with_commas(count), super::plural::choose_form(count, "key", "keys"))
}

/// Writes an estimate with two significant digits: `16,000`.
pub fn format_rounded_count(count: f64) -> String {
    let unit = 10_f64.powf((count.log10().floor() - 1.0).max(0.0));
    format_with_commas(((count / unit).round() * unit).round() as u64)
}

/// Lists at most `limit` items, and counts the others: `a, b and 3 more`.
pub fn join_first(items: impl IntoIterator<Item: Display>, limit: usize) -> String {
    let mut items = items.into_iter();
    let first = items.by_ref().take(limit).join(", ");
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// Converts the first letter to upper case.
pub fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}
