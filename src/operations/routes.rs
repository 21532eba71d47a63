//! Decides to which node a key is restored.

use super::topology::set::FULL_COVERAGE;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::{NodeId, SlotDirection};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::shard::{Presence, Votes};

/// Where the keys of a slot belong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// The keys belong to the owner of the slot.
    Owner(Target),
    /// The slot is open. A key that the owner lacks belongs to the target, which needs `ASKING`.
    Moving {
        /// The node that still owns the slot.
        owner: Target,
        /// The node that imports the slot.
        target: Target,
    },
    /// No node can take the keys at the moment. The value is the reason.
    Blocked(String),
}

pub struct Routes {
    routes: Vec<Route>,
    /// For each slot, an index into `routes`.
    by_slot: Vec<usize>,
}

impl Routes {
    pub fn from_view(view: &ClusterView) -> Self {
        let unowned = Route::Blocked("no node owns the slot of a key".to_owned());
        let mut this = Self { routes: vec![unowned], by_slot: vec![0; SLOT_COUNT.into()] };
        for owner in view.owners() {
            let route = find_serving_target(owner).map_or_else(Route::Blocked, Route::Owner);
            this.add(owner.slots.iter(), route);

            let open_slots = owner.cluster_nodes().into_iter().flat_map(|reply| &reply.open_slots);
            for open in open_slots
                .filter(|open| open.direction == SlotDirection::Migrating && owner.slots.contains(open.slot))
            {
                let route = find_moving_route(owner, view.member(open.peer), open.slot);
                this.add([open.slot], route.unwrap_or_else(Route::Blocked));
            }
        }

        // Slots with two primaries are blocked, because the keys would be lost if they went to the primary that loses the slot.
        this.add(
            view.coverage.conflicting.iter(),
            Route::Blocked("two primaries claim the slot of a key".to_owned()),
        );
        this
    }

    fn add(&mut self, slots: impl IntoIterator<Item = u16>, route: Route) {
        for slot in slots {
            self.by_slot[usize::from(slot)] = self.routes.len();
        }
        self.routes.push(route);
    }

    pub fn find(&self, slot: u16) -> &Route {
        &self.routes[self.by_slot[usize::from(slot)]]
    }
}

/// Why the orphaned keys of a node in these slots cannot move now. Each slot must be served by another primary, and must not be migrating.
pub fn describe_unmovable_slot(view: &ClusterView, node: NodeId, slots: &SlotSet) -> Option<String> {
    let routes = Routes::from_view(view);
    let own = view.member(node).and_then(Member::replies_at);
    for slot in slots.iter() {
        let reason = match routes.find(slot) {
            Route::Owner(owner) if Some(owner) != own => continue,
            Route::Owner(_) => "the other nodes report that this node owns it",
            Route::Moving { .. } => "it is migrating. Finish that first, with `repair close-slots`",
            Route::Blocked(reason) => reason,
        };
        return Some(format!("The keys of the slot {slot} cannot move now: {reason}."));
    }
    None
}

/// The primaries that refuse all keys only because they require full coverage, and another shard is down.
pub fn list_owners_awaiting_coverage(view: &ClusterView) -> Vec<Target> {
    let is_stopped = |owner: &&Member| {
        owner.cluster_info().is_some_and(|info| !info.state_ok)
            && owner.setting(FULL_COVERAGE) == Some("yes")
            && view.find_presence(owner) == Presence::Connected
    };
    let is_waiting = view.coverage.count_uncovered() > 0 && Votes::from_working(view).has_quorum();
    if !is_waiting {
        return Vec::new();
    }

    view.owners().filter(is_stopped).filter_map(Member::replies_at).cloned().collect()
}

/// Returns the address of a primary that accepts writes now, or else the reason why it does not.
fn find_serving_target(primary: &Member) -> Result<Target, String> {
    let target = match primary.replies_at() {
        Some(target) if primary.is_up() && !primary.is_loading() => target,
        _ => return Err(format!("{primary} does not reply, or loads its data")),
    };

    if !primary.cluster_info().is_some_and(|info| info.state_ok) {
        return Err(format!("{primary} has cluster_state:fail"));
    }
    if primary.claimed_slots().is_none() {
        return Err(format!("{primary} has become a replica"));
    }
    Ok(target.clone())
}

fn find_moving_route(owner: &Member, target: Option<&Member>, slot: u16) -> Result<Route, String> {
    let imports = |target: &&Member| {
        target.cluster_nodes().is_some_and(|reply| reply.owned_or_importing_slots().contains(slot))
    };
    let target = target.filter(imports);
    let target = target
        .ok_or_else(|| format!("{owner} migrates the slot {slot} to a node that does not import it"))?;
    Ok(Route::Moving { owner: find_serving_target(owner)?, target: find_serving_target(target)? })
}
