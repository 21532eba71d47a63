//! Memory that fills although the node has a `maxmemory` and may evict keys.

use std::time::Duration;

use common::scenario::{Analyzer, CheckedPoll, analyze};
use common::simulated_cluster::Cluster;

const CODE: &str = "memory_exhaustion";
const MB: u64 = 1_000_000;

/// A cache with a `maxmemory` of 750 MB on a host of 1000 MB.
fn cache(used_mb: u64, resident_mb: u64) -> Cluster {
    Cluster::healthy(3, 0)
        .info("m1", "total_system_memory", "1000000000")
        .info("m1", "maxmemory", "750000000")
        .info("m1", "maxmemory_policy", "allkeys-lru")
        .info("m1", "used_memory", &(used_mb * MB).to_string())
        .info("m1", "used_memory_rss", &(resident_mb * MB).to_string())
}

/// Polls each cluster, so many seconds apart.
fn watch(seconds: u64, clusters: impl Iterator<Item = Cluster>) -> Vec<CheckedPoll> {
    let mut analyzer = Analyzer::new();
    let mut polls = Vec::new();
    for (index, cluster) in (0..).zip(clusters) {
        polls.push(analyzer.poll(&cluster.later(Duration::from_secs(seconds * index))));
    }
    polls
}

#[test]
fn resident_memory_that_grows_at_maxmemory_is_reported() {
    for seconds in [5, 120] {
        let polls = watch(seconds, (790..=910).step_by(6).map(|resident| cache(750, resident)));

        assert!(polls[5].is_clear(CODE), "as much growth again leaves room");

        let checked = polls.last().unwrap();
        let finding = checked.finding(CODE);
        assert!(
            finding.summary().contains("The resident memory has grown by 120.0 MB"),
            "{}",
            finding.summary()
        );
        assert_eq!(finding.situation, "fragmentation");
        let steps = checked.shown_steps(CODE);
        assert!(!steps.is_empty());
        assert!(steps.iter().all(|step| !step.contains("maxmemory")));
    }
}

#[test]
fn finding_ends_when_the_resident_memory_stands_still() {
    let resident = (790..=910).step_by(20).chain([910; 10]);

    let polls = watch(15, resident.map(|resident| cache(750, resident)));

    assert_eq!(polls[6].findings(CODE).len(), 1);
    assert!(polls.last().unwrap().is_clear(CODE));
}

#[test]
fn growth_of_the_resident_memory_does_not_continue_over_a_restart() {
    let growing = (790..=910).step_by(20).map(|resident| cache(750, resident));
    let restarted = cache(750, 915).info("m1", "run_id", "restarted");

    let polls = watch(15, growing.chain([restarted]));

    let [.., before, after] = &polls[..] else { panic!("too few polls") };
    assert_eq!(before.findings(CODE).len(), 1);
    assert!(after.is_clear(CODE));
}

#[test]
fn resident_memory_that_jumps_wavers_or_follows_the_keys_is_bounded() {
    let jump = [800, 800, 900, 900, 900].map(|resident| cache(750, resident));
    let waves = [900, 910, 900, 910, 900, 910, 900, 910].map(|resident| cache(750, resident));
    let filling = Vec::from_iter((150..=750).step_by(50).map(|used| cache(used, used * 6 / 5)));

    for (what, clusters) in [("a jump", jump.to_vec()), ("waves", waves.to_vec()), ("filling", filling)] {
        assert!(watch(15, clusters.into_iter()).iter().all(|checked| checked.is_clear(CODE)), "{what}");
    }
}

#[test]
fn resident_memory_of_a_full_cache_has_a_forecast() {
    let growing = watch(60, (0..=30).map(|minute| cache(750, 780 + 3 * minute)));
    let filling = watch(60, (0..=30).map(|minute| cache(600 + 4 * minute, 720 + 4 * minute)));

    let headline = &growing[30].finding("full_within_hours").headline;
    assert!(headline.starts_with("Memory of the host of 10.0.0.1:6379 full in about"), "{headline}");
    assert!(filling[30].is_clear("full_within_hours"));
}

/// A primary with `volatile-lru` and a `maxmemory` of 1000 MB. All its keys but one have a TTL.
fn store(used_mb: u64, keys_with_ttl: u64) -> Cluster {
    let keyspace = format!("keys={},expires={keys_with_ttl},avg_ttl=3600000", keys_with_ttl + 1);
    Cluster::healthy(3, 0)
        .info("m1", "maxmemory_policy", "volatile-lru")
        .info("m1", "used_memory", &(used_mb * MB).to_string())
        .info("m1", "used_memory_dataset", &((used_mb - 5) * MB).to_string())
        .info("m1", "db0", &keyspace)
}

/// Adds so many strings of 64 to 128 bytes to INFO keysizes of the first primary.
fn with_small_strings(cluster: Cluster, strings: u64) -> Cluster {
    cluster.info("m1", "db0_distrib_strings_sizes", &format!("64={strings}"))
}

#[test]
fn small_keys_with_a_ttl_do_not_hide_one_large_key() {
    let one_list = analyze(&with_small_strings(store(950, 50_000), 50_000));
    let many_hashes = analyze(&with_small_strings(store(950, 50_000), 48_000));

    let summary = &one_list.finding(CODE).summary();
    assert!(summary.contains("Its keys with a TTL take an estimated 2 % of its memory"), "{summary}");
    assert!(many_hashes.is_clear(CODE));
}

#[test]
fn cache_that_fills_with_keys_or_gets_larger_values_is_healthy() {
    let filling = [store(20, 10_000), store(400, 200_000), store(1000, 500_000)];
    let larger_values = [store(1000, 500_000), store(1000, 200_000), store(1000, 20_000)];
    let growing_values = [store(50, 50_000), store(700, 50_000), store(950, 50_000)];

    for clusters in [filling, larger_values, growing_values] {
        assert!(watch(60, clusters.into_iter()).iter().all(|checked| checked.is_clear(CODE)));
    }
}

#[test]
fn refused_writes_outrank_the_keys_that_could_be_evicted() {
    let refusing = |count: u64| store(1000, 50_000).info("m1", "errorstat_OOM", &format!("count={count}"));

    let polls = watch(5, [10, 10, 510].into_iter().map(refusing));

    assert!(polls[1].is_clear(CODE));
    assert_eq!(polls[2].finding(CODE).headline, "10.0.0.1:6379 is out of memory and refuses 100.0 writes/s.");
}
