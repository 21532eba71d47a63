//! Draws from items of different weights, so that each part of the total weight has the same chance.

/// An item that was drawn.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Drawn {
    pub(super) index: usize,
    /// The weight that the item stands for: its own, and that of the items that were passed over.
    pub(super) weight: f64,
    /// Whether the item is so heavy that each draw would have it.
    pub(super) is_certain: bool,
}

/// Draws at most about `count` items, at equal steps of their weight. `random` is from 0 to below 1.
pub(super) fn draw_by_weight(weights: &[f64], count: usize, random: f64) -> Vec<Drawn> {
    let takes_all = weights.iter().filter(|weight| **weight > 0.0).count() <= count;
    let step = if takes_all { 0.0 } else { weights.iter().sum::<f64>() / count as f64 };

    let mut drawn = Vec::new();
    let mut passed = random * step;
    for (index, weight) in weights.iter().copied().enumerate().filter(|(_, weight)| *weight > 0.0) {
        if weight >= step {
            drawn.push(Drawn { index, weight, is_certain: true });
            continue;
        }

        passed += weight;
        if passed >= step {
            passed -= step;
            drawn.push(Drawn { index, weight: step, is_certain: false });
        }
    }
    drawn
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heavy_item_stands_for_itself_and_light_ones_for_each_other() {
        let mut weights = vec![10.0; 1000];
        weights.push(30_000.0);

        let drawn = draw_by_weight(&weights, 100, 0.3);

        assert_eq!(drawn.len(), 26);
        assert_eq!(drawn[0], Drawn { index: 27, weight: 400.0, is_certain: false });
        assert_eq!(drawn[25], Drawn { index: 1000, weight: 30_000.0, is_certain: true });
    }

    #[test]
    fn all_of_few_items_are_drawn() {
        let drawn = draw_by_weight(&[200.0, 0.0, 1.0], 2, 0.99);

        assert_eq!(Vec::from_iter(drawn.iter().map(|it| (it.index, it.weight))), [(0, 200.0), (2, 1.0)]);
    }
}
