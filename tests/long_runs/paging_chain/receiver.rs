//! A webhook that records the notifications of Alertmanager.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::Value;

use common::notification_services::start_webhook;

/// An alert that started to fire, or was resolved.
#[derive(Clone, Debug)]
pub(crate) struct Notice {
    /// Time of arrival.
    pub(crate) at: Instant,
    /// Number of the notification.
    pub(crate) notification: usize,
    /// Path of the webhook: `/p1`.
    pub(crate) route: String,
    /// True if it fires, false if it is resolved.
    pub(crate) firing: bool,
    /// The alert in Alertmanager's JSON.
    pub(crate) alert: Value,
}

impl Notice {
    /// A label; empty if the alert has none of that name.
    pub(crate) fn label(&self, name: &str) -> &str {
        self.alert["labels"][name].as_str().unwrap_or_default()
    }

    /// An annotation; empty if the alert has none of that name.
    pub(crate) fn annotation(&self, name: &str) -> &str {
        self.alert["annotations"][name].as_str().unwrap_or_default()
    }
}

#[derive(Default)]
struct Log {
    notifications: usize,
    is_firing: BTreeMap<String, bool>,
    notices: Vec<Notice>,
}

/// The webhook, which runs until the test ends.
pub(crate) struct Receiver {
    /// Listen address.
    pub(crate) address: String,
    log: Arc<Mutex<Log>>,
}

impl Receiver {
    /// Starts the webhook.
    pub(crate) fn start() -> Self {
        let book = Arc::<Mutex<Log>>::default();
        let writer = Arc::clone(&book);
        let address = start_webhook(move |path, body| {
            writer.lock().expect("no panic while it is held").record(path, body);
        });
        Self { address, log: book }
    }

    /// All notices about a cluster since `since`.
    pub(crate) fn notices_about(&self, cluster: &str, since: Instant) -> Vec<Notice> {
        self.notices(since).into_iter().filter(|notice| notice.label("redis_cluster") == cluster).collect()
    }

    /// All notices since `since`.
    pub(crate) fn notices(&self, since: Instant) -> Vec<Notice> {
        let book = self.log.lock().expect("no panic while it is held");
        book.notices.iter().filter(|notice| notice.at >= since).cloned().collect()
    }
}

impl Log {
    /// Records the changed alerts of a notification. Alertmanager repeats the whole group when one alert changes.
    fn record(&mut self, path: &str, body: &str) {
        self.notifications += 1;
        let notification: Value = serde_json::from_str(body).expect("JSON of Alertmanager");
        for alert in notification["alerts"].as_array().expect("alerts") {
            let fingerprint = format!("{path} {}", alert["fingerprint"]);
            let firing = alert["status"] == "firing";
            let before = self.is_firing.insert(fingerprint, firing).unwrap_or(false);
            if before != firing {
                let at = Instant::now();
                let route = path.to_owned();
                let notification = self.notifications;
                self.notices.push(Notice { at, notification, route, firing, alert: alert.clone() });
            }
        }
    }
}
