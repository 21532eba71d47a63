//! A fake node: replies in RESP2 as configured, and can have many kinds of faults.
//!
//! ```text
//! let node = FakeNode::healthy().fault(Fault::Hang).spawn().await;
//! …
//! node.clear_fault();
//! ```

mod canned_replies;
mod serve;

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::reply::Reply;
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::ports::free_port;
pub use canned_replies::{CannedReplies, answers};
use serve::{Listening, serve};

/// A fault of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Closes the port and all connections.
    Refuse,
    /// Reads requests and never replies.
    Hang,
    /// Never replies to a request with a command that begins with this.
    HangAt(&'static str),
    /// Closes the connection at a request with a command that begins with this.
    CloseAt(&'static str),
    /// Replies to each request after this delay.
    Slow(Duration),
    /// The kernel accepts connections and nothing reads them, as with a stopped process.
    Frozen,
    /// Sends one byte per second.
    Trickle,
    /// Sends half of its replies and closes.
    CutMidReply,
    /// Replies with bytes that are not RESP.
    Garbage,
    /// Replies as an HTTP server.
    Http,
    /// Replies as a TLS port.
    TlsAlert,
    /// Replies with a bulk string of nine terabytes.
    EndlessBulk,
    /// Replies with a bulk string of 250 MB, a length that Redis allows.
    LongText,
    /// Replies with an INFO that counts an endless number of error codes.
    EndlessErrorCodes,
    /// Replies with a line that does not end.
    EndlessLine,
    /// Replies with an array of a million integers.
    MillionElements,
    /// Replies with endlessly nested arrays.
    Nesting,
    /// Replies LOADING.
    Loading,
    /// Replies NOAUTH, whatever was sent.
    NoAuth,
    /// Refuses every password.
    WrongPass,
    /// Denies the commands that begin with one of these.
    NoPerm(&'static [&'static str]),
    /// Replies to commands that begin with this that they do not exist.
    Lacks(&'static str),
    /// Takes only one name in CONFIG GET, as Redis 6.2 does.
    OneSetting,
    /// Redirects every command.
    Moved,
    /// Replies BUSY.
    Busy,
    /// Refuses connections: too many clients.
    MaxClients,
    /// Refuses connections: protected mode.
    ProtectedMode,
    /// Inserts an empty array after so many replies.
    ExtraReply(usize),
    /// Sends one reply too many, a little after the last.
    LateReply,
    /// Reads a request and closes the connection.
    SilentClose,
}

/// State that the test shares with the tasks of the connections.
#[derive(Debug, Default)]
pub struct State {
    answers: CannedReplies,
    fault: Option<Fault>,
    password: Option<String>,
    commands: Vec<String>,
    connections: u64,
    reads: u64,
    hang_ups: u64,
}

/// The configuration of a node that is not running yet.
#[derive(Default)]
pub struct Script {
    state: State,
    acceptor: Option<TlsAcceptor>,
}

impl Script {
    pub fn fault(mut self, fault: Fault) -> Self {
        self.state.fault = Some(fault);
        self
    }

    /// Requires this password of the `default` user.
    pub fn password(mut self, password: &str) -> Self {
        self.state.password = Some(password.to_owned());
        self
    }

    pub fn set_reply(mut self, command: &str, reply: Reply) -> Self {
        self.state.answers.insert(command.to_uppercase(), reply);
        self
    }

    /// Uses TLS.
    pub fn tls(mut self, config: rustls::ServerConfig) -> Self {
        self.acceptor = Some(TlsAcceptor::from(Arc::new(config)));
        self
    }

    /// Starts the node on a free port of 127.0.0.1.
    pub async fn spawn(self) -> FakeNode {
        self.spawn_at(&format!("127.0.0.1:{}", free_port())).await
    }

    pub async fn spawn_at(self, address: &str) -> FakeNode {
        let listener = TcpListener::bind(address).await.expect("a free port");
        let local = listener.local_addr().unwrap();
        let target = Target::Tcp(Address::new(&local.ip().to_string(), local.port()));
        self.start(target, Listening::Tcp(listener, local))
    }

    pub async fn spawn_unix(self, path: &Path) -> FakeNode {
        let listener = UnixListener::bind(path).expect("a new socket");
        self.start(Target::Unix(path.to_owned()), Listening::Unix(listener))
    }

    fn start(self, target: Target, listening: Listening) -> FakeNode {
        let state = Arc::new(Mutex::new(self.state));
        let (changed, watching) = watch::channel(());

        let mut tasks = JoinSet::new();
        tasks.spawn(serve(listening, self.acceptor, state.clone(), watching));
        FakeNode { target, state, changed, _tasks: tasks }
    }
}

/// A node that runs until it is dropped.
pub struct FakeNode {
    target: Target,
    state: Arc<Mutex<State>>,
    changed: watch::Sender<()>,
    _tasks: JoinSet<()>,
}

impl FakeNode {
    /// A primary of a healthy cluster.
    pub fn healthy() -> Script {
        Self::answering(canned_replies::healthy())
    }

    /// A node with these replies by command (`CLUSTER INFO`). PING needs none.
    pub fn answering(answers: CannedReplies) -> Script {
        Script { state: State { answers, ..State::default() }, acceptor: None }
    }

    pub fn target(&self) -> Target {
        self.target.clone()
    }

    /// The address of a node on a TCP port.
    pub fn address(&self) -> Address {
        match &self.target {
            Target::Tcp(address) => address.clone(),
            Target::Unix(path) => panic!("{} has no address", path.display()),
        }
    }

    /// Sets a fault.
    pub fn set_fault(&self, fault: Fault) {
        self.change(|state| state.fault = Some(fault));
    }

    /// Removes the fault.
    pub fn clear_fault(&self) {
        self.change(|state| state.fault = None);
    }

    /// Sets the reply to a command.
    pub fn set_reply(&self, command: &str, reply: Reply) {
        self.change(|state| {
            state.answers.insert(command.to_uppercase(), reply);
        });
    }

    /// Replaces all replies.
    pub fn set_replies(&self, answers: CannedReplies) {
        self.change(|state| state.answers = answers);
    }

    /// Requires this password of new connections.
    pub fn set_password(&self, password: &str) {
        self.change(|state| state.password = Some(password.to_owned()));
    }

    /// Closes all connections.
    pub fn close_connections(&self) {
        self.change(|state| state.hang_ups += 1);
    }

    /// Number of accepted connections.
    pub fn connections(&self) -> u64 {
        self.state.lock().unwrap().connections
    }

    /// Number of reads: one for each write of a client.
    pub fn reads(&self) -> u64 {
        self.state.lock().unwrap().reads
    }

    /// The received commands, each with its arguments.
    pub fn commands(&self) -> Vec<String> {
        self.state.lock().unwrap().commands.clone()
    }

    /// The commands received since the last call.
    pub fn new_commands(&self) -> Vec<String> {
        std::mem::take(&mut self.state.lock().unwrap().commands)
    }

    fn change(&self, by: impl FnOnce(&mut State)) {
        by(&mut self.state.lock().unwrap());
        self.changed.send_replace(());
    }
}
