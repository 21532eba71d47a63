//! Mocks on loopback of the services to which Alertmanager sends notifications. They run until the test ends.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::spawn;

/// Starts a server that passes each connection to `serve`, one after the other. Returns its address.
fn listen(serve: impl Fn(TcpStream) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bind");
    let address = listener.local_addr().expect("address").to_string();
    spawn(move || {
        for stream in listener.incoming().flatten() {
            serve(stream);
        }
    });
    address
}

/// Starts an HTTP server that passes path and body of each request to `record`.
pub fn start_webhook(record: impl Fn(&str, &str) + Send + 'static) -> String {
    listen(move |stream| {
        if let Some((path, body)) = read_request(stream) {
            record(&path, &body);
        }
    })
}

/// Starts a mail server that passes each decoded message to `record`.
pub fn start_mail_server(record: impl Fn(&str) + Send + 'static) -> String {
    listen(move |stream| {
        if let Some(mail) = read_mail(stream) {
            record(&mail);
        }
    })
}

/// Reads and acknowledges one request; returns its path and body.
fn read_request(mut stream: TcpStream) -> Option<(String, String)> {
    let mut reader = BufReader::new(stream.try_clone().ok()?);
    let mut path = String::new();
    let mut length = 0;
    for line in reader.by_ref().lines() {
        let line = line.ok()?;
        if line.is_empty() {
            break;
        }
        if path.is_empty() {
            path = line.split(' ').nth(1)?.to_owned();
        } else if let Some((name, value)) = line.split_once(": ")
            && name.eq_ignore_ascii_case("content-length")
        {
            length = value.parse().ok()?;
        }
    }

    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;

    stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok").ok()?;
    Some((path, String::from_utf8(body).ok()?))
}

fn read_mail(mut stream: TcpStream) -> Option<String> {
    let mut lines = BufReader::new(stream.try_clone().ok()?).lines().map_while(Result::ok);
    let mut mail = None;

    stream.write_all(b"220 mock\r\n").ok()?;
    while let Some(command) = lines.next() {
        if command == "DATA" {
            stream.write_all(b"354 go on\r\n").ok()?;
            let data = lines.by_ref().take_while(|line| line != ".");
            // A dot at the beginning of a line is sent twice.
            let unescaped = data.map(|line| line.strip_prefix('.').unwrap_or(&line).to_owned() + "\r\n");
            mail = Some(unescaped.collect::<String>());
        }
        stream.write_all(if command == "QUIT" { b"221 bye\r\n" } else { b"250 ok\r\n" }).ok()?;
    }

    let (head, body) = mail.as_ref()?.split_once("\r\n\r\n")?;
    let body = quoted_printable::decode(body, quoted_printable::ParseMode::Robust).ok()?;
    Some(format!("{head}\n\n{}", String::from_utf8_lossy(&body)).replace("\r\n", "\n"))
}
