//! Compares the function libraries of the primaries. Replicas copy those of their primary, but a new shard begins without any.
//! INFO shows only how many libraries and functions there are.

use super::list_members;
use crate::checks::prelude::*;
use crate::checks::settings::config_drift::describe_values;
use rce_cluster::model::formats::join_first;

pub(super) fn compare(context: &Context<'_>, nodes: &[Node<'_>]) -> Option<Finding> {
    // On a managed service, primaries without slots are skipped, because the provider copies the functions to a new shard before it
    // gets slots.
    let is_managed = context.view.facts.is_managed();
    let mut counts: BTreeMap<(u64, u64), Vec<Node<'_>>> = BTreeMap::new();
    for node in
        nodes.iter().filter(|node| node.member.owns_slots() || (node.member.is_primary() && !is_managed))
    {
        if let Some(libraries) = node.member.count_function_libraries() {
            counts.entry((libraries, node.amount("number_of_functions"))).or_default().push(*node);
        }
    }
    if counts.len() < 2 {
        return None;
    }

    let values = counts.iter().map(|(count, nodes)| (describe_count(*count), nodes.clone())).collect();
    let (text, evidence) = describe_values("functions", &values);
    let primaries = list_members(counts.values().flatten().copied());
    let (_, complete) = counts.pop_last()?;
    let are_missing = counts.keys().all(|(libraries, _)| *libraries == 0);
    let lacking = list_members(counts.into_values().flatten());

    let headline = format!("Functions differ between primaries, on {}.", join_first(&lacking, 1));
    let finding = Finding::new(Subject::nodes(&lacking), headline)
        .with_details(format!("Found: {text}."))
        .in_situation(if are_missing { "functions_are_missing" } else { "functions_differ" })
        .with_evidence("functions", evidence)
        .with_nodes(role::SOURCE, complete.first().map(|node| node.member))
        .with_nodes(role::PRIMARY, primaries)
        .with_nodes("LACKING", lacking);
    Some(finding)
}

fn describe_count((libraries, functions): (u64, u64)) -> String {
    if libraries == 0 {
        return "no library".to_owned();
    }
    let libraries = format_count_with(libraries, "library", "libraries");
    format!("{libraries} with {}", format_count(functions, "function"))
}
