//! Names what keeps the main thread of a node busy. The situations are those of the runbook of `node_saturated`.

use super::hot_slot_share::{ONE_SLOT, SMALL_SLOT, describe_hot_slot, find_hottest_slot};
use crate::checks::framework::setting_change::with_expiry_roles;
use crate::checks::prelude::*;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::formats::{
    capitalize, format_byte_rate, format_percent, format_rate, format_short_time,
};
use rce_trackers::load::{Activity, CommandTime, NodeLoad, TimeUse, waits_by_design};

/// Factor by which the rate or the duration of a command's calls must have grown to count as the cause of load.
const GROWTH: f64 = 2.0;
/// Duration in seconds from which a call of a command counts as slow, even if it was no faster before.
const SLOW_CALL: f64 = 0.002;
/// Seconds from which a call counts as long. A long call can be the cause of load even if the thread waits during it.
const LONG_CALL: f64 = 0.01;

/// Share of its busy time that the main thread must spend on a processor. Below it, the cause of the load is waiting, such as for a
/// disk.
const MIN_CPU: f64 = 0.5;

/// Replaces [`MIN_CPU`] if the calls of the most expensive command take `LONG_CALL` or longer.
const MIN_CPU_OF_LONG_CALLS: f64 = 0.25;
/// Busy share from which a primary has no room for the slots of another.
const NO_ROOM: f64 = 0.7;
/// Average bytes per command, sent or received, above which the load is blamed on large values and not on the number of requests.
const LARGE_BYTES: f64 = 16_000.0;

pub(in crate::checks) struct LoadCause {
    /// A part of a sentence: `GET takes 60 % of its time (950/s, before 20/s)`.
    pub(in crate::checks) text: String,
    pub(in crate::checks) situation: &'static str,
    pub(in crate::checks) activity: Activity,
}

impl LoadCause {
    pub(super) fn to_sentence(&self) -> String {
        format!("{}.", capitalize(&self.text))
    }

    pub(super) fn is_known(&self) -> bool {
        self.situation != situation::CAUSE_IS_UNKNOWN
    }
}

pub(in crate::checks) fn find_load<'a>(context: &Context<'a>, node: Node<'_>) -> Option<&'a NodeLoad> {
    context.history.loads.get(node.index)
}

/// The busy shares of the other nodes with the same role. Primaries without slots are left out.
pub(in crate::checks) fn list_busy_peers(context: &Context<'_>, node: Node<'_>) -> Vec<f64> {
    let is_peer = |other: &Node<'_>| {
        if node.member.is_primary() { other.member.owns_slots() } else { !other.member.is_primary() }
    };
    let peers = context.replying_nodes().filter(|other| other.index != node.index && is_peer(other));
    peers.filter_map(|other| Some(find_load(context, other)?.busy?.share)).collect()
}

/// What takes most of the time of a node; `None` if it does not report its commands.
pub(in crate::checks) fn find_load_cause(context: &Context<'_>, node: Node<'_>) -> Option<LoadCause> {
    let load = find_load(context, node)?;
    let time = load.time_use.as_deref()?;
    let usual = load.usual_time_use.as_deref();

    let command = time.commands.first();
    let activity = find_main_activity(time, usual);
    let share = format_percent(time.share_of(activity).min(1.0));
    let rate = |get: fn(&TimeUse) -> f64| compare_rates(get(time), usual.map(get), format_rate);

    let (text, situation) = match (activity, command) {
        (Activity::Commands, Some(command)) => describe_command(context, node, command, time, usual),
        (Activity::Commands | Activity::Network, _) => describe_traffic(context, node, time, usual),
        (Activity::Expiry, _) => {
            let rate = rate(|it| it.traffic.expired_keys);
            (format!("removing expired keys takes {share} of its time ({rate})"), "keys_expire")
        }
        (Activity::Eviction, _) => {
            let rate = rate(|it| it.traffic.evicted_keys);
            (format!("evicting keys takes about {share} of its time ({rate})"), "keys_are_evicted")
        }
        (Activity::Fork, _) => (format!("forks for snapshots take {share} of its time"), "forks_are_slow"),
        (Activity::Defragmentation, _) => {
            (format!("active defragmentation takes about {share} of its time"), "memory_is_defragmented")
        }
        (Activity::Connections, _) => {
            let rate = rate(|it| it.traffic.connections);
            (format!("new connections take about {share} of its time ({rate})"), "connection_storm")
        }
        (Activity::Waiting, _) => (describe_waiting(time), "thread_waits"),
    };
    Some(LoadCause { text, situation, activity })
}

/// Adds what the steps against load need: the roles for expiring keys, and the hot slot if one slot takes most of the node's time.
pub(in crate::checks) fn with_roles_for_load(
    context: &Context<'_>,
    finding: Finding,
    node: Node<'_>,
) -> Finding {
    let time = find_load(context, node).and_then(|load| load.time_use.as_deref());
    let slot =
        time.and_then(|time| find_hottest_slot(context, node, time)).filter(|(_, share)| *share >= ONE_SLOT);
    with_expiry_roles(finding, node.member)
        .with_nodes("HOT", slot.map(|_| node.member))
        .with_words("BUSIEST", Vec::from_iter(slot.map(|(slot, _)| slot.to_string())))
}

fn describe_command(
    context: &Context<'_>,
    node: Node<'_>,
    command: &CommandTime,
    time: &TimeUse,
    usual: Option<&TimeUse>,
) -> (String, &'static str) {
    let share = format_percent(command.share.min(1.0));
    let calls_before = usual.and_then(|usual| usual.count_calls(&command.name));
    let call_before =
        usual.and_then(|usual| usual.find_command(&command.name)).map(CommandTime::seconds_per_call);
    let is_slower = has_slower_calls(command, calls_before, call_before);

    let mut figures = compare_rates(command.calls_per_second, calls_before, format_rate);
    if is_slower {
        let each = compare_rates(command.seconds_per_call(), call_before, format_short_time);
        figures = format!("each call {each}; {figures}");
    }

    let name = format_command(&command.name);
    let inner = describe_inner_command(command, time).unwrap_or_default();
    let slot = describe_hot_slot(context, node, time).unwrap_or_default();
    let situation = if is_slower { "calls_are_slow" } else { find_situation_of_calls(context, node, time) };
    (format!("{name} takes {share} of its time ({figures}){inner}{slot}"), situation)
}

/// Returns the cause and the situation of a node that spends its time on reading requests and writing replies.
fn describe_traffic(
    context: &Context<'_>,
    node: Node<'_>,
    time: &TimeUse,
    usual: Option<&TimeUse>,
) -> (String, &'static str) {
    let traffic = time.traffic;
    let slot = describe_hot_slot(context, node, time).unwrap_or_default();
    if traffic.bytes_sent.max(traffic.bytes_received) > LARGE_BYTES * traffic.commands.max(1.0) {
        return (describe_large_values(time, usual) + &slot, "values_are_large");
    }

    // Far more socket writes than reads point to Pub/Sub, because a published message is written once for each subscriber.
    let fans_out = traffic.writes > GROWTH * traffic.reads.max(1.0);
    let publish = if fans_out { time.commands.iter().find(|it| it.name.ends_with("publish")) } else { None };
    let most_called = time.commands.iter().max_by(|a, b| a.calls_per_second.total_cmp(&b.calls_per_second));
    let Some(command) = publish.or(most_called) else {
        let calls = compare_rates(traffic.commands, usual.map(|it| it.traffic.commands), format_rate);
        return (format!("no command explains it ({calls} in all)"), situation::CAUSE_IS_UNKNOWN);
    };

    let before = usual.and_then(|usual| usual.count_calls(&command.name));
    let calls = compare_rates(command.calls_per_second, before, format_rate);
    let work =
        if publish.is_some() { "sending messages to subscribers" } else { "reading and answering requests" };
    let name = format_command(&command.name);
    let text = format!("{work} takes most of its time, mainly for {name} ({calls}){slot}");
    (text, find_situation_of_calls(context, node, time))
}

/// Describes the direction in which a node transfers more bytes, and the command that probably causes them.
fn describe_large_values(time: &TimeUse, usual: Option<&TimeUse>) -> String {
    let bytes = |get: fn(&TimeUse) -> f64| compare_rates(get(time), usual.map(get), format_byte_rate);
    let transfer = if time.traffic.bytes_sent >= time.traffic.bytes_received {
        format!("it sends large replies ({})", bytes(|it| it.traffic.bytes_sent))
    } else {
        format!("it receives large values ({})", bytes(|it| it.traffic.bytes_received))
    };

    match time.commands.first() {
        Some(command) => format!("{transfer}, probably with {}", format_command(&command.name)),
        None => transfer,
    }
}

/// Chooses the situation, and so the steps, for a node that gets too many calls: a busy replica, one hot shard, many busy slots, or a
/// cluster that is too small.
fn find_situation_of_calls(context: &Context<'_>, node: Node<'_>, time: &TimeUse) -> &'static str {
    if !node.member.is_primary() {
        return "replica_is_busy";
    }

    let hottest_share = find_hottest_slot(context, node, time).map(|(_, share)| share);
    if hottest_share.is_some_and(|share| share >= ONE_SLOT) {
        return "shard_is_hot";
    }

    let peers = list_busy_peers(context, node);
    let busy_peers = peers.iter().filter(|share| **share >= NO_ROOM).count();
    if 2 * busy_peers >= peers.len() {
        return "cluster_is_too_small";
    }

    let measured_slots = context.history.hot_slots.get(&node.snapshot.target).map_or(0, Vec::len);
    if measured_slots > 2 && hottest_share.is_some_and(|share| share < SMALL_SLOT) {
        return "many_slots_are_busy";
    }
    "shard_is_hot"
}

/// Finds the activity that best explains the load of a thread. The growth of an activity weighs four times as much as its share. A
/// thread that gets little CPU time counts as waiting.
fn find_main_activity(time: &TimeUse, usual: Option<&TimeUse>) -> Activity {
    let command = time.commands.first();
    let long = command.filter(|it| it.seconds_per_call() >= LONG_CALL);
    let min_cpu = match long {
        Some(command) if waits_by_design(&command.name) => 0.0,
        Some(_) => MIN_CPU_OF_LONG_CALLS,
        None => MIN_CPU,
    };
    // Waiting is tested first, because a thread that is often without a processor makes its commands look slow, too.
    if time.busy.cpu.is_some_and(|cpu| cpu < time.total() * min_cpu) {
        return Activity::Waiting;
    }

    let weigh = |activity: &Activity| {
        let growth = time.share_of(*activity) - usual.map_or(0.0, |usual| usual.share_of(*activity));
        // Network time and waiting count half, because they grow with every other activity and so are the less likely cause.
        let weight = if matches!(activity, Activity::Network | Activity::Waiting) { 0.5 } else { 1.0 };
        (growth.max(0.0) + time.share_of(*activity) / 4.0) * weight
    };

    Activity::ALL
        .into_iter()
        .max_by(|one, other| weigh(one).total_cmp(&weigh(other)))
        .unwrap_or(Activity::Network)
}

/// Whether a command takes its time because each call is slow, and not because there are many.
fn has_slower_calls(command: &CommandTime, calls_before: Option<f64>, call_before: Option<f64>) -> bool {
    let Some((calls_before, call_before)) = calls_before.zip(call_before) else {
        return command.seconds_per_call() >= SLOW_CALL;
    };

    let more = command.calls_per_second / calls_before;
    let slower = command.seconds_per_call() / call_before;
    (slower >= GROWTH && slower > more) || (more < GROWTH && command.seconds_per_call() >= SLOW_CALL)
}

/// Names the command that takes most of the time of a script, if that command runs inside the script.
fn describe_inner_command(script: &CommandTime, time: &TimeUse) -> Option<String> {
    let inner = time.commands.get(1).filter(|inner| script.name.is_script() && !inner.name.is_script())?;
    let is_inside = script.share + inner.share > time.total() + inner.share / 2.0;
    (is_inside && inner.share > script.share / 2.0)
        .then(|| format!(", mostly in {}", format_command(&inner.name)))
}

/// Describes a thread that mostly waits. It can wait for a disk even without an AOF: it writes its log and `nodes.conf`, and a
/// replica stores a full sync.
fn describe_waiting(time: &TimeUse) -> String {
    let cpu = format_percent(time.busy.cpu.unwrap_or(0.0));
    let long = time
        .commands
        .first()
        .filter(|it| it.seconds_per_call() >= LONG_CALL && it.share >= time.total() / 2.0);

    let during = long.map(|it| format!(", mostly during {}", format_command(&it.name))).unwrap_or_default();
    format!("its thread runs only {cpu} of the time, and waits for a disk, a processor or swap{during}")
}

/// Writes `950/s, before 20/s`. The earlier value is left out if it is about the same.
pub(in crate::checks) fn compare_rates(now: f64, before: Option<f64>, format: fn(f64) -> String) -> String {
    match before.filter(|before| (before - now).abs() > now / 4.0) {
        Some(0.0) => format!("{}, before none", format(now)),
        Some(before) => format!("{}, before {}", format(now), format(before)),
        None => format(now),
    }
}
