//! The stream that a probe gives to the `redis` crate. The crate limits neither the size of a reply nor its time, and does not
//! report what it read before an error. So all bytes pass the bounded decoder first, and are recorded.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::reply_reader::{ByteStream, Received};
use rce_cluster::model::reply::{DecodeError, Reply, ReplyDecoder};

/// Bytes that a node may send to a probe.
const SIZE_LIMIT: usize = 64 << 10;

/// What a [`ProbeStream`] has read.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) received: Received,
    pub(super) replies: Vec<Reply>,
}

/// Wraps a stream and records what is read. A read fails as soon as the node sends too much, or anything other than RESP2.
pub(super) struct ProbeStream {
    stream: Box<dyn ByteStream>,
    decoder: ReplyDecoder,
    recording: Arc<Mutex<Recording>>,
}

impl ProbeStream {
    pub(super) fn new(stream: Box<dyn ByteStream>, recording: Arc<Mutex<Recording>>) -> Self {
        Self { stream, decoder: ReplyDecoder::new(SIZE_LIMIT), recording }
    }
}

impl Recording {
    fn add(&mut self, mut bytes: &[u8], decoder: &mut ReplyDecoder) -> Result<(), DecodeError> {
        self.received.add(bytes);
        if self.received.size > SIZE_LIMIT as u64 {
            return Err(DecodeError::TooLarge);
        }
        while let Some(reply) = decoder.decode(&mut bytes)? {
            self.replies.push(reply);
        }
        Ok(())
    }
}

impl AsyncRead for ProbeStream {
    fn poll_read(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let start = buffer.filled().len();
        let result = ready!(Pin::new(&mut this.stream).poll_read(task, buffer));

        let mut recording = this.recording.lock().unwrap_or_else(PoisonError::into_inner);
        match (result, &buffer.filled()[start..]) {
            (Err(error), _) => recording.received.error = Some(error),
            (Ok(()), []) => recording.received.error = Some(io::ErrorKind::UnexpectedEof.into()),
            (Ok(()), bytes) => match recording.add(bytes, &mut this.decoder) {
                Ok(()) => return Poll::Ready(Ok(())),
                Err(DecodeError::TooLarge) => recording.received.exceeded_limit = Some(SIZE_LIMIT),
                Err(DecodeError::Malformed) => {}
            },
        }

        buffer.set_filled(start);
        Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()))
    }
}

/// Errors of writes are ignored. A server that refuses a connection sends the reason and closes, and the reason is still to be read.
impl AsyncWrite for ProbeStream {
    fn poll_write(mut self: Pin<&mut Self>, task: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(task, bytes).map(|result| result.or(Ok(bytes.len())))
    }

    fn poll_flush(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(task).map(|_| Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(task)
    }
}
