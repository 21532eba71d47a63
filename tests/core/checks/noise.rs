//! Random numbers that are the same in every run.

/// A SplitMix64 generator. Its field is the seed.
pub(super) struct Noise(pub(super) u64);

impl Noise {
    /// A number from 0 to 1.
    pub(super) fn draw(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) as f64 / u64::MAX as f64
    }

    /// Counts in how many of `trials` trials an event with this probability happens.
    pub(super) fn count(&mut self, trials: u64, probability: f64) -> u64 {
        let mut hits = 0;
        for _ in 0..trials {
            let drawn = self.draw();
            if drawn < probability {
                hits += 1;
            }
        }
        hits
    }
}
