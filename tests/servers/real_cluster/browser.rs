//! The status pages in a real browser, for a real cluster: findings are visible, links work, commands can be copied; by
//! mouse and keyboard, in light and dark, on a phone, and without JavaScript.
//!
//! `SCREENSHOTS=1` renews the screenshots in docs/images.

use std::path::Path;

use crate::campaign::bus::BusRelays;
use common::browser::Browser;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, free_port, server};
use common::real_servers::{id, set};
use common::scenario::analyze;
use common::simulated_cluster;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::{ClusterStatus, render_cluster_page, render_start_page};

/// Width and height of the window.
const DESKTOP: (u32, u32) = (1200, 900);
const PHONE: (u32, u32) = (390, 844);

/// Greatest height of a screenshot.
const MAX_HEIGHT: u32 = 1500;

/// An exporter that watches several clusters, and a browser that shows its pages.
struct BrowserTest {
    browser: Browser,
    exporter: Exporter,
}

impl BrowserTest {
    fn open(&self, path: &str) {
        self.browser.open(&format!("http://{}{path}", self.exporter.address));
    }

    /// Waits until the page shows a finding of this check.
    fn wait_for_finding(&self, check: &str) {
        self.browser.until(check, &format!("document.querySelector('#check-{check}')"));
    }

    /// Waits until a refresh has changed the findings: their ages grow.
    fn wait_for_refresh(&self) {
        let text = "document.querySelector('#findings').textContent";
        self.browser.eval(&format!("window.old = {text}"));
        self.browser.until("a refresh", &format!("{text} !== window.old"));
    }

    /// Audits the open page in both colour schemes and in both sizes.
    fn audit(&self, name: &str) {
        for ((width, height), size) in [(DESKTOP, ""), (PHONE, "-phone")] {
            for (dark, scheme) in [(false, ""), (true, "-dark")] {
                let name = format!("{name}{size}{scheme}");
                self.browser.set_window(width, height, dark);
                self.browser.assert_no_problems(&name);
            }
        }
        self.browser.set_window(DESKTOP.0, DESKTOP.1, false);
    }

    /// Saves a screenshot from the top of the first element to the top of the second, if `SCREENSHOTS` is set.
    fn save_screenshot(&self, name: &str, from: &str, to: &str) {
        if std::env::var_os("SCREENSHOTS").is_some() {
            let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("docs/images/{name}.webp"));
            std::fs::write(file, self.browser.take_screenshot(from, to, MAX_HEIGHT)).expect("written");
        }
    }
}

#[test]
fn findings_are_visible_and_their_commands_can_be_copied() {
    if !available(&server()) {
        return;
    }
    let Some(browser) = Browser::start() else { return };

    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let small = Cluster::of(1, 0).boot();
    let bus = BusRelays::start(&cluster);

    for (n, node) in (0..300).zip(cluster.nodes().iter().take(3).cycle()) {
        // Each key belongs to one primary; the other two reject it.
        cluster.cli(node, &["SET", &format!("key:{n}"), "value"]);
    }

    let seeds = [
        ("orders", cluster.primary(0).to_owned()),
        ("sessions", small.primary(0).to_owned()),
        ("archive", format!("127.0.0.1:{}", free_port())),
    ];
    let mut yaml = "clusters:\n".to_owned();
    for (name, seed) in seeds {
        yaml += &format!("  - {{ name: {name}, seeds: [\"{seed}\"] }}\n");
    }
    let stage = BrowserTest { browser, exporter: Exporter::with_file(&yaml) };
    stage.browser.set_window(DESKTOP.0, DESKTOP.1, false);

    check_healthy_cluster(&stage);
    check_open_slot(&stage, &cluster);
    check_hung_node(&stage, &cluster);
    check_split_brain(&stage, &cluster, &bus);
    check_incident(&stage);
    check_keyboard(&stage);
    check_without_scripts(&stage);
    check_large_pages(&stage);
    check_stopped_exporter(stage);
}

fn check_healthy_cluster(stage: &BrowserTest) {
    let browser = &stage.browser;
    stage.open("/");
    browser.until(
        "the unreachable cluster is listed first",
        "document.querySelector('tbody tr').innerText.includes('archive')",
    );

    browser.click("a[href='./clusters/orders']");
    browser.until(
        "the cluster's page",
        "location.pathname === '/clusters/orders' && document.querySelector('#verdict.ok')",
    );
    // The mouse has no effect before the script is loaded.
    browser.until("the page is complete", "document.readyState === 'complete'");

    assert_eq!(browser.eval("document.querySelectorAll('.matrix td.ok').length"), 36);
    browser.click("#slots summary");
    await_that("the slots below the mouse are named", || {
        browser.point_at("#verdict");
        browser.point_at("#slots path");
        browser.text("#slot-info").starts_with("slots 0-5460")
    });
    stage.audit("page-idle");
}

fn check_open_slot(stage: &BrowserTest, cluster: &Cluster) {
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    let source_id = id(cluster, source);
    let target_id = id(cluster, target);
    stage.open("/clusters/orders");
    // A reload of the page would delete this variable.
    stage.browser.eval("window.same = true");

    assert_eq!(cluster.cli(target, &["CLUSTER", "SETSLOT", "42", "IMPORTING", &source_id]), "OK");
    assert_eq!(cluster.cli(source, &["CLUSTER", "SETSLOT", "42", "MIGRATING", &target_id]), "OK");

    let is_shown = "document.querySelector('.map .open path') && window.same";
    stage.browser.until("the open slot, without a reload", is_shown);
    assert!(stage.browser.text("#slots").contains(&format!("migrating from {source} to {target}")));
    stage.audit("page-open-slot");

    for node in [target, source] {
        assert_eq!(cluster.cli(node, &["CLUSTER", "SETSLOT", "42", "STABLE"]), "OK");
    }
    stage.browser.until("the slot is closed", "!document.querySelector('.map .open')");
}

fn check_hung_node(stage: &BrowserTest, cluster: &Cluster) {
    let node = cluster.replica(2);
    stage.open("/clusters/orders");

    cluster.stop(node);
    stage.browser.until("the matrix shows the hanging node", "document.querySelector('.matrix .silent')");
    stage.wait_for_finding("node_failed");
    // The matrix is folded once all nodes agree on the failure.
    stage.browser.until("the matrix is folded", "document.querySelector('#views-folded')");
    stage.browser.eval("document.querySelector('#views-folded').open = true");
    let views = stage.browser.text("#views");
    assert!(views.contains(&format!("{node}\tunreachable: no complete reply within 900 ms")), "{views}");
    assert!(stage.browser.text("#shards").contains("unreachable: timeout"));
    stage.audit("page-hung-node");

    cluster.resume(node);
    let is_gone = "!document.querySelector('.matrix .silent, .matrix .failed')";
    stage.browser.until("the node replies again", is_gone);
}

fn check_split_brain(stage: &BrowserTest, cluster: &Cluster, bus: &BusRelays) {
    let browser = &stage.browser;
    let cut = cluster.primary(0);
    let candidate = cluster.replica(0);
    set(cluster, cut, "cluster-node-timeout", "60000");

    // The commands of this exporter lack the temporary path of a configuration file, so the screenshots show its page.
    let flags = ["--cluster.name", "orders", "--poll.interval", "1s", candidate];
    let without_file = Exporter::with_flags_through(&[], &flags);
    stage.open("/clusters/orders");

    bus.isolate(&[cut]);

    stage.wait_for_finding("split_brain");
    // The hash tag puts the key into slot 0.
    await_that("the isolated primary accepts writes", || {
        cluster.cli(cut, &["SET", "{06S}split", "x"]) == "OK"
    });
    browser.until(
        "split_brain is listed first",
        "document.querySelector('.finding').id === 'check-split_brain'",
    );
    browser.until(
        "the matrix shows who flags whom",
        "document.querySelectorAll('.matrix .failed').length === 5",
    );
    assert!(browser.text("#verdict").starts_with("P1 orders\n"), "{}", browser.text("#verdict"));
    assert!(browser.text("#slots").contains("claimed by"));

    // A refresh neither swallows a click nor closes what the user has opened.
    let summary = "#evidence-split_brain-0 > summary";
    browser.click_slowly(summary, || stage.wait_for_refresh());
    stage.wait_for_refresh();
    assert_eq!(browser.eval("document.querySelector('#evidence-split_brain-0').open"), true);
    assert!(browser.text("#evidence-split_brain-0").contains(candidate));
    browser.click(summary);

    let button = "#check-split_brain button.copy";
    let command = browser.eval(&format!("document.querySelector({button:?}).dataset.copy"));
    browser.click_slowly(button, || stage.wait_for_refresh());
    browser.until(
        "the button confirms the copy",
        &format!("document.querySelector({button:?}).innerText.startsWith('Copied')"),
    );
    let save = format!("redis-cluster-exporter repair save {cut} keys-");
    let line = command.as_str().expect("a command line");
    assert!(line.starts_with(&save), "{command}");
    assert!(!line.contains("--yes"), "{command}");
    assert_eq!(browser.clipboard(), command);

    browser.until(
        "the button is as before",
        &format!("!document.querySelector({button:?}).innerText.startsWith('Copied')"),
    );
    stage.audit("page-split-brain");

    browser.set_window(PHONE.0, PHONE.1, false);
    let bottom = format!("document.querySelector({button:?}).getBoundingClientRect().bottom + scrollY");
    assert!(browser.eval(&bottom).as_f64().unwrap() < PHONE.1.into(), "the first command needs scrolling");

    browser.open(&format!("http://{}/clusters/orders", without_file.address));
    stage.wait_for_finding("split_brain");
    assert!(!browser.text("#findings").contains("--config.file"), "{}", browser.text("#findings"));
    browser.set_window(DESKTOP.0, DESKTOP.1, false);
    stage.save_screenshot("page-split-brain", "body", "#check-split_brain + *, #shards");
    stage.save_screenshot("page-split-brain-views", "#slots", "#load");

    stage.open("/");
    stage.audit("page-fleet");
    stage.save_screenshot("page-fleet", "body", "footer + *");

    stage.open("/clusters/orders");
    browser.click("#check-split_brain a.runbook");
    browser.until("the runbook", "location.pathname === '/runbooks/split_brain'");
    browser.until("its text", "document.body?.innerText.includes('Common mistakes') === true");
    stage.audit("page-runbook");
}

/// The split brain is an incident as soon as its alert is due.
fn check_incident(stage: &BrowserTest) {
    let browser = &stage.browser;
    stage.open("/clusters/orders");
    browser.until("the incident is listed", "document.querySelector('.incident')");
    // The findings above the incident change their height from poll to poll, so a click could miss.
    browser.eval("document.querySelector('.incident').open = true");
    stage.audit("page-incidents");

    let path = browser.eval("document.querySelector('.incident a').pathname");
    stage.open(path.as_str().unwrap());
    assert!(browser.text("#timeline-1").contains("split_brain: Split brain"), "{}", browser.text("body"));
    stage.audit("page-open-incident");

    browser.eval("document.querySelector('#markdown button').focus()");
    browser.press("Enter");
    browser.until("copied", "document.querySelector('#markdown button').innerText.startsWith('Copied')");
    assert!(browser.clipboard().starts_with("## Incident in orders\n"));
}

/// Simulated clusters of 12 and 100 nodes whose last shard has failed, and as many clusters on the start page.
fn check_large_pages(stage: &BrowserTest) {
    // This page has the stylesheet, and does not refresh.
    stage.open("/runbooks");
    let long_name = Address::new("orders-leader-5.orders-leader-headless.production.svc.cluster.local", 6379);
    for size in [12, 100] {
        let primary = format!("m{}", size / 2);
        let replica = format!("r{}", size / 2);
        let healthy = simulated_cluster::Cluster::healthy(size / 2, 1).at(&primary, &long_name);
        let mut broken = healthy.clone();
        for node in [&primary, &replica] {
            broken = broken.kill(node).seen_by_all(node, FailureFlag::Fail);
        }

        let broken_result = analyze(&broken).0;
        let healthy_result = analyze(&healthy).0;
        let now = broken_result.view.polled_at.into();
        let mut fleet = vec![
            ClusterStatus {
                name: "sessions",
                labels: &healthy_result.labels,
                result: Some(&healthy_result),
                now
            };
            size.into()
        ];
        fleet[0] = ClusterStatus {
            name: "orders",
            labels: &broken_result.labels,
            result: Some(&broken_result),
            now,
        };

        let cluster_page = render_cluster_page(&fleet[0]);
        let start_page = render_start_page(&fleet, &Default::default(), false);
        for (name, html) in [("nodes", cluster_page), ("clusters", start_page)] {
            let page = format!("new DOMParser().parseFromString({}, 'text/html')", serde_json::json!(html));
            stage.browser.eval(&format!("document.body.replaceWith({page}.body)"));

            stage.audit(&format!("page-{size}-{name}"));
            let height = stage.browser.eval("document.body.scrollHeight").as_u64().unwrap();
            assert!(height < 5800, "{size} {name}: {height} px");
        }
    }
}

fn check_keyboard(stage: &BrowserTest) {
    let browser = &stage.browser;
    stage.open("/clusters/orders");

    browser.press("Tab");
    assert_eq!(browser.eval("document.activeElement.innerText"), "Skip to content");
    let is_visible = browser.eval("document.activeElement.getBoundingClientRect().height > 10");
    assert_eq!(is_visible, true, "the link is invisible");

    browser.press("Enter");
    browser.until("the content has the focus", "document.activeElement.id === 'main'");

    let has_outline = "getComputedStyle(document.activeElement).outlineStyle !== 'none'";
    let mut steps = 0;
    while browser.eval("document.activeElement.matches('button.copy')") != true {
        browser.press("Tab");
        assert_eq!(browser.eval(has_outline), true, "{}", browser.eval("document.activeElement.outerHTML"));
        steps += 1;
        assert!(steps < 50, "no command can be reached by keyboard");
    }

    let command = browser.eval("document.activeElement.dataset.copy");
    browser.press("Enter");
    browser.until("copied", "document.activeElement.innerText.startsWith('Copied')");
    assert_eq!(command, browser.clipboard());
}

fn check_without_scripts(stage: &BrowserTest) {
    let browser = &stage.browser;
    browser.allow_scripts(false);
    stage.open("/clusters/orders");

    assert!(browser.text("#check-split_brain").contains("repair save"));
    assert_eq!(browser.eval("getComputedStyle(document.querySelector('button.copy')).display"), "none");
    assert_eq!(browser.eval("document.querySelector('meta[http-equiv=refresh]')?.content"), "30");

    browser.allow_scripts(true);
}

fn check_stopped_exporter(stage: BrowserTest) {
    let BrowserTest { browser, exporter } = stage;
    browser.open(&format!("http://{}/clusters/orders", exporter.address));

    assert!(exporter.terminate().success());

    browser.until(
        "the page says that it is out of date",
        "document.getElementById('freshness').innerText.startsWith('Not refreshed since')",
    );
    assert!(browser.text("#verdict").contains("orders"), "the page has lost its content");
}
