//! Subtracts refused PINGs from the MISCONF errors of a node. INFO commandstats counts the refused calls of each command, but not
//! by error. It is part of the reply to INFO while PINGs are refused.

use crate::checks::prelude::*;
use crate::commands::COMMANDS;
use crate::model::info::sub_value;

/// Errors that PINGs get without a password, or without the permission to send them.
const OTHER_ERRORS: [&str; 2] = ["errorstat_NOAUTH", "errorstat_NOPERM"];

/// Returns how many of the new MISCONF `errors` of a node were replies to other commands than PING.
pub(super) fn subtract_pings(context: &Context<'_>, node: Node<'_>, errors: u64) -> u64 {
    let Some(pings) = count_refused_calls(context, node, |command| command == "ping") else {
        return errors.saturating_sub(estimate_pings(context, node));
    };
    if pings <= errors {
        return errors - pings;
    }
    // Some of the PINGs got another error. Commands that monitoring tools send get these, too.
    let other_errors = OTHER_ERRORS.iter().filter_map(|kind| context.new_errors(node, kind));
    let other_errors: u64 = other_errors.map(|(count, _)| count).sum();
    let from_clients = count_refused_calls(context, node, is_from_client).unwrap_or(0);
    errors.saturating_sub(pings.saturating_sub(other_errors)).min(from_clients)
}

fn is_from_client(command: &str) -> bool {
    let name = command.split('|').next().unwrap_or_default();
    !COMMANDS.iter().any(|row| row.args[0].eq_ignore_ascii_case(name))
}

/// Counts the calls of some commands that a node has refused since the previous poll, or at all if they were not known then.
/// `None` if it does not report them.
fn count_refused_calls(context: &Context<'_>, node: Node<'_>, is_counted: fn(&str) -> bool) -> Option<u64> {
    let growth = context.previous.growth_since_reset(node.index, node.snapshot, |snapshot| {
        let info = snapshot.info.as_ref().ok()?;
        sub_value(info.text("cmdstat_ping")?, "rejected_calls")?;
        let commands = info.with_prefix("cmdstat_").filter(|(command, _)| is_counted(command));
        let counts = commands.filter_map(|(_, counts)| sub_value(counts, "rejected_calls")?.parse().ok());
        Some(counts.fold(0, u64::saturating_add))
    });
    Some(growth?.0)
}

/// Estimates the refused PINGs of a node that does not report them: as many as this exporter has sent commands, which leaves some
/// for other tools.
fn estimate_pings(context: &Context<'_>, node: Node<'_>) -> u64 {
    let mut sent = node.snapshot.executed_commands.iter();
    if !sent.any(|sent| sent.command == "ping" && sent.succeeded == Some(false)) {
        return 0;
    }
    let own = context.previous.growth_since_reset(node.index, node.snapshot, |at| Some(at.exporter_commands));
    own.map_or(1, |(commands, _)| commands.max(1))
}
