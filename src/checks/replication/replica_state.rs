//! What the exporter and the primary know about a replica.

use crate::checks::prelude::*;
use crate::model::node_snapshot::ConnectedReplica;
use crate::trackers::replication::ReplicationLag;

/// The replication lag of a member.
pub(crate) fn find_replication_lag(context: &Context<'_>, index: usize) -> Option<ReplicationLag> {
    *context.history.replication_lags.get(index)?
}

/// The primary's view of the connection to a replica: the `slaveN` line with the replica's announced address.
pub(super) fn connection_at_primary<'a>(
    context: &Context<'a>,
    replica: &Member,
) -> Option<&'a ConnectedReplica> {
    let address = replica.announced_address.as_ref()?;
    context.view.primary_of(replica)?.replication()?.replicas.iter().find(|line| line.has_address(address))
}
