//! A node uses more than the limit's share of the memory that it may use.
//!
//! For a primary this is its `maxmemory`, compared with the memory that it cannot free by evicting keys: all of it under
//! `noeviction`, under `volatile-*` the share of its keys without a TTL, and always the buffers of clients and other memory
//! that is no data. Once that reaches 100 %, the server refuses writes. Its used memory counts as the server counts it,
//! without replica buffers and the AOF buffer. If a `volatile-*` node refuses writes, eviction frees too little, whatever the estimate.
//!
//! All nodes of a machine share its memory: their RSS, and what their child processes copied, is compared with `host_memory_bytes` or with the memory that INFO
//! reports. Nodes with a `maxmemory` may fill the machine further than others: a cache that stays at its `maxmemory` and evicts is
//! healthy. A node above its `maxmemory` is not bounded by it: replicas ignore that limit. Nor does `maxmemory` limit the RSS.
//! While that grows, the machine must have room for the growth of the last hour again.
//!
//! In a container INFO reports the memory of the machine, so `host_memory_bytes` must be set to the limit of the pod;
//! `config_risky` reports nodes whose limit is not known.

use super::host_parts::PartKind::CopiedPages;
use super::keys_with_ttl::estimate_size_of_keys_with_ttl;
use super::large_buffers::{LARGE_SHARE, NAMED_SHARE};
use super::steps_for_full_memory::{with_steps_for_full_host, with_steps_for_full_memory};
use crate::checks::prelude::*;
use crate::checks::requests::rate_of_refusals;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::hosts::Host;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;
use rce_cluster::shard::MemoryUse;
use rce_trackers::forecasts::Resource;

pub static CHECK: Check = check! {
    code: "memory_exhaustion",
    severity: Severity::P1,
    hold: minutes(5),
    summary: "Memory almost full: a node will soon refuse writes or be killed.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    explains: &["eviction_pressure"],
    sources: &[Source::Info("used_memory"), Source::Info("total_system_memory")],
    alerting.min_clear_time: minutes(2),
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["memory_used_ratio", "host_memory_bytes"],
    metrics: &["node_memory_used_bytes", "node_memory_limit_bytes"],
};

/// Share of the machine's memory that nodes may use if their `maxmemory` stops them there. The rest is for the system and for
/// the pages that a fork copies.
pub(in crate::checks) const MAX_BOUNDED_SHARE: f64 = 0.95;

fn evaluate(context: &Context<'_>) -> CheckState {
    let primaries = context.replying_nodes().filter(has_limit).map(|node| evaluate_node(context, node));
    let hosts = context.hosts().all.iter().flat_map(|host| {
        // If all nodes of a host have a `maxmemory`, only findings about the host count. Free memory there does not make them clear.
        let have_limits = host.nodes.iter().all(has_limit);
        let results = evaluate_host(context, host).into_iter();
        results.filter(move |result| !have_limits || is_firing(result))
    });
    CheckState::combine(primaries.chain(hosts))
}

fn has_limit(node: &Node<'_>) -> bool {
    node.member.is_primary() && node.maxmemory().is_some()
}

fn is_firing(state: &CheckState) -> bool {
    !state.findings().is_empty()
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let (Some(limit), Some(used), Some(policy)) =
        (node.maxmemory(), node.counted_memory(), node.text("maxmemory_policy"))
    else {
        return Unknown(format!("{node} does not report its memory"));
    };

    let share = used as f64 / limit as f64;
    let allowed = context.choose_limit(Level::Steady, context.limits.memory_used_ratio);
    if share <= allowed {
        return Clear;
    }

    let needs_ttl = Eviction::parse(policy) == Eviction::KeysWithTtl;
    let by_number = node.evictable_share(policy);
    let (buffers, keys_to_keep) = node.measure_kept_memory(used, by_number);
    let is_too_much = |kept: f64| kept / limit as f64 > allowed;
    let is_full_by_number = is_too_much(buffers as f64 + keys_to_keep);
    if !is_full_by_number && !needs_ttl {
        return Clear;
    }
    if needs_ttl && node.member.keys().is_none() {
        return Unknown(format!("{node} does not report how many of its keys can be evicted"));
    }

    let refusals = rate_of_refusals(context, node, "OOM").filter(|rate| *rate > 0.0);
    let estimate = if is_full_by_number { None } else { estimate_size_of_keys_with_ttl(context, node) };
    let small_keys = estimate.filter(|bytes| is_too_much(used.saturating_sub(*bytes) as f64));
    let is_only_refusing = !is_full_by_number && small_keys.is_none();
    if is_only_refusing && refusals.is_none() {
        return Clear;
    }

    let evictable = small_keys.map_or(by_number, |bytes| bytes as f64 / used as f64);
    let eviction = if is_only_refusing {
        format!("Its keys with a TTL do not free enough memory ({policy})")
    } else if small_keys.is_some() {
        format!(
            "Its keys with a TTL take an estimated {:.0} % of its memory. It can evict only these keys ({policy}) and refuses \
             writes when full",
            evictable * 100.0
        )
    } else {
        describe_eviction(node, policy, evictable, buffers as f64 > keys_to_keep)
    };

    let client_buffers = node.measure_buffer(BufferKind::Clients);
    let has_large_buffers = client_buffers as f64 > limit as f64 * LARGE_SHARE;
    let headline = match refusals {
        Some(rate) => format!("{node} is out of memory and refuses {rate:.1} writes/s."),
        None => {
            format!("Memory of {node} is {:.0} % full, more than {:.0} %.", share * 100.0, allowed * 100.0)
        }
    };
    let details =
        format!("It uses {} of its maxmemory of {}. {eviction}.", format_bytes(used), format_bytes(limit));

    let finding = Finding {
        title: refusals.map(|_| "Full memory"),
        ..Finding::new(Subject::node(node.member), headline)
    }
    .with_details(details)
    .with_magnitude(share - allowed + refusals.unwrap_or(0.0))
    .with_seconds_to_limit(context.history.forecasts.project_recent_growth(node.member.id, Resource::Memory))
    .with_fluctuation(Gauge)
    .with_evidence("used", Bytes(used))
    .with_evidence("maxmemory", Bytes(limit))
    .with_evidence("share", Ratio(share))
    .with_evidence("limit", Ratio(allowed))
    .with_evidence("policy", policy)
    .with_evidence("evictable", Ratio(evictable))
    .with_optional_evidence("size_of_keys_with_ttl", small_keys.map(Bytes))
    .with_optional_evidence("refused_writes", if is_only_refusing { refusals.map(PerSecond) } else { None })
    .with_optional_evidence("client_buffers", has_large_buffers.then_some(Bytes(client_buffers)));
    with_steps_for_full_memory(context, finding, node).into()
}

/// What a node does at its limit if it can evict this share of its keys, as a sentence without its full stop.
fn describe_eviction(node: Node<'_>, policy: &str, evictable: f64, has_mostly_buffers: bool) -> String {
    let eviction = Eviction::parse(policy);
    let keys = node.stored_keys();

    if eviction.is_limited_by_bless(keys) && !has_mostly_buffers {
        let share = keys.blessed_share() * 100.0;
        format!(
            "BLESS protects {share:.0} % of its keys from eviction ({policy}), so it can run out of memory"
        )
    } else if evictable <= 0.0 && eviction == Eviction::KeysWithTtl {
        match node.amount("evicted_keys") {
            0 => format!(
                "None of its keys has a TTL, so it evicts nothing ({policy}) and refuses writes when full"
            ),
            evicted => format!(
                "It has evicted {} so far. No key with a TTL is left ({policy}), so it refuses writes when full",
                format_count(evicted, "key")
            ),
        }
    } else if evictable <= 0.0 {
        format!("It evicts nothing ({policy}) and refuses writes when full")
    } else if has_mostly_buffers {
        "It evicts keys to make room, and refuses writes when none is left".to_owned()
    } else {
        let share = evictable * 100.0;
        format!(
            "It can evict only the {share:.2} % of its keys that have a TTL ({policy}) and refuses writes when full"
        )
    }
}

/// Evaluates the nodes that announce one address: together, or one by one if they may run on different machines.
fn evaluate_host(context: &Context<'_>, host: &Host<'_>) -> Vec<CheckState> {
    let together = evaluate_machine(context, host, &host.nodes);
    if host.is_machine || host.nodes.len() == 1 {
        return vec![together];
    }

    let each = host.nodes.iter().map(|node| evaluate_machine(context, host, &[*node])).collect_vec();
    let sizes = host.nodes.iter().filter_map(|node| node.unsigned("total_system_memory"));
    let are_different_machines = sizes.collect::<BTreeSet<_>>().len() > 1;
    let has_size_for_each = are_different_machines || context.limits.host_memory_bytes.is_some();
    if has_size_for_each || each.iter().any(is_firing) || !is_firing(&together) {
        return each;
    }

    vec![Unknown(format!(
        "the nodes at {} would fill one machine, and may run on several: cluster-announce-ip is set, or not readable. If each has its own \
         machine or container, set limits.host_memory_bytes to its size",
        host.name
    ))]
}

fn evaluate_machine(context: &Context<'_>, host: &Host<'_>, nodes: &[Node<'_>]) -> CheckState {
    let resident = nodes.iter().filter_map(|node| Some((*node, node.unsigned("used_memory_rss")?)));
    let used = resident
        .map(|(node, rss)| (node, rss.saturating_add(CopiedPages.measure(context, node))))
        .collect_vec();
    let memory = if used.is_empty() { None } else { context.hosts().memory_size(nodes) };
    let Some(memory) = memory else {
        return Unknown(format!("the memory size of {} is not known", host.name));
    };

    let total = used.iter().map(|(_, rss)| *rss).fold(0, u64::saturating_add);
    let share = total as f64 / memory as f64;
    let allowed = context.choose_limit(Level::Steady, context.limits.memory_used_ratio);
    if share <= allowed {
        return Clear;
    }

    let room = nodes.iter().try_fold(0u64, |sum, node| Some(sum.saturating_add(possible_growth(*node)?)));
    let growing =
        nodes.iter().filter_map(|node| context.history.node_results.resident_growth.get(&node.member.id));
    let grown = growing.clone().map(|growth| growth.bytes).fold(0, u64::saturating_add);
    let is_bounded = |further: u64| {
        room.is_some_and(|room| {
            total as f64 + room as f64 + further as f64 <= memory as f64 * MAX_BOUNDED_SHARE
        })
    };
    if is_bounded(grown) {
        return Clear;
    }

    let verb = choose_form(used.len(), "uses", "use");
    let victim = choose_form(used.len(), "this node", "one of them");
    let headline = format!(
        "Memory of host {} is {:.0} % full, more than {:.0} %.",
        host.name,
        share * 100.0,
        allowed * 100.0
    );
    let mut details = format!(
        "{} {verb} {} of its {}. The kernel may kill {victim}.",
        format_count(used.len(), "node"),
        format_bytes(total),
        format_bytes(memory)
    );

    // Small growth is not named as a cause if the host would be too full without it, too.
    let is_growing = grown as f64 > memory as f64 * NAMED_SHARE || is_bounded(0);
    if is_growing && let Some(since) = growing.map(|growth| growth.since).min() {
        details += &format!(
            " The resident memory has grown by {} in {}, without more used memory.",
            format_bytes(grown),
            format_seconds(context.view.polled_at.seconds_since(since))
        );
    }

    let nodes = used.iter().map(|(node, _)| *node).collect_vec();
    let copied = nodes.iter().map(|node| CopiedPages.measure(context, *node)).fold(0, u64::saturating_add);
    let each = used.iter().map(|(node, rss)| (node, Bytes(*rss)));
    let forecasts = &context.history.forecasts;
    let seconds_to_limit =
        nodes.iter().find_map(|node| forecasts.project_recent_growth(node.member.id, Resource::HostMemory));
    let finding = Finding::new(Subject::nodes(&nodes), headline)
        .with_details(details)
        .with_magnitude(share - allowed)
        .with_seconds_to_limit(seconds_to_limit)
        .with_fluctuation(Gauge)
        .with_evidence("host", host.name)
        .with_evidence("rss", Bytes(total.saturating_sub(copied)))
        .with_optional_evidence("copied_pages", (copied > 0).then_some(Bytes(copied)))
        .with_optional_evidence("rss_growth", is_growing.then_some(Bytes(grown)))
        .with_evidence("host_memory", Bytes(memory))
        .with_evidence("share", Ratio(share))
        .with_evidence("limit", Ratio(allowed))
        .with_map("nodes", each);

    let excess = total.saturating_sub((memory as f64 * allowed) as u64);
    with_steps_for_full_host(context, finding, &nodes, memory, excess, is_growing).into()
}

/// Bytes that a node can still use before its `maxmemory` stops it; `None` if it has no limit, or is above it.
fn possible_growth(node: Node<'_>) -> Option<u64> {
    let memory = MemoryUse::from_info(node.member.info()?)?;
    if memory.is_far_above_limit() {
        return None;
    }
    memory.measure_room()
}
