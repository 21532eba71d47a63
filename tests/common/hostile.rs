//! Replies with whatever text a broken or hostile node may put into them.

use std::sync::Arc;
use std::time::Duration;

use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::reply::Reply;

use super::simulated_cluster::{Cluster, START};

/// Texts that no healthy server sends, but a broken or hostile one may.
pub fn strange_texts() -> Vec<Vec<u8>> {
    let mut texts: Vec<Vec<u8>> = [
        "\"",
        "\\",
        "\\\"",
        "\\n",
        "a\"} 1\nevil{x=\"y",
        "# EOF",
        "\u{0}\u{7}\t",
        "\r",
        "ü€😀",
        "\u{2028}",
        "{}",
        "a,b=c",
        "%s",
    ]
    .map(|text| text.as_bytes().to_vec())
    .to_vec();

    texts.push(vec![b'x'; 10_000]);
    texts.push("ü".repeat(5_000).into_bytes());
    texts.push(vec![0xff, 0xfe, 0xc3, 0x28]);
    texts.push([b"a".repeat(254), "€".as_bytes().to_vec()].concat());
    texts
}

pub fn put(replies: &mut Replies, command_id: CommandId, reply: Reply) {
    replies.command_replies.retain(|answer| answer.command != command_id);
    let answer = CommandReply {
        command: command_id,
        sent_at: START,
        duration: Duration::ZERO,
        reply: Arc::new(reply),
    };
    replies.command_replies.push(answer);
}

pub fn bytes(replies: &Replies, command_id: CommandId) -> Vec<u8> {
    replies.reply_to(command_id).unwrap().reply.bytes().unwrap().to_vec()
}

pub fn lines(head: &str, text: &[u8], tail: &str) -> Vec<u8> {
    [head.as_bytes(), text, tail.as_bytes(), b"\r\n"].concat()
}

/// The replies of a cluster that have this text twice in every place where a node can send text.
pub fn replies_with(text: &[u8]) -> Vec<Replies> {
    let mut all = Cluster::healthy(2, 1).hostname("m1", &"h".repeat(10_000)).replies();
    for replies in &mut all {
        let mut info = bytes(replies, CommandId::Info);
        let mut cluster = bytes(replies, CommandId::ClusterInfo);
        let mut commands = Vec::new();
        let mut latencies = Vec::new();

        for _ in 0..2 {
            for (head, tail) in [
                ("availability_zone:", ""),
                ("server_name:", ""),
                ("errorstat_", ":count=3"),
                ("errorstat_ERR:count=", ""),
                ("errorstat_ERR", ":count=4"),
                ("db", ":keys=5,expires=1"),
                ("db0:keys=", ""),
                ("slave0:ip=", ",port=1,state=online,offset=5,lag=0"),
            ] {
                info.extend(lines(head, text, tail));
            }

            cluster.extend(lines("cluster_stats_messages_", text, "_sent:7"));
            cluster.extend(lines("cluster_stats_messages_", text, "_received:7"));

            commands.extend(lines("cmdstat_", text, ":calls=5,usec=9,rejected_calls=0,failed_calls=0"));
            latencies.extend(lines(
                "latency_percentiles_usec_",
                text,
                ":p50=1.0,p50=2.0,p99=1e400,p=3,pnan=4",
            ));
            latencies.extend(lines("latency_percentiles_usec_get:p", text, "=1.0"));
        }

        let mut head = b"valkey_version:".to_vec();
        head.extend(text);
        head.extend(b"\r\n");
        info.splice(0..0, head);

        put(replies, CommandId::Info, Reply::Bulk(info));
        // CLUSTER INFO has no free text. Invalid UTF-8 would make the whole reply invalid.
        if std::str::from_utf8(&cluster).is_ok() {
            put(replies, CommandId::ClusterInfo, Reply::Bulk(cluster));
        }
        put(replies, CommandId::CommandStats, Reply::Bulk(commands));
        put(replies, CommandId::LatencyStats, Reply::Bulk(latencies));
        put(replies, CommandId::ShardId, Reply::Bulk(text.to_vec()));

        let event =
            || Reply::Array(vec![Reply::Bulk(text.to_vec()), Reply::Int(1), Reply::Int(2), Reply::Int(3)]);
        put(replies, CommandId::LatencyLatest, Reply::Array(vec![event(), event()]));
    }
    all
}
