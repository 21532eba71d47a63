//! Reads commands in the Redis protocol from a file: one of `save`, or an AOF.
//!
//! Any count and any length can be damaged. So a length is compared with the file before its word is read, and a count takes no memory.

use std::io::{self, Seek};
use std::os::unix::fs::FileExt;

use flate2::Crc;
use tokio::fs::File;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Take};

use rce_cluster::model::info::parse_digits;

/// Bytes that are read at once.
const BUFFER: usize = 512 << 10;

/// The most bytes of a line with a count, a length or an annotation, and of the name of a command.
const MAX_LINE: u64 = 4096;

const LINE_END: &[u8] = b"\r\n";

/// Why the next command cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("is cut off")]
    CutOff,
    /// A word with this length would end after the input.
    #[error("is cut off, or has the damaged length {0}")]
    BeyondEnd(u64),
    /// No memory can be had for a word with this length.
    #[error("needs more memory than there is, or has the damaged length {0}")]
    TooLong(u64),
    #[error("is damaged")]
    Damaged,
    #[error("cannot be read: {0}")]
    Io(#[from] io::Error),
}

/// An input whose bytes can be looked at in advance.
struct RegularFile {
    file: std::fs::File,
    /// The position at which the reader began. Standard input can begin with a password.
    start: u64,
    /// The bytes from `start` to the end that the file had at that time.
    size: u64,
}

impl RegularFile {
    /// Fails unless a word with this length can begin at `offset`: it must be followed by the end of a line, and then by the next word,
    /// command or annotation, or by the end of the file.
    fn check_length(&self, offset: u64, length: u64) -> Result<(), ReadError> {
        let left = self.size.saturating_sub(offset);
        if length.saturating_add(LINE_END.len() as u64) > left {
            return Err(ReadError::BeyondEnd(length));
        }
        if length <= BUFFER as u64 {
            return Ok(());
        }

        let mut after = [0; 3];
        let count = self.file.read_at(&mut after, self.start + offset + length)?;
        match after[..count].strip_prefix(LINE_END) {
            Some([] | [b'$' | b'*' | b'#']) => Ok(()),
            _ => Err(ReadError::Damaged),
        }
    }
}

/// Reads one command after the other.
pub(crate) struct RespReader {
    input: BufReader<Take<File>>,
    /// `None` for a pipe.
    regular: Option<RegularFile>,
    /// The newest line.
    line: Vec<u8>,
    /// The number of bytes that were consumed so far. After a word that cannot be read, it is the place at which that word begins.
    pub(crate) offset: u64,
    /// The CRC-32 of the commands that were consumed so far.
    pub(super) checksum: Crc,
}

impl RespReader {
    /// Reads from the present position of a file. What is appended to a regular file later is not read.
    pub(crate) fn new(mut file: std::fs::File) -> io::Result<Self> {
        let metadata = file.metadata()?;
        let mut regular = None;
        if metadata.is_file() {
            let start = file.stream_position()?;
            let size = metadata.len().saturating_sub(start);
            regular = Some(RegularFile { file: file.try_clone()?, start, size });
        }

        let limit = regular.as_ref().map_or(u64::MAX, |regular| regular.size);
        let input = BufReader::with_capacity(BUFFER, File::from_std(file).take(limit));
        Ok(Self { input, regular, line: Vec::new(), offset: 0, checksum: Crc::new() })
    }

    /// The bytes of the whole input; `None` for a pipe.
    pub(crate) fn size(&self) -> Option<u64> {
        self.regular.as_ref().map(|regular| regular.size)
    }

    /// The words of the next command; `None` at the end of the file.
    pub(crate) async fn read_command(&mut self) -> Result<Option<Vec<Vec<u8>>>, ReadError> {
        let Some(count) = self.read_number(b'*').await? else { return Ok(None) };
        let mut words = Vec::new();
        for _ in 0..count {
            words.push(self.read_word(u64::MAX).await?);
        }
        Ok(Some(words))
    }

    /// The first word of the next command, whose other words are skipped and take no memory; `None` at the end of the file.
    pub(crate) async fn read_command_name(&mut self) -> Result<Option<Vec<u8>>, ReadError> {
        let Some(count) = self.read_number(b'*').await? else { return Ok(None) };
        if count == 0 {
            return Err(ReadError::Damaged);
        }

        let name = self.read_word(MAX_LINE).await?;
        for _ in 1..count {
            self.read_word(0).await?;
        }
        Ok(Some(name))
    }

    /// Takes the next line if it is an annotation of an AOF, which begins with `#`.
    pub(crate) async fn read_annotation(&mut self) -> Result<Option<&[u8]>, ReadError> {
        if self.input.fill_buf().await?.first() != Some(&b'#') {
            return Ok(None);
        }

        self.read_line().await?;
        if self.line.len() as u64 == MAX_LINE {
            return Err(ReadError::Damaged);
        }
        self.offset += self.line.len() as u64;
        Ok(Some(&self.line))
    }

    /// Takes the next line with its end, whatever it has. A long line comes in several parts. The result is empty at the end of the file.
    pub(crate) async fn read_line(&mut self) -> io::Result<&[u8]> {
        self.line.clear();
        (&mut self.input).take(MAX_LINE).read_until(b'\n', &mut self.line).await?;
        Ok(&self.line)
    }

    /// Reads a line with a count or a length, which begins with `kind`; `None` at the end of the file.
    async fn read_number(&mut self, kind: u8) -> Result<Option<u64>, ReadError> {
        self.read_line().await?;
        let Some((first, rest)) = self.line.split_first() else { return Ok(None) };
        if *first != kind {
            return Err(ReadError::Damaged);
        }
        if !rest.ends_with(b"\n") && (self.line.len() as u64) < MAX_LINE {
            return Err(ReadError::CutOff);
        }

        let number = rest.strip_suffix(LINE_END).and_then(parse_digits).ok_or(ReadError::Damaged)?;
        self.checksum.update(&self.line);
        self.offset += self.line.len() as u64;
        Ok(Some(number))
    }

    /// Reads a word, and returns at most its first `kept` bytes.
    async fn read_word(&mut self, kept: u64) -> Result<Vec<u8>, ReadError> {
        let length = self.read_number(b'$').await?.ok_or(ReadError::CutOff)?;
        if let Some(regular) = &self.regular {
            regular.check_length(self.offset, length)?;
        }

        // Reserved memory is used only when the bytes arrive.
        let kept = usize::try_from(kept.min(length)).map_err(|_| ReadError::TooLong(length))?;
        let mut word = Vec::new();
        word.try_reserve_exact(kept).map_err(|_| ReadError::TooLong(length))?;

        let mut missing = length;
        while missing > 0 {
            let buffer = self.input.fill_buf().await?;
            let used = missing.min(buffer.len() as u64) as usize;
            if used == 0 {
                return Err(ReadError::BeyondEnd(length));
            }

            word.extend_from_slice(&buffer[..used.min(kept - word.len())]);
            self.checksum.update(&buffer[..used]);
            self.input.consume(used);
            missing -= used as u64;
        }

        match self.read_line().await? {
            LINE_END => {}
            b"" | b"\r" => return Err(ReadError::BeyondEnd(length)),
            _ => return Err(ReadError::Damaged),
        }
        self.checksum.update(LINE_END);
        self.offset += length + LINE_END.len() as u64;
        Ok(word)
    }
}
