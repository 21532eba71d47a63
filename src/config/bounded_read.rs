//! Reads files and streams up to a limit, so that a wrong path, such as that of a dump or a device, cannot use up the memory.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

/// One mebibyte, the unit of all limits.
pub const MIB: u64 = 1 << 20;

/// Reads a whole file.
///
/// # Errors
/// It cannot be read, or has more than `limit` bytes.
pub fn read_file(path: impl AsRef<Path>, limit: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    if file.metadata()?.len() > limit {
        return Err(too_large(limit));
    }
    read_stream(file, limit)
}

/// Reads a stream to its end.
///
/// # Errors
/// It cannot be read, or has more than `limit` bytes.
pub fn read_stream(stream: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit { Err(too_large(limit)) } else { Ok(bytes) }
}

fn too_large(limit: u64) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, format!("larger than {} MiB", limit / MIB))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_up_to_the_limit_and_refuses_endless_input() {
        assert_eq!(read_stream(io::repeat(1).take(MIB), MIB).unwrap().len() as u64, MIB);
        assert_eq!(read_stream(io::repeat(1), MIB).unwrap_err().to_string(), "larger than 1 MiB");
    }
}
