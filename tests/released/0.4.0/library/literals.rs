//! Full literals of the structs that callers build themselves, because the library takes them as input and they have no `Default`.
//! Each compiles only while its struct has exactly the fields of 0.4.0.

use redis_cluster_exporter::commands::{CommandReply, Replies};
use redis_cluster_exporter::config::{Cluster, PasswordProgram};
use redis_cluster_exporter::http::ConnectionLimits;
use redis_cluster_exporter::http::metrics_endpoint::MetricsSource;
use redis_cluster_exporter::metrics::ClusterCollector;
use redis_cluster_exporter::model::address::Address;
use redis_cluster_exporter::model::cluster_view::SeedAddress;
use redis_cluster_exporter::model::event_log::{Event, LoggedEvent};
use redis_cluster_exporter::model::impact::{CommandShare, Impact};
use redis_cluster_exporter::status::ClusterStatus;

/// A function that builds the struct from these fields of another value, without `..`.
macro_rules! literal {
    ($name:ident { $($field:ident),* }) => {
        const _: () = { fn f(a: $name) -> $name { $name { $($field: a.$field),* } } };
    };
}

literal!(Replies {
    target, queried_at, response_time, duration, error, command_replies, slot_key_counts, full_key_count, certificate_expiry,
    exporter_commands
});
literal!(CommandReply { command, sent_at, duration, reply });
literal!(Cluster {
    name, seeds, credentials, tls, address_map, prefer_hostnames, service, expect, limits, checks, command_stats, latency_stats,
    hot_keys
});
literal!(PasswordProgram { program, arguments });
literal!(ConnectionLimits { max_connections, header_timeout, idle_timeout, request_timeout, shutdown_timeout });
literal!(MetricsSource { results, exporter, cluster, now });
literal!(ClusterCollector { results, now });
literal!(Address { host, port });
literal!(SeedAddress { target, was_member });
literal!(LoggedEvent { seen_at, event });
literal!(Impact { effect, slots_ratio, commands });
literal!(CommandShare { ratio, per_second });
literal!(ClusterStatus { name, result, now });

/// Patterns without `..`: the variants of `Event` get no fields either.
fn match_event(event: Event) {
    match event {
        Event::TopologyChanged(change) => {}
        Event::TrafficReturned { node, id, seconds } => {}
        Event::FindingOpened { check, severity, subject, summary } => {}
        Event::FindingClosed { check, severity, subject, since, reason } => {}
        Event::KeysFlushed { node, id, command, keys } => {}
        _ => {}
    }
}
