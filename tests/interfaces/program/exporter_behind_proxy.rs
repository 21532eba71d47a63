//! `ok-to-stop --exporter` with what can stand between the command and an exporter: a proxy, or another program.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::thread::JoinHandle;

use common::real_servers::has_loopback;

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
        for (status, body) in [("200 OK", CLUSTERS), ("409 Conflict", "no: the last copy would stop.\n")] {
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
        assert_eq!(answer, (1, "no: the last copy would stop.\n".to_owned()));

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

/// The commands that ask an exporter. Each makes another first request.
const COMMANDS: [&str; 4] = [
    "check",
    "ok-to-stop 127.0.0.1:1",
    "ok-to-stop 127.0.0.1:1 --cluster.name orders",
    "ok-to-stop 127.0.0.1:1 --cluster.name orders --format json",
];

/// Starts a server that gives the same response to all requests, and returns its address.
fn serve_always(status: &str, body: &[u8]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let response = [format!("HTTP/1.1 {status}\r\n\r\n").as_bytes(), body].concat();
    std::thread::spawn(move || {
        loop {
            drop(accept(&listener).0.write_all(&response));
        }
    });
    address
}

/// Runs a command with 256 MiB of memory, as the chart allows. Returns its exit code and its errors.
fn run_with_exporter(words: &str, exporter: &str) -> (Option<i32>, String) {
    let mut command = Command::new("/bin/sh");
    command.args([
        "-c",
        r#"ulimit -d 262144 && exec "$@""#,
        "sh",
        env!("CARGO_BIN_EXE_redis-cluster-exporter"),
    ]);
    let output = command.args(words.split(' ')).args(["--exporter", exporter]).env_clear().output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn error_names_the_cause_that_the_status_shows() {
    for (status, login, wanted) in [
        ("200 OK", "", "Another program listens there."),
        ("302 Found", "", "Redirects are not followed"),
        ("401 Unauthorized", "", "Give a login in the URL"),
        ("401 Unauthorized", "admin:s3cret@", "The user or the password in the URL was refused"),
        ("404 Not Found", "", "or an exporter that is too old"),
        ("503 Service Unavailable", "", "status 503: <p>Hello"),
    ] {
        let address = serve_always(status, b"<p>Hello\n");
        for command in COMMANDS {
            let (code, message) = run_with_exporter(command, &format!("{login}{address}"));

            assert_eq!(code, Some(3), "{status}, {command}: {message}");
            assert!(message.contains(wanted) && !message.contains("s3cret"), "{command}: {message}");
            assert_eq!(message.contains("too old"), status.starts_with("404"), "{command}: {message}");
        }
    }
}

#[test]
fn large_response_of_another_program_gets_a_short_refusal() {
    let numbers = format!("[{}0]", "0,".repeat(30_000_000));
    for body in [numbers.into_bytes(), vec![0xff; 60_000_000]] {
        let address = serve_always("200 OK", &body);
        for command in COMMANDS {
            let (code, message) = run_with_exporter(command, &address);

            assert_eq!(code, Some(3), "{command}: {message:.300}");
            assert!(message.len() < 1000, "{command}: {message:.300}");
        }
    }
}

#[test]
fn script_takes_no_other_web_server_for_a_yes() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/scripts/wait-ok-to-stop");
    for (body, wanted) in [("<p>Hello\n", 2), ("yes: stop 127.0.0.1:1 in orders\n", 0)] {
        let address = serve_always("200 OK", body.as_bytes());

        let output = Command::new(script).args([&address, "orders", "127.0.0.1:1"]).output().unwrap();

        assert_eq!(output.status.code(), Some(wanted), "{output:?}");
    }
}
