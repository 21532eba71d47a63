//! Slots whose owner is gone: it lost its files and came back empty with a new id, or its address was given to another node.
//! The old id still owns the slots, and Redis does not start a failover. The replicas copy any node that replies at the old
//! address, so within a second they may be empty, too.
//!
//! The way back depends on what the replicas still hold. One that has the keys must be promoted before it can copy the other
//! node. If none has them, none may be promoted until the old volume is given up: once a replica owns the slots, the old
//! primary comes back as its replica and deletes its own keys.
//!
//! If only `nodes.conf` was lost, the server comes back with a new id and all keys, and its replicas have copies of them. But it looks
//! the same if a server with other keys has got the address, so a person must inspect the keys.

use super::start_finding;
use crate::checks::data_loss::{persistence_at_failure, was_empty_at_failure};
use crate::checks::framework::remembered::{last_key_loss, last_keys};
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::NonMember;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{Presence, failover_candidates, rank_replicas, replicas_of};
use rce_trackers::data_loss::KeyLoss;

/// The situation in which the owner of uncovered slots is gone, and had no keys.
const OWNER_IS_GONE_AND_HAD_NO_KEYS: &str = "owner_is_gone_and_had_no_keys";

/// A replica of the lost primary that replies.
struct Replica<'a> {
    member: &'a Member,
    keys: u64,
    link_up: bool,
    /// The replica's last loss of keys since the primary was last there.
    loss: Option<KeyLoss>,
}

impl Replica<'_> {
    /// Whether the replica still has keys of the lost primary. If its link is up, its keys come from the node that replaced the primary.
    fn has_the_keys(&self) -> bool {
        self.keys > 0 && !self.link_up
    }

    /// Whether the replica has copied keys from the node at the old address, and has no fewer keys than before.
    fn has_copied_keys(&self) -> bool {
        self.keys > 0 && self.link_up && self.loss.is_none()
    }

    /// Describes the keys that the replica holds, and the keys that it has lost.
    fn describe_keys(&self, context: &Context<'_>) -> String {
        let lost = self.loss.map(|loss| format!(", {}", loss.describe(context.view.polled_at)));
        let copied = if self.link_up { ", copied from the node at the old address" } else { "" };
        format!("{}{copied}{}", format_count(self.keys, "key"), lost.unwrap_or_default())
    }
}

pub(super) fn build_finding(context: &Context<'_>, owner: &Member, slots: &SlotSet) -> Finding {
    let replicas: Vec<Replica<'_>> = rank_replicas(context.view, failover_candidates(context.view, owner))
        .into_iter()
        .filter_map(|member| read_replica(context, owner, member))
        .collect();
    let best = replicas.iter().find(|replica| replica.has_the_keys());
    let copied: Vec<&Replica<'_>> = replicas.iter().filter(|replica| replica.has_copied_keys()).collect();

    let held = match last_keys(context, owner.id) {
        Seen { value, .. } if value > 0 || was_empty_at_failure(context, owner) => Some(value),
        Seen { .. } | NeverSeen => None,
    };
    let mut silent = replicas_of(context.view, owner).filter(|replica| !replica.is_up());
    let silent = silent.find(|replica| held != Some(0) && !was_empty_at_failure(context, replica));
    let has_no_files = persistence_at_failure(context, owner) == Some(Persistence::Nothing);

    // Only a server that is in no cluster may be changed.
    let alone = context.view.non_members.iter().filter(|node| node.node_count == 1);
    let mut newcomers = alone.filter(|node| owner.replaced_by.is_none_or(|id| id == node.id)).collect_vec();
    // A server that starts with keys and without its nodes.conf claims the slots of those keys.
    let has_its_keys =
        |node: &&NonMember| !node.slots.is_empty() && node.slots.difference(&owner.slots).is_empty();
    let has_new_id = replicas.is_empty()
        && silent.is_none()
        && newcomers.iter().filter(|node| has_its_keys(node)).count() == 1;
    newcomers.retain(|node| !has_new_id || has_its_keys(node));

    let advice = match (best.or(copied.first().copied()), &replicas[..]) {
        (Some(copy), _) if copy.link_up => format!(
            "replica {} has {}, copied from the node at the old address. If these are the keys of the primary, it has \
             only lost its nodes.conf: promote the replica",
            copy.member.label,
            format_count(copy.keys, "key")
        ),
        (Some(best), _) => format!(
            "replica {} still holds {}: promote it now, before it copies the empty node",
            best.member.label,
            format_count(best.keys, "key")
        ),
        (None, [first, ..]) if held == Some(0) => {
            format!("it had no keys, so nothing is lost: promote replica {}", first.member.label)
        }
        (None, _) if silent.is_some() => {
            "a replica that does not reply may have its keys: do not let it sync".to_owned()
        }
        (None, _) if has_new_id => {
            "a server outside the cluster has keys of these slots, and may be that primary without its nodes.conf".to_owned()
        }
        (None, _) if has_no_files => "no replica has its keys, and it saved nothing to disk".to_owned(),
        (None, []) => "no replica replies, and only its old volume or a backup has its keys".to_owned(),
        (None, _) => {
            let emptied = replicas.iter().filter_map(|replica| Some((replica, replica.loss?)));
            let most = emptied.max_by_key(|(_, loss)| loss.keys_before);
            let held = most.map(|(replica, loss)| {
                format!(" ({} had {} until {})", replica.member, loss.keys_before, context.view.format_time(loss.seen_at))
            });
            let held = held.unwrap_or_default();
            format!(
                "no replica has its keys{held}. Start the primary with its old volume, and promote no replica before that"
            )
        }
    };

    let their = choose_form(slots.len(), "its", "their");
    let cause = match owner.replaced_by {
        Some(_) => format!("another node replies at the address of {their} primary"),
        None => format!("the nodes have lost the address of {their} primary"),
    };

    let old_address = replicas.iter().find_map(|replica| primary_address(replica.member));
    let with_keys = replicas.iter().filter(|replica| replica.has_the_keys());
    let situation = match (best, copied.first(), &held) {
        (Some(_), ..) => "owner_is_gone_replica_has_the_keys",
        (None, Some(_), _) => "owner_is_gone_replica_copied_keys",
        (None, None, Some(0)) if !replicas.is_empty() => OWNER_IS_GONE_AND_HAD_NO_KEYS,
        (None, None, _) if silent.is_some() => "owner_is_gone_silent_replica_may_have_the_keys",
        (None, None, _) if has_new_id => "owner_has_a_new_id",
        (None, None, _) => "owner_is_gone_with_the_keys",
    };

    let replica = best.or(copied.first().copied()).or(replicas.first());
    let finding = start_finding(context, "owner_gone", slots, Some(owner), &format!("{cause}; {advice}"))
        .with_evidence("owner", owner.id.to_string())
        .with_optional_evidence("owner_held_keys", held.map(Count))
        .with_optional_evidence("old_address", old_address)
        .with_optional_evidence("answers_there", owner.replaced_by.map(|id| id.to_string()))
        .with_map("replicas", replicas.iter().map(|replica| (replica.member, replica.describe_keys(context))))
        .with_list("replicas_with_keys", with_keys.map(|replica| replica.member))
        .with_list("replicas_with_copied_keys", copied.iter().map(|replica| replica.member));

    let finding = finding
        .with_servers("NEWCOMER", newcomers.iter().map(|node| node.target.clone()).collect())
        .with_nodes(role::SILENT, silent)
        .with_nodes("PERSISTENT", (!has_no_files).then_some(owner))
        .with_nodes("VOLATILE", has_no_files.then_some(owner))
        .with_nodes("PEER", context.view.members.iter().filter(|member| has_new_id && member.is_up()))
        .with_word("SLOTS", slots.to_argument())
        .with_nodes(role::OWNER, [owner])
        .with_nodes(role::REPLICA, replica.map(|replica| replica.member))
        .in_situation(situation);
    if situation == OWNER_IS_GONE_AND_HAD_NO_KEYS { finding } else { finding.guarding_last_copy() }
}

fn read_replica<'a>(context: &Context<'_>, owner: &Member, member: &'a Member) -> Option<Replica<'a>> {
    let loss = match (last_key_loss(context, member.id), last_keys(context, owner.id)) {
        (Seen { age: since_loss, .. }, Seen { age: since_reply, .. }) if since_loss >= since_reply => None,
        (Seen { value, .. }, _) => Some(value),
        (NeverSeen, _) => None,
    };
    // A replica that is cut off reports its old link as up until `repl-timeout` has passed.
    let link_up = member.is_link_up() && context.view.find_presence(member) != Presence::CutOff;
    Some(Replica { member, keys: member.count_shard_keys()?, link_up, loss })
}

/// The address from which a replica copies. The node tables no longer contain it.
fn primary_address(replica: &Member) -> Option<String> {
    let info = replica.info()?;
    Some(format!("{}:{}", info.text("master_host")?, info.text("master_port")?))
}
