//! Clients of one address that open all connections, send requests without end, and barely read the responses.

use std::net::SocketAddr;
use std::time::Duration;

use rce_daemon::http::ConnectionLimits;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use common::web::*;

const MAX_CONNECTIONS: usize = 32;
const ATTACKERS: usize = 2 * MAX_CONNECTIONS;

const ATTACKER: [u8; 4] = [127, 0, 0, 1];
/// All of 127.0.0.0/8 are addresses of this machine.
const SCRAPER: [u8; 4] = [127, 0, 0, 2];

async fn connect(client: [u8; 4], server: SocketAddr) -> std::io::Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((client, 0).into())?;
    socket.connect(server).await
}

/// Sends requests without waiting for responses, and reads a byte now and then. Connects again when the server closes.
async fn attack(server: SocketAddr) {
    let requests = "GET /runbooks/split_brain HTTP/1.1\r\nHost: x\r\n\r\n".repeat(100);
    loop {
        let Ok(stream) = connect(ATTACKER, server).await else { continue };
        let (mut responses, mut sender) = stream.into_split();

        let send = async { while sender.write_all(requests.as_bytes()).await.is_ok() {} };
        let read = async {
            while responses.read_u8().await.is_ok() {
                sleep(Duration::from_millis(50)).await;
            }
        };
        tokio::select! { () = send => {}, () = read => {} }
    }
}

async fn scrape(server: SocketAddr) -> Answer {
    let mut stream = connect(SCRAPER, server).await.unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();

    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    answer(&bytes)
}

#[tokio::test]
async fn serves_scrape_while_clients_of_one_address_use_all_connections() {
    let limits = ConnectionLimits { max_connections: MAX_CONNECTIONS, request_timeout: HOUR, ..limits() };
    let server = start(&["a"], limits, false).await;

    let mut attackers = JoinSet::new();
    for _ in 0..ATTACKERS {
        attackers.spawn(attack(server.address));
    }
    while server.connections() < MAX_CONNECTIONS - 1 {
        sleep(Duration::from_millis(10)).await;
    }

    for _ in 0..10 {
        let scrape = timeout(HANGS, scrape(server.address)).await;
        assert_eq!(scrape.expect("a response during the attack").code, 200);
        assert!(server.connections() > MAX_CONNECTIONS / 2, "the attack continues");
    }
}
