//! Groups the nodes of a cluster by their shards.

use std::collections::BTreeMap;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::sorting::Order;

/// Number of shard colours, used in rotation: CSS classes `s0`, `s1`, …
const SHARD_COLOURS: usize = 8;

/// A shard with its nodes.
pub(in crate::status) struct Shard {
    /// Shard id if the server reports one, else the id of the primary.
    pub(in crate::status) name: std::sync::Arc<str>,
    /// The number of the shard's colour. Colours are assigned in the order of the shards' names, so they stay when slots move.
    pub(in crate::status) colour: usize,
    /// Slots of the shard's primaries.
    pub(in crate::status) slots: SlotSet,
    /// Indices of the shard's nodes in the members of the view, primaries first.
    pub(in crate::status) members: Vec<usize>,
}

/// Returns the shards in the order of their slots; shards without slots come last.
pub(in crate::status) fn group_by_shard(view: &ClusterView) -> Vec<Shard> {
    let mut by_name: BTreeMap<&str, Shard> = BTreeMap::new();
    for (index, member) in view.members.iter().enumerate() {
        let shard = by_name.entry(&member.shard).or_insert_with(|| Shard {
            name: member.shard.clone(),
            colour: 0,
            slots: SlotSet::new(),
            members: Vec::new(),
        });
        shard.members.push(index);
        if member.is_primary() && !member.slots.is_empty() {
            shard.slots = shard.slots.union(&member.slots);
        }
    }

    let mut shards: Vec<Shard> = by_name.into_values().collect();
    for (position, shard) in shards.iter_mut().enumerate() {
        shard.colour = position % SHARD_COLOURS;
        shard.members.order_by_key(|index| !view.members[*index].is_primary());
    }

    shards.order_by_key(|shard| (shard.slots.iter().next().unwrap_or(SLOT_COUNT), shard.name.clone()));
    shards
}

/// Returns the worst severity of each broken shard: one with a finding, or with a node that does not reply.
pub(super) fn find_severities(result: &PollResult) -> BTreeMap<&str, Severity> {
    let silent = result.view.members.iter().filter(|member| !member.is_up() && !result.view.is_pasted);
    let mut severities: BTreeMap<&str, Severity> =
        silent.map(|member| (&*member.shard, Severity::P2)).collect();

    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings() {
            let members = finding.subject.nodes.iter().filter_map(|label| result.view.member_by_label(label));
            for shard in members.map(|member| &*member.shard).chain(finding.subject.shard.as_deref()) {
                let worst = severities.entry(shard).or_insert(check_result.severity);
                *worst = check_result.severity.min(*worst);
            }
        }
    }
    severities
}
