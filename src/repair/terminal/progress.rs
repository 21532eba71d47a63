//! Shows the progress of long work: as a bar on a terminal, and as a line every few seconds in a pipe. Short work shows nothing.

use std::io::{self, IsTerminal};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressFinish, ProgressStyle};

use super::Terminal;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::formats::format_seconds;

/// Time until work first shows its progress.
const DELAY: Duration = Duration::from_secs(1);

/// Time between two lines.
const INTERVAL: Duration = Duration::from_secs(3);

/// The bars of all calls. They are on standard error, and each other line is printed above them.
pub(super) static BARS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

pub(crate) struct Progress {
    terminal: Terminal,
    started_at: Instant,
    next_line_at: Instant,
    bar: Option<ProgressBar>,
}

impl Progress {
    pub(crate) fn new(terminal: Terminal) -> Self {
        let started_at = Instant::now();
        Self { terminal, started_at, next_line_at: started_at + DELAY, bar: None }
    }

    /// Shows that `done` of `total` units of work are done. A total of 0 is unknown. `describe` returns a sentence without its full stop.
    pub(crate) fn advance(&mut self, done: u64, total: u64, describe: impl FnOnce() -> String) {
        let now = Instant::now();
        if now < self.next_line_at {
            return;
        }
        if total == 0 {
            return self.print(&format!("{}.", describe()));
        }

        let text = format!("{} ({}).", describe(), describe_share(done, total, now - self.started_at));
        if !io::stderr().is_terminal() {
            return self.print(&text);
        }
        let bar = self.bar.get_or_insert_with(|| add_bar(total));
        bar.set_position(done);
        bar.set_message(replace_control_characters(&self.terminal.add_label(&text)).into_owned());
    }

    /// Shows a wait that ends at `end` at the latest. `describe` returns a sentence without its full stop.
    pub(crate) fn wait_until(&mut self, end: Instant, describe: impl FnOnce() -> String) {
        // A short wait is usual, so the first line comes later than for work.
        let now = Instant::now();
        if now >= self.next_line_at.max(self.started_at + INTERVAL) {
            let left = end.saturating_duration_since(now).as_secs_f64().ceil();
            self.print(&format!("{}, for up to {}.", describe(), format_seconds(left)));
        }
    }

    fn print(&mut self, text: &str) {
        self.terminal.print(text);
        self.next_line_at = Instant::now() + INTERVAL;
    }
}

/// Formats "25 %, about 30 s left". `total` is above 0.
fn describe_share(done: u64, total: u64, elapsed: Duration) -> String {
    // A server can get more keys while it is read.
    let done = done.min(total);
    let percent = done * 100 / total;
    if done == 0 {
        return format!("{percent} %");
    }

    let left = elapsed.as_secs_f64() * (total - done) as f64 / done as f64;
    format!("{percent} %, about {} left", format_seconds(left.ceil()))
}

fn add_bar(total: u64) -> ProgressBar {
    let style =
        ProgressStyle::with_template("{bar:20} {wide_msg}").unwrap_or_else(|_| ProgressStyle::default_bar());
    BARS.add(ProgressBar::new(total).with_style(style).with_finish(ProgressFinish::AndClear))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_follows_from_the_speed_so_far() {
        let describe = |done| describe_share(done, 200, Duration::from_secs(10));

        assert_eq!(describe(0), "0 %");
        assert_eq!(describe(50), "25 %, about 30 s left");
        assert!(describe(300).starts_with("100 %"));
    }
}
