//! Generates replies for property tests.

use proptest::prelude::*;

use super::Reply;

pub(super) fn reply() -> impl Strategy<Value = Reply> {
    let leaf = prop_oneof![
        "[^\r\n]{0,20}".prop_map(Reply::Status),
        ("[A-Z]{1,8}", "[^\r\n]{0,20}").prop_map(|(code, text)| Reply::Error { code, text }),
        any::<i64>().prop_map(Reply::Int),
        proptest::collection::vec(any::<u8>(), 0..40).prop_map(Reply::Bulk),
        Just(Reply::Nil),
    ];
    leaf.prop_recursive(4, 40, 6, |inner| proptest::collection::vec(inner, 0..6).prop_map(Reply::Array))
}
