//! Probes each node with a new connection, in the background between polls: a node can serve the exporter's old connection and
//! take no new one. The next poll includes the result.
//!
//! Each node is probed once per slow interval, after a poll that is chosen at random. It is probed after every poll while its probes
//! fail, and once when its replies show a sign of trouble. A node that does not reply is not probed, because polls connect to it
//! anyway. The probes that are due run together, so that the process is not woken for each.
//!
//! A probe performs a full TLS handshake. Any reply is a success, even an error such as `LOADING`, unless it refuses the
//! connection or demands a password. With `password_command`, a refused password is fetched again before the probe counts as
//! failed. While the node keeps refusing it, probes get a new password once per slow interval.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::concurrency_limit::ConcurrencyLimit;
use super::nodes::PolledNodes;
use super::probe_runner::ProbeRunner;
use crate::query::{Connector, Probe, ProbeResult, find_hidden_lack_of_files};
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::WallTime;
use rce_config::Poll;

/// Runs the probes of one cluster, and keeps their results.
pub(super) struct Prober {
    settings: Poll,
    connector: Arc<Connector>,
    runner: ProbeRunner,
    /// The nodes that replied to the last poll.
    nodes: BTreeMap<Target, ProbedNode>,
}

struct ProbedNode {
    newest: ConnectionProbe,
    /// When the next regular probe of the node is due.
    due_at: Instant,
    /// The result of [`hash_signs`] in the last poll.
    signs: Option<u64>,
    /// Receives the result of the node's probe that is queued or running; `None` if there is no such probe.
    running: Option<Receiver<ProbeResult>>,
}

impl Prober {
    pub(super) fn new(settings: Poll, connector: Arc<Connector>) -> Self {
        let limit = ConcurrencyLimit::new(settings.concurrency, settings.timeout);
        Self { settings, connector, runner: ProbeRunner::new(limit), nodes: BTreeMap::new() }
    }

    /// Removes the nodes that are not in `targets`.
    pub(super) fn retain(&mut self, targets: &BTreeSet<Target>) {
        self.nodes.retain(|target, _| targets.contains(target));
        self.connector.totals.retain(targets);
    }

    /// Adds to each snapshot the result of the newest probe, and the totals of all connections to its node.
    pub(super) fn add_to_snapshots(&mut self, polled: &mut PolledNodes) {
        for (node, snapshot) in polled.replies.iter().zip(&mut polled.snapshots) {
            let snapshot = Arc::make_mut(snapshot);
            let probe = self.collect_result(&snapshot.target, node.error.is_none());
            // A node that refuses INFO is not probed, so the result of its last probe is outdated and is not reported.
            let is_current = snapshot.info.is_ok() || probe == ConnectionProbe::Off;
            snapshot.connection_probe = if is_current { probe } else { ConnectionProbe::NoReply };

            let totals = self.connector.totals.get(&snapshot.target);
            snapshot.exporter_connections = totals.connections;
            snapshot.exporter_failed_logins = totals.failed_logins;
            snapshot.exporter_denials = totals.denials;
            snapshot.exporter_commands += totals.probe_commands;
            snapshot.certificate_expiry = totals.certificate_expiry;
        }
    }

    fn collect_result(&mut self, target: &Target, is_connected: bool) -> ConnectionProbe {
        if !self.connector.has_probes() {
            return ConnectionProbe::Off;
        }
        if !is_connected {
            self.nodes.remove(target);
            return ConnectionProbe::NoReply;
        }

        let Some(node) = self.nodes.get_mut(target) else {
            let node = ProbedNode::new(Instant::now(), rand::random(), self.settings.slow_interval);
            return self.nodes.entry(target.clone()).or_insert(node).newest.clone();
        };

        if let Some(mut running) = node.running.take() {
            match running.try_recv() {
                Ok(result) => node.add_result(result),
                Err(TryRecvError::Empty) => node.running = Some(running),
                Err(TryRecvError::Closed) => {}
            }
        }
        node.newest.clone()
    }

    /// Starts the probes that are due before the next poll.
    pub(super) fn start_due(&mut self, view: &ClusterView) {
        let now = Instant::now();
        for replying in view.replying_nodes() {
            let target = &replying.snapshot.target;
            let Some(node) = self.nodes.get_mut(target).filter(|node| node.running.is_none()) else {
                continue;
            };
            let signs = hash_signs(replying, view.wall_time());
            if !node.schedule_if_due(now, signs, self.settings) {
                continue;
            }

            // If the node refused the password in the last probe, the password is renewed only once per slow interval. Otherwise
            // `password_command` would run after every poll.
            let is_refused =
                matches!(node.newest, ConnectionProbe::Failed { error: QueryError::Auth(_), .. });
            let probe = Probe {
                target: target.clone(),
                connector: Arc::clone(&self.connector),
                command: choose_command(replying.snapshot),
                renewal_age: is_refused.then_some(self.settings.slow_interval),
            };
            node.running = Some(self.runner.start(probe));
        }
    }
}

impl ProbedNode {
    /// Creates the state of a node to which a poll has just connected. `offset`, from 0 to 1, is the point in each slow interval at which
    /// the node is probed.
    fn new(now: Instant, offset: f64, slow_interval: Duration) -> Self {
        let due_at = now + slow_interval.mul_f64(offset);
        Self { newest: ConnectionProbe::Succeeded(None), due_at, signs: None, running: None }
    }

    fn add_result(&mut self, result: ProbeResult) {
        let earlier = match self.newest {
            ConnectionProbe::Failed { failures, .. } => failures,
            _ => 0,
        };
        self.newest = match result {
            Ok(duration) => ConnectionProbe::Succeeded(Some(duration)),
            // The exporter has run out of file descriptors, so the probe shows nothing about the node.
            Err(ClassifiedError { cause: ErrorCause::OutOfFiles, .. }) => return,
            Err(ClassifiedError { cause, .. }) if find_hidden_lack_of_files(cause).is_some() => return,
            Err(ClassifiedError { error, cause }) => {
                ConnectionProbe::Failed { error, cause, failures: earlier.saturating_add(1) }
            }
        };
    }

    /// Returns whether the node is to be probed now: its regular probe is due before the next poll, its last probe has failed, or `signs`
    /// has changed. A regular probe that is due is rescheduled for the next slow interval.
    fn schedule_if_due(&mut self, now: Instant, signs: u64, settings: Poll) -> bool {
        let has_new_sign = self.signs.replace(signs).is_some_and(|before| before != signs);
        let due_at = self.due_at;
        let next_poll = now + settings.interval;
        while self.due_at < next_poll {
            self.due_at += settings.slow_interval.max(settings.interval);
        }
        has_new_sign || matches!(self.newest, ConnectionProbe::Failed { .. }) || due_at < next_poll
    }
}

/// Hashes the values whose change suggests that a node has begun to refuse connections, or has a new certificate.
fn hash_signs(node: Node<'_>, now: WallTime) -> u64 {
    let snapshot = node.snapshot;
    let mut hasher = DefaultHasher::new();
    let has_expired = snapshot.certificate_expiry.server.is_some_and(|end| now.seconds_since(end) > 0.0);
    (node.is_full(), snapshot.lacks_resident_memory(), has_expired).hash(&mut hasher);
    for field in ["rejected_connections", "tcp_port", "tls_server_cert_serial"] {
        snapshot.text(field).hash(&mut hasher);
    }
    for listener in snapshot.listeners() {
        listener.hash(&mut hasher);
    }
    hasher.finish()
}

/// Chooses the command that a probe sends: PING, or CLUSTER INFO if the node denies or lacks PING. Such a node would otherwise log or count
/// an error for every probe.
fn choose_command(snapshot: &NodeSnapshot) -> CommandId {
    let ping = CommandId::Ping.definition().name;
    let is_refused = snapshot.denied_commands.iter().any(|denied| denied.command == ping)
        || snapshot.executed_commands.iter().any(|sent| sent.command == ping && sent.succeeded.is_none());
    if is_refused { CommandId::ClusterInfo } else { CommandId::Ping }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which a node is probed during twelve polls with the default settings.
    fn list_probes(offset: f64, mut before_poll: impl FnMut(u32, &mut ProbedNode) -> u64) -> Vec<u64> {
        let start = Instant::now();
        let settings = Poll::default();
        let mut node = ProbedNode::new(start, offset, settings.slow_interval);

        let mut probes = Vec::new();
        for poll in 0..12 {
            let signs = before_poll(poll, &mut node);
            let since_start = settings.interval * poll;
            let is_due = node.schedule_if_due(start + since_start, signs, settings);
            if is_due {
                probes.push(since_start.as_secs());
            }
        }
        probes
    }

    #[test]
    fn probes_once_per_slow_interval_after_the_poll_before_its_offset() {
        assert_eq!(list_probes(0.0, |_, _| 0), [0, 30]);
        assert_eq!(list_probes(0.25, |_, _| 0), [5, 35]);
        assert_eq!(list_probes(0.75, |_, _| 0), [20, 50]);
    }

    #[test]
    fn probes_after_every_poll_until_one_succeeds() {
        let probes = list_probes(0.25, |poll, node| {
            match poll {
                2 => node.add_result(Err(QueryError::Connect("refused".to_owned()).into())),
                5 => node.add_result(Ok(Duration::ZERO)),
                _ => {}
            }
            0
        });

        assert_eq!(probes, [5, 10, 15, 20, 35]);
    }

    #[test]
    fn probe_without_a_file_descriptor_is_no_failure() {
        let mut node = ProbedNode::new(Instant::now(), 0.0, Duration::ZERO);

        node.add_result(Err(QueryError::Connect(String::new()).with_cause(ErrorCause::OutOfFiles)));

        assert_eq!(node.newest, ConnectionProbe::Succeeded(None));
    }

    #[test]
    fn probes_once_when_a_sign_changes() {
        assert_eq!(list_probes(0.25, |poll, _| u64::from(poll >= 3)), [5, 15, 35]);
    }
}
