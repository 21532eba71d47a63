//! Accepts connections to the simulated nodes, reads requests and sends the replies.

use std::io;
use std::net::TcpListener as Bound;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::{Deviation, Node, RequestCounts};
use crate::resp::take_request;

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
        let deviation = node.cluster.lock().unwrap().deviation(node.number);
        let replies = reply_to_all(node, deviation, &mut requests);

        if let Deviation::Delayed(latency) | Deviation::SuspectsSlowly(_, latency) = deviation {
            sleep(latency).await;
        }
        stream.write_all(&replies).await?;
    }
    Ok(())
}

/// Takes all complete requests, counts them, and returns their replies.
fn reply_to_all(node: &Node, deviation: Deviation, requests: &mut Vec<u8>) -> Vec<u8> {
    let mut cluster = node.cluster.lock().unwrap();
    let mut replies = Vec::new();
    let mut heard = RequestCounts::default();

    while let Some(words) = take_request(requests) {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        heard.commands += 1;
        heard.infos += u64::from(words == ["INFO"]);
        heard.tables += u64::from(words == ["CLUSTER", "NODES"]);
        heard.counted_slots += u64::from(words.starts_with(&["CLUSTER", "COUNTKEYSINSLOT"]));
        if deviation != Deviation::Silent {
            cluster.write_reply(node.number, &words, &mut replies);
        }
    }

    heard.bytes = replies.len() as u64;
    node.heard.lock().unwrap().add(heard);
    replies
}
