//! Asks the kernel when the bytes on a TCP socket have arrived. That time stays right if the exporter reads them much later.

use std::io::IoSliceMut;
use std::os::fd::{AsRawFd, RawFd};

use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg, setsockopt, sockopt};
use nix::sys::time::{TimeVal, TimeValLike};
use tokio::net::TcpStream;

use rce_cluster::model::time::WallTime;

/// A socket on which the kernel records arrivals. It must be dropped together with its stream, which owns the descriptor.
#[derive(Clone, Copy)]
pub(super) struct TimedSocket(RawFd);

impl TimedSocket {
    /// Turns on the timestamps of a stream; `None` if the kernel has none.
    pub(super) fn from_stream(stream: &TcpStream) -> Option<Self> {
        setsockopt(stream, sockopt::ReceiveTimestamp, &true).ok()?;
        Some(Self(stream.as_raw_fd()))
    }

    /// When the first unread byte has arrived; `None` if there is none. The byte stays in the socket, so this also works below TLS.
    pub(super) fn peek_arrival(self) -> Option<WallTime> {
        let mut byte = [0];
        let mut buffers = [IoSliceMut::new(&mut byte)];
        let mut control = nix::cmsg_space!(TimeVal);
        let flags = MsgFlags::MSG_PEEK | MsgFlags::MSG_DONTWAIT;
        let received = recvmsg::<()>(self.0, &mut buffers, Some(&mut control), flags).ok()?;

        match received.cmsgs().ok()?.next()? {
            ControlMessageOwned::ScmTimestamp(time) => {
                Some(WallTime(time.num_microseconds().try_into().ok()?))
            }
            _ => None,
        }
    }
}
