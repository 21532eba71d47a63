//! Keeps earlier states of an amount with parts, such as the memory of a shard with its key prefixes. They show which part has grown.

use rce_cluster::model::time::MonotonicTime;

/// The earlier states go back this many seconds at most.
const MAX_AGE: f64 = 2.0 * 86_400.0;

/// An amount has grown if it has risen by this share. A smaller rise would not stand out from the errors of two samples.
const MIN_GROWTH: f64 = 0.05;

/// A part is named only if it has this share of the growth. If the amount has not grown, it needs this share of the amount.
const MIN_SHARE: f64 = 0.25;

/// By how much a part has grown.
#[derive(Clone, Copy, Debug)]
pub struct PartGrowth {
    pub amount: f64,
    pub since: MonotonicTime,
}

#[derive(Clone, Debug)]
pub(crate) struct EarlierState<T> {
    pub(crate) at: MonotonicTime,
    pub(crate) total: f64,
    pub(crate) parts: T,
}

/// The oldest state comes first. The gaps between the states grow with their age, so two days take about 20 of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct EarlierStates<T>(Vec<EarlierState<T>>);

impl<T> EarlierStates<T> {
    pub(crate) fn add(&mut self, new: EarlierState<T>) {
        let now = new.at;
        self.0.retain(|state| state.at < now && now.seconds_since(state.at) <= MAX_AGE);

        let is_dense = |three: &[EarlierState<T>]| {
            three[2].at.seconds_since(three[0].at) < now.seconds_since(three[2].at)
        };
        if let Some(first) = self.0.windows(3).position(is_dense) {
            self.0.remove(first + 1);
        }

        self.0.push(new);
    }

    /// Finds the last state before the amount grew to `total`. If it has not grown, as in a full cache, that is the oldest state.
    pub(crate) fn find_start(&self, total: f64) -> Option<&EarlierState<T>> {
        let lowest = self.0.iter().min_by(|one, other| one.total.total_cmp(&other.total))?;
        if !lowest.has_grown_to(total) {
            return self.0.first();
        }

        let almost_lowest = lowest.total + MIN_GROWTH * (total - lowest.total);
        self.0.iter().rfind(|state| state.total <= almost_lowest && state.has_grown_to(total))
    }
}

impl<T> EarlierState<T> {
    pub(crate) fn has_grown_to(&self, total: f64) -> bool {
        total - self.total > MIN_GROWTH * total
    }

    /// The growth or the size that a part must exceed to be named, if the amount is now `total`.
    pub(crate) fn find_notable_amount(&self, total: f64) -> f64 {
        MIN_SHARE * if self.has_grown_to(total) { total - self.total } else { total }
    }
}
