//! The roles in the procedure in which a person chooses between the RDB file of a stopped primary and the copy of a replica.

use super::{Call, promotions};
use crate::advice::placeholders::{MAX_NAMED_NODES, find_nodes, find_values, to_code};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, Roles, role};
use rce_cluster::shard::{find_root, list_replicas};

/// Assigns the roles for the choice between two copies. The argument has the stopped primaries. A primary needs a choice only if
/// one of its replicas has the role `RIVAL`.
pub(super) fn choose_copy(call: &Call<'_>) -> Roles {
    let view = call.view;
    let primaries = call.nodes(0);

    let mut compared = Vec::new();
    let mut postponed = Vec::new();
    let mut preferred = Vec::new();
    let mut starting = Vec::new();
    let mut with_files = Vec::new();
    for rival in find_nodes(role::RIVAL, &call.finding.roles, view) {
        let Some(primary) = find_root(view, rival) else { continue };
        if primaries.iter().all(|it| it.id != primary.id) {
            continue;
        }

        compared.push(primary);
        if call.has_role(rival, role::PREFERRED) {
            compared.push(rival);
            postponed.push(primary);
            preferred.push(rival);
        } else {
            // Before the primary starts, its other replicas must be saved, too. They are added here, so that one step saves them all.
            let replicas = list_replicas(view, primary);
            compared.extend(replicas.filter(|it| it.id == rival.id || call.has_role(it, role::UNSAVED)));
            starting.push(primary);
            with_files.push(rival);
        }
    }

    promotions::name_replacements(call, &with_files)
        .with_nodes("COMPARED", compared)
        .with_nodes(role::POSTPONED, postponed)
        .with_nodes(role::PREFERRED, preferred)
        .with_nodes(role::STARTING, starting)
}

/// Writes sentences that compare the age of a stopped primary's RDB file with the age of its replica's copy. They cover the first few of
/// `nodes` that have the role `RIVAL`. Returns `None` if no node has that role.
pub(in crate::advice) fn describe_ages(
    nodes: &[&Member],
    finding: &Finding,
    view: &ClusterView,
) -> Option<String> {
    let file_ages = find_values(role::FILE_AGES, &finding.roles, view);
    let rival_ages = find_values(role::RIVAL_AGES, &finding.roles, view);
    let ages = file_ages.into_iter().zip(rival_ages);

    let mut pairs = Vec::new();
    for (rival, (file_age, rival_age)) in find_nodes(role::RIVAL, &finding.roles, view).into_iter().zip(ages)
    {
        if nodes.iter().any(|node| node.id == rival.id)
            && let Some(primary) = find_root(view, rival)
        {
            pairs.push(format!(
                "{} {file_age}. {} {rival_age}.",
                to_code(&primary.label),
                to_code(&rival.label)
            ));
        }
    }

    pairs.truncate(MAX_NAMED_NODES);
    if pairs.is_empty() { None } else { Some(pairs.join(" ")) }
}
