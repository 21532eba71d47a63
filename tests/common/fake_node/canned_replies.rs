//! The replies of a node in a healthy cluster, as Redis 7.0 sends them.

use std::collections::BTreeMap;

use rce_cluster::model::reply::Reply;

/// Replies by command in capitals.
pub type CannedReplies = BTreeMap<String, Reply>;

pub fn bulk(text: &str) -> Reply {
    Reply::Bulk(text.as_bytes().to_vec())
}

pub fn healthy() -> CannedReplies {
    let settings = ["cluster-node-timeout", "15000", "maxmemory", "0", "appendonly", "no"];

    [
        ("INFO", bulk(include_str!("../fake/info.txt"))),
        ("INFO COMMANDSTATS", bulk("# Commandstats\r\ncmdstat_ping:calls=1,usec=1,usec_per_call=1.00\r\n")),
        ("INFO LATENCYSTATS", bulk("# Latencystats\r\n")),
        ("CLUSTER INFO", bulk(include_str!("../fake/cluster_info.txt"))),
        ("CLUSTER NODES", bulk(include_str!("../fake/cluster_nodes.txt"))),
        ("CLUSTER LINKS", Reply::Array(Vec::new())),
        ("CLUSTER COUNTKEYSINSLOT", Reply::Int(7)),
        ("CONFIG GET", Reply::Array(settings.map(bulk).to_vec())),
        ("LASTSAVE", Reply::Int(1_795_361_599)),
        ("TIME", Reply::Array(vec![bulk("1795361613"), bulk("21247")])),
        ("SLOWLOG LEN", Reply::Int(0)),
        ("LATENCY LATEST", Reply::Array(Vec::new())),
        ("CLIENT SETNAME", Reply::Status("OK".into())),
    ]
    .map(|(command, reply)| (command.to_owned(), reply))
    .into()
}

/// The reply to the longest known prefix of a command, or an error.
pub fn answer(answers: &CannedReplies, words: &[String]) -> Reply {
    let upper: Vec<String> = words.iter().map(|word| word.to_uppercase()).collect();
    if upper[0] == "PING" && !answers.contains_key("PING") {
        return words.get(1).map_or_else(|| Reply::Status("PONG".into()), |word| bulk(word));
    }

    for length in (1..=upper.len()).rev() {
        let Some(reply) = answers.get(&upper[..length].join(" ")) else { continue };
        return if upper.starts_with(&["CONFIG".into(), "GET".into()]) {
            chosen(reply, words)
        } else {
            reply.clone()
        };
    }

    if answers.keys().any(|command| command.starts_with(&format!("{} ", upper[0]))) {
        let container = &words[0];
        let subcommand = &words[1];
        return Reply::error(&format!("ERR unknown subcommand '{subcommand}'. Try {container} HELP."));
    }
    Reply::error(&format!("ERR unknown command '{}', with args beginning with: ", words[0]))
}

/// The requested settings.
fn chosen(all: &Reply, words: &[String]) -> Reply {
    let Reply::Array(items) = all else { return all.clone() };
    let asked = |pair: &&[Reply]| words[2..].iter().any(|word| pair[0].text() == Some(word));
    Reply::Array(items.chunks_exact(2).filter(asked).flatten().cloned().collect())
}
