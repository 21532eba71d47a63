//! Completes the signs of a view with those that need the stalls or a list of clients.

use std::collections::BTreeSet;

use super::counter_rates::CounterRates;
use super::load::NodeLoad;
use super::requests::WritePauses;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, ServiceSigns, find_port_zero};

/// Returns the signs of each member, by its index, which is also that of `loads`. A PING may take `max_response` seconds.
pub(super) fn complete_signs(
    view: &ClusterView,
    loads: &[NodeLoad],
    pauses: &WritePauses,
    max_response: f64,
) -> Vec<ServiceSigns> {
    let dead_ends = view.find_dead_ends().into_iter().flat_map(|dead_end| dead_end.owners);
    let dead_ends = BTreeSet::from_iter(dead_ends.map(|owner| owner.id));

    let mut all = view.signs.clone();
    for (member, signs, load) in itertools::izip!(&view.members, &mut all, loads) {
        if !member.owns_slots() {
            continue;
        }

        signs.has_stalled = load.new_stalls.iter().any(|stall| stall.seconds > max_response);
        signs.is_paused |= pauses.paused.contains_key(&member.id);
        signs.turns_clients_away = dead_ends.contains(&member.id)
            || member.announced_address_error.is_some()
            || !find_port_zero(view, member).is_empty()
            || member.snapshot.as_ref().is_some_and(|snapshot| snapshot.has_failed_probe());
    }
    all
}

/// The owners of slots whose requests hang or do not arrive: by this poll, or because they were `interrupted` in earlier ones.
pub(super) fn find_losing_owners(
    view: &ClusterView,
    signs: &[ServiceSigns],
    rates: &[CounterRates],
    interrupted: Vec<NodeId>,
) -> BTreeSet<NodeId> {
    let mut losing = BTreeSet::from_iter(interrupted);
    for (member, signs, rates) in itertools::izip!(&view.members, signs, rates) {
        let has_sign = signs.is_uncovered || signs.is_refusing || signs.is_paused || signs.turns_clients_away;
        if member.owns_slots() && (has_sign || rates.closes_clients()) {
            losing.insert(member.id);
        }
    }
    losing
}
