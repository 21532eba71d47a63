//! The replies of a fake node, which it takes from a simulated cluster.

use std::collections::BTreeMap;

use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::Address;
use rce_cluster::model::reply::Reply;

use crate::simulated_cluster::Cluster;

/// Replies by command in capitals.
pub type CannedReplies = BTreeMap<String, Reply>;

fn bulk(text: &str) -> Reply {
    Reply::Bulk(text.as_bytes().to_vec())
}

/// The replies of a primary in a healthy cluster. Its node table has only loopback addresses, because a poll connects to them.
pub(super) fn healthy() -> CannedReplies {
    // With a run id of its own, it is never taken for a process in the simulated cluster of a test.
    let mut cluster = Cluster::healthy(3, 1).info("m1", "run_id", "3dcbec8f41107646b95c19a135f0f8edc52cb32c");
    for (port, name) in (22_000..).zip(cluster.names()) {
        cluster = cluster.at(&name, &Address::new("127.0.0.1", port));
    }

    let mut replies = answers(&cluster.replies_of("m1"));
    replies.insert("INFO COMMANDSTATS".to_owned(), bulk("# Commandstats\r\n"));
    replies.insert("INFO LATENCYSTATS".to_owned(), bulk("# Latencystats\r\n"));
    replies.insert("CLUSTER COUNTKEYSINSLOT".to_owned(), Reply::Int(7));
    replies
}

/// The replies of a simulated node, for a fake one.
pub fn answers(replies: &Replies) -> CannedReplies {
    assert!(
        replies.error.is_none(),
        "{} has no replies: set a fault on its fake node instead",
        replies.target
    );

    let command = |command_id: CommandId| match command_id {
        // The fake node selects the requested settings.
        CommandId::ConfigGet => "CONFIG GET".to_owned(),
        _ => command_id.definition().args.join(" ").to_uppercase(),
    };

    // The fake node replies to PING without a stored reply, because PING may have an argument to return.
    let answered = replies.command_replies.iter().filter(|answer| answer.command != CommandId::Ping);
    let mut answers: CannedReplies =
        answered.map(|answer| (command(answer.command), (*answer.reply).clone())).collect();

    answers.insert("CLIENT SETNAME".to_owned(), Reply::Status("OK".to_owned()));
    answers
}

/// The reply to the longest known prefix of a command, or an error.
pub(super) fn answer(answers: &CannedReplies, words: &[String]) -> Reply {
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
