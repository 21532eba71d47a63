//! Properties of the whole path from replies to exposition.

use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;

use super::config;
use common::analyzed_replies::{analyze_replies, exposition_of, samples};
use common::simulated_cluster::{Cluster, Server};

const CHANGE_COUNT: usize = 14;

fn apply_change(cluster: Cluster, number: usize) -> Cluster {
    match number {
        0 => cluster.kill("m1"),
        1 => cluster.split(&["m1", "r2"]),
        2 => cluster.claims("r1", 0..=5460),
        3 => cluster.open_slot(100, "m1", "m2"),
        4 => cluster.loading("m3"),
        5 => cluster.seen_from("m2", "r3", FailureFlag::Pfail),
        6 => cluster.unassign(0..=99),
        7 => cluster.hide("r1").offset("r2", 900_000),
        8 => cluster.noaddr("r3"),
        9 => cluster.strangers(&["m2"]),
        10 => cluster.hang("m2").seen_by_all("m2", FailureFlag::Fail),
        11 => cluster.claims("m2", 0..=99),
        12 => cluster.refuse(
            "m3",
            CommandId::Info,
            "NOPERM this user has no permissions to run the 'info' command",
        ),
        _ => cluster.busy("r2").forget("m1", "r2"),
    }
}

pub(super) fn scenario() -> impl Strategy<Value = Cluster> {
    vec(0..CHANGE_COUNT, 0..4).prop_map(|changes| {
        let mut cluster = Cluster::healthy(3, 1);
        for number in changes {
            cluster = apply_change(cluster, number);
        }
        cluster
    })
}

/// Rotates the lines of CLUSTER NODES.
fn rotate_node_lines(mut replies: Replies, by: usize) -> Replies {
    let is_node_table = |answer: &&mut CommandReply| answer.command == CommandId::ClusterNodes;
    if let Some(answer) = replies.command_replies.iter_mut().find(is_node_table)
        && let Some(text) = answer.reply.text()
    {
        let mut lines: Vec<&str> = text.lines().collect();
        let by = by % lines.len();
        lines.rotate_left(by);
        answer.reply = Reply::Bulk((lines.join("\n") + "\n").into_bytes()).into();
    }
    replies
}

/// Adds to all replies of a node what a future version may report: unknown lines, flags, values and settings.
fn add_unknown_fields(mut replies: Replies, at: usize, names: &[String]) -> Replies {
    for reply in &mut replies.command_replies {
        let changed = match (&*reply.reply, reply.command) {
            (Reply::Bulk(text), CommandId::Info | CommandId::ClusterInfo) => {
                let text = String::from_utf8_lossy(text);
                let mut lines: Vec<String> = text.lines().map(add_values).collect();
                let first = usize::from(lines.first().is_some_and(|line| line.starts_with('#')));
                let place = first + at % (lines.len() - first);

                for name in names {
                    lines.insert(place, format!("future_{name}:{name}=1,x=:,"));
                    lines.insert(place, format!("future_{name}_count:18446744073709551616"));
                }

                lines.push(format!("# Future {at}"));
                lines.extend(names.iter().map(|name| format!("future_section_{name}:1")));
                Reply::Bulk((lines.join("\r\n") + "\r\n").into_bytes())
            }
            (Reply::Bulk(text), CommandId::ClusterNodes) => {
                let text = String::from_utf8_lossy(text);
                let flags = format!(",future-{} ", names.len());
                let lines = text.lines().map(|line| {
                    let mut columns: Vec<String> = line.split(' ').map(str::to_owned).collect();
                    columns[2].push_str(flags.trim_end());
                    columns[1].push_str(",,future=1");
                    columns.join(" ") + "\n"
                });
                Reply::Bulk(lines.collect::<String>().into_bytes())
            }
            (Reply::Array(items), CommandId::ConfigGet) => {
                let unknown = names.iter().flat_map(|name| [format!("future-{name}"), "on".to_owned()]);
                let unknown = unknown.map(|text| Reply::Bulk(text.into_bytes()));
                Reply::Array(unknown.chain(items.iter().cloned()).collect())
            }
            (Reply::Array(entries), CommandId::SlotMigrations | CommandId::MigrationStatus) => {
                let add = |entry: &Reply| match entry {
                    Reply::Array(map) => {
                        let unknown = [Reply::Bulk(b"future".to_vec()), Reply::Array(vec![Reply::Nil])];
                        Reply::Array(unknown.into_iter().chain(map.iter().cloned()).collect())
                    }
                    other => other.clone(),
                };
                Reply::Array(entries.iter().map(add).collect())
            }
            _ => continue,
        };
        reply.reply = changed.into();
    }
    replies
}

/// Adds an unknown value to lines such as `slave0:ip=…,port=…` and `db0:keys=…`.
fn add_values(line: &str) -> String {
    let is_list = ["slave0:", "slave1:", "db0:"].iter().any(|start| line.starts_with(start));
    if is_list { format!("{line},future=1") } else { line.to_owned() }
}

/// Number of slots that two or more nodes claim, each in its own node table.
fn conflicting_slots(cluster: &Cluster, viewers: &[String]) -> u32 {
    let mut once = SlotSet::new();
    let mut twice = SlotSet::new();
    for row in viewers.iter().map(|name| cluster.seen(name, name)).filter(|row| row.primary.is_none()) {
        twice = twice.union(&once.intersection(&row.slots));
        once = once.union(&row.slots);
    }
    twice.len()
}

/// Groups of nodes that reach each other, computed slowly: compares all pairs until nothing changes.
fn groups_by_pairs(view: &ClusterView) -> Vec<Vec<usize>> {
    let told: Vec<usize> =
        (0..view.members.len()).filter(|at| view.members[*at].cluster_nodes().is_some()).collect();
    let holds = |viewer: usize, seen: usize| {
        let row = view.members[viewer].cluster_nodes().and_then(|own| own.table.row(view.members[seen].id));
        row.is_some_and(|row| row.failure_flag == FailureFlag::NotFlagged)
    };

    let mut least: BTreeMap<usize, usize> = told.iter().map(|at| (*at, *at)).collect();
    for _ in &told {
        for (a, b) in told.iter().flat_map(|a| told.iter().map(move |b| (*a, *b))) {
            if a != b && holds(a, b) && holds(b, a) {
                let both = least[&a].min(least[&b]);
                least.extend([(a, both), (b, both)]);
            }
        }
    }

    let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (at, least) in &least {
        groups.entry(*least).or_default().push(*at);
    }

    let mut groups: Vec<Vec<usize>> = groups.into_values().collect();
    groups.sort_by_key(|group| (std::cmp::Reverse(group.len()), group[0]));
    groups
}

proptest! {
    #![proptest_config(config(40))]

    #[test]
    fn node_order_and_line_order_change_nothing(
        cluster in scenario(), order in Just(Vec::from_iter(0..6usize)).prop_shuffle(), by in 0..6usize,
    ) {
        let replies = cluster.replies();
        let shuffled: Vec<_> =
            order.into_iter().map(|at| rotate_node_lines(replies[at].clone(), by + at)).collect();

        let expected = exposition_of(&replies);
        prop_assert!(!expected.is_empty());
        prop_assert_eq!(exposition_of(&shuffled), expected);
    }

    #[test]
    fn unknown_fields_of_future_versions_change_nothing(
        cluster in scenario(),
        server in select(vec![Server::Redis72, Server::Redis84, Server::Valkey9]),
        at in 0..500usize,
        names in vec("[a-z_]{1,12}", 1..4),
    ) {
        let mut cluster = cluster.server(server);
        if server != Server::Redis72 {
            cluster = cluster.atomic("m1", "m2", 0..=9, "snapshotting");
        }

        let replies = cluster.replies();
        let newer: Vec<_> =
            replies.iter().map(|replies| add_unknown_fields(replies.clone(), at, &names)).collect();

        let expected = exposition_of(&replies);
        prop_assert!(!expected.is_empty());
        prop_assert_eq!(exposition_of(&newer), expected);
    }

    #[test]
    fn healthy_cluster_of_any_size_has_the_expected_metrics(
        primaries in 1..24u16,
        replicas in 0..4u16,
        server in select(vec![Server::Redis72, Server::Redis84, Server::Valkey9]),
    ) {
        let cluster = Cluster::healthy(primaries, replicas).server(server);

        let samples = samples(&analyze_replies(&cluster.replies(), AddressTranslator::default(), 2));
        let value = |name: &str| samples.value(&format!("rediscluster_{name}"), &[]) as u16;
        let sum = |name: &str| samples.sum(&format!("rediscluster_{name}"), &[]) as u16;
        let nodes = primaries * (1 + replicas);

        for (name, expected) in [
            ("up", 1),
            ("nodes_known", nodes),
            ("nodes_reachable", nodes),
            ("primaries", primaries),
            ("replicas", nodes - primaries),
            ("shards", primaries),
            ("slots_covered", 16384),
            ("slots_contested", 0),
            ("slot_maps", 1),
            ("partitions", 1),
            ("voting_primaries", primaries),
            ("voting_primaries_reachable", primaries),
            ("quorum_size", primaries / 2 + 1),
            ("failovers_total", 0),
        ] {
            prop_assert_eq!(value(name), expected, "{}", name);
        }

        for (name, expected) in [
            ("slots_uncovered", 0),
            ("slots_open", 0),
            ("topology_changes_total", 0),
            ("node_up", nodes),
            ("node_suspected_by", 0),
            ("node_slots_owned", 16384),
        ] {
            prop_assert_eq!(sum(name), expected, "{}", name);
        }
    }

    #[test]
    fn other_ids_and_addresses_change_only_labels(cluster in scenario(), number in 1..200u64) {
        // Multiples of 256: smaller seeds give one name the id of another.
        let renamed = cluster.renamed_in_order(number * 256);
        let mut names = BTreeMap::new();
        for name in cluster.names() {
            names.insert(renamed.id(&name).to_string(), cluster.id(&name).to_string());
            names.insert(renamed.address(&name).host.to_string(), cluster.address(&name).host.to_string());
        }

        let mut text = exposition_of(&renamed.replies());
        for (new, old) in &names {
            // The texts of alerts name nodes, too, and their files have the beginning of an id.
            text = text.replace(new, old).replace(&format!("keys-{new:.8}"), &format!("keys-{old:.8}"));
        }

        // A node without an address is shown by its id, so its lines have another position.
        let before = exposition_of(&cluster.replies());
        // A shard without an id of its own has the smallest node id, which is that of another node after the renaming.
        let lines = |text: &str| {
            let mut masked = text.to_owned();
            for id in names.values() {
                masked = masked.replace(&format!("shard=\"{id}"), "");
            }
            masked.lines().map(str::to_owned).collect::<BTreeSet<String>>()
        };

        let before = lines(&before);
        let after = lines(&text);
        prop_assert!(!before.is_empty());

        let differing: Vec<_> = before.symmetric_difference(&after).collect();
        prop_assert!(differing.is_empty(), "{:#?}", differing);
    }

    #[test]
    fn slot_conflict_remains_while_two_claimants_reply(cluster in scenario(), hidden in 0..6usize) {
        let names = cluster.names();
        let mut replies = cluster.replies();
        let gone = QueryError::Connect("Connection refused".to_owned());
        replies[hidden] = Replies::from_error(
            replies[hidden].target.clone(), replies[hidden].queried_at, replies[hidden].duration, gone,
        );

        let result = analyze_replies(&replies, AddressTranslator::default(), 1);

        let mut replying = Vec::new();
        for (name, replies) in names.iter().zip(&replies) {
            let answer = replies.reply_to(CommandId::ClusterNodes);
            let has_node_table = answer.is_some_and(|answer| answer.reply.text().is_some());
            if has_node_table && replies.error.is_none() {
                replying.push(name.clone());
            }
        }
        prop_assert!(!replying.contains(&names[hidden]));

        let samples = samples(&result);
        let contested = samples.find("rediscluster_slots_contested", &[]).map(|slots| slots as u32);
        let conflicting = conflicting_slots(&cluster, &replying);
        prop_assert_eq!(contested, (conflicting > 0 || result.has_majority).then_some(conflicting));

        let label = cluster.address(&names[hidden]).to_string();
        let up = samples.find("rediscluster_node_up", &[("redis_node", &label)]);
        prop_assert!(up.is_none_or(|up| up == 0.0), "the hidden node must be down or unknown");
    }

    #[test]
    fn partition_groups_are_connected_components(
        cluster in scenario(), flagged in vec((0..6usize, 1..6usize), 0..16),
    ) {
        let names = cluster.names();
        let mut cluster = cluster;
        for (viewer, step) in flagged {
            cluster = cluster.seen_from(&names[viewer], &names[(viewer + step) % 6], FailureFlag::Pfail);
        }

        let result = analyze_replies(&cluster.replies(), AddressTranslator::default(), 1);

        prop_assert_eq!(&result.view.partitions, &groups_by_pairs(&result.view));
    }

    #[test]
    fn covered_and_uncovered_slots_add_up_in_every_scenario(cluster in scenario()) {
        let samples = samples(&analyze_replies(&cluster.replies(), AddressTranslator::default(), 2));
        let value = |name: &str| samples.value(&format!("rediscluster_{name}"), &[]);
        let find = |name: &str| samples.find(&format!("rediscluster_{name}"), &[]);

        let by_reason = samples.all("rediscluster_slots_uncovered", &[]).map(|(_, slots)| slots);
        let uncovered = by_reason.reduce(|a, b| a + b);
        prop_assert_eq!(find("slots_covered"), uncovered.map(|slots| 16384.0 - slots));

        prop_assume!(find("nodes_known").is_some());
        if let Some(reachable) = find("voting_primaries_reachable") {
            prop_assert!(reachable <= value("voting_primaries"));
        }
        prop_assert!(value("nodes_reachable") <= value("nodes_known"));
        prop_assert!(value("primaries") + value("replicas") <= value("nodes_known"));
        prop_assert!(value("quorum_size") * 2.0 > value("voting_primaries"));
    }
}
