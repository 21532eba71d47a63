//! Runs a real Prometheus and queries its HTTP API.

use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use super::real_servers::{end, free_port};

/// A running Prometheus that scrapes every second. It is killed when dropped.
pub struct Prometheus {
    child: Child,
    address: String,
    _dir: TempDir,
}

impl Prometheus {
    /// Scrapes targets, given as job and address; several targets may share a job.
    pub fn start(targets: &[(&str, &str)]) -> Self {
        Self::with_rules(targets, "")
    }

    /// Like [`Self::start`], with a rule file.
    pub fn with_rules(targets: &[(&str, &str)], rules: &str) -> Self {
        Self::with_rules_and_jobs(targets, rules, &[])
    }

    /// Like [`Self::with_rules`], with more entries for `scrape_configs`.
    pub fn with_rules_and_jobs(targets: &[(&str, &str)], rules: &str, more_jobs: &[Value]) -> Self {
        let dir = TempDir::with_prefix("rce-prometheus-").expect("temporary directory");
        let mut config = "global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}\n\
                          rule_files: [rules.yml]\nscrape_configs:\n"
            .to_owned();

        let mut jobs: Vec<&str> = targets.iter().map(|(job, _)| *job).collect();
        jobs.dedup();
        for job in jobs {
            let of_job: Vec<_> =
                targets.iter().filter(|(of, _)| *of == job).map(|(_, target)| *target).collect();
            let of_job = of_job.join("', '");
            config += &format!("  - {{job_name: {job}, static_configs: [{{targets: ['{of_job}']}}]}}\n");
        }
        for job in more_jobs {
            config += &format!("  - {job}\n");
        }

        std::fs::write(dir.path().join("rules.yml"), rules).expect("rules");
        Self::launch(dir, &config)
    }

    /// Scrapes this address every 4 s over TLS, verified by this certificate authority, with Prometheus' default protocols.
    pub fn over_tls(address: &str, authority: &Path) -> Self {
        let dir = TempDir::with_prefix("rce-prometheus-").expect("temporary directory");
        let config = format!(
            "scrape_configs:\n  - job_name: tls\n    scrape_interval: 4s\n    scrape_timeout: 4s\n    \
            scheme: https\n    tls_config: {{ca_file: {}, server_name: localhost}}\n    \
            static_configs: [{{targets: ['{address}']}}]\n",
            authority.display()
        );
        Self::launch(dir, &config)
    }

    fn launch(dir: TempDir, config: &str) -> Self {
        std::fs::write(dir.path().join("prometheus.yml"), config).expect("configuration");

        let address = format!("127.0.0.1:{}", free_port());
        let mut command = Command::new("prometheus");
        command.current_dir(dir.path()).arg(format!("--web.listen-address={address}"));
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("prometheus");
        Self { child, address, _dir: dir }
    }

    /// The response to an instant query, head and body; empty while Prometheus does not respond.
    pub fn query(&self, expression: &str) -> String {
        let escaped: String = expression.bytes().map(|byte| format!("%{byte:02X}")).collect();
        get(&self.address, &format!("/api/v1/query?query={escaped}"), "*/*").unwrap_or_default()
    }

    /// Whether the query has one result and its value is 1.
    pub fn is_one(&self, expression: &str) -> bool {
        self.query(expression).trim_end().ends_with(r#","1"]}]}}"#)
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// The response to a GET request, head and body.
pub fn get(address: &str, path: &str, accept: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {address}\r\nAccept: {accept}\r\n\r\n").ok()?;
    std::io::read_to_string(stream).ok()
}
