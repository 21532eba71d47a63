//! Judges text that people have at hand: CLUSTER NODES, CLUSTER INFO, INFO, `nodes.conf` and the output of
//! `redis-cli --cluster check`, as they are pasted into a chat or a ticket.
//!
//! 1. `words` removes what mail programs, chats and terminals add to a text.
//! 2. `items` recognises rows, fields and prompts; `reader` joins them to `parts`, which are replies.
//! 3. `nodes` decides which node sent each reply, and passes the replies to the parsers.
//! 4. The checks run as for a poll. `decidable` keeps the results that such a text supports, by its `completeness`.
//! 5. `cluster_info`, `cluster_check` and `voters` add the findings of texts that the checks cannot read.
//! 6. `nodes_conf` finds the faults with which a server does not load its file.
//!
//! The text may contain passwords, so results name its lines by number and never repeat them.

mod addresses;
mod cluster_check;
mod cluster_info;
mod completeness;
mod cut_end;
mod decidable;
mod items;
mod limits;
mod nodes;
mod nodes_conf;
mod other_texts;
mod parts;
mod reader;
mod voters;
mod words;

use std::sync::Arc;

use itertools::Itertools;

use crate::history::History;
use crate::poll_result::{AnalysisSettings, PollResult, Snapshots, analyze_snapshots};
use cluster_check::Report;
use completeness::Completeness;
use decidable::TableResults;
use nodes::PastedNode;
pub use nodes_conf::{ADVICE as REFUSAL_ADVICE, Refusal, is_named_nodes_conf};
pub use other_texts::PastedError;
pub use parts::{Lines, ReplyKind, SkipReason, Skipped};
use rce_cluster::model::cluster_view::{ClusterView, build_pasted_view};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_diagnosis::problems::Problems;
use reader::TextContents;

/// Maximum size of all texts together, in bytes: about 60 node tables of a cluster with 1000 nodes.
pub const MAX_BYTES: u64 = 8 << 20;

/// Maximum number of different nodes, and of replies, in all texts together.
pub const MAX_NODES: usize = 2000;

/// Maximum number of rows, fields and statements in all texts together. Real replies reach [`MAX_BYTES`] first.
const MAX_ENTRIES: usize = 400_000;

/// Maximum number of ranges of skipped lines that are listed.
const MAX_SKIPPED: usize = 10_000;

/// What to paste instead of a text that cannot be judged.
const INSTEAD: &str =
    "paste the output of `redis-cli -h HOST -p PORT cluster nodes` instead, at best from several nodes";

/// The content of one file, or of standard input.
pub struct PastedText {
    /// The name under which results refer to the text.
    pub name: String,
    /// The content of the text, in any Unicode encoding.
    pub bytes: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PasteError {
    /// No reply was recognised.
    #[error(
        "found no output of CLUSTER NODES, CLUSTER INFO, INFO or `redis-cli --cluster check`, and no nodes.conf"
    )]
    NoReply,
    /// The text has an error, and no reply.
    #[error("found {0}")]
    OnlyError(PastedError),
    /// The text is the reply to CLUSTER SLOTS or CLUSTER SHARDS.
    #[error(
        "found the output of CLUSTER SLOTS or CLUSTER SHARDS, which does not show all that a node knows about failures: {INSTEAD}"
    )]
    SlotMap,
    /// The text is the log of a server.
    #[error(
        "found the log of a server, which shows events and not the state of the cluster: {INSTEAD}; or the nodes.conf files if no node runs"
    )]
    ServerLog,
    /// Lines resemble a node table, and none is complete.
    #[error("found only damaged lines of a node table: each needs its id of 40 digits and all eight columns")]
    OnlyDamagedRows,
    /// A `nodes.conf` is so damaged that no row of it is left.
    #[error("found a nodes.conf without a whole line: {0}")]
    OnlyRefusedFile(Refusal),
    /// Node tables have no node in common.
    #[error(
        "found node tables that have no node in common, wanted those of one cluster: check them one after the other"
    )]
    SeveralClusters,
    /// More than [`MAX_BYTES`].
    #[error("more than {} MiB of text", MAX_BYTES >> 20)]
    TooLarge,
    /// More than [`MAX_NODES`].
    #[error("more than {MAX_NODES} nodes or replies")]
    TooManyNodes,
    /// More rows and fields than real replies have in [`MAX_BYTES`].
    #[error("more than {MAX_ENTRIES} lines of replies")]
    TooManyEntries,
}

#[derive(Clone, Debug)]
pub struct JudgedReply {
    /// The lines in which the reply stands.
    pub lines: Lines,
    /// The command or file that the reply is from.
    pub kind: ReplyKind,
    /// The label of the node that sent the reply.
    pub node: String,
    /// Whether the text shows the address of that node. Otherwise its label has `HOST` in place of a host.
    pub is_node_known: bool,
}

#[derive(Debug)]
pub struct PasteResult {
    /// The results of the checks. Those that the texts cannot decide are unknown.
    pub result: PollResult,
    /// Whether the texts decide no check, or leave open whether slots are missing or a node is about to refuse writes. It is also
    /// true if servers would refuse a `nodes.conf` among the texts.
    pub is_inconclusive: bool,
    /// The faults with which servers do not load a `nodes.conf` among the texts.
    pub refusals: Vec<Refusal>,
    pub replies: Vec<JudgedReply>,
    /// What cannot be told from these replies, in sentences.
    pub limits: Vec<String>,
    pub skipped: Vec<Skipped>,
}

/// Runs the checks on texts about one cluster.
///
/// # Errors
/// The texts contain no reply, or exceed a limit.
pub fn judge_texts(settings: &AnalysisSettings, texts: Vec<PastedText>) -> Result<PasteResult, PasteError> {
    if texts.iter().map(|text| text.bytes.len() as u64).sum::<u64>() > MAX_BYTES {
        return Err(PasteError::TooLarge);
    }

    let mut found = TextContents::default();
    let mut refusals = Vec::new();
    for text in texts {
        refusals.extend(nodes_conf::find_refusals(&text));
        found.read_text(text)?;
    }
    let (refusals, foreign_fields): (Vec<_>, Vec<_>) = refusals.into_iter().partition(Refusal::is_damage);
    let TextContents { parts, reports, mut skipped, explanation, first_error, .. } = found;

    if parts::count_ids(&parts) > MAX_NODES {
        return Err(PasteError::TooManyNodes);
    }
    if parts.is_empty() && reports.best.is_none() {
        if let Some(refusal) = refusals.first() {
            return Err(PasteError::OnlyRefusedFile(refusal.clone()));
        }

        let has_rows = skipped.iter().any(|skipped| skipped.reason == SkipReason::DamagedRow);
        return Err(explanation.unwrap_or(if has_rows {
            PasteError::OnlyDamagedRows
        } else {
            first_error.map_or(PasteError::NoReply, |(_, error)| PasteError::OnlyError(error))
        }));
    }
    if parts::has_several_clusters(&parts) || reports.has_several_clusters {
        return Err(PasteError::SeveralClusters);
    }

    // If the texts have a node table, a `redis-cli --cluster check` result without its list of nodes is skipped as a mere quotation.
    let mut report = reports.best;
    let has_table = parts.iter().any(|part| part.kind.is_table());
    skipped.extend(report.take_if(|report| has_table && report.nodes.is_empty()).map(Skipped::from));

    let nodes = nodes::assign_to_nodes(parts, &mut skipped);
    let mut judged = judge_nodes(settings, &nodes, report.as_ref(), skipped);
    judged.is_inconclusive |= !refusals.is_empty();
    judged.refusals = refusals;
    if let Some(field) = foreign_fields.first() {
        judged.limits.push(format!("The text does not show which server loads its nodes.conf. {field}"));
    }

    // The errors in the output of `redis-cli --cluster check` are findings already.
    if report.is_none()
        && let Some((lines, error)) = first_error
    {
        judged.limits.push(format!("The text in {lines} is {error}."));
    }
    Ok(judged)
}

fn judge_nodes(
    settings: &AnalysisSettings,
    nodes: &[PastedNode],
    report: Option<&Report>,
    skipped: Vec<Skipped>,
) -> PasteResult {
    let of_each = Completeness::list(nodes);
    let all_tables = analyze_tables(settings, nodes, &of_each, |_| true);
    // Findings about missing rows or slots come only from the tables that may be complete, if there are such tables.
    let has_both_kinds = !of_each.iter().flatten().map(|table| table.rows.is_incomplete()).all_equal();
    let whole_tables = has_both_kinds
        .then(|| analyze_tables(settings, nodes, &of_each, |table| !table.rows.is_incomplete()));
    let whole_tables = whole_tables.as_ref().unwrap_or(&all_tables);

    let mut result = analyze_all_nodes(settings, nodes, &all_tables.result.view);
    let mut check_results = result.problems.into_check_results();
    for check_result in &mut check_results {
        check_result.state = decidable::restrict(check_result, &all_tables, whole_tables, nodes);
    }
    cluster_info::add_results(&mut check_results, nodes);
    voters::add_result(&mut check_results, nodes, report, &settings.limits);
    if let Some(report) = report {
        let wanted_replicas = settings.expect.replicas_per_primary.map(|wanted| wanted as usize);
        cluster_check::add_results(&mut check_results, report, wanted_replicas);
    }

    result.problems = Problems::new(check_results, &result.view);
    result.impact = None;
    result.notes = Vec::from_iter(addresses::note_addresses(nodes, report));

    let may_lack_slots = whole_tables.completeness.slots.is_incomplete() || report.is_some();
    PasteResult {
        is_inconclusive: decidable::is_inconclusive(&result, may_lack_slots, &settings.limits),
        limits: limits::describe_limits(&result, nodes, &all_tables.completeness, report.is_some(), &skipped),
        replies: nodes
            .iter()
            .flat_map(PastedNode::list_replies)
            .chain(report.map(Report::describe))
            .collect(),
        result,
        refusals: Vec::new(),
        skipped,
    }
}

/// Runs the checks on the nodes that appear in a node table, leaving out those whose own table is not wanted. A node that is in no table is
/// left out, too, because it would look like a member that its peers have forgotten.
fn analyze_tables(
    settings: &AnalysisSettings,
    nodes: &[PastedNode],
    of_each: &[Option<Completeness>],
    is_wanted: fn(&Completeness) -> bool,
) -> TableResults {
    let listed = nodes
        .iter()
        .zip(of_each)
        .filter(|(node, table)| node.is_listed && table.as_ref().is_none_or(is_wanted));
    TableResults {
        result: analyze(settings, listed.map(|(node, _)| node.snapshot.clone()).collect()),
        completeness: Completeness::find_worst(of_each.iter().flatten().filter(|table| is_wanted(table))),
    }
}

/// Runs the checks on all nodes, for their INFO. `listed` is the view of the nodes in the node tables.
fn analyze_all_nodes(settings: &AnalysisSettings, nodes: &[PastedNode], listed: &ClusterView) -> PollResult {
    let mut snapshots = Vec::new();
    for node in nodes {
        let mut snapshot = node.snapshot.clone();
        // A node that is alone in its table does not count as a member, so its INFO would not be checked. Dropping the table keeps the
        // INFO.
        if snapshot.id().is_some_and(|id| listed.member(id).is_none()) {
            snapshot.cluster_nodes = Err(CommandError::NotQueried);
        }
        snapshots.push(snapshot);
    }
    analyze(settings, snapshots)
}

fn analyze(settings: &AnalysisSettings, snapshots: Vec<NodeSnapshot>) -> PollResult {
    let mut view = build_pasted_view(&settings.service, snapshots.into_iter().map(Arc::new).collect());
    view.operator = Arc::clone(&settings.operator);
    analyze_snapshots(
        settings,
        Snapshots { joined: Some(view), ..Snapshots::default() },
        &mut History::default(),
    )
}
