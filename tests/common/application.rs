//! A client of one node that repeats some commands, whatever the replies are.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

/// A running client, which stops when dropped.
pub struct Application {
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Application {
    /// Sends the commands about 30 times a second, and connects again after `QUIT` or a lost connection. `node` is an address,
    /// which `user:password@` may precede.
    pub fn start(node: &str, commands: &[&[&str]]) -> Self {
        let client = redis::Client::open(format!("redis://{node}")).expect("an address");
        let commands =
            Vec::from_iter(commands.iter().map(|words| redis::cmd(words[0]).arg(&words[1..]).clone()));

        let is_stopped = Arc::<AtomicBool>::default();
        let stop = Arc::clone(&is_stopped);
        let thread = spawn(move || {
            let mut connection = None;
            while !stop.load(Relaxed) {
                if connection.is_none() {
                    connection = client.get_connection().ok();
                }

                if let Some(open) = &mut connection {
                    let is_still_open = send_commands(open, &commands);
                    if !is_still_open {
                        connection = None;
                    }
                }

                sleep(Duration::from_millis(30));
            }
        });

        Self { is_stopped, thread: Some(thread) }
    }
}

/// Sends the commands in order. Returns `false` as soon as the connection is lost.
fn send_commands(connection: &mut redis::Connection, commands: &[redis::Cmd]) -> bool {
    for command in commands {
        let result = command.exec(connection);
        if result.is_err_and(|error| error.is_connection_dropped()) {
            return false;
        }
    }

    true
}

impl Drop for Application {
    fn drop(&mut self) {
        self.is_stopped.store(true, Relaxed);
        drop(self.thread.take().map(JoinHandle::join));
    }
}
