//! What the page and the JSON API show of the load of one shard.

use super::shards::Shard;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_trackers::load::{CommandTime, Point};

/// How many of a shard's most expensive commands its row shows.
const MAX_COMMANDS: usize = 3;

/// The load of a shard that has slots.
pub(in crate::status) struct ShardRow<'a> {
    pub(in crate::status) shard: &'a Shard,
    /// The owner of the shard's slots.
    pub(in crate::status) primary: &'a Member,
    /// The name of the primary's pod or host.
    pub(in crate::status) host_name: Option<&'a str>,
    /// The figures of the last poll.
    pub(in crate::status) latest: Point,
    /// The figures over time, one point for each step of 15 seconds, oldest first.
    pub(in crate::status) points: Vec<Point>,
    /// The commands that take most of the time of the primary, most first.
    pub(in crate::status) commands: &'a [CommandTime],
}

/// The rows of the shards that have slots, with the points of the last `steps` steps.
pub(in crate::status) fn list_rows<'a>(
    result: &'a PollResult,
    shards: &'a [Shard],
    steps: usize,
) -> Vec<ShardRow<'a>> {
    let series = &result.history.shard_series;
    let members = &result.view.members;

    let mut rows = Vec::new();
    for shard in shards {
        let owners = shard.members.iter().filter(|index| members[**index].owns_slots());
        let Some(index) = owners.max_by_key(|index| members[**index].config_epoch) else { continue };
        let load = if members[*index].is_up() { result.history.loads.get(*index) } else { None };
        let commands = load.and_then(|load| load.time_use.as_ref()).map_or(&[][..], |time| &time.commands);

        rows.push(ShardRow {
            shard,
            primary: &members[*index],
            host_name: result.view.host_name(&members[*index]),
            latest: series.find_latest(&shard.name),
            points: series.list_points(&shard.name, steps),
            commands: &commands[..commands.len().min(MAX_COMMANDS)],
        });
    }
    rows
}
