//! `ok-to-stop --exporter` with what can stand between the command and an exporter: a proxy, or another program.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::thread::JoinHandle;

use crate::common::real_servers::has_loopback;

const CLUSTERS: &str = r#"{"clusters":[{"name":"orders"}]}"#;

/// Runs the command, and returns its exit code and all its output.
fn ask(url: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let output = command.args(["ok-to-stop", "--exporter", url, "127.0.0.1:1"]).env_clear().output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Accepts a connection, and returns it with the lines of its request.
fn accept(listener: &TcpListener) -> (TcpStream, Vec<String>) {
    let (stream, _) = listener.accept().unwrap();
    let lines = BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
    let lines = lines.collect();
    (stream, lines)
}

/// Replies to the two requests of the command as Envoy does: it refuses HTTP/1.0, sends chunks, and closes no connection.
fn start_proxy(listener: TcpListener) -> JoinHandle<Vec<(TcpStream, Vec<String>)>> {
    std::thread::spawn(move || {
        let mut open = Vec::new();
        for (status, body) in [("200 OK", CLUSTERS), ("409 Conflict", "No: the last copy would stop.\n")] {
            let (mut stream, request) = accept(&listener);
            if !request[0].ends_with(" HTTP/1.1") {
                stream.write_all(b"HTTP/1.1 426 Upgrade Required\r\nContent-Length: 0\r\n\r\n").unwrap();
                break;
            }

            let (first, rest) = body.split_at(10);
            let chunks = format!("a\r\n{first}\r\n{:x}\r\n{rest}\r\n0\r\n\r\n", rest.len());
            let head = format!("HTTP/1.1 {status}\r\nTransfer-Encoding: chunked\r\nConnection: keep-alive");
            stream.write_all(format!("{head}\r\n\r\n{chunks}").as_bytes()).unwrap();
            open.push((stream, request));
        }
        open
    })
}

/// Runs the command with a server that sends these bytes and closes the connection.
fn ask_server(response: Vec<u8>) -> (i32, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://admin:s3cret@{}", listener.local_addr().unwrap());
    // The command may close the connection before it has read everything.
    let server = std::thread::spawn(move || drop(accept(&listener).0.write_all(&response)));

    let (code, output) = ask(&url);
    server.join().unwrap();

    assert!(!output.contains("s3cret"), "{output}");
    (code, output)
}

fn has_header(request: &[String], name: &str, value: &str) -> bool {
    let mut headers = request.iter().filter_map(|line| line.split_once(": "));
    headers.any(|(found_name, found_value)| found_name.eq_ignore_ascii_case(name) && found_value == value)
}

#[test]
fn gets_the_answer_through_a_proxy_that_refuses_http_1_0() {
    for host in ["127.0.0.1", "[::1]"] {
        if host == "[::1]" && !has_loopback("::1") {
            return;
        }

        let listener = TcpListener::bind(format!("{host}:0")).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let proxy = start_proxy(listener);

        let answer = ask(&format!("http://admin:s3%40cret@{address}/redis/"));
        assert_eq!(answer, (1, "No: the last copy would stop.\n".to_owned()));

        let connections = proxy.join().unwrap();
        assert_eq!(connections[0].1[0], "GET /redis/api/v1/clusters HTTP/1.1");
        for (_, request) in &connections {
            assert!(has_header(request, "Host", &address), "{request:?}");
            assert!(has_header(request, "Authorization", "Basic YWRtaW46czNAY3JldA=="), "{request:?}");
        }
    }
}

#[test]
fn refuses_a_response_that_is_too_large() {
    let body = vec![b' '; (64 << 20) + 1];

    let (code, message) = ask_server([&b"HTTP/1.1 200 OK\r\n\r\n"[..], &body].concat());

    assert_eq!(code, 3);
    assert!(message.len() < 200, "{message:.200}");
    assert!(message.contains("a body of more than 67108864 bytes"), "{message:.200}");
}

#[test]
fn refuses_a_response_that_is_cut_off() {
    let response = b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{\"clusters\":[]}";

    let (code, message) = ask_server(response.into());

    assert_eq!(code, 3, "{message}");
    assert!(message.contains("end of file before message length reached"), "{message}");
}

#[test]
fn suggests_https_if_the_server_does_not_speak_http() {
    let tls_alert = b"\x15\x03\x03\x00\x02\x02\x32";
    for response in [&tls_alert[..], b""] {
        let (code, message) = ask_server(response.into());
        assert_eq!(code, 3, "{message}");
        assert!(message.contains("does not speak HTTP: is it https?"), "{message}");
    }
}
