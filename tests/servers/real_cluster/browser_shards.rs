//! The page of twelve real shards with uneven traffic, in a real browser.
//!
//! `SCREENSHOTS=1` lets the traffic run for some minutes, and renews a picture in docs/images.

use std::thread::sleep;
use std::time::Duration;

use super::browser_pictures::save_picture;
use common::application::Application;
use common::browser::Browser;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, server};

const SHARDS: usize = 12;

/// The shard with the fewest requests to its primary, whose replica gets the slow script.
const QUIET: usize = 10;

/// Starts from one to four applications on each primary. The numbers differ with the `phase`.
fn start_traffic(cluster: &Cluster, phase: usize) -> Vec<Application> {
    let mut applications = Vec::new();
    for shard in 0..SHARDS {
        let node = cluster.primary(shard);
        let slots = cluster.myself(node).pop().unwrap();
        let (first, last) = slots.split_once('-').unwrap();
        let slots = first.parse().unwrap()..=last.parse().unwrap();
        let mut keys = (0..).map(|number| format!("cart:{number}"));
        let key = keys
            .find(|key| slots.contains(&rce_cluster::model::slots::compute_slot(key.as_bytes())))
            .unwrap();

        let count = if shard == QUIET { 1 } else { 2 + (shard + phase * phase) % 3 };
        applications.extend((0..count).map(|_| Application::start(node, &[&["INCR", &key], &["GET", &key]])));
    }
    applications
}

#[test]
fn shard_with_a_slow_replica_comes_first_among_twelve() {
    if !available(&server()) {
        return;
    }
    let Some(browser) = Browser::start() else { return };
    let cluster = Cluster::of(SHARDS, 1).node_timeout_ms(60_000).boot();
    let primary = cluster.primary(QUIET);
    let replica = cluster.replica(QUIET);
    let config = format!("poll: {{slow_interval: 4s}}\nclusters: [{{name: orders, seeds: ['{primary}']}}]");
    let exporter = Exporter::with_file_and(&config, &["--poll.interval", "2s"]);

    let _reader = Application::start(replica, &[&["EVAL_RO", "for i = 1, 2e6 do end", "0"]]);
    let phases = if std::env::var_os("SCREENSHOTS").is_some() { 10 } else { 0 };
    for phase in 0..phases {
        let _traffic = start_traffic(&cluster, phase);
        sleep(Duration::from_secs(30));
    }
    let _traffic = start_traffic(&cluster, phases);

    // A busy machine can give other shards a finding, so the shard need only be unfolded in both tables.
    browser.open(&format!("http://{}/clusters/orders", exporter.address));
    let has_row = |table: &str, text: &str| {
        format!(
            "[...document.querySelectorAll('{table}')].some(it => it.innerText.includes('{primary}') && it.innerText.includes('{text}'))"
        )
    };
    let is_shown = [
        has_row("#shards > .scroll tbody", replica),
        has_row("#load > table tr", &format!("on the replica {replica}")),
    ];
    browser.until("both tables show the shard, and name its replica", &is_shown.join(" && "));

    let list = |rows: &str| {
        format!(
            "[...document.querySelectorAll('{rows}')].map(it => it.querySelector('bdi, code').textContent).join()"
        )
    };
    let in_shards = list("#shards tr.shard + tr");
    let in_load = list("#load table.load tbody tr");
    assert_eq!(browser.eval(&format!("{in_shards} === {in_load}")), true, "{}", browser.eval(&in_load));
    assert_eq!(browser.eval("document.querySelectorAll('#load table.load tbody tr').length"), SHARDS);

    for (width, height) in [(390, 844), (1200, 900)] {
        browser.set_window(width, height, false);
        browser.assert_no_problems(&format!("twelve-shards-{width}"));
    }
    save_picture(&browser, "healthy", "#incidents, #events");
}
