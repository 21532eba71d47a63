//! Takes the exporter's reads of watched and sampled keys out of the hits, misses and errors that a node reports.
//!
//! A server counts them like those of an application. They are removed from the snapshot before anything reads it, so all trackers,
//! checks and metrics see only the rest. Example: if `keyspace_misses` has grown by 25, and the exporter has found 20 keys missing
//! since the last poll, the value in the snapshot grows by 5.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::key_tracker::NO_TYPE;
use crate::counters::{Process, Totals};
use crate::memory::key_sampler::KeyLookups;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::error_codes::is_server_error_code;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::info::Info;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::error_counts::{EarlierErrors, ErrorCounts};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::watched_keys::OwnReads;
use rce_cluster::model::watched_keys::key_commands::KeyCall;

const HITS: &str = "keyspace_hits";
const MISSES: &str = "keyspace_misses";
const ALL_ERRORS: &str = "total_error_replies";
const CUT_OFF_CLIENTS: &str = "client_output_buffer_limit_disconnections";

/// How many times a request is sent if the server closes the connection: once on the open connection, and once on a new one.
const ATTEMPTS: usize = 2;

/// What stands before the number in a line `errorstat_CODE`.
const COUNT_PREFIX: &str = "count=";

/// The error codes of reads that the server has executed. With any other error, it rejects the call before it looks up the key.
const ERRORS_OF_READS: [&str; 3] = ["ERR", "NOGROUP", "WRONGTYPE"];

/// Counts the exporter's reads of watched keys on all nodes of a cluster. It is kept across a reload, because the corrected counters would
/// otherwise jump.
#[derive(Clone, Debug, Default)]
pub struct OwnReadCounter {
    nodes: PerNode<NodeReads>,
    /// Whether keys have been watched. Samples of keys add only to the hits and the misses.
    has_watched_keys: bool,
}

#[derive(Clone, Debug, Default)]
struct NodeReads {
    process: Process,
    totals: Totals,
    calls: OwnReads,
    /// The exporter's part of each counter, by the field of INFO.
    shares: BTreeMap<String, OwnShare>,
    earlier_errors: Option<EarlierErrors>,
}

/// The exporter's part of one counter of a server.
#[derive(Clone, Copy, Debug, Default)]
struct OwnShare {
    /// The counter in the last reply.
    last: u64,
    /// The amount that is subtracted from the server's counter.
    removed: u64,
    /// What the exporter has added to the counter since the last reply.
    added: u64,
}

impl OwnShare {
    /// Returns the server's counter without the exporter's part. The result never falls between resets, even if the server has counted less
    /// than expected. For example, if the exporter has added 20 and the counter has grown by only 15, then 15 are subtracted.
    fn remove_from(&mut self, counter: u64) -> u64 {
        let Some(growth) = counter.checked_sub(self.last) else {
            *self = Self { last: counter, ..Self::default() };
            return counter;
        };

        self.removed += std::mem::take(&mut self.added).min(growth);
        self.last = counter;
        counter - self.removed
    }
}

impl OwnReadCounter {
    /// Whether no key has been watched or sampled since the exporter started.
    pub fn is_unused(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Counts the replies of a node for one key. The first one is the reply to `TYPE` or `XINFO GROUPS`.
    pub(super) fn add_reads(&mut self, node: NodeId, replies: &[(KeyCall, Reply)]) {
        let Some(node) = self.nodes.get_mut(&node) else { return };
        let is_missing = replies.first().is_some_and(|(_, reply)| shows_missing_key(reply));
        let lookups = if is_missing { MISSES } else { HITS };

        for (_, reply) in replies {
            node.add_error(reply);
            match reply {
                Reply::Error { code, text } if QueryError::is_unsupported_reply(code, text) => {}
                Reply::Error { code, .. } if !ERRORS_OF_READS.contains(&code.as_str()) => {
                    node.calls.rejected += 1;
                }
                Reply::Error { .. } => {
                    node.calls.failed += 1;
                    node.add_to(lookups);
                }
                _ => {
                    node.calls.succeeded += 1;
                    node.add_to(lookups);
                }
            }
        }
    }

    /// Counts a request for the groups of streams whose connection was closed, probably because the replies were too long.
    /// `streams` is the number of streams in the request. The server counts each such attempt as a client that it has cut off.
    pub(super) fn add_closed_request(&mut self, node: NodeId, streams: usize) {
        let Some(node) = self.nodes.get_mut(&node) else { return };
        for _ in 0..ATTEMPTS {
            node.add_to(CUT_OFF_CLIENTS);
            node.calls.succeeded += streams as u64;
        }
    }

    /// Counts the reply of a node to a command that reads no key.
    pub(super) fn add_other_reply(&mut self, node: NodeId, reply: &Reply) {
        if let Some(node) = self.nodes.get_mut(&node) {
            node.add_error(reply);
        }
    }

    /// Counts the lookups of a sample of keys.
    pub fn add_lookups(&mut self, node: NodeId, lookups: KeyLookups) {
        let Some(node) = self.nodes.get_mut(&node) else { return };
        node.shares.entry(HITS.to_owned()).or_default().added += lookups.hits;
        node.shares.entry(MISSES.to_owned()).or_default().added += lookups.misses;
    }

    /// Subtracts the exporter's reads from the counters in the snapshots of a new `view`. `previous` is the view of the poll before.
    pub fn remove_from(&mut self, view: &mut ClusterView, previous: Option<&ClusterView>) {
        self.has_watched_keys = true;
        self.remove_earlier_reads_from(view, previous);
    }

    /// As [`Self::remove_from`], for a poll that watches no keys.
    pub fn remove_earlier_reads_from(&mut self, view: &mut ClusterView, previous: Option<&ClusterView>) {
        self.nodes.forget_departed(view);

        for member in &mut view.members {
            let Some(snapshot) = &mut member.snapshot else { continue };
            let Ok(info) = snapshot.info.clone() else { continue };

            let node = self.nodes.entry(member.id).or_insert_with(|| {
                let earlier = previous.and_then(|previous| previous.member(member.id));
                NodeReads::new(snapshot, earlier.and_then(Member::info).is_some())
            });
            let snapshot = Arc::make_mut(snapshot);
            node.remove_from(snapshot, &info);
            if self.has_watched_keys {
                snapshot.own_reads = Some(node.calls);
                snapshot.earlier_errors.clone_from(&node.earlier_errors);
            } else {
                node.earlier_errors = None;
            }
        }
    }
}

/// Whether a reply to `TYPE` or `XINFO GROUPS` shows that the key does not exist.
fn shows_missing_key(reply: &Reply) -> bool {
    match reply {
        Reply::Error { code, .. } => code == "ERR",
        _ => reply.text() == Some(NO_TYPE),
    }
}

impl NodeReads {
    /// Starts counting for a node at its reply `snapshot`.
    ///
    /// The hits, misses and error metrics start at 0, unless the exporter has already exported them (`has_exported`). The server's counters
    /// include the reads of earlier runs of the exporter, which Prometheus would otherwise see as a jump after each restart.
    fn new(snapshot: &NodeSnapshot, has_exported: bool) -> Self {
        let mut shares = BTreeMap::new();
        for field in [HITS, MISSES] {
            let last = snapshot.unsigned(field).unwrap_or(0);
            let removed = if has_exported { 0 } else { last };
            shares.insert(field.to_owned(), OwnShare { last, removed, added: 0 });
        }

        let earlier_errors = (!has_exported).then(|| EarlierErrors {
            total: snapshot.unsigned(ALL_ERRORS).unwrap_or(0),
            by_code: snapshot.error_counts.clone(),
        });
        Self { process: Process::from_snapshot(snapshot), shares, earlier_errors, ..Self::default() }
    }

    fn add_error(&mut self, reply: &Reply) {
        let Reply::Error { code, .. } = reply else { return };
        self.add_to(ALL_ERRORS);
        if is_server_error_code(code) {
            self.add_to(&format!("errorstat_{code}"));
        }
    }

    fn add_to(&mut self, field: &str) {
        match self.shares.get_mut(field) {
            Some(share) => share.added += 1,
            None => {
                self.shares.insert(field.to_owned(), OwnShare { added: 1, ..OwnShare::default() });
            }
        }
    }

    fn remove_from(&mut self, snapshot: &mut NodeSnapshot, info: &Info) {
        let is_same_process = self.process.follow(snapshot);
        let earlier = std::mem::replace(&mut self.totals, Totals::from_snapshot(snapshot));
        if !is_same_process || self.totals.were_reset_since(earlier) {
            self.shares.clear();
            self.earlier_errors = None;
        }

        let mut values = Vec::with_capacity(self.shares.len());
        for (field, share) in &mut self.shares {
            let Some(text) = info.text(field) else { continue };
            let prefix = if text.starts_with(COUNT_PREFIX) { COUNT_PREFIX } else { "" };
            let Ok(counter) = text.trim_start_matches(COUNT_PREFIX).parse() else { continue };

            let rest = share.remove_from(counter);
            if rest != counter {
                values.push((field.as_str(), format!("{prefix}{rest}")));
            }
        }

        if !values.is_empty() {
            let info = info.with_values(&values);
            snapshot.error_counts = ErrorCounts::from_info(&info);
            snapshot.info = Ok(Arc::new(info));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rest_of_a_counter_never_falls_before_the_counter_does() {
        let mut share = OwnShare::default();
        let mut poll = |added, counter| {
            share.added += added;
            share.remove_from(counter)
        };

        assert_eq!(poll(0, 100), 100);
        assert_eq!(poll(20, 125), 105);
        assert_eq!(poll(20, 130), 105, "the server has counted only 5 of 20 reads");
        assert_eq!(poll(0, 137), 112, "the other 15 do not hide later reads of clients");
        assert_eq!(poll(20, 3), 3);
    }
}
