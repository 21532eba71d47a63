//! Takes the parsed results of commands that a poll did not send from the previous snapshot of the node. Each function returns whether
//! it has taken the result. The rows of the commands name these functions in `reuse_parsed`.

use crate::model::errors::{CommandError, CommandResult, QueryError};
use crate::model::node_snapshot::NodeSnapshot;

/// Replaces the result of a command that was not sent by the previous one.
pub(crate) fn reuse_result<T: Clone>(result: &mut CommandResult<T>, previous: &CommandResult<T>) -> bool {
    let is_missing = matches!(result, Err(CommandError::NotQueried));
    if is_missing {
        result.clone_from(previous);
    }
    is_missing
}

pub(crate) fn reuse_node_table(new: &mut NodeSnapshot, previous: &NodeSnapshot) -> bool {
    let is_reused = reuse_result(&mut new.cluster_nodes, &previous.cluster_nodes);
    if is_reused {
        new.shared_pongs.clone_from(&previous.shared_pongs);
        new.doubtful_links.clone_from(&previous.doubtful_links);
    } else {
        new.shared_pongs = None;
    }
    is_reused
}

/// Reuses the result of CLUSTER LINKS, unless the server was restarted. A failure is reused only if a permission was missing, because
/// other failures concern just the previous poll.
pub(super) fn reuse_bus_links(new: &mut NodeSnapshot, previous: &NodeSnapshot) -> bool {
    if let Err(CommandError::Failed(error)) = &previous.bus_links
        && !matches!(error, QueryError::Denied(_))
    {
        return false;
    }
    if previous.run_id() != new.run_id() {
        return false;
    }

    reuse_result(&mut new.bus_links, &previous.bus_links)
}

pub(super) fn reuse_settings(new: &mut NodeSnapshot, previous: &NodeSnapshot) -> bool {
    let is_reused = reuse_result(&mut new.settings, &previous.settings);
    if is_reused {
        new.setting_index.clone_from(&previous.setting_index);
    }
    is_reused
}

pub(super) fn reuse_command_stats(new: &mut NodeSnapshot, previous: &NodeSnapshot) -> bool {
    let is_reused = reuse_result(&mut new.command_stats, &previous.command_stats);
    if is_reused {
        new.command_stats_at = previous.command_stats_at;
        new.command_counts.clone_from(&previous.command_counts);
    }
    is_reused
}
