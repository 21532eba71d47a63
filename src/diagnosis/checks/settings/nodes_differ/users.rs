//! Compares the names of users, among the nodes that allow ACL USERS. Their passwords and permissions are not read.

use std::sync::Arc;

use super::{list_members, start_finding};
use crate::checks::prelude::*;
use rce_cluster::model::control_characters::replace_control_characters;

/// Number of users in the evidence and in the steps.
const MAX_USERS: usize = 10;

/// Number of characters at which a user name is cut off in the summary and the evidence.
const LONGEST_NAME: usize = 64;

/// The finding about the users of `sources` that not all `nodes` have.
pub(super) fn compare(sources: &[Node<'_>], nodes: &[Node<'_>]) -> Option<Finding> {
    let all = nodes.iter().filter_map(|node| Some((*node, read_names(*node)?))).collect_vec();
    // Nodes with the same users share one list, so that there are few lists to search.
    let lists =
        all.iter().map(|(_, names)| *names).ordered_by_key(|names| Arc::as_ptr(names)).dedup().collect_vec();
    if lists.len() < 2 {
        return None;
    }

    let wanted = sources.iter().filter_map(|node| read_names(*node));
    let wanted = wanted.ordered_by_key(|names| Arc::as_ptr(names)).dedup().flat_map(|names| names.iter());
    let differing: BTreeSet<&String> =
        wanted.filter(|name| lists.iter().any(|list| !list.contains(*name))).collect();

    let mut differences = Vec::new();
    let mut evidence = Vec::new();
    let mut sources = Vec::new();
    let mut names = Vec::new();
    let mut missing = Vec::new();

    for name in differing.iter().take(MAX_USERS) {
        let (having, lacking): (Vec<_>, Vec<_>) = all.iter().partition(|(_, names)| names.contains(*name));
        let shown: String = replace_control_characters(name).chars().take(LONGEST_NAME).collect();
        differences.push(match &lacking[..] {
            [(node, _)] => format!("{shown} (missing on {node})"),
            _ => format!("{shown} (missing on {} of {} nodes)", lacking.len(), all.len()),
        });

        evidence.push((shown, EvidenceValue::list(lacking.iter().map(|(node, _)| node))));
        sources.extend(having.first().map(|(node, _)| node.member));
        names.push(quote_for_shell(name).into_owned());
        missing.extend(lacking.iter().map(|(node, _)| (*node, quote_for_shell(name).into_owned())));
    }
    if differences.is_empty() {
        return None;
    }

    let lacking = list_members(missing.iter().map(|(node, _)| *node));
    let finding = start_finding(&lacking, "user", differing.len(), &differences)
        .in_situation("users_differ")
        .with_map("missing_users", evidence)
        .with_nodes(role::SOURCE, sources)
        .with_words("SOURCE_USER", names)
        .with_nodes("CHANGE", missing.iter().map(|(node, _)| node.member))
        .with_words("USER_NAME", missing.into_iter().map(|(_, name)| name).collect())
        .with_nodes("LACKING", lacking);
    Some(finding)
}

fn read_names(node: Node<'_>) -> Option<&Arc<BTreeSet<String>>> {
    node.snapshot.user_names.as_ref().ok()
}
