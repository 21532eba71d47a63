//! Finds the moment at which the hit rate of a shard has fallen. The reads are counted in steps of some seconds, and the start of each
//! recent step is tried as that moment. So a collapse is found soon, and a small decrease once there are enough reads.

use super::counts::Counts;
use crate::statistics::lower_median;

/// Shortest time over which a hit rate is judged, in seconds.
pub(super) const MIN_SECONDS: f32 = 120.0;
/// Shortest time over which a hit rate is judged after a mass eviction, in seconds.
const MIN_SECONDS_AFTER_LOSS: f32 = 10.0;
/// How far back the start of a decrease is searched, in seconds.
const MAX_SECONDS: f32 = 2400.0;
/// The usual hit rate is measured over this many seconds before a decrease, or over as long as the decrease has lasted if that is longer.
pub(super) const USUAL_SECONDS: f32 = 600.0;

/// How much lower the hit rate must be than before, as an absolute difference: from 90 % it must fall to 85 %.
const MIN_DECREASE: f32 = 0.05;
/// Share by which the misses must grow, because each miss is a read of the database behind the cache. From a hit rate of 80 %, the
/// misses must grow from 20 % to 25 % of the reads.
const MIN_MISS_GROWTH: f32 = 0.25;
/// A decrease of the hit rate that counts even if the misses have grown by less than [`MIN_MISS_GROWTH`].
const LARGE_DECREASE: f32 = 0.1;
/// The hit rate must have been low for this share of the time since it fell, because one bad minute can pull down the average of many.
const MIN_LOW_SHARE: f32 = 0.72;
/// The G-test statistic from which two hit rates differ significantly: six standard deviations. It is this strict because each shard is
/// tested thousands of times a day.
const MIN_DIFFERENCE: f64 = 36.0;
/// The median of the G-test statistic if the reads are independent and the hit rate has not changed.
const MEDIAN_BY_CHANCE: f64 = 0.455;

/// A share of the usual hit rate, and a number of seconds. If only the misses have grown and the hits have not fallen, the decrease is
/// harmful once the hit rate has been at or below this share for that long. For example, a usual hit rate of 90 % must stay at 60 % or less
/// for half an hour.
const LASTING_LOAD: (f32, f32) = (2.0 / 3.0, 1800.0);

/// The hit rate since a possible start of a decrease, compared with the hit rate before it.
pub(super) struct Comparison {
    /// Index of the first step of the decrease.
    pub(super) start: usize,
    pub(super) usual: f32,
    pub(super) hit_rate: f32,
    recent: Counts,
    difference: f64,
}

impl Comparison {
    fn is_noticeable(&self) -> bool {
        self.usual - self.hit_rate >= ((1.0 - self.usual) * MIN_MISS_GROWTH).min(LARGE_DECREASE)
    }

    /// Whether `counts` has reads, and their hit rate is nearer to the decreased hit rate than to the usual one.
    pub(super) fn is_low(&self, counts: Counts) -> bool {
        counts.hit_rate().is_some_and(|hit_rate| hit_rate < (self.usual + self.hit_rate) / 2.0)
    }
}

/// Finds a lasting decrease of the hit rate that has come with evictions. `earlier` holds the counts from before the first step.
/// `has_lost_keys` is whether there was a recent mass eviction.
pub(super) fn find_decrease(earlier: Counts, steps: &[Counts], has_lost_keys: bool) -> Option<Comparison> {
    let mut recent = Counts::default();
    let mut best = None::<Comparison>;
    for (start, step) in steps.iter().enumerate().rev() {
        if recent.covers(MAX_SECONDS) {
            break;
        }
        recent = recent.plus(*step);

        let may_count = if has_lost_keys {
            recent.covers(MIN_SECONDS_AFTER_LOSS)
        } else {
            recent.covers(MIN_SECONDS) && recent.evicted > 0.0
        };
        if may_count
            && let Some(found) = compare(earlier, steps, start, recent)
            && (has_lost_keys || found.is_noticeable())
            && found.difference >= best.as_ref().map_or(MIN_DIFFERENCE, |best| best.difference)
            && has_stayed_low(&found, &steps[start..])
        {
            best = Some(found);
        }
    }

    best.filter(|best| {
        let before = sum_past(earlier, &steps[..best.start], best.recent.seconds);
        best.difference >= MIN_DIFFERENCE * measure_dispersion(steps) && is_harmful(best, before)
    })
}

/// Adds up the newest steps until they cover `seconds`. If all steps cover less, `earlier` is added, too.
pub(super) fn sum_past(earlier: Counts, steps: &[Counts], seconds: f32) -> Counts {
    let (_, sum) = Counts::sum_newest(steps, |sum| sum.covers(seconds));
    if sum.covers(seconds) { sum } else { sum.plus(earlier) }
}

/// By which factor the hit rate varies more from step to step than that of independent reads would. For example, one `MGET` may
/// find all of its keys or none. The median ignores the steps at which the hit rate has really changed.
pub(super) fn measure_dispersion(steps: &[Counts]) -> f64 {
    let with_reads = Vec::from_iter(steps.iter().filter(|step| step.reads() > 0.0));
    // With only two steps, their one difference may be the real change of the hit rate, so it cannot measure the noise.
    if with_reads.len() <= 2 {
        return 1.0;
    }

    let differences = Vec::from_iter(with_reads.windows(2).map(|pair| pair[0].measure_difference(*pair[1])));
    lower_median(differences).map_or(1.0, |median| (median / MEDIAN_BY_CHANCE).max(1.0))
}

fn compare(earlier: Counts, steps: &[Counts], start: usize, recent: Counts) -> Option<Comparison> {
    let past = sum_past(earlier, &steps[..start], recent.seconds.max(USUAL_SECONDS));
    let usual = past.hit_rate()?;
    let hit_rate = recent.hit_rate()?;
    (usual - hit_rate >= MIN_DECREASE).then(|| Comparison {
        start,
        usual,
        hit_rate,
        recent,
        difference: recent.measure_difference(past),
    })
}

/// Whether the hit rate was low for most of the time with reads, and still is.
fn has_stayed_low(found: &Comparison, steps: &[Counts]) -> bool {
    let mut low = 0.0;
    let mut all = 0.0;
    for step in steps.iter().filter(|step| step.reads() > 0.0) {
        low += if found.is_low(*step) { step.seconds } else { 0.0 };
        all += step.seconds;
    }
    let (_, newest) = Counts::sum_newest(steps, |sum| sum.covers(MIN_SECONDS));
    low >= all * MIN_LOW_SHARE && found.is_low(newest)
}

/// Whether the decrease is harmful: reads that would have been hits before are now misses.
///
/// The hit rate also falls if a batch job adds reads of cold keys, but then the hits go on. It also falls if the reads of hot keys
/// end at night, but then the misses do not grow. So hits and misses must both have changed by half as much as they would with
/// unchanged traffic. For example, if 1000 reads per second fall from 90 % to 70 %, there must be 100 fewer hits and 100 more misses
/// per second. [`LASTING_LOAD`] is the exception.
fn is_harmful(found: &Comparison, before: Counts) -> bool {
    let Some((now, before)) = found.recent.per_second().zip(before.per_second()) else { return false };
    let half = (found.usual - found.hit_rate) / 2.0;
    let has_more_misses = now.misses - before.misses >= half * now.reads().min(before.reads());
    let has_fewer_hits = before.hits - now.hits >= half * before.reads();
    let (share, seconds) = LASTING_LOAD;
    has_more_misses
        && (has_fewer_hits || (found.hit_rate <= found.usual * share && found.recent.covers(seconds)))
}
