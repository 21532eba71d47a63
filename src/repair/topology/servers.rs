//! Reads the identity of a server, and the address at which other nodes reach it.

use std::net::IpAddr;

use crate::connection::Connection;
use crate::error::{RepairError, Result};
use crate::session::Session;
use rce_cluster::model::address::{Address, Target, is_loopback};
use rce_cluster::model::cluster_nodes::NodeRow;
use rce_operations::topology::meet::Server;

/// Reads the node table and the address of a server, which need not be a member.
pub(super) async fn read_server(session: &Session, target: &Target) -> Result<Server> {
    let mut server = session.connect(target).await?;
    let table = match server.read_table().await {
        // Redis 7.0 shows no table while it loads, as a new replica does after `meet` has attached it.
        Err(error) if error.has_code("LOADING") => {
            server = session.wait_for_server(target, true).await?;
            server.read_table().await?
        }
        table => table?,
    };

    let own = table.own_row().ok_or_else(|| server.reject_reply("CLUSTER NODES"))?.clone();
    let rows = table.table.rows.iter().filter(|row| !row.handshake).cloned().collect();
    let disconnected = table.disconnected_peers;
    let host = find_ip(session, &mut server, &own).await?;
    let uses_tls = server.read_setting("tls-cluster").await?.as_deref() == Some("yes");
    let address = Address::new(&host, read_port(&mut server, uses_tls).await?);
    Ok(Server { target: target.clone(), id: own.id, rows, disconnected, address, bus_port: own.bus_port })
}

/// Reads the TLS port or the plain port that a server announces from its settings. `CLUSTER NODES` is not enough, because it shows only
/// the port that matches the client's own kind of connection.
pub(super) async fn read_port(server: &mut Connection, uses_tls: bool) -> Result<u16> {
    let has_only_tls_port = uses_tls && server.read_setting("port").await?.as_deref() == Some("0");
    let names: &[&str] = if has_only_tls_port {
        // A server with one port takes `cluster-announce-port` for it, also with TLS.
        &["cluster-announce-tls-port", "cluster-announce-port", "tls-port"]
    } else if uses_tls {
        &["cluster-announce-tls-port", "tls-port"]
    } else {
        &["cluster-announce-port", "port"]
    };

    for name in names {
        if let Some(port @ 1..) = server.read_setting(name).await?.and_then(|port| port.parse().ok()) {
            return Ok(port);
        }
    }

    let kind = if uses_tls { "with" } else { "without" };
    Err(RepairError::refuse(format!("{} has no port {kind} TLS, which tls-cluster demands.", server.target)))
}

/// Finds the IP address at which other nodes reach a server, because `CLUSTER MEET` takes no host name.
///
/// `cluster-announce-ip` comes first, then the address that `address_map` replaces, and then the address of our connection. The
/// own row of the node comes last, because it keeps the old address after a restart at a new one.
async fn find_ip(session: &Session, server: &mut Connection, own: &NodeRow) -> Result<String> {
    let announced = server.read_setting("cluster-announce-ip").await?.filter(|host| !host.is_empty());
    let mut mapped = session.access.cluster().address_map.iter().filter(|(_, to)| **to == server.target);
    let listed = own.address.as_ref().map(|address| &*address.host).filter(|host| !host.is_empty());
    // A loopback address is useless to other hosts, so it is skipped if the node table has a better one.
    let reached = server.target.host().filter(|host| !is_loopback(host) || listed.is_none_or(is_loopback));
    let host = announced.as_deref().or(mapped.next().map(|(from, _)| &*from.host)).or(reached).or(listed);
    let host = host.ok_or_else(|| {
        RepairError::refuse(format!("{} does not know its IP address. Name it as HOST:PORT.", server.target))
    })?;

    if host.parse::<IpAddr>().is_ok() {
        return Ok(host.to_owned());
    }

    // The host is a name. `laddr` in `CLIENT INFO` is the IP address at which our connection has reached the server.
    let client = server.call_for_text(&["CLIENT", "INFO"]).await?;
    let local = client.split(' ').find_map(|field| field.strip_prefix("laddr=")?.parse::<Address>().ok());
    local.map(|address| address.host.to_string()).ok_or_else(|| server.reject_reply("CLIENT INFO"))
}
