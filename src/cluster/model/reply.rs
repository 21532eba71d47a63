//! A reply in RESP2, the Redis protocol, before its content is parsed.

mod bulk_text;
mod decoder;

use std::fmt::Display;

pub use decoder::{DecodeError, ReplyDecoder};

/// One reply of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// `+OK`
    Status(String),
    /// `-CODE text`
    Error {
        /// First word, in capitals: `ERR`, `NOPERM`, `LOADING`, …
        code: String,
        /// The rest of the line.
        text: String,
    },
    /// `:1`
    Int(i64),
    /// `$n` bytes
    Bulk(Vec<u8>),
    /// `*n` replies
    Array(Vec<Reply>),
    /// `$-1`, `*-1`
    Nil,
}

impl Reply {
    /// Parses one reply in RESP2; `None` if the bytes are not RESP2, or if the reply is incomplete.
    pub fn from_resp(mut bytes: &[u8]) -> Option<Self> {
        ReplyDecoder::new(usize::MAX).decode(&mut bytes).ok()?
    }

    /// Appends the reply in RESP2.
    pub fn write_resp(&self, out: &mut Vec<u8>) {
        let mut line = |kind: char, text: &dyn Display| out.extend(format!("{kind}{text}\r\n").bytes());
        match self {
            Self::Status(text) => line('+', text),
            Self::Error { code, text } if text.is_empty() => line('-', code),
            Self::Error { code, text } => line('-', &format_args!("{code} {text}")),
            Self::Int(n) => line(':', n),
            Self::Bulk(bytes) => {
                line('$', &bytes.len());
                out.extend_from_slice(bytes);
                out.extend_from_slice(b"\r\n");
            }
            Self::Array(items) => {
                line('*', &items.len());
                for item in items {
                    item.write_resp(out);
                }
            }
            Self::Nil => line('$', &-1),
        }
    }

    /// Creates an error reply from the text after the `-`.
    pub fn error(line: &str) -> Self {
        let (code, text) = line.split_once(' ').unwrap_or((line, ""));
        Self::Error { code: code.to_owned(), text: text.to_owned() }
    }

    /// The bytes of a bulk or status reply.
    pub fn bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Bulk(bytes) => Some(bytes),
            Self::Status(text) => Some(text.as_bytes()),
            _ => None,
        }
    }

    /// The text of a bulk or status reply; `None` if it is not UTF-8.
    pub fn text(&self) -> Option<&str> {
        std::str::from_utf8(self.bytes()?).ok()
    }

    /// The value of an integer reply, or of a bulk reply with an integer.
    pub fn int(&self) -> Option<i64> {
        match self {
            Self::Int(n) => Some(*n),
            other => other.text()?.trim().parse().ok(),
        }
    }

    /// The value of an integer reply, or of a bulk reply with an integer, if it is zero or more.
    pub fn unsigned(&self) -> Option<u64> {
        u64::try_from(self.int()?).ok()
    }

    /// The value of a key in a flat map.
    pub fn get(&self, key: &str) -> Option<&Reply> {
        self.pairs().find(|(name, _)| *name == key).map(|(_, value)| value)
    }

    /// The elements of an array reply.
    pub fn array(&self) -> Option<&[Reply]> {
        match self {
            Self::Array(items) => Some(items),
            _ => None,
        }
    }

    /// The key-value pairs of a flat map, which is how RESP2 sends maps. Keys that are not text are skipped.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &Reply)> {
        let items = self.array().unwrap_or_default();
        items.chunks_exact(2).filter_map(|pair| Some((pair[0].text()?, &pair[1])))
    }
}

#[cfg(test)]
mod random;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::random::reply;
    use super::*;

    /// The same reply as the `redis` crate has parsed it.
    fn from_value(value: redis::Value) -> Reply {
        match value {
            redis::Value::Nil => Reply::Nil,
            redis::Value::Okay => Reply::Status("OK".to_owned()),
            redis::Value::SimpleString(text) => Reply::Status(text),
            redis::Value::Int(number) => Reply::Int(number),
            redis::Value::BulkString(bytes) => Reply::Bulk(bytes),
            redis::Value::Array(items) => Reply::Array(items.into_iter().map(from_value).collect()),
            redis::Value::ServerError(error) => Reply::Error {
                code: error.code().to_owned(),
                text: error.details().unwrap_or_default().to_owned(),
            },
            other => panic!("not in RESP2: {other:?}"),
        }
    }

    proptest! {
        #[test]
        fn agrees_with_the_parser_of_the_redis_crate(reply in reply(), piece in 1..20_usize, end: prop::sample::Index) {
            let mut bytes = Vec::new();
            reply.write_resp(&mut bytes);

            for bytes in [&bytes[..], &bytes[..end.index(bytes.len())]] {
                let mut decoder = ReplyDecoder::new(1 << 20);
                let mut decoded = None;
                for mut piece in bytes.chunks(piece) {
                    decoded = decoder.decode(&mut piece).unwrap();
                    if decoded.is_some() {
                        break;
                    }
                }

                prop_assert_eq!(decoded, redis::parse_redis_value(bytes).ok().map(from_value));
            }
        }

        /// The `redis` crate accepts more than servers send, such as a line feed within a line.
        #[test]
        fn accepts_only_what_the_redis_crate_reads_alike(
            reply in reply(),
            place: prop::sample::Index,
            byte in proptest::sample::select(&b"*$:-+019a\r\n"[..]),
        ) {
            let mut bytes = Vec::new();
            reply.write_resp(&mut bytes);
            let place = place.index(bytes.len());

            // Lines that are not UTF-8 differ on purpose: the decoder replaces such bytes, and the crate refuses them.
            for byte in bytes.iter_mut().filter(|byte| !byte.is_ascii()) {
                *byte = b'x';
            }
            prop_assert!(Reply::from_resp(&bytes).is_some(), "the undamaged reply is accepted");

            bytes[place] = byte;

            if let Some(decoded) = Reply::from_resp(&bytes) {
                prop_assert_eq!(Some(decoded), redis::parse_redis_value(&bytes).ok().map(from_value));
            }
        }

        #[test]
        fn parses_what_it_writes_and_refuses_a_part_of_it(reply in reply()) {
            let mut bytes = Vec::new();
            reply.write_resp(&mut bytes);

            prop_assert_eq!(Reply::from_resp(&bytes), Some(reply));
            for end in 0..bytes.len() {
                prop_assert_eq!(Reply::from_resp(&bytes[..end]), None);
            }
        }

        #[test]
        fn parses_arbitrary_bytes_without_panic(bytes in proptest::collection::vec(
            prop_oneof![
                proptest::sample::select(&b"*$:-+%~|>=!(,#_\r\n"[..]), b'0'..=b'9', any::<u8>(),
            ],
            0..60,
        )) {
            if let Some(reply) = Reply::from_resp(&bytes) {
                let mut again = Vec::new();
                reply.write_resp(&mut again);
                prop_assert_eq!(Reply::from_resp(&again), Some(reply));
            }
        }
    }

    #[test]
    fn refuses_what_no_server_sends_in_resp2() {
        for bytes in [
            &b""[..],
            b"PONG\r\n",
            b"$5\r\nab\r\n",
            b"%1\r\n+a\r\n:1\r\n",
            b"*1\r\n#t\r\n",
            b"+two\nlines\r\n",
            b"!12\r\nERR a\r\nb: c\r\n",
        ] {
            assert_eq!(Reply::from_resp(bytes), None, "{}", bytes.escape_ascii());
        }
    }
}
