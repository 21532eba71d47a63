//! Samples the usage of all resources once a minute, and forecasts which of them reach their limits. Reported by
//! `full_within_hours` and `full_within_days`.
//!
//! Replicas are sampled like primaries, so that a failover loses no history.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::buffer_growth::{BufferGrowth, NodeBuffer};
use super::facts::{Forecast, Resource, Usage, UsageDetail};
use super::keys_without_ttl::KeysWithoutTtl;
use super::near_limits::{NearLimits, Nearness};
use super::recent_growth::Outlook;
use super::sync_durations::SyncDurations;
use super::usage::{measure_capacities, measure_workloads};
use super::usage_series::{SAMPLE_SECONDS, Trend, UsageSeries};
use crate::load::NodeLoad;
use crate::per_node::PerProcess;
use crate::requests::NodeRequests;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::hosts::Hosts;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;

/// The most samples that may be missed in a row, which is one day. After a longer pause the history begins again.
const MAX_MISSED: u64 = 1440;

/// A shard counts as the only one that grows if each other shard has less than this share of its growth.
const SLOW_GROWTH: f64 = 0.25;

/// The history of one resource of one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct ResourceHistory {
    used: UsageSeries,
    /// The history of the buffers, and that of the number of keys. Only resources of memory have them.
    contents: Option<Box<[UsageSeries; 2]>>,
    /// Slots of the shard at the last sample.
    slots: Option<u32>,
    /// The usage for the next sample.
    #[serde(skip)]
    measured: Option<Usage>,
}

/// The limits that nodes will reach.
#[derive(Clone, Debug, Default)]
pub struct Forecasts {
    /// The forecasts of trends, the earliest first. They are up to a minute old, unless the limit is near.
    pub all: Arc<[Forecast]>,
    /// The buffer whose growth causes the forecast of a node's memory, or of the memory of its host.
    pub growing_buffers: BTreeMap<NodeId, NodeBuffer>,
    /// The estimated bytes of the keys with a TTL, on the nodes that are being filled with larger keys without a TTL.
    pub sizes_with_ttl: BTreeMap<NodeId, u64>,
    nearness: BTreeMap<(NodeId, Resource), Nearness>,
}

impl Forecasts {
    /// Lists the seconds until each resource of a node reaches its limit, by its trend or by its recent growth. Memory and connections that
    /// are at their limit have 0.
    pub fn list_times_left(&self, node: NodeId) -> BTreeMap<Resource, f64> {
        let mut times = BTreeMap::new();
        for forecast in self.all.iter().filter(|forecast| forecast.usage.node == node) {
            times.insert(forecast.usage.resource, forecast.seconds_left());
        }
        for resource in [Resource::Memory, Resource::HostMemory, Resource::Connections] {
            if let Some(seconds) = self.nearness.get(&(node, resource)).and_then(Nearness::seconds_left) {
                times.insert(resource, seconds);
            }
        }
        times
    }

    /// The seconds in which the recent growth of a resource reaches its limit; `None` unless it grows evenly now.
    pub fn project_recent_growth(&self, node: NodeId, resource: Resource) -> Option<f64> {
        match self.nearness.get(&(node, resource))?.outlook {
            Outlook::ReachesLimit(seconds) => Some(seconds),
            Outlook::Stops | Outlook::Unknown => None,
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ForecastTracker {
    started_at: Option<MonotonicTime>,
    samples: u64,
    syncs: SyncDurations,
    #[serde(with = "rce_cluster::model::stored::pairs")]
    resources: BTreeMap<(NodeId, Resource), Box<ResourceHistory>>,
    #[serde(default)]
    buffers: BufferGrowth,
    /// The forecasts of the last sample.
    #[serde(skip)]
    trends: Vec<Forecast>,
    #[serde(skip)]
    growing_buffers: BTreeMap<NodeId, NodeBuffer>,
    #[serde(skip)]
    keys_without_ttl: PerProcess<KeysWithoutTtl>,
    #[serde(skip)]
    near_limits: NearLimits,
    /// The time of the first poll since the exporter started.
    #[serde(skip)]
    first_poll_at: Option<MonotonicTime>,
}

impl ForecastTracker {
    /// Adds a poll, and returns the forecasts. `loads`, `write_rates` and `requests` are by index of the member.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        limits: &Limits,
        loads: &[NodeLoad],
        write_rates: &[Option<f64>],
        requests: &[NodeRequests],
    ) -> Forecasts {
        self.syncs.update(view);

        let hosts = Hosts::new(view, limits);
        let sizes_with_ttl =
            self.keys_without_ttl.update(view, |keys, node| keys.update(node, view.polled_at));
        let mut usages = measure_capacities(view, &hosts, &sizes_with_ttl);
        let nearness = self.near_limits.update(view, &usages, requests);

        let is_sample = self.advance_to_poll(view);
        // In the first minute after a restart of the exporter, every poll tries a forecast from the restored samples. The first poll alone
        // is not enough, because some usages depend on rates, which take several polls to measure.
        let running = view.polled_at.seconds_since(*self.first_poll_at.get_or_insert(view.polled_at));
        if is_sample || (running < SAMPLE_SECONDS && self.samples > 2) {
            usages.extend(measure_workloads(view, limits, loads, write_rates, &self.syncs));
            self.set_usage(view, usages);
            if is_sample {
                for history in self.resources.values_mut() {
                    history.add_sample();
                }
                self.buffers.add_sample(view);
            }

            let mut forecasts = self.forecast(view);
            self.name_growing_buffers(&mut forecasts, &hosts, view);
            self.trends = forecasts;
        }

        let mut all = Vec::new();
        for forecast in &self.trends {
            match nearness.get(&(forecast.usage.node, forecast.usage.resource)) {
                Some(nearness) => all.extend(nearness.correct(forecast)),
                None => all.push(forecast.clone()),
            }
        }
        all.order_by(|one, other| one.seconds_left().total_cmp(&other.seconds_left()));

        Forecasts { all: all.into(), growing_buffers: self.growing_buffers.clone(), sizes_with_ttl, nearness }
    }

    /// Skips the samples that were missed before this poll, and returns whether the poll is the next sample.
    fn advance_to_poll(&mut self, view: &ClusterView) -> bool {
        let passed = view.polled_at.seconds_since(*self.started_at.get_or_insert(view.polled_at));
        // Rounded, because polls start a little early or late.
        let due = (passed / SAMPLE_SECONDS).round() as u64 + 1;
        let is_sample = due > self.samples;
        if is_sample {
            let missed = due - self.samples - 1;
            self.samples = due;
            self.resources.retain(|(id, _), _| missed <= MAX_MISSED && view.member(*id).is_some());
            for history in self.resources.values_mut() {
                for _ in 0..missed {
                    history.skip_sample();
                }
            }
        }
        is_sample
    }

    fn set_usage(&mut self, view: &ClusterView, all: Vec<Usage>) {
        for usage in all {
            let Some(member) = view.member(usage.node) else { continue };
            let slots = view.primary_of(member).unwrap_or(member).slots.len();
            let history = self.resources.entry((usage.node, usage.resource)).or_default();
            // Growth that comes with new slots ends with the resharding, so it is not sampled.
            let gains_slots = history.slots.replace(slots).is_some_and(|before| before < slots);
            history.measured = (!gains_slots).then_some(usage);
        }
    }

    fn forecast(&mut self, view: &ClusterView) -> Vec<Forecast> {
        let mut forecasts = Vec::new();
        for history in self.resources.values_mut() {
            forecasts.extend(history.forecast());
        }

        forecasts.retain_mut(|forecast| {
            let resource = forecast.usage.resource;
            let member = view.member(forecast.usage.node);
            let Some(member) = member.filter(|member| resource.limits(member)) else {
                return false;
            };
            forecast.is_only_shard =
                forecast.trend.is_some_and(|trend| self.grows_alone(view, member, resource, &trend));
            true
        });
        forecasts
    }

    /// For each forecast whose growth is mostly buffers, sets the cause to the kind of buffer that has grown most.
    fn name_growing_buffers(&mut self, forecasts: &mut [Forecast], hosts: &Hosts<'_>, view: &ClusterView) {
        self.growing_buffers.clear();
        for forecast in forecasts {
            let Usage { node: id, resource, .. } = forecast.usage;
            let (Some(trend), Some(member)) = (forecast.trend, view.member(id)) else { continue };
            if !self.resources.get(&(id, resource)).is_some_and(|history| history.grows_by_buffers(&trend)) {
                continue;
            }

            let mut nodes = hosts.nodes_of_machine(member).to_vec();
            let mut kinds = BufferKind::ALL.to_vec();
            if resource == Resource::Memory {
                nodes.retain(|node| node.member.id == id);
                kinds = BufferKind::IN_MAXMEMORY.to_vec();
            }
            if forecast.usage.reserved_for_backlog() > 0.0 {
                kinds.retain(|kind| *kind != BufferKind::Backlog);
            }

            if let Some(buffer) = self.buffers.find_fastest(&nodes, &kinds, &trend) {
                forecast.cause = buffer.kind.describe();
                self.growing_buffers.insert(id, buffer);
            }
        }
    }

    fn grows_alone(&self, view: &ClusterView, member: &Member, resource: Resource, trend: &Trend) -> bool {
        let growth = |other: &Member| self.resources.get(&(other.id, resource))?.used.growth_during(trend);
        let mut others = view.owners().filter(|other| other.id != member.id).map(growth).peekable();
        member.is_primary()
            && others.peek().is_some()
            && others.all(|growth| growth.is_some_and(|growth| growth < trend.per_second * SLOW_GROWTH))
    }
}

impl ResourceHistory {
    fn skip_sample(&mut self) {
        self.used.add(None);
        if let Some(contents) = &mut self.contents {
            for series in contents.iter_mut() {
                series.add(None);
            }
        }
    }

    /// Adds the usage in `measured` as a sample.
    fn add_sample(&mut self) {
        let Some(usage) = self.measured else { return self.skip_sample() };
        let reserved = usage.reserved_for_backlog();
        self.used.add(Some(usage.used + reserved));
        if let UsageDetail::Memory { buffers, keys } = usage.detail {
            let [buffer_series, key_series] = &mut **self.contents.get_or_insert_default();
            buffer_series.add(Some(buffers + reserved));
            key_series.add(Some(keys));
        }
    }

    /// Takes the usage in `measured`, and forecasts when it reaches its limit.
    fn forecast(&mut self) -> Option<Forecast> {
        let usage = self.measured.take()?;
        let trend = self.used.forecast(usage.limit);
        if usage.resource == Resource::SyncBuffer && self.used.stays_above(usage.limit) {
            let usage = Usage { used: self.used.recent_median(), ..usage };
            return Some(Forecast { usage, trend: None, cause: "writes", is_only_shard: false });
        }

        // A limit that is already reached needs no forecast, because other checks report it.
        let is_below_limit = usage.used < usage.limit;
        if !is_below_limit {
            return None;
        }

        let trend = trend?;
        Some(Forecast {
            usage,
            trend: Some(trend),
            cause: self.find_cause(&usage, &trend),
            is_only_shard: false,
        })
    }

    fn grows_by_buffers(&self, trend: &Trend) -> bool {
        let growth = self.contents.as_deref().and_then(|[buffers, _]| buffers.growth_during(trend));
        growth.is_some_and(|growth| growth > trend.per_second / 2.0)
    }

    /// Names the cause that explains at least half of the growth, as part of a sentence.
    fn find_cause(&self, usage: &Usage, trend: &Trend) -> &'static str {
        let new_keys = self.contents.as_deref().and_then(|[_, keys]| keys.growth_during(trend));
        let half = trend.per_second / 2.0;
        match usage.detail {
            UsageDetail::None if usage.resource == Resource::MainThread => "more or slower commands",
            UsageDetail::None => "more clients",
            UsageDetail::Seconds(_) if usage.resource == Resource::Backlog => "more writes",
            UsageDetail::Seconds(_) => "more writes or data",
            UsageDetail::Memory { .. } if self.grows_by_buffers(trend) => "buffers or scripts",
            UsageDetail::Memory { keys, .. }
                if new_keys.is_some_and(|new| new > half * keys / usage.used) =>
            {
                "more keys"
            }
            UsageDetail::Memory { .. } if usage.resource == Resource::Memory => "larger values",
            UsageDetail::Memory { .. } => "larger values or fragmentation",
        }
    }
}
