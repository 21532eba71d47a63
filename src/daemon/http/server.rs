//! Accepts HTTP connections and serves them until the shutdown.
//!
//! `axum::serve` would do the same without any limit on connections and their time.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header;
use axum::{BoxError, Router};
use futures_util::StreamExt;
use futures_util::stream::{Stream, select_all, unfold};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::yield_now;
use tokio::time::{interval, sleep};
use tokio_rustls::TlsAcceptor;

use super::connections::{ConnectionLimits, ConnectionTable, Requests};
use super::routes::{self, Addresses};
use super::{AccessControl, AppState};
use rce_cluster::model::log_message;
use rce_config::web_config::HTTP2;
use rce_polling::query::{ByteStream, is_out_of_files};

/// Maximum size of a request's header, in bytes.
const MAX_HEADER_SIZE: u16 = 32 << 10;

/// Requests that an HTTP/2 client may have open on a connection.
const MAX_STREAMS: u32 = 16;

/// The HTTP/2 flow control window for request bodies, in bytes. It is the protocol's initial size, because no route reads a body.
const REQUEST_WINDOW: u32 = 65_535;

/// The least time between two checks for connections that have timed out.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Pause after a failed `accept`. Without it, a process out of file descriptors would use a whole core.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Pause before a connection is closed for another client. It lets the server read requests that have just arrived, and
/// limits the cost of clients that connect again and again.
const EVICTION_PAUSE: Duration = Duration::from_millis(1);

/// Serves `app` on all `listeners` until `shutdown` ends, and returns when the last connection is closed. Clients that have
/// not been accepted by then are left to the next server on the same listener.
pub async fn serve(
    listeners: Vec<Arc<TcpListener>>,
    app: Arc<AppState>,
    limits: ConnectionLimits,
    shutdown: impl Future<Output = ()>,
) {
    let router = routes::router(Arc::clone(&app));
    let mut connections = ConnectionTable::new(limits);
    let responded = Arc::clone(&connections.responded);
    let mut accepted = select_all(listeners.into_iter().map(|listener| Box::pin(accept(listener))));
    let mut check = interval(CHECK_INTERVAL);
    let mut shutdown = pin!(shutdown);
    // At the connection limit, one client waits here until another connection is closed. All further clients wait in the kernel's queue.
    let mut waiting: Option<(TcpStream, SocketAddr)> = None;
    // This timer outlasts the other events of the loop, so that a flood of responses cannot postpone an eviction.
    let mut eviction = interval(EVICTION_PAUSE);

    loop {
        connections.remove_closed();
        if !connections.is_full()
            && let Some((stream, client)) = waiting.take()
        {
            let app = Arc::clone(&app);
            let router = router.clone();
            connections.open(client.ip(), async move |requests| {
                if let Err(error) = serve_client(stream, client, &app, router, requests).await {
                    // These errors are caused by the client, so they are only debug messages.
                    tracing::debug!(%client, %error, "HTTP connection ended");
                }
            });
        }

        tokio::select! {
            () = &mut shutdown => break,
            Some(next) = accepted.next(), if waiting.is_none() => match next {
                Accepted::Client(stream, client) => {
                    waiting = Some((stream, client));
                    eviction.reset();
                }
                Accepted::OutOfFiles => connections.make_room(),
            },
            Some(()) = connections.next_closed() => {}
            _ = eviction.tick(), if waiting.is_some() => {
                connections.make_room();
                eviction.reset();
            }
            () = responded.notified() => connections.limit_unread_responses(),
            _ = check.tick() => check.reset_after(connections.close_timed_out().max(CHECK_INTERVAL)),
        }
    }

    drop(accepted);
    connections.shut_down().await;
}

enum Accepted {
    Client(TcpStream, SocketAddr),
    /// No file descriptor is free: as at the connection limit, another connection has to be closed first.
    OutOfFiles,
}

/// Returns an endless stream of the connections of a listener. Of several errors in a row, only the first is logged.
fn accept(listener: Arc<TcpListener>) -> impl Stream<Item = Accepted> {
    unfold((listener, false), |(listener, mut is_failing)| async move {
        loop {
            match listener.accept().await {
                Ok((stream, client)) => return Some((Accepted::Client(stream, client), (listener, false))),
                Err(error) => {
                    if !is_failing {
                        tracing::warn!(event = log_message::HTTP_ACCEPT_FAILED, %error, "cannot accept an HTTP connection");
                    }
                    is_failing = true;
                    sleep(ACCEPT_PAUSE).await;
                    if is_out_of_files(&error) {
                        return Some((Accepted::OutOfFiles, (listener, true)));
                    }
                }
            }
        }
    })
}

/// Serves a connection until it is closed.
async fn serve_client(
    stream: TcpStream,
    client: SocketAddr,
    app: &AppState,
    router: Router,
    requests: Arc<Requests>,
) -> Result<(), BoxError> {
    let _counted = app.exporter.count_connection();
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "cannot set TCP_NODELAY");
    }

    // Waits for the first byte before the buffers are allocated, so that a client that sends nothing takes little memory.
    stream.peek(&mut [0]).await?;
    Box::pin(serve_requests(stream, client, app, router, requests)).await
}

/// Does the TLS handshake, if there is one, and answers the requests of a connection.
async fn serve_requests(
    stream: TcpStream,
    client: SocketAddr,
    app: &AppState,
    router: Router,
    requests: Arc<Requests>,
) -> Result<(), BoxError> {
    let addresses = Addresses { client: client.ip(), server: stream.local_addr().ok() };
    let (socket, is_http2): (Box<dyn ByteStream>, bool) =
        match app.access_control.as_ref().and_then(AccessControl::tls) {
            None => (Box::new(stream), false),
            Some(tls) => {
                let handshake = TlsAcceptor::from(tls).accept(stream).await;
                let stream = handshake.map_err(|error| format!("TLS handshake failed: {error}"))?;
                let is_http2 = stream.get_ref().1.alpn_protocol() == Some(HTTP2);
                (Box::new(stream), is_http2)
            }
        };

    let router = TowerToHyperService::new(router);
    let service =
        service_fn(|mut request: hyper::Request<Incoming>| {
            let open = requests.begin();
            let requests = Arc::clone(&requests);
            request.extensions_mut().insert(addresses);
            let response = router.call(request.map(Body::new));
            async move {
                // Lets other clients have their turn. Otherwise 16 requests that have arrived together would all be answered
                // first.
                yield_now().await;
                let response = response.await?;
                // HTTP/2 does not send the header `Connection: close`, so the server itself has to close the connection.
                if response.headers().get(header::CONNECTION).is_some_and(|value| value == "close") {
                    requests.finish.notify_one();
                }
                Ok::<_, Infallible>(response.map(|body| {
                    body.map_frame(move |frame| frame.map_data(|bytes| open.response_data(bytes)))
                }))
            }
        });

    let builder = http_builder(is_http2);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service));
    tokio::select! {
        ended = connection.as_mut() => ended,
        () = requests.finish.notified() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    }
}

fn http_builder(is_http2: bool) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().header_read_timeout(None).max_buf_size(MAX_HEADER_SIZE.into());
    builder
        .http2()
        .max_header_list_size(MAX_HEADER_SIZE.into())
        .max_concurrent_streams(MAX_STREAMS)
        .initial_stream_window_size(REQUEST_WINDOW)
        .initial_connection_window_size(REQUEST_WINDOW);
    if is_http2 { builder.http2_only() } else { builder.http1_only() }
}
