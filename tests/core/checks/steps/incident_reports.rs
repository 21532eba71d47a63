//! What people read in an incident: node and cause first, in the same words on pages, in `check` and in notifications.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::checks::impact::shares::{
    judge_of_busy_cluster, lose_first_shard, under_load, without_full_coverage,
};
use common::html_page::Page;
use common::scenario::true_metrics::read_metric;
use common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second, commands};
use common::simulated_cluster::Cluster;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::check_report::{TextOptions, render_text};
use rce_output::status::{ClusterStatus, render_cluster_page, render_start_page};

fn status(checked: &CheckedPoll) -> ClusterStatus<'_> {
    ClusterStatus {
        name: "c",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    }
}

fn page(checked: &CheckedPoll) -> Page {
    Page::read(&render_cluster_page(&status(checked)))
}

fn headline(checked: &CheckedPoll) -> String {
    page(checked).class("headline").next().unwrap().text.clone()
}

fn events(checked: &CheckedPoll) -> String {
    page(checked).id("events").unwrap().text.clone()
}

/// Polls every five seconds up to this time, and returns the last result.
fn poll_until(end: u64, cluster_at: impl Fn(u64) -> Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    for seconds in (0..end).step_by(5) {
        analyzer.poll(&cluster_at(seconds));
    }
    analyzer.poll(&cluster_at(end))
}

fn idle(seconds: u64) -> Cluster {
    Cluster::healthy(3, 1).later(Duration::from_secs(seconds))
}

/// Asserts that the pages, the report and the alert text have this sentence, and this as the first command.
fn assert_same_everywhere(checked: &CheckedPoll, sentence: &str, command: &str) {
    assert!(headline(checked).starts_with(sentence), "{}", headline(checked));
    let copied = page(checked).all("button").next().unwrap().attribute("data-copy").to_owned();
    assert!(copied.contains(command));

    let start_page = Page::read(&render_start_page(&[status(checked)], &Default::default(), false));
    assert!(start_page.one("main").text.contains(sentence));

    let report = render_text([&checked.0].into_iter());
    assert!(report.lines().nth(3).unwrap().contains(sentence), "{report}");
    assert!(report.lines().find(|line| line.contains("$ ")).unwrap().contains(command), "{report}");

    let text = checked.0.alerts.iter().find_map(|alert| alert.text.clone()).unwrap();
    assert!(text.contains(sentence), "{text}");
    assert!(text.contains(command), "{text}");
}

#[test]
fn killed_shard_is_named_with_the_reason_why_all_commands_fail() {
    let down = "10.0.0.1:6379 is down, and its shard has no live node: 33 % of the slots are uncovered.";
    let verdict = |checked: &CheckedPoll| page(checked).id("verdict").unwrap().text.clone();

    for save in ["", "3600 1"] {
        let checked = poll_until(60, |seconds| match seconds {
            0 => {
                let without_aof = idle(0).setting("m1", "appendonly", "no").info("m1", "aof_enabled", "0");
                without_aof.setting("m1", "save", save)
            }
            _ => lose_first_shard(idle(seconds)),
        });

        let details = "Its replica 10.0.0.4:6379 is down, too. 100 % of commands fail because of cluster-require-full-coverage.";
        assert!(verdict(&checked).contains(details));
        assert_same_everywhere(&checked, down, "repair set cluster-require-full-coverage no");
        assert!(!page(&checked).id("shards").unwrap().text.contains("No slots"));
    }

    let partial = judge_of_busy_cluster().poll(&without_full_coverage(lose_first_shard(under_load(15))));
    assert_eq!(headline(&partial), down);
    assert!(verdict(&partial).contains("too. The failing slots had 10 % of the commands before the fault."));
}

/// The cluster processes 1000 commands a second, and a full node refuses 250 more.
fn refusing(seconds: u64, error: &str) -> Cluster {
    let full = under_load(seconds).info("m2", "used_memory", "1000013472");
    full.info("m2", &format!("errorstat_{error}"), &format!("count={}", 250 * seconds))
}

#[test]
fn refused_writes_are_failing_commands() {
    for error in ["OOM", "MISCONF", "NOREPLICAS"] {
        let checked = poll_until(5, |seconds| refusing(seconds, error));

        let failing = checked.0.impact.unwrap()[0];
        assert_eq!(failing.to_string(), "20 % of commands fail (250.0/s)");

        let page = page(&checked);
        assert!(page.id("verdict").unwrap().text.contains("20 % of commands fail"));
        assert_eq!(page.id("explained-memory_exhaustion").is_some(), error == "OOM", "{error}");
    }

    let harmless = poll_until(5, |seconds| refusing(seconds, "WRONGTYPE"));
    assert_eq!(harmless.0.impact.unwrap()[0].commands.unwrap().ratio, 0.0);
}

#[test]
fn full_memory_has_the_steps_for_refused_writes() {
    let checked = poll_until(80, |seconds| refusing(seconds, "OOM"));
    let sentence = "10.0.0.2:6379 is out of memory and refuses 250.0 writes/s";
    assert_same_everywhere(&checked, sentence, "CONFIG SET maxmemory");
}

#[test]
fn age_of_a_lag_is_exact_only_if_the_polls_have_seen_it_begin() {
    // The seconds until the last poll, the offset of the replica, and the lag on the page. The primary begins at 1000.
    let cases = [(700, 1000, "70.0 MB (12 min) behind"), (60, 999, "6.0 MB (more than 60 s) behind")];

    for (seconds, offset, lag) in cases {
        let stuck = |seconds| idle(seconds).offset("m1", 1000 + seconds * 100_000).offset("r1", offset);

        let checked = poll_until(seconds, stuck);

        let age = read_metric(&checked.0, "node_replication_lag_seconds", Some("10.0.0.4:6379"));
        assert_eq!(age.is_some(), offset == 1000);
        assert!(headline(&checked).contains(lag), "{}", headline(&checked));
        assert!(page(&checked).id("shards").unwrap().text.contains(lag));
    }
}

#[test]
fn lag_of_a_silent_replica_begins_with_its_process() {
    let lagging = idle(5).offset("m1", 30_000_000).hang("r1");

    let checked =
        analyze(&lagging.info("m1", "slave0", "ip=10.0.0.4,port=6379,state=online,offset=1000,lag=9"));

    assert!(headline(&checked).starts_with("Replica 10.0.0.4:6379 does not reply"), "{}", headline(&checked));
    assert!(commands(&checked, "replication_lag")[0].starts_with("ps "));
}

/// For a minute the last primary receives ten slots a second from the first. It sends 50 bus messages a second for ever.
fn resharding(seconds: u64) -> Cluster {
    let cluster =
        idle(seconds).cluster_info("m3", "cluster_stats_messages_sent", &(5000 + seconds * 50).to_string());
    if seconds == 0 {
        return cluster;
    }

    let moved_slots = seconds.min(60) as u16 * 10;
    cluster.assign("m3", 0..=moved_slots - 1)
}

#[test]
fn reshard_is_one_line_and_no_gossip_warning() {
    let line = "from 10.0.0.1:6379 to 10.0.0.3:6379: 600 slots moved in 60 s";

    let during = poll_until(60, resharding);
    assert!(headline(&during).starts_with(&format!("Reshard in progress {line}")), "{}", headline(&during));
    assert!(render_text([&during.0].into_iter()).contains(&headline(&during)));

    let signals = page(&poll_until(65, resharding)).id("signals").unwrap().text.clone();
    assert!(signals.contains("50.0/s") && signals.contains("does not apply in a reshard"), "{signals}");

    let after = poll_until(100, resharding);
    assert!(!headline(&after).contains("Reshard"));
    let events = events(&after);
    assert!(events.contains(line), "{events}");
    assert!(!events.contains("gained"), "{events}");
    assert!(!events.contains("gossip"), "{events}");

    assert!(poll_until(225, resharding).firing().contains(&"gossip_rate_high"));
}

#[test]
fn failover_is_one_event() {
    let events = events(&analyze_second(&idle(0), &idle(5).promote("r1")));

    assert!(events.contains("replaced 10.0.0.1:6379 as primary"), "{events}");
    for word in ["gained", "became", "reshard"] {
        assert!(!events.contains(word), "{events}");
    }
}

#[test]
fn shards_keep_their_colours_when_slots_move() {
    let read_colours = |seconds| {
        let mut colours = BTreeMap::new();
        for area in page(&analyze(&resharding(seconds))).all("g") {
            let shard = area.text.rsplit(' ').next().unwrap();
            colours.insert(shard.to_owned(), area.attribute("class").to_owned());
        }
        colours
    };

    let before = read_colours(0);
    let after = read_colours(5);

    assert_eq!(before.len(), 3);
    assert_eq!(before, after);
}

#[test]
fn broken_shard_comes_first_and_healthy_ones_are_folded() {
    let cluster = Cluster::healthy(12, 1).kill("r5").seen_by_all("r5", FailureFlag::Fail);
    let page = page(&analyze(&cluster));

    assert!(page.class("nodes").next().unwrap().text.contains("FAIL by quorum"));
    let folded = &page.id("more-shards").unwrap().text;
    assert!(folded.starts_with("9 more shards, none with a problem"), "{folded}");
    assert!(!folded.contains("FAIL by quorum"));
}

#[test]
fn check_prints_equal_findings_once() {
    let checked = poll_until(5, |seconds| idle(seconds).hide("r1").hide("r2").hide("r3"));
    let exporter_url = "http://localhost:19121".to_owned();
    let options = TextOptions { has_colours: true, is_live: true, exporter_url };

    let coloured = options.render([&checked.0].into_iter());
    assert!(
        coloured.contains("\x1b[1;33mP2 node_unreachable\x1b[0m, seen since this command started"),
        "{coloured}"
    );

    let plain = TextOptions { has_colours: false, ..options }.render([&checked.0].into_iter());
    assert_eq!(plain.matches("http://localhost:19121/runbooks/node_unreachable").count(), 1, "{plain}");
    assert!(plain.contains("The same for 10.0.0.5:6379, 10.0.0.6:6379."), "{plain}");
    assert!(!plain.contains('\x1b'), "{plain}");
    assert!(!plain.contains("suspected_by"), "{plain}");
}
