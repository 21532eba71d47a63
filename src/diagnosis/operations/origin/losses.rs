//! What has happened to a shard since a save.

use super::Origin;
use super::counters::Counters;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::info::Info;
use rce_cluster::model::time::WallTime;
use rce_cluster::shard::{LossProof, SinceCopy, has_imported_keys, has_more_flushes, is_most_lost};

impl Origin {
    /// What the replies show about a primary that owns slots of the saved `keys` now.
    pub fn observe(&self, view: &ClusterView, owner: &Member, keys: u64, now: WallTime) -> SinceCopy {
        let read_uptime =
            |node: &Member| node.info().and_then(|it| it.unsigned("uptime_in_seconds")).unwrap_or(0);
        let uptime = read_uptime(owner);
        let is_known = Counters::from_member(owner).is_some_and(|now| self.find_counters(&now).is_some());
        let has_restarted = !is_known && uptime as f64 <= now.seconds_since(self.saved_at()) + 1.0;
        let missing_bytes = owner.measure_missing(&self.replid, self.offset);
        let is_flushed = (is_known || has_restarted).then(|| self.measure_growth(owner, |it| it.flushes) > 0);
        let mut since =
            SinceCopy { keys: Some(keys), missing_bytes, is_flushed, has_restarted, watched: None };
        // The primary can have lost the keys before a replica without a link was saved.
        for replica in view.followers(owner.id).filter(|_| !is_known) {
            let Some(before) = Counters::from_member(replica).and_then(|now| self.find_counters(&now)) else {
                continue;
            };
            let has_run_flush = (self.measure_growth(replica, |it| it.flushes) > 0).then_some(true);
            since.is_flushed =
                since.is_flushed.or(has_run_flush).or(has_more_flushes(owner, replica, before.flushes));
            since.has_restarted |= missing_bytes.is_none() && uptime < read_uptime(replica);
        }
        let slots = self.list_slots();
        let is_other_shard = !owner.slots.is_disjoint(&slots) && !owner.slots.is_subset(&slots);
        let has_migrated = has_imported_keys(owner) || owner.count_calls(&["migrate"]) > 0;
        if is_other_shard && missing_bytes.is_none() && !since.has_restarted && !has_migrated {
            since.watched = Some(LossProof::TakenSlots);
        }
        let left = keys.saturating_sub(self.measure_growth(owner, |it| it.evictions));
        if is_known && is_most_lost(keys, left.max(owner.keys().unwrap_or(0))) {
            since.watched = Some(LossProof::Evictions);
        }
        since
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

    /// By how much a counter of a node has grown since the save, or since it began.
    fn measure_growth(&self, node: &Member, read: fn(&Counters) -> u64) -> u64 {
        let Some(now) = Counters::from_member(node) else { return 0 };
        let before = self.find_counters(&now).filter(|before| before.commands <= now.commands);
        before.and_then(|before| read(&now).checked_sub(read(before))).unwrap_or(read(&now))
    }

    fn find_counters(&self, now: &Counters) -> Option<&Counters> {
        self.counters.iter().find(|before| before.run_id == now.run_id)
    }
}
