//! An HTTP client with a persistent connection, as Prometheus has.

use std::io::{BufRead, BufReader, Error, ErrorKind, Read, Result, Write};
use std::net::TcpStream;
use std::time::Duration;

/// Longer than any response takes.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A client of one server.
pub struct Client {
    address: String,
    connection: Option<BufReader<TcpStream>>,
}

/// A complete response.
#[derive(Default)]
pub struct Response {
    /// Status code.
    pub code: u16,
    /// Body as received, compressed or not.
    pub body: Vec<u8>,
}

impl Client {
    /// A client of the server at `host:port`. It connects for the first request.
    pub fn new(address: &str) -> Self {
        Self { address: address.to_owned(), connection: None }
    }

    /// Sends a GET on the persistent connection. If the server has closed the connection, connects again, once.
    pub fn get(&mut self, path: &str, headers: &str) -> Result<Response> {
        let request = self.request(path, headers);
        if let Some(connection) = self.connection.take()
            && let Ok(response) = self.send(connection, &request)
        {
            return Ok(response);
        }

        let connection = self.connect()?;
        self.send(connection, &request)
    }

    /// Sends a GET on a new connection.
    pub fn get_once(&self, path: &str, headers: &str) -> Result<Response> {
        let request = self.request(path, &format!("{headers}Connection: close\r\n"));
        send(&mut self.connect()?, &request)
    }

    fn request(&self, path: &str, headers: &str) -> String {
        format!("GET {path} HTTP/1.1\r\nHost: {}\r\n{headers}\r\n", self.address)
    }

    fn connect(&self) -> Result<BufReader<TcpStream>> {
        let stream = TcpStream::connect(&self.address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(BufReader::new(stream))
    }

    /// Sends a request and keeps the connection, unless that fails.
    fn send(&mut self, mut connection: BufReader<TcpStream>, request: &str) -> Result<Response> {
        let response = send(&mut connection, request)?;
        self.connection = Some(connection);
        Ok(response)
    }
}

fn send(stream: &mut BufReader<TcpStream>, request: &str) -> Result<Response> {
    stream.get_mut().write_all(request.as_bytes())?;

    let mut line = String::new();
    stream.read_line(&mut line)?;
    let invalid = |line: &str| Error::new(ErrorKind::InvalidData, format!("not an HTTP response: {line:?}"));
    let code = line.split(' ').nth(1).and_then(|code| code.parse().ok()).ok_or_else(|| invalid(&line))?;

    let mut length = 0;
    loop {
        line.clear();
        stream.read_line(&mut line)?;
        let Some((name, value)) = line.trim_end().split_once(": ") else { break };
        if name.eq_ignore_ascii_case("content-length") {
            length = value.parse().map_err(|_| invalid(&line))?;
        }
    }

    let mut body = vec![0; length];
    stream.read_exact(&mut body)?;
    Ok(Response { code, body })
}
