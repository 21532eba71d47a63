//! Reads commands in the Redis protocol from a file: one of `save`, or an AOF.

use std::io;

use flate2::Crc;
use tokio::fs::File;
use tokio::io::{AsyncBufReadExt, BufReader};

use rce_cluster::model::reply::{Reply, ReplyDecoder};

/// Bytes that are read at once.
const BUFFER: usize = 512 << 10;

/// Why the next command cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("is cut off")]
    CutOff,
    #[error("is damaged")]
    Damaged,
    #[error("cannot be read: {0}")]
    Io(#[from] io::Error),
}

/// Reads one command after the other.
pub(crate) struct RespReader {
    input: BufReader<File>,
    decoder: ReplyDecoder,
    /// The number of bytes that were consumed so far.
    pub(crate) offset: u64,
    /// The CRC-32 of the commands that were consumed so far.
    pub(super) checksum: Crc,
}

impl RespReader {
    pub(crate) fn new(file: std::fs::File) -> Self {
        let input = BufReader::with_capacity(BUFFER, File::from_std(file));
        Self { input, decoder: ReplyDecoder::for_values(usize::MAX), offset: 0, checksum: Crc::new() }
    }

    /// The words of the next command; `None` at the end of the file.
    pub(crate) async fn read_command(&mut self) -> Result<Option<Vec<Vec<u8>>>, ReadError> {
        let start = self.offset;
        loop {
            let buffer = self.input.fill_buf().await?;
            match buffer.first() {
                None if self.offset == start => return Ok(None),
                None => return Err(ReadError::CutOff),
                Some(first) if self.offset == start && *first != b'*' => return Err(ReadError::Damaged),
                Some(_) => {}
            }

            let mut rest = buffer;
            let decoded = self.decoder.decode(&mut rest).map_err(|_| ReadError::Damaged)?;
            let used = buffer.len() - rest.len();
            self.checksum.update(&buffer[..used]);
            self.input.consume(used);
            self.offset += used as u64;

            match decoded {
                Some(Reply::Array(words)) => {
                    return words.into_iter().map(into_word).collect::<Result<_, _>>().map(Some);
                }
                Some(_) => return Err(ReadError::Damaged),
                None => {}
            }
        }
    }

    /// Takes the next line if it is an annotation of an AOF, which begins with `#`.
    pub(crate) async fn read_annotation(&mut self) -> Result<Option<Vec<u8>>, ReadError> {
        if self.input.fill_buf().await?.first() != Some(&b'#') {
            return Ok(None);
        }
        let mut line = Vec::new();
        self.offset += self.input.read_until(b'\n', &mut line).await? as u64;
        Ok(Some(line))
    }
}

fn into_word(reply: Reply) -> Result<Vec<u8>, ReadError> {
    match reply {
        Reply::Bulk(bytes) => Ok(bytes),
        _ => Err(ReadError::Damaged),
    }
}
