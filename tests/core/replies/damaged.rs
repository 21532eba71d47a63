//! Property tests with arbitrary and damaged replies: nothing panics, and the exposition stays valid.

use std::sync::{Arc, LazyLock};

use common::analyzed_replies::exposition_of;
use common::simulated_cluster::{Cluster, Server};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::{self, ParseCache};

fn config(cases: u32) -> ProptestConfig {
    // Failing cases are printed, not written to a file next to the sources.
    ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() }
}

/// Valid replies of several servers, which the tests damage.
static VALID_REPLIES: LazyLock<Vec<Replies>> = LazyLock::new(|| {
    let plain = Cluster::healthy(2, 1).open_slot(7, "m1", "m2").key_count("m1", 7, 3);
    let atomic = |server, state| Cluster::healthy(2, 1).server(server).atomic("m1", "m2", 0..=9, state);
    let clusters = [plain, atomic(Server::Valkey9, "snapshotting"), atomic(Server::Redis84, "completed")];
    clusters.iter().flat_map(Cluster::replies).collect()
});

fn arbitrary_reply() -> impl Strategy<Value = Reply> {
    let leaf = prop_oneof![
        any::<String>().prop_map(Reply::Status),
        (any::<String>(), any::<String>()).prop_map(|(code, text)| Reply::Error { code, text }),
        any::<i64>().prop_map(Reply::Int),
        vec(any::<u8>(), 0..200).prop_map(Reply::Bulk),
        "[ :@,\\[\\]<>\r\n0-9a-f-]{0,300}".prop_map(|text| Reply::Bulk(text.into_bytes())),
        Just(Reply::Nil),
    ];
    leaf.prop_recursive(3, 24, 8, |inner| vec(inner, 0..8).prop_map(Reply::Array))
}

/// Replaces, inserts or removes bytes in the texts of a reply.
fn damage(reply: &Reply, at: Index, cut: usize, bytes: &[u8]) -> Reply {
    match reply {
        Reply::Bulk(text) => {
            let mut text = text.clone();
            let start = at.index(text.len() + 1);
            let end = (start + cut).min(text.len());
            text.splice(start..end, bytes.iter().copied());
            Reply::Bulk(text)
        }
        Reply::Array(items) => {
            let mut items = items.clone();
            if !items.is_empty() {
                let item = at.index(items.len());
                items[item] = damage(&items[item], at, cut, bytes);
                items.truncate(items.len() - cut % 2);
            }
            Reply::Array(items)
        }
        Reply::Int(n) => Reply::Int(n.wrapping_mul(-1).wrapping_sub(cut as i64)),
        other => other.clone(),
    }
}

/// Properties of every snapshot, whatever the replies were.
fn assert_consistent(snapshot: &NodeSnapshot) -> Result<(), TestCaseError> {
    let required = snapshot.info.is_ok() && snapshot.cluster_info.is_ok() && snapshot.cluster_nodes.is_ok();
    prop_assert_eq!(snapshot.query_result.is_ok(), required);

    if let Ok(view) = &snapshot.cluster_nodes {
        prop_assert!(view.own_row().is_some());
        prop_assert!(view.table.rows.windows(2).all(|pair| pair[0].id < pair[1].id));
    }
    Ok(())
}

proptest! {
    #![proptest_config(config(256))]

    #[test]
    fn arbitrary_replies_give_a_valid_exposition(answers in vec(arbitrary_reply(), CommandId::ALL.len())) {
        let mut replies = VALID_REPLIES[0].clone();
        for (answer, reply) in replies.command_replies.iter_mut().zip(answers) {
            answer.reply = Arc::new(reply);
        }

        assert_consistent(&parse::parse_replies(&replies, &mut ParseCache::default()))?;
        exposition_of(&[replies]);
    }

    #[test]
    fn damaged_replies_give_a_valid_exposition(
        which in any::<Index>(),
        at in any::<Index>(),
        cut in 0..40usize,
        bytes in prop_oneof![
            vec(any::<u8>(), 0..20),
            select(vec![&b"\n"[..], b":", b" ", b"-", b"[", b"]", b"@", b"18446744073709551616", b"-1", b"myself,"])
                .prop_map(<[u8]>::to_vec),
        ],
    ) {
        let mut replies = VALID_REPLIES[which.index(VALID_REPLIES.len())].clone();
        prop_assert!(parse::parse_replies(&replies, &mut ParseCache::default()).query_result.is_ok());

        for answer in &mut replies.command_replies {
            answer.reply = Arc::new(damage(&answer.reply, at, cut, &bytes));
        }

        assert_consistent(&parse::parse_replies(&replies, &mut ParseCache::default()))?;

        let mut all = VALID_REPLIES.clone();
        all.push(replies);
        exposition_of(&all);
    }
}
