//! Runs the forecast on simulated weeks of usage, and counts how often it is right and wrong, and how early.
//!
//! The loads consist of these patterns. The first five alone do not reach the limit, so every alert about them is wrong.
//!
//! - Daily waves: usage rises and falls once a day.
//! - Sawtooth: usage rises steadily and drops at once, again and again.
//! - Deployments: from time to time, usage moves to another level within minutes.
//! - Warm-up: usage rises and then levels off, as when a cache fills.
//! - Import that ends: usage rises steadily and then stops rising.
//! - Growth: usage rises by 2 % to 10 % of the limit per day.
//! - Leak: usage rises by 1 % to 40 % of the limit per hour.

use std::f64::consts::TAU;
use std::ops::Range;

use rce_trackers::forecasts::UsageSeries;

/// Times are minutes, and usage is a share of the limit.
const DAY: f64 = 1440.0;

/// A run ends after three weeks, or at the limit.
const WATCHED: usize = 21 * 1440;

/// SplitMix64: the figures must not change with the version of a library.
struct Random(u64);

impl Random {
    fn between(&mut self, low: f64, high: f64) -> f64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        low + (high - low) * ((mixed ^ (mixed >> 31)) as f64 / u64::MAX as f64)
    }

    /// Draws a value so that each order of magnitude is equally likely.
    fn magnitude(&mut self, low: f64, high: f64) -> f64 {
        self.between(low.ln(), high.ln()).exp()
    }
}

/// A part of the usage, by minute.
type Curve = Box<dyn Fn(f64) -> f64>;
type Part = fn(&mut Random) -> Curve;

/// Each day has another height, and weekends are lower.
fn waves(random: &mut Random) -> Curve {
    let height = random.between(0.05, 0.3);
    let shift = random.between(0.0, 7.0 * DAY);
    let days =
        Vec::from_iter((0..50).map(|day| random.between(0.9, 1.1) * if day % 7 < 2 { 0.6 } else { 1.0 }));

    Box::new(move |at| {
        height * days[((at + shift) / DAY) as usize] * (1.0 - (TAU * (at + shift) / DAY).cos()) / 2.0
    })
}

fn sawtooth(random: &mut Random) -> Curve {
    let height = random.between(0.05, 0.3);
    let period = random.magnitude(5.0, DAY);
    Box::new(move |at| height * (at / period).fract())
}

/// Each deployment goes to another level within some minutes.
fn deployments(random: &mut Random) -> Curve {
    let period = random.magnitude(240.0, 4.0 * DAY);
    let duration = random.between(1.0, 30.0);
    let height = random.between(0.02, 0.2);
    let levels = Vec::from_iter((0..300).map(|_| random.between(0.0, height)));

    Box::new(move |at| {
        let index = (at / period) as usize;
        levels[index] + (levels[index + 1] - levels[index]) * (at % period / duration).min(1.0)
    })
}

fn warm_up(random: &mut Random) -> Curve {
    let height = random.between(0.1, 0.35);
    let time = random.magnitude(20.0, 3.0 * DAY);
    let start = random.between(0.0, 10.0 * DAY);
    Box::new(move |at| height * (1.0 - (-(at - start).max(0.0) / time).exp()))
}

/// An import looks like a leak until it ends.
fn import(random: &mut Random) -> Curve {
    let height = random.between(0.1, 0.35);
    let time = random.magnitude(10.0, DAY);
    let start = random.between(0.0, 14.0 * DAY);
    Box::new(move |at| height * ((at - start) / time).clamp(0.0, 1.0))
}

fn growth(random: &mut Random) -> Curve {
    let per_day = random.magnitude(0.02, 0.1);
    let start = random.between(0.0, 5.0 * DAY);
    Box::new(move |at| per_day * (at - start).max(0.0) / DAY)
}

fn leak(random: &mut Random) -> Curve {
    let per_hour = random.magnitude(0.01, 0.4);
    let start = random.between(0.0, 14.0 * DAY);
    Box::new(move |at| per_hour * (at - start).max(0.0) / 60.0)
}

const LOADS: [(&str, &[Part]); 11] = [
    ("daily waves", &[waves]),
    ("sawtooth", &[sawtooth]),
    ("deployments", &[deployments]),
    ("warm-up", &[warm_up]),
    ("import that ends", &[import]),
    ("growth", &[growth]),
    ("growth, waves", &[growth, waves]),
    ("growth, sawtooth", &[growth, sawtooth]),
    ("growth, deployments", &[growth, deployments]),
    ("leak", &[leak]),
    ("leak, waves", &[leak, waves]),
];

/// The results of all runs of a load.
#[derive(Debug, Default)]
pub(super) struct Score {
    pub(super) load: &'static str,
    /// Runs that reached the limit.
    pub(super) full: usize,
    /// For each run that reached the limit after a right alert: the minutes from the first such alert to the limit.
    pub(super) leads: Vec<usize>,
    /// Alerts after which the limit was reached within twice the stated time and an hour; P2 and P3.
    pub(super) right: [usize; 2],
    /// Alerts that were not right; P2 and P3.
    pub(super) wrong: [usize; 2],
}

/// Runs each load with each seed. `holds` are those of the P2 and the P3 check, in minutes.
pub(super) fn run_all(seeds: Range<u64>, holds: [usize; 2]) -> Vec<Score> {
    let mut scores = Vec::new();
    for ((load, parts), number) in LOADS.into_iter().zip(0..) {
        let mut score = Score { load, ..Score::default() };
        for seed in seeds.clone() {
            score.add_run(&simulate(parts, Random(seed * 100 + number)), holds);
        }
        score.leads.sort_unstable();
        scores.push(score);
    }
    scores
}

/// Returns the usage of each minute until the limit. The usage goes on after the run, to judge the last forecasts.
fn simulate(parts: &[Part], mut random: Random) -> Vec<f64> {
    let base = random.between(0.3, 0.6);
    let noise = random.magnitude(0.0005, 0.02);
    let curves = Vec::from_iter(parts.iter().map(|part| part(&mut random)));

    let usage = (0..2 * WATCHED).map(|at| {
        base + random.between(-noise, noise) + curves.iter().map(|curve| curve(at as f64)).sum::<f64>()
    });
    usage.take_while(|used| *used < 1.0).collect()
}

impl Score {
    fn add_run(&mut self, usage: &[f64], holds: [usize; 2]) {
        let mut series = UsageSeries::default();
        let mut lasted = [0; 2];
        let mut lead = None;
        let mut has_alerted = [false; 2];

        for (at, used) in usage.iter().take(WATCHED).enumerate() {
            series.add(Some(*used));
            let Some(trend) = series.forecast(1.0) else {
                lasted = [0; 2];
                has_alerted = [false; 2];
                continue;
            };

            let check = usize::from(!trend.is_urgent);
            let left = usage.len() - at;
            // The P3 check goes on firing, and is inhibited.
            lasted = [if trend.is_urgent { lasted[0] + 1 } else { 0 }, lasted[1] + 1];
            has_alerted[0] &= trend.is_urgent;
            if lasted[check] <= holds[check] || has_alerted[check] {
                continue;
            }

            has_alerted[check] = true;
            if left as f64 <= 2.0 * trend.seconds_left / 60.0 + 60.0 {
                self.right[check] += 1;
                lead = lead.or(Some(left));
            } else {
                self.wrong[check] += 1;
            }
        }

        if usage.len() < WATCHED {
            self.full += 1;
            self.leads.extend(lead);
        }
    }

    /// Formats the score as its row in docs/development/results.md.
    pub(super) fn to_row(&self) -> String {
        let Self { load, full, leads, right: [right_p2, right_p3], wrong: [wrong_p2, wrong_p3] } = self;
        let lead =
            leads.get(leads.len() / 2).map_or("-".to_owned(), |lead| format!("{:.1}", *lead as f64 / 60.0));
        format!(
            "| {load} | {}/{full} | {lead} | {right_p2}/{wrong_p2} | {right_p3}/{wrong_p3} |\n",
            leads.len()
        )
    }
}
