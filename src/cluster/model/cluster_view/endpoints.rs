//! Decides whether a client that follows a redirect or the slot map reaches the owner of a slot. Each node directs clients to that
//! owner according to its own `cluster-preferred-endpoint-type` and the owner's row in its node table. `address_lost` and
//! `hostname_unresolved` report clients that do not reach the owner; `clients_rejected` reports clients that reach it and are not
//! served.

use std::sync::Arc;

use super::{ClusterView, Member};
use crate::model::address::{Address, Target};
use crate::model::cluster_nodes::NodeRow;
use crate::model::server_version::Feature;

/// The setting that selects what clients are sent: `ip`, `hostname` or `unknown-endpoint`.
pub const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

/// Endpoints that nodes send to clients, and that no client can connect to, wherever it runs.
pub struct DeadEnd<'a> {
    /// The nodes that send these endpoints to clients.
    pub directing: Vec<&'a Member>,
    /// The owners of slots to which the endpoints should lead.
    pub owners: Vec<&'a Member>,
    /// Where the endpoints lead instead, and why.
    pub description: &'static str,
}

impl ClusterView {
    /// The members whose `cluster-preferred-endpoint-type` has this value.
    fn directing_by(&self, endpoint_type: &str) -> Vec<&Member> {
        self.members.iter().filter(|member| member.setting(ENDPOINT_TYPE) == Some(endpoint_type)).collect()
    }

    /// The owners to which some node directs clients by a host name, each with that name.
    pub fn named_endpoints(&self) -> Vec<(&Member, &Arc<str>)> {
        if self.directing_by("hostname").is_empty() {
            return Vec::new();
        }
        self.owners().filter_map(|owner| Some((owner, self.hostname_of(owner)?))).collect()
    }

    /// Finds the endpoints that cannot lead clients to an owner. With the endpoint type `hostname`, an owner without a host name is
    /// sent as `?`. With `unknown-endpoint`, clients reuse their current host, which fails if several owners have the same port.
    pub fn find_dead_ends(&self) -> Vec<DeadEnd<'_>> {
        let mut found = Vec::new();
        if let directing @ [_, ..] = &self.directing_by("hostname")[..] {
            let owners = self.owners().filter(|owner| self.hostname_of(owner).is_none()).collect();
            let description = "the host \"?\", since no cluster-announce-hostname is set";
            found.push(DeadEnd { directing: directing.to_vec(), owners, description });
        }

        if let directing @ [_, ..] = &self.directing_by("unknown-endpoint")[..] {
            let by_port = crate::model::grouping::group_by(self.voting_members(), |owner| {
                Some(owner.announced_address.as_ref()?.port)
            });
            let owners = by_port
                .into_iter()
                .filter(|(port, owners)| port.is_some() && owners.len() > 1)
                .flat_map(|(_, owners)| owners)
                .collect();
            let description = "the host that they came from, although several owners have the same port";
            found.push(DeadEnd { directing: directing.to_vec(), owners, description });
        }

        found.retain(|dead_end| !dead_end.owners.is_empty());
        found
    }

    /// The host name that an owner announces.
    pub fn hostname_of<'a>(&'a self, owner: &'a Member) -> Option<&'a Arc<str>> {
        self.reference_row(owner.id).or(owner.own_row())?.hostname.as_ref()
    }
}

fn replies_over_tcp(member: &Member) -> bool {
    member.is_up() && matches!(member.replies_at(), Some(Target::Tcp(_)))
}

/// Whether a node reports the same port of a peer to clients with and without TLS, as servers before 7.2 do.
fn has_one_port(member: &Member) -> bool {
    member.has_feature(Feature::PortForEachProtocol) == Some(false)
}

/// Finds the peers that redirect the clients of an owner to port 0, each with its row of the owner.
///
/// From 7.2 on, port 0 can also mean that the owner has no port for the exporter's protocol, with or without TLS. Clients with the
/// other protocol then do arrive.
pub fn find_port_zero<'a>(view: &'a ClusterView, owner: &Member) -> Vec<(&'a Member, &'a NodeRow)> {
    let rows = view.matching_peer_rows(owner.id, |row| row.address.as_ref().is_some_and(|it| it.port == 0));
    rows.filter(|(peer, _)| has_one_port(peer) || (replies_over_tcp(peer) && replies_over_tcp(owner)))
        .collect()
}

/// Returns the address through which a replica is connected to an owner, if the exporter cannot connect to that owner and the address
/// for clients is a different one. Only Valkey can announce separate addresses for clients and for peers.
pub fn find_replication_address(view: &ClusterView, owner: &Member) -> Option<Address> {
    if !owner.has_connect_failure() {
        return None;
    }

    let announced = owner.announced_address.as_ref()?;
    let info = view.followers(owner.id).find(|replica| replica.is_link_up())?.info()?;
    let address = Address::new(info.text("master_host")?, info.text("master_port")?.parse().ok()?);
    (info.text("valkey_version").is_some() && address != *announced).then_some(address)
}
