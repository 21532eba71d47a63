//! Section "Shards and nodes" of a cluster's page: a table of all nodes, grouped by shard. Broken shards come first; in a large
//! cluster the others are folded to one line each.

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::html::{render_badge, render_name, render_table_head, truncate};
use crate::status::facts::node_facts::{NOT_QUERIED, NodeFacts, format_bus_rate};
use crate::status::facts::shards::{Shard, find_severities};
use crate::status::facts::verdict::Verdict;
use rce_analysis::maintenance::ok_to_stop::{Answer, StopAnswer, StopSimulation};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_bytes, format_response_time, format_seconds};
use rce_cluster::model::node_snapshot::PrimaryLink;
use rce_cluster::model::plural::format_count;

/// Up to this number of nodes no shard is folded.
const MAX_UNFOLDED_NODES: usize = 9;

/// Maximum number of broken shards that are not folded.
const MAX_UNFOLDED_SHARDS: usize = 6;

/// Maximum number of firing checks listed per node.
const MAX_CHECKS: usize = 4;

const COLUMNS: [&str; 8] =
    ["Node", "Role", "State", "Config epoch", "Memory", "Response time", "Replication", "Bus messages"];

pub(super) fn render_section(result: &PollResult, shards: &[Shard]) -> Markup {
    let table = NodeRows { result, checks: checks_by_node(result), simulation: StopSimulation::new(result) };
    let severities = find_severities(result, Severity::P2);
    let mut shards: Vec<&Shard> = shards.iter().collect();
    shards.sort_by_key(|shard| severities.get(&*shard.name).copied().unwrap_or(Severity::P3));

    let broken = shards.iter().filter(|shard| severities.contains_key(&*shard.name)).count();
    let is_small = result.view.members.len() <= MAX_UNFOLDED_NODES;
    let (unfolded, folded) =
        shards.split_at(if is_small { shards.len() } else { broken.min(MAX_UNFOLDED_SHARDS) });

    html! {
        section #shards aria-labelledby="shards-title" {
            h2 #shards-title { "Shards and nodes" }
            p.quiet {
                "Memory: used of maxmemory, or of the host's memory if maxmemory is not set. Bus messages: sent per second; \
                 at this cluster size and node timeout a healthy node sends at most "
                (format_bus_rate(result.view.max_bus_message_rate(result.view.node_timeout()))) "."
            }
            @if !unfolded.is_empty() { (table.render(unfolded)) }
            @for shard in folded {
                details.folded #{ "shard-" (result.view.members[shard.members[0]].id) } {
                    summary { (render_shard_line(result, shard, severities.get(&*shard.name).copied())) }
                    (table.render(&[shard]))
                }
            }
        }
    }
}

struct NodeRows<'a> {
    result: &'a PollResult,
    checks: BTreeMap<&'a str, Vec<&'static str>>,
    simulation: StopSimulation<'a>,
}

impl NodeRows<'_> {
    fn render(&self, shards: &[&Shard]) -> Markup {
        html! {
            div.scroll tabindex="0" role="group" aria-labelledby="shards-title" {
                table.nodes {
                    (render_table_head(&COLUMNS))
                    @for shard in shards {
                        tbody {
                            tr.shard { th scope="rowgroup" colspan=(COLUMNS.len()) { (render_shard_heading(shard)) } }
                            @for index in &shard.members {
                                @let facts = NodeFacts::new(self.result, *index);
                                (render_node(&facts, self.checks.get(&*facts.member.label), &self.simulation.stop(&[*index])))
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the line that stands for a folded shard.
fn render_shard_line(result: &PollResult, shard: &Shard, severity: Option<Severity>) -> Markup {
    let primary = NodeFacts::new(result, shard.members[0]);
    html! {
        span.swatch.{ "s" (shard.colour) } {} " " (render_name(&result.view.add_host_names(&primary.member.label))) " "
        @if let Some(severity) = severity { (render_badge(Verdict::Firing(severity))) " " }
        span.quiet {
            (format_count(shard.slots.len(), "slot")) ", " (format_count(shard.members.len(), "node"))
            @if let Some(used) = primary.memory_used { span.wide { ", " (format_bytes(used)) " of memory" } }
        }
    }
}

fn render_shard_heading(shard: &Shard) -> Markup {
    let short: String = shard.name.chars().take(8).collect();
    html! {
        @if shard.slots.is_empty() {
            "No slots"
        } @else {
            span.swatch.{ "s" (shard.colour) } {} " " (format_count(shard.slots.len(), "slot")) " " (render_name(&shard.slots.to_string()))
        }
        " " span.quiet title=(truncate(&shard.name)) { "shard " (render_name(&short)) }
    }
}

/// Returns the codes of the checks with a finding about a node, by the label of the node.
fn checks_by_node(result: &PollResult) -> BTreeMap<&str, Vec<&'static str>> {
    let mut checks: BTreeMap<&str, Vec<&'static str>> = BTreeMap::new();
    for check_result in &result.check_results {
        for node in check_result.state.findings().iter().flat_map(|finding| &finding.subject.nodes) {
            let codes = checks.entry(node).or_default();
            if !codes.contains(&check_result.check.code) {
                codes.push(check_result.check.code);
            }
        }
    }
    checks
}

fn render_node(facts: &NodeFacts<'_>, codes: Option<&Vec<&'static str>>, stop: &StopAnswer) -> Markup {
    let member = facts.member;
    let codes = match codes {
        Some(codes) if member.owns_label => codes.as_slice(),
        _ => &[],
    };

    html! {
        tr {
            th scope="row" {
                (render_name(&member.label))
                @if let Some(name) = facts.host_name { div { (render_name(name)) } }
                @if let Some(address) = member.find_new_address() { div { "replies at " (render_name(&address.to_string())) } }
                @if !member.owns_label { div.quiet { "id " (member.id) } }
                @if let Some(version) = facts.version { div.quiet { "version " (render_name(version)) } }
            }
            td { (member.role.map_or("unknown", Role::as_str)) }
            td {
                (render_state(facts))
                @for code in codes.iter().take(MAX_CHECKS) { div { a href={ "#check-" (code) } { (code) } } }
                @if codes.len() > MAX_CHECKS { div.quiet { "and " (codes.len() - MAX_CHECKS) " more" } }
                div.quiet title=(truncate(&explain_stop_answer(stop))) { (summarize_stop_answer(stop)) }
            }
            td { (member.config_epoch) }
            td { (render_memory(facts)) }
            td { (facts.response_seconds.map_or_else(|| render_missing(facts), |response| html! { (format_response_time(response)) })) }
            td { (render_replication(facts)) }
            td { (facts.bus_messages_per_second.map_or_else(|| render_missing(facts), |sent| html! { (format_bus_rate(sent)) })) }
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

fn render_state(facts: &NodeFacts<'_>) -> Markup {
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
        @if member.is_failed { div.bad { "FAIL by quorum" } }
        @if member.flagged_by > 0 { div.bad { "flagged PFAIL or FAIL by " (format_count(member.flagged_by, "node")) } }
        @if facts.cluster_state_ok == Some(false) { div.bad { "reports cluster_state:fail" } }
        @if facts.error.is_none() && !not_queried && !member.is_failed && member.flagged_by == 0 && facts.cluster_state_ok != Some(false) {
            "ok"
        }
    }
}

fn render_memory(facts: &NodeFacts<'_>) -> Markup {
    let Some(used) = facts.memory_used else { return render_missing(facts) };
    let usage =
        facts.memory_limit.filter(|limit| *limit > 0).map(|limit| (limit, used as f64 / limit as f64));
    html! {
        (format_bytes(used))
        @if let Some((limit, ratio)) = usage {
            " of " (format_bytes(limit))
            svg.bar viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true" {
                rect.full[ratio > 0.8] width=(format!("{:.0}", (ratio * 100.0).min(100.0))) height="4" {}
            }
        }
    }
}

fn render_replication(facts: &NodeFacts<'_>) -> Markup {
    let Some(replication) = facts.replication else { return render_missing(facts) };
    html! {
        @match &replication.link {
            None => (format_count(replication.replicas.len(), "replica")),
            Some(link) => {
                (render_link_state(link))
                @if let Some(lag) = facts.lag { div { (lag) " behind" } }
                @if let Some(primary) = facts.primary { div.quiet { "primary " (render_name(&primary.label)) } }
            }
        }
    }
}

fn render_link_state(link: &PrimaryLink) -> Markup {
    html! {
        @match (link.up, link.sync_in_progress, link.down_seconds) {
            (true, ..) => "link up",
            (false, true, _) => span.bad { "full sync, " (format_bytes(link.sync_read_bytes)) " read" },
            (false, false, Some(down)) => span.bad { "link down for " (format_seconds(down as f64)) },
            (false, false, None) => span.bad { "link down" },
        }
    }
}

/// Summarises in a few words whether one node may be stopped.
fn summarize_stop_answer(answer: &StopAnswer) -> &'static str {
    match (answer.verdict(), answer.handovers.is_empty()) {
        (Answer::Yes, _) => "may be stopped",
        (Answer::No, false) => "may be stopped after a handover",
        (Answer::No, true) => "must not be stopped",
        (Answer::CannotTell, _) => "stopping: cannot tell",
    }
}

/// The reasons why a node may or may not be stopped, as one text.
fn explain_stop_answer(answer: &StopAnswer) -> String {
    let reasons = answer.reasons.iter().chain(&answer.risks).map(|reason| reason.content.summary.as_str());
    reasons.chain(answer.unknown.iter().map(String::as_str)).collect::<Vec<_>>().join(" ")
}
