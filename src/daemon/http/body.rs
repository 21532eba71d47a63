//! Response bodies: written on a thread of their own if that takes long, and compressed if the client accepts it.

use std::fmt::Write;
use std::io;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use tokio::task::spawn_blocking;

use super::gzip::GzipWriter;

/// A body about more nodes than this takes milliseconds to write, so it is written on another thread. For fewer nodes a thread would save
/// no time, and each thread takes memory.
pub(super) const MANY_NODES: usize = 50;

/// A response body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Body {
    /// The content.
    pub bytes: Bytes,
    /// Whether it is compressed.
    pub is_gzip: bool,
}

/// A body could not be written.
#[derive(Debug)]
pub struct BodyError;

/// Runs `make`, which writes a body. The number of nodes in the body decides whether it runs on another thread.
///
/// # Errors
/// `make` failed or panicked.
pub(super) async fn make_body<T: Send + 'static>(
    nodes: usize,
    make: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, BodyError> {
    let made = if nodes > MANY_NODES { spawn_blocking(make).await } else { Ok(make()) };
    made.map_err(|_| BodyError)?.map_err(|_| BodyError)
}

impl Body {
    /// A body that is not compressed.
    pub(super) fn from_text(text: String) -> Self {
        Self { bytes: text.into(), is_gzip: false }
    }

    /// A compressed body.
    pub(super) fn from_gzip(writer: GzipWriter) -> io::Result<Self> {
        Ok(Self { bytes: writer.finish()?, is_gzip: true })
    }

    /// A body with this text, which is compressed if `gzip` is set.
    pub(super) fn new(text: String, gzip: bool) -> io::Result<Self> {
        if !gzip {
            return Ok(Self::from_text(text));
        }
        let mut writer = GzipWriter::default();
        writer.write_str(&text).map_err(io::Error::other)?;
        Self::from_gzip(writer)
    }

    /// The response with this body.
    pub(super) fn into_response(self, content_type: &'static str) -> Response {
        let mut response = self.bytes.into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        headers.insert(header::VARY, HeaderValue::from_static("Accept, Accept-Encoding"));
        if self.is_gzip {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        response
    }
}

impl IntoResponse for BodyError {
    fn into_response(self) -> Response {
        (StatusCode::INTERNAL_SERVER_ERROR, "500: the response could not be made\n").into_response()
    }
}
