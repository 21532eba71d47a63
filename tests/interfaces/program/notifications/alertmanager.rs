//! A real Alertmanager with the configuration that `export` writes, which sends to mocks of the services.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};

use itertools::Itertools;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::export::export;
use common::notification_services::{start_mail_server, start_webhook};
use common::real_servers::{await_that, end, free_port};
use common::tools::run;

/// What a service has got.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) title: String,
    /// The text, followed by the links that are not part of it.
    pub(super) text: String,
    /// The field that shows the priority, or that the alert is resolved.
    pub(super) level: String,
    /// The key of the incident in PagerDuty.
    pub(super) incident: String,
}

impl Message {
    /// The service and the message; `None` for Opsgenie's updates, which repeat a message.
    fn from_request(path: &str, body: &str) -> Option<(&'static str, Self)> {
        let body: Value = serde_json::from_str(body).unwrap();
        let read =
            |pointer: &str| body.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();

        let (service, prefix, [title, text, level]) = match path.split('/').nth(1)? {
            "slack" => ("slack", "/attachments/0", ["title", "text", "color"]),
            "teams" => ("teams", "/attachments/0/content/body", ["0/text", "1/text", "0/color"]),
            "webhook" => {
                ("webhook", "", ["commonAnnotations/headline", "commonAnnotations/finding", "status"])
            }
            "pagerduty" => ("pagerduty", "/payload", ["summary", "custom_details/firing", "severity"]),
            _ if path.contains("/message") || path.contains("/description") => return None,
            _ => ("opsgenie", "", ["message", "description", "priority"]),
        };

        let [title, mut text, mut level] = [title, text, level].map(|key| read(&format!("{prefix}/{key}")));
        text.extend(["/links/0/href", "/links/1/href"].map(|link| format!("\n{}", read(link))));
        if read("/event_action") == "resolve" || path.contains("/close") {
            level = "resolved".to_owned();
        }
        Some((service, Self { title, text, level, incident: read("/dedup_key") }))
    }

    fn from_mail(mail: &str) -> Self {
        let subject = mail.lines().find_map(|line| line.strip_prefix("Subject: ")).unwrap();
        Self {
            title: subject.to_owned(),
            text: mail.split_once("\n\n").unwrap().1.to_owned(),
            level: String::new(),
            incident: String::new(),
        }
    }
}

pub(super) struct Alertmanager {
    pub(super) address: String,
    /// What `export` has printed.
    pub(super) printed: String,
    services: &'static [&'static str],
    messages: Arc<Mutex<BTreeMap<&'static str, Vec<Message>>>>,
    child: Child,
    dir: TempDir,
}

impl Alertmanager {
    pub(super) fn start(program: &str, services: &'static [&'static str]) -> Self {
        Self::start_with(program, services, |config| config)
    }

    /// Starts Alertmanager with a change to the configuration of `export`.
    pub(super) fn start_with(
        program: &str,
        services: &'static [&'static str],
        change: fn(String) -> String,
    ) -> Self {
        let messages = Arc::<Mutex<BTreeMap<_, Vec<_>>>>::default();
        let by_http = Arc::clone(&messages);
        let by_mail = Arc::clone(&messages);
        let mock = start_webhook(move |path, body| {
            let Some((service, message)) = Message::from_request(path, body) else { return };
            by_http.lock().unwrap().entry(service).or_default().push(message);
        });
        let smtp = start_mail_server(move |mail| {
            by_mail.lock().unwrap().entry("email").or_default().push(Message::from_mail(mail));
        });

        let dir = tempfile::tempdir().unwrap();
        let flags =
            format!("out --receiver {} --email-to a@example.com --smtp-server {smtp}", services.join(","));
        let (code, printed) = export(dir.path(), &flags);
        assert_eq!(code, 0, "{printed}");

        for line in printed.lines().filter(|line| line.starts_with("To do: write ")) {
            let path = line.rsplit(' ').next().unwrap();
            let (service, kind) = path.rsplit('/').next().unwrap().split_once('.').unwrap();
            let secret = if kind == "url" { format!("http://{mock}/{service}") } else { "KEY".into() };
            let end = if line.contains("without a line end") { "" } else { "\n" };
            fs::write(path, secret + end).unwrap();
        }

        let file = dir.path().join("out/alertmanager.yml");
        let without_waiting = change(fs::read_to_string(&file).unwrap()).lines().map(shorten_wait).join("\n");
        let urls = json!({
            "pagerduty_url": format!("http://{mock}/pagerduty"),
            "opsgenie_api_url": format!("http://{mock}/opsgenie/"),
        });
        fs::write(&file, format!("global: {urls}\n{without_waiting}\n")).unwrap();

        let address = format!("127.0.0.1:{}", free_port());
        let child = Command::new(program)
            .current_dir(dir.path())
            .args(["--config.file=out/alertmanager.yml", "--storage.path=data", "--cluster.listen-address="])
            .arg(format!("--web.listen-address={address}"))
            .stderr(fs::File::create(dir.path().join("log")).unwrap())
            .spawn()
            .unwrap();
        let this = Self { address, printed, services, messages, child, dir };
        await_that("Alertmanager listens", || TcpStream::connect(&this.address).is_ok());
        this
    }

    /// Posts alerts, and returns the message of each service about them.
    pub(super) fn send(&self, alerts: &[Value]) -> BTreeMap<&'static str, Message> {
        let url = format!("http://{}/api/v2/alerts", self.address);
        let body = json!(alerts).to_string();
        run("curl", &["-sSf", "--retry", "5", &url, "-H", "Content-Type: application/json", "-d", &body]);
        self.await_messages()
    }

    /// Takes the next message of each service.
    pub(super) fn await_messages(&self) -> BTreeMap<&'static str, Message> {
        await_that("each service has a message", || {
            self.messages.lock().unwrap().len() == self.services.len()
        });

        let messages = std::mem::take(&mut *self.messages.lock().unwrap());
        messages.into_iter().map(|(service, all)| (service, all.into_iter().exactly_one().unwrap())).collect()
    }
}

impl Drop for Alertmanager {
    fn drop(&mut self) {
        end(&mut self.child);
        eprintln!("{}", fs::read_to_string(self.dir.path().join("log")).unwrap_or_default());
    }
}

fn shorten_wait(line: &str) -> String {
    match line.split_once(": ") {
        Some((key, _)) if ["group_wait", "group_interval"].contains(&key.trim()) => format!("{key}: 2s"),
        _ => line.to_owned(),
    }
}
