//! The bytes of a bulk string. Short ones need no allocation, because the replies of a slow poll have hundreds of names and values for each
//! node, such as those of the settings.

use std::fmt;
use std::ops::Deref;

/// The most bytes that are stored in place. More would make each `Reply` larger.
const MAX_INLINE: usize = 38;

#[derive(Clone)]
pub struct BulkBytes(Storage);

#[derive(Clone)]
enum Storage {
    Inline { length: u8, bytes: [u8; MAX_INLINE] },
    Allocated(Vec<u8>),
}

impl BulkBytes {
    pub fn into_vec(self) -> Vec<u8> {
        match self.0 {
            Storage::Inline { .. } => self.to_vec(),
            Storage::Allocated(bytes) => bytes,
        }
    }
}

impl Deref for BulkBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match &self.0 {
            Storage::Inline { length, bytes } => &bytes[..usize::from(*length)],
            Storage::Allocated(bytes) => bytes,
        }
    }
}

impl From<&[u8]> for BulkBytes {
    fn from(text: &[u8]) -> Self {
        if text.len() > MAX_INLINE {
            return Self(Storage::Allocated(text.to_vec()));
        }

        let mut bytes = [0; MAX_INLINE];
        bytes[..text.len()].copy_from_slice(text);
        Self(Storage::Inline { length: text.len() as u8, bytes })
    }
}

impl From<Vec<u8>> for BulkBytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(Storage::Allocated(bytes))
    }
}

impl From<&str> for BulkBytes {
    fn from(text: &str) -> Self {
        text.as_bytes().into()
    }
}

impl From<String> for BulkBytes {
    fn from(text: String) -> Self {
        text.into_bytes().into()
    }
}

impl PartialEq for BulkBytes {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for BulkBytes {}

impl fmt::Debug for BulkBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_bytes_of_each_length_in_both_forms() {
        for length in 0..=2 * MAX_INLINE as u8 {
            let bytes = Vec::from_iter(0..length);

            let copied = BulkBytes::from(&bytes[..]);

            assert_eq!(copied, BulkBytes::from(bytes.clone()));
            assert_eq!(copied.into_vec(), bytes);
        }
    }
}
