//! The exporter's HTTP server with the polls of a simulated cluster, and a browser that shows its pages.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Runtime;

use common::browser::Browser;
use common::simulated_cluster::Cluster;
use common::web::{self, HOUR, Server};
use rce_analysis::history::History;
use rce_analysis::poll_result::{AnalysisSettings, PollResult, analyze};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::time::MonotonicTime;

pub(super) const CLUSTER_PAGE: &str = "/clusters/orders";

/// The simulated time between two polls.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);

/// How long ago the first poll was. It leaves room for the later polls of a test.
const FIRST_POLL_AGE: Duration = Duration::from_secs(600);

pub(super) struct Site {
    pub(super) browser: Browser,
    /// The runtime is dropped before the server, whose task panics if it outlives its channels.
    runtime: Runtime,
    pub(super) server: Server,
    history: History,
    polled_at: MonotonicTime,
}

impl Site {
    /// Serves the cluster `orders`. Returns `None` where no browser is installed.
    pub(super) fn start() -> Option<Self> {
        let browser = Browser::start()?;
        browser.set_window(1200, 900, false);

        let runtime = Runtime::new().unwrap();
        let server = runtime.block_on(web::start(&["orders"], web::limits(), false));
        let polled_at = web::now().minus(FIRST_POLL_AGE);
        Some(Self { browser, runtime, server, history: History::default(), polled_at })
    }

    /// Polls a cluster so many times, and serves the last result.
    pub(super) fn poll(&mut self, cluster: &Cluster, polls: usize) {
        for _ in 0..polls {
            self.poll_and_change(cluster, |_| {});
        }
    }

    /// Polls a cluster, and serves the result with a change.
    pub(super) fn poll_and_change(&mut self, cluster: &Cluster, change: impl FnOnce(&mut PollResult)) {
        self.polled_at = self.polled_at.plus(INTERVAL);
        let cluster = cluster.clone().later(self.polled_at.duration_since(cluster.time()));
        let settings =
            AnalysisSettings { cluster: "orders".into(), interval: INTERVAL, ..Default::default() };
        let mut result =
            analyze(&settings, &cluster.replies(), &mut self.history, self.polled_at, Duration::ZERO);

        // With this interval, the result does not become stale during a test.
        result.interval = HOUR;
        change(&mut result);
        self.server.results[0].send_replace(Some(Arc::new(result)));
    }

    /// Opens a page that refreshes only in [`Self::refresh`].
    pub(super) fn open(&self, path: &str) {
        self.open_with_timer(path);
        self.browser.eval("window.refreshNow = refresh; refresh = () => {}; true");
    }

    pub(super) fn open_with_timer(&self, path: &str) {
        self.browser.open(&format!("http://{}{path}", self.server.address));
    }

    /// Lets the page refresh itself now, and waits for the end of that.
    pub(super) fn refresh(&self) {
        self.browser.eval("refreshNow()");
    }

    pub(super) fn stop_server(&mut self) {
        self.server.stop.take().unwrap().send(()).unwrap();
        self.runtime.block_on(&mut self.server.done).unwrap();
    }

    pub(super) fn use_phone(&self) {
        self.browser.set_window(390, 844, false);
    }

    /// Lists the texts of the visible elements that match a selector.
    pub(super) fn list_texts(&self, selector: &str) -> Vec<String> {
        let visible =
            format!("[...document.querySelectorAll({selector:?})].filter((it) => it.checkVisibility())");
        serde_json::from_value(self.browser.eval(&format!("{visible}.map((it) => it.innerText)"))).unwrap()
    }

    /// Audits the open page on a desktop and on a phone, in light and in dark. If `PAGE_PICTURES` names a directory, it saves
    /// screenshots there, which begin at the element `from`.
    pub(super) fn audit(&self, name: &str, from: &str) {
        for (width, height, is_dark) in [(390, 844, true), (1200, 900, false)] {
            self.browser.set_window(width, height, is_dark);
            if let Ok(directory) = std::env::var("PAGE_PICTURES") {
                let picture = self.browser.take_screenshot(from, "footer + *", height);
                std::fs::write(Path::new(&directory).join(format!("{name}-{width}.webp")), picture).unwrap();
            }
            self.browser.assert_no_problems(name);
        }
    }
}

/// Ends nodes, and lets all their peers flag them as FAIL.
pub(super) fn fail_nodes(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    cluster
}

#[track_caller]
pub(super) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}

#[track_caller]
pub(super) fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} is in:\n{text}");
}
