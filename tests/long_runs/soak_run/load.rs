//! Sends scrapes and page requests at a constant rate, whether or not the exporter keeps up, and records response times
//! and incomplete responses.

use std::collections::BTreeMap;
use std::io::Read;
use std::thread::sleep;
use std::time::{Duration, Instant};

use flate2::read::GzDecoder;

use super::Over;
use common::client::{Client, Response};

/// Scrapes per second of each scraper.
pub(crate) const PER_SCRAPER: u32 = 50;
/// Number of scrapers, each with a persistent connection.
pub(crate) const SCRAPERS: u32 = 4;
/// Pages and API requests per second.
pub(crate) const PAGES: u32 = 10;
/// A client that is later than this skips requests: real scrapers do not send them in a burst.
const TOO_LATE: Duration = Duration::from_secs(1);
/// Only one of this number of gzipped bodies is decompressed, because that costs more than serving them.
const UNPACKED: usize = 10;

const OPENMETRICS: &str = "Accept: application/openmetrics-text; version=1.0.0\r\n";
const GZIP: &str = "Accept-Encoding: gzip\r\n";

/// A request that is repeated.
pub(crate) struct Request {
    /// Name in the report.
    pub(crate) name: &'static str,
    path: &'static str,
    headers: [&'static str; 2],
    /// Whether it uses a new connection.
    fresh: bool,
    /// End of the decompressed body.
    end: &'static str,
}

const fn scrape(name: &'static str, headers: [&'static str; 2], fresh: bool, end: &'static str) -> Request {
    Request { name, path: "/metrics", headers, fresh, end }
}

const fn page(name: &'static str, headers: [&'static str; 2], fresh: bool, end: &'static str) -> Request {
    Request { name, path: name, headers, fresh, end }
}

/// Requests of a scraper, sent in turn: mostly those of Prometheus.
pub(crate) const SCRAPES: [Request; 5] = [
    scrape("OpenMetrics, gzip", [OPENMETRICS, GZIP], false, "# EOF\n"),
    scrape("text, gzip", ["", GZIP], false, "\n"),
    scrape("OpenMetrics, gzip, new connection", [OPENMETRICS, GZIP], true, "# EOF\n"),
    scrape("text", ["", ""], false, "\n"),
    scrape("OpenMetrics, new connection", [OPENMETRICS, ""], true, "# EOF\n"),
];

/// Requests of people and scripts, sent in turn.
pub(crate) const VISITS: [Request; 8] = [
    page("/", ["", GZIP], false, "</html>"),
    page("/-/healthy", ["", ""], true, "healthy\n"),
    page("/clusters/soak", ["", ""], false, "</html>"),
    page("/api/v1/clusters", ["", ""], true, "}"),
    page("/api/v1/clusters/soak", ["", GZIP], false, "}"),
    page("/api/v1/clusters/soak/events", ["", ""], false, "}"),
    page("/runbooks/split_brain", ["", ""], true, "\n"),
    page("/api/v1/sd", ["", ""], false, "]"),
];

/// Results of one kind of request.
#[derive(Default)]
pub(crate) struct Tally {
    /// Response times of complete responses in microseconds, until the last byte; on a new connection they include the
    /// connect.
    pub(crate) took: Vec<u32>,
    /// Total size of the bodies in bytes.
    pub(crate) bytes: u64,
    /// Errors of all other requests.
    pub(crate) failures: Vec<String>,
}

/// Results by name of the request.
pub(crate) type Tallies = BTreeMap<&'static str, Tally>;

/// Sends `requests` in turn, `rate` a second, until `over` is set.
pub(crate) fn ask(address: &str, requests: &'static [Request], rate: u32, over: &Over) -> Tallies {
    let mut client = Client::new(address);
    let mut tallies = Tallies::new();
    let mut due = Instant::now();
    for (number, request) in requests.iter().cycle().enumerate() {
        due += Duration::from_secs(1) / rate;
        sleep(due.saturating_duration_since(Instant::now()));
        if over.is() {
            break;
        }
        if due.elapsed() > TOO_LATE {
            due = Instant::now();
        }

        let headers = request.headers.concat();
        let begun = Instant::now();
        let answer = if request.fresh {
            client.get_once(request.path, &headers)
        } else {
            client.get(request.path, &headers)
        };
        let took = begun.elapsed();

        let tally = tallies.entry(request.name).or_default();
        let checked = answer
            .map_err(|error| error.to_string())
            .and_then(|answer| request.check(answer, number / requests.len()));
        match checked {
            Ok(bytes) => {
                tally.took.push(took.as_micros() as u32);
                tally.bytes += bytes as u64;
            }
            Err(why) => tally.failures.push(format!("{:.3}: {why}", super::now())),
        }
    }

    tallies
}

impl Request {
    /// Checks a response and returns the size of its body.
    fn check(&self, answer: Response, turn: usize) -> Result<usize, String> {
        let Response { code, body } = answer;
        let bytes = body.len();
        if code != 200 {
            return Err(format!("{code}: {}", String::from_utf8_lossy(&body)));
        }

        let text = if body.starts_with(&[0x1f, 0x8b]) {
            if !turn.is_multiple_of(UNPACKED) {
                return Ok(bytes);
            }
            let mut text = Vec::new();
            GzDecoder::new(&*body).read_to_end(&mut text).map_err(|error| format!("gzip: {error}"))?;
            text
        } else {
            body
        };

        if text.trim_ascii_end().ends_with(self.end.trim_ascii_end().as_bytes()) {
            Ok(bytes)
        } else {
            Err(format!("{bytes} bytes that do not end with {:?}", self.end))
        }
    }
}
