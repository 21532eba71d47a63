//! An anonymised capture has the findings of the original, and none of its names.

use std::collections::BTreeSet;

use itertools::Itertools;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::{Address, AddressTranslator, is_loopback};
use rce_cluster::model::hosts::Hosts;
use rce_cluster::model::reply::Reply;
use rce_output::status::check_report::compute_verdict;
use rce_polling::capture::Anonymiser;

use super::config;
use super::polls::scenario;
use common::analyzed_replies::analyze_replies;
use common::simulated_cluster::Cluster;

const NODES: usize = 6;

/// Host names that are also words, or parts of words, in the replies of every server.
const COMMON_WORDS: [&str; 16] = [
    "db0",
    "master",
    "slave",
    "slave0",
    "connected",
    "fail",
    "myself",
    "ok",
    "up",
    "online",
    "noeviction",
    "yes",
    "loading",
    "cluster",
    "e",
    "1",
];

/// Hosts that no reply has for another reason. Some begin with another one, or have the form of a substitute.
const PRIVATE_HOSTS: [&str; 10] = [
    "10.0.0.1",
    "10.0.0.2",
    "192.168.7.1",
    "192.168.7.12",
    "127.0.0.1",
    "2001:db8::7",
    "orders",
    "orders-1.shop.internal",
    "orders-0.orders.shop.svc.cluster.local",
    "orders.abc123.use1.cache.amazonaws.com",
];

const PRIVATE_USER: &str = "accounting";
const PRIVATE_ZONE: &str = "basement";

/// Clusters with faults. Several nodes can share a host, and each node announces a host name of its own.
fn named_cluster() -> impl Strategy<Value = Cluster> {
    let all = [&COMMON_WORDS[..], &PRIVATE_HOSTS, &["localhost"]].concat();
    let hosts = vec(select(all.clone()), NODES);
    let hostnames = subsequence(all, NODES).prop_shuffle();
    let os = select(vec!["Linux 6.1.0 x86_64", "Amazon MemoryDB"]);

    (scenario(), hosts, hostnames, os).prop_map(|(mut cluster, hosts, hostnames, os)| {
        for (index, name) in cluster.names().iter().enumerate() {
            let host = hosts[index];
            cluster = cluster
                .at(name, &Address::new(host, 7000 + index as u16))
                .hostname(name, hostnames[index])
                .setting(name, "cluster-announce-ip", host)
                .info(name, "listener0", &format!("name=tcp,bind={host},port=7000"))
                .info(name, "db0", "keys=777,expires=0,avg_ttl=0")
                .info(name, "os", os)
                .info(name, "availability_zone", PRIVATE_ZONE);
        }

        let denial = format!("NOPERM User {PRIVATE_USER} has no permissions to run the 'time' command");
        cluster.user("m1", PRIVATE_USER).refuse("m2", CommandId::Time, &denial).refuse(
            "m2",
            CommandId::LastSave,
            &format!("ERR no route to {}:7000.", hosts[0]),
        )
    })
}

fn anonymise(cluster: &Cluster) -> Vec<Replies> {
    let mut replies = cluster.replies();
    Anonymiser::from_replies(&replies).anonymise(&mut replies);
    replies
}

/// Describes a result without its names. A node is known by the rank of its id.
fn describe(result: &PollResult) -> BTreeSet<String> {
    let view = &result.view;
    let members = view.members.iter().sorted_by_key(|member| member.id).collect_vec();
    let hosts = Hosts::new(view, &result.limits);

    let mut facts = BTreeSet::from([
        format!("verdict {}", compute_verdict(result).as_str()),
        format!("service {}", view.facts.service.name),
    ]);
    for (rank, member) in members.iter().enumerate() {
        let is_local = member.announced_address.as_ref().map(|address| is_loopback(&address.host));
        let machine = hosts.host(member).map(|host| (host.is_machine, host.nodes.len()));
        let state = (member.role, member.keys(), member.is_link_up(), member.error_cause());
        facts.insert(format!("node {rank}: {state:?} {is_local:?} {machine:?}"));
    }

    for check_result in result.problems.check_results() {
        let code = check_result.check.code;
        facts.insert(format!("{code}: {:?}", std::mem::discriminant(&check_result.state)));
        for finding in check_result.state.findings() {
            let ranks = members.iter().positions(|member| finding.subject.nodes.contains(&member.label));
            facts.insert(format!("{code} {}: {:?}", finding.situation, ranks.collect_vec()));
        }
    }
    facts
}

/// All words in the targets, errors and replies. Hosts keep their dots and hyphens.
fn list_words(replies: &[Replies]) -> BTreeSet<String> {
    let mut bytes = Vec::new();
    for node in replies {
        bytes.extend(format!(" {} {:?} ", node.target, node.error).bytes());
        for found in &node.command_replies {
            Reply::write_resp(&found.reply, &mut bytes);
        }
    }

    let text = String::from_utf8(bytes).unwrap();
    let words = text.split(|c: char| !c.is_alphanumeric() && !".-".contains(c));
    words.map(|word| word.trim_matches(['.', '-']).to_owned()).collect()
}

proptest! {
    #![proptest_config(config(32))]

    #[test]
    fn anonymised_replies_give_the_same_findings(cluster in named_cluster()) {
        let original = analyze_replies(&cluster.replies(), AddressTranslator::default(), 2);

        let anonymised = analyze_replies(&anonymise(&cluster), AddressTranslator::default(), 2);

        let [original, anonymised] = [original, anonymised].map(|result| describe(&result));
        let differences = original.symmetric_difference(&anonymised).collect_vec();
        prop_assert!(differences.is_empty(), "{differences:#?}");
    }

    #[test]
    fn anonymised_replies_have_none_of_the_names(cluster in named_cluster()) {
        let original = list_words(&cluster.replies());
        let ids = cluster.names().iter().map(|name| cluster.id(name).to_string()).collect_vec();
        let others = [PRIVATE_USER, PRIVATE_ZONE, "db8"];
        let names = ids.iter().map(String::as_str).chain(PRIVATE_HOSTS).chain(others);
        let present = names.filter(|name| original.contains(*name)).collect_vec();

        let replies = anonymise(&cluster);

        let words = list_words(&replies);
        prop_assert!(present.len() > 2, "{present:?}");
        for name in present {
            prop_assert!(!words.contains(name), "{name}");
        }

        // A common word stays in the replies, but is no longer the host of a node.
        let view = &analyze_replies(&replies, AddressTranslator::default(), 1).view;
        let rows = view.node_tables.iter().flat_map(|reported| &reported.table.rows);
        let listed = rows.flat_map(|row| [row.hostname.clone(), row.address.clone().map(|it| it.host)]);
        let called = view.members.iter().map(|member| member.called_address().map(|it| it.host));
        for host in listed.chain(called).flatten() {
            prop_assert!(!COMMON_WORDS.contains(&&*host), "{host}");
        }
    }
}
