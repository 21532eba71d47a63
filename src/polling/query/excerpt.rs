//! Short forms of replies, for error messages.

use rce_cluster::model::plural::format_count_with;
use rce_cluster::model::reply::Reply;

/// Bytes that are shown of a reply.
const LENGTH: usize = 64;

/// Type and first bytes of a reply.
pub(super) fn describe(reply: &Reply) -> String {
    match reply {
        Reply::Status(text) => format!("the status {}", excerpt(text.as_bytes())),
        Reply::Error { code, text } => format!("the error {}", excerpt(format!("{code} {text}").as_bytes())),
        Reply::Int(n) => format!("the integer {n}"),
        Reply::Bulk(bytes) => {
            let size = format_count_with(bytes.len(), "byte that begins", "bytes that begin");
            format!("{size} with {}", excerpt(bytes))
        }
        Reply::Array(items) => format!("an array of {}", items.len()),
        Reply::Nil => "nothing".to_owned(),
    }
}

/// The first bytes, quoted and escaped.
pub(super) fn excerpt(bytes: &[u8]) -> String {
    let shown = bytes.get(..LENGTH).unwrap_or(bytes);
    format!("\"{}\"", shown.escape_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_only_the_first_bytes() {
        assert_eq!(excerpt(b"a\x00\xff\""), r#""a\x00\xff\"""#);
        assert!(describe(&Reply::Bulk(vec![b'x'; 10_000])).len() < 120);
    }
}
