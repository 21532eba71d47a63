//! The report of `check` on one screen, for simulated and recorded clusters.

use std::time::Duration;

use rce_analysis::paste::{PastedText, judge_texts};
use rce_analysis::poll_result::{AnalysisSettings, PollResult};
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::check_report::{BriefOptions, TextOptions, render_text};

use common::captures;
use common::golden::{golden, golden_output};
use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, Link};

const GIGABYTE: u64 = 1_000_000_000;

fn options(width: usize) -> BriefOptions {
    BriefOptions { text: TextOptions::default(), width, wraps_verdict: true }
}

fn render(result: &PollResult, width: usize) -> String {
    options(width).render([result].into_iter())
}

/// A cluster with one replica for each primary, whose nodes have 1.2 million keys in 2 GB.
fn filled(primaries: u16) -> Cluster {
    let mut cluster = Cluster::healthy(primaries, 1);
    for name in cluster.names() {
        cluster = cluster
            .info(&name, "db0", "keys=1200000,expires=0,avg_ttl=0")
            .info(&name, "used_memory", &(2 * GIGABYTE).to_string())
            .info(&name, "maxmemory", &(4 * GIGABYTE).to_string())
            .info(&name, "mem_fragmentation_ratio", "1.08")
            .info(&name, "mem_fragmentation_bytes", "160000000");
    }
    cluster
}

fn fail(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    cluster
}

/// Polls twice, as `check` does. Each node sends two bus messages a second.
fn check(name: &str, cluster: &Cluster) -> PollResult {
    let mut analyzer = Analyzer::new();
    analyzer.setup.cluster = name.into();

    let mut poll = |seconds: u64| {
        let mut cluster = cluster.clone().later(Duration::from_secs(seconds));
        for node in cluster.names() {
            cluster =
                cluster.cluster_info(&node, "cluster_stats_messages_sent", &(1000 + 2 * seconds).to_string());
        }
        analyzer.analyze_without_replays(&cluster.replies())
    };
    poll(0);
    poll(5)
}

fn check_recorded(state: &captures::State) -> PollResult {
    let replies = Vec::from_iter(state.nodes().into_iter().map(|(_, replies)| replies));
    Analyzer::new().analyze_without_replays(&replies)
}

fn render_paste(text: &str) -> String {
    let text = PastedText { name: "paste.txt".to_owned(), bytes: text.as_bytes().to_vec() };
    let settings = AnalysisSettings { cluster: "default".into(), ..AnalysisSettings::default() };
    options(100).render_paste(&judge_texts(&settings, vec![text]).unwrap())
}

fn list_headings(report: &str) -> Vec<&str> {
    let line = report.lines().find(|line| line.starts_with("PRIMARY")).unwrap_or_default();
    line.split_whitespace().collect()
}

fn join_words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn assert_only_commands_are_wider(report: &str, width: usize) {
    for line in report.lines().filter(|line| !line.trim_start().starts_with("$ ")) {
        assert!(line.chars().count() <= width, "{line}\n{report}");
    }
}

#[test]
fn screens_are_up_to_date() {
    let split = check_recorded(&captures::state("valkey-9.1.2", "split_brain_permanent"));
    let large = fail(filled(50), &["m40", "r40"])
        .info("m7", "used_memory", &(3 * GIGABYTE).to_string())
        .info("m21", "mem_fragmentation_ratio", "1.21");

    for (name, screen) in [
        ("healthy", render(&check("orders", &filled(3)), 100)),
        ("dead_shard", render(&check("orders", &fail(filled(3), &["m3", "r3"])), 100)),
        ("split_brain", render(&split, 100)),
        ("paste", render_paste(include_str!("../../../fuzz/seeds/paste/dead-shard.txt"))),
        ("large", render(&check("orders", &large), 100)),
    ] {
        golden(&format!("tests/data/golden/check.brief.{name}.txt"), &screen);
    }
}

#[test]
fn screen_in_the_manual_is_up_to_date() {
    let screen = render(&check("default", &filled(3)), 100);

    golden_output("docs/get-started.md", "redis-cluster-exporter check 10.0.0.1:6379", &screen);
}

#[test]
fn leading_problem_has_every_step_and_command_of_the_whole_report_at_any_width() {
    let mut faults = 0;
    for state in captures::states().iter().filter(|state| state.server == "valkey-9.1.2") {
        let result = check_recorded(state);
        let whole = render_text([&result].into_iter());
        let is_part_of_step =
            |line: &&str| line.starts_with("     ") || line.trim_start().starts_with(char::is_numeric);
        let steps = whole.lines().skip_while(|line| !line.starts_with("  1. "));
        let steps = Vec::from_iter(steps.take_while(is_part_of_step));
        faults += usize::from(!steps.is_empty());

        for width in [80, 200] {
            let screen = render(&result, width);

            assert_only_commands_are_wider(&screen, width);
            for step in steps.iter().map(|line| line.trim()).filter(|line| !line.starts_with('#')) {
                let is_shown = if step.starts_with("$ ") {
                    screen.contains(step.split("  # ").next().unwrap())
                } else {
                    join_words(&screen).contains(&join_words(step))
                };
                assert!(is_shown, "{state}: {step}\n{screen}");
            }
        }
    }
    assert!(faults > 20, "{faults}");
}

#[test]
fn narrow_terminal_keeps_the_signals_and_all_rows() {
    let result = check("orders", &filled(3));

    let [wide, usual, narrow] = [200, 80, 50].map(|width| render(&result, width));

    let all = ["PRIMARY", "SLOTS", "KEYS", "MEMORY", "FRAGMENTATION", "REPLICAS", "LAG", "GOSSIP"];
    assert_eq!(list_headings(&wide), all);
    assert_eq!(list_headings(&usual).len(), all.len(), "{usual}");
    assert_eq!(list_headings(&narrow), ["PRIMARY", "SLOTS", "FRAG", "REPLICAS", "LAG", "GOSSIP"]);
    assert_eq!(narrow.lines().filter(|line| line.starts_with("10.0.0.")).count(), 3, "{narrow}");
    assert_only_commands_are_wider(&narrow, 50);
}

#[test]
fn dead_primary_at_80_columns_keeps_the_names_of_the_replicas_and_the_signals() {
    let cluster = fail(filled(3), &["m1"]).link("r1", Link::Down { seconds: 20 });

    let screen = render(&check("orders", &cluster), 80);

    assert!(list_headings(&screen).ends_with(&["FRAG", "REPLICAS", "LAG", "GOSSIP"]), "{screen}");
    let row = screen.lines().find(|line| line.starts_with("10.0.0.1:")).unwrap();
    assert!(row.ends_with("  10.0.0.4:6379 (link down)"), "{screen}");
}

#[test]
fn long_names_and_ipv6_addresses_leave_room_for_the_signals() {
    let pod = |n| format!("orders-leader-{n}.orders-leader-headless.production.svc.cluster.local");
    let ipv6 = |n| format!("2001:db8:85a3:8d3:1319:8a2e:370:{n}");

    for (host, shown) in [(pod as fn(usize) -> String, "orders-leader-0"), (ipv6, "8a2e:370:0]:6379")] {
        let mut cluster = filled(3);
        for (number, name) in cluster.names().iter().enumerate() {
            cluster = cluster.at(name, &Address::new(host(number).as_str(), 6379));
        }

        let screen = render(&check("orders", &fail(cluster, &["r2"])), 80);

        assert_only_commands_are_wider(&screen, 80);
        assert!(screen.contains(shown), "{screen}");
        assert!(list_headings(&screen).ends_with(&["FRAG", "REPLICAS", "LAG", "GOSSIP"]), "{screen}");
    }
}

#[test]
fn wide_characters_count_as_two_columns() {
    let name = "注文".repeat(6);

    let screen = render(&check(&name, &filled(3)), 80);

    // The verdict has 71 characters, and needs 83 columns.
    assert!(screen.lines().next().unwrap().ends_with(" slots"), "{screen}");
}

#[test]
fn thousand_nodes_fit_one_screen() {
    let cluster = fail(Cluster::healthy(500, 1), &["r400"]);
    let result = Analyzer::new().analyze_without_replays(&cluster.replies());

    let screen = render(&result, 100);

    assert!(screen.lines().count() <= 30, "{screen}");
    assert!(screen.contains(&format!("{} (down)", cluster.address("r400"))), "{screen}");
    assert!(screen.contains(" more shards, none with a problem"), "{screen}");
}

#[test]
fn ratio_of_an_almost_empty_node_is_shown_only_if_it_wastes_much() {
    let small = |cluster: Cluster, name, ratio, wasted| {
        let cluster = cluster.info(name, "used_memory", "2000000");
        cluster.info(name, "mem_fragmentation_ratio", ratio).info(name, "mem_fragmentation_bytes", wasted)
    };
    let cluster = small(filled(3), "m1", "5.00", "8000000");
    let cluster = small(cluster, "r1", "5.00", "8000000");
    let cluster = small(cluster, "m2", "251.00", "500000000");

    let screen = render(&check("orders", &cluster), 200);

    let find_row = |node| screen.lines().find(|line| line.starts_with(node)).unwrap();
    assert!(find_row("10.0.0.1:").contains(" low "), "{screen}");
    assert!(!screen.contains("5.00"), "{screen}");
    assert!(find_row("10.0.0.2:").contains(" 251.00 "), "{screen}");
}

#[test]
fn paste_shows_only_the_columns_that_it_has() {
    let screen =
        render_paste("# Replication\nrole:master\nconnected_slaves:0\n# Memory\nused_memory:2000000000\n");

    assert_eq!(list_headings(&screen), ["PRIMARY", "MEMORY"], "{screen}");
}

#[test]
fn worst_of_several_clusters_comes_first_and_alone_has_steps() {
    let healthy = check("sessions", &filled(3));
    let degraded = check("carts", &fail(filled(3), &["r1"]));
    let broken = check("orders", &fail(filled(3), &["m3", "r3"]));

    let few = options(100).render([&healthy, &degraded, &broken].into_iter());
    let many = options(100).render([&healthy; 50].into_iter().chain([&degraded, &broken]));

    for screen in [&few, &many] {
        assert!(screen.starts_with("orders: P1 "), "{screen}");
        assert!(screen.contains("\ncarts: P2 "), "{screen}");
        assert!(screen.contains("P2 node_failed: "), "{screen}");
        assert_eq!(screen.matches("\n  1. ").count(), 1, "{screen}");
    }
    assert_eq!(few.matches("\nPRIMARY").count(), 3, "{few}");
    assert!(many.contains("50 more clusters are ok"), "{many}");
}

#[test]
fn check_without_result_is_shown_only_if_it_decides_the_verdict_or_can_be_mended() {
    let mut denied = filled(3);
    for name in denied.names() {
        let error = "NOPERM User monitor has no permissions to run the 'config|get' command";
        denied = denied.refuse(&name, CommandId::ConfigGet, error);
    }
    let mut hidden = filled(3);
    for name in ["m1", "m2", "r1", "r2"] {
        hidden = hidden.lock_out(name);
    }

    let [healthy, denied, hidden] = [filled(3), denied, hidden].map(|it| render(&check("orders", &it), 200));

    assert!(!healthy.contains("No result"), "{healthy}");
    assert!(denied.contains("may not read the settings"), "{denied}");
    assert!(denied.contains("ACL SETUSER"), "{denied}");
    assert!(hidden.starts_with("orders: unknown"), "{hidden}");
    assert!(hidden.contains("No result for slots_uncovered"), "{hidden}");
}

#[test]
fn names_from_servers_cannot_control_the_terminal() {
    let cluster = fail(filled(3), &["m3", "r3"]).with_hostile_names("a\u{1b}[2J`b");
    let mut options = options(80);
    options.text.has_colours = true;

    let screen = options.render([&check("orders", &cluster)].into_iter());

    assert!(screen.contains("\u{1b}[1m"), "{screen:?}");
    assert!(!screen.contains("\u{1b}[2J"), "{screen:?}");
}
