//! Live nodes that announce an address where clients do not reach them.

use crate::checks::prelude::*;
use crate::model::address::{Address, Target, is_loopback};
use crate::model::errors::{ErrorCause, QueryError};

/// An address that a live node announces, and where clients do not reach it.
pub(in crate::checks) struct WrongAddress<'a> {
    /// The address.
    pub(in crate::checks) announced: &'a Address,
    /// Where the node replies to the exporter, if it does.
    pub(in crate::checks) replies_at: Option<&'a Target>,
    /// Why connections to the announced address fail; `None` if another node replies there.
    pub(in crate::checks) error: Option<&'a QueryError>,
    /// The setting for the announced port.
    port_setting: &'static str,
}

impl Context<'_> {
    /// Whether a live node announces a wrong address because of its settings. If its replicas are connected to it, the address
    /// is right, and the fault is between the exporter and the node.
    pub(in crate::checks) fn find_wrong_address<'a>(&self, member: &'a Member) -> Option<WrongAddress<'a>> {
        let error = member.query_error().or(member.announced_address_error.as_ref());
        let is_refused =
            member.error_cause().or(member.announced_address_cause) == Some(ErrorCause::ConnectionRefused);
        let is_wrong = error.is_none()
            || match self.has_connected_replica(member) {
                Some(is_connected) => !is_connected,
                None => is_refused && member.is_up(),
            };
        let port_setting =
            if self.view.facts.uses_tls { "cluster-announce-tls-port" } else { "cluster-announce-port" };
        if !is_wrong {
            return None;
        }
        if !member.is_up() {
            let announced = member.announced_address.as_ref()?;
            let runs = is_refused && self.is_connected_to_peers(member);
            return runs.then_some(WrongAddress { announced, replies_at: None, error, port_setting });
        }
        let announced = member.own_row()?.address.as_ref().filter(|own| !own.host.is_empty())?;
        let (reached, replies_at) = (member.current_address()?, member.replies_at());
        let is_set =
            member.setting("cluster-announce-ip") == Some(&announced.host) || reached.host == announced.host;
        let is_elsewhere = reached != announced || member.target.as_ref() != replies_at;
        (is_set && is_elsewhere).then_some(WrongAddress { announced, replies_at, error, port_setting })
    }

    /// Whether any replica of a primary is connected to it; `None` if none of them replies, and it lists none.
    pub(in crate::checks) fn has_connected_replica(&self, primary: &Member) -> Option<bool> {
        let links = self.view.followers(primary.id).filter_map(Member::link);
        let by_primary = primary.replication().is_some_and(|own| !own.replicas.is_empty());
        links
            .map(|link| link.up || link.sync_in_progress)
            .reduce(|one, other| one || other)
            .or(by_primary.then_some(true))
    }

    /// Whether most peers have a connection to the cluster bus of a node: its server runs.
    fn is_connected_to_peers(&self, member: &Member) -> bool {
        self.view.count_connected_peers(member.id) * 2 > self.view.peer_rows(member.id).count()
    }
}

impl WrongAddress<'_> {
    /// Adds evidence, and what the steps for the situation `wrong_announced_address` name.
    pub(in crate::checks) fn describe(&self, finding: Finding) -> Finding {
        let (port, setting, value) = self.find_setting();
        finding
            .in_situation("wrong_announced_address")
            .with_word("OPEN_PORT", port)
            .with_word("SETTING", setting)
            .with_word("VALUE", value)
            .with_evidence("announces", self.announced.to_string())
            .with_optional_evidence("replies_at", self.replies_at.map(ToString::to_string))
    }

    /// The port where the node replies, the setting to correct, and its value. `NEW_PORT` is for the reader to fill in: the
    /// exporter may use a port that is only forwarded to the node.
    fn find_setting(&self) -> (String, &'static str, String) {
        let Some(Target::Tcp(Address { host, port })) = self.replies_at else {
            return ("NEW_PORT".to_owned(), self.port_setting, "NEW_PORT".to_owned());
        };
        let is_usable = !is_loopback(host) || is_loopback(&self.announced.host);
        let (setting, value) = match (*host == self.announced.host, *port == self.announced.port) {
            (true, _) => (self.port_setting, port.to_string()),
            (false, true) if is_usable => ("cluster-announce-ip", quote_for_shell(host).into_owned()),
            _ => (self.port_setting, "NEW_PORT".to_owned()),
        };
        (port.to_string(), setting, value)
    }
}
