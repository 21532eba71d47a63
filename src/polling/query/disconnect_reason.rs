//! Explains why a connection was lost, from the bytes and the error that were read from it.

use std::io;

use super::excerpt::excerpt;
use super::protocol_detection::{is_tls_record, tls_port_error};
use super::reply_reader::Received;
use super::tls::classify_tls_error;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::plural::{format_count, format_count_with};
use rce_cluster::model::reply::Reply;

/// Explains why a connection was lost. `has_password` is set if the request held a password. Received bytes that repeat the AUTH command
/// are then not quoted, so that the password stays out of the log.
pub(super) fn disconnect_reason(received: &Received, has_password: bool) -> ClassifiedError {
    if let Some(limit) = received.exceeded_limit {
        return QueryError::TooLarge { limit_bytes: limit as u64 }.into();
    }

    let error = received.error.as_ref();
    let tls_error = error.and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
    if let Some(error) = tls_error {
        return classify_tls_error(error);
    }
    if let Some(reason) = reason_by_first_bytes(&received.first_bytes, has_password) {
        return reason;
    }

    let size = received.size;
    let Some(error) = error else {
        let start = shown(&received.first_bytes, has_password);
        let bytes = format_count_with(size, "byte, which begins", "bytes, which begin");
        let text = format!("unreadable within the first {bytes} with {start}");
        return QueryError::Protocol(text).into();
    };

    let bytes = format_count(size, "byte");
    let (text, cause) = match (error.kind(), size) {
        (io::ErrorKind::UnexpectedEof, 0) => {
            ("closed by the server before it replied".to_owned(), ErrorCause::ConnectionClosed)
        }
        (io::ErrorKind::UnexpectedEof, _) => {
            (format!("closed by the server within its replies, after {bytes}"), ErrorCause::Other)
        }
        (_, 0) => (error.to_string(), ErrorCause::from_io_error(error)),
        _ => (format!("{error}, after {bytes} of replies"), ErrorCause::from_io_error(error)),
    };
    QueryError::Connect(text).with_cause(cause)
}

fn reason_by_first_bytes(bytes: &[u8], has_password: bool) -> Option<ClassifiedError> {
    let line = bytes.split(|byte| matches!(byte, b'\r' | b'\n')).next()?;
    let (text, cause) = match bytes {
        [b'H', b'T', b'T', b'P', b'/', ..] => {
            (format!("an HTTP server answered: {}", shown(line, has_password)), ErrorCause::HttpServer)
        }
        _ if is_tls_record(bytes) => return Some(tls_port_error()),
        [b'-', ..] => return refusal(line),
        [] | [b'+' | b':' | b'$' | b'*', ..] => return None,
        _ => (format!("not the Redis protocol: {}", shown(bytes, has_password)), ErrorCause::OtherProtocol),
    };
    Some(QueryError::Protocol(text).with_cause(cause))
}

/// Classifies the error that a server has sent before it closed the connection. A server does that if it has too many clients, or is in
/// protected mode. A server that requires a password also closes the connection once its errors exceed 1 KiB, its limit for clients that
/// have not logged in.
fn refusal(line: &[u8]) -> Option<ClassifiedError> {
    let line = String::from_utf8_lossy(line.get(1..)?);
    // Only the first bytes are kept, so a further sentence may be cut off.
    let Reply::Error { code, text } = Reply::error(line.split(". ").next()?) else { return None };
    let reason = ClassifiedError::from_error_reply(&code, &text);
    matches!(reason.error, QueryError::Rejected(_) | QueryError::Auth(_)).then_some(reason)
}

fn shown(bytes: &[u8], has_password: bool) -> String {
    if has_password && bytes.windows(4).any(|word| word.eq_ignore_ascii_case(b"AUTH")) {
        return "bytes that repeat the AUTH command (not shown)".to_owned();
    }
    excerpt(bytes)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;
    use crate::query::reply_reader::ReplyReader;

    /// The reason after the server has sent these bytes and closed.
    async fn reason(bytes: &[u8]) -> QueryError {
        let (mut client, mut server) = tokio::io::duplex(1024);
        server.write_all(bytes).await.unwrap();
        drop(server);

        let mut reader = ReplyReader::new(&mut client);
        assert_eq!(reader.exchange(b"PING\r\nPING\r\n", 2).await, None);
        disconnect_reason(&reader.received, true).error
    }

    #[tokio::test]
    async fn classifies_lost_connections() {
        for (bytes, kind) in [
            (&b""[..], "connect"),
            (b"$5000\r\nab", "connect"),
            (b"\x15\x03\x01\x00\x02\x02\x46", "tls"),
            (b"HTTP/1.1 400 Bad Request\r\n", "protocol"),
            (b"SSH-2.0-OpenSSH\r\n", "protocol"),
            (b"+PONG\r\nwhat?", "protocol"),
            (b"%1\r\n+a\r\n:1\r\n", "protocol"),
            (b"+PONG\r\n*1\r\n#t\r\n", "protocol"),
            (b"-ERR max number of clients reached\r\n", "rejected"),
            (b"-DENIED Redis is running in protected mode because", "rejected"),
            (b"-NOAUTH Authentication required.\r\n-NOAUTH Auth", "auth"),
            (b"-WRONGPASS invalid username-password pair or user is disabled.\r\n", "auth"),
            (b"-LOADING Redis is loading the dataset in memory\r\n", "connect"),
            (b"$9000000000000\r\nab", "too_large"),
        ] {
            let reason = reason(bytes).await;
            assert_eq!(reason.kind(), kind, "{} gave {reason}", bytes.escape_ascii());
        }
    }

    #[tokio::test]
    async fn refusal_has_only_its_first_sentence() {
        let reason = reason(b"-DENIED It is protected. In thi").await;
        assert_eq!(reason.to_string(), "connection rejected: DENIED It is protected");
    }

    #[tokio::test]
    async fn names_http_server() {
        let reason = reason(b"HTTP/1.1 400 Bad Request\r\nServer: x\r\n").await;
        assert_eq!(reason.to_string(), "protocol: an HTTP server answered: \"HTTP/1.1 400 Bad Request\"");
    }

    #[tokio::test]
    async fn hides_password_that_the_server_repeats() {
        for echo in [&b"echo: *2\r\n$4\r\nAUTH\r\n$6\r\ns3cret\r\n"[..], b"+got auth s3cret\r\nwhat?"] {
            let reason = reason(echo).await;

            assert_eq!(reason.kind(), "protocol");
            assert!(!reason.to_string().contains("s3cret"), "{reason}");
        }
    }
}
