//! Expected formats of replies.

use crate::model::reply::Reply;

/// Expected format of a reply. If a reply does not match, it belongs to another command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyFormat {
    /// `+PONG`
    Pong,
    /// Bulk text that begins with `#`, or is empty.
    InfoSections,
    /// Bulk text of `key:value` lines that begin with `cluster_`.
    ClusterInfo,
    /// Bulk text that begins with a node id of 40 hexadecimal digits. On a Dragonfly replica it can begin with a space, because the
    /// replica does not know the id of its primary.
    NodeRows,
    /// Bulk text that begins with `id=`.
    ClientRows,
    /// Bulk text of exactly 40 hexadecimal digits.
    Id,
    /// An integer.
    Integer,
    /// An integer, or nil for a key that does not exist.
    IntegerOrNil,
    /// An array.
    Array,
    /// An array, or nil if there is nothing to report.
    ArrayOrNil,
}

impl ReplyFormat {
    /// Whether a reply has this format. An error reply matches every format: a server can refuse any command.
    pub fn matches(self, reply: &Reply) -> bool {
        match (self, reply) {
            (_, Reply::Error { .. }) => true,
            (Self::Pong, Reply::Status(text)) => text == "PONG",
            (Self::InfoSections, Reply::Bulk(text)) => text.is_empty() || text.starts_with(b"#"),
            (Self::ClusterInfo, Reply::Bulk(text)) => text.starts_with(b"cluster_"),
            (Self::NodeRows, Reply::Bulk(text)) => {
                text.starts_with(b" ") || text.get(..40).is_some_and(is_hex)
            }
            (Self::ClientRows, Reply::Bulk(text)) => text.starts_with(b"id="),
            (Self::Id, Reply::Bulk(text)) => text.len() == 40 && is_hex(text),
            (Self::Integer | Self::IntegerOrNil, Reply::Int(_))
            | (Self::Array | Self::ArrayOrNil, Reply::Array(_))
            | (Self::ArrayOrNil | Self::IntegerOrNil, Reply::Nil) => true,
            _ => false,
        }
    }
}

fn is_hex(bytes: &[u8]) -> bool {
    bytes.iter().all(u8::is_ascii_hexdigit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_reply_to_another_command() {
        let pong = Reply::Status("PONG".into());

        assert!(ReplyFormat::Pong.matches(&pong));
        for shape in [
            ReplyFormat::InfoSections,
            ReplyFormat::ClusterInfo,
            ReplyFormat::NodeRows,
            ReplyFormat::Integer,
            ReplyFormat::Array,
            ReplyFormat::ArrayOrNil,
        ] {
            assert!(!shape.matches(&pong), "{shape:?}");
        }
    }
}
