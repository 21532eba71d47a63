//! Decodes replies while they arrive. What a server sends is neither trusted to end nor to be small: memory is limited, and
//! an error comes as soon as a length exceeds the limit.

use std::borrow::Cow;

use super::Reply;
use super::bulk_text::BulkText;
use crate::model::info::parse_digits;

/// Maximum length of a bulk string, in bytes. An INFO reply of that size takes far less memory, because [`BulkText`] drops most of its
/// lines.
const MAX_TEXT_BYTES: usize = 256 << 20;

/// Longest status or error, in bytes.
const MAX_LINE_BYTES: usize = 16 << 20;

/// Maximum depth of nested arrays. The replies of servers have up to four levels.
const MAX_DEPTH: usize = 16;

/// Decodes replies in RESP2 from pieces of any length.
pub struct ReplyDecoder {
    memory_limit: usize,
    /// Memory of the replies so far, in bytes.
    memory: usize,
    /// The beginning of a line that has not arrived completely.
    line: Vec<u8>,
    /// A text that has not arrived completely.
    text: Option<BulkText>,
    /// Arrays that are not complete, each with the number of its missing elements.
    arrays: Vec<(Vec<Reply>, usize)>,
    /// Whether texts are the values of keys: of any length, and kept byte for byte.
    reads_values: bool,
}

/// Why no more replies can be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeError {
    /// The replies need more memory than the limit.
    TooLarge,
    /// This is not RESP2.
    Malformed,
}

impl ReplyDecoder {
    /// Creates a decoder whose replies may together take up to `memory_limit` bytes.
    pub fn new(memory_limit: usize) -> Self {
        Self {
            memory_limit,
            memory: 0,
            line: Vec::new(),
            text: None,
            arrays: Vec::new(),
            reads_values: false,
        }
    }

    /// Creates a decoder for the values of keys. It keeps each text byte for byte, and only `memory_limit` limits the length of a text.
    pub fn for_values(memory_limit: usize) -> Self {
        Self { reads_values: true, ..Self::new(memory_limit) }
    }

    /// Takes one reply from the beginning of `input`; `None` if more is needed.
    pub fn decode(&mut self, input: &mut &[u8]) -> Result<Option<Reply>, DecodeError> {
        while !input.is_empty() {
            if let Some(text) = &mut self.text
                && text.missing() > 0
            {
                text.take_from(input);
                self.check_memory(0)?;
                continue;
            }

            let Some(line) = self.take_line(input)? else { break };
            let reply = match self.text.take() {
                Some(text) if line.is_empty() => {
                    let text = text.finish();
                    self.add_memory(text.len());
                    Some(Reply::Bulk(text))
                }
                Some(_) => return Err(DecodeError::Malformed),
                None => self.begin_reply(&line, input)?,
            };
            if let Some(reply) = reply.and_then(|reply| self.add_to_arrays(reply)) {
                return Ok(Some(reply));
            }
        }
        Ok(None)
    }

    /// The next line without its end; `None` if it is not complete.
    fn take_line<'a>(&mut self, input: &mut &'a [u8]) -> Result<Option<Cow<'a, [u8]>>, DecodeError> {
        let is_type = |byte: u8| b"+-:$*".contains(&byte);
        if self.line.is_empty() && self.text.is_none() && !input.first().copied().is_some_and(is_type) {
            return Err(DecodeError::Malformed);
        }

        let end = memchr::memchr(b'\n', input).map(|end| end + 1);
        let (part, rest) = input.split_at(end.unwrap_or(input.len()));
        *input = rest;
        self.check_memory(part.len())?;
        if self.line.len() > MAX_LINE_BYTES {
            return Err(DecodeError::TooLarge);
        }

        if end.is_some() && self.line.is_empty() {
            return strip_line_end(part).map(|line| Some(Cow::Borrowed(line)));
        }
        self.line.extend_from_slice(part);
        if end.is_none() {
            return Ok(None);
        }

        let mut line = std::mem::take(&mut self.line);
        line.truncate(strip_line_end(&line)?.len());
        Ok(Some(Cow::Owned(line)))
    }

    /// Decodes the first line of a reply. Returns the reply if it is complete, and `None` if its text or its elements must still be
    /// read. A text in an array is taken from `input` at once if all of it has arrived, because such texts are many and short.
    fn begin_reply(&mut self, line: &[u8], input: &mut &[u8]) -> Result<Option<Reply>, DecodeError> {
        let (kind, rest) = line.split_first().ok_or(DecodeError::Malformed)?;
        let number = parse_integer(rest).ok_or(DecodeError::Malformed);
        let length = number.and_then(|number| usize::try_from(number).map_err(|_| DecodeError::Malformed));
        self.add_memory(rest.len());

        Ok(Some(match kind {
            b'+' => Reply::Status(String::from_utf8_lossy(rest).into_owned()),
            b'-' => Reply::error(&String::from_utf8_lossy(rest)),
            b':' => Reply::Int(number?),
            _ if rest == b"-1" => Reply::Nil,
            b'$' => {
                let max_length = if self.reads_values { self.memory_limit } else { MAX_TEXT_BYTES };
                if length? > max_length {
                    return Err(DecodeError::TooLarge);
                }

                if let Some((text, [b'\r', b'\n', more @ ..])) = input.split_at_checked(length?)
                    && !self.arrays.is_empty()
                {
                    self.check_memory(text.len() + 2)?;
                    self.add_memory(text.len());
                    *input = more;
                    return Ok(Some(Reply::Bulk(text.to_vec())));
                }

                self.text = Some(BulkText::new(length?, self.arrays.is_empty() && !self.reads_values));
                return Ok(None);
            }
            _ if self.arrays.len() == MAX_DEPTH => return Err(DecodeError::Malformed),
            _ if length? == 0 => Reply::Array(Vec::new()),
            _ => {
                let memory = length?.saturating_mul(size_of::<Reply>());
                self.check_memory(memory)?;
                self.add_memory(memory);
                self.arrays.push((Vec::new(), length?));
                return Ok(None);
            }
        }))
    }

    /// Adds a reply to the innermost open array. Returns the outermost reply once that is complete, and `None` while an array still
    /// lacks elements.
    fn add_to_arrays(&mut self, mut reply: Reply) -> Option<Reply> {
        while let Some((items, missing)) = self.arrays.last_mut() {
            if items.len() == items.capacity() {
                // The array grows with the elements that have arrived, and never beyond its announced length, which counts towards
                // the limit.
                items.reserve_exact(items.len().max(16).min(*missing));
            }

            items.push(reply);
            *missing -= 1;
            if *missing > 0 {
                return None;
            }
            reply = Reply::Array(self.arrays.pop()?.0);
        }
        Some(reply)
    }

    /// Adds to the memory of the replies. The sum saturates, because it could overflow if there is no limit.
    fn add_memory(&mut self, bytes: usize) {
        self.memory = self.memory.saturating_add(bytes);
    }

    /// Fails if `more` additional bytes would exceed the memory limit.
    fn check_memory(&self, more: usize) -> Result<(), DecodeError> {
        let text = self.text.as_ref().map_or(0, BulkText::memory);
        let used = self.memory.saturating_add(self.line.len()).saturating_add(text).saturating_add(more);
        if used > self.memory_limit { Err(DecodeError::TooLarge) } else { Ok(()) }
    }
}

fn parse_integer(text: &[u8]) -> Option<i64> {
    match parse_digits(text) {
        Some(number) => number.try_into().ok(),
        None => std::str::from_utf8(text).ok()?.parse().ok(),
    }
}

fn strip_line_end(line: &[u8]) -> Result<&[u8], DecodeError> {
    line.strip_suffix(b"\r\n").filter(|line| !line.contains(&b'\r')).ok_or(DecodeError::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decodes bytes that arrive in pieces of this length.
    fn decode(bytes: &[u8], piece: usize, memory_limit: usize) -> Result<Vec<Reply>, DecodeError> {
        let mut decoder = ReplyDecoder::new(memory_limit);
        let mut replies = Vec::new();
        for mut piece in bytes.chunks(piece) {
            while let Some(reply) = decoder.decode(&mut piece)? {
                replies.push(reply);
            }
        }

        Ok(replies)
    }

    #[test]
    fn waits_for_a_huge_array_if_there_is_no_limit() {
        assert_eq!(decode(b"*9223372036854775807\r\n$1\r\na\r\n:1\r\n", 100, usize::MAX), Ok(Vec::new()));
    }

    #[test]
    fn stops_at_the_memory_limit() {
        let repeat = |head: &str, text: &str, times| format!("{head}{}", text.repeat(times));

        for bytes in [
            "$9000000000000\r\n".to_owned(),
            "*1000000\r\n".to_owned(),
            "*9223372036854775807\r\n".to_owned(),
            repeat("$1000000\r\n", "x", 1100),
            repeat("+", "x", 1100),
            repeat("", "+some text\r\n", 200),
            repeat("*10\r\n", "*5\r\n:1\r\n:1\r\n:1\r\n:1\r\n:1\r\n", 10),
        ] {
            assert_eq!(decode(bytes.as_bytes(), 100, 1000), Err(DecodeError::TooLarge), "{bytes:.40}");
        }

        assert_eq!(decode(b"$5\r\nabcde\r\n", 3, 10), Ok(vec![Reply::Bulk(b"abcde".to_vec())]));
    }

    #[test]
    fn refuses_endless_nesting() {
        assert_eq!(decode(&b"*1\r\n".repeat(100), 64, usize::MAX), Err(DecodeError::Malformed));
    }

    #[test]
    fn reserves_memory_of_an_array_as_its_elements_arrive() {
        let mut decoder = ReplyDecoder::new(usize::MAX);

        assert_eq!(decoder.decode(&mut &b"*100000000000000\r\n"[..]), Ok(None));
        assert_eq!(decoder.arrays[0].0.capacity(), 0);

        assert_eq!(decoder.decode(&mut &b":1\r\n".repeat(100)[..]), Ok(None));
        assert!(decoder.arrays[0].0.capacity() <= 200);
    }

    #[test]
    fn adds_up_errors_with_codes_of_scripts() {
        let scripts: String = (0..50).map(|id| format!("errorstat_last:{id}:count=2\r\n")).collect();
        let info = format!(
            "# Errorstats\r\nerrorstat_ERRORSTATS_DISABLED:count=1\r\nerrorstat_OOM:count=7\r\n{scripts}# Keyspace\r\n"
        );
        let mut bytes = Vec::new();
        Reply::Bulk(info.clone().into_bytes()).write_resp(&mut bytes);
        let kept = info.replace(&scripts, "") + "errorstat_other:count=100\r\n";

        for piece in [1, 7, 100, 10_000] {
            let replies = decode(&bytes, piece, 200).unwrap();
            assert_eq!(replies[0].text().unwrap(), kept);
        }
    }
}
