//! Reads LATENCY HISTOGRAM right after a slow poll, on the connections of the polls. A node is asked only for the commands that
//! applications have sent to it, so most replicas get no request.

use std::time::Duration;

use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind, call};
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::parse::latency_histogram::{CommandHistogram, parse_latency_histograms};

/// The most commands in one request. Each takes a server about 15 µs.
const COMMANDS_PER_REQUEST: usize = 24;

/// The bytes of the histogram of one command.
const HISTOGRAM_BYTES: u64 = 1000;

/// The most nodes that are queried at the same time.
const NODES_AT_ONCE: usize = 32;

/// Reads the histograms of the calls that the last poll has counted, and returns within the `time_left` until the next poll.
pub(super) async fn read_durations(nodes: &Nodes, history: &mut History, time_left: Duration) {
    let Some(view) = history.last_view.clone() else { return };
    if view.skips_slow_commands || view.facts.charges_for_requests() {
        return;
    }

    let mut reads = Vec::new();
    for member in &view.members {
        let commands = history.list_unread_histograms(member.id);
        if commands.is_empty() {
            continue;
        }

        match nodes.admit(&view, member.id, ReadKind::Histograms) {
            Ok(read) => reads.push(async move { (member.id, read_histograms(read, commands).await) }),
            Err(_) => history.add_histograms(member.id, &[]),
        }
    }

    for (node, histograms) in nodes.finish_reads(reads, NODES_AT_ONCE, time_left).await {
        history.add_histograms(node, &histograms);
    }
}

/// Reads the histograms of these commands. The result lacks those from the first request on that has failed.
async fn read_histograms(mut read: AdmittedRead, commands: Vec<CommandName>) -> Vec<CommandHistogram> {
    const ID: CommandId = CommandId::LatencyHistogram;

    let mut histograms = Vec::with_capacity(commands.len());
    for part in commands.chunks(read.count_fitting(HISTOGRAM_BYTES, COMMANDS_PER_REQUEST)) {
        let names = Vec::from_iter(part.iter().map(|name| &**name));
        let reply_bytes = part.len() as u64 * HISTOGRAM_BYTES;
        let Ok(replies) = read.send(ID, &[call(ID, names)], reply_bytes).await else { break };
        let Some(reply) = replies.first().filter(|reply| reply.array().is_some()) else { break };
        histograms.extend(parse_latency_histograms(reply));
    }
    histograms
}
