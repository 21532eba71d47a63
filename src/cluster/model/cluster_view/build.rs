//! Builds the cluster view from the snapshots of all nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use itertools::Itertools;

use super::foreign_keys::assign_foreign_keys;
use super::former_addresses::keep_former_addresses;
use super::membership::decide_membership;
use super::partitions::find_partitions;
use super::pasted::add_unlisted_members;
use super::peer_rows::RowIndex;
use super::service_facts::determine_facts;
use super::service_signs::ServiceSigns;
use super::shard_names::assign_shards;
use super::{ClusterSeeds, ClusterView, Coverage, FailedSeed, Member, ReportedTable};
use crate::model::address::{Address, AddressTranslator, Target, is_loopback};
use crate::model::cluster_nodes::{ClusterNodes, FailureFlag, NodeId, NodeRow, NodeTable, Role};
use crate::model::grouping::group_by;
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::service::ServiceSettings;
use crate::model::slots::SlotSet;
use crate::model::time::MonotonicTime;

/// Maximum length of a label: a host name has up to 255 characters, colon and port have six. A longer text is not an
/// address, and a node that announces it must not make every scrape larger.
const MAX_LABEL_LENGTH: usize = 261;

/// Builds the cluster view of one poll. `seeds` is `None` for recorded replies. `previous` is the view of the previous
/// poll: its members are kept while no member replies with a node table, so that nodes do not disappear during a total
/// outage.
pub fn build_view(
    translator: &AddressTranslator,
    service: &ServiceSettings,
    snapshots: Vec<Arc<NodeSnapshot>>,
    seeds: Option<&ClusterSeeds>,
    previous: Option<&ClusterView>,
    polled_at: MonotonicTime,
    duration: Duration,
) -> ClusterView {
    let empty = ClusterView { duration, ..ClusterView::empty(polled_at) };
    fill_view(empty, translator, service, snapshots, seeds, previous)
}

/// Builds the cluster view from pasted replies. Addresses are not translated.
pub fn build_pasted_view(service: &ServiceSettings, snapshots: Vec<Arc<NodeSnapshot>>) -> ClusterView {
    let empty = ClusterView { is_pasted: true, ..ClusterView::empty(MonotonicTime::default()) };
    // Gossip is usually detected by pong times, which a pasted `nodes.conf` can lack. So it is assumed unless it is configured.
    let mut service = service.clone();
    service.facts.has_gossip.get_or_insert(true);
    fill_view(empty, &AddressTranslator::default(), &service, snapshots, None, None)
}

fn fill_view(
    mut view: ClusterView,
    translator: &AddressTranslator,
    service: &ServiceSettings,
    snapshots: Vec<Arc<NodeSnapshot>>,
    seeds: Option<&ClusterSeeds>,
    previous: Option<&ClusterView>,
) -> ClusterView {
    let membership = decide_membership(&snapshots, seeds, previous);
    let previous = if membership.is_other_cluster || membership.is_dissolved { None } else { previous };
    let all_snapshots = snapshots.clone();
    let mut snapshots = snapshots;
    snapshots.retain(|snapshot| snapshot.id().is_none_or(|id| membership.ids.contains(&id)));
    let duplicates = remove_duplicates(translator, &mut snapshots, previous);

    view.facts = determine_facts(service, &snapshots, previous);
    view.non_members = membership.non_members;
    view.is_other_cluster = membership.is_other_cluster;

    let ranked = rank_tables(&snapshots);
    let tables = ranked.iter().map(|replies| Arc::clone(&replies[0].1.table)).collect_vec();
    view.members = match (tables.is_empty(), previous) {
        (true, Some(previous)) => previous.members.iter().map(without_snapshot).collect(),
        _ => list_members(translator, &snapshots, &tables),
    };
    if view.is_pasted {
        add_unlisted_members(&mut view.members, &snapshots);
    }

    assign_snapshots(&mut view.members, &snapshots);
    if view.facts.has_gossip {
        for member in &mut view.members {
            member.duplicate = duplicates.get(&member.id).cloned();
        }
    }
    if let Some(previous) = previous {
        keep_former_addresses(&mut view, previous, &all_snapshots);
    }
    // People anonymise pasted text, often with the same address for all nodes. So equal addresses do not show a replacement there.
    if !view.is_pasted {
        find_replacements(&mut view.members, &all_snapshots);
    }

    view.index_members();
    for replies in &ranked {
        let reported_by =
            replies.iter().filter_map(|(_, reply)| view.index_of(reply.myself)).sorted().collect();
        view.node_tables.push(ReportedTable { table: Arc::clone(&replies[0].1.table), reported_by });
    }
    view.node_tables.retain(|reported| !reported.reported_by.is_empty());
    view.rows = RowIndex::from_view(&view);
    view.reference_table = tables.into_iter().next().or_else(|| previous?.reference_table.clone());

    assign_labels(&mut view.members);
    count_flags(&mut view);
    assign_shards(&mut view, previous);
    assign_foreign_keys(&mut view, previous);

    view.signs =
        view.members.iter().map(|member| ServiceSigns::from_replies(&view, previous, member)).collect();
    view.coverage = Coverage::from_view(&view);
    for (member, signs) in view.members.iter().zip(&mut view.signs) {
        signs.is_uncovered = member.owns_slots() && member.slots.is_disjoint(&view.coverage.covered);
    }

    view.partitions = find_partitions(&view);
    view.query_errors = snapshots.iter().filter_map(|snapshot| snapshot.query_result.clone().err()).collect();
    view.current_epoch = highest_epoch(&snapshots).or_else(|| previous?.current_epoch);
    if view.members.is_empty() {
        view.failed_seeds = snapshots.iter().filter_map(|snapshot| to_failed_seed(snapshot)).collect();
    }
    view
}

impl ClusterView {
    /// Creates a view that has only the members, for example those in a state file. The next poll queries their addresses.
    pub fn from_members(members: Vec<Member>, polled_at: MonotonicTime) -> Self {
        let mut view = Self { members, ..Self::empty(polled_at) };
        view.index_members();
        view
    }

    fn index_members(&mut self) {
        self.by_id = self.members.iter().map(|member| member.id).zip(0..).sorted().collect();
        self.by_primary = self
            .members
            .iter()
            .zip(0..)
            .filter_map(|(member, index)| Some((member.primary?, index)))
            .sorted()
            .collect();
    }
}

fn highest_epoch(snapshots: &[Arc<NodeSnapshot>]) -> Option<u64> {
    snapshots.iter().filter_map(|snapshot| Some(snapshot.cluster_info.as_ref().ok()?.current_epoch)).max()
}

fn to_failed_seed(snapshot: &NodeSnapshot) -> Option<FailedSeed> {
    let (error, cause) = snapshot.query_result.clone().err().zip(snapshot.error_cause)?;
    Some(FailedSeed { target: snapshot.target.clone(), error, cause })
}

/// Groups the replies by node table, the most reliable table first.
///
/// Tables are ranked by the number of voting primaries that report them, then by the number of all such nodes, then by their highest
/// epoch. The lowest address breaks a tie, so that the order is the same in every poll. Whether a node is a voting primary is taken
/// from its own table.
fn rank_tables(snapshots: &[Arc<NodeSnapshot>]) -> Vec<Vec<(&Target, &ClusterNodes)>> {
    let replies = snapshots.iter().filter_map(|node| Some((&node.target, node.cluster_nodes.as_ref().ok()?)));
    let mut groups = group_by(replies, |(_, reply)| reply.table.fingerprint).into_values().collect_vec();
    groups.sort_by_cached_key(|group| {
        let voters =
            group.iter().filter(|(_, reply)| reply.own_row().is_some_and(NodeRow::is_voting_primary));
        let epoch = group[0].1.table.rows.iter().map(|row| row.config_epoch).max();
        let lowest_target = group.iter().map(|(target, _)| *target).min();
        (Reverse((voters.count(), group.len(), epoch)), lowest_target)
    });
    groups
}

/// The rows from which a member is built.
struct MemberRows<'a> {
    /// The node's own row, or else that of the most reliable table which lists the node.
    best: &'a NodeRow,
    /// The row with the address of the node. It is the best row, unless only a less reliable table has an address.
    with_address: &'a NodeRow,
    /// Where the node has replied.
    target: Option<&'a Target>,
}

/// All nodes that are in any node table. Handshakes are left out: their ids are random and last a second.
fn list_members(
    translator: &AddressTranslator,
    snapshots: &[Arc<NodeSnapshot>],
    tables: &[Arc<NodeTable>],
) -> Vec<Member> {
    let mut rows: BTreeMap<NodeId, MemberRows<'_>> = BTreeMap::new();
    for snapshot in snapshots {
        // What a node reports about itself has priority.
        if let Some(own) = snapshot.own_row() {
            rows.entry(own.id).or_insert(MemberRows {
                best: own,
                with_address: own,
                target: Some(&snapshot.target),
            });
        }
    }

    // To save work, a row is skipped if the previous table has the same node, with an address, at the same position. That is true for
    // most rows.
    let first = tables.iter().take(1).flat_map(|table| &table.rows);
    let others = tables.iter().tuple_windows().flat_map(|(before, table)| {
        let pairs = table.rows.iter().zip(before.rows.iter().map(Some).chain(std::iter::repeat(None)));
        pairs.filter(|(row, old)| {
            old.is_none_or(|old| old.id != row.id || old.handshake || old.address.is_none())
        })
    });

    for row in first.chain(others.map(|(row, _)| row)).filter(|row| !row.handshake) {
        let known = rows.entry(row.id).or_insert(MemberRows { best: row, with_address: row, target: None });
        // One table may have lost an address that others still have: without it the node would never be queried again.
        if known.with_address.address.is_none() && known.target.is_none() {
            known.with_address = row;
        }
    }

    let mut members: Vec<Member> = rows.values().map(|rows| new_member(translator, rows, tables)).collect();
    members.sort_by(|a, b| (&a.label, a.id).cmp(&(&b.label, b.id)));
    members
}

fn new_member(translator: &AddressTranslator, rows: &MemberRows<'_>, tables: &[Arc<NodeTable>]) -> Member {
    let MemberRows { best: row, with_address, target } = *rows;
    let hostname = with_address.hostname.as_deref();
    let mut announced_address = announced_address(translator, with_address, target);
    let mut translated = announced_address.as_ref().map(|address| translator.translate(address, hostname));

    // A node that was restarted with another address still reports the old one until somebody introduces it again. Its peers
    // know the new one, and by then another node may have the old one.
    if target.is_some() && target != translated.as_ref() {
        for known in tables.iter().filter_map(|table| table.row(row.id)) {
            let Some(address) = &known.address else { continue };
            if Some(&translator.translate(address, known.hostname.as_deref())) == target {
                announced_address = Some(address.clone());
                translated = target.cloned();
                break;
            }
        }
    }

    let mut label = translated.as_ref().map_or_else(|| row.id.to_string(), Target::to_string);
    if label.len() > MAX_LABEL_LENGTH {
        label = label.chars().take(MAX_LABEL_LENGTH).collect();
    }

    Member {
        id: row.id,
        label: Arc::from(label),
        owns_label: true,
        target: translated.or_else(|| target.cloned()),
        announced_address,
        snapshot: None,
        announced_address_error: None,
        announced_address_cause: None,
        duplicate: None,
        former_address: None,
        foreign_keys: None,
        replaced_by: None,
        role: row.role,
        primary: row.primary,
        config_epoch: row.config_epoch,
        slots: if row.role == Some(Role::Primary) { row.slots.clone() } else { SlotSet::new() },
        shard: Arc::from(""),
        flagged_by: 0,
        is_failed: false,
    }
}

/// Returns the address that a node announces. If its host is unusable, the host of `target` replaces it, which is where the exporter
/// reached the node. A node that is alone announces an empty host, and some nodes announce a loopback address by mistake.
fn announced_address(
    translator: &AddressTranslator,
    row: &NodeRow,
    target: Option<&Target>,
) -> Option<Address> {
    let address = row.address.clone()?;
    let Some(reached) = target.and_then(Target::host) else {
        return (!address.host.is_empty()).then_some(address);
    };
    let is_mistake = is_loopback(&address.host)
        && !is_loopback(reached)
        && translator.translate(&address, row.hostname.as_deref()).host() == Some(&*address.host);
    Some(if address.host.is_empty() || is_mistake { Address::new(reached, address.port) } else { address })
}

/// A member of the previous view, without its replies.
fn without_snapshot(member: &Member) -> Member {
    Member {
        snapshot: None,
        announced_address_error: None,
        announced_address_cause: None,
        duplicate: None,
        replaced_by: None,
        flagged_by: 0,
        ..member.clone()
    }
}

/// Gives each member its snapshot: by id, or by target if the node does not report its id.
fn assign_snapshots(members: &mut [Member], snapshots: &[Arc<NodeSnapshot>]) {
    let by_id: BTreeMap<NodeId, &Arc<NodeSnapshot>> =
        snapshots.iter().filter_map(|snapshot| Some((snapshot.id()?, snapshot))).collect();
    let without_id = snapshots.iter().filter(|snapshot| snapshot.id().is_none());
    let by_target: BTreeMap<&Target, &Arc<NodeSnapshot>> =
        without_id.map(|snapshot| (&snapshot.target, snapshot)).collect();

    for member in members {
        let at_target = member.target.as_ref().and_then(|target| by_target.get(target));
        let by_id = by_id.get(&member.id);
        let Some(snapshot) = by_id.or(at_target) else { continue };
        if by_id.is_some() {
            member.announced_address_error = at_target.and_then(|failed| failed.query_result.clone().err());
            member.announced_address_cause = at_target.and_then(|failed| failed.error_cause);
        }

        // A node without a node table (loading, or lacking permission) still reports its role in INFO. A known replica keeps its role
        // while it loads, because every server reports `role:master` while it loads its file after a start.
        if let (Err(_), Ok(replication)) = (&snapshot.cluster_nodes, &snapshot.replication)
            && !(snapshot.is_loading() && member.role == Some(Role::Replica))
        {
            member.role = Some(replication.role);
        }
        member.snapshot = Some(Arc::clone(snapshot));
    }
}

/// Sets `replaced_by` for each member at whose address a node with another id has replied. That node need not be a member: for example,
/// a node that has lost its `nodes.conf` starts with a new id and without peers.
fn find_replacements(members: &mut [Member], all_snapshots: &[Arc<NodeSnapshot>]) {
    for member in members.iter_mut().filter(|member| member.snapshot.is_none()) {
        let found = all_snapshots.iter().find(|snapshot| member.last_target() == Some(&snapshot.target));
        member.replaced_by = found.and_then(|snapshot| snapshot.id());
    }
}

/// Keeps one snapshot for each node id, and returns the snapshots of other servers with the same id.
///
/// A node that was reached both through a seed and at its own address has two snapshots. The one from its own address is kept if it
/// has no error, so that seeds which are not needed can be recognised. Otherwise the first one is kept.
///
/// If several servers have the same id, the server of the `previous` view is preferred, because a switch to another server would look
/// like a restart that lost the data.
fn remove_duplicates(
    translator: &AddressTranslator,
    snapshots: &mut Vec<Arc<NodeSnapshot>>,
    previous: Option<&ClusterView>,
) -> BTreeMap<NodeId, Arc<NodeSnapshot>> {
    snapshots.sort_by_cached_key(|snapshot| {
        let before = previous.and_then(|view| view.member(snapshot.id()?)?.snapshot.as_deref());
        let is_new = before.is_some_and(|before| is_other_process(before, snapshot));
        (!has_replied_at_own_address(translator, snapshot), is_new)
    });

    let mut first = BTreeMap::new();
    let mut duplicates = BTreeMap::new();
    snapshots.retain(|snapshot| {
        let Some(id) = snapshot.id() else { return true };
        let known = first.entry(id).or_insert_with(|| Arc::clone(snapshot));
        if is_other_process(known, snapshot) {
            duplicates.insert(id, Arc::clone(snapshot));
        }
        Arc::ptr_eq(known, snapshot)
    });
    duplicates
}

/// Whether two snapshots are from different servers.
fn is_other_process(one: &NodeSnapshot, other: &NodeSnapshot) -> bool {
    one.run_id().zip(other.run_id()).is_some_and(|(one, other)| one != other)
}

fn has_replied_at_own_address(translator: &AddressTranslator, snapshot: &NodeSnapshot) -> bool {
    let (Ok(()), Some(row)) = (&snapshot.query_result, snapshot.own_row()) else { return false };
    let address = announced_address(translator, row, Some(&snapshot.target));
    address.is_some_and(|address| translator.translate(&address, row.hostname.as_deref()) == snapshot.target)
}

/// Gives a label that several members share to one of them: the one that replies, else the one with a known role and
/// the highest epoch.
fn assign_labels(members: &mut [Member]) {
    for sharing in members.chunk_by_mut(|a, b| a.label == b.label) {
        let ranks =
            sharing.iter().map(|m| (m.is_up(), m.snapshot.is_some(), m.role.is_some(), m.config_epoch, m.id));
        let Some((.., owner)) = ranks.max() else { continue };
        for member in sharing {
            member.owns_label = member.id == owner;
        }
    }
}

/// Counts how many peers flag each member, and whether a majority flags it FAIL.
fn count_flags(view: &mut ClusterView) {
    // In pasted text, the table of a replica counts like that of a voting primary, because a replica sets the flag FAIL only after a
    // majority has agreed.
    let is_voting: Vec<bool> =
        view.members.iter().map(|member| view.is_pasted || view.is_voting_primary(member.id)).collect();
    let voters = view
        .node_tables
        .iter()
        .map(|it| it.reported_by.iter().filter(|index| is_voting[**index]).count())
        .collect_vec();
    let replying_voters: usize = voters.iter().sum();

    let mut counts = vec![FlagCounts::default(); view.members.len()];
    for (index, member) in view.members.iter().enumerate() {
        for ((reported, row), voters) in view.list_rows(member.id).zip(&voters) {
            let Some(row) = row.filter(|row| row.is_flagged()) else { continue };
            // A node is no peer of itself.
            let is_own_table = reported.reported_by.binary_search(&index).is_ok();
            counts[index].flagging_peers += (reported.reported_by.len() - usize::from(is_own_table)) as u32;
            if row.failure_flag == FailureFlag::Fail {
                counts[index].fail_votes += voters - usize::from(is_own_table && is_voting[index]);
            }
        }
    }

    for (index, member) in view.members.iter_mut().enumerate() {
        let others = replying_voters - usize::from(is_voting[index] && member.cluster_nodes().is_some());
        member.flagged_by = counts[index].flagging_peers;
        member.is_failed = counts[index].fail_votes * 2 > others;
    }
}

/// How many other nodes flag one member.
#[derive(Clone, Copy, Default)]
struct FlagCounts {
    /// The number of nodes that flag the member PFAIL or FAIL.
    flagging_peers: u32,
    /// The number of voting primaries that flag the member FAIL.
    fail_votes: usize,
}
