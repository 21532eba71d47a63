//! Text files as editors and shells save them: UTF-8, UTF-16 or UTF-32, with or without a byte order mark.

/// The error message for text in a legacy code page. Such text is not converted, because its code page cannot be detected.
pub const NO_UTF8: &str = "not UTF-8, probably a Windows code page: save the file as UTF-8";

/// Converts the content of a file to UTF-8 without a byte order mark. Content that is in no Unicode encoding is returned unchanged.
pub fn convert_to_utf8(bytes: Vec<u8>) -> Vec<u8> {
    let decoded = match bytes[..] {
        [0xff, 0xfe, 0, 0, ..] => decode_utf32(&bytes, u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, ..] => decode_utf32(&bytes, u32::from_be_bytes),
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => decode_utf16(&bytes, u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => decode_utf16(&bytes, u16::from_be_bytes),
        _ => None,
    };
    let mut bytes = decoded.map_or(bytes, String::into_bytes);
    let mark = "\u{feff}".as_bytes();
    let marks = bytes.chunks(mark.len()).take_while(|start| *start == mark).count();
    bytes.drain(..marks * mark.len());
    bytes
}

fn decode_utf16(bytes: &[u8], to_unit: fn([u8; 2]) -> u16) -> Option<String> {
    // Unix tools may have appended a newline of one byte, which is ignored.
    let (units, [] | [b'\n']) = bytes.as_chunks() else { return None };
    char::decode_utf16(units.iter().copied().map(to_unit)).map(Result::ok).collect()
}

fn decode_utf32(bytes: &[u8], to_unit: fn([u8; 4]) -> u32) -> Option<String> {
    let (units, []) = bytes.as_chunks() else { return None };
    units.iter().copied().map(to_unit).map(char::from_u32).collect()
}

/// Whether a character is invisible, or looks like a space without being the ASCII space. Text copied from web pages and chats can
/// contain such characters.
pub fn is_invisible(c: char) -> bool {
    (c.is_whitespace() && !c.is_ascii())
        || matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Trims the spaces, invisible characters and quotes that copying and pasting can add around a value.
pub fn trim_pasted(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c) || matches!(c, '"' | '\''))
}
