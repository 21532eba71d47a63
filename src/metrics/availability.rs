//! Metrics of how well requests and slots were served, of how many failures each shard survives, and of forecasts.

use std::collections::BTreeMap;

use super::SampleSource::{Cluster, ClusterBy, KnownNode, KnownNodeBy};
use super::{EmitSample, Metric, SampleValue};
use crate::checks::failover::DOMAINS;
use crate::model::cluster_view::Member;
use crate::poll_result::PollResult;
use crate::trackers::requests::NodeRequests;
use crate::trackers::slots::GapReason;

pub(super) static METRICS: &[Metric] = &[
    Metric::counter(
        "node_requests_total",
        "Requests of applications since the exporter started. Commands inside scripts count. Monitoring, \
         administration, logins, replication and redirected commands do not count",
        KnownNode(|result, index| count_requests(result, index, |it| it.successful_total + it.failed_total)),
    ),
    Metric::counter(
        "node_requests_failed_total",
        "Requests of applications that got an error since the exporter started, without errors that are part of normal operation",
        KnownNode(|result, index| count_requests(result, index, |it| it.failed_total)),
    ),
    Metric::counter(
        "node_request_errors_total",
        "Failed requests and refused logins of applications since the exporter started, by error code. The \
         exporter's own errors and errors of normal operation do not count. Only the last 4 error codes of a \
         node have a series",
        KnownNodeBy(&["error"], emit_errors),
    ),
    Metric::counter(
        "slots_observed_seconds_total",
        "Slots times seconds that the exporter has observed. Time does not count if the exporter was paused, \
         or if most nodes did not reply",
        Cluster(|result| Some(result.history.service.observed.into())),
    ),
    Metric::counter(
        "slots_unserved_seconds_total",
        "Slots times seconds without service, by reason: no_owner, slow_owner, cluster_down, writes_paused",
        ClusterBy(&["reason"], |result, emit| {
            for (reason, seconds) in GapReason::ALL.iter().zip(result.history.service.unserved) {
                emit(&[("reason", reason.as_str())], seconds.into());
            }
        }),
    ),
    Metric::gauge(
        "failover_traffic_ratio",
        "Command rate of a shard after a recent failover, divided by its rate before the failover; absent if \
         the shard had too few commands",
        ClusterBy(&["redis_shard"], |result, emit| {
            let shards = result.history.failover_traffic.iter().filter_map(|traffic| {
                Some((&result.view.member(traffic.new_primary)?.shard, traffic.ratio()?))
            });
            for (shard, ratio) in BTreeMap::from_iter(shards) {
                emit(&[("redis_shard", shard)], ratio.into());
            }
        }),
    ),
    Metric::gauge(
        "node_full_in_seconds",
        "Forecast time until a resource reaches its limit; absent without a forecast",
        KnownNodeBy(&["resource"], |result, member, emit| {
            for forecast in result.history.forecasts.iter().filter(|it| it.usage.node == member.id) {
                emit(&[("resource", forecast.usage.resource.as_str())], forecast.seconds_left().into());
            }
        }),
    ),
    Metric::gauge(
        "shard_failures_survived",
        "Number of nodes that a shard can lose, one after the other, and still serve its slots; absent while \
         slot maps differ",
        ClusterBy(&["redis_shard"], |result, emit| {
            for shard in &result.redundancy {
                emit(&[("redis_shard", &shard.shard)], shard.nodes.into());
            }
        }),
    ),
    Metric::gauge(
        "shard_domain_failures_survived",
        "Number of hosts or zones that a shard can lose, one after the other, and still serve its slots; \
         absent if the hosts or zones are not known",
        ClusterBy(&["redis_shard", "domain"], |result, emit| {
            for shard in &result.redundancy {
                for (domain, failures) in DOMAINS.into_iter().zip(shard.domains) {
                    let Some(failures) = failures else { continue };
                    emit(&[("redis_shard", &shard.shard), ("domain", domain)], failures.into());
                }
            }
        }),
    ),
];

fn emit_errors(result: &PollResult, member: &Member, emit: &mut EmitSample<'_>) {
    let index = member.info().and_then(|_| result.view.index_of(member.id));
    let Some(requests) = index.and_then(|index| result.history.requests.get(index)) else { return };
    for (code, total) in &requests.error_totals {
        emit(&[("error", code)], (*total as u64).into());
    }
}

/// A total of a node that replies.
fn count_requests(result: &PollResult, index: usize, count: fn(&NodeRequests) -> f64) -> Option<SampleValue> {
    result.view.members.get(index)?.info()?;
    Some((count(result.history.requests.get(index)?) as u64).into())
}
