//! A flag that ends all threads of a run, and the current time.

use std::sync::atomic::{AtomicBool, Ordering};

/// Set when all threads shall end.
#[derive(Default)]
pub(crate) struct Over(AtomicBool);

impl Over {
    pub(crate) fn is(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    pub(crate) fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Sets the flag when dropped. After a panic the other threads would otherwise run forever.
pub(crate) struct Raise<'o>(pub(crate) &'o Over);

impl Drop for Raise<'_> {
    fn drop(&mut self) {
        self.0.set();
    }
}

/// Seconds since the epoch.
pub(crate) fn now() -> f64 {
    rce_polling::system_clock::wall_time().as_seconds()
}
