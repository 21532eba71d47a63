//! Limits on HTTP/2 clients: time, open requests, headers.

use std::time::Duration;

use axum::http::StatusCode;
use h2::client::Builder;
use rce_daemon::http::ConnectionLimits;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::client::TlsStream;

use super::http2::{Connection, H2, handshake};
use super::tls::{Client, write};
use common::authority::Authority;
use common::web::{HANGS, Server, limits, start_with_web_config};

/// A timeout that a test waits for.
const SHORT: Duration = Duration::from_millis(400);

/// A timeout that a test waits for, and within which a handshake has to succeed, also on a busy machine.
const HANDSHAKE: Duration = Duration::from_secs(3);

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Frame types.
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const CONTINUATION: u8 = 9;

/// Flags of `HEADERS`.
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

/// The error code of a stream that was reset before its request was handled.
const REFUSED_STREAM: [u8; 4] = [0, 0, 0, 7];

/// A client that sends any frame that a test wants.
struct RawClient {
    reader: ReadHalf<TlsStream<TcpStream>>,
    writer: WriteHalf<TlsStream<TcpStream>>,
}

fn frame(frame_type: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    let head = [&length[1..], &[frame_type, flags], &stream.to_be_bytes()].concat();
    [&head, payload].concat()
}

/// A complete request.
fn request(stream: u32, method: &str, path: &str) -> Vec<u8> {
    // HPACK: method, authority and path as literals without indexing, then the table entry `https`.
    let field = |name: u8, value: &str| [&[name, value.len() as u8], value.as_bytes()].concat();
    let fields = [field(2, method), field(1, "localhost"), field(4, path), vec![0x87]].concat();
    frame(HEADERS, END_STREAM | END_HEADERS, stream, &fields)
}

impl RawClient {
    /// Opens a connection with this flow-control window for each response, in bytes.
    async fn open(authority: &Authority, server: &Server, window: u32) -> Self {
        let (reader, mut writer) = split(handshake(authority, server.address, &[H2]).await.unwrap());

        // Setting 4 is the initial window size.
        let settings = [&[0, 4], &window.to_be_bytes()[..]].concat();
        writer.write_all(PREFACE).await.unwrap();
        writer.write_all(&frame(SETTINGS, 0, 0, &settings)).await.unwrap();

        Self { reader, writer }
    }

    /// Sends the bytes. Returns `false` if the connection is closed.
    async fn send(&mut self, bytes: &[u8]) -> bool {
        self.writer.write_all(bytes).await.is_ok() && self.writer.flush().await.is_ok()
    }

    /// Type, flags and payload of the next frame; `None` at the end.
    async fn next(&mut self) -> Option<(u8, u8, Vec<u8>)> {
        let mut head = [0; 9];
        self.reader.read_exact(&mut head).await.ok()?;

        let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
        self.reader.read_exact(&mut payload).await.ok()?;
        Some((head[3], head[4], payload))
    }

    /// Sends what `more` returns again and again, until the server closes the connection.
    async fn until_closed(self, mut more: impl FnMut(u32) -> Vec<u8>) {
        let Self { mut reader, mut writer } = self;
        let read = async {
            let mut sink = [0; 4096];
            while reader.read(&mut sink).await.is_ok_and(|count| count > 0) {}
        };
        let write = async {
            for n in 0.. {
                if writer.write_all(&more(n)).await.is_err() || writer.flush().await.is_err() {
                    return;
                }
                sleep(SHORT / 10).await;
            }
        };

        let closed = async {
            tokio::select! { () = read => {}, () = write => {} }
        };
        timeout(HANGS, closed).await.expect("the server closes the connection");
    }
}

async fn serve(authority: &Authority, limits: ConnectionLimits) -> Server {
    authority.issue("server", "localhost");
    start_with_web_config(&write(authority, ""), limits).await
}

async fn is_served(authority: &Authority, server: &Server) -> bool {
    timeout(HANGS, Client::of(authority).is_served(server)).await.expect("a response")
}

async fn until_all_are_closed(server: &Server) {
    let closed = async {
        while server.connections() > 0 {
            sleep(SHORT / 10).await;
        }
    };
    timeout(HANGS, closed).await.expect("no open connection");
}

fn ping(_: u32) -> Vec<u8> {
    frame(PING, 0, 0, &[7; 8])
}

/// Preface, settings, pings and an incomplete header are no request.
#[tokio::test]
async fn closes_connection_without_a_request() {
    let authority = Authority::new();
    let server = serve(&authority, ConnectionLimits { header_timeout: HANDSHAKE, ..limits() }).await;

    RawClient::open(&authority, &server, 1000).await.until_closed(ping).await;

    let mut begun = RawClient::open(&authority, &server, 1000).await;
    assert!(begun.send(&frame(HEADERS, END_STREAM, 1, &[0x82, 0x87])).await);
    begun.until_closed(|_| Vec::new()).await;

    Client::of(&authority).wait_until_served(&server).await;
    until_all_are_closed(&server).await;
}

/// The header comes in several frames, or as one frame in pieces. With a window of 0, the first request is still open.
#[tokio::test]
async fn closes_connection_with_an_incomplete_second_request() {
    let authority = Authority::new();
    let limits = ConnectionLimits { idle_timeout: SHORT, request_timeout: SHORT, ..limits() };
    let server = serve(&authority, limits).await;

    for window in [0, 1 << 20] {
        let complete = request(1, "GET", "/metrics");
        let head = frame(HEADERS, END_STREAM, 3, &[0x82, 0x87]);

        let mut several = RawClient::open(&authority, &server, window).await;
        assert!(several.send(&[&*complete, &head].concat()).await);
        several.until_closed(|_| Vec::new()).await;

        let mut one = RawClient::open(&authority, &server, window).await;
        let begun = &frame(HEADERS, END_STREAM | END_HEADERS, 3, &[0x82; 100])[..10];
        assert!(one.send(&[&*complete, begun].concat()).await);
        one.until_closed(|_| vec![0x82]).await;
    }

    until_all_are_closed(&server).await;
}

#[tokio::test]
async fn closes_connection_without_a_request_when_limit_is_reached() {
    let authority = Authority::new();
    let server = serve(&authority, ConnectionLimits { max_connections: 2, ..limits() }).await;

    let mut silent = Vec::new();
    for _ in 0..5 {
        silent.push(RawClient::open(&authority, &server, 1000).await);
        assert!(is_served(&authority, &server).await);
    }
}

#[tokio::test]
async fn closes_idle_connection_although_it_sends_pings() {
    let authority = Authority::new();
    let server = serve(&authority, ConnectionLimits { idle_timeout: SHORT, ..limits() }).await;
    let mut idle = RawClient::open(&authority, &server, 1000).await;
    assert!(idle.send(&request(1, "HEAD", "/metrics")).await);

    idle.until_closed(ping).await;
    until_all_are_closed(&server).await;
}

/// The client's flow-control window stays closed, or has room for a single byte. Other requests make no difference.
#[tokio::test]
async fn closes_connection_whose_client_does_not_take_a_response() {
    let authority = Authority::new();
    let server = serve(&authority, ConnectionLimits { request_timeout: SHORT, ..limits() }).await;

    for window in [0, 1] {
        let mut client = RawClient::open(&authority, &server, window).await;
        assert!(client.send(&request(1, "GET", "/metrics")).await);
        Client::of(&authority).wait_until_served(&server).await;
        client.until_closed(|n| request(3 + 2 * n, "HEAD", "/metrics")).await;
    }

    until_all_are_closed(&server).await;
}

#[tokio::test]
async fn serves_client_that_reads_slowly() {
    let authority = Authority::new();
    let limits = ConnectionLimits { header_timeout: HANDSHAKE, idle_timeout: SHORT, ..limits() };
    let server = serve(&authority, limits).await;

    let slow = Connection::open(&authority, server.address, Builder::new().initial_window_size(500)).await;
    let (head, mut body) = slow.request("GET", "/runbooks/split_brain", &[]).await.unwrap();
    let length: usize = head.headers["content-length"].to_str().unwrap().parse().unwrap();

    // Longer than both timeouts, which the server checks once a second.
    sleep(HANDSHAKE + Duration::from_secs(1)).await;
    let mut taken = 0;
    while let Some(data) = body.data().await {
        let data = data.expect("the stream is not reset");
        taken += data.len();
        body.flow_control().release_capacity(data.len()).unwrap();
        sleep(SHORT / 10).await;
    }

    assert_eq!(taken, length);
}

#[tokio::test]
async fn refuses_more_than_16_open_requests_of_a_connection() {
    let authority = Authority::new();
    let server = serve(&authority, limits()).await;
    let mut client = RawClient::open(&authority, &server, 0).await;

    let all: Vec<u8> = (0..100).flat_map(|n| request(1 + 2 * n, "GET", "/metrics")).collect();
    assert!(client.send(&all).await);

    let mut answered = 0;
    let mut refused = 0;
    while answered + refused < 100 {
        let (frame_type, _, payload) =
            timeout(HANGS, client.next()).await.expect("a frame").expect("an open connection");
        answered += usize::from(frame_type == HEADERS);
        refused += usize::from(frame_type == RST_STREAM && payload == REFUSED_STREAM);
    }

    assert_eq!(answered, 16);
    assert_eq!(refused, 84);
    let text = server.own_metrics();
    let counted = "rediscluster_exporter_http_requests_total{handler=\"/metrics\",code=\"200\"} 16\n";
    assert!(text.contains(counted), "{text}");
    assert!(is_served(&authority, &server).await);
}

#[tokio::test]
async fn refuses_large_headers() {
    let authority = Authority::new();
    let server = serve(&authority, limits()).await;
    let connection = Connection::open(&authority, server.address, &Builder::new()).await;
    let large = "x".repeat(20_000);

    let (head, _) = connection.request("GET", "/metrics", &[("a", &large)]).await.unwrap();
    assert_eq!(head.status, StatusCode::OK);

    let (head, _) = connection.request("GET", "/metrics", &[("a", &large), ("b", &large)]).await.unwrap();
    assert_eq!(head.status, StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE);

    // A header without end.
    let mut endless = RawClient::open(&authority, &server, 1000).await;
    assert!(endless.send(&frame(HEADERS, END_STREAM, 1, &[0x82, 0x87])).await);
    let field = [&[0, 1, b'a', 127, 0xa1, 0x06], &[b'x'; 928][..]].concat();
    endless.until_closed(|_| frame(CONTINUATION, 0, 1, &field.repeat(10))).await;
    assert!(is_served(&authority, &server).await);
}

/// The attack "rapid reset" sends requests and cancels each at once.
#[tokio::test]
async fn closes_connection_that_cancels_many_requests() {
    let authority = Authority::new();
    let server = serve(&authority, limits()).await;
    let client = RawClient::open(&authority, &server, 1000).await;
    let many = |n: u32| {
        let one = |stream| [request(stream, "GET", "/metrics"), frame(RST_STREAM, 0, stream, &[0, 0, 0, 8])];
        (0..100).flat_map(|k| one(1 + 2 * (100 * n + k)).concat()).collect()
    };

    client.until_closed(many).await;
    assert!(is_served(&authority, &server).await);
}
