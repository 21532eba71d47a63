//! The finding for a replica that lacks most keys of its primary, although its replication offset shows no such lag.

use crate::checks::prelude::*;
use rce_cluster::shard::find_missing_keys;

pub(super) fn find_incomplete_replica(context: &Context<'_>, replica: &Member) -> Option<Finding> {
    let missing = find_missing_keys(context.view, replica)?;
    let primary = context.view.primary_of(replica)?;

    let headline = format!("Replica {replica} {}.", missing.describe());
    let details = format!(
        "Its link to {primary} is up, and its lag does not explain that. A failover to it would lose the other keys."
    );

    // A flush between the two replies of one poll looks the same, so further polls must confirm it.
    let finding = Finding::new(Subject::node(replica), headline)
        .with_details(details)
        .with_fluctuation(Gauge)
        .with_evidence("keys", Count(missing.on_replica))
        .with_evidence("primary_keys", Count(missing.on_primary))
        .with_evidence("primary", &primary.label)
        .with_nodes(role::PRIMARY, [primary])
        .in_situation(situation::REPLICA_LACKS_KEYS);
    Some(Finding { title: Some("Replica lacks keys"), ..finding })
}
