//! Counts what the exporter's own connections have added to the counters of each node, and keeps the dates of the newest TLS
//! handshake. Polls, probes and key counts all have connections of their own.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use rce_cluster::model::address::Target;
use rce_cluster::model::error_codes::NOPERM;
use rce_cluster::model::node_snapshot::CertificateExpiry;
use rce_cluster::model::reply::Reply;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NodeTotals {
    /// Connections that were opened, whatever became of them.
    pub(crate) connections: u64,
    /// Logins that the node has refused.
    pub(crate) failed_logins: u64,
    /// Commands to which the node has replied with `NOPERM`.
    pub(crate) denials: u64,
    /// Commands of probes that the node has replied to.
    pub(crate) probe_commands: u64,
    /// When the certificates of the newest handshake expire.
    pub(crate) certificate_expiry: CertificateExpiry,
}

#[derive(Debug, Default)]
pub(crate) struct ConnectionTotals(Mutex<BTreeMap<Target, NodeTotals>>);

impl ConnectionTotals {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Target, NodeTotals>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self, target: &Target) -> NodeTotals {
        self.lock().get(target).copied().unwrap_or_default()
    }

    pub(super) fn update(&self, target: &Target, change: impl FnOnce(&mut NodeTotals)) {
        change(self.lock().entry(target.clone()).or_default());
    }

    /// Counts the replies of a node that deny a command.
    pub(super) fn count_denials<'a>(&self, target: &Target, replies: impl IntoIterator<Item = &'a Reply>) {
        let denials =
            replies.into_iter().filter(|reply| matches!(reply, Reply::Error { code, .. } if code == NOPERM));
        match denials.count() as u64 {
            0 => {}
            count => self.update(target, |totals| totals.denials += count),
        }
    }

    /// Removes the totals of the nodes that are not in `targets`.
    pub(crate) fn retain(&self, targets: &BTreeSet<Target>) {
        self.lock().retain(|target, _| targets.contains(target));
    }
}
