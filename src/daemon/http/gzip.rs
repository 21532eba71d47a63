//! Gzip compression of response bodies. Parts of a body can be kept in compressed form, and be used again in later bodies.

use std::cell::Cell;
use std::fmt;
use std::io::{self, BufWriter, Write};

use bytes::Bytes;
use flate2::{Compress, Compression, FlushCompress, Status};
use zlib_rs::crc32::{crc32, crc32_combine_gen, crc32_combine_op};

/// The fastest compression level. Higher levels make metrics only a few percent smaller, and take several times as long.
const LEVEL: Compression = Compression::new(1);

/// Writes are buffered up to this many bytes before they are compressed, because each call of the compressor has an overhead.
const BUFFER_SIZE: usize = 1024;

/// Free bytes that the output has before each call of the compressor. A flush needs more than six.
const MIN_FREE_OUTPUT: usize = 64;

/// The header of RFC 1952 for deflate, without a time, a name or an operating system.
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];

thread_local! {
    /// The compressor of the last body, kept for reuse. A new one would allocate and clear several hundred kilobytes.
    static SPARE_COMPRESSOR: Cell<Option<Compress>> = const { Cell::new(None) };
}

/// Compresses text while it is written, so that the whole text is never in memory: 15 MB with 1000 nodes.
pub struct GzipWriter(BufWriter<Stream>);

/// A text that was compressed without references to the text before it. So it can be added to any body.
#[derive(Debug)]
pub(super) struct CompressedPart {
    bytes: Box<[u8]>,
    checksum: Checksum,
    /// The precomputed operator that appends the CRC of this part to the CRC of the text before it. It depends only on the length of the
    /// part.
    crc_operator: u32,
}

/// The CRC-32 and the length of a text, as the trailer of a gzip stream has them.
#[derive(Clone, Copy, Debug, Default)]
struct Checksum {
    crc: u32,
    length: u64,
}

impl Default for GzipWriter {
    fn default() -> Self {
        Self::with_capacity(0)
    }
}

impl GzipWriter {
    /// Creates a writer whose output has this capacity in bytes.
    pub(super) fn with_capacity(bytes: usize) -> Self {
        let mut compressor = SPARE_COMPRESSOR.take().unwrap_or_else(|| Compress::new(LEVEL, false));
        compressor.reset();
        let mut output = Vec::with_capacity(bytes);
        output.extend_from_slice(&HEADER);
        let stream = Stream { compressor, output, checksum: Checksum::default(), has_history: false };
        Self(BufWriter::with_capacity(BUFFER_SIZE, stream))
    }

    /// Adds what `write` writes, and returns it as a part for later bodies.
    pub(super) fn write_part(
        &mut self,
        write: impl FnOnce(&mut Self) -> fmt::Result,
    ) -> io::Result<CompressedPart> {
        self.0.flush()?;
        let stream = self.0.get_mut();
        let start = stream.output.len();
        let before = std::mem::take(&mut stream.checksum);

        write(self).map_err(io::Error::other)?;
        self.0.flush()?;

        let Stream { output, checksum, .. } = self.0.get_mut();
        let crc_operator = crc32_combine_gen(checksum.length);
        let part = CompressedPart { bytes: output[start..].into(), checksum: *checksum, crc_operator };
        *checksum = before.followed_by(&part);
        Ok(part)
    }

    /// Adds a part of an earlier body.
    pub(super) fn repeat_part(&mut self, part: &CompressedPart) -> io::Result<()> {
        self.0.flush()?;
        let stream = self.0.get_mut();
        stream.output.extend_from_slice(&part.bytes);
        stream.checksum = stream.checksum.followed_by(part);
        Ok(())
    }

    /// Returns the compressed text.
    ///
    /// # Errors
    /// The encoder failed.
    pub fn finish(self) -> io::Result<Bytes> {
        let mut stream = self.0.into_inner()?;
        stream.compress(&[], FlushCompress::Finish)?;
        let Stream { compressor, mut output, checksum, .. } = stream;
        SPARE_COMPRESSOR.set(Some(compressor));
        output.extend(checksum.crc.to_le_bytes());
        // gzip stores the length of the text modulo 2^32.
        output.extend((checksum.length as u32).to_le_bytes());
        Ok(output.into())
    }
}

impl fmt::Write for GzipWriter {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write_all(text.as_bytes()).map_err(|_| fmt::Error)
    }
}

impl Checksum {
    fn followed_by(self, part: &CompressedPart) -> Self {
        let crc = crc32_combine_op(self.crc, part.checksum.crc, part.crc_operator);
        Self { crc, length: self.length + part.checksum.length }
    }
}

/// A gzip stream that is being written, and has no trailer yet.
struct Stream {
    compressor: Compress,
    output: Vec<u8>,
    checksum: Checksum,
    /// Whether text was written since the last flush.
    has_history: bool,
}

impl Stream {
    fn compress(&mut self, mut text: &[u8], flush: FlushCompress) -> io::Result<()> {
        loop {
            self.output.reserve(MIN_FREE_OUTPUT);
            let read_before = self.compressor.total_in();
            let status = self.compressor.compress_vec(text, &mut self.output, flush)?;
            text = &text[(self.compressor.total_in() - read_before) as usize..];

            let is_complete = match flush {
                FlushCompress::Finish => status == Status::StreamEnd,
                _ => text.is_empty() && self.output.len() < self.output.capacity(),
            };
            if is_complete {
                return Ok(());
            }
        }
    }
}

impl Write for Stream {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.compress(text, FlushCompress::None)?;
        self.checksum.crc = crc32(self.checksum.crc, text);
        self.checksum.length += text.len() as u64;
        self.has_history = true;
        Ok(text.len())
    }

    /// Ends the output at a whole byte. Later output has no references to the text so far.
    fn flush(&mut self) -> io::Result<()> {
        if self.has_history {
            self.has_history = false;
            self.compress(&[], FlushCompress::Full)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::io::Read;

    use flate2::read::GzDecoder;
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// Finishes the writer and returns its text. The decoder also verifies the checksum and the length.
    fn decompress(writer: GzipWriter) -> String {
        let mut text = String::new();
        GzDecoder::new(&*writer.finish().unwrap()).read_to_string(&mut text).unwrap();
        text
    }

    #[test]
    fn decompresses_to_what_was_written_in_pieces() {
        let mut writer = GzipWriter::default();
        for number in 0..50_000 {
            writeln!(writer, "{number}").unwrap();
        }

        let text = decompress(writer);

        assert!(text.lines().map(|line| line.parse::<usize>().unwrap()).eq(0..50_000));
    }

    /// Texts that are empty, short, or longer than the window of the compressor. All have much in common.
    fn text() -> impl Strategy<Value = String> {
        (0..9_u64, prop_oneof![0..3_u64, 0..300_u64, 4000..5000_u64]).prop_map(|(factor, lines)| {
            (0..lines).map(|line| format!("metric{{é=\"{}\"}}\n", line * line * factor % 9973)).collect()
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]

        #[test]
        fn parts_can_be_repeated_between_other_texts(
            first in vec((text(), text()), 1..4),
            second in vec((text(), any::<prop::sample::Index>()), 0..6),
            capacity in 0..3000_usize,
        ) {
            let mut writer = GzipWriter::with_capacity(capacity);
            let mut expected = String::new();
            let mut parts = Vec::new();
            for (before, kept) in &first {
                writer.write_str(before).unwrap();
                let part = writer.write_part(|writer| writer.write_str(kept)).unwrap();
                parts.push((kept, part));
                expected.extend([before.as_str(), kept]);
            }

            prop_assert!(decompress(writer) == expected);

            let mut writer = GzipWriter::with_capacity(capacity);
            let mut expected = String::new();
            for (after, choice) in &second {
                let (kept, part) = choice.get(&parts);
                writer.repeat_part(part).unwrap();
                writer.write_str(after).unwrap();
                expected.extend([kept.as_str(), after]);
            }

            prop_assert!(decompress(writer) == expected);
        }
    }
}
