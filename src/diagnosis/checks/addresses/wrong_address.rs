//! Live nodes that announce an address where clients do not reach them.

use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, Target, is_loopback};
use rce_cluster::model::cluster_view::{ClusterView, ENDPOINT_TYPE};
use rce_cluster::model::errors::{ErrorCause, QueryError};

/// Valkey's settings for an address that only clients are sent to.
const CLIENT_IPV4: &str = "cluster-announce-client-ipv4";
const CLIENT_IPV6: &str = "cluster-announce-client-ipv6";
const CLIENT_PORT: &str = "cluster-announce-client-port";
const CLIENT_TLS_PORT: &str = "cluster-announce-client-tls-port";

/// A placeholder that the reader fills in. The exporter's own port would not do, because it may only be forwarded to the node.
const NEW_PORT: &str = "NEW_PORT";

/// An address that a live node announces, and where clients do not reach it.
pub(in crate::checks) struct WrongAddress<'a> {
    pub(in crate::checks) announced: &'a Address,
    /// Where the node replies to the exporter, if it does.
    pub(in crate::checks) replies_at: Option<&'a Target>,
    /// Why connections to the announced address fail; `None` if another node replies there.
    pub(in crate::checks) error: Option<&'a QueryError>,
    port_setting: &'static str,
    host_setting: &'static str,
}

/// Finds the wrong address that a live node announces because of its settings. If the replicas of the node are connected to it, the address
/// is right, and the fault is between the exporter and the node. Connected replicas prove nothing about an address that only clients use.
pub(in crate::checks) fn find_wrong_address<'a>(
    context: &Context<'_>,
    member: &'a Member,
) -> Option<WrongAddress<'a>> {
    let error = member.query_error().or(member.announced_address_error.as_ref());
    let is_fault_of_address = error.is_none()
        || has_wrong_client_address(context, member)
        || is_unreachable_for_others(context, member);
    if !is_fault_of_address {
        return None;
    }

    let usual_port_setting =
        if context.view.facts.uses_tls { "cluster-announce-tls-port" } else { "cluster-announce-port" };
    let client_settings = find_client_settings(context, member);
    let host_setting = client_settings.host.unwrap_or("cluster-announce-ip");
    let port_setting = client_settings.port.unwrap_or(usual_port_setting);

    if !member.is_up() {
        let announced = member.announced_address.as_ref()?;
        return runs_behind_closed_port(context, member).then_some(WrongAddress {
            announced,
            replies_at: None,
            error,
            port_setting,
            host_setting,
        });
    }

    let announced = member.own_row()?.address.as_ref().filter(|own| !own.host.is_empty())?;
    let reached = member.current_address()?;
    let replies_at = member.replies_at();
    let is_set = member.setting(host_setting) == Some(&announced.host) || reached.host == announced.host;
    let is_elsewhere = reached != announced || member.target.as_ref() != replies_at;
    (is_set && is_elsewhere).then_some(WrongAddress {
        announced,
        replies_at,
        error,
        port_setting,
        host_setting,
    })
}

/// Whether the replicas of a node do not reach it either. If that is unknown, the node must reply at another address, while its announced
/// address refuses connections.
fn is_unreachable_for_others(context: &Context<'_>, member: &Member) -> bool {
    match has_connected_replica(context, member) {
        Some(is_connected) => !is_connected,
        None => is_refused(member) && member.is_up(),
    }
}

/// The names of the `cluster-announce-client-*` settings that are in effect on a node. They give clients another address than peers.
struct ClientSettings {
    host: Option<&'static str>,
    port: Option<&'static str>,
}

fn find_client_settings(context: &Context<'_>, member: &Member) -> ClientSettings {
    let host = member.announced_address.as_ref().and_then(|announced| {
        [CLIENT_IPV4, CLIENT_IPV6].into_iter().find(|name| member.setting(name) == Some(&*announced.host))
    });

    let port_setting = if context.view.facts.uses_tls { CLIENT_TLS_PORT } else { CLIENT_PORT };
    let is_port_set = member.setting(port_setting).is_some_and(|port| port != "0");
    ClientSettings { host, port: is_port_set.then_some(port_setting) }
}

/// Whether a node gives clients another address than its peers.
fn has_client_address(context: &Context<'_>, member: &Member) -> bool {
    let settings = find_client_settings(context, member);
    settings.host.is_some() || settings.port.is_some()
}

/// Whether the address that a node announces to clients is wrong, and not only meant for another network than the exporter's.
///
/// The address is wrong if the node's own host refuses connections at that port. It is also wrong if the exporter reaches another
/// primary at its announced address, because the exporter is then in the right network. If that primary has a separate address for
/// clients, too, only a refused connection counts, because a firewall may drop the others.
pub(super) fn has_wrong_client_address(context: &Context<'_>, member: &Member) -> bool {
    if member.announced_address_error.is_none() || !has_client_address(context, member) {
        return false;
    }

    // The exporter's failed connection proves something only if clients connect to the same host. They do if the node gives them its IP
    // address, or if the exporter has used the node's host name. A host name or a load balancer may lead to a host where the port is open.
    let tried_host = member.target.as_ref().and_then(Target::host);
    let gives_ip_to_clients = member.setting(ENDPOINT_TYPE) == Some("ip");
    let has_tried_host_name = context.view.hostname_of(member).map(|name| &**name) == tried_host;
    if !gives_ip_to_clients && !has_tried_host_name {
        return false;
    }

    let is_refused = member.announced_address_cause == Some(ErrorCause::ConnectionRefused);
    let is_own_host = tried_host == member.replies_at().and_then(Target::host);
    if is_refused && is_own_host {
        return true;
    }

    let mut reached_at_announced_address =
        context.view.owners().filter(|owner| owner.is_up() && owner.replies_at() == owner.target.as_ref());
    reached_at_announced_address.any(|owner| is_refused || !has_client_address(context, owner))
}

/// Whether any replica of a primary is connected to it. Returns `None` if no replica replies and the primary lists no replica in INFO.
pub(super) fn has_connected_replica(context: &Context<'_>, primary: &Member) -> Option<bool> {
    let links = context.view.followers(primary.id).filter_map(Member::link);
    let by_replicas = links.map(|link| link.up || link.sync_in_progress).reduce(|one, other| one || other);
    if by_replicas.is_some() {
        return by_replicas;
    }

    let lists_replica = primary.replication().is_some_and(|own| !own.replicas.is_empty());
    lists_replica.then_some(true)
}

/// Whether the announced address of a node refuses the connections of the exporter.
fn is_refused(member: &Member) -> bool {
    member.error_cause().or(member.announced_address_cause) == Some(ErrorCause::ConnectionRefused)
}

/// Whether a node runs although its client port refuses the exporter: most peers are connected to its cluster bus. A server that has
/// just stopped or started looks the same for a moment, so the previous poll must show it, too.
fn runs_behind_closed_port(context: &Context<'_>, member: &Member) -> bool {
    let is_closed_in = |view: &ClusterView| {
        let Some(node) = view.member(member.id) else { return true };
        is_refused(node) && view.count_connected_peers(node.id) * 2 > view.peer_rows(node.id).count()
    };
    is_closed_in(context.view) && context.previous.view.as_deref().is_none_or(is_closed_in)
}

impl<'a> WrongAddress<'a> {
    /// The address with port 0 that peers list for a node.
    pub(in crate::checks) fn from_port_zero(announced: &'a Address, member: &'a Member) -> Self {
        let replies_at = if member.is_up() { member.replies_at() } else { None };
        // The servers that announce port 0 have one port for all clients.
        Self {
            announced,
            replies_at,
            error: None,
            port_setting: "cluster-announce-port",
            host_setting: "cluster-announce-ip",
        }
    }

    /// Gives a finding the situation `wrong_announced_address`, the port, setting and value that its steps need, and the addresses as
    /// evidence.
    pub(in crate::checks) fn describe(&self, finding: Finding) -> Finding {
        let Correction { open_port, setting, value } = self.find_correction();
        finding
            .in_situation("wrong_announced_address")
            .with_word("OPEN_PORT", open_port)
            .with_word("SETTING", setting)
            .with_word("VALUE", value)
            .with_evidence("announces", self.announced.to_string())
            .with_optional_evidence("replies_at", self.replies_at.map(ToString::to_string))
    }

    fn find_correction(&self) -> Correction {
        let Some(Target::Tcp(Address { host, port })) = self.replies_at else {
            return Correction {
                open_port: NEW_PORT.to_owned(),
                setting: self.port_setting,
                value: NEW_PORT.to_owned(),
            };
        };

        let open_port = port.to_string();
        if *host == self.announced.host {
            return Correction { open_port, setting: self.port_setting, value: port.to_string() };
        }

        let can_announce_host = !is_loopback(host) || is_loopback(&self.announced.host);
        if *port == self.announced.port && can_announce_host {
            return Correction {
                open_port,
                setting: self.host_setting,
                value: quote_for_shell(host).into_owned(),
            };
        }

        Correction { open_port, setting: self.port_setting, value: NEW_PORT.to_owned() }
    }
}

/// How a person corrects a wrong address.
struct Correction {
    /// The port where the node replies.
    open_port: String,
    /// The name of the setting to change.
    setting: &'static str,
    /// The new value of the setting.
    value: String,
}
