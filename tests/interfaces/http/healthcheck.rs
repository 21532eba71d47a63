//! The command `healthcheck` with a healthy exporter, a stalled one, one that does not respond, and another program.

use common::ports::free_port;
use common::web;

use std::net::SocketAddr;
use std::sync::Arc;

use rce_config::Web;
use rce_daemon::run::healthcheck::{Unhealthy, check_health};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use web::{limits, stalled, start};

fn web_config(address: SocketAddr) -> Web {
    Web { listen: vec![address], ..Web::default() }
}

#[tokio::test]
async fn exporter_is_healthy_while_its_poll_loops_run() {
    let server = start(&["orders"], limits(), false).await;
    check_health(&web_config(server.address)).await.unwrap();

    // An exporter that listens on all addresses is queried on a loopback address.
    let any = SocketAddr::from(([0, 0, 0, 0], server.address.port()));
    check_health(&web_config(any)).await.unwrap();

    server.clusters.store(Arc::new(vec![stalled("orders")]));
    let error = check_health(&web_config(server.address)).await.unwrap_err();

    assert!(matches!(error, Unhealthy::BadResponse(..)), "{error:?}");
    let text = error.to_string();
    assert!(text.contains("503 Service Unavailable"), "{text}");
    assert!(text.contains("orders"), "{text}");
}

#[tokio::test]
async fn closed_port_and_other_programs_are_unhealthy() {
    let listener = TcpListener::bind(("127.0.0.1", free_port())).await.unwrap();
    let address = listener.local_addr().unwrap();
    let other = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        // A connection closed with unread bytes would be reset.
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            stream.read_buf(&mut request).await.unwrap();
        }
        stream.write_all(b"-ERR unknown command 'GET'\r\n").await.unwrap();
    });

    let error = check_health(&web_config(address)).await.unwrap_err();
    assert!(error.to_string().ends_with("answered: -ERR unknown command 'GET'"), "{error}");
    other.await.unwrap();

    assert!(matches!(check_health(&web_config(address)).await, Err(Unhealthy::Connection(..))));
}

#[tokio::test(start_paused = true)]
async fn exporter_without_a_response_is_unhealthy() {
    let listener = TcpListener::bind(("127.0.0.1", free_port())).await.unwrap();
    let address = listener.local_addr().unwrap();

    assert!(matches!(check_health(&web_config(address)).await, Err(Unhealthy::Timeout(_))));
}

#[tokio::test]
async fn accepting_connections_is_healthy_with_tls() {
    let listener = TcpListener::bind(("127.0.0.1", free_port())).await.unwrap();
    let address = listener.local_addr().unwrap();
    let web = Web { config_file: Some("web.yml".into()), ..web_config(address) };

    check_health(&web).await.unwrap();

    drop(listener);
    assert!(matches!(check_health(&web).await, Err(Unhealthy::Connection(..))));
}
