//! A replica with its lag, as both checks of the lag see it.

use crate::checks::framework::remembered::find_unstable_link;
use crate::checks::prelude::*;
use rce_cluster::model::node_snapshot::ConnectedReplica;
use rce_trackers::replication::{LagDetails, LagSource, Pace, ReplicationLag};

/// Seconds without an acknowledgement after which a replica counts as frozen. Replicas acknowledge once a second.
const FROZEN_AFTER_SECONDS: u64 = 3;

/// A replica whose link is up, and whose offset can be compared with that of its primary.
#[derive(Clone, Copy)]
pub(super) struct LaggingReplica<'a> {
    pub(super) member: &'a Member,
    /// The reply of the replica; `None` if it does not reply.
    pub(super) node: Option<Node<'a>>,
    pub(super) primary: Node<'a>,
    /// The line about the replica in INFO of the primary.
    pub(super) connection: Option<&'a ConnectedReplica>,
    pub(super) lag: ReplicationLag,
    pub(super) details: LagDetails,
}

impl<'a> LaggingReplica<'a> {
    /// Returns the member with this index as a lagging replica; `None` if its lag is not known. For a replica that does not reply,
    /// the last known lag counts while its primary sends to it.
    pub(super) fn from_index(context: &Context<'a>, index: usize) -> Option<Self> {
        let member = &context.view.members[index];
        let lag = find_replication_lag(context, index)?;
        let replica = Self {
            member,
            node: context.replying_node(member.id),
            primary: context.replying_node(member.primary?)?,
            connection: context.view.connection_at_primary(member),
            lag,
            details: lag.details.unwrap_or_default(),
        };
        (replica.is_exact() || replica.connection.is_some()).then_some(replica)
    }

    /// Whether the lag is from the replica's own offset. Otherwise it is an upper bound.
    pub(super) fn is_exact(&self) -> bool {
        self.lag.source == LagSource::ReplicaOffset
    }

    /// Whether the primary has had no acknowledgement from the replica for some seconds.
    pub(super) fn is_frozen(&self) -> bool {
        self.connection.is_some_and(|line| line.ack_age_seconds >= FROZEN_AFTER_SECONDS)
    }

    /// Bytes that wait on the primary or in the network.
    pub(super) fn queued_bytes(&self) -> u64 {
        self.details.unreceived.unwrap_or(self.lag.bytes)
    }

    /// Measures whether the lag shrinks, and when it is gone at the present rates.
    pub(super) fn measure_pace(&self) -> Pace {
        match self.details.rates.map(|rates| rates.lag_growth()) {
            Some(growth) if growth < 0.0 => {
                Pace::Advancing { seconds_left: Some(self.lag.bytes as f64 / -growth) }
            }
            _ => Pace::Unmeasured,
        }
    }
}

/// Evaluates each replica that has not failed and whose link is neither down nor unstable.
pub(super) fn evaluate_lags<'a>(
    context: &Context<'a>,
    mut evaluate: impl FnMut(&Member, Option<LaggingReplica<'a>>) -> CheckState,
) -> CheckState {
    let members = context.view.members.iter().enumerate();
    let replicas = members.filter(|(_, member)| member.role == Some(Role::Replica) && !member.is_failed);
    CheckState::combine(replicas.map(|(index, member)| match member.link() {
        Some(link) if !link.up || find_unstable_link(context, member.id).is_some() => Clear,
        _ => evaluate(member, LaggingReplica::from_index(context, index)),
    }))
}

pub fn find_replication_lag(context: &Context<'_>, index: usize) -> Option<ReplicationLag> {
    *context.history.replication.lags.get(index)?
}
