//! `eviction_pressure`: the hit rate of a shard over minutes, against its recent past.

use std::collections::BTreeMap;
use std::time::Duration;

use rce_analysis::poll_result;

use crate::checks::noise::Noise;
use crate::checks::polls::{healthy, info_on_all, label};
use crate::checks::timeline::{Timeline, with_keys};
use common::scenario::steps::assert_steps_can_be_followed;
use common::scenario::{Analyzer, CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::Cluster;

const CODE: &str = "eviction_pressure";

/// Requests per second, and the share of them that find their keys.
type Reads = (f64, f64);

/// A full cache of one shard. Each miss evicts a key.
struct Cache {
    timeline: Timeline,
    cluster: Cluster,
    noise: Noise,
    primary: &'static str,
    reader: &'static str,
    /// A request finds all of its keys, or none.
    keys_per_request: u64,
    evicts: bool,
    /// Whether the polls are replayed, as those of other scenarios are. That is too slow for hours of polls.
    is_replayed: bool,
    counters: BTreeMap<(&'static str, &'static str), u64>,
}

impl Cache {
    fn new(seed: u64) -> Self {
        // The counters since the start of the server show a hit rate that has been over for a long time.
        let counters = BTreeMap::from([(("m1", "keyspace_hits"), 50_000_000)]);
        Self {
            timeline: Timeline::new(),
            cluster: info_on_all(Cluster::healthy(1, 1), &[("maxmemory_policy", "allkeys-lru")]),
            noise: Noise(seed),
            primary: "m1",
            reader: "m1",
            keys_per_request: 1,
            evicts: true,
            is_replayed: false,
            counters,
        }
    }

    /// A cache that was watched for five minutes with 100 reads per second and a hit rate of 90 %.
    fn warm() -> Self {
        let mut cache = Self::new(1);
        cache.assert_quiet(300, &[(100.0, 0.9)]);
        cache
    }

    fn poll(&mut self, applications: &[Reads]) -> CheckedPoll {
        for (rate, hit_rate) in applications {
            let requests = self.noise.count((rate * 20.0) as u64, 0.25);
            let hits = self.noise.count(requests, *hit_rate);
            for (counter, growth) in [
                ((self.reader, "keyspace_hits"), hits),
                ((self.reader, "keyspace_misses"), requests - hits),
                ((self.primary, "evicted_keys"), if self.evicts { requests - hits } else { 0 }),
            ] {
                *self.counters.entry(counter).or_default() += growth * self.keys_per_request;
            }
        }

        let mut cluster = self.cluster.clone();
        for ((name, field), count) in &self.counters {
            cluster = cluster.info(name, field, &count.to_string());
        }

        if self.is_replayed {
            return self.timeline.poll(&cluster, 1);
        }

        let cluster = self.timeline.advance(&cluster);
        let Analyzer { setup, history, .. } = &mut self.timeline.analyzer;
        let result = poll_result::analyze(setup, &cluster.replies(), history, cluster.time(), Duration::ZERO);
        assert_steps_can_be_followed(&result);
        CheckedPoll(result)
    }

    /// Polls for so many seconds, and fails unless each poll has a finding, or none.
    #[track_caller]
    fn assert_findings(&mut self, count: usize, seconds: u64, applications: &[Reads]) -> CheckedPoll {
        let end = self.timeline.seconds + seconds;
        loop {
            let checked = self.poll(applications);
            let at = self.timeline.seconds;
            let state = checked.check_state(CODE);
            assert_eq!(state.findings().len(), count, "{applications:?}, after {at} s: {state:?}");
            if at >= end {
                return checked;
            }
        }
    }

    #[track_caller]
    fn assert_quiet(&mut self, seconds: u64, applications: &[Reads]) -> CheckedPoll {
        self.assert_findings(0, seconds, applications)
    }

    /// Polls until there are so many findings, for so many seconds at most.
    #[track_caller]
    fn await_findings(&mut self, count: usize, seconds: u64, applications: &[Reads]) -> CheckedPoll {
        for _ in 0..seconds / 5 {
            let checked = self.poll(applications);
            if checked.findings(CODE).len() == count {
                return checked;
            }
        }
        panic!("{applications:?}: not {count} findings within {seconds} s")
    }
}

#[test]
fn chance_opens_no_finding_at_any_rate_of_reads() {
    for (seed, reads) in (1..).zip([(0.1, 0.6), (1.0, 0.95), (15.0, 0.6), (500.0, 0.8)]) {
        assert!(Cache::new(seed).assert_quiet(1800, &[reads]).is_clear(CODE), "{reads:?}");
    }
}

#[test]
fn requests_for_many_keys_are_not_taken_for_independent_reads() {
    for seed in 1..=3 {
        let mut cache = Cache { keys_per_request: 200, ..Cache::new(seed) };
        cache.assert_quiet(1800, &[(0.5, 0.7)]);
        cache.await_findings(1, 600, &[(0.5, 0.05)]);
    }
}

#[test]
fn collapse_is_found_within_two_minutes_and_lasts_until_the_hit_rate_is_back() {
    let mut cache = Cache::warm();
    cache.await_findings(1, 120, &[(100.0, 0.4)]);
    let checked = cache.assert_findings(1, 4500, &[(100.0, 0.4)]);
    assert_eq!(checked.is_due(CODE), Some(true));

    let finding = checked.finding(CODE);
    assert!(finding.summary().contains("keys/s evicted by 10.0.0.1:6379, at its maxmemory of 1.0 GB"));
    let ratio = |name| evidence(finding, name).parse::<f64>().unwrap();
    assert!((ratio("hit_rate") - 0.4).abs() < 0.02);
    assert!((ratio("hit_rate_before") - 0.9).abs() < 0.02);

    cache.await_findings(0, 150, &[(100.0, 0.9)]);
    cache.assert_quiet(600, &[(100.0, 0.9)]);
    cache.await_findings(1, 120, &[(100.0, 0.4)]);
}

#[test]
fn lower_hit_rate_becomes_usual_after_a_week_or_after_six_hours_without_evictions() {
    const HOUR: u64 = 3600;
    let low = [(100.0, 0.4)];
    for (evicts, hours, findings) in [(true, 7, 1), (true, 7 * 24 + 1, 0), (false, 7, 0)] {
        let mut cache = Cache::warm();
        cache.await_findings(1, 120, &low);

        cache.evicts = evicts;
        for _ in 0..hours {
            cache.timeline.seconds += HOUR;
            cache.poll(&low);
        }
        cache.evicts = true;

        assert_eq!(cache.poll(&low).findings(CODE).len(), findings, "{evicts} for {hours} h");
    }
}

#[test]
fn small_decrease_and_few_reads_take_longer_and_do_not_flap() {
    for (rate, after, seconds) in [(30.0, 0.82, 300), (0.2, 0.3, 600)] {
        let mut cache = Cache::new(7);
        cache.assert_quiet(900, &[(rate, 0.9)]);

        cache.await_findings(1, seconds, &[(rate, after)]);
        assert_eq!(cache.assert_findings(1, 1200, &[(rate, after)]).is_due(CODE), Some(true));
    }
}

#[test]
fn cache_with_many_misses_needs_a_larger_decrease() {
    let mut cache = Cache::new(7);
    cache.assert_quiet(900, &[(1000.0, 0.62)]);
    cache.assert_quiet(900, &[(1000.0, 0.56)]);
    cache.await_findings(1, 180, &[(1000.0, 0.44)]);
}

#[test]
fn collapse_is_found_although_clients_slow_down() {
    Cache::warm().await_findings(1, 135, &[(30.0, 0.3)]);
}

#[test]
fn dip_of_a_minute_is_no_finding() {
    let mut cache = Cache::warm();
    cache.assert_quiet(60, &[(100.0, 0.1)]);
    cache.assert_quiet(600, &[(100.0, 0.9)]);
}

#[test]
fn night_with_few_reads_and_a_lower_hit_rate_is_no_finding() {
    let mut cache = Cache::warm();
    cache.assert_quiet(2400, &[(5.0, 0.5)]);
    cache.assert_quiet(600, &[(100.0, 0.9)]);
}

#[test]
fn batch_job_that_reads_cold_keys_is_a_finding_only_if_other_reads_suffer_or_it_never_ends() {
    let with_job = [(100.0, 0.9), (400.0, 0.0)];
    let mut cache = Cache::warm();
    cache.assert_quiet(1200, &with_job);
    cache.assert_quiet(900, &[(100.0, 0.9)]);

    Cache::warm().await_findings(1, 1900, &with_job);
    Cache::warm().await_findings(1, 135, &[(100.0, 0.2), (400.0, 0.0)]);
}

#[test]
fn lower_hit_rate_without_evictions_is_no_finding() {
    let mut cache = Cache { evicts: false, ..Cache::warm() };
    assert!(cache.assert_quiet(300, &[(100.0, 0.4)]).is_clear(CODE));
}

#[test]
fn reads_from_a_replica_count_for_its_primary() {
    let mut cache = Cache { reader: "r1", ..Cache::warm() };
    let checked = cache.await_findings(1, 120, &[(100.0, 0.4)]);
    assert_eq!(*checked.finding(CODE).subject.nodes[0], label(&cache.cluster, "m1"));
}

#[test]
fn past_of_the_shard_survives_a_failover_and_a_restart_of_its_primary() {
    let mut cache = Cache { is_replayed: true, ..Cache::warm() };
    cache.cluster = cache.cluster.promote("r1");
    cache.primary = "r1";
    cache.reader = "r1";

    let checked = cache.await_findings(1, 120, &[(100.0, 0.4)]);
    assert_eq!(*checked.finding(CODE).subject.nodes[0], label(&cache.cluster, "r1"));

    cache.cluster = cache.cluster.info("r1", "run_id", "restarted");
    cache.counters.retain(|(name, _), _| *name != "r1");
    cache.assert_findings(1, 300, &[(100.0, 0.4)]);
}

#[test]
fn state_file_keeps_the_usual_hit_rate_and_an_open_finding() {
    let mut cache = Cache::warm();
    cache.timeline.restart(30);
    cache.await_findings(1, 135, &[(100.0, 0.4)]);

    cache.timeline.restart(30);
    cache.await_findings(1, 10, &[(100.0, 0.4)]);
    assert_eq!(cache.assert_findings(1, 900, &[(100.0, 0.4)]).is_due(CODE), Some(true));

    cache.timeline.restart(3600);
    cache.assert_quiet(300, &[(100.0, 0.4)]);
}

#[test]
fn result_is_unknown_until_minutes_of_an_evicting_shard_were_seen() {
    let mut cache = Cache::new(1);
    assert!(cache.poll(&[(100.0, 0.4)]).unknown(CODE).contains("earlier poll"));
    assert!(cache.poll(&[(100.0, 0.4)]).unknown(CODE).contains("judged over minutes"));
    assert!(cache.assert_quiet(150, &[(100.0, 0.4)]).is_clear(CODE));
    assert!(analyze(&healthy()).is_clear(CODE), "noeviction needs no second poll");
}

#[test]
fn collapse_soon_after_the_start_of_the_exporter_is_found() {
    let mut cache = Cache::new(1);
    cache.assert_quiet(20, &[(50.0, 0.95)]);
    cache.await_findings(1, 135, &[(50.0, 0.3)]);
}

/// A cache with 10,000 keys that was watched for 20 seconds, and has then lost 7,000 of them, with so many evictions.
fn lose_keys(evictions: u64) -> Cache {
    let mut cache = Cache { evicts: false, ..Cache::new(1) };
    cache.cluster = with_keys(cache.cluster, &["m1", "r1"], 10_000);
    cache.assert_quiet(20, &[(20.0, 0.99)]);
    cache.cluster = with_keys(cache.cluster, &["m1", "r1"], 3_000);
    *cache.counters.entry(("m1", "evicted_keys")).or_default() += evictions;
    cache
}

#[test]
fn mass_eviction_is_found_within_seconds_and_stays_while_the_hit_rate_suffers() {
    let mut cache = lose_keys(7_000);
    let checked = cache.await_findings(1, 15, &[(20.0, 0.3)]);
    assert!(checked.finding(CODE).summary().starts_with("70 % of the keys evicted by 10.0.0.1:6379"));
    assert_eq!(cache.assert_findings(1, 960, &[(20.0, 0.3)]).is_due(CODE), Some(true));
    cache.await_findings(0, 180, &[(20.0, 0.99)]);
}

#[test]
fn reads_of_the_client_that_caused_a_mass_eviction_do_not_hide_it() {
    for burst in [(400.0, 0.75), (2000.0, 0.1)] {
        let mut cache = lose_keys(7_000);
        cache.poll(&[(20.0, 0.6), burst]);
        let checked = cache.await_findings(1, 20, &[(20.0, 0.3)]);
        let before: f64 = evidence(checked.finding(CODE), "hit_rate_before").parse().unwrap();
        assert!(before > 0.9, "{burst:?}");

        let mut cache = lose_keys(7_000);
        cache.poll(&[(20.0, 0.99), burst]);
        cache.assert_quiet(120, &[(20.0, 0.99)]);
    }
}

#[test]
fn loss_of_keys_is_no_finding_without_evictions_or_without_misses() {
    lose_keys(0).assert_quiet(300, &[(20.0, 0.3)]);
    lose_keys(7_000).assert_quiet(300, &[(20.0, 0.99)]);
}

/// The fields of the primary in some polls.
type Polls<'a> = &'a [&'a [(&'a str, u64)]];

/// A cache with 10,000 keys in 200 MB that evicts so many keys in each of these polls. Fields that a poll lacks have their usual value.
fn evict_in_polls(keys_per_poll: u64, polls: Polls<'_>) -> Cache {
    let mut cache = Cache { evicts: false, is_replayed: true, ..Cache::new(1) };
    let usual = with_keys(cache.cluster.clone(), &["m1", "r1"], 10_000);
    cache.cluster = usual.clone();
    cache.assert_quiet(20, &[(20.0, 0.99)]);

    let mut keys = 10_000;
    for fields in polls {
        keys -= keys_per_poll;
        *cache.counters.entry(("m1", "evicted_keys")).or_default() += keys_per_poll;

        let used_memory = (keys * 20_000).to_string();
        let rest = with_keys(usual.clone(), &["m1", "r1"], keys).info("m1", "used_memory", &used_memory);
        let mut during = rest.clone();
        for (field, value) in *fields {
            during = during.info("m1", field, &value.to_string());
        }
        cache.cluster = during;
        cache.poll(&[(20.0, keys as f64 / 10_000.0)]);

        // Of the fields of this poll, only a changed maxmemory lasts.
        cache.cluster = match fields.iter().find(|(field, _)| *field == "maxmemory") {
            Some((field, value)) => rest.info("m1", field, &value.to_string()),
            None => rest,
        };
    }
    cache
}

fn count_mass_evictions(checked: &CheckedPoll) -> usize {
    checked.0.history.event_log.newest_first().iter().filter(|it| it.event.kind() == "keys_evicted").count()
}

const BUFFERS: &[(&str, u64)] = &[("used_memory", 1_000_000_000), ("mem_clients_normal", 940_000_000)];

#[test]
fn mass_eviction_keeps_its_cause_after_the_cause_has_gone() {
    let cases: [(Polls<'_>, &str, &str); 5] = [
        (&[BUFFERS], "buffers of clients grew to 940.0 MB", "clients_evicted_keys"),
        (
            &[&[("client_recent_max_output_buffer", 30_000_000)]],
            "buffers of clients filled",
            "clients_evicted_keys",
        ),
        (&[&[("maxmemory", 60_000_000)]], "its maxmemory fell from 1.0 GB to 60.0 MB", "maxmemory_fell"),
        (&[&[("used_memory", 1_000_000_000)]], "a big key or larger values", "memory_is_free_again"),
        (&[&[]], "buffers of clients, a script or a big key", "memory_is_free_again"),
    ];

    for (polls, cause, situation) in cases {
        let mut cache = evict_in_polls(7_000, polls);
        cache.await_findings(1, 20, &[(20.0, 0.3)]);
        let checked = cache.assert_findings(1, 20, &[(20.0, 0.3)]);

        let finding = checked.finding(CODE);
        let sentence = format!("70 % of the keys evicted by 10.0.0.1:6379. That is because {cause}");
        assert!(finding.summary().starts_with(&sentence), "{}", finding.summary());
        assert_eq!(finding.situation, situation);
        assert_eq!(count_mass_evictions(&checked), 1);
        assert!(checked.firing().contains(&CODE));
    }
}

#[test]
fn gradual_mass_eviction_is_one_event_that_a_state_file_keeps() {
    let mut cache = evict_in_polls(500, &[BUFFERS; 12]);
    cache.assert_findings(1, 20, &[(20.0, 0.4)]);

    cache.timeline.restart(30);
    let checked = cache.await_findings(1, 20, &[(20.0, 0.4)]);

    let beginning = "60 % of the keys evicted by 10.0.0.1:6379. That is because buffers of clients";
    assert!(checked.finding(CODE).summary().starts_with(beginning));
    assert_eq!(count_mass_evictions(&checked), 1);
    assert!(commands(&checked, CODE)[0].contains("CONFIG SET maxmemory-clients"));
}

#[test]
fn deletion_in_a_cache_that_always_evicts_is_no_mass_eviction() {
    let mut cache = Cache::new(1);
    for keys in [1000, 995, 990, 985, 980, 975, 400, 400, 400, 400] {
        cache.cluster = with_keys(cache.cluster, &["m1", "r1"], keys);
        assert_eq!(count_mass_evictions(&cache.poll(&[(200.0, 0.9)])), 0);
    }
}
