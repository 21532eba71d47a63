//! Starts the HTTP server on a free port, and sends requests to it.

use std::io::Read;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use arc_swap::ArcSwap;
use rce_analysis::history::History;
use rce_analysis::poll_result::{AnalysisSettings, PollResult, analyze};
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_daemon::http::{
    self, AccessControl, AppState, Clusters, ConnectionLimits, ReloadRequest, ServedCluster,
};
use rce_polling::exporter_metrics::ExporterMetrics;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// Longer than anything here takes, even on a busy machine: reached only when something hangs.
pub const HANGS: Duration = Duration::from_secs(20);
pub const HOUR: Duration = Duration::from_secs(3600);

/// The result of a poll without any node.
pub fn result(cluster: &str, at: MonotonicTime) -> Arc<PollResult> {
    let setup = AnalysisSettings { cluster: cluster.into(), interval: HOUR, ..AnalysisSettings::default() };
    Arc::new(analyze(&setup, &[], &mut History::default(), at, Duration::from_millis(3)))
}

pub fn now() -> MonotonicTime {
    MonotonicTime(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64)
}

/// A running server, and the sending ends of its channels.
pub struct Server {
    pub address: SocketAddr,
    pub clusters: Clusters,
    pub exporter: Arc<ExporterMetrics>,
    pub results: Vec<watch::Sender<Option<Arc<PollResult>>>>,
    pub reloads: mpsc::Receiver<ReloadRequest>,
    pub stop: Option<oneshot::Sender<()>>,
    pub done: JoinHandle<()>,
}

impl Server {
    /// The exporter's own metrics, read without a request.
    pub fn own_metrics(&self) -> String {
        self.exporter.encode(None, WallClock::default())
    }

    /// The number of open connections, by its metric.
    pub fn connections(&self) -> usize {
        let text = self.own_metrics();
        let value =
            text.lines().find_map(|line| line.strip_prefix("rediscluster_exporter_http_connections "));
        value.unwrap().parse().unwrap()
    }
}

pub fn limits() -> ConnectionLimits {
    ConnectionLimits {
        max_connections: 64,
        max_unread_bytes: 32 << 20,
        header_timeout: HANGS,
        idle_timeout: HOUR,
        request_timeout: HANGS,
        shutdown_timeout: HANGS,
    }
}

pub fn served_cluster(name: &str) -> (watch::Sender<Option<Arc<PollResult>>>, ServedCluster) {
    let (sender, receiver) = watch::channel(None);
    (sender, ServedCluster::new(name.into(), HOUR, receiver))
}

/// A cluster whose poll loop is stalled from the first moment.
pub fn stalled(name: &str) -> ServedCluster {
    let (_, receiver) = watch::channel(Some(result(name, now())));
    ServedCluster::new(name.into(), Duration::ZERO, receiver)
}

pub async fn start(names: &[&str], limits: ConnectionLimits, lifecycle: bool) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    start_on(vec![listener], address, names, limits, lifecycle)
}

/// Starts a server for the cluster `a`, with access control by this file.
pub async fn start_with_web_config(file: &Path, limits: ConnectionLimits) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    launch(vec![listener], address, &["a"], limits, false, Some(AccessControl::open(file).unwrap()))
}

pub fn start_on(
    listeners: Vec<TcpListener>,
    address: SocketAddr,
    names: &[&str],
    limits: ConnectionLimits,
    lifecycle: bool,
) -> Server {
    launch(listeners, address, names, limits, lifecycle, None)
}

fn launch(
    listeners: Vec<TcpListener>,
    address: SocketAddr,
    names: &[&str],
    limits: ConnectionLimits,
    lifecycle: bool,
    access: Option<AccessControl>,
) -> Server {
    let (results, published): (Vec<_>, Vec<_>) = names.iter().map(|name| served_cluster(name)).unzip();
    let clusters: Clusters = Arc::new(ArcSwap::from_pointee(published));
    let exporter = Arc::new(ExporterMetrics::new(names.iter().map(|&name| name.into()), now()));

    let (reload, reloads) = mpsc::channel(1);
    let app = AppState::new(Arc::clone(&clusters), Arc::clone(&exporter), lifecycle.then_some(reload));
    let app = app.with_access_control(access);

    let (stop, stopped) = oneshot::channel::<()>();
    let listeners = listeners.into_iter().map(Arc::new).collect();
    let done = tokio::spawn(http::serve(listeners, Arc::new(app), limits, async {
        stopped.await.unwrap();
    }));

    Server { address, clusters, exporter, results, reloads, stop: Some(stop), done }
}

#[derive(Debug)]
pub struct Answer {
    pub code: u16,
    pub head: String,
    pub body: Vec<u8>,
}

impl Answer {
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        let pairs = self.head.lines().filter_map(|line| line.split_once(": "));
        pairs.filter(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value).next()
    }

    pub fn unzipped(&self) -> String {
        let mut text = String::new();
        flate2::read::GzDecoder::new(&*self.body).read_to_string(&mut text).unwrap();
        text
    }
}

/// Sends a request on a new connection, and reads until the server closes it.
pub async fn send(address: SocketAddr, request: &str) -> Answer {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();

    let mut bytes = Vec::new();
    timeout(HANGS, stream.read_to_end(&mut bytes)).await.expect("a response").unwrap();
    answer(&bytes)
}

pub fn answer(bytes: &[u8]) -> Answer {
    let end = bytes.windows(4).position(|four| four == b"\r\n\r\n").expect("a header");
    let head = String::from_utf8(bytes[..end].to_vec()).unwrap();
    let code = head.get(9..12).unwrap().parse().unwrap();
    Answer { code, head, body: bytes[end + 4..].to_vec() }
}

pub async fn ask(server: &Server, method: &str, path: &str, headers: &str) -> Answer {
    let request =
        format!("{method} {path} HTTP/1.1\r\nHost: exporter:19121\r\nConnection: close\r\n{headers}\r\n");
    send(server.address, &request).await
}

pub async fn get(server: &Server, path: &str) -> Answer {
    ask(server, "GET", path, "").await
}
