//! Runs an HTTP server as a process, and sends it requests on a persistent connection.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use flate2::read::GzDecoder;
use tempfile::TempDir;

use common::process_usage::{self, Usage};
use common::real_servers::{end, free_port};

/// A running program, which is killed when dropped.
pub(crate) struct Daemon {
    child: Child,
    dir: TempDir,
    client: Client,
}

/// A persistent connection; it is opened again after an error.
pub(crate) struct Client {
    address: String,
    http: Option<BufReader<TcpStream>>,
}

/// Headers of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// No special headers.
    Plain,
    /// The headers of Prometheus: OpenMetrics preferred to text, with gzip.
    Prometheus,
}

impl Form {
    fn headers(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Prometheus => {
                "Accept: application/openmetrics-text;version=1.0.0;q=0.6,text/plain;version=0.0.4;q=0.3,*/*;q=0.2\r\n\
                 Accept-Encoding: gzip\r\n"
            }
        }
    }
}

pub(crate) struct Page {
    /// The body as received.
    pub(crate) body: Vec<u8>,
    gzipped: bool,
}

impl Page {
    /// The decompressed text.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        let read = if self.gzipped {
            GzDecoder::new(&self.body[..]).read_to_string(&mut text)
        } else {
            (&self.body[..]).read_to_string(&mut text)
        };
        read.expect("UTF-8");
        text
    }
}

impl Daemon {
    /// Starts the program, and waits until `ready` can be fetched. `command` gets a directory for its files and the
    /// listen address.
    pub(crate) fn start(
        command: impl FnOnce(&TempDir, &str) -> Command,
        ready: &str,
        within: Duration,
    ) -> Self {
        let dir = TempDir::with_prefix("rce-bench-").expect("temporary directory");
        let address = format!("127.0.0.1:{}", free_port());
        let log = File::create(dir.path().join("log")).expect("log file");
        let mut command = command(&dir, &address);
        let child = command.stdout(Stdio::null()).stderr(log).spawn().expect("the program starts");
        let mut this = Self { child, dir, client: Client { address, http: None } };

        let until = Instant::now() + within;
        while this.client.get(ready, Form::Plain).is_none() {
            assert!(Instant::now() < until, "not ready within {within:?}:\n{}", this.log());
            sleep(Duration::from_millis(20));
        }
        this
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// The address at which the program listens.
    pub(crate) fn address(&self) -> &str {
        &self.client.address
    }

    /// What the program has written to standard error so far.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }

    /// The resources that the program has used so far.
    pub(crate) fn usage(&self) -> Usage {
        Usage::of(self.child.id())
    }

    /// Resets the peak memory of the program.
    pub(crate) fn forget_peak(&self) {
        process_usage::forget_peak(self.child.id());
    }

    /// Fetches a page, on a new connection if the server has closed the old one.
    pub(crate) fn page(&mut self, path: &str, form: Form) -> Page {
        let page = self.client.get(path, form).or_else(|| self.client.get(path, form));
        page.unwrap_or_else(|| panic!("no response to {path}:\n{}", self.log()))
    }

    /// Another client with its own connection.
    pub(crate) fn client(&self) -> Client {
        Client { address: self.client.address.clone(), http: None }
    }

    /// Fetches `/metrics`.
    pub(crate) fn metrics(&mut self, form: Form) -> Page {
        self.page("/metrics", form)
    }
}

impl Client {
    /// Fetches a page. Returns `None` without a complete response with code 200; the next request then uses a new connection.
    pub(crate) fn get(&mut self, path: &str, form: Form) -> Option<Page> {
        let page = self.try_get(path, form);
        if page.is_none() {
            self.http = None;
        }
        page
    }

    fn try_get(&mut self, path: &str, form: Form) -> Option<Page> {
        if self.http.is_none() {
            let stream = TcpStream::connect(&self.address).ok()?;
            stream.set_nodelay(true).ok()?;
            stream.set_read_timeout(Some(Duration::from_secs(60))).ok()?;
            self.http = Some(BufReader::new(stream));
        }

        let http = self.http.as_mut()?;
        let request = format!("GET {path} HTTP/1.1\r\nHost: {}\r\n{}\r\n", self.address, form.headers());
        http.get_mut().write_all(request.as_bytes()).ok()?;

        let mut line = String::new();
        http.read_line(&mut line).ok()?;
        let is_ok = line.split(' ').nth(1) == Some("200");

        let mut length = None;
        let mut gzipped = false;
        loop {
            line.clear();
            http.read_line(&mut line).ok()?;
            let Some((name, value)) = line.trim_end().split_once(": ") else { break };
            if name.eq_ignore_ascii_case("content-length") {
                length = value.parse().ok();
            }
            gzipped |= name.eq_ignore_ascii_case("content-encoding") && value == "gzip";
        }

        let body = match length {
            Some(length) => {
                let mut body = vec![0; length];
                http.read_exact(&mut body).ok()?;
                body
            }
            None => chunks(http)?,
        };
        is_ok.then_some(Page { body, gzipped })
    }
}

/// Reads a chunked body.
fn chunks(http: &mut BufReader<TcpStream>) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    let mut line = String::new();
    loop {
        line.clear();
        http.read_line(&mut line).ok()?;
        let length = usize::from_str_radix(line.trim_end(), 16).ok()?;

        let begins = body.len();
        body.resize(begins + length + 2, 0);
        http.read_exact(&mut body[begins..]).ok()?;
        body.truncate(begins + length);

        if length == 0 {
            return Some(body);
        }
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// The value of a metric that has one sample.
pub(crate) fn sample(text: &str, name: &str) -> f64 {
    let of = |line: &str| line.strip_prefix(name)?.rsplit_once(' ')?.1.parse().ok();
    text.lines().find_map(of).unwrap_or_else(|| panic!("no {name} in\n{text}"))
}

/// Number of series in an exposition.
pub(crate) fn series(text: &str) -> usize {
    text.lines().filter(|line| !line.starts_with('#')).count()
}

/// The quantile of sorted values.
pub(crate) fn quantile(ascending: &[f64], share: f64) -> f64 {
    ascending[((ascending.len() as f64 * share) as usize).min(ascending.len() - 1)]
}
