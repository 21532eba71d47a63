//! Keeps the reads of one shard in the last hour as a series of steps, each the counts of some seconds. Follows a decrease of the hit rate
//! from its beginning to its end.

use serde::{Deserialize, Serialize};

use super::counts::Counts;
use super::mass_eviction::EvictionWatch;
use super::search::{MIN_SECONDS, USUAL_SECONDS, find_decrease, measure_dispersion, sum_past};
use rce_cluster::model::event_log::mass_eviction::{EvictionCause, MassEviction};
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// Shortest length of a step, in seconds.
const STEP_SECONDS: f32 = 15.0;
/// Shortest length of a step after a mass eviction, in seconds.
const SHORT_STEP_SECONDS: f32 = 5.0;
/// Factor by which the reads must exceed the usual reads to count as a burst.
const BURST: f32 = 3.0;
/// The most steps that are kept: an hour at 15 seconds each.
const MAX_STEPS: usize = 240;

/// A decrease ends when the hit rate is within this distance of the usual hit rate. For example, with a usual 90 % it ends at about 87 %.
const MAX_REMAINING_DECREASE: f32 = 0.03;
/// Seconds after which a lower hit rate is accepted as the new usual one, if evictions no longer explain it.
const MAX_UNEXPLAINED_SECONDS: f64 = 6.0 * 3600.0;
/// Seconds after which a lower hit rate is accepted as the new usual one in any case. Operators have then seen the alert for a week, and
/// have left the cache as it is.
const MAX_DECREASE_SECONDS: f64 = 7.0 * 86_400.0;
/// Longest time over which the hit rate during a decrease is measured, in seconds.
const MAX_RECENT_SECONDS: f32 = 1200.0;

/// The hit rate and the evictions of a shard in the last minutes.
#[derive(Clone, Copy, Debug)]
pub struct HitRate {
    /// Evicted keys per second; `None` before the second poll.
    pub evicted: Option<f64>,
    /// The share of the reads that found their key; `None` without reads.
    pub share: Option<f64>,
    /// The number of reads from which `share` was computed.
    pub reads: f32,
    /// Whether the shard was observed for long enough to show a decrease, or its end.
    pub is_measured: bool,
    /// A decrease that has come with evictions. It lasts even if the evictions have ended.
    pub decrease: Option<Decrease>,
}

/// A hit rate that is lower than it was in the recent past.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Decrease {
    /// When the hit rate fell.
    pub since: MonotonicTime,
    /// The hit rate before the decrease. This value does not change while the decrease lasts.
    pub usual: f32,
    /// The hit rate of the last minutes with reads.
    pub hit_rate: f32,
    /// The share of the keys that a mass eviction has removed when the hit rate fell, or since; `None` without a mass eviction.
    pub lost_keys: Option<f32>,
    /// The cause of the mass eviction in `lost_keys`.
    #[serde(default)]
    pub cause: EvictionCause,
    /// The present hit rate is measured over at least this many reads. Its random error is then at most an eighth of the decrease, so that
    /// noise does not end the decrease.
    min_reads: f32,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Series {
    /// The counts of each step, oldest first. During a decrease, the steps before the decrease are left out.
    #[serde(skip)]
    steps: Vec<Counts>,
    /// The step that is not complete yet.
    #[serde(skip)]
    current: Counts,
    /// The counts from before the first step: a copy of `usual`, taken while `steps` was empty.
    #[serde(skip)]
    earlier: Counts,
    #[serde(default)]
    evictions: EvictionWatch,
    /// The summed counts of the recent past. State files store them in place of the steps.
    usual: Counts,
    decrease: Option<Decrease>,
}

impl Series {
    /// Adds the counts since the previous poll, and returns a mass eviction that has just ended. `primary` is `None` if the primary has not
    /// replied. Such a poll ends no step, because the primary's reads of that time only arrive with its next reply.
    pub(super) fn add_poll(
        &mut self,
        counts: Counts,
        primary: Option<Node<'_>>,
        now: MonotonicTime,
    ) -> Option<MassEviction> {
        if self.steps.is_empty() {
            self.earlier = self.usual;
        }

        let ended = primary.and_then(|primary| self.evictions.add_poll(primary, counts.evicted, now));
        self.current = self.current.plus(self.leave_out_burst(counts));
        primary?;

        self.end_step(now);
        if let Some((decrease, loss)) = self.decrease.as_mut().zip(self.evictions.recent()) {
            decrease.lost_keys = Some(loss.share);
            decrease.cause = loss.cause;
        }
        ended
    }

    /// Drops the reads from `counts` if they are far more than usual during a mass eviction. They are probably from the client that causes
    /// the eviction, and would distort the hit rate.
    fn leave_out_burst(&self, counts: Counts) -> Counts {
        let usual = self.evictions.is_ongoing().then(|| sum_past(self.earlier, &self.steps, USUAL_SECONDS));
        match usual.and_then(Counts::per_second) {
            Some(usual) if counts.reads() > BURST * usual.reads() * counts.seconds => {
                Counts { evicted: counts.evicted, ..Counts::default() }
            }
            _ => counts,
        }
    }

    /// Ends the current step if it is long enough.
    fn end_step(&mut self, now: MonotonicTime) {
        let is_urgent = self.decrease.is_none() && self.evictions.recent().is_some();
        if !self.current.covers(if is_urgent { SHORT_STEP_SECONDS } else { STEP_SECONDS }) {
            return;
        }

        if self.steps.len() == MAX_STEPS {
            self.steps.remove(0);
            self.earlier = Counts::default();
        }
        self.steps.push(std::mem::take(&mut self.current));

        match self.decrease {
            Some(decrease) => self.follow_decrease(decrease, now),
            None => self.look_for_decrease(now),
        }
    }

    pub(super) fn summarize(&self) -> HitRate {
        let recent = self.sum_recent().plus(self.current);
        let has_past = self.decrease.is_none() && self.usual.seconds > 0.0;
        HitRate {
            evicted: recent.per_second().map(|rates| f64::from(rates.evicted)),
            share: recent.hit_rate().map(f64::from),
            reads: recent.reads(),
            is_measured: has_past || (self.decrease.is_some() && recent.covers(MIN_SECONDS)),
            decrease: self.decrease,
        }
    }

    fn look_for_decrease(&mut self, now: MonotonicTime) {
        let (past, _) = Counts::sum_newest(&self.steps, |sum| sum.covers(MIN_SECONDS));
        self.usual = sum_past(self.earlier, past, USUAL_SECONDS);

        let has_lost_keys = self.evictions.recent().is_some();
        let Some(found) = find_decrease(self.earlier, &self.steps, has_lost_keys) else { return };

        let min_reads =
            16.0 * measure_dispersion(&self.steps) as f32 / (found.usual - found.hit_rate).powi(2);
        self.steps.drain(..found.start);
        self.steps.drain(..self.steps.iter().position(|step| found.is_low(*step)).unwrap_or(0));
        let seconds: f32 = self.steps.iter().map(|step| step.seconds).sum();
        // The first low step is dropped, because it also has reads and evictions from before the decrease.
        if self.steps.len() > 1 {
            self.steps.remove(0);
        }

        let hit_rate = Counts::sum_newest(&self.steps, |_| false).1.hit_rate().unwrap_or(found.hit_rate);
        let since = now.minus(std::time::Duration::from_secs(seconds as u64));
        let usual = found.usual;
        let cause = EvictionCause::Unknown;
        self.decrease = Some(Decrease { since, usual, hit_rate, lost_keys: None, cause, min_reads });
    }

    fn follow_decrease(&mut self, decrease: Decrease, now: MonotonicTime) {
        let recent = self.sum_recent();
        let hit_rate = match recent.hit_rate() {
            Some(rate) if recent.covers(MIN_SECONDS) => rate,
            _ => decrease.hit_rate,
        };
        let is_back = self.is_enough(recent) && decrease.usual - hit_rate < MAX_REMAINING_DECREASE;
        let is_explained = decrease.lost_keys.is_some() || recent.evicted > 0.0;
        let longest = if is_explained { MAX_DECREASE_SECONDS } else { MAX_UNEXPLAINED_SECONDS };
        if is_back || now.seconds_since(decrease.since) > longest {
            // The series starts again. Otherwise its low steps would be found as a new decrease, or would hide the next one.
            *self = Self { usual: recent, ..Self::default() };
        } else {
            self.decrease = Some(Decrease { hit_rate, ..decrease });
        }
    }

    /// Adds up the steps that show the present hit rate.
    fn sum_recent(&self) -> Counts {
        Counts::sum_newest(&self.steps, |sum| self.is_enough(sum)).1
    }

    fn is_enough(&self, sum: Counts) -> bool {
        let min_reads = self.decrease.map_or(1.0, |decrease| decrease.min_reads);
        sum.covers(MAX_RECENT_SECONDS) || (sum.covers(MIN_SECONDS) && sum.reads() >= min_reads)
    }
}
