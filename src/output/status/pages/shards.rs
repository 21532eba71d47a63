//! Section "Shards" of a cluster's page: a table of all nodes, grouped by shard. Shards with a problem come first. In a large cluster,
//! only these and those that stand out are unfolded. During a P1, only the shards with a problem are.

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::headline::render_quantities;
use super::html::{render_name, render_short_id, render_table_head, truncate};
use super::signals::{mark_finding, render_value};
use crate::status::facts::cluster_facts::{ClusterFacts, ShardFacts};
use crate::status::facts::node_facts::{NOT_QUERIED, NodeFacts, format_quantile};
use crate::status::facts::signal_words::{format_key_count, format_memory};
use crate::status::facts::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::Signal;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_bytes, format_response_time, format_seconds, format_short_percent};
use rce_cluster::model::node_snapshot::PrimaryLink;
use rce_cluster::model::plural::format_count;

/// Maximum number of firing checks listed per node.
const MAX_CHECKS: usize = 4;

const COLUMNS: [&str; 8] =
    ["Node", "State", "Memory", "Keys", "Replication lag", "Fragmentation", "Gossip", "Wait p50, p99"];

/// Renders the section; nothing if no node is known.
pub(super) fn render_section(result: &PollResult, facts: &ClusterFacts<'_>, verdict: Verdict) -> Markup {
    if facts.shards.is_empty() {
        return html! {};
    }

    let table = NodeRows { checks: checks_by_node(result) };
    let is_urgent =
        verdict == Verdict::Firing(Severity::P1) && facts.shards.iter().any(ShardFacts::has_problem);
    let chosen = if is_urgent { facts.choose_shards_with_problems() } else { facts.choose_shards() };
    html! {
        section #shards aria-labelledby="shards-title" {
            h2 #shards-title { "Shards" }
            @if !is_urgent && !chosen.hidden.is_empty() { p.quiet { "Shown first: shards with a problem, and those that stand out." } }
            (table.render(chosen.shown))
            @if let Some(hidden) = chosen.describe_hidden() {
                // A P1 can make the other shards refuse commands, too, so they are not called free of problems.
                @let hidden = if is_urgent { format_count(chosen.hidden.len(), "more shard") } else { hidden };
                details #more-shards { summary { (hidden) } (table.render(chosen.hidden)) }
            }
        }
    }
}

struct NodeRows<'a> {
    checks: BTreeMap<&'a str, Vec<&'static str>>,
}

impl NodeRows<'_> {
    fn render(&self, shards: &[ShardFacts<'_>]) -> Markup {
        html! {
            div.scroll tabindex="0" role="group" aria-labelledby="shards-title" {
                table.nodes {
                    (render_table_head(&COLUMNS))
                    @for shard in shards {
                        tbody {
                            tr.shard { th scope="rowgroup" colspan=(COLUMNS.len()) { (render_shard_heading(shard)) } }
                            @for node in shard.nodes() {
                                (render_node(node, shard, self.checks.get(&*node.member.label)))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn render_shard_heading(shard: &ShardFacts<'_>) -> Markup {
    let primary = shard.primary.member;
    let uncovered = shard.signals.coverage.map_or(0, |it| it.slots - it.covered);

    html! {
        @if primary.owns_slots() {
            span.swatch.{ "s" (shard.colour) } {} " " (format_count(primary.slots.len(), "slot"))
            @if uncovered > 0 { ", " span.bad { (uncovered) " uncovered" } }
        } @else {
            "No slots"
        }
        " "
        span.quiet {
            @if primary.owns_slots() { (render_name(&primary.slots.to_string())) " · " }
            "shard " (render_short_id(&shard.name))
            @if let Some(share) = shard.signals.hit_rate { " · " span.quantity { "hit rate " (format_short_percent(share)) } }
        }
    }
}

/// Returns the codes of the checks with a finding about a node, by the label of the node.
fn checks_by_node(result: &PollResult) -> BTreeMap<&str, Vec<&'static str>> {
    let mut checks: BTreeMap<&str, Vec<&'static str>> = BTreeMap::new();
    for check_result in result.problems.check_results() {
        for node in check_result.state.findings().iter().flat_map(|finding| &finding.subject.nodes) {
            let codes = checks.entry(node).or_default();
            if !codes.contains(&check_result.check.code) {
                codes.push(check_result.check.code);
            }
        }
    }
    checks
}

fn render_node(facts: &NodeFacts<'_>, shard: &ShardFacts<'_>, codes: Option<&Vec<&'static str>>) -> Markup {
    let NodeFacts { member, signals, .. } = facts;
    let or_missing = |value: Option<Markup>| value.unwrap_or_else(|| render_missing(facts));
    let codes = match codes {
        Some(codes) if member.owns_label => codes.as_slice(),
        _ => &[],
    };

    html! {
        tr.no-reply[facts.error.is_some()] {
            th scope="row" {
                (render_name(&member.label))
                @if let Some(name) = facts.host_name { div { (render_name(name)) } }
                @if let Some(address) = member.find_new_address() { div { "replies at " (render_name(&address.to_string())) } }
                @if !member.owns_label { div.quiet { "id " (render_short_id(&member.id.to_string())) } }
                div.quiet {
                    (member.role.map_or("role unknown", Role::as_str))
                    @if let Some(version) = facts.version { " · " (render_name(version)) }
                    @if member.is_primary() { " · epoch " (member.config_epoch) }
                }
            }
            td {
                (render_state(facts, !codes.is_empty()))
                @for code in codes.iter().take(MAX_CHECKS) { div { a href={ "#check-" (code) } { (code) } } }
                @if codes.len() > MAX_CHECKS { div.quiet { "and " (codes.len() - MAX_CHECKS) " more" } }
            }
            td { (render_memory(facts)) }
            td { (or_missing(signals.keys.map(|keys| html! { (format_key_count(keys)) }))) }
            td { (render_replication(facts, shard)) }
            td { (or_missing(render_value(signals, Signal::Fragmentation))) }
            td { (or_missing(render_value(signals, Signal::Gossip))) }
            td { (render_wait(facts)) }
        }
    }
}

/// Renders a dash for a missing value, with the reason as tooltip.
fn render_missing(facts: &NodeFacts<'_>) -> Markup {
    let reason = match (facts.error, &facts.member.snapshot) {
        (Some(error), _) => error.to_string(),
        (None, None) => format!("not queried: {NOT_QUERIED}"),
        (None, Some(_)) => "not reported by the node, or known only after a second poll".to_owned(),
    };
    html! { span.quiet title=(truncate(&reason)) { "–" span.hidden { " " (truncate(&reason)) } } }
}

fn render_state(facts: &NodeFacts<'_>, has_findings: bool) -> Markup {
    let member = facts.member;
    let not_queried = member.snapshot.is_none();
    html! {
        @if let Some(error) = facts.error {
            div.bad { "unreachable: " (error.kind()) }
            div.quiet { bdi { (truncate(&error.to_string())) } }
        } @else if not_queried {
            div.bad { "not queried" }
            div.quiet { (NOT_QUERIED) }
        }
        @if member.is_failed {
            div.bad { "FAIL by quorum" }
        } @else if member.flagged_by > 0 {
            div.bad { "flagged PFAIL or FAIL by " (format_count(member.flagged_by, "node")) }
        }
        @if facts.cluster_state_ok == Some(false) { div.bad { "reports cluster_state:fail" } }
        @if !has_findings && facts.error.is_none() && !not_queried && !member.is_failed && member.flagged_by == 0 && facts.cluster_state_ok != Some(false) {
            "ok"
        }
    }
}

/// Renders how long a client waits. The cell of a node that replies and gets no PINGs, such as a replica without readers, is empty.
fn render_wait(facts: &NodeFacts<'_>) -> Markup {
    html! {
        @if let Some(wait) = facts.wait {
            span.quantity { (format_quantile(wait.p50, format_response_time)) "," }
            " "
            span.quantity { (format_quantile(wait.p99, format_response_time)) }
        } @else if !facts.member.is_up() {
            (render_missing(facts))
        }
    }
}

fn render_memory(facts: &NodeFacts<'_>) -> Markup {
    let Some(memory) = facts.signals.memory else { return render_missing(facts) };
    html! {
        (render_quantities(&format_memory(memory)))
        @if let Some(share) = memory.share() {
            @if !memory.has_maxmemory { " " span.quiet title="The node has no maxmemory." { "(host)" } }
            svg.bar viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true" {
                rect.full[share > 0.8] width=(format!("{:.0}", (share * 100.0).min(100.0))) height="4" {}
            }
        }
        @if let Some(seconds) = facts.signals.full_in_seconds {
            div.bad { "full" @if seconds > 0.0 { " in about " (format_seconds(seconds)) } }
        }
    }
}

/// Renders the lag and the link of a replica. The cell of a primary is empty, unless it has no replica.
fn render_replication(facts: &NodeFacts<'_>, shard: &ShardFacts<'_>) -> Markup {
    if facts.member.is_primary() {
        return html! { @if shard.replicas.is_empty() { span.quiet { "no replica" } } };
    }

    let link = facts.replication.and_then(|replication| replication.link.as_ref());
    let other_primary = facts.primary.filter(|primary| primary.id != shard.primary.member.id);
    html! {
        @match facts.signals.lag {
            Some(it) if it.lag.bytes > 0 => (mark_finding(&facts.signals, Signal::Lag, &format!("{} behind", it.lag))),
            _ => (render_value(&facts.signals, Signal::Lag).unwrap_or_else(|| render_missing(facts))),
        }
        @if let Some(link) = link.filter(|link| !link.up) { div.bad { (describe_broken_link(link)) } }
        @if let Some(primary) = other_primary { div.quiet { "primary " (render_name(&primary.label)) } }
    }
}

fn describe_broken_link(link: &PrimaryLink) -> String {
    if link.sync_in_progress {
        return format!("full sync, {} read", format_bytes(link.sync_read_bytes));
    }
    link.down_seconds
        .map_or("link down".to_owned(), |down| format!("link down for {}", format_seconds(down as f64)))
}
