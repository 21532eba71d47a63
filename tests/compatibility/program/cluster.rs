//! A simulated cluster with so many faults that its results have every kind of series and every JSON key.

use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::key_sample::{KeyEstimate, KeySample};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::service::Service;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::watched_keys::{ConsumerGroup, KeyContents, OverdueJobs, StreamGroups, WatchedKey};
use rce_cluster::parse::client_names::parse_client_names;
use rce_cluster::parse::latency_histogram::{Bucket, CommandHistogram};
use rce_cluster::parse::parse_slow_log;
use rce_output::metrics::{SampleSource, all_metrics};
use rce_trackers::connections::ClientLists;
use rce_trackers::failover::FailoverTraffic;
use rce_trackers::forecasts::{Forecast, Resource, Usage, UsageDetail};
use rce_trackers::memory::SampleRound;

use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, START, Server};
use common::web::now;

/// Name of the cluster.
pub(super) const NAME: &str = "orders";

/// The result of the last of several polls, which ended just now.
pub(super) fn broken_cluster() -> Arc<PollResult> {
    broken_cluster_on(Service::find("elasticache"))
}

/// Like [`broken_cluster`], on a managed service, or on own hosts with `None`. Only on own hosts do steps have an action on a host.
pub(super) fn broken_cluster_on(service: Option<&'static Service>) -> Arc<PollResult> {
    let healthy = Cluster::healthy(3, 1)
        .server(Server::Valkey9)
        .hostname("r2", "db5.example.com")
        .join("m4")
        .refuse("m2", CommandId::SlowlogLen, "NOPERM");
    let failed_over = healthy.clone().kill("m1").seen_by_all("m1", FailureFlag::Fail).promote("r1");
    let moved = failed_over.clone().started("m1").at("m1", &Address::new("10.0.0.9", 6379));
    let lost = moved.clone().kill("m3").kill("r3").seen_by_all("m3", FailureFlag::Fail).claims("m2", 0..=100);
    let migrating = |keys| {
        let open = lost.clone().open_slot(6000, "m2", "r1").key_count("m2", 6000, keys);
        open.info("m2", "db0", "keys=5461,expires=0,avg_ttl=0")
    };
    let polls = [
        healthy.clone(),
        healthy,
        failed_over.clone(),
        failed_over,
        moved,
        migrating(1000),
        migrating(600),
        migrating(300),
    ];

    let mut analyzer = Analyzer::new();
    analyzer.setup.cluster = NAME.into();
    analyzer.setup.service.service = service;
    analyzer.add_to_snapshot = Some(Box::new(add_probe_and_ping));

    let mut results = Vec::new();
    for (number, mut cluster) in (0..).zip(polls) {
        let calls = u64::from(5000 * (number + 1));
        let commands = calls.to_string();
        for name in cluster.names() {
            cluster = cluster.info(&name, "total_commands_processed", &commands);
        }
        let cluster = cluster.info("r2", "errorstat_WRONGPASS", &format!("count={number}"));

        let start = now().duration_since(START).saturating_sub(Duration::from_secs(40));
        let primary = cluster.id("m2");
        let mut replies = cluster.later(start + Duration::from_secs(5) * number).replies();
        for node in replies.iter_mut().filter(|replies| replies.error.is_none()) {
            add_optional_replies(node, &commands);
        }
        let result = analyzer.replies(&replies).0;
        add_reads_between_polls(&mut analyzer.history, result.view.member(primary).unwrap(), calls);
        results.push(result);
    }

    // In the last poll, slot maps that differ and keys at risk hide the redundancy and the alerts.
    let PollResult { redundancy, mut alerts, .. } = results[3].clone();
    // The alert of a failover waits until its old primary is back.
    let mut all_alerts = results.iter().flat_map(|result| &result.alerts);
    let failover_alert = all_alerts.find(|alert| alert.is_due && alert.check == "failover_happened");
    alerts.extend(failover_alert.cloned());

    let mut result =
        PollResult { redundancy, alerts, is_unreachable_together: Some(false), ..results.pop().unwrap() };
    add_long_history(&mut result);
    Arc::make_mut(&mut result.view).watched_keys.push(build_watched_stream());
    Arc::new(result)
}

fn build_watched_stream() -> WatchedKey {
    let group = ConsumerGroup {
        name: "workers".into(),
        consumers: Some(1),
        pending: Some(2),
        lag: Some(3),
        oldest_pending_age: Some(4.0),
        removed_unread: Some(0),
        not_reading_seconds: Some(0.0),
        ..ConsumerGroup::default()
    };
    let groups = StreamGroups::Listed { count: 1, exported: vec![group] };
    let contents = KeyContents::Stream { length: Some(5), groups };

    WatchedKey {
        name: "orders".into(),
        contents,
        refusals: Vec::new(),
        failure: None,
        was_seen: true,
        is_schedule: true,
        overdue: Some(OverdueJobs::default()),
        gone_groups: Vec::new(),
    }
}

/// Adds the durations of a command, the clients and a sample of the keys.
fn add_reads_between_polls(history: &mut History, primary: &Member, calls: u64) {
    let buckets = vec![Bucket { max_micros: 16, calls }];
    history.add_histograms(primary.id, &[CommandHistogram { command: "get".to_owned(), buckets }]);

    let clients = format!("id=1 name=shop flags=N user=default tot-cmds={calls}\n");
    let taken_at = history.last_view.as_ref().map(|view| view.polled_at).unwrap_or_default();
    let by_node = [(primary.id, parse_client_names(clients.as_bytes()))].into();
    history.add_client_lists(ClientLists { by_node, listed_at: taken_at, interval: Duration::ZERO });

    let slots = SlotSet::all();
    let mut sample = KeySample { taken_at, slots, memory: 200_000, knows_ttls: true, ..KeySample::default() };
    sample
        .by_prefix
        .add("cart", KeyEstimate { keys: 1000.0, bytes: 1e5, bytes_without_ttl: 1e5, draws: 100.0 });
    let samples = [(primary.shard.clone(), sample)].into();
    history.add_key_samples(SampleRound { samples, ..SampleRound::default() });
}

/// Lets the probe of one replica fail, and adds a PING.
fn add_probe_and_ping(snapshot: &mut NodeSnapshot) {
    snapshot.pings.times.push(Duration::from_micros(300));
    snapshot.connection_probe = match snapshot.target.host() {
        _ if snapshot.info.is_err() => ConnectionProbe::NoReply,
        Some("10.0.0.5") => ConnectionProbe::Failed {
            error: QueryError::Connect("reset".to_owned()),
            cause: ErrorCause::ConnectionClosed,
            failures: 1,
        },
        _ => ConnectionProbe::Succeeded(Some(Duration::from_millis(2))),
    };
}

/// Adds the results that would take many more polls: a slow log, the traffic after a failover, and a forecast.
fn add_long_history(result: &mut PollResult) {
    let new = &result.view.members[0];
    let old = &result.view.members[1];

    let slow_log = Reply::Array(vec![Reply::Array(vec![
        Reply::Int(1),
        Reply::Int(1),
        Reply::Int(20_000),
        Reply::Array(Vec::new()),
    ])]);
    result.history.loads[0].slow_log = parse_slow_log(&slow_log, None).map(|entries| Ok(entries.into()));

    result.history.failover_traffic.shards.push(FailoverTraffic {
        promoted_at: START,
        new_primary: new.id,
        old_primary: old.id,
        old_label: old.label.clone(),
        before: 100.0,
        now: Some(90.0),
        redirects: None,
        is_missing: false,
        clients: None,
    });

    let usage = Usage {
        node: new.id,
        resource: Resource::SyncBuffer,
        used: 2.0,
        limit: 1.0,
        detail: UsageDetail::Seconds(1.0),
        unfilled_backlog: 0.0,
    };
    result.history.forecasts.all =
        [Forecast { usage, trend: None, cause: "writes", is_only_shard: false }].into();
}

/// Adds what only some servers report, and what is queried only on request.
fn add_optional_replies(replies: &mut Replies, calls: &str) {
    for reply in &mut replies.command_replies {
        if let (CommandId::Info | CommandId::ClusterInfo, Reply::Bulk(text)) = (reply.command, &*reply.reply)
        {
            let text = String::from_utf8(text.to_vec()).unwrap();
            let missing = fields(reply.command).filter(|field| !text.contains(&format!("{field}:")));
            let added: String = missing.map(|field| format!("{field}:1\r\n")).collect();
            reply.reply = Arc::new(Reply::Bulk((text + &added).into_bytes()));
        }

        if reply.command == CommandId::LatencyLatest {
            let event =
                [Reply::Bulk(b"fork".to_vec()), Reply::Int(1_760_000_000), Reply::Int(5), Reply::Int(9)];
            reply.reply = Arc::new(Reply::Array(vec![Reply::Array(event.to_vec())]));
        }
    }

    for (command, text) in [
        (
            CommandId::CommandStats,
            format!(
                "cmdstat_get:calls={calls},usec={calls}0,usec_per_call=10,rejected_calls=1,failed_calls=1\r\n\
                 cmdstat_migrate:calls={calls},usec=9,rejected_calls=0,failed_calls=0\r\n\
                 cmdstat_restore-asking:calls={calls},usec=9,rejected_calls=0,failed_calls=0"
            ),
        ),
        (CommandId::LatencyStats, "latency_percentiles_usec_get:p50=1.003,p99=4.015,p99.9=9.023".to_owned()),
    ] {
        let sent_at = replies.queried_at;
        let duration = replies.duration;
        let reply = Arc::new(Reply::Bulk(text.into()));
        replies.command_replies.retain(|old| old.command != command);
        replies.command_replies.push(CommandReply { command, sent_at, duration, reply });
    }
}

/// Fields of which metrics are made by a function.
const OTHER_FIELDS: [(CommandId, &str); 3] = [
    (CommandId::Info, "last_successful_sync_duration_ms"),
    (CommandId::ClusterInfo, "total_cluster_links_established_inbound"),
    (CommandId::ClusterInfo, "total_cluster_links_established_outbound"),
];

/// The fields of a reply that metrics are made of.
fn fields(command: CommandId) -> impl Iterator<Item = &'static str> {
    let fields = all_metrics().filter_map(|metric| match &metric.source {
        SampleSource::Info(field, _) | SampleSource::InfoEquals(field, _) => Some((CommandId::Info, *field)),
        SampleSource::ClusterInfo(field, _) => Some((CommandId::ClusterInfo, *field)),
        _ => None,
    });
    fields.chain(OTHER_FIELDS).filter(move |(of, _)| *of == command).map(|(_, name)| name)
}
