//! A small HTTP client for commands that ask a running exporter.

use std::io;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use percent_encoding::percent_decode_str;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use url::Url;

use crate::config::Tls;
use crate::query::TlsClient;

/// Time limit for connecting, request and response together.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Longest response that is read, in bytes.
const MAX_RESPONSE_BYTES: u64 = 64 << 20;

/// A response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HttpResponse {
    /// Status code.
    pub(super) status: u16,
    /// The body as text.
    pub(super) body: String,
}

/// Requests a path below `base`, whose user name and password are sent if it has them. `accept` is the content type.
pub(super) async fn get(base: &Url, path: &str, accept: &str) -> Result<HttpResponse, String> {
    // Without user name and password.
    let shown = base.origin().ascii_serialization();
    let response = timeout(TIMEOUT, send(base, path, accept)).await;
    let response = response.map_err(|_| format!("{shown} did not answer within {TIMEOUT:?}"))?;
    let text = response.map_err(|error| format!("{shown}: {error}"))?;
    let status = text.strip_prefix("HTTP/1.").and_then(|rest| rest.get(2..5)?.parse().ok());
    let status = status.ok_or_else(|| format!("{shown} does not speak HTTP: is it https?"))?;
    let body = text.split_once("\r\n\r\n").map_or("", |(_, body)| body).to_owned();
    Ok(HttpResponse { status, body })
}

async fn send(base: &Url, path: &str, accept: &str) -> Result<String, String> {
    let host = base.host_str().ok_or("the URL has no host")?;
    let port = base.port_or_known_default().ok_or("the URL has no port")?;
    let prefix = base.path().trim_end_matches('/');
    // Without chunks, which a response to HTTP/1.1 may have.
    let request = format!(
        "GET {prefix}{path} HTTP/1.0\r\nHost: {host}:{port}\r\nAccept: {accept}\r\n{}\r\n",
        authorization(base)
    );
    let address = host.trim_start_matches('[').trim_end_matches(']');
    let stream = TcpStream::connect((address, port)).await.map_err(|error| error.to_string())?;
    let response = match base.scheme() {
        "http" => exchange(stream, &request, MAX_RESPONSE_BYTES).await,
        "https" => {
            let handshake = TlsClient::new(Tls::default(), &[]).handshake(stream, address).await;
            let (stream, _) = handshake.map_err(|failure| failure.reason.error.to_string())?;
            exchange(stream, &request, MAX_RESPONSE_BYTES).await
        }
        other => return Err(format!("unknown scheme {other:?}, wanted http or https")),
    };
    response.map_err(|error| error.to_string())
}

/// The header for the user name and password of a URL.
fn authorization(base: &Url) -> String {
    let [user, password] = [base.username(), base.password().unwrap_or_default()]
        .map(|text| percent_decode_str(text).decode_utf8_lossy());
    if user.is_empty() && password.is_empty() {
        return String::new();
    }
    format!("Authorization: Basic {}\r\n", BASE64.encode(format!("{user}:{password}")))
}

/// Sends a request and reads the response, until the server closes the connection.
pub(super) async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    request: &str,
    max_bytes: u64,
) -> io::Result<String> {
    stream.write_all(request.as_bytes()).await?;
    let mut bytes = Vec::new();
    stream.take(max_bytes).read_to_end(&mut bytes).await?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
