//! Runs the alerting chain with the shipped files: two exporters, Prometheus with `deploy/prometheus/pair.yml` and the
//! alert rules, Alertmanager with `alerts/alertmanager.example.yml`.

use std::fmt::Write as _;
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use super::receiver::Receiver;
use common::exporter::Exporter;
use common::real_servers::{await_that, end, free_port};
use common::scrape_jobs::export_jobs;

/// The Prometheus program: `RCE_PROMETHEUS`, or the installed one.
pub(crate) fn prometheus_program() -> String {
    std::env::var("RCE_PROMETHEUS").unwrap_or_else(|_| "prometheus".into())
}

/// The Alertmanager program: `RCE_ALERTMANAGER`, or the installed one, which has this name in Debian.
pub(crate) fn alertmanager_program() -> String {
    std::env::var("RCE_ALERTMANAGER").unwrap_or_else(|_| "prometheus-alertmanager".into())
}

/// Configuration of every cluster. Checks that always fire in a test environment are disabled: all nodes run on one host,
/// without a memory limit. A failover is reported for a minute only, so that the test need not wait a quarter of an hour.
const CLUSTER: &str = "limits: { failover_recent_seconds: 1m }, \
     checks: { failure_domain_risk: { enabled: false }, config_risky: { enabled: false } }";

/// Name and seed of each cluster.
pub(crate) type Clusters<'a> = [(&'a str, &'a str)];

/// The configuration of both exporters.
fn exporter_config(clusters: &Clusters<'_>) -> String {
    let mut text = String::from("clusters:\n");
    for (name, seed) in clusters {
        writeln!(text, "  - {{ name: {name}, seeds: [\"{seed}\"], {CLUSTER} }}").expect("a string");
    }
    text
}

/// The running chain. All programs end when it is dropped.
pub(crate) struct AlertingChain {
    /// Records the notifications.
    pub(crate) receiver: Receiver,
    exporters: [Exporter; 2],
    clusters: Mutex<Vec<(String, String)>>,
    prometheus: String,
    alertmanager: String,
    children: Vec<Child>,
    dir: TempDir,
}

/// A shipped file with replaced parts; fails if one of them does not occur.
fn shipped_file_with(file: &str, changes: &[(&str, String)]) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    let mut text = fs::read_to_string(path).expect("a file of the repository");
    for (from, to) in changes {
        assert!(text.contains(from), "{file} has no {from}");
        text = text.replace(from, to);
    }
    text
}

impl AlertingChain {
    /// Starts the chain for these clusters, and returns when Prometheus has scraped both exporters.
    pub(crate) fn start(clusters: &Clusters<'_>, full: bool) -> Self {
        Self::start_with_scrapes(clusters, full, None)
    }

    /// Like [`Self::start`], with the jobs that `export` writes for a choice of `--scrape`.
    pub(crate) fn start_with_scrapes(clusters: &Clusters<'_>, full: bool, choice: Option<&str>) -> Self {
        let dir = TempDir::with_prefix("rce-paging-").expect("temporary directory");
        let receiver = Receiver::start();
        let yaml = exporter_config(clusters);

        let every = ["--poll.interval", "5s", "--poll.timeout", "2s"];
        let exporters = [0, 1].map(|_| Exporter::with_file_and(&yaml, &every));
        let [prometheus, alertmanager] = [0, 1].map(|_| format!("127.0.0.1:{}", free_port()));

        let to = |path: &str| format!("http://{}/{path}", receiver.address);
        let routes = shipped_file_with(
            "alerts/alertmanager.example.yml",
            &[
                ("http://pager.example/p1", to("p1")),
                ("http://chat.example/p2", to("p2")),
                ("http://tickets.example/p3", to("p3")),
                // Tickets are sent now, not after five minutes.
                (
                    "group_wait: 5m\n      group_interval: 1h",
                    "group_wait: 30s\n      group_interval: 1m".into(),
                ),
                // Notifications about resolved alerts are sent at the group interval.
                ("group_interval: 5m", "group_interval: 1m".into()),
                ("group_interval: 1m", format!("group_interval: {}s", if full { 60 } else { 15 })),
            ],
        );

        let targets = exporters.each_ref().map(|one| format!("\"{}\"", one.address)).join(", ");
        let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("alerts");
        let mut scraping = shipped_file_with(
            "deploy/prometheus/pair.yml",
            &[
                ("\"exporter-1:19121\", \"exporter-2:19121\"", targets),
                ("\"alertmanager-1:9093\", \"alertmanager-2:9093\"", format!("\"{alertmanager}\"")),
                ("../../alerts", rules.display().to_string()),
            ],
        );

        if let Some(choice) = choice {
            let jobs = export_jobs(choice, &exporters.each_ref().map(|one| &*one.address));
            scraping.truncate(scraping.find("scrape_configs:").expect("the last section"));
            scraping += &format!("scrape_configs: {}\n", Value::from(jobs));
        }

        fs::write(dir.path().join("alertmanager.yml"), routes).expect("configuration");
        fs::write(dir.path().join("prometheus.yml"), scraping).expect("configuration");

        let start = |program: String, words: &[&str]| {
            let log = fs::File::create(dir.path().join(format!("{}.log", words[0].len()))).expect("log");
            let mut command = Command::new(program);
            command.current_dir(dir.path()).args(words).stdout(Stdio::null()).stderr(log);
            command.spawn().expect("the program starts")
        };
        let children = vec![
            start(
                alertmanager_program(),
                &[
                    "--config.file=alertmanager.yml",
                    "--storage.path=alertmanager",
                    "--cluster.listen-address=",
                    &format!("--web.listen-address={alertmanager}"),
                ],
            ),
            start(
                prometheus_program(),
                &[
                    "--config.file=prometheus.yml",
                    "--storage.tsdb.path=prometheus",
                    &format!("--web.listen-address={prometheus}"),
                ],
            ),
        ];

        let clusters = clusters.iter().map(|(name, seed)| ((*name).to_owned(), (*seed).to_owned())).collect();
        let clusters = Mutex::new(clusters);
        let this = Self { receiver, exporters, clusters, prometheus, alertmanager, children, dir };

        await_that("Alertmanager is ready", || get(&this.alertmanager, "/-/ready").is_some());
        await_that("Prometheus is ready", || get(&this.prometheus, "/-/ready").is_some());
        await_that("Prometheus has scraped both exporters", || {
            let found =
                this.json(&this.prometheus, "/api/v1/query?query=count(rediscluster_exporter_build_info)");
            found["data"]["result"][0]["value"][1] == "2"
        });

        this
    }

    /// Adds a cluster to the configuration of both exporters, or removes it.
    pub(crate) fn watch(&self, name: &str, seed: Option<&str>) {
        let mut clusters = self.clusters.lock().expect("no panic while it is held");
        clusters.retain(|(other, _)| other != name);
        if let Some(seed) = seed {
            clusters.push((name.to_owned(), seed.to_owned()));
        }

        let pairs: Vec<_> = clusters.iter().map(|(name, seed)| (&**name, &**seed)).collect();
        let yaml = exporter_config(&pairs);
        for exporter in &self.exporters {
            exporter.reload(&yaml);
        }
    }

    /// One of the two exporters.
    pub(crate) fn exporter(&self, index: usize) -> &Exporter {
        &self.exporters[index]
    }

    /// Changes the configuration of Alertmanager, and waits until it is loaded.
    pub(crate) fn change_routes(&self, change: impl FnOnce(&mut Value)) {
        let file = self.dir.path().join("alertmanager.yml");
        let mut config = serde_saphyr::from_str(&fs::read_to_string(&file).expect("a file")).expect("YAML");

        change(&mut config);
        fs::write(file, config.to_string()).expect("configuration");

        common::tools::run(
            "curl",
            &["-sSf", "-X", "POST", &format!("http://{}/-/reload", self.alertmanager)],
        );
    }

    /// Sends a signal to the first `count` exporters.
    pub(crate) fn signal_exporters(&self, count: usize, signal: &str) {
        for exporter in self.exporters.iter().take(count) {
            exporter.signal(signal);
        }
    }

    /// Names of a cluster's firing alerts, from Prometheus.
    pub(crate) fn firing(&self, cluster: &str) -> Vec<String> {
        let answer = self.json(&self.prometheus, "/api/v1/alerts");
        let alerts = answer["data"]["alerts"].as_array().expect("alerts").iter();
        let of = |alert: &&Value| alert["labels"]["redis_cluster"] == cluster && alert["state"] == "firing";
        names(alerts.filter(of))
    }

    /// Names of a cluster's alerts that fire but are inhibited, from Alertmanager.
    pub(crate) fn inhibited(&self, cluster: &str) -> Vec<String> {
        let answer = self.json(&self.alertmanager, "/api/v2/alerts");
        let alerts = answer.as_array().expect("alerts").iter();
        let of = |alert: &&Value| {
            alert["labels"]["redis_cluster"] == cluster && alert["status"]["state"] == "suppressed"
        };
        names(alerts.filter(of))
    }

    fn json(&self, address: &str, path: &str) -> Value {
        let (_, body) = get(address, path).unwrap_or_else(|| panic!("no response from {address}{path}"));
        serde_json::from_str(&body).unwrap_or_default()
    }

    /// Versions of Prometheus and Alertmanager.
    pub(crate) fn versions() -> String {
        let version = |program: String| {
            let output = Command::new(program).arg("--version").output().expect("a version");
            let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
            text.split(" (").next().unwrap_or_default().replace(", version", "")
        };
        format!("{} and {}", version(prometheus_program()), version(alertmanager_program()))
    }
}

impl Drop for AlertingChain {
    fn drop(&mut self) {
        for child in &mut self.children {
            end(child);
        }
    }
}

fn names<'a>(alerts: impl Iterator<Item = &'a Value>) -> Vec<String> {
    let mut names: Vec<_> =
        alerts.filter_map(|alert| Some(alert["labels"]["alertname"].as_str()?.to_owned())).collect();
    names.sort();
    names.dedup();
    names
}

/// One GET request: status and body.
pub(crate) fn get(address: &str, path: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(10))).ok()?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").ok()?;
    let text = std::io::read_to_string(stream).ok()?;
    let (head, body) = text.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned()))
}
