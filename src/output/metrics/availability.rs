//! Metrics of how well requests and slots were served, of how many failures each shard survives, and of forecasts.

use std::collections::BTreeMap;

use super::SampleSource::{Cluster, ClusterBy, KnownNode, KnownNodeBy};
use super::stats::emit_by_error_code;
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::error_codes::CODES_OF_REQUESTS;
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
        KnownNode(count_failed_requests),
    ),
    Metric::counter(
        "node_request_errors_total",
        "Failed requests and refused logins of applications since the exporter started, by error code. The \
         exporter's own errors and errors of normal operation do not count. A code appears with its first error",
        KnownNodeBy(&["error"], emit_errors),
    ),
    Metric::counter(
        "request_errors_total",
        "The same errors as in node_request_errors_total for the whole cluster, including the nodes that have left. Each \
         code that a request can get begins at 0",
        ClusterBy(&["error"], emit_errors_of_cluster),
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
        ClusterBy(&["redis_shard"], emit_failover_traffic),
    ),
    Metric::gauge(
        "node_full_in_seconds",
        "Forecast time until a resource reaches its limit; 0 at the limit, absent without a forecast",
        KnownNodeBy(&["resource"], |result, member, emit| {
            for (resource, seconds) in result.history.forecasts.list_times_left(member.id) {
                emit(&[("resource", resource.as_str())], seconds.into());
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

/// Emits one ratio for each shard whose new primary replies. Of several failovers in a shard, the last in the list counts.
fn emit_failover_traffic(result: &PollResult, emit: &mut EmitSample<'_>) {
    let mut by_shard = BTreeMap::new();
    for traffic in &result.history.failover_traffic.shards {
        if let Some(primary) = result.view.member(traffic.new_primary)
            && primary.is_up()
            && let Some(ratio) = traffic.ratio()
        {
            by_shard.insert(&primary.shard, ratio);
        }
    }

    for (shard, ratio) in by_shard {
        emit(&[("redis_shard", shard)], ratio.into());
    }
}

fn emit_errors(result: &PollResult, member: &Member, emit: &mut EmitSample<'_>) {
    if !counts_errors(member) {
        return;
    }
    let Some(index) = result.view.index_of(member.id) else { return };
    let Some(requests) = result.history.requests.get(index) else { return };

    let totals = requests.error_totals.iter().map(|(code, total)| (*code, *total as u64));
    emit_by_error_code(totals, &[], emit);
}

/// Emits the errors of the cluster, unless its servers do not count errors. The counter keeps its values while no node replies.
fn emit_errors_of_cluster(result: &PollResult, emit: &mut EmitSample<'_>) {
    let members = &result.view.members;
    let has_reply = members.iter().any(|member| member.info().is_some());
    if has_reply && !members.iter().any(counts_errors) {
        return;
    }

    let totals = result.history.request_errors.iter().map(|(code, total)| (*code, *total));
    emit_by_error_code(totals, &CODES_OF_REQUESTS, emit);
}

/// Whether a node has replied with its errors by code. Without them, failed requests are not known.
fn counts_errors(member: &Member) -> bool {
    member.snapshot_with_info().is_some_and(|snapshot| snapshot.error_counts.is_complete())
}

fn count_failed_requests(result: &PollResult, index: usize) -> Option<SampleValue> {
    if !counts_errors(result.view.members.get(index)?) {
        return None;
    }
    count_requests(result, index, |requests| requests.failed_total)
}

/// Reads one request counter of a node; `None` if the node has not replied to INFO.
fn count_requests(result: &PollResult, index: usize, count: fn(&NodeRequests) -> f64) -> Option<SampleValue> {
    result.view.members.get(index)?.info()?;

    let requests = result.history.requests.get(index)?;
    Some((count(requests) as u64).into())
}
