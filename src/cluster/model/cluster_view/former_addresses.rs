//! The addresses that members had before the node tables lost them, and all addresses at which the next poll queries a node.
//!
//! Peers drop the address of a node as soon as a server with another id replies there. That can happen before any poll has seen this
//! server, so the exporter goes on querying the address. It stops when the server there refuses the login, because each further try
//! would send the password to a stranger.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::member::FormerAddress;
use super::{ClusterView, Member};
use crate::model::address::Target;
use crate::model::errors::ErrorCause;
use crate::model::node_snapshot::NodeSnapshot;

/// How long a former address is queried while nothing replies there, in seconds. Kubernetes waits up to five minutes before it starts a
/// container again.
const MAX_SILENCE: f64 = 360.0;

/// Sets `former_address` for each member whose address the node tables have lost, so that the exporter goes on querying there.
pub(super) fn keep_former_addresses(
    view: &mut ClusterView,
    previous: &ClusterView,
    all_snapshots: &[Arc<NodeSnapshot>],
) {
    let now = view.polled_at;
    // A refusal shows a stranger only while the cluster itself accepts the login.
    let is_login_accepted = view.count_reachable() > 0;
    for member in view.members.iter_mut().filter(|member| member.target.is_none()) {
        let Some(before) = previous.member(member.id) else { continue };
        let lost =
            before.target.clone().map(|target| FormerAddress { target, used_at: now, has_stranger: false });
        let Some(mut former) = lost.or_else(|| before.former_address.clone()) else { continue };

        let there = all_snapshots.iter().find(|snapshot| snapshot.target == former.target);
        if let Some(id) = there.and_then(|snapshot| snapshot.id()) {
            // The address belongs to another cluster now.
            if view.non_members.iter().any(|node| node.id == id && node.node_count > 1) {
                continue;
            }
            former.used_at = now;
            former.has_stranger = false;
        }

        let cause = there.and_then(|snapshot| snapshot.error_cause);
        former.has_stranger |= is_login_accepted && cause.is_some_and(ErrorCause::is_password_refused);
        if former.has_stranger || now.seconds_since(former.used_at) <= MAX_SILENCE {
            member.former_address = Some(former);
        }
    }
}

impl Member {
    /// The address of the member, or else the address that it had before the node tables lost it.
    pub(super) fn last_target(&self) -> Option<&Target> {
        self.target.as_ref().or(self.former_address.as_ref().map(|former| &former.target))
    }
}

impl ClusterView {
    /// Lists the former addresses of members at which a server has refused the login, unless another member has the address now.
    pub fn list_strangers(&self) -> BTreeSet<&Target> {
        let former = self.members.iter().filter_map(|member| member.former_address.as_ref());
        let mut strangers: BTreeSet<_> = former.filter(|it| it.has_stranger).map(|it| &it.target).collect();
        for target in self.members.iter().filter_map(|member| member.target.as_ref()) {
            strangers.remove(target);
        }
        strangers
    }

    /// Lists the addresses at which the next poll queries the nodes.
    pub fn known_addresses(&self) -> Vec<&Target> {
        let mut targets = Vec::new();
        for member in &self.members {
            targets.extend(member.last_target());
            // The member may have replied elsewhere: at a seed, or at the address that it had before it began to announce a wrong
            // one.
            if member.is_up()
                && let Some(snapshot) = &member.snapshot
            {
                targets.push(&snapshot.target);
            }
            if let Some(duplicate) = &member.duplicate {
                targets.push(&duplicate.target);
            }
        }

        // Two kinds of non-members are queried again: single nodes, which may be members that were reset or lost their files, and
        // seeds, which may lead to another cluster.
        let outside = self.non_members.iter().filter(|node| node.is_alone || node.is_seed);
        targets.extend(outside.map(|node| &node.target));

        let strangers = self.list_strangers();
        targets.retain(|target| !strangers.contains(target));
        targets
    }
}
