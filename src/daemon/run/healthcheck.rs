//! The command `healthcheck`: requests `/-/healthy` of the exporter on this machine, for containers whose image has no
//! `curl`.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use clap::Parser;
use hyper::header::HOST;
use hyper::{Request, Response, StatusCode, Version};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::http_client::{RequestError, describe_too_large, exchange};
use crate::cli::{Cli, Subcommand};
use rce_cluster::model::operator::EXPORTER;
use rce_config::{Sources, Web};

/// Time limit for connecting, request and response together.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Longest body that is accepted, in bytes.
const MAX_BODY_BYTES: usize = 64 << 10;

/// What to do if nothing listens at the address.
pub const OTHER_ADDRESS: &str = "If the exporter listens elsewhere, set REDIS_CLUSTER_EXPORTER_WEB__LISTEN_ADDRESS, or give healthcheck its --config.file.";

/// Why the health check failed.
#[derive(Debug, thiserror::Error)]
pub enum Unhealthy {
    /// The connection was refused, or broke.
    #[error("{0}: {1}")]
    Connection(SocketAddr, io::Error),
    /// No response within the time limit.
    #[error("{0} did not answer within {TIMEOUT:?}")]
    Timeout(SocketAddr),
    /// The response is not `200 OK`: the exporter is unhealthy, or another program listens there.
    #[error("{0} answered: {1}")]
    BadResponse(SocketAddr, String),
}

/// Requests `/-/healthy` at the first address that `web` listens on. With a web configuration file, which may require TLS
/// or a password, it checks only that the exporter accepts connections.
///
/// # Errors
/// The exporter is unhealthy or cannot be reached.
pub async fn check_health(web: &Web) -> Result<(), Unhealthy> {
    let Some(address) = web.listen.first().map(|address| connect_address(*address)) else { return Ok(()) };
    let response = timeout(TIMEOUT, send_request(address, web.config_file.is_none())).await;

    let answer = match response.map_err(|_| Unhealthy::Timeout(address))? {
        Ok(None) => return Ok(()),
        Ok(Some(response))
            if (response.version(), response.status()) == (Version::HTTP_11, StatusCode::OK) =>
        {
            return Ok(());
        }
        Ok(Some(response)) => format!(
            "{:?} {}\n{}",
            response.version(),
            response.status(),
            String::from_utf8_lossy(response.body())
        ),
        Err(RequestError::NotHttp(text)) => text,
        Err(RequestError::TooLarge(limit)) => describe_too_large(limit),
        Err(RequestError::Connection(error)) => return Err(Unhealthy::Connection(address, error)),
    };
    Err(Unhealthy::BadResponse(address, join_lines(&answer)))
}

/// Finds the configuration sources of the exporter in this container, from the command line of process 1. The health check of an image has
/// no arguments, so it does not know the configuration file. Returns `None` if `own` has a file or flags, or if process 1 does not run the
/// exporter.
pub fn find_sources_of_container(own: &Sources) -> Option<Sources> {
    if own.file.is_some() || !own.flags.is_empty() {
        return None;
    }
    let command_line = std::fs::read_to_string("/proc/1/cmdline").ok()?;
    let words =
        command_line.split_terminator('\0').skip_while(|word| word.rsplit('/').next() != Some(EXPORTER));
    let mut words = words.peekable();
    words.peek()?;
    let cli = Cli::try_parse_from(words)
        .ok()
        .filter(|cli| matches!(cli.command, None | Some(Subcommand::Serve(_))))?;
    Some(Sources { seeds: own.seeds.clone(), ..cli.sources(own.environment.clone()) })
}

/// Connects to the exporter, and requests `/-/healthy` if it speaks `plain_http`. Otherwise it returns `None` once connected.
async fn send_request(
    address: SocketAddr,
    plain_http: bool,
) -> Result<Option<Response<Vec<u8>>>, RequestError> {
    let stream = TcpStream::connect(address).await.map_err(RequestError::Connection)?;
    if !plain_http {
        return Ok(None);
    }
    exchange(stream, Request::get("/-/healthy").header(HOST, "localhost"), MAX_BODY_BYTES).await.map(Some)
}

/// The address to connect to. A server that listens on all addresses (`0.0.0.0` or `[::]`) is reached at 127.0.0.1.
pub(super) fn connect_address(listen: SocketAddr) -> SocketAddr {
    let ip = if listen.ip().is_unspecified() { IpAddr::V4(Ipv4Addr::LOCALHOST) } else { listen.ip() };
    SocketAddr::new(ip, listen.port())
}

fn join_lines(text: &str) -> String {
    text.lines().filter(|line| !line.is_empty()).collect::<Vec<_>>().join("; ")
}
