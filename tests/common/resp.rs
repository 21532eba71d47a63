//! Reads requests in RESP2.

/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;

/// Takes one request off the front of `buffer`; `None` while it is not complete.
pub fn take_request(buffer: &mut Vec<u8>) -> Option<Vec<String>> {
    let (count, mut at) = take_header(buffer, 0, b'*')?;
    let mut words = Vec::new();
    for _ in 0..count {
        let (length, start) = take_header(buffer, at, b'$')?;
        let word = buffer.get(start..start + length)?;
        words.push(String::from_utf8_lossy(word).into_owned());
        at = start + length + 2;
    }

    if buffer.len() < at {
        return None;
    }
    buffer.drain(..at);
    Some(words)
}

fn take_header(buffer: &[u8], at: usize, kind: u8) -> Option<(usize, usize)> {
    // The first message of TLS never becomes a command, even if its random bytes contain a line end.
    if buffer.starts_with(&[TLS_HANDSHAKE]) {
        return None;
    }

    let line = buffer.get(at..)?;
    let end = line.windows(2).position(|pair| pair == b"\r\n")?;
    assert_eq!(line[0], kind, "a client sends arrays of bulk strings");
    let number = std::str::from_utf8(&line[1..end]).ok()?.parse().ok()?;
    Some((number, at + end + 2))
}
