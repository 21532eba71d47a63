//! Listening sockets.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;

/// Connections that the kernel queues until they are accepted.
const BACKLOG: i32 = 1024;

/// Size of each connection's two buffers in the kernel, in bytes. By default they grow to several megabytes for a client that
/// sends many requests and does not read the responses.
const SOCKET_BUFFER: usize = 128 << 10;

/// The exporter cannot listen on an address.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}: {error}{}", advice(.error))]
pub struct ListenError {
    address: SocketAddr,
    error: io::Error,
}

fn advice(error: &io::Error) -> &'static str {
    match error.kind() {
        ErrorKind::AddrInUse => {
            "; another program listens there: choose another port with --web.listen-address"
        }
        _ => "",
    }
}

/// Listens on an address. `[::]` includes IPv4, and becomes `0.0.0.0` on a system without IPv6.
///
/// # Errors
/// The address is in use, or not one of this machine.
pub fn listen(address: SocketAddr) -> Result<TcpListener, ListenError> {
    let is_any = address.ip() == Ipv6Addr::UNSPECIFIED;
    let listener = match bind(address, is_any) {
        Err(error) if is_any && error.kind() != ErrorKind::AddrInUse => {
            bind(SocketAddr::from((Ipv4Addr::UNSPECIFIED, address.port())), false)
        }
        listener => listener,
    };
    listener.map_err(|error| ListenError { address, error })
}

fn bind(address: SocketAddr, include_ipv4: bool) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if include_ipv4 {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    // Accepted connections inherit the sizes.
    socket.set_send_buffer_size(SOCKET_BUFFER)?;
    socket.set_recv_buffer_size(SOCKET_BUFFER)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}
