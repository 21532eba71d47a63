//! Stable sorts that add little to the time of a build.
//!
//! The standard library compiles its sort again for each type and each comparison. These methods sort indices instead, so all callers share
//! one copy. They give the same order, but allocate and are slower. Code that sorts in each poll for each node uses the standard library.

use std::cmp::Ordering;
use std::vec::IntoIter;

/// Sorts a slice, as `sort`, `sort_by` and `sort_by_cached_key` do.
pub trait Order<T> {
    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }

    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = plan_swaps(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        apply_swaps(self, swaps);
    }

    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        if self.len() < 2 {
            return;
        }

        // A loop compiles to less code than `collect`.
        let mut keys = Vec::with_capacity(self.len());
        for item in &*self {
            keys.push(key(item));
        }
        apply_swaps(self, plan_swaps_by_keys(&keys));
    }
}

/// Sorts the items of an iterator, as `sorted`, `sorted_by` and `sorted_by_cached_key` of itertools do.
pub trait Ordered: Iterator + Sized {
    fn ordered(self) -> IntoIter<Self::Item>
    where
        Self::Item: Ord,
    {
        self.ordered_by(<Self::Item as Ord>::cmp)
    }

    fn ordered_by(self, compare: impl FnMut(&Self::Item, &Self::Item) -> Ordering) -> IntoIter<Self::Item> {
        let mut items = Vec::from_iter(self);
        items.order_by(compare);
        items.into_iter()
    }

    fn ordered_by_key<K: Ord>(self, key: impl FnMut(&Self::Item) -> K) -> IntoIter<Self::Item> {
        let mut items = Vec::from_iter(self);
        items.order_by_key(key);
        items.into_iter()
    }
}

impl<I: Iterator> Ordered for I {}

fn plan_swaps_by_keys<K: Ord>(keys: &[K]) -> Vec<usize> {
    plan_swaps(keys.len(), &mut |one, other| keys[one].cmp(&keys[other]))
}

/// Returns for each position, from the first on, the position with which it must be swapped to sort `count` items.
#[inline(never)]
fn plan_swaps(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if count < 2 {
        return Vec::new();
    }

    let mut sources = Vec::from_iter(0..count);
    sources.sort_by(|one, other| compare(*one, *other));

    for position in 0..count {
        // An item that began at an earlier position has been moved by the swap of that position.
        while sources[position] < position {
            sources[position] = sources[sources[position]];
        }
    }
    sources
}

fn apply_swaps<T>(items: &mut [T], swaps: Vec<usize>) {
    for (position, other) in swaps.into_iter().enumerate() {
        items.swap(position, other);
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn gives_the_order_of_the_standard_library_also_for_equal_keys(
            keys in proptest::collection::vec(0..9_u8, 0..80),
        ) {
            let items = keys.iter().copied().enumerate();
            let expected = items.clone().sorted_by_key(|(_, key)| *key).collect_vec();

            prop_assert_eq!(&items.clone().ordered_by_key(|(_, key)| *key).collect_vec(), &expected);
            prop_assert_eq!(&items.ordered_by(|one, other| one.1.cmp(&other.1)).collect_vec(), &expected);
            prop_assert!(keys.iter().ordered().eq(keys.iter().sorted()));
        }
    }
}
