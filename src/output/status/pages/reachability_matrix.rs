//! Section "Reachability between nodes" of a cluster's page: a matrix of which node sees which other node as alive, PFAIL or
//! FAIL, and which nodes have the same slot map. In large clusters nodes with equal rows or columns are merged: a thousand
//! nodes split by a network partition are two rows and two columns.

use maud::{Markup, html};

use super::html::{render_foldable_section, render_name, truncate};
use crate::status::facts::agreeing_nodes::{AgreeingNodes, distinct_slot_maps, group_agreeing_nodes};
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::node_facts::NOT_QUERIED;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_seconds;
use rce_cluster::model::plural::format_count;

/// Up to this number of nodes each has its own row and column.
const MAX_UNMERGED_NODES: usize = 16;

const MAX_ROWS_AND_COLUMNS: usize = 48;

/// Maximum number of names in a list.
const MAX_NAMES: usize = 12;

pub(super) fn render_section(view: &ClusterView) -> Markup {
    let groups = group_agreeing_nodes(view);
    let order = order_members(view);
    let columns = group_columns(view, &groups, &order);
    let rows = group_rows(view, &groups, &order);
    let maps = distinct_slot_maps(view);

    let content = html! {
        (render_summary(view, maps.len()))
        @if !columns.is_empty() {
            div.scroll tabindex="0" role="group" aria-labelledby="views-title" {
                table.matrix {
                    thead { tr {
                        th scope="col" { "Seen by" }
                        @for column in columns.iter().take(MAX_ROWS_AND_COLUMNS) { th scope="col" title=(truncate(&format_names(view, column))) { (format_heading(&order, column)) } }
                        th scope="col" { "Slot map" }
                    } }
                    tbody {
                        tr { th scope="row" { "this exporter" } @for column in columns.iter().take(MAX_ROWS_AND_COLUMNS) { (render_reachability_cell(view, column)) } td {} }
                        @for row in rows.iter().take(MAX_ROWS_AND_COLUMNS) { (render_row(view, &groups, row, &columns, &order)) }
                    }
                }
            }
            @if rows.len() > MAX_ROWS_AND_COLUMNS || columns.len() > MAX_ROWS_AND_COLUMNS {
                p.quiet { "First " (MAX_ROWS_AND_COLUMNS) " of " (format_count(rows.len(), "row")) " and " (format_count(columns.len(), "column")) "." }
            }
            p.quiet {
                (render_legend_symbol("ok", "✓")) " not flagged " (render_legend_symbol("suspected", "?")) " PFAIL (fail?) " (render_legend_symbol("failed", "✕"))
                " FAIL (fail) " (render_legend_symbol("absent", "–")) " not in its node table " (render_legend_symbol("unreachable", "!")) " unreachable"
            }
        }
    };

    let gist = if view.members.iter().any(|member| member.is_failed) {
        "The nodes that reply agree on the slots, and on which nodes have failed."
    } else {
        "All nodes see each other as alive, and agree on the slots."
    };
    let is_folded = maps.len() == 1 && is_unanimous(view, &groups);
    render_foldable_section("views", "Reachability between nodes", is_folded.then_some(gist), &content)
}

/// Whether the exporter and all nodes see each node alike, as alive or as failed, and each seed belongs to the cluster.
fn is_unanimous(view: &ClusterView, groups: &[AgreeingNodes]) -> bool {
    let is_seen_alike = |(index, member): (usize, &Member)| {
        let replies = member.is_up() && member.cluster_nodes().is_some();
        let expected = if replies { FailureFlag::NotFlagged } else { FailureFlag::Fail };
        groups.iter().all(|group| group.health[index] == Some(expected))
    };
    view.members.iter().enumerate().all(is_seen_alike)
        && view.partitions.len() == 1
        && view.failed_seeds.is_empty()
        && view.non_members.is_empty()
}

/// Summarises the matrix in sentences, and lists seeds and nodes that are not part of it.
fn render_summary(view: &ClusterView, slot_maps: usize) -> Markup {
    let without_table = view.members.iter().filter(|member| member.cluster_nodes().is_none()).count();
    let flagged = view.members.iter().any(|member| member.flagged_by > 0);
    let oldest = view.max_table_age();

    html! {
        p.bad[view.partitions.len() > 1] {
            @match view.partitions.len() {
                0 => "No node returned its node table.",
                1 if flagged => "The reachable nodes are connected, but some nodes are flagged PFAIL or FAIL.",
                1 => "The reachable nodes see each other as alive.",
                groups => { "Network partition: the reachable nodes form " (groups) " groups that do not see each other as alive." }
            }
        }
        p.bad[slot_maps > 1] {
            @match slot_maps {
                0 => "No slot map is known.",
                1 => "All nodes have the same slot map.",
                maps => { "The nodes disagree on slot owners: " (maps) " different slot maps." }
            }
        }
        @if view.facts.has_gossip && view.has_reply() {
            @let votes = view.count_reachable_voting_primaries();
            p.bad[votes < view.quorum()] { "Voting primaries that reply: " (votes) ". A failover needs " (view.quorum()) "." }
        }
        @if !oldest.is_zero() {
            p.quiet {
                "In a cluster of this size not every poll reads all node tables. The oldest one shown is "
                (format_seconds(oldest.as_secs_f64())) " older than the last poll; nothing else that its node reports has changed since."
            }
        }
        @if without_table > 0 {
            p.bad { "No node table from " (format_count(without_table, "node")) ": see the reasons below." }
        }
        @for seed in view.failed_seeds.iter().take(MAX_NAMES) {
            p.bad { (render_name(&seed.target.to_string())) " is unreachable: " bdi { (truncate(&seed.error.to_string())) } }
        }
        @for outsider in view.non_members.iter().take(MAX_NAMES) {
            p.quiet {
                (render_name(&outsider.target.to_string())) " replies but does not belong to this cluster: "
                @if outsider.is_alone { "it knows no other node and owns no slots." }
                @else { "it belongs to a cluster of " (format_count(outsider.node_count, "node")) "." }
            }
        }
    }
}

/// Returns the order of rows and columns: nodes that see each other as alive are adjacent, nodes without a table come last.
fn order_members(view: &ClusterView) -> Vec<usize> {
    let mut order: Vec<usize> = view.partitions.iter().flatten().copied().collect();
    let mut placed = vec![false; view.members.len()];
    for index in &order {
        placed[*index] = true;
    }

    order.extend((0..view.members.len()).filter(|index| !placed[*index]));
    order
}

/// Returns the columns: in a large cluster one per set of nodes whose state is the same for every node and for this
/// exporter.
fn group_columns(view: &ClusterView, groups: &[AgreeingNodes], order: &[usize]) -> Vec<Vec<usize>> {
    merge_members(order, |index| {
        let by_nodes: Vec<Option<FailureFlag>> = groups.iter().map(|group| group.health[index]).collect();
        (by_nodes, view.members[index].is_up())
    })
}

/// Returns the rows: in a large cluster one per group of nodes with equal tables, and one per reason why nodes have no table.
fn group_rows(view: &ClusterView, groups: &[AgreeingNodes], order: &[usize]) -> Vec<Vec<usize>> {
    merge_members(order, |index| find_group(groups, index).ok_or_else(|| missing_table_reason(view, index)))
}

/// The index of a member's group, if it has a node table.
fn find_group(groups: &[AgreeingNodes], member: usize) -> Option<usize> {
    groups.iter().position(|group| group.nodes.binary_search(&member).is_ok())
}

/// Merges members with equal keys, unless there are only a few.
fn merge_members<K: Ord>(order: &[usize], key: impl Fn(usize) -> K) -> Vec<Vec<usize>> {
    if order.len() <= MAX_UNMERGED_NODES {
        return order.iter().map(|index| vec![*index]).collect();
    }
    let groups = group_by_key(order.iter().map(|index| (key(*index), *index)));
    groups.into_iter().map(|(_, members)| members).collect()
}

fn render_row(
    view: &ClusterView,
    groups: &[AgreeingNodes],
    members: &[usize],
    columns: &[Vec<usize>],
    order: &[usize],
) -> Markup {
    html! {
        tr {
            th scope="row" { (format_heading(order, members)) " " (render_name(&format_names(view, members))) }
            @match find_group(groups, members[0]).map(|n| &groups[n]) {
                Some(group) => {
                    @for column in columns.iter().take(MAX_ROWS_AND_COLUMNS) {
                        @if column == members { td.self { "·" } } @else { (render_health_cell(group.health[column[0]])) }
                    }
                    td { (slot_map_name(group.slot_map)) }
                }
                None => td.silent colspan=(columns.len().min(MAX_ROWS_AND_COLUMNS) + 1) { bdi { (truncate(&missing_table_reason(view, members[0]).unwrap_or_default())) } },
            }
        }
    }
}

/// Returns why a member has no node table in this poll.
fn missing_table_reason(view: &ClusterView, index: usize) -> Option<String> {
    let member = &view.members[index];
    match (&member.snapshot, member.query_error()) {
        (None, _) => Some(format!("not queried: {NOT_QUERIED}")),
        (Some(_), Some(error)) => Some(format!("unreachable: {error}")),
        (Some(snapshot), None) => {
            snapshot.cluster_nodes.as_ref().err().map(|error| format!("CLUSTER NODES: {error}"))
        }
    }
}

fn render_reachability_cell(view: &ClusterView, column: &[usize]) -> Markup {
    if view.members[column[0]].is_up() {
        render_cell("ok", "✓", "reachable")
    } else {
        render_cell("unreachable", "!", "unreachable")
    }
}

fn render_health_cell(health: Option<FailureFlag>) -> Markup {
    match health {
        Some(FailureFlag::NotFlagged) => render_cell("ok", "✓", "not flagged"),
        Some(FailureFlag::Pfail) => render_cell("suspected", "?", "PFAIL"),
        Some(FailureFlag::Fail) => render_cell("failed", "✕", "FAIL"),
        None => render_cell("absent", "–", "not in its node table"),
    }
}

/// Renders a cell of the matrix. Screen readers read `text` instead of the symbol.
fn render_cell(class: &str, symbol: &str, text: &str) -> Markup {
    html! { td.(class) { span aria-hidden="true" { (symbol) } span.hidden { (text) } } }
}

fn render_legend_symbol(class: &str, symbol: &str) -> Markup {
    html! { span.key.(class) aria-hidden="true" { (symbol) } }
}

/// Names a slot map by its index: A, B, …, Z, A1, …
fn slot_map_name(index: usize) -> String {
    let letter = char::from(b'A' + (index % 26) as u8);
    if index < 26 { letter.to_string() } else { format!("{letter}{}", index / 26) }
}

/// Returns the heading of a row or column: the node's number in the order of the rows, or the number of merged nodes.
fn format_heading(order: &[usize], members: &[usize]) -> String {
    match members {
        [one] => order.iter().position(|other| other == one).map_or(0, |at| at + 1).to_string(),
        many => format_count(many.len(), "node"),
    }
}

fn format_names(view: &ClusterView, members: &[usize]) -> String {
    let mut names: Vec<&str> =
        members.iter().take(MAX_NAMES).map(|index| &*view.members[*index].label).collect();
    let more = format!("and {} more", members.len().saturating_sub(MAX_NAMES));
    if members.len() > MAX_NAMES {
        names.push(&more);
    }
    names.join(", ")
}
