//! What the page and the JSON API show of the load of one shard.

use super::shards::Shard;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_trackers::load::{CommandTime, Point};

/// How many of a shard's most expensive commands its row shows.
const MAX_COMMANDS: usize = 3;

/// A replica is named next to the busy share if its own is higher than that of the primary by this much.
const NOTABLE_BUSY_SHARE: f64 = 0.02;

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
    /// The commands of readers that take most of the time of a replica, most first, each with that replica.
    pub(in crate::status) replica_commands: Vec<(&'a CommandTime, &'a Member)>,
    /// The replica that is far busier than the primary, if there is one.
    pub(in crate::status) busy_replica: Option<&'a Member>,
}

impl ShardRow<'_> {
    /// The most expensive commands of all nodes, each with its replica unless it runs on the primary.
    pub(in crate::status) fn list_costliest_commands(&self) -> Vec<(&CommandTime, Option<&Member>)> {
        let mut commands = Vec::from_iter(self.commands.iter().map(|command| (command, None)));
        commands.extend(self.replica_commands.iter().map(|(command, replica)| (*command, Some(*replica))));
        commands.sort_by(|(one, _), (other, _)| other.share.total_cmp(&one.share));
        commands.truncate(MAX_COMMANDS);
        commands
    }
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
        let commands = list_commands(result, *index);

        rows.push(ShardRow {
            shard,
            primary: &members[*index],
            host_name: result.view.host_name(&members[*index]),
            latest: series.find_latest(&shard.name),
            points: series.list_points(&shard.name, steps),
            commands: &commands[..commands.len().min(MAX_COMMANDS)],
            replica_commands: list_replica_commands(result, shard),
            busy_replica: find_busy_replica(result, shard, *index),
        });
    }
    rows
}

/// The commands that take most of the time of a member; none if it does not reply.
fn list_commands(result: &PollResult, index: usize) -> &[CommandTime] {
    let load = if result.view.members[index].is_up() { result.history.loads.get(index) } else { None };
    load.and_then(|load| load.time_use.as_ref()).map_or(&[], |time| &time.commands)
}

/// Lists the most expensive commands of a shard's replicas without the replicated writes, each with the replica on which it takes most time.
fn list_replica_commands<'a>(result: &'a PollResult, shard: &Shard) -> Vec<(&'a CommandTime, &'a Member)> {
    let members = &result.view.members;
    let mut all = Vec::new();
    for index in shard.members.iter().filter(|index| !members[**index].is_primary()) {
        let of_readers = list_commands(result, *index).iter().filter(|command| !command.name.is_replicated());
        all.extend(of_readers.map(|command| (command, &members[*index])));
    }
    all.sort_by(|(one, _), (other, _)| other.share.total_cmp(&one.share));

    let mut commands: Vec<(&CommandTime, &Member)> = Vec::new();
    for (command, replica) in all {
        let is_new = commands.iter().all(|(listed, _)| listed.name != command.name);
        if is_new && commands.len() < MAX_COMMANDS {
            commands.push((command, replica));
        }
    }
    commands
}

fn find_busy_replica<'a>(result: &'a PollResult, shard: &Shard, primary: usize) -> Option<&'a Member> {
    let read = |index: usize| result.history.loads.get(index)?.measure_busy_with_commands();
    let shares = shard.members.iter().filter_map(|index| Some((*index, read(*index)?)));
    let (busiest, share) = shares.max_by(|(_, one), (_, other)| one.total_cmp(other))?;
    (share > read(primary)? + NOTABLE_BUSY_SHARE).then(|| &result.view.members[busiest])
}

/// Finds the node that spends most time on a command. A replica that only repeats it does not count.
pub(super) fn find_costliest_node<'a>(result: &'a PollResult, command: &str) -> Option<&'a Member> {
    let members = result.view.members.iter().enumerate();
    let shares = members.filter_map(|(index, member)| {
        let time = list_commands(result, index).iter().find(|time| *time.name == *command)?;
        (member.is_primary() || !time.name.is_replicated()).then_some((member, time.share))
    });
    shares.max_by(|(_, one), (_, other)| one.total_cmp(other)).map(|(member, _)| member)
}
