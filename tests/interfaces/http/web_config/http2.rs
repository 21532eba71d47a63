//! HTTP/2: when it is used, and that it serves the same as HTTP/1.1.

use std::net::SocketAddr;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{Request, response};
use bytes::Bytes;
use h2::RecvStream;
use h2::client::{Builder, SendRequest};
use rce_daemon::http::ConnectionLimits;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::files::{CERTIFICATE, directory, outcome};
use super::tls::{Client, serve, write};
use common::authority::Authority;
use common::prometheus::Prometheus;
use common::real_servers::available;
use common::web::{HANGS, Server, limits, start_with_web_config};

pub(crate) const H2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";

/// Connects with TLS, offering these protocols by ALPN.
pub(crate) async fn handshake(
    authority: &Authority,
    address: SocketAddr,
    offered: &[&[u8]],
) -> std::io::Result<TlsStream<TcpStream>> {
    let mut config = Client::of(authority).config();
    config.alpn_protocols = offered.iter().map(|name| name.to_vec()).collect();

    let stream = TcpStream::connect(address).await?;
    let name = ServerName::try_from("localhost").unwrap();
    timeout(HANGS, TlsConnector::from(Arc::new(config)).connect(name, stream)).await.expect("a handshake")
}

/// The protocol that the server chose.
async fn chosen_protocol(authority: &Authority, server: &Server, offered: &[&[u8]]) -> Option<Vec<u8>> {
    let stream = handshake(authority, server.address, offered).await.ok()?;
    stream.get_ref().1.alpn_protocol().map(<[u8]>::to_vec)
}

/// An HTTP/2 connection.
pub(crate) struct Connection {
    requests: SendRequest<Bytes>,
    /// Ends with the connection.
    pub(crate) ended: JoinHandle<Result<(), h2::Error>>,
}

impl Connection {
    pub(crate) async fn open(authority: &Authority, address: SocketAddr, builder: &Builder) -> Self {
        let stream = handshake(authority, address, &[H2]).await.unwrap();
        let (requests, connection) = builder.handshake(stream).await.unwrap();
        Self { requests, ended: tokio::spawn(connection) }
    }

    /// Sends a request. Returns the header of the response, and the stream of its body.
    pub(crate) async fn request(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
    ) -> Result<(response::Parts, RecvStream), h2::Error> {
        let mut request = Request::builder().method(method).uri(format!("https://localhost{path}"));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }

        let response = async {
            let mut requests = self.requests.clone().ready().await?;
            requests.send_request(request.body(()).unwrap(), true)?.0.await
        };
        Ok(timeout(HANGS, response).await.expect("a response")?.into_parts())
    }

    /// Returns header and body.
    async fn get(&self, path: &str, headers: &[(&str, &str)]) -> (response::Parts, String) {
        let (head, body) = self.request("GET", path, headers).await.unwrap();
        (head, timeout(HANGS, read_all(body)).await.expect("a body"))
    }
}

async fn read_all(mut body: RecvStream) -> String {
    let mut bytes = Vec::new();
    while let Some(piece) = body.data().await {
        let piece = piece.unwrap();
        body.flow_control().release_capacity(piece.len()).unwrap();
        bytes.extend_from_slice(&piece);
    }
    String::from_utf8(bytes).unwrap()
}

fn header<'a>(head: &'a response::Parts, name: &str) -> Option<&'a str> {
    head.headers.get(name)?.to_str().ok()
}

#[tokio::test]
async fn http2_is_preferred_unless_the_file_disables_it() {
    let authority = Authority::new();
    let server = serve(&authority, "").await;
    let set_http2 = |http2: &str| {
        let path = write(&authority, "");
        let tls = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, format!("{tls}\nhttp_server_config: {{http2: {http2}}}")).unwrap();
    };
    let chosen = async |offered: &[&[u8]]| chosen_protocol(&authority, &server, offered).await;

    for (http2, is_enabled) in [(None, true), (Some("false"), false), (Some("true"), true)] {
        if let Some(http2) = http2 {
            set_http2(http2);
        }

        let expected = if is_enabled { H2 } else { HTTP1 };
        assert_eq!(chosen(&[H2, HTTP1]).await.as_deref(), Some(expected), "{http2:?}");
        assert_eq!(
            chosen(&[HTTP1, H2]).await.as_deref(),
            Some(expected),
            "{http2:?}: the server's order counts"
        );
        assert_eq!(chosen(&[HTTP1]).await.as_deref(), Some(HTTP1));
        assert_eq!(chosen(&[H2]).await.as_deref(), is_enabled.then_some(H2), "{http2:?}");
        assert_eq!(chosen(&[]).await, None);
    }

    // A change applies to new connections.
    let before = Connection::open(&authority, server.address, &Builder::new()).await;
    set_http2("false");
    assert_eq!(chosen(&[H2, HTTP1]).await.as_deref(), Some(HTTP1));
    assert_eq!(before.get("/metrics", &[]).await.0.status, 200);
}

/// As in Go, a list of cipher suites must have a suite that HTTP/2 requires. The suites of TLS 1.3 do not count.
/// The rule does not apply if HTTP/2 is disabled, or if only TLS 1.3 is enabled, which ignores the list.
#[test]
fn refuses_cipher_suites_without_those_that_http2_requires() {
    let directory = directory();
    for (list, is_valid) in [
        ("cipher_suites: []", true),
        ("cipher_suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]", true),
        ("cipher_suites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA384]", true),
        ("cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384], min_version: TLS13", true),
        ("cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]", false),
        (
            "cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384], min_version: TLS12, max_version: TLS13",
            false,
        ),
        ("cipher_suites: [TLS_AES_128_GCM_SHA256]", false),
    ] {
        for (http2, is_valid) in [("", is_valid), ("http2: true", is_valid), ("http2: false", true)] {
            let yaml =
                format!("tls_server_config: {{{CERTIFICATE}, {list}}}\nhttp_server_config: {{{http2}}}");
            assert_eq!(outcome(&directory, &yaml).is_ok(), is_valid, "{yaml}");
        }
    }

    // Without TLS there is no HTTP/2.
    assert!(outcome(&directory, "http_server_config: {http2: true}").is_ok());
}

#[tokio::test]
async fn serves_the_same_as_http1() {
    let authority = Authority::new();
    let server = serve(&authority, "").await;
    let connection = Connection::open(&authority, server.address, &Builder::new()).await;

    let (head, body) = connection.get("/metrics", &[("accept", "application/openmetrics-text")]).await;
    assert_eq!(head.status, 200);
    assert_eq!(header(&head, "x-content-type-options"), Some("nosniff"));
    assert_eq!(header(&head, "content-length"), Some(&*body.len().to_string()));
    assert!(body.ends_with("# EOF\n"), "{body}");

    let (head, targets) = connection.get("/api/v1/sd", &[]).await;
    assert_eq!(head.status, 200);
    assert!(targets.contains(r#""targets":["localhost"]"#), "{targets}");

    assert_eq!(connection.get("/nothing", &[]).await.0.status, 404);
    assert_eq!(connection.request("POST", "/metrics", &[]).await.unwrap().0.status, 405);

    let (head, body) = connection.request("HEAD", "/metrics", &[]).await.unwrap();
    assert_eq!(head.status, 200);
    assert!(body.is_end_stream());

    assert_eq!(server.connections(), 1);
}

/// The server ends the HTTP/2 connection, as `Connection: close` does over HTTP/1.1.
#[tokio::test]
async fn closes_connection_of_a_refused_client() {
    let authority = Authority::new();
    authority.issue("server", "localhost");
    let tls = std::fs::read_to_string(write(&authority, "")).unwrap();
    let hash = bcrypt::hash("wonder", 4).unwrap();

    for (more, code) in [
        (format!("basic_auth_users: {{alice: {hash}}}"), 401),
        ("rate_limit: {interval: 1h, burst: 0}".to_owned(), 429),
    ] {
        let file = authority.path("web.yml");
        std::fs::write(&file, format!("{tls}\n{more}")).unwrap();
        let server = start_with_web_config(&file, limits()).await;

        let connection = Connection::open(&authority, server.address, &Builder::new()).await;
        assert_eq!(connection.get("/-/healthy", &[]).await.0.status, 200);
        let (head, _) = connection.get("/metrics", &[]).await;
        assert_eq!(head.status.as_u16(), code);
        assert_eq!(header(&head, "connection"), None);

        timeout(HANGS, connection.ended).await.expect("the end").unwrap().unwrap();
    }
}

#[tokio::test]
async fn shutdown_completes_open_requests_and_closes_the_rest() {
    let authority = Authority::new();
    let mut server = serve(&authority, "").await;
    let silent = handshake(&authority, server.address, &[H2]).await.unwrap();
    let idle = Connection::open(&authority, server.address, &Builder::new()).await;
    idle.get("/metrics", &[]).await;
    let busy = Connection::open(&authority, server.address, Builder::new().initial_window_size(1000)).await;
    let (_, unread) = busy.request("GET", "/runbooks/split_brain", &[]).await.unwrap();

    server.stop.take().unwrap().send(()).unwrap();
    timeout(HANGS, idle.ended).await.expect("the end").unwrap().unwrap();
    assert!(!server.done.is_finished(), "a request is open");

    let body = timeout(HANGS, read_all(unread)).await.expect("the rest of the response");
    assert!(body.len() > 1000, "{body}");
    timeout(HANGS, server.done).await.expect("the server returns").unwrap();
    drop(silent);
}

/// The HTTP version that `curl` used, and the status code.
async fn curl(authority: &Authority, server: &Server) -> String {
    let mut command = Command::new("curl");
    command.args([
        "--silent",
        "--http2",
        "--output",
        "/dev/null",
        "--write-out",
        "%{http_version} %{http_code}",
    ]);
    command.arg("--cacert").arg(authority.path("ca.pem"));
    command.arg("--connect-to").arg(format!("::{}", server.address)).arg("https://localhost/metrics");

    let output = spawn_blocking(move || command.output()).await.unwrap().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn curl_uses_http2_unless_the_file_disables_it() {
    if !available("curl") {
        return;
    }

    let authority = Authority::new();
    let server = serve(&authority, "").await;
    assert_eq!(curl(&authority, &server).await, "2 200");

    let tls = std::fs::read_to_string(authority.path("web.yml")).unwrap();
    std::fs::write(authority.path("web.yml"), format!("{tls}\nhttp_server_config: {{http2: false}}"))
        .unwrap();
    assert_eq!(curl(&authority, &server).await, "1.1 200");
}

/// What a proxy has seen.
#[derive(Default)]
struct Recorded {
    connections: usize,
    /// All bytes from the server.
    responses: Vec<u8>,
}

/// Starts a proxy that records the traffic. Returns its address.
async fn record(server: SocketAddr) -> (SocketAddr, Arc<Mutex<Recorded>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let recorded: Arc<Mutex<Recorded>> = Arc::default();
    let shared = Arc::clone(&recorded);

    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            shared.lock().unwrap().connections += 1;
            let shared = Arc::clone(&shared);
            let server = TcpStream::connect(server).await.unwrap();
            let (mut from_client, mut to_client) = client.into_split();
            let (mut from_server, mut to_server) = server.into_split();

            tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_server).await });
            tokio::spawn(async move {
                let mut bytes = Vec::new();
                while let Ok(1..) = from_server.read_buf(&mut bytes).await {
                    to_client.write_all(&bytes).await.unwrap();
                    shared.lock().unwrap().responses.append(&mut bytes);
                }
            });
        }
    });
    (address, recorded)
}

/// The time between scrapes is longer than the header timeout. TLS 1.2 sends the chosen protocol unencrypted.
// Queries of Prometheus block this thread, so the server needs another one.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn prometheus_uses_one_connection_for_all_scrapes() {
    if !available("prometheus") {
        return;
    }
    tokio::join!(assert_one_connection("true", H2), assert_one_connection("false", HTTP1));
}

async fn assert_one_connection(http2: &str, protocol: &[u8]) {
    let authority = Authority::new();
    authority.issue("server", "localhost");
    let file = write(&authority, "max_version: TLS12");
    let tls = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, format!("{tls}\nhttp_server_config: {{http2: {http2}}}")).unwrap();
    let short = ConnectionLimits { header_timeout: Duration::from_millis(2500), ..limits() };
    let server = start_with_web_config(&file, short).await;

    let (address, recorded) = record(server.address).await;
    let prometheus = Prometheus::over_tls(&address.to_string(), &authority.path("ca.pem"));

    let scrapes = async {
        while !prometheus.is_one("count_over_time(up{job=\"tls\"}[1m]) >= bool 3") {
            sleep(Duration::from_millis(100)).await;
        }
    };
    timeout(HANGS * 3, scrapes).await.expect("scrapes");
    assert!(prometheus.is_one("min_over_time(up{job=\"tls\"}[1m])"));

    let recorded = recorded.lock().unwrap();
    assert_eq!(recorded.connections, 1);

    // The ALPN extension: its number, the lengths of its content, of the list and of the name, and the name.
    let length = protocol.len() as u8;
    let extension = [&[0, 16, 0, length + 3, 0, length + 1, length], protocol].concat();
    assert!(recorded.responses.windows(extension.len()).any(|bytes| bytes == extension), "{http2}");
}
