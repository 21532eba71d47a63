//! Accepts connections to the simulated nodes, reads requests and sends the replies.

use std::io;
use std::net::TcpListener as Bound;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::replies::answers;
use super::{Deviation, Node};

/// Serves all nodes on one thread until the sender of `stopped` is dropped.
pub(super) fn until(stopped: oneshot::Receiver<()>, nodes: Vec<(Bound, Arc<Node>)>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let mut listening = JoinSet::new();
        for (bound, node) in nodes {
            bound.set_nonblocking(true).unwrap();
            let listener = TcpListener::from_std(bound).unwrap();
            listening.spawn(accept(listener, node));
        }

        // The sender never sends: it is dropped.
        let _closed = stopped.await;
    });
}

async fn accept(listener: TcpListener, node: Arc<Node>) {
    let mut clients = JoinSet::new();
    loop {
        let (stream, _) =
            listener.accept().await.expect("a connection; if too many files are open, raise `ulimit -n`");
        let node = Arc::clone(&node);
        clients.spawn(async move {
            // An error means that the client has closed the connection.
            let _left = converse(stream, &node).await;
        });

        // Frees the tasks of closed connections.
        while clients.try_join_next().is_some() {}
    }
}

async fn converse(mut stream: TcpStream, node: &Node) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut requests = Vec::with_capacity(2048);

    while stream.read_buf(&mut requests).await? > 0 {
        let (taken, answers) = answers(node, &requests);
        requests.drain(..taken);

        if let (Deviation::Delayed(latency) | Deviation::SuspectsSlowly(_, latency), _) = node.shown() {
            sleep(latency).await;
        }
        stream.write_all(&answers).await?;
    }
    Ok(())
}
