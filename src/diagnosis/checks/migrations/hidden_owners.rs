//! Recognises a migration target that has missed the failover of its source. It knows no working owner of the slots that it imports, so
//! it refuses commands. Other checks report these symptoms, and use this module to name the open slots as the cause.

use crate::checks::node_states::with_absent_nodes;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::find_hidden_owners;

/// Names an open import as the cause in a finding, if the imports of these `nodes` explain all of these `slots`. The finding then
/// gets the steps that finish the first of these migrations. Its check needs the situation `import_hides_the_owner`.
pub(in crate::checks) fn explain_by_import(
    context: &Context<'_>,
    nodes: &[&Member],
    slots: &SlotSet,
    finding: Finding,
) -> Finding {
    let hidden = nodes.iter().map(|node| find_hidden_owners(context.view, node)).collect_vec();
    let explained = SlotSet::from_slots(hidden.iter().flatten().map(|(slot, _)| *slot));
    let is_explained = !slots.is_empty() && slots.difference(&explained).is_empty();
    if !is_explained {
        return finding;
    }

    let first = nodes.iter().zip(&hidden).find_map(|(target, hidden)| Some((*target, *hidden.first()?)));
    let Some((target, (slot, owner))) = first else { return finding };

    let details = format!("{target} still imports slot {slot}, and has missed that {owner} owns it now.");
    with_absent_nodes(context, finding.with_details(details), &[owner, target])
        .in_situation("import_hides_the_owner")
        .with_nodes(role::OWNER, [owner])
        .with_nodes(role::TARGET, [target])
}
