//! Two servers with the same node id: one was started with a copy of the other's files, such as a cloned machine or volume.
//! Peers are connected to one or the other, and change every few seconds. Reported by `split_brain` if the node owns slots,
//! else by `membership_disagrees`.

use crate::checks::impact::measure_impact;
use crate::checks::prelude::*;
use rce_cluster::model::impact::Effect;

/// Builds a finding for each node id that two servers use. `with_slots` selects the nodes that own slots, or else those that own none.
pub(in crate::checks) fn find_duplicates(
    context: &Context<'_>,
    with_slots: bool,
) -> impl Iterator<Item = Finding> {
    let members = context.view.members.iter().filter(move |member| member.slots.is_empty() != with_slots);
    members.filter_map(|member| {
        Some(build_finding(context, member, [member.snapshot.as_deref()?, member.duplicate.as_deref()?]))
    })
}

fn keys(server: &NodeSnapshot) -> u64 {
    server.count_keys().map_or(0, |(keys, _)| keys)
}

fn uptime(server: &NodeSnapshot) -> u64 {
    server.uptime_seconds().unwrap_or(0)
}

fn describe(server: &NodeSnapshot) -> EvidenceValue {
    EvidenceValue::map([("keys", Count(keys(server))), ("uptime", Seconds(uptime(server) as f64))])
}

fn build_finding(context: &Context<'_>, member: &Member, mut servers: [&NodeSnapshot; 2]) -> Finding {
    // The copy is probably the server with fewer keys, or else the server that was started last.
    servers.order_by_key(|server| std::cmp::Reverse((keys(server), uptime(server))));
    let [original, copy] = servers;
    let [first, second] =
        servers.map(|server| format!("{} ({})", server.target, format_count(keys(server), "key")));

    let (subject, headline) = match &member.slots {
        slots if slots.is_empty() => {
            (Subject::node(member), format!("Duplicate node id: two servers reply as {member}."))
        }
        slots => {
            let subject = Subject { slots: Some(slots.clone()), ..Subject::shard(&member.shard) };
            let count = format_count_with(slots.len(), "slot is", "slots are");
            (subject, format!("Split brain: {count} served by two servers with one node id."))
        }
    };
    let details = format!(
        "They are {first} and {second}. One runs with a copy of the other's files, probably {}.",
        copy.target
    );

    let finding = Finding::new(subject, headline)
        .with_details(details)
        .with_magnitude(member.slots.share())
        .in_situation("two_servers_with_one_id")
        .with_servers("ORIGINAL", vec![original.target.clone()])
        .with_servers("COPY", vec![copy.target.clone()])
        .with_map("servers", servers.map(|server| (&server.target, describe(server))))
        .with_evidence("probable_copy", copy.target.to_string())
        .with_evidence("same_id", member.id.to_string());

    if member.slots.is_empty() {
        finding
    } else {
        finding.with_impact(measure_impact(context, Effect::TwoPrimaries, &member.slots))
    }
}
