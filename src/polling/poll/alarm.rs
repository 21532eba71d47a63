//! A timer that wakes the process exactly once. A timer of tokio wakes it twice for a pause of more than 64 ms, and for a small cluster
//! these wake-ups are a large part of the CPU time.

use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::Receiver;

use crate::query::is_spare_descriptor;

/// A timer of the kernel, which is read like a pipe; `None` on other systems than Linux, and if the process may open only few more files.
pub(super) struct Alarm(Option<Receiver>);

impl Alarm {
    pub(super) fn new() -> Self {
        let timer = kernel::create_timer().filter(is_spare_descriptor);
        Self(timer.and_then(|timer| Receiver::from_owned_fd_unchecked(timer).ok()))
    }

    /// Pauses for a time that is not zero. The runtime has asked the kernel for replies at the end of it.
    pub(super) async fn sleep(&mut self, pause: Duration) {
        let has_slept = self.sleep_with_timer(pause).await.is_some();
        if !has_slept {
            tokio::time::sleep(pause).await;
        }
    }

    async fn sleep_with_timer(&mut self, pause: Duration) -> Option<()> {
        let timer = self.0.as_mut()?;
        kernel::set_timer(timer.as_fd(), pause)?;
        // The timer yields eight bytes. A larger buffer shows tokio that no more follow, which saves a system call.
        timer.read(&mut [0; 16]).await.ok().map(drop)
    }
}

#[cfg(target_os = "linux")]
mod kernel {
    use rustix::time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
        timerfd_settime,
    };

    use super::{BorrowedFd, Duration, OwnedFd};

    pub(super) fn create_timer() -> Option<OwnedFd> {
        timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC).ok()
    }

    pub(super) fn set_timer(timer: BorrowedFd<'_>, pause: Duration) -> Option<()> {
        let once = Itimerspec { it_interval: Timespec::default(), it_value: pause.try_into().ok()? };
        timerfd_settime(timer, TimerfdTimerFlags::empty(), &once).ok().map(drop)
    }
}

#[cfg(not(target_os = "linux"))]
mod kernel {
    use super::{BorrowedFd, Duration, OwnedFd};

    pub(super) fn create_timer() -> Option<OwnedFd> {
        None
    }

    pub(super) fn set_timer(_: BorrowedFd<'_>, _: Duration) -> Option<()> {
        None
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn pause_does_not_end_early_after_an_earlier_or_an_interrupted_one() {
        const PAUSE: Duration = Duration::from_millis(30);
        let mut alarm = Alarm::new();
        alarm.sleep(Duration::from_millis(1)).await;
        alarm.sleep(Duration::from_millis(1)).now_or_never();
        tokio::time::sleep(PAUSE).await;

        let started = Instant::now();
        alarm.sleep(PAUSE).await;

        assert!(started.elapsed() >= PAUSE);
    }
}
