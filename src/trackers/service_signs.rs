//! Completes the `ServiceSigns` of a view, which show that a node does not serve its clients, with stalls, write pauses and addresses that
//! clients cannot reach.

use std::collections::BTreeSet;

use super::counter_rates::CounterRates;
use super::load::NodeLoad;
use super::requests::WritePauses;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, ServiceSigns, find_port_zero};

/// Returns the complete signs of each member. The result and `loads` are by index of the member. A stall counts if it is longer than
/// `max_response` seconds.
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

/// Finds the owners of slots that lose requests: those with a sign of that in this poll, and those that earlier polls have shown as
/// `interrupted`.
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
