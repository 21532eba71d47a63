//! Names the client that uses up the connections of a node, from the lists of `client_stats`.

use crate::checks::prelude::*;
use rce_cluster::parse::client_names::OTHER;
use rce_trackers::connections::LeadingClient;

/// Names the client that has grown most on a node, or else the one with most connections.
pub(in crate::checks) fn with_leading_client(
    context: &Context<'_>,
    finding: Finding,
    node: &Member,
) -> Finding {
    let leading = context.history.clients.leading.get(&node.id);
    let Some(LeadingClient { client, connections, growth }) = leading else { return finding };

    let user = client.user.replace('"', "'");
    let owner = match client.name.as_str() {
        "" => format!("the user \"{user}\" without a client name"),
        OTHER => format!("the user \"{user}\" with many client names"),
        name => format!("the client \"{}\" (user \"{user}\")", name.replace('"', "'")),
    };
    let rank = match growth {
        Some(growth) => format!(
            "which grew most: by {} in {}",
            growth.amount,
            format_seconds(context.view.polled_at.seconds_since(growth.since))
        ),
        None => "which has the most".to_owned(),
    };

    finding
        .with_first_details(format!(
            "{node} has {} of {owner}, {rank}.",
            format_count(*connections, "connection")
        ))
        .with_evidence("client_user", client.user.as_str())
        .with_evidence("client_name", client.name.as_str())
        .with_evidence("client_connections", Count(*connections))
        .with_optional_evidence("client_growth", growth.map(|growth| Count(growth.amount as u64)))
}
