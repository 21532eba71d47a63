//! Selects the steps of `node_stalled` for a stall. Other checks share them.

use crate::checks::framework::setting_change::with_expiry_roles;
use crate::checks::prelude::*;
use rce_cluster::model::event_log::stall::{CLIENT_PAUSE, Stall, StallCause};

/// Gives a finding the situation for the cause of a stall of this node.
pub(in crate::checks) fn with_steps_for_stall(mut finding: Finding, node: &Member, stall: &Stall) -> Finding {
    let situation = match &stall.cause {
        _ if stall.lacked_cpu => "work_lacked_cpu",
        StallCause::Command(name) if **name == *CLIENT_PAUSE => "clients_were_paused",
        StallCause::Command(_) => "command_blocked",
        StallCause::Fork => "fork_blocked",
        StallCause::Expiry => "expiry_blocked",
        StallCause::Eviction => "eviction_blocked",
        StallCause::Disk => "disk_is_slow",
        StallCause::FullSync => "full_sync_blocked",
        StallCause::Unknown => "host_blocked",
    };

    finding.lacks_cause = stall.cause == StallCause::Unknown;
    let ran_command = matches!(stall.cause, StallCause::Command(_));
    with_expiry_roles(finding, node)
        .with_nodes("BLOCKED", ran_command.then_some(node))
        .in_situation(situation)
}
