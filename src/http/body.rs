//! Response bodies: written on a thread of their own if that takes long, and compressed if the client accepts it.

use std::fmt::{self, Write};

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use tokio::task::spawn_blocking;

use super::gzip::GzipWriter;

/// A body about more nodes than this takes milliseconds, and gets a thread of its own. For fewer that would save no time,
/// and each thread takes memory.
const MANY_NODES: usize = 50;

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

impl Body {
    /// Makes a body about so many nodes of what `write` writes. `expected_bytes` is the size of the same body last time, or 0: a
    /// buffer that grows step by step leaves holes in the heap.
    ///
    /// # Errors
    /// `write` failed or panicked.
    pub(super) async fn new(
        nodes: usize,
        gzip: bool,
        expected_bytes: usize,
        write: impl FnOnce(&mut dyn Write) -> fmt::Result + Send + 'static,
    ) -> Result<Self, BodyError> {
        let made = if nodes > MANY_NODES {
            spawn_blocking(move || Self::write(gzip, expected_bytes, write)).await
        } else {
            Ok(Self::write(gzip, expected_bytes, write))
        };
        made.map_err(|_| BodyError)?.map_err(|_| BodyError)
    }

    fn write(
        gzip: bool,
        expected_bytes: usize,
        write: impl FnOnce(&mut dyn Write) -> fmt::Result,
    ) -> Result<Self, fmt::Error> {
        if !gzip {
            let mut text = String::with_capacity(expected_bytes.next_power_of_two());
            write(&mut text)?;
            return Ok(Self { bytes: text.into(), is_gzip: false });
        }
        let mut writer = GzipWriter::with_capacity(expected_bytes + expected_bytes / 8);
        write(&mut writer)?;
        Ok(Self { bytes: writer.finish().map_err(|_| fmt::Error)?, is_gzip: true })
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
