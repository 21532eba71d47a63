//! Gzip compression of response bodies.

use std::fmt;
use std::io::{self, BufWriter, Write};

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

/// Higher levels save a few percent of a text of metrics, for several times the work.
const LEVEL: Compression = Compression::new(1);

/// Size of the pieces that are compressed. Metrics are written word by word, and a call of the encoder for each word would
/// take longer than all the rest of a scrape.
const BUFFER_SIZE: usize = 32 * 1024;

/// Compresses text while it is written, so that the whole text is never in memory: 15 MB with 1000 nodes.
pub struct GzipWriter(BufWriter<GzEncoder<Vec<u8>>>);

impl Default for GzipWriter {
    fn default() -> Self {
        Self::with_capacity(0)
    }
}

impl GzipWriter {
    /// Creates it with room for so many compressed bytes.
    pub(super) fn with_capacity(bytes: usize) -> Self {
        Self(BufWriter::with_capacity(BUFFER_SIZE, GzEncoder::new(Vec::with_capacity(bytes), LEVEL)))
    }

    /// Returns the compressed text.
    ///
    /// # Errors
    /// The encoder failed.
    pub fn finish(self) -> io::Result<Bytes> {
        self.0.into_inner()?.finish().map(Bytes::from)
    }
}

impl fmt::Write for GzipWriter {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write_all(text.as_bytes()).map_err(|_| fmt::Error)
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::io::Read;

    use flate2::read::GzDecoder;

    use super::*;

    #[test]
    fn decompresses_to_what_was_written_in_pieces() {
        let mut writer = GzipWriter::default();
        (0..50_000).try_for_each(|number| writeln!(writer, "{number}")).unwrap();
        let mut text = String::new();
        GzDecoder::new(&*writer.finish().unwrap()).read_to_string(&mut text).unwrap();
        assert!(text.lines().map(|line| line.parse::<usize>().unwrap()).eq(0..50_000));
    }
}
