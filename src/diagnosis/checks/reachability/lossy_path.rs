//! The finding of `node_unreachable` for heavy loss of packets between the exporter and a node.

use crate::checks::node_states::find_packet_loss;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_percent;

/// Builds the finding for heavy packet loss on the path to a node. Returns `None` without such a loss, and if the peers miss the
/// node, too.
pub(super) fn find_lossy_path(context: &Context<'_>, member: &Member) -> Option<Finding> {
    let loss = find_packet_loss(context, member)?;
    let signs = context.view.find_signs(member);
    if member.is_failed || signs.has_ended || (signs.is_silent && member.flagged_by > 0) {
        return None;
    }

    let share = loss.lost as f64 / loss.requests as f64;
    let headline =
        format!("Packet loss holds up {} of the exporter's requests to {member}.", format_percent(share));
    let mut details =
        "The node replies on other connections meanwhile. Clients may share this network path.".to_owned();
    let nodes = context.history.loads.iter().filter(|load| load.packet_loss.is_some()).count();
    if nodes > 1 {
        details +=
            &format!(" The paths to {nodes} nodes lose packets, so the cause may be near the exporter.");
    }

    let finding = Finding::new(Subject::node(member), headline)
        .with_details(details)
        .with_evidence("requests_with_loss", Ratio(share))
        .in_situation("packets_are_lost");
    Some(finding)
}
