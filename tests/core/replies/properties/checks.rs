//! Properties of check results.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::sample::select;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::CheckState;
use rce_diagnosis::checks::{CheckResult, RequiredReplies};

use super::config;
use super::polls::scenario;
use common::analyzed_replies::analyze_replies;
use common::simulated_cluster::{Cluster, Server};

fn poll(replies: &[Replies], polls: u32) -> Arc<PollResult> {
    let result = analyze_replies(replies, AddressTranslator::default(), polls);
    assert!(!result.problems.check_results().is_empty());
    result
}

fn firing(result: &PollResult) -> Vec<&'static str> {
    let firing = result.problems.check_results().iter().filter(|check_result| is_firing(check_result));
    firing.map(|check_result| check_result.check.code).collect()
}

fn is_firing(check_result: &CheckResult) -> bool {
    matches!(check_result.state, CheckState::Firing(_))
}

/// Code and result of every check, as text.
fn result_lines(result: &PollResult) -> Vec<String> {
    result
        .problems
        .check_results()
        .iter()
        .map(|check_result| format!("{}: {:?}", check_result.check.code, check_result.state))
        .collect()
}

proptest! {
    #![proptest_config(config(24))]

    #[test]
    fn healthy_cluster_of_any_size_has_no_finding(
        // Fewer than three primaries, or no replicas, are findings.
        primaries in 3..20u16,
        replicas in 1..4u16,
        server in select(vec![Server::Redis72, Server::Redis84, Server::Valkey9]),
    ) {
        let replies = Cluster::healthy(primaries, replicas).server(server).replies();
        for polls in [1, 2] {
            prop_assert_eq!(firing(&poll(&replies, polls)), Vec::<&str>::new(), "{} polls", polls);
        }
    }

    #[test]
    fn node_order_changes_no_check_result(
        cluster in scenario(), order in Just(Vec::from_iter(0..6usize)).prop_shuffle(),
    ) {
        let replies = cluster.replies();
        let shuffled: Vec<_> = order.into_iter().map(|at| replies[at].clone()).collect();
        prop_assert_eq!(result_lines(&poll(&shuffled, 2)), result_lines(&poll(&replies, 2)));
    }

    #[test]
    fn other_ids_and_addresses_change_only_the_names_in_check_results(cluster in scenario(), number in 1..200u64) {
        let renamed = cluster.renamed_in_order(number * 256);
        // A node without an address is shown by its id. Findings name the first of several nodes as an example, so the
        // order must be the same under the other names.
        let id_sorts_first = |cluster: &Cluster| cluster.id("r3").to_string() < cluster.address("m1").to_string();
        prop_assume!(id_sorts_first(&renamed) == id_sorts_first(&cluster));

        let mut names = BTreeMap::new();
        for name in cluster.names() {
            names.insert(renamed.id(&name).to_string(), cluster.id(&name).to_string());
            names.insert(renamed.address(&name).to_string(), cluster.address(&name).to_string());
            names.insert(renamed.address(&name).host.to_string(), cluster.address(&name).host.to_string());
        }

        // Lists in the order of ids have another order after the renaming, so the sorted words are compared.
        let sorted = |text: String| {
            let separators = [' ', ',', '"', '[', ']', '(', ')', '{', '}'];
            let mut words: Vec<String> = text.split(separators).map(str::to_owned).collect();
            words.sort();
            words
        };
        // Longest first, because 10.9.0.1 is a part of 10.9.0.12.
        let mut pairs: Vec<_> = names.iter().collect();
        pairs.sort_by_key(|(new, _)| std::cmp::Reverse(new.len()));

        let before = result_lines(&poll(&cluster.replies(), 2));
        let after = result_lines(&poll(&renamed.replies(), 2));

        for (one, mut other) in before.into_iter().zip(after) {
            for (new, old) in &pairs {
                other = other.replace(new.as_str(), old);
            }
            prop_assert_eq!(sorted(other), sorted(one));
        }
    }

    #[test]
    fn unreachable_node_clears_no_check_that_needs_a_majority(cluster in scenario(), hidden in 0..6usize) {
        let whole = poll(&cluster.replies(), 2);
        let name = &cluster.names()[hidden];

        let mut replies = cluster.replies();
        let gone = QueryError::Connect("Connection refused".to_owned());
        let one = &mut replies[hidden];
        *one = Replies::from_error(one.target.clone(), one.queried_at, one.duration, gone);
        let less = poll(&replies, 2);

        // Nothing is known about a node that does not reply and that no node table contains.
        prop_assume!(less.view.members.iter().any(|member| member.id == cluster.id(name)));

        let label = cluster.address(name).to_string();
        let reports = |check_result: &CheckResult| {
            check_result.state.findings().iter().any(|f| f.subject.nodes.iter().any(|node| **node == *label))
        };
        let reported = less.problems.check_results().iter().any(reports);
        for (before, after) in whole.problems.check_results().iter().zip(less.problems.check_results()) {
            let needs_majority = before.check.required_replies == RequiredReplies::Majority;
            let cleared = needs_majority && is_firing(before) && after.state == CheckState::Clear;
            prop_assert!(!cleared || reported, "{} without {}: {:?}", before.check.code, name, before.state);
        }
    }
}
