//! The usage of one resource over the last ten days, and when it reaches a limit.
//!
//! There is one method, at three scales: each recent sample is compared with the one a fixed time before it. Growth counts if nine of ten
//! comparisons show at least half of their median, it does not slow down, and usage is above its usual peak.
//!
//! For example, at the finest scale each of the last 20 minutes is compared with the minute 10 minutes before it. If the median difference
//! is 100 MB, 18 of the 20 differences must be at least 50 MB.
//!
//! Three patterns thus give no forecast. A single jump shows in too few comparisons. A daily wave cancels out, because the same hour of two
//! days is compared. Usage that rises and drops again and again stays below its usual peak.

use std::collections::VecDeque;

use rce_cluster::model::sorting::Order;
use serde::{Deserialize, Serialize};

/// Seconds between two samples.
pub const SAMPLE_SECONDS: f64 = 60.0;

/// A forecast is urgent only if its limit is reached within this many seconds.
pub const WITHIN_HOURS: f64 = 6.0 * 3600.0;

/// Share of the comparisons that must show growth for a forecast to begin.
const CERTAINTY: f32 = 0.9;
/// Share of the comparisons that must show growth for a forecast to go on.
const CERTAINTY_TO_GO_ON: f32 = 0.6;

/// Growth counts as slowing down if the last third of the comparisons shows less than this share of the earlier speed. Within
/// a day, that also holds for the newest comparison.
const MIN_SPEED: f32 = 0.9;

/// Growth by this share of the limit per hour is forecast although the limit is beyond the horizon.
const FAST_GROWTH: f64 = 0.3;

/// Below this share of the limit, a forecast at the scale of minutes is early: only fast growth has one.
const EARLY_SHARE: f32 = 0.7;
/// An early forecast ends if the growth falls to this share of its speed. Fast growth is often an import that ends.
const EARLY_MIN_SPEED: f32 = 0.8;

/// A forecast that has begun may look ahead this many times further than a new one, so that it does not come and go.
const HORIZON_TO_GO_ON: f64 = 1.5;

/// A resolution at which usage is kept and compared.
struct Scale {
    /// The minutes that one sample covers. The sample is the highest usage in that time.
    minutes: usize,
    /// Number of samples that are kept.
    kept: usize,
    /// How many samples apart two compared samples are. With samples of 10 minutes and a lag of 6, each is compared with the sample an hour
    /// earlier.
    lag: usize,
    comparisons: usize,
    /// Hours of history that a forecast at this scale needs. With less history, the growth may be the usual rise of every morning.
    min_hours: usize,
    /// Share of the limit below which this scale makes no forecast.
    min_share: f32,
    /// Seconds that a forecast at this scale looks ahead.
    horizon: f64,
}

const SCALES: [Scale; 3] = [
    Scale { minutes: 1, kept: 30, lag: 10, comparisons: 20, min_hours: 0, min_share: 0.5, horizon: 3600.0 },
    Scale {
        minutes: 10,
        kept: 18,
        lag: 6,
        comparisons: 12,
        min_hours: 48,
        min_share: 0.7,
        horizon: 4.0 * 3600.0,
    },
    Scale {
        minutes: 60,
        kept: 240,
        lag: 24,
        comparisons: 48,
        min_hours: 48,
        min_share: 0.5,
        horizon: 7.0 * 86_400.0,
    },
];

const MINUTES: usize = 0;
const TEN_MINUTES: usize = 1;
const HOURS: usize = 2;

/// Growth that reaches a limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Trend {
    /// Seconds until the limit is reached.
    pub seconds_left: f64,
    /// Growth per second.
    pub per_second: f64,
    /// Whether the limit will be reached within six hours, with enough certainty for an urgent alert.
    pub is_urgent: bool,
    scale: usize,
}

impl Trend {
    /// Seconds for which the growth was observed.
    pub fn observed_seconds(&self) -> f64 {
        let scale = &SCALES[self.scale];
        scale.to_seconds(scale.lag + scale.comparisons)
    }

    /// Whether the trend is that of the last half hour.
    pub(super) fn is_over_minutes(&self) -> bool {
        self.scale == MINUTES
    }
}

impl Scale {
    fn to_seconds(&self, samples: usize) -> f64 {
        (samples * self.minutes) as f64 * SAMPLE_SECONDS
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Samples {
    /// The highest usage in the time of each sample, oldest first; NaN where nothing was measured.
    #[serde(with = "rce_cluster::model::stored::samples")]
    peaks: VecDeque<f32>,
    /// The highest usage since the last entry of `peaks`.
    pending: Option<f32>,
    /// Whether `peaks` has got a new entry since the last forecast.
    has_new_peak: bool,
    /// The growth between two compared samples (see [`Scale::lag`]), while there is a forecast.
    growth: Option<f32>,
}

/// The usage of one resource.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct UsageSeries {
    minutes: usize,
    scales: [Samples; SCALES.len()],
}

impl UsageSeries {
    /// Adds the usage of the next minute; `None` if it was not measured.
    pub fn add(&mut self, used: Option<f64>) {
        self.minutes += 1;
        let used = used.map_or(f32::NAN, |used| used as f32);

        for (samples, scale) in self.scales.iter_mut().zip(&SCALES) {
            let peak = samples.pending.take().map_or(used, |peak| peak.max(used));
            if !self.minutes.is_multiple_of(scale.minutes) {
                samples.pending = Some(peak);
                continue;
            }

            if samples.peaks.len() == scale.kept {
                samples.peaks.pop_front();
            }
            samples.peaks.push_back(peak);
            samples.has_new_peak = true;
        }
    }

    /// Returns the trend that reaches `limit` first, preferring urgent trends; `None` if no growth is steady enough. Call it after each
    /// sample.
    pub fn forecast(&mut self, limit: f64) -> Option<Trend> {
        let trends = (0..SCALES.len()).filter_map(|index| self.forecast_at_scale(index, limit as f32));
        trends.min_by(|one, other| {
            other.is_urgent.cmp(&one.is_urgent).then(one.seconds_left.total_cmp(&other.seconds_left))
        })
    }

    /// Measures the growth per second of this series in the time that the `trend` of another series covers. The growth need not be
    /// certain.
    pub fn growth_during(&self, trend: &Trend) -> Option<f64> {
        let scale = &SCALES[trend.scale];
        Some(f64::from(median(&self.compare(trend.scale)?)) / scale.to_seconds(scale.lag))
    }

    /// Whether usage was nearly always above `limit` in the last half hour.
    pub fn stays_above(&self, limit: f64) -> bool {
        let above = self.scales[MINUTES].peaks.iter().filter(|used| f64::from(**used) > limit).count();
        above as f32 / SCALES[MINUTES].kept as f32 >= CERTAINTY
    }

    /// The median usage of the last half hour; 0 if none was measured.
    pub fn recent_median(&self) -> f64 {
        let measured =
            Vec::from_iter(self.scales[MINUTES].peaks.iter().copied().filter(|used| used.is_finite()));
        if measured.is_empty() { 0.0 } else { median(&measured).into() }
    }

    fn forecast_at_scale(&mut self, index: usize, limit: f32) -> Option<Trend> {
        let scale = &SCALES[index];
        let known = self.scales[index].growth.take();
        let has_new_peak = std::mem::take(&mut self.scales[index].has_new_peak);
        let growth = if has_new_peak { self.fit(index, limit, known.is_some()) } else { known }?;

        let seconds_left = self.project(index, growth, limit);
        let per_second = f64::from(growth) / scale.to_seconds(scale.lag);
        let tolerance = if known.is_some() { HORIZON_TO_GO_ON } else { 1.0 };
        let is_near = seconds_left <= scale.horizon * tolerance;
        let is_fast = per_second * 3600.0 * tolerance >= FAST_GROWTH * f64::from(limit);
        if !is_near && !is_fast {
            return None;
        }
        self.scales[index].growth = Some(growth);

        // Days differ too much to predict the hour. So a trend over days is urgent only if the growth is even, and even the least
        // daily growth reaches the limit within hours.
        let is_urgent = seconds_left <= WITHIN_HOURS
            && (index != HOURS
                || self.least_daily_growth().is_some_and(|least| {
                    least >= growth / 2.0 && self.project(index, least, limit) <= WITHIN_HOURS
                }));
        Some(Trend { seconds_left, per_second, is_urgent, scale: index })
    }

    /// The least growth from one day to the next; `None` unless every hour has grown.
    fn least_daily_growth(&self) -> Option<f32> {
        self.compare(HOURS)?.into_iter().reduce(f32::min).filter(|least| *least > 0.0)
    }

    /// Computes the seconds until the limit is reached. It assumes that the last [`Scale::lag`] samples repeat, each time higher by
    /// `growth`. For example, a daily wave that peaks at 80 % and grows by 10 % a day reaches the limit at its peak in two days.
    fn project(&self, index: usize, growth: f32, limit: f32) -> f64 {
        let scale = &SCALES[index];
        let mut seconds = f64::INFINITY;
        for (age, peak) in self.scales[index].peaks.iter().rev().take(scale.lag).enumerate() {
            if peak.is_finite() {
                let lags = f64::from((limit - peak) / growth).ceil().max(1.0);
                seconds = seconds.min(lags * scale.to_seconds(scale.lag) - scale.to_seconds(age));
            }
        }
        seconds - (self.minutes % scale.minutes) as f64 * SAMPLE_SECONDS
    }

    /// Finds the growth between two compared samples, if it is certain enough. A forecast that `goes_on` needs fewer comparisons that show
    /// growth (6 of 10 instead of 9 of 10), so that it does not come and go.
    fn fit(&self, index: usize, limit: f32, goes_on: bool) -> Option<f32> {
        let scale = &SCALES[index];
        let peak = self.scales[index].peaks.iter().rev().take(scale.lag).copied().fold(0.0, f32::max);
        if peak < limit * scale.min_share || self.scales[HOURS].peaks.len() < scale.min_hours {
            return None;
        }

        let differences = self.compare(index)?;
        let growth = median(&differences);
        let count = differences.len();
        let agreeing = differences.iter().filter(|difference| **difference >= growth / 2.0).count();
        let needed = if goes_on { CERTAINTY_TO_GO_ON } else { CERTAINTY };
        if growth <= 0.0 || (agreeing as f32 / count as f32) < needed {
            return None;
        }

        if goes_on {
            // The forecast ends if the last three comparisons show less than half of the growth, as when an import ends. At the scale of
            // days, any growth is enough, because some hours of a day are quiet.
            let least = match index {
                HOURS => 0.0,
                MINUTES if peak < limit * EARLY_SHARE => growth * EARLY_MIN_SPEED,
                _ => growth / 2.0,
            };
            return (median(&differences[count - 3..]) > least).then_some(growth);
        }

        let early = median(&differences[..count / 3]);
        let late = median(&differences[count - count / 3..]);
        let has_just_slowed = index != HOURS && differences[count - 1] < growth * MIN_SPEED;
        if late < early.max(growth) * MIN_SPEED || has_just_slowed {
            return None;
        }

        // If every day is higher than the one before, a finer scale must exceed the usual peak by more than that daily growth.
        let expected = if index == HOURS { 0.0 } else { self.least_daily_growth().unwrap_or(0.0) };
        let recent_peak = if index == MINUTES { self.find_peak_of_last_hours() } else { 0.0 };
        let known_peak = recent_peak.max(self.usual_peak(scale) + expected);
        (peak - growth > known_peak).then_some(growth)
    }

    /// Finds the highest usage in the last three hours, without the half hour that the scale of minutes compares. The samples of whole
    /// hours show such a peak up to two hours later.
    fn find_peak_of_last_hours(&self) -> f32 {
        let compared = SCALES[MINUTES].kept / SCALES[TEN_MINUTES].minutes;
        self.scales[TEN_MINUTES].peaks.iter().rev().skip(compared).copied().fold(0.0, f32::max)
    }

    /// Computes by how much each recent sample exceeds the one [`Scale::lag`] samples earlier, oldest first. Returns `None` if more
    /// than a quarter of these differences is missing.
    fn compare(&self, index: usize) -> Option<Vec<f32>> {
        let scale = &SCALES[index];
        let peaks = &self.scales[index].peaks;
        let first = peaks.len().checked_sub(scale.lag + scale.comparisons)?;
        let pairs = peaks.range(first + scale.lag..).zip(peaks.range(first..));
        let mut differences = Vec::from_iter(pairs.map(|(later, earlier)| later - earlier));
        differences.retain(|difference| difference.is_finite());
        (differences.len() * 4 >= scale.comparisons * 3).then_some(differences)
    }

    /// Finds the highest usage before the compared samples. With more than three days of history, the highest day is left out unless it is
    /// the last day. For example, daily peaks of 60, 95, 62 and 61 % give 62 %. Otherwise one incident would hide the next for a week.
    fn usual_peak(&self, scale: &Scale) -> f32 {
        let compared_hours = ((scale.lag + scale.comparisons) * scale.minutes).div_ceil(60);
        let earlier = Vec::from_iter(self.scales[HOURS].peaks.iter().rev().skip(compared_hours).copied());
        let mut days = Vec::from_iter(earlier.chunks(24).map(|day| day.iter().copied().fold(0.0, f32::max)));
        let last_day = days.first().copied().unwrap_or(0.0);
        days.order_by(|one, other| other.total_cmp(one));
        days.get(usize::from(days.len() > 3)).map_or(0.0, |day| day.max(last_day))
    }
}

fn median(values: &[f32]) -> f32 {
    *values.to_vec().select_nth_unstable_by(values.len() / 2, f32::total_cmp).1
}
