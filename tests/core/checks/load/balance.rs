//! Shards with more load than the others, and their hot slots.

use rce_cluster::model::address::Target;
use rce_cluster::model::node_snapshot::{HotKey, KeyLoad, SlotStat};
use rce_cluster::model::time::Now;
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::render_cluster_page;
use rce_trackers::load::HotSlot;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::incidents::to_status;
use crate::checks::polls::{PollSequence, healthy, on_all, poll_once, poll_twice};
use common::scenario::{commands, evidence};

#[test]
fn overloaded_shard_is_reported_with_its_load() {
    let loads = |bytes: &str, keys: &str| {
        on_all(healthy(), |c, name| {
            let c = c.info(name, "used_memory", "500000000");
            c.info(name, "used_memory_dataset", "200000000").info(name, "db0", "keys=200000")
        })
        .info("m2", "used_memory_dataset", bytes)
        .info("m2", "db0", &format!("keys={keys},expires=0"))
    };

    let hot = PollSequence::default().poll_with(&loads("400000000", "600000"), |_, snapshot| {
        snapshot.slot_stats = Ok(vec![SlotStat {
            slot: 6000,
            keys: 90_000,
            cpu_micros: None,
            network_bytes: None,
            memory_bytes: None,
        }]);
    });

    assert_eq!(hot.firing_of(&SETUP_CHECKS), ["load_imbalanced"]);
    let finding = hot.finding("load_imbalanced");
    assert!(finding.summary().contains("memory 400.0 MB (50 % above"));
    assert!(finding.summary().contains("keys 600000"));
    assert_eq!(evidence(finding, "hottest_slots"), "6000: keys: 90000", "as in 0.3.0");
    assert_eq!(evidence(finding, "slots_with_most_keys"), "6000: 90000");
    let plan = "redis-cluster-exporter plan rebalance --by keys 10.0.0.2:6379";
    assert_eq!(commands(&hot, "load_imbalanced").last().unwrap(), plan);

    assert!(poll_once(&loads("220000000", "200000")).is_clear_so_far("load_imbalanced"));

    // An idle cluster is never imbalanced.
    assert!(poll_once(&healthy().info("m2", "db0", "keys=90000")).is_clear_so_far("load_imbalanced"));

    assert!(poll_once(&loads("400000000", "1").hide("m1")).unknown("load_imbalanced").contains("2 of 3"));

    let commands = |count: &str| healthy().info("m3", "total_commands_processed", count);
    let busy = poll_twice(&commands("0"), &commands("50000"));
    assert!(busy.finding("load_imbalanced").summary().contains("commands 9999.0/s"));

    let mut watch = PollSequence::default();
    watch.poll_with(&commands("0"), |_, _| ());
    let swept = watch.poll_with(&commands("50000"), |_, snapshot| snapshot.exporter_commands = 49_000);
    assert!(swept.is_clear_so_far("load_imbalanced"), "the exporter's own commands do not count");
}

#[test]
fn hot_slots_are_named_and_hot_keys_only_in_the_evidence() {
    let commands = |count: &str| healthy().info("m3", "total_commands_processed", count);
    let mut watch = PollSequence::default();
    watch.poll(&commands("0"));
    let hot_slot =
        HotSlot { slot: 12_000, keys: 7, cpu_ratio: Some(0.4), network_bytes_per_second: Some(5e6) };
    watch.analyzer.history.hot_slots.insert(Target::Tcp(healthy().address("m3")), vec![hot_slot]);

    let busy = watch.poll_with(&commands("50000"), |name, snapshot| {
        let load = KeyLoad::CpuRatio(if name == "m3" { 0.3 } else { 0.0 });
        snapshot.hot_keys = Ok(vec![HotKey { name: "secret:key".to_owned(), load }]);
    });

    let finding = busy.finding("load_imbalanced");
    assert!(finding.summary().ends_with("Its busiest slots: 12000."), "{}", finding.summary());
    assert_eq!(evidence(finding, "hottest_slots"), "12000: cpu: 40 %, network: 5.0 MB/s, keys: 7");
    assert_eq!(evidence(finding, "hottest_keys"), "secret:key: 30 % of CPU time");

    // The event log has the summary, and so have logs and notifications.
    assert!(!finding.summary().contains("secret"));
    let now = Now { monotonic: busy.0.view.polled_at, wall_clock: busy.0.view.wall_clock };
    let metrics = metrics::encode(&[busy.0.into()], now, ExpositionFormat::PrometheusText);
    assert!(metrics.contains("load_imbalanced"));
    assert!(!metrics.contains("secret"));
}

#[test]
fn page_lists_the_hot_keys_without_a_finding() {
    let checked = PollSequence::default().poll_with(&healthy(), |name, snapshot| {
        let load = KeyLoad::PerSecond(if name == "m3" { 800.0 } else { 2.0 });
        snapshot.hot_keys = Ok(vec![HotKey { name: format!("flags{name}"), load }]);
    });

    let page = render_cluster_page(&to_status(&checked));

    assert!(checked.findings("load_imbalanced").is_empty());
    assert!(page.find("flagsm3").unwrap() < page.find("flagsm1").unwrap());
}
