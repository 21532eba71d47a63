//! One split brain, watched by a chain for each choice of `export --scrape`. All must send the same page; the times are printed.

use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use super::chain::{AlertingChain, alertmanager_program, prometheus_program};
use super::receiver::Notice;
use crate::campaign::bus::BusRelays;
use common::real_servers::{Cluster, available, await_that, server, set};

const NAME: &str = "scrapes";
const CHOICES: [&str; 3] = ["all", "split", "rules"];

/// Time limit for the page; reached only when it does not come.
const TIMEOUT: Duration = Duration::from_secs(300);

#[test]
fn split_brain_is_paged_with_each_choice_of_scrapes() {
    if !available(&server()) || !available(&prometheus_program()) || !available(&alertmanager_program()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let bus = BusRelays::start(&cluster);
    let cut = cluster.primary(0);
    let candidate = cluster.replica(0);
    let chains = scope(|scope| {
        let start = |choice| {
            scope.spawn(move || AlertingChain::start_with_scrapes(&[(NAME, cut)], false, Some(choice)))
        };
        CHOICES.map(start).map(|thread| thread.join().expect("a chain"))
    });

    let began = Instant::now();
    set(&cluster, cut, "cluster-node-timeout", "600000");
    bus.isolate(&[cut]);
    await_that("the replica is promoted", || {
        cluster.cli(candidate, &["INFO", "replication"]).contains("role:master")
    });
    let shown = Instant::now();

    for (chain, choice) in chains.iter().zip(CHOICES) {
        let page = await_page(chain, began);
        assert!(page.route == "/p1" && page.annotation("description").contains(" First: "), "{page:#?}");
        assert!(page.annotation("status_url").starts_with("http://127.0.0.1:"), "{page:#?}");
        eprintln!(
            "--scrape {choice}: paged after {:.1} s",
            page.at.saturating_duration_since(shown).as_secs_f64()
        );
    }
}

fn await_page(chain: &AlertingChain, since: Instant) -> Notice {
    loop {
        let notices = chain.receiver.notices_about(NAME, since);
        if let Some(page) = notices.into_iter().find(|notice| notice.label("check") == "split_brain") {
            return page;
        }
        assert!(since.elapsed() < TIMEOUT, "no page; firing: {:?}", chain.firing(NAME));
        sleep(Duration::from_millis(200));
    }
}
