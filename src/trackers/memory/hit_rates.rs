//! Compares the hit rate of each shard with its recent past. Reported by `eviction_pressure`.
//!
//! The counters of all nodes of a shard are added up, so a failover, a restart and reads from replicas change nothing. The counters
//! since the start of a server are not used: they may show a workload that has been over for weeks.

mod counts;
mod eviction_cause;
mod mass_eviction;
mod search;
mod series;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::previous_poll::PreviousPoll;
use counts::Counts;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::event_log::Event;
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::replying_node::Node;
use series::Series;

pub use series::HitRate;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HitRateTracker {
    shards: BTreeMap<Arc<str>, Series>,
    /// New events, until they are taken.
    #[serde(skip)]
    pub(crate) events: Vec<Event>,
}

impl HitRateTracker {
    /// Adds a view, and returns the hit rate of each shard.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
    ) -> BTreeMap<Arc<str>, HitRate> {
        // Without any reply, the view does not show which shards exist.
        if !view.has_reply() {
            return BTreeMap::new();
        }

        let last = previous.view.as_deref();
        let shards = group_by(&view.members, |member| &member.shard);
        // A shard without a shard id is named after one of its nodes, and is renamed when that node leaves. Its series moves to the new
        // name.
        for member in view.members.iter().filter(|member| member.owns_slots()) {
            if let Some(before) = last.and_then(|last| last.member(member.id))
                && !shards.contains_key(&before.shard)
                && let Some(series) = self.shards.remove(&before.shard)
            {
                self.shards.insert(Arc::clone(&member.shard), series);
            }
        }
        self.shards.retain(|name, _| shards.contains_key(name));

        let seconds = last.map_or(0.0, |last| view.polled_at.seconds_since(last.polled_at).max(0.0) as f32);
        for (name, members) in shards {
            let mut sum = Counts { seconds, ..Counts::default() };
            let mut primary = None::<Node<'_>>;
            for node in members.iter().filter_map(|member| view.replying_node(member.id)) {
                let Some(counts) = count_since_last_reply(node, previous) else { continue };
                sum = sum.plus(counts);
                if node.member.is_primary()
                    && primary.is_none_or(|other| other.member.keys() < node.member.keys())
                {
                    primary = Some(node);
                }
            }

            let ended =
                self.shards.entry(Arc::clone(name)).or_default().add_poll(sum, primary, view.polled_at);
            self.events.extend(ended.map(Event::KeysEvicted));
        }
        self.shards.iter().map(|(name, series)| (Arc::clone(name), series.summarize())).collect()
    }
}

/// Counts the reads and evictions since the previous reply; `None` if the node has no earlier reply of the same process.
fn count_since_last_reply(node: Node<'_>, previous: &PreviousPoll) -> Option<Counts> {
    let count = |field| {
        let (growth, _) = previous.growth_since_reset(node.index, node.snapshot, |it| it.unsigned(field))?;
        Some(growth as f32)
    };
    Some(Counts {
        seconds: 0.0,
        hits: count("keyspace_hits").unwrap_or(0.0),
        misses: count("keyspace_misses").unwrap_or(0.0),
        evicted: count("evicted_keys")?,
    })
}
