//! Finds in each poll the memory and the connections that are at their limit, or minutes away from it. The trends of `usage_series.rs`
//! need half an hour, and are up to a minute old. So near the limit, the recent growth decides how much time is left.

use std::collections::BTreeMap;

use super::facts::{Forecast, Resource, Usage};
use super::recent_growth::{Outlook, RecentGrowth};
use super::usage::FULL_SHARE;
use crate::requests::NodeRequests;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;

/// The recent growth decides if the limit is at most so many seconds away.
const NEAR_SECONDS: f64 = 20.0 * 60.0;

/// The share of the limit that must be in use before the recent growth decides.
const MIN_SHARE: f64 = 0.5;

/// The share of `maxmemory` from which a node is full. After it has refused a write, it frees the request, and is a little below the limit.
const REACHED_SHARE: f64 = 0.999;

/// How close a resource is to its limit in this poll.
#[derive(Clone, Copy, Debug)]
pub(super) struct Nearness {
    usage: Usage,
    pub(super) outlook: Outlook,
    is_full: bool,
}

impl Nearness {
    /// The seconds until the limit if it is near, and 0 if it is reached.
    pub(super) fn seconds_left(&self) -> Option<f64> {
        match self.outlook {
            _ if self.is_full => Some(0.0),
            // Zero would mean that the limit is reached.
            Outlook::ReachesLimit(seconds) if seconds <= NEAR_SECONDS => Some(seconds.max(1.0)),
            _ => None,
        }
    }

    /// Corrects the forecast of a trend by this poll. Returns `None` if the limit is reached, or if the growth has stopped short of it.
    pub(super) fn correct(&self, forecast: &Forecast) -> Option<Forecast> {
        if self.is_full {
            return None;
        }

        let mut trend = forecast.trend?;
        let is_near = trend.seconds_left <= NEAR_SECONDS;
        match self.outlook {
            // A trend over hours or days expects pauses, such as the night.
            Outlook::Stops if is_near && trend.is_over_minutes() => return None,
            Outlook::ReachesLimit(seconds) if is_near || seconds <= NEAR_SECONDS => {
                trend.seconds_left = seconds.max(1.0);
            }
            _ => return Some(forecast.clone()),
        }
        Some(Forecast { usage: self.usage, trend: Some(trend), ..forecast.clone() })
    }
}

/// The recent growth of each resource. State files do not have it, because it is measured again within two minutes.
#[derive(Clone, Debug, Default)]
pub(super) struct NearLimits(BTreeMap<(NodeId, Resource), RecentGrowth>);

impl NearLimits {
    /// Adds the usages of a poll, and judges those that are high enough. `requests` are by index of the member.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        usages: &[Usage],
        requests: &[NodeRequests],
    ) -> BTreeMap<(NodeId, Resource), Nearness> {
        self.0.retain(|(id, _), _| view.member(*id).is_some());

        let mut judged = BTreeMap::new();
        for usage in usages.iter().filter(|usage| usage.limit > 0.0) {
            let key = (usage.node, usage.resource);
            let growth = self.0.entry(key).or_default();
            growth.add(usage, view.polled_at);

            let Some(node) = view.replying_node(usage.node) else { continue };
            if !usage.resource.limits(node.member) || usage.used < usage.limit * MIN_SHARE {
                continue;
            }

            let outlook = growth.project(usage, view.polled_at);
            let is_full = is_full(usage, requests.get(node.index));
            judged.insert(key, Nearness { usage: *usage, outlook, is_full });
        }
        judged
    }
}

fn is_full(usage: &Usage, requests: Option<&NodeRequests>) -> bool {
    let share = usage.used / usage.limit;
    if usage.resource != Resource::Memory {
        return share >= 1.0;
    }

    let mut refusals = requests.iter().flat_map(|requests| &requests.refusing_since);
    let refuses_writes = refusals.any(|(code, _)| *code == "OOM");
    share >= REACHED_SHARE || (refuses_writes && share >= FULL_SHARE)
}
