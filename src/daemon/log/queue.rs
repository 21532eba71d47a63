//! Passes the lines of the log to a thread that writes them, so that a reader that hangs stops neither polls nor scrapes.
//!
//! The crate `tracing-appender` has such a queue, too. But if that queue is full at the exit, the crate prints a message to standard
//! output, and so waits for ever if both streams lead to the same reader.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use prometheus_client::metrics::counter::Counter;

/// The most lines that wait for the reader. An outage of all 4000 nodes of the largest cluster fits twice.
const MAX_LINES: usize = 8192;

/// The longest wait for the reader when the exporter exits.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Owns the thread that writes the log. When it is dropped, it waits until the queued lines are written, for at most `EXIT_TIMEOUT`.
#[derive(Debug)]
pub struct LogQueue {
    writer: QueueWriter,
    /// Nothing is sent on this channel. It closes when the thread ends.
    thread_end: Receiver<()>,
}

/// Adds lines to a [`LogQueue`], and never waits. Each write must be one whole line.
#[derive(Clone, Debug)]
pub struct QueueWriter {
    /// Empty once the queue is closed.
    sender: Arc<ArcSwapOption<SyncSender<Box<[u8]>>>>,
    dropped_lines: Counter,
}

impl LogQueue {
    /// Starts a thread that writes the queued lines to `output`.
    ///
    /// # Errors
    /// The system starts no further thread.
    pub fn start(mut output: impl Write + Send + 'static) -> io::Result<Self> {
        let (sender, lines) = sync_channel::<Box<[u8]>>(MAX_LINES);
        let (running, thread_end) = channel();
        let dropped_lines = Counter::default();
        let writer = QueueWriter {
            sender: Arc::new(ArcSwapOption::from_pointee(sender)),
            dropped_lines: dropped_lines.clone(),
        };

        thread::Builder::new().name("log".to_owned()).spawn(move || {
            for line in lines {
                let written = output.write_all(&line);
                if written.is_err() {
                    dropped_lines.inc();
                }
            }
            drop(running);
        })?;
        Ok(Self { writer, thread_end })
    }

    pub fn writer(&self) -> QueueWriter {
        self.writer.clone()
    }

    /// The counter of the lines that did not fit into the queue, or that the output has refused.
    pub fn dropped_lines(&self) -> Counter {
        self.writer.dropped_lines.clone()
    }
}

impl Drop for LogQueue {
    fn drop(&mut self) {
        // Without its sender, the thread ends after the last line.
        self.writer.sender.store(None);
        self.thread_end.recv_timeout(EXIT_TIMEOUT).unwrap_or_default();
    }
}

impl Write for QueueWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let sent = self.sender.load_full().map(|sender| sender.try_send(line.into()));
        if !matches!(sent, Some(Ok(()))) {
            self.dropped_lines.inc();
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
