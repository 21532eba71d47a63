//! Prints the results as tables, and compares them with the targets.

use super::hang::{HangResults, ResponseTimes};
use super::pass::{MeasuredProgram, PassCost};
use crate::SizeResults;
use crate::measure::table::{Table, figure, publish, updates};

type Figure = (&'static str, fn(&PassCost) -> f64);

/// The rows of the tables.
const ROWS: [Figure; 12] = [
    ("CPU of the exporter, ms", |pass| pass.cpu_ms),
    ("wall time of all scrapes, ms", |pass| pass.wall_ms),
    ("peak RSS, MB", |pass| pass.peak_mb),
    ("peak RSS, all nodes scraped at once, MB", |pass| pass.burst_peak_mb),
    ("CPU of a server, ms", |pass| pass.server_cpu_ms),
    ("in commands, ms", |pass| pass.in_commands_ms),
    ("commands, a server", |pass| pass.commands),
    ("new connections, a server", |pass| pass.connections),
    ("bytes to a server", |pass| pass.bytes_in),
    ("bytes from a server", |pass| pass.bytes_out),
    ("series", |pass| pass.series),
    ("bytes of the scrapes, gzipped", |pass| pass.bytes),
];

/// Prints the results for one cluster size.
pub(crate) fn print(size: &SizeResults) {
    println!("\n{} nodes, one pass; factor to this exporter in brackets", size.nodes);
    results_table(size).print();
}

/// Prints the comparison with the targets; with `UPDATE=1` also updates the documentation.
pub(crate) fn report(sizes: &[SizeResults], hang: &HangResults) {
    targets_table(sizes, hang).print();
    if updates() {
        publish("peer", &summary_table(sizes).markdown());
    }
}

fn summary_table(sizes: &[SizeResults]) -> Table {
    let mut table = Table::new(["nodes", "program", "CPU, ms", "peak RSS, MB", "in commands, ms", "series"]);
    for size in sizes {
        for name in ["redis_exporter", "without latency histograms", MeasuredProgram::ThisExporter.name()] {
            let Some(rounds) = rounds_of(size, |contender| contender.name() == name) else { continue };
            let cell = |value: fn(&PassCost) -> f64| figure(median(Some(rounds), value));
            table.row([
                size.nodes.to_string(),
                name.to_owned(),
                cell(|pass| pass.cpu_ms),
                cell(|pass| pass.peak_mb),
                cell(|pass| pass.in_commands_ms),
                cell(|pass| pass.series),
            ]);
        }
    }
    table
}

fn results_table(size: &SizeResults) -> Table {
    let ours = rounds_of(size, |contender| matches!(contender, MeasuredProgram::ThisExporter));
    let default = rounds_of(size, |contender| contender.name() == "redis_exporter");
    let plain = rounds_of(size, |contender| contender.name() == "without latency histograms");
    let mut table = Table::new(["one pass", "redis_exporter", "without latency histograms", "this exporter"]);
    for (what, value) in ROWS {
        let ours = median(ours, value);
        let beside = |rounds: Option<&Vec<PassCost>>| match rounds {
            None => "not measured".to_owned(),
            Some(_) => {
                let theirs = median(rounds, value);
                let ratio =
                    if ours > 0.0 { format!(" (×{})", figure(theirs / ours)) } else { String::new() };
                figure(theirs) + &ratio
            }
        };
        table.row([what.to_owned(), beside(default), beside(plain), figure(ours)]);
    }
    table
}

fn targets_table(sizes: &[SizeResults], hang: &HangResults) -> Table {
    let mut table = Table::new(["target", "limit", "measured"]);
    let part = |size: &SizeResults, name: &str, value: fn(&PassCost) -> f64| {
        let ours =
            median(rounds_of(size, |contender| matches!(contender, MeasuredProgram::ThisExporter)), value);
        let theirs = rounds_of(size, |contender| contender.name() == name);
        theirs.map(|_| match median(theirs, value) {
            theirs if theirs > 0.0 && ours > 0.0 => format!("1/{:.1}", theirs / ours),
            // The load of the idle servers is subtracted. If that varies by more than the rest, there is no result.
            _ => "no result".to_owned(),
        })
    };
    for size in sizes {
        let nodes = size.nodes;
        let mut row = |what: &str, bar: &str, measured: Option<String>| {
            if let Some(measured) = measured {
                table.row([format!("{nodes} nodes: {what}"), bar.to_owned(), measured]);
            }
        };
        let cpu = part(size, "without latency histograms", |pass| pass.cpu_ms);
        row("CPU against redis_exporter without histograms", if nodes == 30 { "≤ 1/30" } else { "" }, cpu);
        let bar = match nodes {
            6 => "≤ 1/3",
            100 => "≤ 1/10",
            _ => "",
        };
        row("peak RSS", bar, part(size, "redis_exporter", |pass| pass.burst_peak_mb));
        row("CPU of a server", "≤ 1/3", part(size, "redis_exporter", |pass| pass.server_cpu_ms));
    }
    let times = |took: ResponseTimes| {
        format!("{} ms, {} ms, {} ms", figure(took.p50), figure(took.p99), figure(took.max))
    };
    let scrapes = hang.scrapes;
    let what = format!("6 nodes, {scrapes} scrapes: p50, p99, longest");
    table.row([what.clone(), "p50 ≤ 0.3 ms".to_owned(), times(hang.healthy)]);
    table.row([format!("{what}, while two nodes hang"), "p99 ≤ 10 ms".to_owned(), times(hang.hanging)]);
    table
}

fn rounds_of(size: &SizeResults, is_it: impl Fn(&MeasuredProgram) -> bool) -> Option<&Vec<PassCost>> {
    size.contenders.iter().find(|(contender, _)| is_it(contender)).map(|(_, rounds)| rounds)
}

fn median(rounds: Option<&Vec<PassCost>>, value: fn(&PassCost) -> f64) -> f64 {
    let mut values: Vec<f64> = rounds.into_iter().flatten().map(value).collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}
