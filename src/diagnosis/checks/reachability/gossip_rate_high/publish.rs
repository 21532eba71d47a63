//! What `PUBLISH` costs on the cluster bus. A node sends each message to every other node, whether or not a client subscribes
//! there. `SPUBLISH` stays within one shard and is the cure, so it does not count.
//!
//! Valkey 9.1 and later count these bytes. For other servers they are estimated. The estimate includes the content only of very
//! large messages, and only on a primary that has a replica.
//!
//! The note `publish_loads_bus` appears if all nodes together send more than 1 % of the limit in bytes, or more messages than
//! `gossip_messages_per_second`.

use crate::checks::prelude::*;
use crate::checks::{Note, format_redis_cli};
use rce_cluster::model::formats::{format_byte_rate, format_number};
use rce_cluster::model::server_version::Feature;
use rce_trackers::bus_counters::BusCounter;
use rce_trackers::counter_rates::Counter;

/// Bytes on the network for a message of 100 bytes to one peer. Most of them are a header with the slots of the sender.
const MESSAGE_BYTES: f64 = 2400.0;

/// Replaces [`MESSAGE_BYTES`] from Valkey 8.0 on, which has a short header for Pub/Sub.
const LIGHT_MESSAGE_BYTES: f64 = 180.0;

/// The note appears if all nodes together send more than this share of `publish_bytes_per_second`, which is the limit for one node.
const NOTE_SHARE: f64 = 0.01;

/// What one or several nodes send for `PUBLISH`, per second.
#[derive(Clone, Copy)]
pub(super) struct PublishLoad {
    pub(super) messages: f64,
    pub(super) bytes: f64,
    /// Whether the server counts the bytes.
    is_measured: bool,
}

impl PublishLoad {
    /// Measures what a node sends for `PUBLISH`; `None` if it publishes nothing, or has no rates yet.
    pub(super) fn measure(context: &Context<'_>, node: Node<'_>) -> Option<Self> {
        let rates = context.history.counter_rates.get(node.index)?;
        let messages = rates.bus.get(BusCounter::Publishes);
        if messages <= 0.0 {
            return None;
        }

        let with_sharded = rates.get(Counter::PublishedMessages)?.max(messages);
        if let Some(bytes) = rates.bus.pubsub_bytes {
            return Some(Self { messages, bytes: bytes * messages / with_sharded, is_measured: true });
        }

        let is_light = node.member.has_feature(Feature::LightPublishMessages) == Some(true);
        let message_bytes = if is_light { LIGHT_MESSAGE_BYTES } else { MESSAGE_BYTES };
        let headers = messages * message_bytes;

        let peers = context.view.members.iter().filter(|peer| !peer.is_failed).count().max(2) as f64 - 1.0;
        let other_commands = rates.commands_of_others().map(|all| (all - messages / peers).max(0.0));
        let input = other_commands.map_or(0.0, |commands| rates.bus.estimate_published_input(commands));
        let contents = input * peers * messages / with_sharded;
        Some(Self { messages, bytes: headers + contents, is_measured: false })
    }

    /// Describes the load that `senders` cause, in a sentence without its full stop.
    pub(super) fn describe(&self, senders: &str) -> String {
        format!(
            "PUBLISH sends {} in {} messages/s over the cluster bus from {senders}, because each message goes to every node",
            self.describe_bytes(),
            format_number(self.messages)
        )
    }

    /// Writes `an estimated 2.0 MB/s`.
    pub(super) fn describe_bytes(&self) -> String {
        let certainty = if self.is_measured { "" } else { "an estimated " };
        format!("{certainty}{}", format_byte_rate(self.bytes))
    }
}

/// Returns the sentence that recommends sharded channels instead of `PUBLISH`, without its full stop.
pub(super) fn describe_cure(node: Node<'_>) -> String {
    let is_old = node.member.has_feature(Feature::ShardedChannels) == Some(false);
    let condition = if is_old { ", but need Redis 7.0 or later" } else { "" };
    format!("Sharded channels (SPUBLISH and SSUBSCRIBE) keep each message within one shard{condition}")
}

/// The note about a cluster whose bus carries many published messages or bytes.
pub(in crate::checks) fn note_publish_load(context: &Context<'_>) -> Option<Note> {
    let loads =
        context.replying_nodes().filter_map(|node| Some((node, PublishLoad::measure(context, node)?)));
    let loads = loads.collect_vec();
    let (largest, _) = loads.iter().max_by(|(_, a), (_, b)| a.bytes.total_cmp(&b.bytes))?;
    let sum = PublishLoad {
        messages: loads.iter().map(|(_, load)| load.messages).sum(),
        bytes: loads.iter().map(|(_, load)| load.bytes).sum(),
        is_measured: loads.iter().all(|(_, load)| load.is_measured),
    };

    let limits = context.limits;
    if sum.bytes <= limits.publish_bytes_per_second as f64 * NOTE_SHARE
        && sum.messages <= limits.gossip_messages_per_second
    {
        return None;
    }

    let senders = if loads.len() == 1 { largest.to_string() } else { format_count(loads.len(), "node") };
    let summary = format!("{}. {}", sum.describe(&senders), describe_cure(*largest));
    let content = Finding::new(Subject::nodes(loads.iter().map(|(node, _)| node)), summary)
        .with_evidence("publish", PerSecond(sum.messages))
        .with_evidence("publish_bytes_per_second", Bytes(sum.bytes as u64));
    let list = "CLIENT LIST TYPE normal  # the clients that publish have cmd=publish";
    let shell_commands = vec![format_redis_cli(context, largest.member, list)];
    Some(Note { code: "publish_loads_bus", content, shell_commands })
}
