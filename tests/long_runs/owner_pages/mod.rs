//! Pages of many simulated clusters with three owners, with the route of `docs/reference/notifications.md`.
//!
//! The short form has 12 clusters. `CAMPAIGN=full` has 100, and also plays the return of the network and a second exporter.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::paging_chain::chain::{AlertingChain, alertmanager_program, prometheus_program};
use common::real_servers::available;
use common::simulated_servers::{Deviation, Fleet, Shape};

/// Each owner, and the webhook that gets its pages. The last one has no route of its own.
const OWNERS: [(&str, &str); 3] = [("payments", "/payments"), ("search", "/search"), ("media", "/p1")];

const PRIMARIES: usize = 3;
const UNREACHABLE: &str = "RedisClusterClusterUnreachable";

/// Longer than a hold, or than the end of an alert, with all intervals that follow.
const PATIENCE: Duration = Duration::from_secs(400);

/// One notification of a pager.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Page {
    webhook: String,
    /// The name of its alerts.
    alert: String,
    /// Whether its alerts have the label `together`.
    is_together: bool,
    clusters: BTreeSet<String>,
}

/// Simulated clusters and the alerting chain. At first both exporters watch only a spare cluster that is not part of the test.
struct Platform {
    chain: AlertingChain,
    fleet: Fleet,
    clusters: usize,
}

impl Platform {
    /// `None` if a program is missing.
    fn start(clusters: usize) -> Option<Self> {
        if !available(&prometheus_program()) || !available(&alertmanager_program()) {
            return None;
        }

        let fleet =
            Fleet::start(Shape { clusters: clusters + 1, primaries: PRIMARIES, replicas: 0 }, 0).unwrap();
        let chain =
            AlertingChain::start(&[("spare", &fleet.address(clusters * PRIMARIES).to_string())], true);
        chain.change_routes(|config| add_documented_route(config, &chain.receiver.address));

        Some(Self { chain, fleet, clusters })
    }

    /// Lets an exporter watch all clusters, at the seeds that a function returns for their numbers.
    fn watch(&self, exporter: usize, seed: impl Fn(usize) -> String) {
        let clusters = (0..self.clusters).map(
            |number| json!({ "name": name(number), "seeds": [seed(number)], "owner": OWNERS[number % 3].0 }),
        );

        let config =
            json!({ "defaults": { "environment": "production" }, "clusters": Value::from_iter(clusters) });

        let exporter = self.chain.exporter(exporter);
        exporter.reload(&config.to_string());
        exporter
            .until("all clusters are polled", |it| it.all("rediscluster_up", &[]).count() == self.clusters);
    }

    fn seed(&self, cluster: usize) -> String {
        self.fleet.address(cluster * PRIMARIES).to_string()
    }

    fn deviate(&self, nodes: Range<usize>, deviation: Deviation) -> Instant {
        for node in nodes {
            self.fleet.deviate(node, deviation);
        }
        Instant::now()
    }

    /// The notifications of pagers about new alerts, in the order of their webhooks.
    fn list_pages(&self, since: Instant) -> Vec<Page> {
        let mut pages: BTreeMap<usize, Page> = BTreeMap::new();
        for notice in self.chain.receiver.notices(since) {
            if notice.firing && notice.label("priority") == "P1" {
                let is_together = notice.label("together") == "true";
                assert_eq!(notice.annotation("description").contains("exporter's own network"), is_together);
                assert_eq!(notice.label("redis_environment"), "production");

                let page = pages.entry(notice.notification).or_insert(Page {
                    webhook: notice.route.clone(),
                    alert: notice.label("alertname").to_owned(),
                    is_together,
                    clusters: BTreeSet::new(),
                });
                page.clusters.insert(notice.label("redis_cluster").to_owned());
            }
        }

        let mut pages = Vec::from_iter(pages.into_values());
        pages.sort();
        pages
    }

    /// Waits for so many pages, and for another evaluation and group wait. Fails unless exactly these pages have arrived.
    fn expect_pages(&self, what: &str, since: Instant, mut wanted: Vec<Page>) {
        wait_until(what, since, || self.list_pages(since).len() >= wanted.len());
        eprintln!("{} clusters, {what}: {} pages after {:.0?}", self.clusters, wanted.len(), since.elapsed());

        sleep(Duration::from_secs(if is_full() { 70 } else { 20 }));
        wanted.sort();
        assert_eq!(self.list_pages(since), wanted, "{what}");
    }

    fn has_alert(&self, cluster: usize, alert: &str) -> bool {
        self.chain.firing(&name(cluster)).iter().any(|firing| firing == alert)
    }
}

fn is_full() -> bool {
    std::env::var("CAMPAIGN").is_ok_and(|how| how == "full")
}

fn name(cluster: usize) -> String {
    format!("cluster-{cluster}")
}

fn wait_until(what: &str, since: Instant, holds: impl Fn() -> bool) {
    while !holds() {
        assert!(since.elapsed() < PATIENCE, "not within {PATIENCE:?}: {what}");
        sleep(Duration::from_secs(1));
    }
}

/// Changes a configuration of Alertmanager as the document says.
fn add_documented_route(config: &mut Value, webhook: &str) {
    let mut blocks = include_str!("../../../docs/reference/notifications.md").split("```yaml\n");
    let block = blocks.find(|block| block.starts_with("route:")).unwrap().split("```").next().unwrap();
    let documented: Value = serde_saphyr::from_str(&block.replace("pager.example", webhook)).unwrap();

    let route = &documented["route"]["routes"][0];
    let mut routes = config["route"]["routes"].as_array_mut().unwrap().iter_mut();
    let shipped = routes.find(|shipped| shipped["matchers"] == route["matchers"]).unwrap();
    assert_eq!(shipped["routes"][0], route["routes"][2], "the document has the shipped route `together`");
    shipped.clone_from(route);

    config["receivers"]
        .as_array_mut()
        .unwrap()
        .extend_from_slice(documented["receivers"].as_array().unwrap());
}

fn page_alone(cluster: usize, alert: &str) -> Page {
    let (_, webhook) = OWNERS[cluster % 3];
    Page {
        webhook: webhook.to_owned(),
        alert: alert.to_owned(),
        is_together: false,
        clusters: BTreeSet::from([name(cluster)]),
    }
}

#[test]
fn dead_shard_pages_its_owner_and_lost_network_pages_each_owner_once() {
    let Some(platform) = Platform::start(if is_full() { 100 } else { 12 }) else { return };
    let nodes = platform.clusters * PRIMARIES;
    platform.watch(0, |cluster| platform.seed(cluster));

    let since = platform.deviate(PRIMARIES..PRIMARIES + 1, Deviation::Silent);
    platform.expect_pages("a dead shard", since, vec![page_alone(1, "RedisClusterSlotsUncovered")]);

    let since = platform.deviate(0..nodes, Deviation::Silent);
    let of_owners = OWNERS.iter().enumerate().map(|(first, (_, webhook))| {
        let clusters = (first..platform.clusters).step_by(3).map(name).collect();
        Page { webhook: (*webhook).to_owned(), alert: UNREACHABLE.to_owned(), is_together: true, clusters }
    });
    platform.expect_pages("the exporter is cut off", since, of_owners.collect());
    if !is_full() {
        return;
    }

    let since = platform.deviate(PRIMARIES..nodes, Deviation::None);
    platform.expect_pages("all clusters but one return", since, vec![page_alone(0, UNREACHABLE)]);

    wait_until("the other alerts end", since, || {
        !(1..platform.clusters).any(|it| platform.has_alert(it, UNREACHABLE))
    });
    assert_eq!(platform.list_pages(since), [page_alone(0, UNREACHABLE)]);
}

#[test]
#[ignore = "make long RUN=campaign"]
fn nobody_is_paged_while_a_second_exporter_reaches_the_clusters() {
    let Some(platform) = Platform::start(6) else { return };
    let since = Instant::now();

    platform.watch(1, |cluster| platform.seed(cluster));
    platform.watch(0, |cluster| format!("127.0.0.{}:1", cluster + 1));
    // The hold of this alert is a minute longer than that of the page, so the page would have arrived before it fires.
    wait_until("the exporters disagree", since, || platform.has_alert(0, "RedisClusterExportersDisagree"));
    let samples = platform.chain.exporter(0).scrape();
    let together = samples.all("rediscluster_unreachable_together", &[]).filter(|(_, value)| *value > 0.0);
    assert_eq!(together.count(), 6);
    assert_eq!(platform.list_pages(since), []);
}
