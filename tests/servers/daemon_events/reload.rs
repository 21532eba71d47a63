//! Reloads: unchanged clusters are not affected, changes apply, and settings that need a restart are reported.

use super::{
    CONNECTS, POLLS, cluster_metric, config_entry, connected, start_clusters, wait_for_polls,
    wait_until_keys_counted, wait_until_reachable,
};
use common::exporter::{Exporter, Response};
use common::real_servers::free_port;

const LAST_RELOAD_SUCCESSFUL: &str = "rediscluster_exporter_config_last_reload_successful";
const RESTART_REQUIRED: &str = "rediscluster_exporter_config_restart_required";

fn start(yaml: &str) -> Exporter {
    Exporter::with_file_and(yaml, &["--web.enable-lifecycle"])
}

/// Replaces the configuration file and reloads it.
fn reload(exporter: &Exporter, yaml: &str) -> Response {
    exporter.write_file(yaml);
    exporter.ask("POST", "/-/reload", "").expect("a response")
}

#[test]
fn keeps_connections_of_unchanged_clusters() {
    let fleet = start_clusters(3);
    let entries: Vec<String> = (0..3).map(|cluster| config_entry(&fleet, cluster)).collect();
    let yaml = |clusters: &[usize]| {
        format!("clusters:\n{}", clusters.iter().map(|at| &*entries[*at]).collect::<String>())
    };
    let exporter = start(&yaml(&[0]));
    let first = wait_until_keys_counted(&exporter, "c0");
    let mut polls = cluster_metric(&first, POLLS, "c0");

    for clusters in [&[0, 1][..], &[2, 1, 0], &[0, 2], &[0, 1, 2], &[0]] {
        let response = reload(&exporter, &yaml(clusters));
        assert_eq!((response.code, &*response.body), (200, "reloaded\n"));

        for cluster in clusters {
            wait_until_reachable(&exporter, &format!("c{cluster}"));
        }
        let samples = wait_for_polls(&exporter, "c0");
        assert_eq!(
            cluster_metric(&samples, CONNECTS, "c0"),
            cluster_metric(&first, CONNECTS, "c0"),
            "{clusters:?}"
        );

        assert!(cluster_metric(&samples, POLLS, "c0") > polls, "its counters were reset");
        polls = cluster_metric(&samples, POLLS, "c0");

        let listed = exporter.get("/api/v1/sd", "").expect("a response").body;
        let places: Vec<_> = clusters.iter().map(|at| listed.find(&format!("\"c{at}\""))).collect();
        assert!(places.is_sorted() && places[0].is_some(), "not in the order of the file: {listed}");
        assert_eq!(samples.all(POLLS, &[]).count(), clusters.len(), "series of other clusters");
    }
}

#[test]
fn keeps_the_last_result_when_a_changed_cluster_gets_a_new_poll_loop() {
    let fleet = start_clusters(1);
    let seed = config_entry(&fleet, 0);
    let exporter = start(&format!("clusters:\n{seed}"));
    wait_until_keys_counted(&exporter, "c0");

    let limit = seed.replace("}\n", ", limits: {full_resyncs: 7}}\n");
    let password = seed.replace("}\n", ", password: one}\n");
    let other_password = seed.replace("}\n", ", password: two}\n");
    let concurrency = format!("{other_password}poll: {{concurrency: 7}}\n");

    for (yaml, loops) in [limit, password, other_password, concurrency].into_iter().zip(2..) {
        let response = reload(&exporter, &format!("clusters:\n{yaml}"));
        assert_eq!((response.code, &*response.body), (200, "reloaded\n"));
        assert_eq!(
            exporter.get("/-/ready", "").map(|response| response.code),
            Some(200),
            "the last result is lost"
        );
        // A loop that was not replaced would open no new connection.
        connected(&exporter, "c0", loops);
    }
}

#[test]
fn removed_cluster_starts_without_history_when_it_is_added_again() {
    let fleet = start_clusters(2);
    let first = config_entry(&fleet, 0);
    let second = config_entry(&fleet, 1);
    let exporter = start(&format!("clusters:\n{first}{second}"));
    let before = cluster_metric(&wait_until_keys_counted(&exporter, "c1"), CONNECTS, "c1");

    assert_eq!(reload(&exporter, &format!("clusters:\n{first}")).code, 200);
    assert_eq!(cluster_metric(&exporter.scrape(), "rediscluster_up", "c1"), None);

    // With another name: its nodes must not count as nodes of the removed cluster.
    let renamed = second.replace("name: c1", "name: renamed");
    assert_eq!(reload(&exporter, &format!("clusters:\n{first}{renamed}")).code, 200);
    wait_until_reachable(&exporter, "renamed");
    let merged = [("redis_cluster", "renamed"), ("check", "clusters_merged")];
    assert_eq!(exporter.scrape().value("rediscluster_check_firing", &merged), 0.0);

    assert_eq!(reload(&exporter, &format!("clusters:\n{first}{second}")).code, 200);
    let samples = wait_until_keys_counted(&exporter, "c1");
    assert_eq!(cluster_metric(&samples, CONNECTS, "c1"), before, "the counter was not reset");
}

#[test]
fn invalid_file_changes_nothing_and_is_reported() {
    let fleet = start_clusters(1);
    let good = format!("clusters:\n{}", config_entry(&fleet, 0));
    let exporter = start(&good);
    let before = wait_until_keys_counted(&exporter, "c0");

    let response = reload(&exporter, &good.replace("seeds", "seedz"));
    assert_eq!(response.code, 500);
    assert!(
        response.body.starts_with("not reloaded: ") && response.body.contains("did you mean `seeds`"),
        "{}",
        response.body
    );

    let samples = wait_for_polls(&exporter, "c0");
    assert_eq!(samples.value(LAST_RELOAD_SUCCESSFUL, &[]), 0.0);
    assert_eq!(cluster_metric(&samples, CONNECTS, "c0"), cluster_metric(&before, CONNECTS, "c0"));

    assert_eq!(reload(&exporter, &good).code, 200);
    exporter.until("the valid file is loaded", |samples| samples.value(LAST_RELOAD_SUCCESSFUL, &[]) == 1.0);
}

#[test]
fn simultaneous_reloads_run_one_after_the_other() {
    let fleet = start_clusters(2);
    let exporter = start(&format!("clusters:\n{}", config_entry(&fleet, 0)));
    let before = wait_until_keys_counted(&exporter, "c0");

    exporter.write_file(&format!("clusters:\n{}{}", config_entry(&fleet, 0), config_entry(&fleet, 1)));
    let ask = || exporter.ask("POST", "/-/reload", "").expect("a response");
    let answers = std::thread::scope(|scope| {
        let asked: Vec<_> = (0..12).map(|_| scope.spawn(ask)).collect();
        asked.into_iter().map(|one| one.join().expect("a response")).collect::<Vec<_>>()
    });

    let reloaded =
        answers.iter().filter(|answer| (answer.code, &*answer.body) == (200, "reloaded\n")).count();
    let refused =
        answers.iter().filter(|answer| (answer.code, &*answer.body) == (503, "a reload is under way\n"));
    assert!(reloaded > 0);
    assert_eq!(reloaded + refused.count(), answers.len());

    wait_until_reachable(&exporter, "c1");
    let samples = wait_for_polls(&exporter, "c0");
    assert_eq!(cluster_metric(&samples, CONNECTS, "c0"), cluster_metric(&before, CONNECTS, "c0"));
}

#[test]
fn changes_level_and_format_of_the_log() {
    let fleet = start_clusters(1);
    let clusters = format!("clusters:\n{}", config_entry(&fleet, 0));
    let exporter = start(&clusters);

    let lines = |level: &str, format: &str| {
        let before = exporter.log().len();
        let response = reload(&exporter, &format!("{clusters}log: {{level: {level}, format: {format}}}\n"));
        assert_eq!((response.code, &*response.body), (200, "reloaded\n"));
        exporter.log().split_off(before)
    };

    let as_json = lines("info", "json");
    assert!(as_json.lines().last().is_some_and(|line| line.contains(r#""msg":"configuration reloaded""#)));
    assert!(lines("info", "logfmt").contains(r#"msg="configuration reloaded""#));
    assert_eq!(lines("error", "logfmt"), "");
    assert!(lines("debug", "logfmt").contains("level=info"));
}

#[test]
fn changes_listen_addresses_without_closing_the_remaining_one() {
    let fleet = start_clusters(1);
    let clusters = format!("clusters:\n{}", config_entry(&fleet, 0));
    let first = format!("127.0.0.1:{}", free_port());
    let second = format!("127.0.0.1:{}", free_port());
    let yaml = |addresses: &[&str], connections: usize| {
        format!(
            "{clusters}web: {{listen_address: {addresses:?}, enable_lifecycle: true, max_connections: {connections}}}\n"
        )
    };
    let mut exporter = Exporter::listening_at(&first, &yaml(&[&first], 16), &[]);
    let before = wait_until_keys_counted(&exporter, "c0");

    assert_eq!(reload(&exporter, &yaml(&[&first, &second], 17)).body, "reloaded\n");
    wait_until_reachable(&exporter, "c0");

    exporter.address.clone_from(&second);
    wait_until_reachable(&exporter, "c0");

    assert_eq!(reload(&exporter, &yaml(&[&second], 17)).body, "reloaded\n");
    let samples = wait_for_polls(&exporter, "c0");
    assert_eq!(cluster_metric(&samples, CONNECTS, "c0"), cluster_metric(&before, CONNECTS, "c0"));

    common::real_servers::await_that("the first address is free again", || {
        std::net::TcpListener::bind(&first).is_ok()
    });
    assert!(exporter.terminate().success());
}

#[test]
fn reports_settings_that_need_a_restart() {
    let fleet = start_clusters(1);
    let clusters = format!("clusters:\n{}", config_entry(&fleet, 0));
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let first = format!("127.0.0.1:{}", free_port());
    let yaml = |address: &str, lifecycle: bool| {
        format!("{clusters}web: {{listen_address: \"{address}\", enable_lifecycle: {lifecycle}}}\n")
    };
    let exporter = Exporter::listening_at(&first, &yaml(&first, true), &[]);
    assert_eq!(exporter.scrape().value(RESTART_REQUIRED, &[]), 0.0);

    let response = reload(&exporter, &yaml(&taken.local_addr().expect("bound").to_string(), false));
    assert_eq!(response.code, 200);
    assert_eq!(
        response.body,
        "reloaded; these settings need a restart: web.enable_lifecycle, web.listen_address\n"
    );

    let log = exporter.log();
    assert!(log.contains("settings=\"web.enable_lifecycle, web.listen_address\""), "{log}");
    let samples = exporter
        .until("the metric shows the needed restart", |samples| samples.value(RESTART_REQUIRED, &[]) == 1.0);
    assert_eq!(samples.value(LAST_RELOAD_SUCCESSFUL, &[]), 1.0);

    assert_eq!(reload(&exporter, &yaml(&first, true)).body, "reloaded\n");
    exporter.until("no restart is needed", |samples| samples.value(RESTART_REQUIRED, &[]) == 0.0);
}
