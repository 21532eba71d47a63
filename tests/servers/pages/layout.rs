//! Names, runbooks and the page for a wrong address can be read, also on a phone.

use serde_json::json;

use super::site::{CLUSTER_PAGE, Site, assert_contains, fail_nodes};
use super::watched_keys::{build_group, build_list, build_stream, poll_keys};
use common::simulated_cluster::Cluster;
use rce_cluster::model::address::Address;
use rce_diagnosis::checks::CHECKS;

/// A script that lists the runs of letters and digits in the page that are spread over two lines.
const BROKEN_WORDS: &str = "(() => {
  const broken = [];
  const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (texts.nextNode()) {
    if (texts.currentNode.parentElement.closest('.command, .hidden')) continue;
    for (const word of texts.currentNode.data.matchAll(/[a-z0-9]+/gi)) {
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  }
  return broken;
})()";

#[test]
fn spaces_in_names_of_keys_and_groups_stay() {
    let Some(mut site) = Site::start() else { return };

    poll_keys(&mut site, vec![build_stream(" a  b ", vec![build_group("c   d", Some(0))])]);
    site.open(CLUSTER_PAGE);

    assert_eq!(site.browser.text("#keys tbody th"), " a  b ");
    assert_contains(&site.browser.text("#keys"), "group c   d:");
}

#[test]
fn names_break_only_between_their_words_on_a_phone() {
    let Some(mut site) = Site::start() else { return };
    let long_key = "bull:{notifications}:delayed:high_priority_customers:international";
    let stream = build_stream("orders:incoming", vec![build_group("fulfilment_workers", Some(3))]);
    poll_keys(&mut site, vec![build_list(long_key, 1), stream]);
    site.use_phone();

    site.open(CLUSTER_PAGE);
    assert_eq!(site.browser.eval(BROKEN_WORDS), json!([]));
    assert_eq!(site.browser.text("#keys tbody th"), long_key);
    site.audit("long-keys", "#keys");

    let long_host = Address::new("orders5.ordersheadless.production.svc.cluster.internal", 6379);
    site.poll(&Cluster::healthy(3, 1).at("m1", &long_host), 2);
    site.use_phone();

    site.open(CLUSTER_PAGE);
    assert_eq!(site.browser.eval(BROKEN_WORDS), json!([]));
}

#[test]
fn dead_shard_on_a_phone_has_a_menu_and_whole_flags() {
    let Some(mut site) = Site::start() else { return };
    site.poll(&Cluster::healthy(3, 1), 2);
    site.poll(&fail_nodes(Cluster::healthy(3, 1), &["m1", "r1"]), 12);
    site.use_phone();
    site.open(CLUSTER_PAGE);

    let flags = "[...document.querySelectorAll('.command code span')].filter((it) => it.checkVisibility())";
    assert_contains(&site.browser.eval(&format!("{flags}.map((it) => it.innerText)")).to_string(), "--seed");
    assert_eq!(site.browser.eval(&format!("{flags}.filter((it) => it.offsetHeight > 30).length")), 0);
    assert_eq!(site.list_texts(".legend, #finding-events ol, .map, .matrix"), [""; 0]);
    assert!(site.browser.eval("document.body.scrollHeight").as_u64().unwrap() < 6 * 844);

    assert_eq!(site.list_texts("#menu a"), ["Steps", "Shards", "Load", "Incidents", "Changes"]);
    site.browser.click("#menu a[href='#load']");
    site.browser.until("the load is at the top", "Math.abs(load.getBoundingClientRect().top) < 50");
    site.audit("dead-shard", "body");
}

#[test]
fn no_runbook_scrolls_sideways_on_a_phone() {
    let Some(site) = Site::start() else { return };
    site.use_phone();
    site.open("/runbooks");

    let mut too_wide = Vec::new();
    for name in CHECKS.iter().map(|check| check.code).chain(["procedures"]) {
        let show = format!(
            "fetch('/runbooks/{name}', {{ headers: {{ accept: 'text/html' }} }}).then((it) => it.text()).then(updatePage)"
        );
        site.browser.eval(&show);
        if site.browser.eval("main.scrollWidth > main.clientWidth") == true {
            too_wide.push(name);
        }
    }

    assert_eq!(too_wide, [""; 0]);
}

#[test]
fn wrong_address_gets_a_page_that_leads_to_the_clusters() {
    let Some(site) = Site::start() else { return };

    for path in ["/clusters/order", "/clusters/orders/incidents/7", "/runbooks/x", "/status"] {
        site.open(path);

        assert_eq!(site.browser.text("h1"), "Page not found", "{path}");
        assert_eq!(site.browser.eval("document.querySelector('main li a').pathname"), CLUSTER_PAGE);
        assert_eq!(site.browser.eval("performance.getEntriesByType('navigation')[0].responseStatus"), 404);
    }

    site.browser.discard_errors();
    site.audit("not-found", "body");
}
