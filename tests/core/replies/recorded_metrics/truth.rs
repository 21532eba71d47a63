//! Compares the metrics of all recorded states with facts from the recording, `_truth.json`, and with an independent,
//! simple parser of the recorded node tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::migration::OpenMigration;
use serde_json::Value;

use super::poll_once;
use common::analyzed_replies::{CLUSTER, samples};
use common::captures::{State, states};
use common::naive_parser::{Files, NaiveRow};
use common::samples::Samples;

/// A recorded state with its result and its metrics.
struct ExportedState {
    state: State,
    result: Arc<PollResult>,
    samples: Samples,
}

impl ExportedState {
    fn of(state: State) -> Self {
        let result = poll_once(&state);
        let samples = samples(&result);
        Self { state, result, samples }
    }

    /// The value of a cluster metric.
    fn value(&self, name: &str) -> u64 {
        self.samples.value(&format!("rediscluster_{name}"), &[("redis_cluster", CLUSTER)]) as u64
    }

    /// A number of slots. Without the replies of a majority, it is absent in place of 0.
    fn count_slots(&self, name: &str, labels: &[(&str, &str)]) -> u64 {
        let count = self.samples.find(&format!("rediscluster_{name}"), labels);
        assert!(count.is_some() || !self.result.has_majority, "{}: no {name}", self.state);
        count.unwrap_or(0.0) as u64
    }

    /// The value of a node metric, if it exists.
    fn node_value(&self, name: &str, member: &Member) -> Option<f64> {
        self.samples.find(&format!("rediscluster_{name}"), &[("redis_node", &member.label)])
    }

    fn observed(&self, key: &str) -> &Value {
        &self.state.truth["observed"][key]
    }

    /// Finds a node by the name of its process or by the first digits of its id, as the recording does.
    fn member(&self, name: &str) -> Option<&Member> {
        let id = self.state.truth["nodes"][name]["id"].as_str().unwrap_or(name);
        self.result.view.members.iter().find(|member| member.id.to_string().starts_with(id))
    }

    fn observed_entries(&self, key: &str) -> Vec<(&str, &Value)> {
        let told = self.observed(key).as_object();
        told.into_iter().flatten().map(|(name, value)| (name.as_str(), value)).collect()
    }

    /// The node tables of all nodes that replied, by node id.
    fn node_tables(&self) -> BTreeMap<String, Vec<NaiveRow>> {
        let mut tables = BTreeMap::new();
        for (name, replies) in self.state.nodes() {
            let files = Files::new(self.state.dir.join(name));
            let text = files.text("CLUSTER_NODES").filter(|text| text.contains("myself"));
            if replies.error.is_none() && text.is_some() {
                let rows = files.rows();
                tables.insert(myself(&rows).id.clone(), rows);
            }
        }

        // A new node at the address of another is a separate cluster until it joins.
        let is_member = |id: &String, rows: &[NaiveRow]| {
            rows.len() > 1 || !myself(rows).slots.is_empty() || count_tables_with(&tables, id) > 1
        };
        let here: BTreeSet<String> =
            tables.iter().filter(|(id, rows)| is_member(id, rows)).map(|(id, _)| id.clone()).collect();
        tables.retain(|id, _| here.contains(id));
        tables
    }
}

fn count_tables_with(tables: &BTreeMap<String, Vec<NaiveRow>>, id: &str) -> usize {
    tables.values().filter(|rows| rows.iter().any(|row| row.id == id)).count()
}

fn myself(rows: &[NaiveRow]) -> &NaiveRow {
    rows.iter().find(|row| has(row, "myself")).unwrap()
}

fn has(row: &NaiveRow, flag: &str) -> bool {
    row.flags.iter().any(|have| have == flag)
}

/// Parses slots such as `0-5460, 6000`.
fn slots(text: &str) -> BTreeSet<u16> {
    let ranges = text.split([' ', ',']).filter(|range| !range.is_empty());
    let ends = ranges.map(|range| range.split_once('-').unwrap_or((range, range)));
    ends.flat_map(|(first, last)| first.parse::<u16>().unwrap()..=last.parse().unwrap()).collect()
}

type Compare = fn(&ExportedState) -> Vec<String>;

const COMPARISONS: [(&str, Compare); 5] = [
    ("slots", compare_slots),
    ("open slots", compare_open_slots),
    ("flags", compare_flags),
    ("nodes", compare_nodes),
    ("view", compare_cluster_view),
];

/// Shows all differences of all states at once.
#[test]
fn metrics_match_the_recorded_facts() {
    let mut differences = Vec::new();
    let mut count = 0;

    for case in states().into_iter().map(ExportedState::of) {
        count += 1;
        super::findings::assert_consistent(&case.result, &case.samples, &case.state.to_string());
        for (about, compare) in COMPARISONS {
            for what in compare(&case) {
                differences.push(format!("{}: {about}: {what}", case.state));
            }
        }
    }

    assert!(count >= 386, "{count} states");
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}

fn compare<T: PartialEq + std::fmt::Debug>(
    differences: &mut Vec<String>,
    what: &str,
    actual: T,
    expected: T,
) {
    if actual != expected {
        differences.push(format!("{what} is {actual:?}, not {expected:?}"));
    }
}

fn compare_slots(case: &ExportedState) -> Vec<String> {
    let mut differences = Vec::new();
    let claimed_twice: BTreeSet<u16> = case
        .observed_entries("slots_claimed_by_two_masters_in_their_own_view")
        .into_iter()
        .flat_map(|(_, text)| slots(text.as_str().unwrap()))
        .collect();
    let contested = case.count_slots("slots_contested", &[]);
    compare(&mut differences, "contested", contested, claimed_twice.len() as u64);

    let reasons = [
        "unassigned",
        "owner_failed",
        "owner_unreachable",
        "owner_unresponsive",
        "owner_loading",
        "owner_gone",
    ];
    let by_reason = reasons.map(|reason| case.count_slots("slots_uncovered", &[("reason", reason)]));
    let covered = case.count_slots("slots_covered", &[]);
    let known = if case.result.uncovered.is_some() { 16384 } else { 0 };
    compare(&mut differences, "covered and uncovered", covered + by_reason.iter().sum::<u64>(), known);

    let coverage = &case.result.view.coverage;
    let unclaimed = slots(case.observed("slots_no_answering_master_claims").as_str().unwrap_or(""));
    // An unclaimed slot is uncovered, unless its owner does not reply and its peers have not flagged it.
    let orphans: BTreeSet<u16> = coverage.unassigned.iter().collect();
    if !orphans.is_subset(&unclaimed) {
        differences.push(format!("unassigned {} is claimed", coverage.unassigned));
    }
    let unreachable: BTreeSet<u16> = coverage.owner_unreachable.iter().collect();
    if !unreachable.is_subset(&unclaimed) {
        differences.push(format!("unreachable {} is claimed", coverage.owner_unreachable));
    }

    let healthy = case.observed_entries("flags_seen").is_empty() && unclaimed.is_empty();
    if healthy && case.state.truth["truth"]["findings"].as_array().unwrap().is_empty() {
        compare(&mut differences, "covered", covered, known);
    }

    // All slots of a failed primary without a replacement are uncovered, also if it still replies behind a partition.
    let failed = case.state.truth["truth"]["findings"].to_string();
    if failed.contains("served by a failed master") || failed.contains("lost\"") {
        let [_, owner_failed, owner_unreachable, ..] = by_reason;
        let lost = owner_failed + owner_unreachable;
        compare(&mut differences, "any slots lost", lost > 5000, true);
    }
    differences
}

fn compare_open_slots(case: &ExportedState) -> Vec<String> {
    let mut differences = Vec::new();
    let shown = case.observed("open_slots").as_array();
    let open: BTreeSet<String> = shown
        .into_iter()
        .flatten()
        .map(|text| text.as_str().unwrap().split(' ').nth(2).unwrap().to_owned())
        .collect();
    let exported = case.count_slots("slots_open", &[("mechanism", "setslot")]);
    compare(&mut differences, "open", exported, open.len() as u64);

    let findings = case.state.truth["truth"]["findings"].to_string();
    let slots_of_job = |job: &str, slots: u64| if findings.contains(job) { slots } else { 0 };
    let atomic = slots_of_job("slot migration running 0-199", 200) + slots_of_job("job 300-310", 11);
    compare(&mut differences, "atomic", case.count_slots("slots_open", &[("mechanism", "atomic")]), atomic);

    // Keys were counted where the recording has the counts of an open slot.
    let source = |migration: &&OpenMigration| {
        let id = migration.source.map(|id| id.to_string());
        let nodes = case.state.truth["nodes"].as_object().unwrap();
        nodes.iter().find(|(_, node)| node["id"].as_str() == id.as_deref()).map(|(name, _)| name.clone())
    };
    for migration in case.result.history.migrations.iter().filter(|m| m.keys_remaining.is_some()) {
        let Some(name) = source(&migration) else { continue };
        let slot = migration.slots.iter().next().unwrap().to_string();
        if let Some(keys) = case.state.truth["truth"]["keys"][&slot][&name].as_u64() {
            compare(&mut differences, "keys remaining", migration.keys_remaining, Some(keys));
        }
    }
    differences
}

fn compare_flags(case: &ExportedState) -> Vec<String> {
    let mut differences = Vec::new();
    let mut suspicions: BTreeMap<String, u32> = BTreeMap::new();
    let answering = case.node_tables();
    for (viewer, flags) in case.observed_entries("flags_seen") {
        let id = case.state.truth["nodes"][viewer]["id"].as_str().unwrap();
        assert!(answering.contains_key(id), "{}: {viewer} has flagged others, but did not reply", case.state);
        for (name, flag) in flags.as_object().unwrap() {
            if flag.as_str().unwrap().split(',').any(|flag| matches!(flag, "fail" | "fail?")) {
                *suspicions.entry(name.clone()).or_default() += 1;
            }
        }
    }

    let mut flagged = 0;
    for (name, count) in &suspicions {
        let Some(member) = case.member(name) else {
            differences.push(format!("{name} is flagged, but not a member"));
            continue;
        };
        flagged += u64::from(*count);
        compare(&mut differences, name, member.flagged_by, *count);
    }

    let all = case.samples.sum("rediscluster_node_suspected_by", &[("redis_cluster", CLUSTER)]);
    compare(&mut differences, "all flags", all as u64, flagged);
    differences
}

fn compare_nodes(case: &ExportedState) -> Vec<String> {
    let mut differences = Vec::new();
    let mut epochs = BTreeSet::new();
    let silent: Vec<&str> =
        case.observed_entries("no_usable_topology_from").into_iter().map(|(name, _)| name).collect();

    for (name, text) in case.observed_entries("cluster_state") {
        // `ok known=6 size=3 epoch=1/6`
        let words: Vec<&str> = text.as_str().unwrap().split([' ', '=', '/']).collect();
        epochs.insert(words.last().unwrap().parse::<u64>().unwrap());
        let Some(member) = case.member(name).filter(|member| member.is_up()) else { continue };
        let exported = |metric: &str| case.node_value(metric, member).unwrap() as u64;
        compare(&mut differences, name, exported("node_cluster_state_ok"), u64::from(words[0] == "ok"));
        compare(&mut differences, name, exported("node_known_nodes"), words[2].parse().unwrap());
    }

    if let Some(epoch) = epochs.last() {
        compare(&mut differences, "epoch", case.value("current_epoch"), *epoch);
    }

    for name in silent {
        let up = case.member(name).and_then(|member| case.node_value("node_up", member));
        compare(&mut differences, name, up.unwrap_or(0.0) as u64, 0);
    }

    for (name, text) in case.observed_entries("replication") {
        let text = text.as_str().unwrap();
        let Some(member) = case.member(name).filter(|member| member.is_up()) else { continue };
        let labels = [("redis_node", &*member.label)];
        let role = case.samples.label("rediscluster_node_info", &labels, "role");
        let link = case.node_value("node_replication_link_up", member);
        let expected = text.strip_prefix("link ").map(|rest| f64::from(u8::from(rest.starts_with("up"))));
        compare(&mut differences, name, link, expected);

        let own = member.cluster_nodes().and_then(|view| view.own_row()?.role);
        // During a failover INFO and CLUSTER NODES of one node may have been recorded before and after it.
        compare(&mut differences, name, Some(role.as_str()), own.map(Role::as_str));
    }
    differences
}

fn compare_cluster_view(case: &ExportedState) -> Vec<String> {
    let mut differences = Vec::new();
    let tables = case.node_tables();
    if tables.is_empty() {
        return differences;
    }

    let named: BTreeSet<&str> =
        tables.values().flatten().filter(|row| !has(row, "handshake")).map(|row| row.id.as_str()).collect();
    compare(&mut differences, "nodes known", case.value("nodes_known"), named.len() as u64);

    let maps: BTreeSet<Vec<(&str, &[u16])>> = tables
        .values()
        .map(|rows| {
            let owners = rows.iter().filter(|row| !row.slots.is_empty());
            let mut map: Vec<_> = owners.map(|row| (row.id.as_str(), &row.slots[..])).collect();
            map.sort_unstable();
            map
        })
        .collect();
    compare(&mut differences, "slot maps", case.value("slot_maps"), maps.len() as u64);
    compare(&mut differences, "partitions", case.value("partitions"), partitions(&tables));
    differences
}

/// Number of groups of nodes that see each other as alive, directly or through others.
fn partitions(tables: &BTreeMap<String, Vec<NaiveRow>>) -> u64 {
    let alive = |viewer: &str, id: &str| {
        let row = tables[viewer].iter().find(|row| row.id == id);
        row.is_some_and(|row| !has(row, "fail") && !has(row, "fail?"))
    };

    let mut left: BTreeSet<&str> = tables.keys().map(String::as_str).collect();
    let mut groups = 0;
    while let Some(first) = left.pop_first() {
        groups += 1;
        let mut reached = vec![first];
        while let Some(viewer) = reached.pop() {
            let connected: Vec<&str> =
                left.iter().copied().filter(|id| alive(viewer, id) && alive(id, viewer)).collect();
            for node in connected {
                left.remove(node);
                reached.push(node);
            }
        }
    }
    groups
}
