//! The page of a cluster in a real browser, in four situations: on a desktop and on a phone, in light and dark. The clusters are simulated,
//! because the charts need half an hour.
//!
//! `SCREENSHOTS=1` renews the pictures in docs/images.

use std::path::Path;

use common::browser::Browser;
use common::exporter::Exporter;
use common::real_servers::free_port;
use common::simulated_cluster::Cluster;
use common::working_cluster::{MB, add_lag, poll_until, poll_with_pings, simulate_work};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::{ClusterStatus, render_cluster_page, render_incident_page};

/// The suffix of a window's name, and its width and height.
const WINDOWS: [(&str, u32, u32); 2] = [("", 1200, 900), ("-phone", 390, 844)];

/// Greatest height of a picture.
const MAX_HEIGHT: u32 = 2000;

/// Seconds for which the small clusters are polled.
const END: u64 = 1800;

fn lose_third_shard(mut cluster: Cluster) -> Cluster {
    for node in ["m3", "r3"] {
        cluster = cluster.kill(node).seen_by_all(node, FailureFlag::Fail);
    }
    cluster
}

fn to_status(result: &PollResult) -> ClusterStatus<'_> {
    ClusterStatus {
        name: "orders",
        labels: &result.labels,
        result: Some(result),
        now: result.view.polled_at.into(),
    }
}

/// Shows a page in place of the open one.
fn show(browser: &Browser, html: &str) {
    let html = serde_json::json!(html);
    browser.eval(&format!(
        "document.body.replaceWith(new DOMParser().parseFromString({html}, 'text/html').body)"
    ));
}

fn find_bottom(browser: &Browser, selector: &str) -> f64 {
    let bottom = format!("document.querySelector({selector:?}).getBoundingClientRect().bottom + scrollY");
    browser.eval(&bottom).as_f64().expect(selector)
}

/// Saves the page on a desktop, up to the element `end`, if `SCREENSHOTS` is set.
pub(super) fn save_picture(browser: &Browser, name: &str, end: &str) {
    if std::env::var_os("SCREENSHOTS").is_some() {
        let (_, width, height) = WINDOWS[0];
        browser.set_window(width, height, false);

        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("docs/images/page-{name}.webp"));
        std::fs::write(file, browser.take_screenshot("body", end, MAX_HEIGHT)).expect("written");
    }
}

#[test]
fn first_screen_has_the_four_signals_or_the_first_command_of_a_p1() {
    let Some(browser) = Browser::start() else { return };
    let exporter = Exporter::start(&[&format!("127.0.0.1:{}", free_port())]);
    // This page has the stylesheet, and does not refresh.
    browser.open(&format!("http://{}/runbooks", exporter.address));

    let work = |second| simulate_work(3, second);
    let lagging = |second: u64| add_lag(work(second), second.saturating_sub(END - 420) * MB / 20);
    let dying = |second| if second < END - 120 { work(second) } else { lose_third_shard(work(second)) };
    let situations = [
        ("healthy", "ok", "#signals", poll_with_pings(END, 30, work)),
        ("lagging-replica", "P2", "#signals", poll_until(END, 30, lagging)),
        ("dead-shard", "P1", ".command", poll_until(END, 30, dying)),
        ("100-shards", "ok", "#signals", poll_until(240, 60, |second| simulate_work(100, second))),
    ];

    for (name, verdict, on_first_screen, result) in situations {
        show(&browser, &render_cluster_page(&to_status(&result)));
        assert_eq!(browser.text("#verdict .badge"), verdict, "{}", browser.text("#verdict"));

        for (size, width, height) in WINDOWS {
            for (is_dark, scheme) in [(false, ""), (true, "-dark")] {
                let name = format!("{name}{size}{scheme}");
                browser.set_window(width, height, is_dark);

                browser.assert_no_problems(&name);
                assert!(find_bottom(&browser, on_first_screen) < height.into(), "{name}");
            }
        }
    }
}

#[test]
fn record_of_an_outage_has_its_cost_on_the_first_screen() {
    let Some(browser) = Browser::start() else { return };
    let exporter = Exporter::start(&[&format!("127.0.0.1:{}", free_port())]);
    browser.open(&format!("http://{}/runbooks", exporter.address));
    let result = poll_until(360, 5, |second| match second {
        120..230 => lose_third_shard(simulate_work(3, second)),
        _ => simulate_work(3, second),
    });

    show(&browser, &render_incident_page(&to_status(&result), &result.incidents[0]));
    save_picture(&browser, "incident", "#markdown");

    assert!(browser.text("#verdict").contains("commands failed"), "{}", browser.text("#verdict"));
    for (size, width, height) in WINDOWS {
        browser.set_window(width, height, false);
        browser.assert_no_problems(&format!("incident{size}"));
        assert!(find_bottom(&browser, "#verdict") < height.into(), "{size}");
    }
}
