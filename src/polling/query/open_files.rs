//! Keeps the last file descriptors of the process free of connections to nodes, for HTTP clients, state files and name lookups.
//!
//! The kernel assigns the lowest free descriptor, so the number of a new socket shows how many are in use.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;

use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};
use tokio::net::{TcpSocket, UnixSocket};

use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};

/// Descriptors that are reserved, unless that is more than a quarter of the limit.
const RESERVED: u64 = 32;

/// Descriptors that the exporter can do without take at most one part in this many of the limit.
const OPTIONAL_PARTS: u64 = 8;

/// Whether a descriptor that only saves work, such as a timer, may stay open. Near the limit, connections to nodes need the descriptors.
pub(crate) fn is_spare_descriptor(descriptor: &impl AsRawFd) -> bool {
    let number = u64::from(descriptor.as_raw_fd().unsigned_abs());
    getrlimit(Resource::Nofile).current.is_none_or(|limit| number < limit / OPTIONAL_PARTS)
}

/// Creates a socket for a connection to this address. Fails like a process at its limit if only reserved descriptors are left.
pub(super) fn create_tcp_socket(address: &SocketAddr) -> io::Result<TcpSocket> {
    refuse_reserved(if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?)
}

/// Creates a unix socket. Fails like a process at its limit if only reserved descriptors are left.
pub(super) fn create_unix_socket() -> io::Result<UnixSocket> {
    refuse_reserved(UnixSocket::new_stream()?)
}

fn refuse_reserved<T: AsRawFd>(socket: T) -> io::Result<T> {
    let first_reserved = getrlimit(Resource::Nofile).current.map(|limit| limit - RESERVED.min(limit / 4));
    match first_reserved {
        Some(first) if u64::from(socket.as_raw_fd().unsigned_abs()) >= first => Err(Errno::MFILE.into()),
        _ => Ok(socket),
    }
}

/// Whether a call failed because the process or the system may open no more files.
pub fn is_out_of_files(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

/// The error of a query that failed with `error`, if the reason is the limit of open files.
pub(super) fn classify_out_of_files(error: &io::Error) -> Option<ClassifiedError> {
    let text = match getrlimit(Resource::Nofile).current {
        _ if !is_out_of_files(error) => return None,
        Some(limit) if Errno::from_io_error(error) == Some(Errno::MFILE) => {
            format!("the exporter has reached its limit of {limit} open files")
        }
        _ => "the exporter's host has reached its limit of open files".to_owned(),
    };
    Some(QueryError::Connect(text).with_cause(ErrorCause::OutOfFiles))
}

/// Returns the error "out of files" if no file descriptor is free and that can explain `cause`. Name lookups, password files and TLS files
/// need descriptors, too, but their errors do not show that none was free.
pub(crate) fn find_hidden_lack_of_files(cause: ErrorCause) -> Option<ClassifiedError> {
    if !matches!(
        cause,
        ErrorCause::Unresolved
            | ErrorCause::UnusableTlsFile
            | ErrorCause::PasswordCommandFailed
            | ErrorCause::UnreadableSecret
    ) {
        return None;
    }
    classify_out_of_files(&create_unix_socket().err()?)
}
