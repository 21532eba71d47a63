//! Prints the results as tables, and compares them with the targets.

use super::hang::{HangResults, ResponseTimes};
use super::pass::{MeasuredProgram, PassCost};
use crate::SizeResults;
use crate::measure::table::{Table, figure, publish, updates};

/// Reads one figure from the cost of a pass.
type Figure = fn(&PassCost) -> f64;

const ROWS: [(&str, Figure); 13] = [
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
    ("slots counted in all passes", |pass| pass.counted_slots),
];

/// Prints all figures for one size of the cluster.
pub(crate) fn print(size: &SizeResults) {
    let mut table = Table::new([
        "one pass",
        "redis_exporter",
        "without latency histograms",
        "this exporter",
        "with metrics of commands",
        "no exporter",
    ]);
    for (name, value) in ROWS {
        let medians = Medians::of(size, value);
        let beside_ours = |theirs: Option<f64>| match theirs {
            None => "not measured".to_owned(),
            Some(theirs) if medians.ours > 0.0 => {
                format!("{} (×{})", figure(theirs), figure(theirs / medians.ours))
            }
            Some(theirs) => figure(theirs),
        };
        table.row([
            name.to_owned(),
            beside_ours(medians.peer),
            beside_ours(medians.peer_without_histograms),
            figure(medians.ours),
            figure(medians.ours_with_commands),
            figure(medians.error),
        ]);
    }

    println!("\n{} nodes, one pass; factor to this exporter in brackets", size.nodes);
    table.print();
}

/// Prints the comparison with the targets; with `UPDATE=1` also updates the documentation.
pub(crate) fn report(sizes: &[SizeResults], hang: &HangResults) {
    targets_table(sizes, hang).print();
    if updates() {
        publish("peer", &summary_table(sizes).markdown());
    }
}

/// One figure of each program, as the median of its rounds.
#[derive(Default)]
struct Medians {
    ours: f64,
    ours_with_commands: f64,
    peer: Option<f64>,
    peer_without_histograms: Option<f64>,
    /// The figure without any exporter, which should be 0.
    error: f64,
}

impl Medians {
    fn of(size: &SizeResults, value: Figure) -> Self {
        let mut medians = Self::default();
        for (program, rounds) in &size.programs {
            let median = median(rounds, value);
            match program {
                MeasuredProgram::Nothing => medians.error = median,
                MeasuredProgram::ThisExporter => medians.ours = median,
                MeasuredProgram::WithCommandMetrics => medians.ours_with_commands = median,
                MeasuredProgram::Peer(_) => medians.peer = Some(median),
                MeasuredProgram::PeerWithoutHistograms(_) => medians.peer_without_histograms = Some(median),
            }
        }
        medians
    }
}

fn summary_table(sizes: &[SizeResults]) -> Table {
    let mut table = Table::new(["nodes", "program", "CPU, ms", "peak RSS, MB", "in commands, ms", "series"]);
    for size in sizes {
        for (program, rounds) in size.programs.iter().rev() {
            if matches!(program, MeasuredProgram::Nothing) {
                continue;
            }

            let cell = |value: Figure| figure(median(rounds, value));
            table.row([
                size.nodes.to_string(),
                program.name().to_owned(),
                cell(|pass| pass.cpu_ms),
                cell(|pass| pass.peak_mb),
                cell(|pass| pass.in_commands_ms),
                cell(|pass| pass.series),
            ]);
        }
    }
    table
}

fn targets_table(sizes: &[SizeResults], hang: &HangResults) -> Table {
    let mut table = Table::new(["target", "limit", "measured"]);
    for size in sizes {
        add_targets_of_size(&mut table, size);
    }

    let times = |took: ResponseTimes| {
        format!("{} ms, {} ms, {} ms", figure(took.p50), figure(took.p99), figure(took.max))
    };
    let what = format!("6 nodes, {} scrapes: p50, p99, longest", hang.scrapes);
    table.row([what.clone(), "p50 ≤ 0.3 ms".to_owned(), times(hang.healthy)]);
    table.row([format!("{what}, while two nodes hang"), "p99 ≤ 10 ms".to_owned(), times(hang.hanging)]);
    table
}

/// Adds the costs of this exporter as fractions of those of redis_exporter.
fn add_targets_of_size(table: &mut Table, size: &SizeResults) {
    let nodes = size.nodes;
    let mut add_row = |what: &str, limit: &str, ours: f64, theirs: Option<f64>| {
        if let Some(theirs) = theirs {
            table.row([
                format!("{nodes} nodes: {what}"),
                limit.to_owned(),
                format!("1/{:.1}", theirs / ours),
            ]);
        }
    };

    let cpu = Medians::of(size, |pass| pass.cpu_ms);
    let cpu_limit = if nodes == 30 { "≤ 1/30" } else { "" };
    add_row(
        "CPU against redis_exporter without histograms",
        cpu_limit,
        cpu.ours,
        cpu.peer_without_histograms,
    );

    let memory = Medians::of(size, |pass| pass.burst_peak_mb);
    let memory_limit = match nodes {
        6 => "≤ 1/3",
        100 => "≤ 1/10",
        _ => "",
    };
    add_row("peak RSS", memory_limit, memory.ours, memory.peer);

    let in_commands = Medians::of(size, |pass| pass.in_commands_ms);
    add_row("time of a server in commands", "≤ 1/3", in_commands.ours, in_commands.peer);
}

fn median(rounds: &[PassCost], value: Figure) -> f64 {
    let mut values = Vec::from_iter(rounds.iter().map(value));
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
