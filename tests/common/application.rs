//! A client of one node that repeats some commands, whatever the replies are.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

/// A running client, which stops when dropped.
pub(crate) struct Application {
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Application {
    /// Sends the commands about 30 times a second, and connects again after `QUIT` or a lost connection. `node` is an address,
    /// which `user:password@` may precede.
    pub(crate) fn start(node: &str, commands: &[&[&str]]) -> Self {
        let client = redis::Client::open(format!("redis://{node}")).expect("an address");
        let commands =
            Vec::from_iter(commands.iter().map(|words| redis::cmd(words[0]).arg(&words[1..]).clone()));
        let is_stopped = Arc::<AtomicBool>::default();
        let stop = Arc::clone(&is_stopped);
        let thread = spawn(move || {
            let mut connection = None;
            while !stop.load(Relaxed) {
                connection = connection.or_else(|| client.get_connection().ok());
                connection.take_if(|open| {
                    commands.iter().any(|it| it.exec(open).is_err_and(|error| error.is_connection_dropped()))
                });
                sleep(Duration::from_millis(30));
            }
        });
        Self { is_stopped, thread: Some(thread) }
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.is_stopped.store(true, Relaxed);
        drop(self.thread.take().map(JoinHandle::join));
    }
}
