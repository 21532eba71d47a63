//! Whether a shard may have lost keys since a save. Missing keys alone do not show that, because clients delete keys.

use itertools::Itertools;

use super::Origin;
use super::counters::Counters;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::info::Info;
use crate::model::slots::SlotSet;
use crate::model::time::WallTime;
use crate::shard::is_most_lost;

impl Origin {
    /// The primary that has got the saved keys in these slots, and has kept its dataset. The error states why there is none.
    pub fn find_successor<'a>(
        &self,
        view: &'a ClusterView,
        slots: &SlotSet,
        keys: u64,
    ) -> Result<&'a Member, String> {
        let owner = view.owners().filter(|owner| !owner.slots.is_disjoint(slots)).exactly_one().ok();
        let Some(owner) = owner.filter(|owner| slots.is_subset(&owner.slots)) else {
            return Err("no single primary owns the saved slots".to_owned());
        };
        let info = owner.info().ok_or_else(|| format!("{owner} does not reply"))?;
        if !self.is_in_history_of(info) {
            return Err(format!("the replication history of {owner} does not include the save"));
        }
        let now =
            Counters::from_member(owner).ok_or_else(|| format!("{owner} does not report its flushes"))?;
        let before = self.find_counters(&now);
        let is_reset = before.is_some_and(|before| now.commands < before.commands);
        if self.has_grown(view, owner, |counters| counters.flushes, 0) {
            return Err(format!("{owner} was flushed"));
        }
        if !is_most_lost(keys, owner.keys().unwrap_or(0)) {
            return Ok(owner);
        }
        if self.has_grown(view, owner, |counters| counters.evictions, 0) {
            return Err(format!("{owner} has evicted keys, and has fewer than half as many as were saved"));
        }
        // A primary gets a new replication id when it is started or promoted.
        if is_reset || (before.is_none() && info.text("master_replid") != Some(&self.replid)) {
            return Err(format!(
                "{owner} has fewer than half as many keys as were saved, and its counters may have missed a flush"
            ));
        }
        Ok(owner)
    }

    /// Whether the shard of this primary may have got a slot since the save. A slot that leaves and returns loses its keys.
    pub fn may_have_got_slots(&self, view: &ClusterView, owner: &Member, now: WallTime) -> bool {
        let uptime = owner.info().and_then(|info| info.unsigned("uptime_in_seconds")).unwrap_or(0);
        // A process that is older than the save has got its first slots with one command.
        let is_older = (uptime + 1) as f64 >= now.seconds_since(self.saved_at());
        self.has_grown(view, owner, |counters| counters.assignments, u64::from(is_older))
    }

    /// Whether a server has replaced the saved keys by those of another history, so that the file may have their only copy.
    /// A restart alone also begins another history. The keys of a linked replica were never the only copy.
    pub fn is_replaced_on(&self, view: &ClusterView, info: &Info) -> bool {
        // A full sync clears the previous replication id of a replica, so only its primary still shows that.
        let peers = view.members.iter().filter_map(Member::info);
        let mut peers = peers.filter(|peer| peer.text("master_replid") == info.text("master_replid"));
        if self.was_linked || self.is_in_history_of(info) || peers.any(|peer| self.is_in_history_of(peer)) {
            return false;
        }
        if info.text("role") != Some("master") {
            return info.text("master_link_down_since_seconds") != Some("-1");
        }
        // It may have been promoted again after its full sync.
        let mut counters = view.members.iter().filter_map(Counters::from_member);
        let Some(now) = counters.find(|now| info.text("run_id") == Some(&now.run_id)) else { return false };
        self.find_counters(&now).is_some_and(|before| before.loaded_keys != now.loaded_keys)
    }

    /// Whether a counter has grown in the shard of this primary. `assumed` is its earlier value there if the file lacks it.
    fn has_grown(
        &self,
        view: &ClusterView,
        owner: &Member,
        read: fn(&Counters) -> u64,
        assumed: u64,
    ) -> bool {
        for member in view.followers(owner.id).chain([owner]) {
            let Some(now) = Counters::from_member(member) else { continue };
            let has_grown = match self.find_counters(&now) {
                Some(before) if before.commands <= now.commands && read(before) <= read(&now) => {
                    read(&now) > read(before)
                }
                Some(_) => read(&now) > 0,
                None => member.id == owner.id && read(&now) > assumed,
            };
            if has_grown {
                return true;
            }
        }
        false
    }

    fn find_counters(&self, now: &Counters) -> Option<&Counters> {
        self.counters.iter().find(|before| before.run_id == now.run_id)
    }
}
