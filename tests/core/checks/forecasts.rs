//! What is full next, and when.

mod backtest;
mod near_limits;

use std::sync::Arc;
use std::time::Duration;

use rce_diagnosis::checks::CHECKS;
use rce_trackers::forecasts::UsageSeries;

use common::analyzed_replies::samples;
use common::scenario::{Analyzer, CheckedPoll, analyze};
use common::simulated_cluster::{Cluster, Link};

const HOURS: &str = "full_within_hours";
const DAYS: &str = "full_within_days";
const MB: u64 = 1_000_000;

/// Polls once a minute, and returns the last result. `change` makes the cluster of a minute.
fn watch(minutes: u64, change: impl Fn(Cluster, u64) -> Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    let mut cluster = Cluster::healthy(2, 1);
    for name in cluster.names() {
        cluster =
            cluster.info(&name, "maxmemory", "1000000000").info(&name, "maxmemory_policy", "noeviction");
    }

    let mut poll = |at| analyzer.poll(&change(cluster.clone().later(Duration::from_secs(60 * at)), at));
    for at in 0..minutes {
        poll(at);
    }

    let checked = poll(minutes);
    checked.firing();
    checked
}

/// Sets a field of INFO on both nodes of the first shard.
fn set(cluster: Cluster, field: &str, value: impl ToString) -> Cluster {
    cluster.info("m1", field, &value.to_string()).info("r1", field, &value.to_string())
}

fn leak(cluster: Cluster, at: u64) -> Cluster {
    set(cluster, "used_memory", (602 + 5 * at) * MB)
}

fn assert_summary(checked: &CheckedPoll, code: &str, part: &str) {
    let summary = &checked.finding(code).summary();
    assert!(summary.contains(part), "{summary}");
}

#[test]
fn memory_forecast_names_limit_time_and_cause() {
    let keys = |at| format!("keys={},expires=0,avg_ttl=0", 6000 + 50 * at);
    let checked = watch(30, |cluster, at| set(leak(cluster, at), "db0", keys(at)));

    assert_eq!(
        checked.finding(HOURS).summary(),
        "Memory of 10.0.0.1:6379 full in about 50 min: 752.0 MB of 1.0 GB (maxmemory). \
         Growth: 300.0 MB an hour, from more keys, in this shard only."
    );

    let metrics = samples(&Arc::new(checked.0));
    assert_eq!(metrics.value("rediscluster_node_full_in_seconds", &[("resource", "memory")]), 3000.0);

    assert_summary(&watch(30, leak), HOURS, "larger values");

    let both =
        watch(30, |cluster, at| leak(cluster, at).info("m2", "used_memory", &(5 * at * MB).to_string()));
    assert_summary(&both, HOURS, "larger values.");
}

/// Returns the share of the limit that is used when the first forecast begins. `usage` gives that share for each minute.
fn find_first_forecast(usage: impl Fn(f64) -> f64) -> Option<f64> {
    let mut series = UsageSeries::default();
    for minute in 0..600 {
        let used = usage(f64::from(minute));
        series.add(Some(used));
        if series.forecast(1.0).is_some() {
            return Some(used);
        }
    }
    None
}

#[test]
fn fast_growth_is_forecast_from_half_of_the_limit() {
    for per_hour in [0.32, 0.38, 0.6] {
        let used = find_first_forecast(|minute| 0.1 + per_hour * minute / 60.0).unwrap();
        assert!((0.5..0.52).contains(&used), "{per_hour}: {used}");
    }

    let slow = find_first_forecast(|minute| 0.1 + 0.2 * minute / 60.0).unwrap();
    assert!((0.79..0.82).contains(&slow), "{slow}");
}

#[test]
fn fast_growth_alerts_more_than_an_hour_before_the_limit() {
    // 380 MB an hour fill the 1 GB in minute 110.
    let checked = watch(44, |cluster, at| set(cluster, "used_memory", 300 * MB + 380 * MB * at / 60));

    assert_eq!(checked.is_due(HOURS), Some(true));
}

#[test]
fn fast_growth_below_a_peak_of_the_last_hours_has_no_forecast() {
    // The first tooth is too short for a forecast, and the second ends at the same height.
    let teeth = |minute: f64| match minute {
        ..20.0 => 0.4 + 0.012 * minute,
        _ => 0.4 + 0.006 * ((minute - 20.0) % 40.0),
    };

    assert_eq!(find_first_forecast(teeth), None);
}

#[test]
fn growing_load_is_forecast_and_never_urgent() {
    let seconds = |at: u64| (0..=at).map(|minute| 60.0 * (0.5 + 0.008 * minute as f64)).sum::<f64>();
    let checked = watch(31, |cluster, at| set(cluster, "used_cpu_user_main_thread", seconds(at)));

    assert_summary(&checked, DAYS, "Main thread of 10.0.0.1:6379 saturated in about");
    assert_summary(
        &checked,
        DAYS,
        "it is 75 % busy. Growth: 48 % of the time an hour, from more or slower commands",
    );
    assert!(checked.is_clear(HOURS));
}

#[test]
fn forecast_names_the_buffer_that_grows_and_not_the_largest() {
    let cases = [
        ("mem_clients_normal", "from buffers of clients", "Close the connections"),
        ("mem_cluster_links", "from buffers of the cluster bus", "Limit the send buffer"),
    ];

    for (field, cause, step) in cases {
        let checked = watch(30, |cluster, at| {
            set(set(leak(cluster, at), "mem_replication_backlog", 300 * MB), field, 4 * at * MB)
        });

        assert_summary(&checked, HOURS, cause);
        assert!(checked.shown_steps(HOURS)[0].starts_with(step), "{:?}", checked.shown_steps(HOURS));
    }

    let host = watch(30, |cluster, at| {
        let unlimited = cluster.info("m1", "maxmemory", "0").info("m1", "total_system_memory", "1000000000");
        set(set(unlimited, "used_memory_rss", (602 + 5 * at) * MB), "mem_clients_slaves", 5 * at * MB)
    });

    assert_summary(&host, HOURS, "from buffers for replicas");
    assert_eq!(host.finding(HOURS).situation, "replica_buffers");
}

#[test]
fn forecast_names_big_keys_and_finds_them() {
    let checked = watch(30, |cluster, at| {
        set(set(leak(cluster, at), "used_memory_dataset", (600 + 5 * at) * MB), "db0", "keys=3,expires=0")
    });

    assert_summary(&checked, HOURS, "Big keys fill it: 3 keys take 750.0 MB.");
    checked.assert_steps(HOURS, &["Stop the application", "Find the largest keys"]);
}

#[test]
fn one_node_can_have_two_forecasts() {
    let checked = watch(30, |cluster, at| {
        leak(cluster, at).info("m1", "connected_clients", &(7000 + 50 * at).to_string())
    });

    assert!(checked.findings(HOURS)[0].summary().starts_with("Connections"), "the earliest comes first");
    assert_eq!(samples(&Arc::new(checked.0)).all("rediscluster_node_full_in_seconds", &[]).count(), 2);
}

#[test]
fn forecast_survives_a_failover() {
    let checked = watch(32, |cluster, at| leak(if at > 25 { cluster.promote("r1") } else { cluster }, at));
    assert_summary(&checked, HOURS, "Memory of 10.0.0.3:6379");
}

#[test]
fn growth_that_fills_nothing_has_no_forecast() {
    let cases = [
        ("short history", watch(25, leak)),
        ("a cache", watch(30, |cluster, at| set(leak(cluster, at), "maxmemory_policy", "allkeys-lru"))),
        ("a deployment", watch(30, |cluster, at| leak(cluster, if at > 18 { 50 } else { 0 }))),
        ("resharding", watch(30, |cluster, at| leak(cluster, at).assign("m1", 8192..=8192 + at as u16))),
        ("it has ended", watch(45, |cluster, at| leak(cluster, at.min(32)))),
        (
            "limit raised",
            watch(32, |cluster, at| set(leak(cluster, at), "maxmemory", (1 + at / 32) * 1000 * MB)),
        ),
    ];

    for (what, checked) in cases {
        assert!(checked.is_clear(HOURS), "{what}");
        assert!(checked.is_clear(DAYS), "{what}");
    }
}

#[test]
fn policy_that_finds_no_key_to_evict_hides_no_forecast() {
    let checked = watch(30, |cluster, at| {
        let without_ttl = set(leak(cluster, at), "db0", "keys=6000,expires=0,avg_ttl=0");
        set(without_ttl, "maxmemory_policy", "volatile-lru")
    });

    assert_summary(&checked, HOURS, "Memory of 10.0.0.1:6379 full in");
}

#[test]
fn growth_that_goes_on_after_a_jump_has_a_forecast() {
    let checked = watch(45, |cluster, at| leak(cluster, if at > 10 { at + 20 } else { at }));

    assert_summary(&checked, HOURS, "Memory of 10.0.0.1:6379 full in");
}

#[test]
fn growth_that_goes_on_after_a_reshard_has_a_forecast() {
    let checked = watch(45, |cluster, at| leak(cluster, at).assign("m1", 8192..=8192 + at.min(10) as u16));

    assert_summary(&checked, HOURS, "Memory of 10.0.0.1:6379 full in");
}

#[test]
fn connections_hosts_and_certificates_are_urgent_too() {
    let clients =
        watch(30, |cluster, at| cluster.info("r2", "connected_clients", &(6000 + 50 * at).to_string()));
    assert_summary(&clients, HOURS, "of 10000 (maxclients). Growth: 3000 an hour, from more clients.");

    let host = watch(30, |cluster, at| {
        let unlimited = cluster.info("m1", "maxmemory", "0").info("m1", "total_system_memory", "1000000000");
        set(unlimited, "used_memory_rss", (602 + 5 * at) * MB)
    });
    assert_summary(&host, HOURS, "Memory of the host of 10.0.0.1:6379 full in about 50 min");

    let ends =
        |seconds| analyze(&Cluster::healthy(3, 0).info("m1", "tls_server_cert_expires_in_seconds", seconds));
    assert_eq!(ends("18000").firing_of(&[HOURS]), [HOURS]);
    assert!(ends("25000").is_clear(HOURS));
}

#[test]
fn growing_writes_outgrow_the_backlog() {
    let checked = watch(35, |cluster, at| {
        let cluster = set(set(cluster, "used_memory", 400 * MB), "repl_backlog_size", 100 * MB);
        cluster.offset("m1", (50 * at + at * (at + 1) / 2) * MB)
    });

    assert_summary(&checked, DAYS, "Backlog of 10.0.0.1:6379 too small in about");
    assert!(checked.is_clear(HOURS));
}

/// Forecasts after a full sync of 6 minutes with 720 MB of writes. `settings` are node, name and value.
fn after_sync(limits: &str, settings: &[(&str, &str, &str)]) -> CheckedPoll {
    watch(40, |cluster, at| {
        let link = if (1..=7).contains(&at) { Link::Syncing } else { Link::Up };
        let mut cluster = cluster.link("r1", link).offset("m1", 120 * MB * at);
        for node in ["m1", "r1"] {
            // Servers have these fields whether they use a second channel or not.
            cluster = cluster.info(node, "replicas_waiting_psync", "0").info(
                node,
                "mem_replica_full_sync_buffer",
                "0",
            );
            cluster = cluster.setting(node, "client-output-buffer-limit", &format!("slave {limits}"));
        }

        for (node, name, value) in settings {
            cluster = cluster.setting(node, name, value);
        }
        cluster
    })
}

#[test]
fn next_full_sync_fails_if_its_writes_exceed_the_buffer() {
    assert_eq!(
        after_sync("256000000 0 0", &[]).finding(DAYS).summary(),
        "The next full sync of 10.0.0.1:6379 will fail. It takes 6 min at 2.0 MB/s of writes, and the buffer holds 256.0 MB."
    );

    assert_summary(&after_sync("0 500000000 60", &[]), DAYS, "holds 600.0 MB");
    assert!(after_sync("800000000 610000000 60", &[]).is_clear(DAYS));
}

#[test]
fn buffer_of_the_replica_counts_only_if_the_sync_has_a_second_channel() {
    for name in ["dual-channel-replication-enabled", "repl-rdb-channel"] {
        let primary = ("m1", name, "yes");
        let replica = ("r1", name, "yes");
        assert!(after_sync("400000000 0 0", &[primary, replica]).is_clear(DAYS), "{name}");

        let with_file = [primary, replica, ("m1", "repl-diskless-sync", "no")];
        for settings in [&[][..], &[primary], &[replica], &with_file] {
            assert_summary(&after_sync("400000000 0 0", settings), DAYS, "holds 400.0 MB");
        }
    }

    let small = ("r1", "replica-full-sync-buffer-limit", "100000000");
    let settings = [("m1", "repl-rdb-channel", "yes"), ("r1", "repl-rdb-channel", "yes"), small];
    assert_summary(&after_sync("400000000 0 0", &settings), DAYS, "holds 500.0 MB");
}

#[test]
fn growth_over_days_is_forecast_with_polls_further_apart_than_samples() {
    let mut series = UsageSeries::default();
    let mut trend = None;

    for minute in 0..=4 * 1440 {
        let used = (minute % 5 == 0).then_some(0.6 + 0.05 * f64::from(minute) / 1440.0);
        series.add(used);
        trend = if used.is_some() { series.forecast(1.0) } else { None };
    }

    let trend = trend.expect("a forecast");
    assert!((3.9..4.1).contains(&(trend.seconds_left / 86_400.0)), "{trend:?}");
    assert!(!trend.is_urgent, "{trend:?}");
}

/// `BACKTEST=full` runs all seeds of the document, and compares its table.
#[test]
fn backtest_warns_of_most_limits_and_is_rarely_wrong() {
    let is_full = std::env::var("BACKTEST").is_ok_and(|form| form == "full");
    let hold = |code| CHECKS.iter().find(|check| check.code == code).unwrap().hold.as_secs() as usize / 60;
    let seeds = if is_full { 1000..1200 } else { 1000..1003 };

    let scores = backtest::run_all(seeds, [HOURS, DAYS].map(hold));

    let table: String = scores.iter().map(backtest::Score::to_row).collect();
    let sum = |count: fn(&backtest::Score) -> usize| scores.iter().map(count).sum::<usize>();
    let warned = sum(|it| it.leads.len());
    let full = sum(|it| it.full);
    assert!(warned * 4 > full * 3, "{table}");

    let right = sum(|it| it.right.iter().sum());
    let wrong = sum(|it| it.wrong.iter().sum());
    assert!(right > wrong * 4, "{table}");

    if is_full {
        assert!(include_str!("../../../docs/development/results.md").contains(&table), "{table}");
    }
}

#[test]
fn only_the_check_of_the_same_resource_explains_a_forecast() {
    let crowded = watch(30, |cluster, at| leak(cluster, at).info("m1", "connected_clients", "9500"));

    assert!(crowded.firing().contains(&"clients_near_limit"));
    crowded.assert_steps(HOURS, &["Stop the application that fills"]);
    crowded.assert_steps(DAYS, &["See full_within_hours"]);

    let nearly_full = watch(45, leak);
    nearly_full.assert_steps(HOURS, &["See memory_exhaustion"]);
}
