//! What the file does to requests: passwords, rate limit, headers; and what happens when it changes.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use common::web::{Server, ask, get, limits, now, result, start_with_web_config};

/// A web configuration file in a temporary directory.
struct File(TempDir);

impl File {
    fn new(yaml: &str) -> Self {
        let this = Self(TempDir::with_prefix("rce-web-").unwrap());
        std::fs::write(this.path(), yaml).unwrap();
        this
    }

    fn path(&self) -> PathBuf {
        self.0.path().join("web.yml")
    }

    /// Replaces the file in one step, as `mv` does.
    fn replace(&self, yaml: &str) {
        let new = self.0.path().join("new");
        std::fs::write(&new, yaml).unwrap();
        std::fs::rename(new, self.path()).unwrap();
    }
}

fn user(name: &str, password: &str) -> String {
    format!("{name}: {}", bcrypt::hash(password, 4).unwrap())
}

fn users(users: &[String]) -> String {
    format!("basic_auth_users: {{{}}}\n", users.join(", "))
}

fn basic(pair: &str) -> String {
    format!("Authorization: Basic {}\r\n", STANDARD.encode(pair))
}

async fn code(server: &Server, path: &str, pair: &str) -> u16 {
    ask(server, "GET", path, &basic(pair)).await.code
}

async fn serve(file: &Path) -> Server {
    start_with_web_config(file, limits()).await
}

#[tokio::test]
async fn accepts_only_requests_with_user_and_password() {
    let file = File::new(&users(&[user("alice", "won:der"), user("bob", "builder")]));
    let server = serve(&file.path()).await;

    for path in ["/metrics", "/", "/api/v1/sd", "/runbooks/split_brain", "/nothing"] {
        let answer = get(&server, path).await;
        assert_eq!(answer.code, 401, "{path}");
        assert_eq!(
            answer.header("www-authenticate"),
            Some("Basic realm=\"redis-cluster-exporter\", charset=\"UTF-8\"")
        );
        assert_eq!(answer.text(), "401: user and password are wanted\n");
    }

    for (pair, wanted) in [
        ("alice:won:der", 200),
        ("bob:builder", 200),
        ("alice:builder", 401),
        ("alice:", 401),
        ("Alice:won:der", 401),
        ("carol:builder", 401),
        ("alice", 401),
        ("alice:won:der", 200),
    ] {
        assert_eq!(code(&server, "/metrics", pair).await, wanted, "{pair}");
    }

    let text = server.own_metrics();
    let refused = "rediscluster_exporter_http_requests_total{handler=\"/metrics\",code=\"401\"} 6\n";
    assert!(text.contains(refused), "{text}");
}

/// Probes have no password.
#[tokio::test]
async fn health_checks_return_only_the_status_without_a_password() {
    let file = File::new(&users(&[user("alice", "wonder")]));
    let server = serve(&file.path()).await;

    let ready = get(&server, "/-/ready").await;
    assert_eq!(ready.code, 503);
    assert_eq!(ready.text(), "503 Service Unavailable\n");

    server.results[0].send_replace(Some(result("a", now())));
    for path in ["/-/ready", "/-/healthy"] {
        let answer = get(&server, path).await;
        assert_eq!(answer.code, 200, "{path}");
        assert_eq!(answer.text(), "200 OK\n", "{path}");
    }

    assert_eq!(ask(&server, "POST", "/-/ready", "").await.code, 405);
    assert_eq!(ask(&server, "POST", "/-/reload", "").await.code, 401);
}

#[tokio::test]
async fn applies_changed_file_to_the_next_request() {
    let file = File::new(&users(&[user("alice", "wonder")]));
    let server = serve(&file.path()).await;
    assert_eq!(code(&server, "/metrics", "alice:wonder").await, 200);

    file.replace(&users(&[user("alice", "land")]));
    assert_eq!(code(&server, "/metrics", "alice:wonder").await, 401);
    assert_eq!(code(&server, "/metrics", "alice:land").await, 200);

    // The file is written in place, and not renamed.
    std::fs::write(file.path(), users(&[user("bob", "builder")])).unwrap();
    assert_eq!(code(&server, "/metrics", "alice:land").await, 401);
    assert_eq!(code(&server, "/metrics", "bob:builder").await, 200);
}

/// An empty file counts as invalid, because files are empty while they are being written.
#[tokio::test]
async fn keeps_configuration_when_the_new_file_is_invalid() {
    let file = File::new(&users(&[user("alice", "wonder")]));
    let server = serve(&file.path()).await;
    let last_success = |successful: u8| {
        let text = server.own_metrics();
        let line = format!("rediscluster_exporter_web_config_last_reload_successful {successful}\n");
        assert!(text.contains(&line), "{text}");

        let name = "rediscluster_exporter_web_config_last_reload_success_timestamp_seconds ";
        let timestamp = text.lines().find(|line| line.starts_with(name));
        timestamp.unwrap().to_owned()
    };
    let start = last_success(1);

    for bad in ["", "basic_auth_users: {}", "basic_auth_users: {bob: x}", "{", "nothing: 1"] {
        file.replace(bad);
        assert_eq!(code(&server, "/metrics", "alice:wonder").await, 200, "{bad}");
        assert_eq!(get(&server, "/metrics").await.code, 401, "{bad}");
        assert_eq!(last_success(0), start, "{bad}");
    }

    std::fs::remove_file(file.path()).unwrap();
    assert_eq!(code(&server, "/metrics", "alice:wonder").await, 200);
    assert_eq!(last_success(0), start);

    file.replace(&users(&[user("bob", "builder")]));
    assert_eq!(code(&server, "/metrics", "bob:builder").await, 200);
    assert_ne!(last_success(1), start);
}

#[tokio::test]
async fn adds_headers_that_a_response_does_not_have() {
    let file = File::new(
        "http_server_config: {headers: {X-Frame-Options: deny, X-XSS-Protection: 1, Content-Security-Policy: x, Strict-Transport-Security: max-age=1}}",
    );
    let server = serve(&file.path()).await;

    for path in ["/metrics", "/nothing"] {
        let answer = get(&server, path).await;
        for (name, value) in [
            ("x-frame-options", "deny"),
            ("x-xss-protection", "1"),
            ("content-security-policy", "x"),
            ("strict-transport-security", "max-age=1"),
            ("x-content-type-options", "nosniff"),
        ] {
            assert_eq!(answer.header(name), Some(value), "{path} {name}");
        }
    }

    let landing = get(&server, "/").await;
    assert!(landing.header("content-security-policy").unwrap().starts_with("default-src 'none'"));

    file.replace("");
    assert_eq!(get(&server, "/metrics").await.header("x-frame-options"), None);
}

#[tokio::test]
async fn refuses_requests_above_the_rate_limit() {
    let file = File::new("rate_limit: {interval: 1h, burst: 2}");
    let server = serve(&file.path()).await;

    let mut codes = Vec::new();
    for _ in 0..4 {
        codes.push(get(&server, "/metrics").await.code);
    }

    assert_eq!(codes, [200, 200, 429, 429]);
    assert_eq!(get(&server, "/metrics").await.header("retry-after"), Some("3600"));
    assert_eq!(get(&server, "/-/healthy").await.code, 200);

    // Only a change of the rate limit itself refills it.
    file.replace("rate_limit: {interval: 1h, burst: 2}\nhttp_server_config: {http2: false}");
    assert_eq!(get(&server, "/metrics").await.code, 429);

    file.replace("rate_limit: {interval: 1h, burst: 1}");
    assert_eq!(get(&server, "/metrics").await.code, 200);

    file.replace("rate_limit: {interval: 0, burst: 0}");
    assert_eq!(get(&server, "/metrics").await.code, 200);
}

/// Half of the other clients send an incomplete request, and half a wrong password.
#[tokio::test]
async fn serves_scrape_while_others_try_passwords() {
    let file = File::new(&users(&[user("alice", "wonder")]));
    let server = serve(&file.path()).await;
    assert_eq!(code(&server, "/metrics", "alice:wonder").await, 200);

    let mut hostile = Vec::new();
    for n in 0..60 {
        let mut stream = TcpStream::connect(server.address).await.unwrap();
        let password = basic(&format!("alice:{n}"));
        let end = if n % 2 == 0 { "" } else { "\r\n" };
        stream.write_all(format!("GET / HTTP/1.1\r\nHost: x\r\n{password}{end}").as_bytes()).await.unwrap();
        hostile.push(stream);
    }

    for _ in 0..20 {
        assert_eq!(code(&server, "/metrics", "alice:wonder").await, 200);
    }
}
