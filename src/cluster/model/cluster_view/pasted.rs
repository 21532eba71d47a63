//! The cluster view of replies that were pasted. Most nodes have no snapshot in such a view, which does not mean that they are down.

use std::sync::Arc;

use super::{ClusterView, Member};
use crate::model::cluster_nodes::{NodeId, Role};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::slots::SlotSet;
use crate::model::sorting::Order;

impl ClusterView {
    /// Whether a member counts as running: it replies; or, in pasted text, its peers report it as healthy.
    pub fn is_running(&self, member: &Member) -> bool {
        member.is_up() || (self.is_pasted && self.is_reported_healthy(member))
    }
}

/// Adds a member for each node with INFO that is in no node table.
pub(super) fn add_unlisted_members(members: &mut Vec<Member>, snapshots: &[Arc<NodeSnapshot>]) {
    for (number, snapshot) in snapshots.iter().enumerate() {
        let is_listed = members.iter().any(|member| member.target.as_ref() == Some(&snapshot.target));
        if is_listed || snapshot.id().is_some() || snapshot.info.is_err() {
            continue;
        }
        let Some(id) = NodeId::parse(format!("eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee{number:08x}").as_bytes())
        else {
            continue;
        };

        members.push(Member {
            id,
            label: snapshot.target.to_string().into(),
            owns_label: true,
            target: Some(snapshot.target.clone()),
            announced_address: None,
            snapshot: None,
            announced_address_error: None,
            announced_address_cause: None,
            duplicate: None,
            former_address: None,
            foreign_keys: None,
            replaced_by: None,
            // The node counts as a primary unless its INFO shows another role, because more can go wrong on a primary.
            role: Some(Role::Primary),
            primary: None,
            config_epoch: 0,
            slots: SlotSet::new(),
            shard: Arc::from(""),
            flagged_by: 0,
            is_failed: false,
        });
    }

    members.order_by(|a, b| (&a.label, a.id).cmp(&(&b.label, b.id)));
}
