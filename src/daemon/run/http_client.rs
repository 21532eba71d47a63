//! A small HTTP/1.1 client for commands that ask a running exporter.

use std::error::Error;
use std::io;
use std::pin::pin;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use futures_util::future::{maybe_done, select};
use http_body_util::{BodyExt, Empty};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{ACCEPT, AUTHORIZATION, CONNECTION, HOST};
use hyper::http::request::Builder;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use url::Url;

use rce_config::Tls;
use rce_polling::query::TlsClient;

/// Time limit for connecting, request and response together.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Longest body that is accepted, in bytes.
const MAX_BODY_BYTES: usize = 64 << 20;

/// The most bytes of a body that an error shows.
const MAX_EXCERPT_BYTES: usize = 200;

/// A whole response. It may be from any program, so parse the body only into types that skip what they do not know. As a
/// `serde_json::Value`, it can take 16 times its size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HttpResponse {
    pub(super) status: u16,
    pub(super) body: Vec<u8>,
}

impl HttpResponse {
    /// The beginning of the first line of the body.
    pub(super) fn excerpt(&self) -> String {
        let start = String::from_utf8_lossy(self.body.get(..MAX_EXCERPT_BYTES).unwrap_or(&self.body));
        start.trim().lines().next().unwrap_or_default().to_owned()
    }

    /// Describes a response of `exporter` that does not have what was `wanted`, with the advice that follows from its status.
    pub(super) fn explain(&self, exporter: &Url, wanted: &str) -> String {
        let advice = match self.status {
            401 if encode_credentials(exporter).is_some() => {
                "The user or the password in the URL was refused."
            }
            401 => "Give a login in the URL, as in http://USER:PASSWORD@HOST:19121.",
            404 if exporter.path() != "/" => {
                "The URL has a path. Leave it out, unless a proxy serves the exporter there. --cluster.name chooses a cluster."
            }
            404 => "Another program listens there, or an exporter that is too old for this command.",
            200..=299 => "Another program listens there.",
            300..=399 => "Redirects are not followed. Give the address of the exporter itself.",
            _ => "",
        };

        let origin = exporter.origin().ascii_serialization();
        let text =
            format!("{origin} sent no {wanted}, but status {}: {}\n{advice}", self.status, self.excerpt());
        text.trim_end().to_owned()
    }
}

/// Why a request has no response.
#[derive(Debug)]
pub(super) enum RequestError {
    /// The connection could not be made, or broke.
    Connection(io::Error),
    /// The server sent this text in place of a response. The text is empty if the server only closed the connection.
    NotHttp(String),
    /// The body has more than this number of bytes.
    TooLarge(usize),
}

impl RequestError {
    /// Creates the error from the innermost cause of `error`, because hyper's outer errors give no reason.
    fn from_cause(mut error: &dyn Error) -> Self {
        while let Some(cause) = error.source() {
            error = cause;
        }
        Self::from_message(error.to_string())
    }

    fn from_message(message: impl Into<String>) -> Self {
        Self::Connection(io::Error::other(message.into()))
    }
}

/// Requests a path below `base`, whose user name and password are sent if it has them. `accept` is the content type.
pub(super) async fn get(base: &Url, path: &str, accept: &str) -> Result<HttpResponse, String> {
    // Errors show only the origin of the URL, which has no user name and no password.
    let shown = base.origin().ascii_serialization();
    let response = timeout(TIMEOUT, send(base, path, accept)).await;
    match response.map_err(|_| format!("{shown} did not answer within {TIMEOUT:?}"))? {
        Ok(response) => Ok(HttpResponse { status: response.status().as_u16(), body: response.into_body() }),
        Err(RequestError::Connection(error)) => Err(format!("{shown}: {error}")),
        Err(RequestError::NotHttp(_)) => Err(format!(
            "{shown} does not speak HTTP: is it https? Or is it the port of a node, and not of the exporter?"
        )),
        Err(RequestError::TooLarge(limit)) => Err(format!("{shown} answered: {}", describe_too_large(limit))),
    }
}

pub(super) fn describe_too_large(limit: usize) -> String {
    format!("a body of more than {limit} bytes, which is too large")
}

async fn send(base: &Url, path: &str, accept: &str) -> Result<Response<Vec<u8>>, RequestError> {
    let host = base.host_str().ok_or_else(|| RequestError::from_message("the URL has no host"))?;
    let port =
        base.port_or_known_default().ok_or_else(|| RequestError::from_message("the URL has no port"))?;

    let prefix = base.path().trim_end_matches('/');
    let mut request =
        Request::get(format!("{prefix}{path}")).header(HOST, format!("{host}:{port}")).header(ACCEPT, accept);
    if let Some(credentials) = encode_credentials(base) {
        request = request.header(AUTHORIZATION, credentials);
    }

    let address = host.trim_start_matches('[').trim_end_matches(']');
    let stream = TcpStream::connect((address, port)).await.map_err(RequestError::Connection)?;
    match base.scheme() {
        "http" => exchange(stream, request, MAX_BODY_BYTES).await,
        "https" => {
            let handshake = TlsClient::new(Tls::default(), &[]).handshake(stream, address).await;
            let (stream, _) =
                handshake.map_err(|failure| RequestError::from_message(failure.reason.error.to_string()))?;
            exchange(stream, request, MAX_BODY_BYTES).await
        }
        other => Err(RequestError::from_message(format!("unknown scheme {other:?}, wanted http or https"))),
    }
}

/// The value of the header `Authorization` for the user name and password of a URL.
fn encode_credentials(base: &Url) -> Option<String> {
    let user = percent_decode_str(base.username()).decode_utf8_lossy();
    let password = percent_decode_str(base.password().unwrap_or_default()).decode_utf8_lossy();
    let has_credentials = !user.is_empty() || !password.is_empty();
    has_credentials.then(|| format!("Basic {}", BASE64.encode(format!("{user}:{password}"))))
}

/// Sends a request without a body, reads the response, and closes the connection.
pub(super) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Builder,
    max_body_bytes: usize,
) -> Result<Response<Vec<u8>>, RequestError> {
    let request = request.header(CONNECTION, "close").body(Empty::new());
    let request = request.map_err(|error| RequestError::from_cause(&error))?;
    let handshake = http1::handshake(TokioIo::new(stream)).await;
    let (sender, mut connection) = handshake.map_err(|error| RequestError::from_cause(&error))?;

    let mut response = pin!(maybe_done(read_response(sender, request, max_body_bytes)));
    // The result of the connection is ignored, because the response reports the same errors.
    select(&mut response, &mut connection).await;
    // `into_parts` ends the connection, so the response below cannot wait for it forever.
    let unparsed = connection.into_parts().read_buf;
    (&mut response).await;

    let response = response.take_output().unwrap_or(Ok(None));
    response?.ok_or_else(|| RequestError::NotHttp(String::from_utf8_lossy(&unparsed).into_owned()))
}

/// Returns the whole response; `None` if the server sends something else, or nothing.
async fn read_response(
    mut sender: SendRequest<Empty<Bytes>>,
    request: Request<Empty<Bytes>>,
    max_body_bytes: usize,
) -> Result<Option<Response<Vec<u8>>>, RequestError> {
    let (head, mut body) = match sender.send_request(request).await {
        Ok(response) => response.into_parts(),
        Err(error)
            if error.is_parse_too_large() || error.source().is_some_and(<dyn Error>::is::<io::Error>) =>
        {
            return Err(RequestError::from_cause(&error));
        }
        Err(_) => return Ok(None),
    };

    // The frames are copied as they arrive. Collecting them first would take twice the memory.
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame.map_err(|error| RequestError::from_cause(&error))?.into_data().unwrap_or_default();
        if bytes.len() + data.len() > max_body_bytes {
            return Err(RequestError::TooLarge(max_body_bytes));
        }
        bytes.extend_from_slice(&data);
    }
    Ok(Some(Response::from_parts(head, bytes)))
}

/// Encodes a part of a path or a query.
pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}
