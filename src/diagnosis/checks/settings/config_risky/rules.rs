//! The rules of `config_risky`, one for each setting.

use crate::checks::framework::remembered::bytes_written;
use crate::checks::framework::setting_change::{
    SettingChange, change_on_all, lower_cache_limit, measure_shard_memory,
};
use crate::checks::memory::MAX_BOUNDED_SHARE;
use crate::checks::prelude::*;
use crate::checks::replication::{enlarge_buffers_for_sync, estimate_full_sync};
use rce_cluster::model::check_limits::risky_settings::{
    BACKLOG_SIZE, MAXMEMORY, MIN_REPLICAS, NODE_TIMEOUT, OUTPUT_BUFFER_LIMIT,
};
use rce_cluster::shard::replicas_of;

pub(super) struct Rule {
    pub(super) setting: &'static str,
    /// The recommended value.
    pub(super) set: &'static str,
    /// What the recommended value costs.
    pub(super) costs: &'static str,
    /// Returns why the value is risky on a node; `None` if it is not, or if the node has no memory for a better one.
    pub(super) find_risk: for<'a> fn(&Context<'a>, Node<'a>) -> Option<Risk<'a>>,
}

pub(super) struct Risk<'a> {
    /// Why the value is risky.
    pub(super) why: String,
    /// What to set instead. Empty unless the situation is [`BETTER_VALUES_KNOWN`].
    pub(super) changes: Vec<SettingChange<'a>>,
    pub(super) situation: &'static str,
}

impl<'a> Risk<'a> {
    fn with_changes(why: String, changes: Vec<SettingChange<'a>>) -> Self {
        Self { why, changes, situation: BETTER_VALUES_KNOWN }
    }
}

const BETTER_VALUES_KNOWN: &str = "better_values_known";
const MEMORY_LIMIT_NOT_KNOWN: &str = "memory_limit_not_known";
const NO_ROOM_FOR_A_LIMIT: &str = "no_room_for_a_limit";

pub(super) static RULES: [Rule; 5] = [
    Rule {
        setting: MAXMEMORY,
        set: "a limit that all nodes of the host can reach together, with room for forks and buffers",
        costs: "at the limit writes are refused or keys evicted, by maxmemory-policy",
        find_risk: find_maxmemory_risk,
    },
    Rule {
        setting: BACKLOG_SIZE,
        set: "twice the writes of the longest break that a link should survive without a full sync",
        costs: "that much memory on every node, which counts towards maxmemory; before Redis 7.0 the backlog is empty at first",
        find_risk: find_backlog_risk,
    },
    Rule {
        setting: OUTPUT_BUFFER_LIMIT,
        set: "for replicas: more than the backlog, and more than the writes during a full sync",
        costs: "up to that much memory per replica while it syncs",
        find_risk: find_output_buffer_risk,
    },
    Rule {
        setting: NODE_TIMEOUT,
        set: "5000 to 15000, the same on all nodes",
        costs: "longer: failovers begin later; shorter: more gossip and more failovers without need",
        find_risk: find_node_timeout_risk,
    },
    Rule {
        setting: MIN_REPLICAS,
        set: "less than the number of replicas of each primary, on all nodes, or add a replica to each primary",
        costs: "a primary that is cut off from its replicas accepts writes that a failover loses",
        find_risk: find_min_replicas_risk,
    },
];

/// Share of the host's memory in use above which a missing `maxmemory` is risky.
const RISKY_HOST_SHARE: f64 = 0.5;
/// Resident memory in bytes above which a node is risky if neither `maxmemory` nor `host_memory_bytes` is set.
const MAX_UNLIMITED_MEMORY: u64 = 1_000_000_000;
/// Values of `cluster-node-timeout` that are not risky, in milliseconds.
const SAFE_NODE_TIMEOUTS: std::ops::RangeInclusive<u64> = 2_000..=60_000;

fn find_maxmemory_risk<'a>(context: &Context<'a>, node: Node<'a>) -> Option<Risk<'a>> {
    let own_limit = node.snapshot.unsigned_setting(MAXMEMORY)?;
    let has_limit = own_limit > 0;
    let (used, total) = context.hosts().host_memory(node.member)?;
    let allowed = context.hosts().maxmemory_on_host(node.member);
    // A provider chooses the limit of its nodes, and may keep their reserve outside the memory that INFO reports.
    let is_managed = context.view.facts.is_managed();
    let usable = if is_managed { total } else { (total as f64 * MAX_BOUNDED_SHARE) as u64 };
    let is_too_high_alone = own_limit > usable && !is_managed;
    if has_limit && !is_too_high_alone && allowed.is_none_or(|allowed| allowed <= usable) {
        return None;
    }

    if is_too_high_alone || used as f64 / total.max(1) as f64 > RISKY_HOST_SHARE {
        let used = format_bytes(used);
        let total = format_bytes(total);
        let why = if has_limit {
            let limits = format_bytes(allowed.unwrap_or(own_limit));
            format!("limits of {limits} on a host of {total}, of which {used} are used")
        } else {
            format!("no limit, and the nodes of its host hold {used} of {total}")
        };
        if let Some(changes) = lower_cache_limit(context, node).filter(|changes| !changes.is_empty()) {
            return Some(Risk::with_changes(why, changes));
        }
        return Some(match find_largest_limit(context, node) {
            Some(limit) => Risk::with_changes(why, change_on_all(&[node], MAXMEMORY, limit)),
            None => Risk { why, changes: Vec::new(), situation: NO_ROOM_FOR_A_LIMIT },
        });
    }

    let own = node.unsigned("used_memory_rss")?;
    let is_unlimited = !has_limit && context.limits.host_memory_bytes.is_none() && own > MAX_UNLIMITED_MEMORY;
    if !is_unlimited {
        return None;
    }

    let own = format_bytes(own);
    let total = format_bytes(total);
    let why = format!(
        "it uses {own} and no limit is known: INFO shows the {total} of the machine, not the limit of a container"
    );
    Some(Risk { why, changes: Vec::new(), situation: MEMORY_LIMIT_NOT_KNOWN })
}

/// The largest `maxmemory` that all nodes of the shard can reach together with the other nodes of their hosts. `None` if the
/// shard would be so close to that limit that `memory_exhaustion` fires.
fn find_largest_limit(context: &Context<'_>, node: Node<'_>) -> Option<u64> {
    let (used, free) = measure_shard_memory(context, node)?;
    let limit = used.saturating_add(free);
    (used as f64 <= limit as f64 * context.limits.memory_used_ratio && free > 0).then_some(limit)
}

fn find_backlog_risk<'a>(context: &Context<'a>, node: Node<'a>) -> Option<Risk<'a>> {
    let size = node.snapshot.unsigned_setting(BACKLOG_SIZE)?;
    let written = bytes_written(context, node).filter(|written| size < *written)?;
    // A backlog that is larger than the dataset gains nothing, because a full sync would send less.
    if written > node.counted_memory()? {
        return None;
    }

    let during_sync = estimate_full_sync(context, node).map_or(0, |sync| sync.written);
    let mut changes = enlarge_buffers_for_sync(context, node.member, written, during_sync);
    if changes.is_empty() {
        changes = enlarge_buffers_for_sync(context, node.member, written, 0);
    }

    let size = format_bytes(size);
    let written = format_bytes(written);
    let seconds = context.limits.backlog_write_seconds;
    let why = format!("{size} hold less than {seconds:.0} s of writes, {written}");
    (!changes.is_empty()).then_some(Risk::with_changes(why, changes))
}

fn find_output_buffer_risk<'a>(context: &Context<'a>, node: Node<'a>) -> Option<Risk<'a>> {
    let limit = node.replica_buffer_limits()?.hard?;
    let backlog = node.snapshot.unsigned_setting(BACKLOG_SIZE).unwrap_or(0);
    let sync = estimate_full_sync(context, node).filter(|sync| backlog < sync.written);
    let needed = sync.map_or(backlog, |sync| sync.written);
    if limit >= needed {
        return None;
    }

    let what = sync.map_or("the backlog".to_owned(), |sync| {
        format!("a full sync of about {}", format_seconds(sync.seconds))
    });
    let changes = enlarge_buffers_for_sync(context, node.member, 0, sync.map_or(0, |sync| sync.written));
    let why = format!(
        "replicas are disconnected at {}, but {what} needs {}",
        format_bytes(limit),
        format_bytes(needed)
    );
    (!changes.is_empty()).then_some(Risk::with_changes(why, changes))
}

fn find_node_timeout_risk<'a>(context: &Context<'a>, node: Node<'a>) -> Option<Risk<'a>> {
    const DEFAULT: u64 = 15_000;
    let own = node.snapshot.unsigned_setting(NODE_TIMEOUT).filter(|own| !SAFE_NODE_TIMEOUTS.contains(own))?;
    let mut others = context.replying_nodes().filter_map(|node| node.snapshot.unsigned_setting(NODE_TIMEOUT));
    let safe = others.find(|timeout| SAFE_NODE_TIMEOUTS.contains(timeout)).unwrap_or(DEFAULT);
    let why = if own < *SAFE_NODE_TIMEOUTS.start() {
        format!("at {own} ms, a fork or a slow script looks like a failure")
    } else {
        format!("a failover waits for {own} ms, and a cut-off primary takes writes that will be lost")
    };
    Some(Risk::with_changes(why, change_on_all(&[node], NODE_TIMEOUT, safe)))
}

/// Finds the risk that a primary needs all of its replicas to accept writes. A replica that takes over has one replica less until the
/// old primary returns.
fn find_min_replicas_risk<'a>(context: &Context<'a>, node: Node<'a>) -> Option<Risk<'a>> {
    let wanted = node.snapshot.required_replicas()?;
    let replicas = replicas_of(context.view, node.member).count() as u64;
    if !node.member.owns_slots() || wanted < replicas {
        return None;
    }
    let nodes = context.replying_nodes().collect_vec();
    let owners = nodes.iter().filter(|node| node.member.owns_slots());
    let fewest = owners.map(|node| replicas_of(context.view, node.member).count() as u64).min().unwrap_or(0);
    let why = format!(
        "writes need {} and the primary has {replicas}, so they fail while a replica is down and after a failover",
        format_count(wanted, "replica")
    );
    Some(Risk::with_changes(why, change_on_all(&nodes, MIN_REPLICAS, fewest.saturating_sub(1))))
}
