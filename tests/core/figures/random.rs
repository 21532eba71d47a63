//! Random numbers that depend only on a seed.

use std::ops::RangeInclusive;

pub(super) struct Random(u64);

impl Random {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// The next number of the generator SplitMix64.
    pub(super) fn draw_bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number from 0 to below 1.
    pub(super) fn draw_share(&mut self) -> f64 {
        (self.draw_bits() >> 11) as f64 / (1_u64 << 53) as f64
    }

    pub(super) fn draw(&mut self, range: RangeInclusive<usize>) -> usize {
        range.start() + (self.draw_bits() % (range.end() - range.start() + 1) as u64) as usize
    }

    pub(super) fn has_chance(&mut self, chance: f64) -> bool {
        self.draw_share() < chance
    }

    pub(super) fn choose<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.draw(0..=items.len() - 1)]
    }
}
