//! Removes the lookups of tools that copy keys, such as `repair save` and `repair restore`, from the requests.
//!
//! `DUMP` and `RESTORE` never count as requests. But such a tool also sends lookups such as `PTTL` and `EXISTS`, which applications use,
//! too. So one call of each lookup is subtracted for each copied key, and the remaining calls count as requests.
//! In the same way, `MEMORY USAGE` shows the calls of `SCAN` and `PEXPIRETIME` with which any exporter has sampled keys.

use super::calls::Calls;
use super::reading::Growth;
use rce_cluster::model::key_sample::MAX_SCANS;

/// The commands that copy a key, each with the lookups that a tool sends for that key.
const LOOKUPS: [(&str, &[&str]); 2] = [("dump", &["scan", "pttl", "pexpiretime"]), ("restore", &["exists"])];

/// About the fewest keys that a sample with all its calls of `SCAN` measures. The smaller samples of large clusters need fewer calls.
const MEASURED_KEYS_PER_SAMPLE: f64 = 300.0;

/// The samples of keys that exporters have taken on a node within some time.
pub(crate) struct Samples {
    number: f64,
    measured_keys: f64,
    lists_slots: bool,
}

impl Samples {
    /// `count_calls` adds up the calls of the commands with these names.
    pub(crate) fn count(count_calls: impl Fn(&[&str]) -> f64) -> Self {
        // Redis 6.2 has one line for all subcommands.
        let measured_keys = count_calls(&["memory|usage", "memory"]);
        Self {
            number: (measured_keys / MEASURED_KEYS_PER_SAMPLE).ceil(),
            measured_keys,
            lists_slots: count_calls(&["cluster|getkeysinslot"]) > 0.0,
        }
    }

    /// The most calls of a command that the samples can explain.
    pub(crate) fn count_most_calls(&self, name: &str) -> f64 {
        match name {
            "scan" if !self.lists_slots => self.measured_keys.min(self.number * MAX_SCANS as f64),
            "pexpiretime" => self.measured_keys,
            _ => 0.0,
        }
    }
}

/// Counts the copies of keys that the server has refused or redirected.
pub(super) fn count_rejected_copies(growth: &Growth<'_>) -> f64 {
    let commands = growth.commands.iter().flatten();
    let copies = commands.filter(|calls| LOOKUPS.iter().any(|(copy, _)| *copy == &**calls.name));
    copies.map(|calls| calls.rejected).sum()
}

/// Removes the calls with which tools find the keys that they copy or measure.
pub(super) fn remove_lookups_of_tools(commands: &mut [Calls<'_>]) {
    for (copy, lookups) in LOOKUPS {
        remove_calls(commands, lookups, count_calls(commands, &[copy]));
    }

    let samples = Samples::count(|names| count_calls(commands, names));
    for name in ["scan", "pexpiretime"] {
        remove_calls(commands, &[name], samples.count_most_calls(name));
    }

    // A user without the permission has one such call rejected in a sample.
    for calls in commands.iter_mut().filter(|calls| &**calls.name == "pexpiretime") {
        calls.rejected -= calls.rejected.min(samples.number);
    }
}

fn count_calls(commands: &[Calls<'_>], names: &[&str]) -> f64 {
    commands.iter().filter(|calls| names.contains(&&**calls.name)).map(|calls| calls.executed).sum()
}

/// Removes up to `most` successful calls of each of the named commands.
fn remove_calls(commands: &mut [Calls<'_>], names: &[&str], most: f64) {
    if most <= 0.0 {
        return;
    }

    for calls in commands.iter_mut().filter(|calls| names.contains(&&**calls.name)) {
        calls.executed -= most.min(calls.executed - calls.failed).max(0.0);
    }
}
