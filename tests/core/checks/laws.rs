//! The laws, on random histories of a simulated cluster: those that keep a law never fire, those that break it always do.

mod delivery;
mod directions;
mod gaps;
mod keys;
mod redundancy;

use super::timeline::Timeline;
