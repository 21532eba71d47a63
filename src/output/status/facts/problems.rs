//! Joins findings into the problems that a person reads about: equal findings of several nodes are one problem, and a consequence
//! belongs to its root cause.

use std::collections::BTreeMap;

use itertools::Itertools;

use super::check_results::{ReportedFinding, findings_by_severity};
use super::grouping::group_by_key;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, Severity};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::sorting::Order;
use rce_diagnosis::advice::Reader;
use rce_diagnosis::problems::{FindingId, OpenFinding};

/// Maximum number of further nodes that are named for a finding.
pub(in crate::status) const MAX_NODES: usize = 12;

/// A problem that no other one explains.
pub(in crate::status) struct Problem<'a> {
    /// The findings of the problem, which differ only in their node and in numbers. There is at least one.
    pub(in crate::status) findings: Vec<ReportedFinding<'a>>,
    /// The code of the check of each finding that this problem explains.
    pub(in crate::status) consequences: Vec<&'static str>,
}

/// The summary text that one or more findings share, if the name of their node is ignored.
pub(in crate::status) struct Summary<'a> {
    /// The first finding with this summary.
    pub(in crate::status) finding: &'a Finding,
    /// The nodes of the other findings with this summary, as a list in words.
    pub(in crate::status) other_nodes: Option<String>,
    /// Whether the summary differs only in numbers from the first summary of its group.
    pub(in crate::status) is_variant: bool,
    /// How many findings have this summary.
    pub(in crate::status) count: usize,
}

/// Returns the problems, worst first. If the worst problem must wait for the steps of another problem, that other problem is moved to
/// the front.
pub(in crate::status) fn list_problems(result: &PollResult) -> Vec<Problem<'_>> {
    let all = findings_by_severity(result, Reader::Person);
    let (consequences, causes): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.open.is_consequence());

    let mut problems = Vec::new();
    let mut positions = BTreeMap::new();
    for findings in group_findings(causes, &result.view) {
        for reported in &findings {
            positions.insert(reported.open.id, problems.len());
        }
        problems.push(Problem { findings, consequences: Vec::new() });
    }

    let find_position = |root: FindingId| positions.get(&root).copied();
    for consequence in consequences {
        if let Some(position) = find_position(consequence.root) {
            problems[position].consequences.push(consequence.open.result.check.code);
        }
    }

    if let Some(leading) = problems.first().and_then(|worst| find_position(worst.findings[0].root)) {
        problems[..=leading].rotate_right(1);
    }
    problems
}

/// Names consequences by their checks: `This also causes: node_failed (2), partitioned`. Returns `None` if there are none.
pub(in crate::status) fn describe_consequences(codes: &[&str]) -> Option<String> {
    if codes.is_empty() {
        return None;
    }

    let by_code = group_by_key(codes.iter().map(|code| (*code, ())));
    let mut names = by_code.into_iter().map(|(code, findings)| match findings.len() {
        1 => code.to_owned(),
        count => format!("{code} ({count})"),
    });
    Some(format!("This also causes: {}", names.join(", ")))
}

/// Groups the findings that differ only in their node and in numbers. A P1 with steps of its own stays alone.
pub(in crate::status) fn group_findings<'a>(
    mut findings: Vec<ReportedFinding<'a>>,
    view: &ClusterView,
) -> Vec<Vec<ReportedFinding<'a>>> {
    findings.order_by_key(|reported| (reported.open.result.severity, reported.cause.is_some()));

    let keyed = findings.into_iter().enumerate().map(|(index, reported)| {
        let OpenFinding { result: check_result, finding, .. } = reported.open;
        let cause = reported.cause;
        let (mut words, node) = split_off_node(finding, view);
        words.retain(|c| !c.is_ascii_digit());
        let is_urgent =
            cause.is_none() && (check_result.severity == Severity::P1 || finding.guards_last_copy);
        let alone = (is_urgent || finding.carries_group || node.is_empty()).then_some(index);
        ((check_result.check.code, finding.situation, cause, words, alone), reported)
    });
    group_by_key(keyed).into_iter().map(|(_, group)| group).collect()
}

/// Returns the different summaries of a group of findings.
pub(in crate::status) fn list_summaries<'a>(
    group: &[ReportedFinding<'a>],
    view: &ClusterView,
) -> Vec<Summary<'a>> {
    let keyed = group.iter().map(|reported| {
        let (words, node) = split_off_node(reported.open.finding, view);
        (words, (reported.open.finding, node))
    });

    let mut summaries = Vec::new();
    for (_, equal) in group_by_key(keyed) {
        let (finding, _) = equal[0];
        let others = equal[1..].iter().map(|(_, node)| view.add_host_names(node));
        let other_nodes = (equal.len() > 1).then(|| join_first(others, MAX_NODES));
        let is_variant = !summaries.is_empty();
        summaries.push(Summary { finding, other_nodes, is_variant, count: equal.len() });
    }
    summaries
}

/// Returns the summary of a finding with the name of its first node removed, and that node's label. So equal findings of different
/// nodes get equal texts. For a finding without nodes, its shard is used instead.
fn split_off_node<'a>(finding: &'a Finding, view: &ClusterView) -> (String, &'a str) {
    let subject = &finding.subject;
    let node = subject.nodes.first().or(subject.shard.as_ref()).map_or("", |label| label);
    let name = view.member_by_label(node).and_then(|member| view.write_remark(member, ""));
    let summary = finding.summary().replace(node, "");
    (name.map_or_else(|| summary.clone(), |name| summary.replacen(&format!(" ({name}"), " (", 1)), node)
}
