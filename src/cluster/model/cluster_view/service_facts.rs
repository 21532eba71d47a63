//! Determines the facts about the service of a cluster. Each fact is taken from the configuration, else from the replies, else from
//! the service's row in the table of services.

use std::sync::Arc;

use super::ClusterView;
use crate::model::errors::{CommandError, find_denied_user};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::service::{SELF_HOSTED, Service, ServiceFacts, ServiceSettings};

/// Determines the facts about the service for one poll. While no node replies, the service and `has_gossip` are taken from the
/// `previous` view.
pub(super) fn determine_facts(
    settings: &ServiceSettings,
    snapshots: &[Arc<NodeSnapshot>],
    previous: Option<&ClusterView>,
) -> ServiceFacts {
    let previous = previous.map(|previous| &previous.facts);
    let service = settings
        .service
        .or_else(|| settings.seed_hosts.iter().find_map(|host| Service::find_by_host(host)))
        .or_else(|| snapshots.iter().find_map(|snapshot| recognise_service(snapshot)))
        .or_else(|| previous.map(|previous| previous.service))
        .unwrap_or(&SELF_HOSTED);

    let row = ServiceFacts::from_service(service);
    let configured = settings.facts;
    let known_gossip = previous.filter(|previous| previous.service.name == service.name);
    ServiceFacts {
        can_grant_rights: configured.can_grant_rights.unwrap_or(row.can_grant_rights),
        addresses_are_hosts: configured.addresses_are_hosts.unwrap_or(row.addresses_are_hosts),
        has_gossip: configured
            .has_gossip
            // If the table of services rules out gossip, the replies are ignored: an endpoint may show pong times of nodes behind it.
            .or((!row.has_gossip).then_some(false))
            .or_else(|| find_gossip(snapshots))
            .or_else(|| known_gossip.map(|previous| previous.has_gossip))
            .unwrap_or(row.has_gossip),
        shows_replicas: configured.shows_replicas.unwrap_or(row.shows_replicas),
        maxmemory_ratio: configured.maxmemory_ratio.or(row.maxmemory_ratio),
        node_timeout_seconds: configured.node_timeout_seconds,
        absent_commands: find_absent_commands(snapshots),
        uses_tls: settings.uses_tls,
        service,
    }
}

/// The service that a node shows in INFO, or by the host name that it announces.
fn recognise_service(snapshot: &NodeSnapshot) -> Option<&'static Service> {
    let row = snapshot.own_row();
    let host =
        row.and_then(|row| row.hostname.as_ref().or(row.address.as_ref().map(|address| &address.host)));
    if let Some(service) = host.and_then(|host| Service::find_by_host(host)) {
        return Some(service);
    }

    if let Some(service) = snapshot.text("os").and_then(Service::find_by_os) {
        return Some(service);
    }
    if snapshot.text("dragonfly_version").is_some() {
        return Service::find("dragonfly");
    }
    if is_like_memorystore(snapshot) {
        return Service::find("memorystore");
    }
    None
}

/// Whether a node looks like Google Memorystore: it has a port in the range of that service, and refuses CONFIG GET to the user
/// `default`. On other servers, that user may usually run every command.
fn is_like_memorystore(snapshot: &NodeSnapshot) -> bool {
    const PORTS: std::ops::RangeInclusive<u16> = 11_000..=13_047;
    let mut refusals = snapshot.denied_commands.iter().filter(|denied| denied.command == "config_get");
    refusals.any(|denied| find_denied_user(&denied.text) == Some("default"))
        && snapshot
            .own_row()
            .and_then(|row| row.address.as_ref())
            .is_some_and(|own| PORTS.contains(&own.port))
}

/// Whether the nodes gossip over a cluster bus; `None` if no reply shows it. One node that has received a pong is enough.
fn find_gossip(snapshots: &[Arc<NodeSnapshot>]) -> Option<bool> {
    // Kvrocks has no gossip, and gets its node table from a controller. Its pong times prove nothing: they are always the current time.
    if snapshots.iter().any(|snapshot| snapshot.text("kvrocks_version").is_some()) {
        return Some(false);
    }
    let tables = snapshots.iter().filter_map(|snapshot| snapshot.cluster_nodes.as_ref().ok());
    tables.filter_map(|reply| reply.receives_pongs).reduce(|one, other| one || other)
}

/// Commands that all nodes which replied refuse as unknown.
fn find_absent_commands(snapshots: &[Arc<NodeSnapshot>]) -> Vec<&'static str> {
    type IsAbsent = fn(&NodeSnapshot) -> bool;
    const COMMANDS: [(&str, IsAbsent); 3] = [
        ("CONFIG", |snapshot| snapshot.settings == Err(CommandError::Unsupported)),
        ("LASTSAVE", |snapshot| snapshot.last_save == Err(CommandError::Unsupported)),
        ("LATENCY", |snapshot| snapshot.latency_events == Err(CommandError::Unsupported)),
    ];

    let mut absent = Vec::new();
    for (name, is_absent) in COMMANDS {
        let mut replied = snapshots.iter().filter(|snapshot| snapshot.info.is_ok()).peekable();
        if replied.peek().is_some() && replied.all(|snapshot| is_absent(snapshot)) {
            absent.push(name);
        }
    }
    absent
}
