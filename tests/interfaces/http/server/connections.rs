//! Timeouts of connections, the connection limit, and what a shutdown does with them.

use std::time::Duration;

use rce_daemon::http::ConnectionLimits;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

use common::web::*;

/// A timeout that a test waits for.
const SHORT: Duration = Duration::from_millis(400);

const PIPELINED: &str = "GET / HTTP/1.1\r\nHost: x\r\n\r\nGET /";

async fn connect(server: &Server) -> TcpStream {
    TcpStream::connect(server.address).await.unwrap()
}

/// Sends a request on a connection that stays open, and reads the response, which has no body.
/// Returns `false` if the connection is closed.
async fn is_served(stream: &mut TcpStream) -> bool {
    if stream.write_all(b"HEAD /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n").await.is_err() {
        return false;
    }

    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        match timeout(HANGS, stream.read_buf(&mut head)).await.expect("a response, or the end") {
            Ok(0) | Err(_) => return false,
            Ok(_) => {}
        }
    }
    head.starts_with(b"HTTP/1.1 200")
}

/// Waits for the end of the connection, by a close or a reset.
async fn is_closed(stream: &mut TcpStream) -> bool {
    let read = timeout(HANGS, stream.read_to_end(&mut Vec::new())).await;
    read.is_ok()
}

#[tokio::test]
async fn closes_incomplete_requests_and_serves_others_meanwhile() {
    let short = Duration::from_millis(300);
    let limits = ConnectionLimits { header_timeout: short, idle_timeout: short, ..limits() };
    let server = start(&["a"], limits, false).await;

    let mut incomplete = Vec::new();
    for sent in ["", "GET /metrics HTTP/1.1\r\nHos", PIPELINED] {
        let mut stream = connect(&server).await;
        stream.write_all(sent.as_bytes()).await.unwrap();
        incomplete.push(stream);
    }

    assert_eq!(get(&server, "/metrics").await.code, 200);
    for mut stream in incomplete {
        assert!(is_closed(&mut stream).await);
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn closes_client_that_sends_a_header_byte_by_byte() {
    let limits = ConnectionLimits { header_timeout: SHORT, idle_timeout: SHORT * 4, ..limits() };
    let server = start(&["a"], limits, false).await;

    for requests_before in [0, 2] {
        let mut stream = connect(&server).await;
        for _ in 0..requests_before {
            assert!(is_served(&mut stream).await);
            sleep(SHORT * 2).await;
        }

        let send = async {
            stream.write_all(b"GET / HTTP/1.1\r\nX: ").await.unwrap();
            while stream.write_all(b"x").await.is_ok() {
                sleep(SHORT / 10).await;
            }
        };
        timeout(HANGS, send).await.expect("closed before the header ends");
    }
}

/// Prometheus thus needs no new connection for a scrape, nor a TLS handshake.
#[tokio::test]
async fn keeps_connection_between_requests() {
    let server = start(&["a"], ConnectionLimits { header_timeout: SHORT, ..limits() }, false).await;
    let mut stream = connect(&server).await;

    for _ in 0..3 {
        assert!(is_served(&mut stream).await);
        sleep(SHORT * 2).await;
    }
    assert!(is_served(&mut stream).await);
    assert_eq!(server.connections(), 1);
}

#[tokio::test]
async fn closes_idle_connection_after_its_timeout() {
    let server = start(&["a"], ConnectionLimits { idle_timeout: SHORT, ..limits() }, false).await;
    let mut stream = connect(&server).await;
    assert!(is_served(&mut stream).await);
    assert!(is_closed(&mut stream).await);
}

#[tokio::test]
async fn closes_connections_without_a_request_when_limit_is_reached() {
    let server = start(&["a"], ConnectionLimits { max_connections: 4, ..limits() }, false).await;
    let mut served = connect(&server).await;
    assert!(is_served(&mut served).await);

    let mut silent = Vec::new();
    for n in 0..20 {
        let mut stream = connect(&server).await;
        if n % 2 == 0 {
            stream.write_all(b"GET /metrics HTTP/1.1\r\nHos").await.unwrap();
        }
        silent.push(stream);

        let answer = timeout(HANGS / 2, get(&server, "/metrics")).await.expect("a response");
        assert_eq!(answer.code, 200);
        assert!(server.connections() <= 4);
    }

    assert!(is_served(&mut served).await, "a connection that has had a request stays");
}

#[tokio::test]
async fn closes_new_connections_first_and_then_the_one_idle_for_longest() {
    let server = start(&["a"], ConnectionLimits { max_connections: 3, ..limits() }, false).await;
    let mut first = connect(&server).await;
    let mut second = connect(&server).await;
    assert!(is_served(&mut first).await);
    assert!(is_served(&mut second).await);
    assert!(is_served(&mut first).await);

    let mut silent = connect(&server).await;
    let mut fourth = connect(&server).await;
    assert!(is_served(&mut fourth).await);
    assert!(is_closed(&mut silent).await);

    assert!(is_served(&mut first).await);
    assert!(is_served(&mut second).await);
    assert!(is_served(&mut fourth).await);
    assert!(is_served(&mut first).await);

    let mut fifth = connect(&server).await;
    assert!(is_served(&mut fifth).await);
    assert!(is_closed(&mut second).await);
    for stream in [&mut first, &mut fourth, &mut fifth] {
        assert!(is_served(stream).await);
    }
}

#[tokio::test]
async fn client_waits_at_the_limit_until_a_request_has_ended() {
    let limits = ConnectionLimits { max_connections: 2, ..limits() };
    let mut server = start(&["a"], limits, true).await;
    let mut busy = Vec::new();
    for _ in 0..2 {
        let mut stream = connect(&server).await;
        stream.write_all(b"POST /-/reload HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
        busy.push((stream, server.reloads.recv().await.unwrap()));
    }

    let mut third = connect(&server).await;
    third.write_all(b"GET /-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut bytes = Vec::new();
    assert!(timeout(SHORT, third.read_to_end(&mut bytes)).await.is_err(), "there are two connections");
    assert_eq!(server.connections(), 2);

    let (mut first, reload) = busy.remove(0);
    reload.send(Ok(Vec::new())).unwrap();
    timeout(HANGS, third.read_to_end(&mut bytes)).await.expect("a response").unwrap();
    assert_eq!(answer(&bytes).code, 200);

    let mut bytes = Vec::new();
    timeout(HANGS, first.read_to_end(&mut bytes)).await.expect("the end").unwrap();
    assert_eq!(answer(&bytes).text(), "reloaded\n");

    let (mut second, reload) = busy.remove(0);
    reload.send(Ok(Vec::new())).unwrap();
    let mut status = [0; 12];
    second.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
}

#[tokio::test]
async fn response_is_complete_although_other_clients_wait() {
    let names: Vec<String> = (0..5000).map(|number| format!("cluster-{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let server = start(&names, ConnectionLimits { max_connections: 1, ..limits() }, false).await;

    // The response is larger than the buffers between server and client.
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(4096).unwrap();
    let mut slow = socket.connect(server.address).await.unwrap();
    slow.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();

    let mut other = connect(&server).await;
    other.write_all(b"GET /-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut bytes = Vec::new();
    assert!(timeout(SHORT, other.read_to_end(&mut bytes)).await.is_err(), "there is one connection");

    let mut response = Vec::new();
    timeout(HANGS, slow.read_to_end(&mut response)).await.expect("the end").unwrap();
    let response = answer(&response);
    assert_eq!(response.header("content-length"), Some(&*response.body.len().to_string()));

    timeout(HANGS, other.read_to_end(&mut bytes)).await.expect("a response").unwrap();
    assert_eq!(answer(&bytes).code, 200);
}

#[tokio::test]
async fn closes_client_that_does_not_read() {
    let limits = ConnectionLimits { max_connections: 1, request_timeout: SHORT, ..limits() };
    let server = start(&["a"], limits, false).await;
    let (unread, mut sender) = connect(&server).await.into_split();

    // Sends requests until the server reads no more of them, because it cannot send the responses.
    let flood = tokio::spawn(async move {
        let requests = "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n".repeat(1000);
        while sender.write_all(requests.as_bytes()).await.is_ok() {}
    });
    timeout(HANGS, flood).await.expect("the end").unwrap();

    drop(unread);
    assert_eq!(timeout(HANGS, get(&server, "/-/healthy")).await.expect("a response").code, 200);
}

/// Requests `/metrics` through a small buffer, and reads only the first byte of the response.
async fn begin_scrape(server: &Server, headers: &str) -> (TcpStream, Vec<u8>) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(4096).unwrap();
    let mut stream = socket.connect(server.address).await.unwrap();

    let request = format!("GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{headers}\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let first_byte = stream.read_u8().await.unwrap();
    (stream, vec![first_byte])
}

/// Reads the rest of a response, and returns whether its body is complete.
async fn finish_scrape((mut stream, mut bytes): (TcpStream, Vec<u8>)) -> bool {
    timeout(HANGS, stream.read_to_end(&mut bytes)).await.expect("the end").unwrap();
    let response = answer(&bytes);
    response.header("content-length") == Some(&*response.body.len().to_string())
}

#[tokio::test]
async fn closes_the_older_client_only_if_unread_responses_exceed_their_limit() {
    // Each response is larger than the buffers between server and client. The two formats share no body.
    let names: Vec<String> = (0..5000).map(|number| format!("cluster-{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();

    for (max_unread_bytes, is_older_served) in [(1 << 30, true), (1 << 20, false)] {
        let limits = ConnectionLimits { max_unread_bytes, request_timeout: HOUR, ..limits() };
        let server = start(&names, limits, false).await;

        let older = begin_scrape(&server, "").await;
        let newer = begin_scrape(&server, "Accept: application/openmetrics-text\r\n").await;

        assert!(finish_scrape(newer).await);
        assert_eq!(finish_scrape(older).await, is_older_served);
    }
}

#[tokio::test]
async fn shutdown_completes_open_requests_and_closes_the_rest() {
    let mut server = start(&["a"], limits(), true).await;
    let mut idle = connect(&server).await;
    assert!(is_served(&mut idle).await);

    let address = server.address;
    let open = tokio::spawn(async move { send(address, "POST /-/reload HTTP/1.1\r\nHost: x\r\n\r\n").await });
    let reload = server.reloads.recv().await.unwrap();

    server.stop.take().unwrap().send(()).unwrap();
    assert!(is_closed(&mut idle).await);
    assert!(TcpStream::connect(address).await.is_err(), "the server no longer listens");
    assert!(!server.done.is_finished(), "a request is open");

    reload.send(Ok(Vec::new())).unwrap();
    assert_eq!(open.await.unwrap().code, 200);
    timeout(HANGS, server.done).await.expect("the server returns").unwrap();
}

#[tokio::test]
async fn shutdown_ends_after_its_timeout() {
    let limits = ConnectionLimits { shutdown_timeout: Duration::from_millis(200), ..limits() };
    let mut server = start(&["a"], limits, true).await;

    let mut stream = connect(&server).await;
    stream.write_all(b"POST /-/reload HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    let _unanswered = server.reloads.recv().await.unwrap();
    let mut incomplete = connect(&server).await;
    incomplete.write_all(b"GET / HT").await.unwrap();

    server.stop.take().unwrap().send(()).unwrap();
    timeout(HANGS, server.done).await.expect("the server returns").unwrap();
    assert!(is_closed(&mut stream).await);
}
