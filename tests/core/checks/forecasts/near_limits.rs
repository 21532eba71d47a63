//! Usage that is minutes away from its limit: holds that end early, and the time that is left.

use std::sync::Arc;
use std::time::Duration;

use rce_diagnosis::checks::CheckSettings;

use super::{HOURS, MB, leak, set, watch};
use common::analyzed_replies::samples;
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::Cluster;

const MEMORY: &str = "memory_exhaustion";
const CLIENTS: &str = "clients_near_limit";

/// The seconds between two polls.
const INTERVAL: usize = 5;

/// Polls until an alert of the check is due, and returns that second. `state` makes the cluster of a second.
fn find_first_alert_with(
    mut analyzer: Analyzer,
    code: &str,
    seconds: u32,
    state: impl Fn(f64) -> Cluster,
) -> Option<u32> {
    for second in (0..=seconds).step_by(INTERVAL) {
        let poll = poll_at(&mut analyzer, second, &state);
        if poll.is_due(code) == Some(true) {
            return Some(second);
        }
    }
    None
}

fn find_first_alert(code: &str, seconds: u32, state: impl Fn(f64) -> Cluster) -> Option<u32> {
    find_first_alert_with(Analyzer::new(), code, seconds, state)
}

fn poll_at(analyzer: &mut Analyzer, second: u32, state: impl Fn(f64) -> Cluster) -> CheckedPoll {
    let cluster = state(second.into()).later(Duration::from_secs(second.into()));
    CheckedPoll(analyzer.analyze_without_replays(&cluster.replies()))
}

fn poll_until(seconds: u32, state: impl Fn(f64) -> Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    for second in (0..seconds).step_by(INTERVAL) {
        poll_at(&mut analyzer, second, &state);
    }
    poll_at(&mut analyzer, seconds, &state)
}

/// The bytes that are so many percent of 1 GB.
fn to_bytes(percent: f64) -> String {
    format!("{:.0}", percent * 1e7)
}

/// A cluster whose first primary uses so many percent of its `maxmemory`, and evicts nothing.
fn with_memory(percent: f64) -> Cluster {
    Cluster::healthy(3, 0).info("m1", "used_memory", &to_bytes(percent.min(100.0)))
}

/// A cluster whose first primary has so many percent of its `maxclients`.
fn with_clients(percent: f64) -> Cluster {
    Cluster::healthy(3, 0).info("m1", "connected_clients", &format!("{:.0}", percent * 100.0))
}

/// As [`with_memory`], under `volatile-lru`.
fn with_keys(percent: f64, with_ttl: f64, without_ttl: f64) -> Cluster {
    let keyspace =
        format!("keys={:.0},expires={with_ttl:.0},avg_ttl=0", with_ttl.round() + without_ttl.round());
    with_memory(percent).info("m1", "maxmemory_policy", "volatile-lru").info("m1", "db0", &keyspace)
}

/// The percentage at a second, if it rises from 60 % by so much a minute.
fn rise(per_minute: f64, second: f64) -> f64 {
    60.0 + per_minute * second / 60.0
}

/// The seconds from the first alert to the limit, if the percentage in `state` rises by so much a minute.
fn measure_warning(code: &str, per_minute: f64, state: impl Fn(f64) -> Cluster) -> u32 {
    let full_at = (40.0 / per_minute * 60.0) as u32;
    let due_at = find_first_alert(code, full_at, |second| state(rise(per_minute, second)));
    full_at - due_at.expect("an alert before the limit")
}

fn list_times_left(checked: &CheckedPoll) -> Vec<Option<f64>> {
    checked.0.measure_signals().nodes.iter().map(|node| node.full_in_seconds.map(f64::round)).collect()
}

#[test]
fn hold_ends_two_minutes_before_memory_is_full() {
    for per_minute in [4.0, 5.0, 9.0] {
        let warning = measure_warning(MEMORY, per_minute, with_memory);
        assert!((110..=120).contains(&warning), "{per_minute}: {warning}");
    }

    assert_eq!(measure_warning(MEMORY, 15.0, with_memory), 75, "the finding opens only then");
}

#[test]
fn hold_stays_whole_if_it_ends_in_time() {
    assert_eq!(measure_warning(MEMORY, 2.0, with_memory), 295);
}

#[test]
fn hold_ends_early_for_a_job_that_writes_in_batches() {
    for batch in [2.0, 5.0] {
        let warning = measure_warning(MEMORY, 6.0, |percent| with_memory((percent / batch).floor() * batch));
        assert!((90..=130).contains(&warning), "{batch}: {warning}");
    }
}

#[test]
fn hold_ends_early_if_large_keys_without_a_ttl_fill_a_node_with_many_small_sessions() {
    // The sessions take 2 %. After 1000 s, the job would have replaced them, too.
    let job = |second: f64| with_keys(2.0 + second / 10.0, 20_000.0, second * 5.0);

    let due_at = find_first_alert(MEMORY, 980, job);

    assert!(due_at.is_some_and(|second| (875..=885).contains(&second)), "{due_at:?}");
}

#[test]
fn hold_ends_early_if_sessions_are_still_added_while_the_job_runs() {
    for per_minute in [2.0, 5.0, 9.0] {
        let full_at = (90.0 / per_minute * 60.0) as u32;
        let job = |second: f64| {
            let written = per_minute * second / 60.0;
            let sessions = 1000.0 * (1.0 - (-(second + 20.0) / 400.0).exp());
            with_keys(10.0 + written, sessions, written * 50.0).info(
                "m1",
                "mem_clients_normal",
                &to_bytes(8.0),
            )
        };

        let due_at = find_first_alert(MEMORY, full_at, job);

        assert!(due_at.is_some_and(|second| second + 90 <= full_at), "{per_minute}: {due_at:?} of {full_at}");
    }
}

#[test]
fn hold_ends_early_if_the_job_replaces_the_sessions_of_a_full_node() {
    // Each key of the job takes the place of 100 sessions, which are all gone after 600 s.
    let job = |second: f64| with_keys(100.0, 600_000.0 - 1000.0 * second, 10.0 * second);

    let due_at = find_first_alert(MEMORY, 600, job);

    assert!(due_at.is_some_and(|second| (470..=500).contains(&second)), "{due_at:?}");
}

#[test]
fn hold_ends_early_for_a_host_that_fills() {
    for maxmemory in ["0", "2000000000"] {
        let warning = measure_warning(MEMORY, 5.0, |percent| {
            let host = with_memory(percent).info("m1", "total_system_memory", "1000000000");
            host.info("m1", "maxmemory", maxmemory).info("m1", "used_memory_rss", &to_bytes(percent))
        });
        assert!((110..=120).contains(&warning), "{maxmemory}: {warning}");
    }
}

#[test]
fn hold_ends_early_for_leaking_connections() {
    let warning = measure_warning(CLIENTS, 8.0, with_clients);

    assert!((110..=125).contains(&warning), "{warning}");
}

#[test]
fn hold_ends_early_for_the_target_of_a_migration() {
    let migrating = |percent| with_memory(percent).open_slot(6000, "m2", "m1");

    let warning = measure_warning("migration_unsafe", 8.0, migrating);

    assert!((110..=120).contains(&warning), "{warning}");
}

#[test]
fn configured_hold_stays_whole_even_if_it_is_the_default() {
    for (code, state) in [(MEMORY, with_memory as fn(f64) -> Cluster), (CLIENTS, with_clients)] {
        let mut analyzer = Analyzer::new();
        let settings = CheckSettings { hold: Some(Duration::from_secs(300)), ..CheckSettings::default() };
        analyzer.setup.overrides.insert(code.into(), settings);

        // The finding opens in second 135.
        let due_at = find_first_alert_with(analyzer, code, 500, |second| state(rise(9.0, second).min(99.0)));

        assert_eq!(due_at, Some(435), "{code}");
    }
}

#[test]
fn import_that_stops_well_below_the_limit_ends_no_hold() {
    for (per_minute, end) in [(15.0, 79.0), (5.0, 88.0), (8.0, 83.0)] {
        let opens_at = (20.0 / per_minute * 60.0) as u32;

        let due_at =
            find_first_alert(MEMORY, opens_at + 290, |second| with_memory(rise(per_minute, second).min(end)));

        assert_eq!(due_at, None, "{per_minute} % a minute up to {end} %");
    }
}

#[test]
fn jump_of_the_memory_ends_no_hold() {
    for level in [95.0, 100.0] {
        let jump = |second: f64| with_memory(if second < 120.0 { rise(1.0, second) } else { level });
        assert_eq!(find_first_alert(MEMORY, 400, jump), None, "{level}");
    }
}

#[test]
fn cache_that_fills_and_evicts_has_no_alert_and_is_not_full() {
    let caches: [fn(f64) -> Cluster; 4] = [
        |percent| with_memory(percent).info("m1", "maxmemory_policy", "allkeys-lru"),
        |percent| with_keys(percent, percent.min(100.0) * 1000.0, 0.0),
        // A tenth of the keys has no TTL.
        |percent| with_keys(percent, percent.min(100.0) * 900.0, percent * 100.0),
        // Large values with a TTL follow an import of small keys without one.
        |percent| {
            let used = (2.0 * percent - 130.0).max(10.0);
            with_keys(used, 100_000.0 + used.min(100.0) * 10.0, (percent.min(68.0) - 60.0) * 2000.0)
        },
    ];

    for (index, cache) in caches.into_iter().enumerate() {
        let state = |second| cache(rise(20.0, second));
        assert_eq!(find_first_alert(MEMORY, 480, state), None, "{index}");
        assert_eq!(list_times_left(&poll_until(240, state)), [None; 3], "{index}");
    }
}

/// Rises from 60 % to 88 % in 140 s, and falls back at once.
fn sawtooth(second: f64) -> f64 {
    rise(12.0, second % 145.0)
}

#[test]
fn sawtooth_ends_no_hold() {
    // The exporter starts near the top of a tooth. A whole first tooth would look exactly like a node that fills.
    assert_eq!(find_first_alert(MEMORY, 900, |second| with_memory(sawtooth(second + 130.0))), None);
    assert_eq!(find_first_alert(CLIENTS, 900, |second| with_clients(sawtooth(second + 130.0))), None);

    let slow = |second: f64| with_memory(76.0 + second % 180.0 / 15.0);
    assert_eq!(find_first_alert(MEMORY, 400, slow), None);
}

#[test]
fn tooth_that_outgrows_the_earlier_ones_ends_the_hold() {
    let percent =
        |second: f64| if second < 160.0 { sawtooth(second + 130.0) } else { rise(12.0, second - 160.0) };

    let due_at = find_first_alert(MEMORY, 360, |second| with_memory(percent(second)));

    assert_eq!(due_at.map(|second| percent(second.into())), Some(92.0));
}

#[test]
fn pool_that_opens_at_a_deployment_ends_no_hold() {
    for seconds_to_open in [5.0, 30.0, 75.0] {
        let pool =
            |second: f64| with_clients(40.0 + 50.0 * ((second - 120.0) / seconds_to_open).clamp(0.0, 1.0));
        assert_eq!(find_first_alert(CLIENTS, 400, pool), None, "{seconds_to_open}");
    }
}

#[test]
fn each_shard_that_fills_has_the_time_of_its_recent_growth() {
    let checked = poll_until(60, |second| {
        let cluster = with_memory(rise(6.0, second) + 33.0);
        cluster.info("m2", "used_memory", &to_bytes(rise(6.0, second))).info(
            "m3",
            "used_memory",
            &to_bytes(90.0),
        )
    });

    assert_eq!(list_times_left(&checked), [Some(10.0), Some(340.0), None]);
}

#[test]
fn recent_growth_corrects_the_time_of_a_trend() {
    let faster = watch(40, |cluster, at| leak(cluster, at + 5 * at.saturating_sub(36)));

    assert_eq!(list_times_left(&faster)[0], Some(196.0));
    assert!(faster.finding(HOURS).headline.contains("full in about 3 min: 902.0 MB"));
}

#[test]
fn growth_that_stops_near_the_limit_has_no_time_left() {
    let stopped = watch(68, |cluster, at| leak(cluster, at.min(65)));

    assert_eq!(list_times_left(&stopped)[0], None);
    assert!(stopped.is_clear(HOURS));
}

#[test]
fn full_node_has_no_time_left() {
    let refusing =
        |second: f64| with_memory(98.0).info("m1", "errorstat_OOM", &format!("count={}", second * 10.0));

    for checked in [poll_until(0, |_| with_memory(99.98)), poll_until(30, refusing)] {
        assert_eq!(list_times_left(&checked), [Some(0.0), None, None]);

        let metrics = samples(&Arc::new(checked.0));
        assert_eq!(metrics.value("rediscluster_node_full_in_seconds", &[("resource", "memory")]), 0.0);
    }
}

/// Lets a backlog of `size` MB fill by 6 MB a minute, next to 500 MB of keys that grow by `key_growth` MB a minute.
fn watch_backlog(size: u64, key_growth: u64) -> CheckedPoll {
    watch(35, |cluster, at| {
        let backlog = (1 + 6 * at) * MB;
        let cluster = set(set(cluster, "repl_backlog_size", size * MB), "mem_replication_backlog", backlog);
        set(cluster, "used_memory", (500 + key_growth * at) * MB + backlog)
    })
}

#[test]
fn backlog_that_fills_up_to_its_size_is_no_growth() {
    let checked = watch_backlog(230, 0);

    assert!(checked.is_clear(HOURS));
    assert_eq!(list_times_left(&checked)[0], None);
}

#[test]
fn backlog_that_does_not_fit_into_the_memory_is_growth() {
    let checked = watch_backlog(600, 0);

    assert!(checked.finding(HOURS).summary().contains("from the replication backlog"));
}

#[test]
fn filling_backlog_hides_no_growth_of_the_keys() {
    let checked = watch_backlog(230, 4);

    let summary = &checked.finding(HOURS).summary();
    assert!(summary.contains("Growth: 240.0 MB an hour, from larger values"), "{summary}");
}

#[test]
fn backlog_that_fills_fast_up_to_its_size_ends_no_hold() {
    let filling = |second: f64| {
        let backlog = (second / 4.0).min(30.0);
        let cluster = with_memory(60.0 + backlog).info("m1", "repl_backlog_size", &to_bytes(30.0));
        cluster.info("m1", "mem_replication_backlog", &to_bytes(backlog))
    };

    assert_eq!(find_first_alert(MEMORY, 360, filling), None);
}
