//! An open page follows the cluster, and shows when it cannot.

use std::sync::Arc;

use super::site::{CLUSTER_PAGE, Site, assert_contains, assert_lacks, fail_nodes};
use common::simulated_cluster::Cluster;

const ICON: &str = "document.querySelector('link[rel=icon]').href";

fn open_healthy_cluster(path: &str) -> Option<Site> {
    let mut site = Site::start()?;
    site.poll(&Cluster::healthy(3, 1), 2);
    site.open(path);
    Some(site)
}

fn kill_shard(site: &mut Site) {
    site.poll(&fail_nodes(Cluster::healthy(3, 1), &["m1", "r1"]), 2);
}

#[test]
fn verdict_and_age_follow_while_text_is_selected() {
    let Some(mut site) = open_healthy_cluster(CLUSTER_PAGE) else { return };
    let poll_time = "[...document.querySelectorAll('p')].find((it) => it.innerText.includes('Last poll')) \
                     .querySelector('time').dateTime";
    let first_time = site.browser.eval(poll_time);
    site.browser.eval("getSelection().selectAllChildren(document.querySelector('main'))");

    kill_shard(&mut site);
    site.refresh();

    assert_eq!(site.browser.text("h1"), "P1 orders");
    assert_ne!(site.browser.eval(poll_time), first_time);
}

#[test]
fn selected_word_stays_selected_while_its_sentence_changes() {
    let Some(mut site) = Site::start() else { return };
    site.poll(&Cluster::healthy(3, 1).unassign(0..=9), 2);
    site.open(CLUSTER_PAGE);
    let select_word = "getSelection().collapse(document.querySelector('#verdict'), 0), find('slots')";
    assert_eq!(site.browser.eval(select_word), true);
    let sentence = "getSelection().anchorNode.data";
    let before = site.browser.eval(sentence);

    site.poll(&Cluster::healthy(3, 1).unassign(0..=99), 2);
    site.refresh();

    assert_eq!(site.browser.eval("getSelection().toString()"), "slots");
    assert_ne!(site.browser.eval(sentence), before);
}

#[test]
fn title_of_a_hidden_tab_follows_even_with_a_long_poll_interval() {
    let Some(mut site) = Site::start() else { return };
    site.poll(&Cluster::healthy(3, 1), 2);
    site.open_with_timer(CLUSTER_PAGE);
    site.browser.eval("Object.defineProperty(document, 'hidden', { value: true }).title");

    kill_shard(&mut site);

    site.browser.until("the new title", "document.title === 'P1 · orders'");
}

#[test]
fn owner_of_the_slots_under_the_pointer_follows_a_failover() {
    let Some(mut site) = Site::start() else { return };
    let damaged = Cluster::healthy(3, 1).unassign(16000..=16009);
    site.poll(&damaged, 2);
    site.open(CLUSTER_PAGE);
    site.browser.point_at(".map path");
    site.browser.until("the owner", "document.querySelector('#slot-info').innerText.includes('10.0.0.1:')");

    site.poll(&damaged.promote("r1"), 1);
    site.refresh();

    assert_lacks(&site.browser.text("#slot-info"), "10.0.0.1:");
}

#[test]
fn page_of_a_stopped_exporter_is_unknown_wherever_it_is_scrolled() {
    let Some(mut site) = open_healthy_cluster(CLUSTER_PAGE) else { return };
    let healthy_icon = site.browser.eval(ICON);
    site.browser.set_window(390, 400, false);
    site.browser.eval("scrollTo(0, document.body.scrollHeight)");

    site.stop_server();
    site.refresh();

    assert_eq!(site.browser.text("h1"), "unknown orders");
    assert_eq!(site.browser.eval("document.title"), "unknown · orders");
    assert_ne!(site.browser.eval(ICON), healthy_icon);
    assert_lacks(&site.browser.text("main"), " ago");

    let warning = site.browser.eval("scrollY > 0 && document.elementFromPoint(195, 10).innerText");
    assert_contains(&warning.to_string(), "Not refreshed since");
    site.browser.discard_errors();
    site.audit("stopped", "body");
}

#[test]
fn list_of_a_stopped_exporter_has_no_healthy_cluster() {
    let Some(mut site) = open_healthy_cluster("/") else { return };

    site.stop_server();
    site.refresh();

    assert_eq!(site.list_texts(".badge"), ["unknown", "unknown"]);
    assert_lacks(&site.browser.text("h1"), "healthy");
    site.browser.discard_errors();
    site.audit("stopped-list", "body");
}

#[test]
fn page_is_current_again_when_its_cluster_returns() {
    let Some(site) = open_healthy_cluster(CLUSTER_PAGE) else { return };
    let healthy_icon = site.browser.eval(ICON);
    let clusters = site.server.clusters.swap(Arc::default());
    site.refresh();
    assert_eq!(site.browser.text("h1"), "unknown orders");
    assert_contains(&site.browser.text("#freshness"), "404");

    site.server.clusters.store(clusters);
    site.refresh();

    assert_eq!(site.browser.text("h1"), "ok orders");
    assert_eq!(site.browser.eval(ICON), healthy_icon);
    assert_eq!(site.browser.text("#freshness"), "");
    assert_lacks(&site.browser.text("main"), "last known");
    assert_contains(&site.browser.text("main"), " ago");
}
