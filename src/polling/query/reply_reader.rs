//! Reads replies, and records what is needed to time them and to explain why a connection was lost.

use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

use rce_cluster::model::reply::{DecodeError, Reply, ReplyDecoder};

/// Size of the read buffer. The replies of an ordinary poll in a cluster of 50 nodes fit into it.
const BUFFER: usize = 16 << 10;

/// Memory that the replies to one request may need, in bytes: more than CLUSTER NODES and CLUSTER LINKS of 5000 nodes.
const MEMORY_LIMIT: usize = 16 << 20;

/// Number of first bytes that are kept.
const FIRST_BYTES: usize = 128;

/// A TCP, TLS or unix socket stream.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> ByteStream for T {}

/// What was read from a node, as far as it is needed to explain a lost connection.
#[derive(Default)]
pub(super) struct Received {
    /// Bytes that were read.
    pub(super) size: u64,
    /// The first bytes that were read, up to `FIRST_BYTES`.
    pub(super) first_bytes: Vec<u8>,
    /// Why nothing more can be read; `UnexpectedEof` if the server closed the connection.
    pub(super) error: Option<io::Error>,
    /// The size limit in bytes, if the replies have exceeded it.
    pub(super) exceeded_limit: Option<usize>,
}

impl Received {
    pub(super) fn add(&mut self, bytes: &[u8]) {
        self.size += bytes.len() as u64;
        let missing = FIRST_BYTES.saturating_sub(self.first_bytes.len()).min(bytes.len());
        self.first_bytes.extend_from_slice(&bytes[..missing]);
    }
}

/// Reads the replies to one request from the stream of a connection.
pub(super) struct ReplyReader<'a> {
    stream: &'a mut dyn ByteStream,
    pub(super) received: Received,
    pub(super) first_byte_at: Option<Instant>,
    /// Whether the reply to an earlier PING is still to come. That line is skipped before the replies are read.
    pub(super) skips_line: bool,
    /// Memory that the replies may need, in bytes.
    pub(super) memory_limit: usize,
}

impl<'a> ReplyReader<'a> {
    pub(super) fn new(stream: &'a mut dyn ByteStream) -> Self {
        Self {
            stream,
            received: Received::default(),
            first_byte_at: None,
            skips_line: false,
            memory_limit: MEMORY_LIMIT,
        }
    }

    /// Sends a request and reads a reply to each of its commands, and further replies if they came with the last one. `None`
    /// if the connection was lost, or if what came is too large or not RESP2.
    pub(super) async fn exchange(&mut self, request: &[u8], commands: usize) -> Option<Vec<Reply>> {
        // A server that refuses a connection sends the reason and closes it, so the write may fail. The error is ignored in order to read
        // that reason. The lost connection then shows in the read.
        let _failed = self.send(request).await;
        let mut decoder = ReplyDecoder::new(self.memory_limit);
        let mut replies = Vec::with_capacity(commands);
        while replies.len() < commands {
            poll_fn(|context| self.poll_replies(context, &mut decoder, &mut replies)).await?;
        }
        Some(replies)
    }

    async fn send(&mut self, request: &[u8]) -> io::Result<()> {
        self.stream.write_all(request).await?;
        self.stream.flush().await
    }

    /// Reads the next bytes, and adds the replies that they complete. `None` if no more replies can be read.
    fn poll_replies(
        &mut self,
        context: &mut Context<'_>,
        decoder: &mut ReplyDecoder,
        replies: &mut Vec<Reply>,
    ) -> Poll<Option<()>> {
        // The buffer is on the stack, so that one buffer serves all connections, and stays in the processor's cache.
        let mut space = [MaybeUninit::uninit(); BUFFER];
        let mut buffer = ReadBuf::uninit(&mut space);
        let result = ready!(Pin::new(&mut *self.stream).poll_read(context, &mut buffer));
        let mut arrived = buffer.filled();
        if result.is_err() || arrived.is_empty() {
            self.received.error = Some(result.err().unwrap_or(io::ErrorKind::UnexpectedEof.into()));
            return Poll::Ready(None);
        }

        while self.skips_line
            && let Some(byte) = arrived.split_off_first()
        {
            self.skips_line = *byte != b'\n';
        }
        if arrived.is_empty() {
            return Poll::Ready(Some(()));
        }

        self.first_byte_at.get_or_insert_with(Instant::now);
        self.received.add(arrived);
        loop {
            match decoder.decode(&mut arrived) {
                Ok(Some(reply)) => replies.push(reply),
                Ok(None) => return Poll::Ready(Some(())),
                Err(error) => {
                    self.received.exceeded_limit =
                        (error == DecodeError::TooLarge).then_some(self.memory_limit);
                    return Poll::Ready(None);
                }
            }
        }
    }
}

#[cfg(test)]
#[path = "../../cluster/model/reply/random.rs"]
mod random;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::random::reply;
    use super::*;

    proptest! {
        #[test]
        fn reads_replies_that_arrive_in_pieces(
            replies in proptest::collection::vec(reply(), 1..6),
            piece in 1..40_usize,
        ) {
            let mut bytes = Vec::new();
            for reply in &replies {
                reply.write_resp(&mut bytes);
            }
            let (mut client, mut server) = tokio::io::duplex(piece);
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();

            let read = runtime.block_on(async {
                let send = async {
                    for piece in bytes.chunks(piece) {
                        server.write_all(piece).await.unwrap();
                        tokio::task::yield_now().await;
                    }
                };
                let mut reader = ReplyReader::new(&mut client);
                tokio::join!(reader.exchange(b"", replies.len()), send).0
            });

            prop_assert_eq!(read, Some(replies));
        }
    }
}
