//! Metrics of how well requests and slots were served, of how many failures each shard survives, and of forecasts.

use std::collections::BTreeMap;

use super::SampleSource::{Cluster, ClusterBy, KnownNode, KnownNodeBy};
use super::stats::emit_by_error_code;
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::gap_reason::GapReason;
use rce_diagnosis::checks::failover::DOMAINS;
use rce_trackers::requests::NodeRequests;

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
        KnownNode(|result, index| {
            count_requests(result, index, |it| it.failed_total)
                .filter(|_| counts_errors(&result.view.members[index]))
        }),
    ),
    Metric::counter(
        "node_request_errors_total",
        "Failed requests and refused logins of applications since the exporter started, by error code. The \
         exporter's own errors and errors of normal operation do not count. Each code that a request can get begins at 0",
        KnownNodeBy(&["error"], emit_errors),
    ),
    Metric::counter(
        "slots_observed_seconds_total",
        "Slots times seconds of which the exporter knows whether they were served. Time does not count while the \
         exporter is paused, cut off or locked out",
        Cluster(|result| Some(result.history.service.observed.into())),
    ),
    Metric::counter(
        "slots_unserved_seconds_total",
        "Slots times seconds without service, by reason: no_owner, slow_owner, cluster_down, writes_paused. \
         Time that is proven only later is added then",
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
                Some((
                    &result.view.member(traffic.new_primary).filter(|it| it.is_up())?.shard,
                    traffic.ratio()?,
                ))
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
    let index = result.view.index_of(member.id).filter(|_| counts_errors(member));
    let Some(requests) = index.and_then(|index| result.history.requests.get(index)) else { return };
    emit_by_error_code(requests.error_totals.iter().map(|(code, total)| (*code, *total as u64)), emit);
}

/// Whether a node has replied with its errors by code. Without them, failed requests are not known.
fn counts_errors(member: &Member) -> bool {
    member.snapshot_with_info().is_some_and(|snapshot| snapshot.error_counts.is_complete())
}

/// A total of a node that replies.
fn count_requests(result: &PollResult, index: usize, count: fn(&NodeRequests) -> f64) -> Option<SampleValue> {
    result.view.members.get(index)?.info()?;
    Some((count(result.history.requests.get(index)?) as u64).into())
}
