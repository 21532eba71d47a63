//! Queries one node: connects, authenticates, sends all commands in one pipeline and reads their replies, all before one
//! deadline.
//!
//! The `redis` crate packs the commands, and runs the short connections of probes. Polls use a connection type of our own, because there
//! are thousands of them, mostly idle, and each connection of the crate has a task and 30 KB of buffers. The crate also does not report why
//! a connection was closed, or limit what a server sends.

#![allow(clippy::disallowed_methods, reason = "part of the shell: deadlines and response times need a clock")]

mod admitted_read;
mod arrival_time;
mod auth;
mod connect;
mod connection;
mod connection_totals;
mod deadline;
mod disconnect_reason;
mod excerpt;
mod guard;
mod key_count;
mod last_replies;
mod login_stream;
mod long_replies;
mod node_client;
mod open_files;
mod open_wait;
mod password_command;
mod ping_timer;
mod probe;
mod probe_stream;
mod protocol_detection;
mod read_kind;
mod refused_users;
mod reply_reader;
mod request;
mod shared_connection;
mod tls;
mod tls_fallback;

pub(crate) use admitted_read::AdmittedRead;
pub use connect::Connector;
pub(crate) use guard::FURTHER_CONNECTIONS;
pub(crate) use key_count::KeyCountError;
pub use node_client::NodeClient;
pub use open_files::is_out_of_files;
pub(crate) use open_files::{find_hidden_lack_of_files, is_spare_descriptor};
pub(crate) use open_wait::{GRACE, LONGEST_WAIT, LOOK_INTERVAL, OpenWait, PingId};
pub(crate) use probe::{Probe, ProbeResult};
pub(crate) use read_kind::ReadKind;
pub use reply_reader::ByteStream;
pub(crate) use request::call;
pub(crate) use shared_connection::{IdleConnection, SharedConnection};
pub use tls::TlsClient;
