//! Tests which protocol a seed speaks, if a query got no reply from it. No test sends credentials.

use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::reply_reader::ByteStream;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_config::tls_files::crypto_provider;

/// The text of [`plain_port_error`].
pub(super) const PLAIN_PORT: &str = "what answers does not speak TLS: is it the plain port?";

const PING: &[u8] = b"*1\r\n$4\r\nPING\r\n";

/// The error of a plain connection to a TLS port.
pub(super) fn tls_port_error() -> ClassifiedError {
    let text = "the server speaks TLS, and none is configured";
    QueryError::Tls(text.to_owned()).with_cause(ErrorCause::TlsPort)
}

/// The error of a TLS connection to a plain port.
pub(super) fn plain_port_error() -> ClassifiedError {
    QueryError::Tls(PLAIN_PORT.to_owned()).with_cause(ErrorCause::PlainPort)
}

/// Sends a single PING. Returns whether the reply is `PONG` or `NOAUTH`.
pub(super) async fn probe_with_ping(stream: impl ByteStream) -> bool {
    matches!(exchange(stream, PING).await.as_ref(), Some(b"+PONG" | b"-NOAU"))
}

/// Sends a PING. Returns whether it gets any reply in the Redis protocol: a server that is loading, busy or cannot save
/// replies with an error.
pub(super) async fn probe_for_resp(stream: impl ByteStream) -> bool {
    matches!(exchange(stream, PING).await, Some([b'+' | b'-', ..]))
}

/// Begins a TLS handshake. Returns whether that gets a reply.
pub(super) async fn probe_for_tls(stream: impl ByteStream) -> bool {
    let Some(hello) = build_client_hello() else { return false };
    exchange(stream, &hello).await.is_some_and(|start| is_tls_record(&start))
}

/// Whether bytes begin with the record type alert or handshake, and the major version of TLS.
pub(super) fn is_tls_record(bytes: &[u8]) -> bool {
    matches!(bytes, [0x15 | 0x16, 0x03, ..])
}

fn build_client_hello() -> Option<Vec<u8>> {
    let builder = ClientConfig::builder_with_provider(crypto_provider().into())
        .with_safe_default_protocol_versions()
        .ok()?;
    let config = builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    // The server name is an IP address, so that the handshake sends no name (SNI).
    let name = ServerName::try_from("0.0.0.0").ok()?;
    let mut hello = Vec::new();
    ClientConnection::new(Arc::new(config), name).ok()?.write_tls(&mut hello).ok()?;
    Some(hello)
}

/// Sends a request, and returns the first bytes of the reply.
async fn exchange(mut stream: impl ByteStream, request: &[u8]) -> Option<[u8; 5]> {
    stream.write_all(request).await.ok()?;
    stream.flush().await.ok()?;
    let mut start = [0; 5];
    stream.read_exact(&mut start).await.ok()?;
    Some(start)
}
