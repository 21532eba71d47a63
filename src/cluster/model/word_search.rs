//! Finds a byte among eight at a time. For the short columns and values of replies, that is faster than a call of memchr.

/// Number of bytes that are compared at once.
pub(crate) const WORD: usize = 8;

/// Returns the positions of `byte` in `word`, ascending.
#[inline]
pub(crate) fn find_in_word(word: [u8; WORD], byte: u8) -> impl Iterator<Item = usize> {
    const SEVEN_BITS: u64 = u64::from_le_bytes([0x7f; WORD]);
    let other = u64::from_le_bytes(word) ^ u64::from_le_bytes([byte; WORD]);
    // Sets the high bit of each byte of `word` that equals `byte`.
    let mut found = !(((other & SEVEN_BITS) + SEVEN_BITS) | other | SEVEN_BITS);
    std::iter::from_fn(move || {
        let position = (found != 0).then(|| found.trailing_zeros() as usize / 8)?;
        found &= found - 1;
        Some(position)
    })
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn finds_the_same_positions_as_a_loop(
            word in proptest::array::uniform8(prop_oneof![9..12_u8, 137..140_u8, any::<u8>()]),
        ) {
            prop_assert!(find_in_word(word, b'\n').eq(word.iter().positions(|byte| *byte == b'\n')));
        }
    }
}
