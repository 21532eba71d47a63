//! What happens between two points of a graph stays visible in a long time range.

use super::assert_no_problems;
use super::evaluate::{assert_sums, assert_values, find_query, series};
use super::file::{Dashboard, all_dashboards, list, text};

#[test]
fn every_graph_of_a_gauge_reads_the_whole_step() {
    let mut problems = Vec::new();
    for panel in all_dashboards().iter().flat_map(Dashboard::data_panels) {
        let overrides = list(&panel.json["fieldConfig"]["overrides"]);
        for target in panel.targets().iter().filter(|target| target["instant"] != true) {
            let at = panel.location();
            let expr = text(&target["expr"]);
            // A dashed line shows a limit, which needs no peaks.
            let is_limit = overrides
                .iter()
                .any(|it| it["matcher"]["options"] == target["refId"] && it.to_string().contains("dash"));

            // The join that adds the names of nodes has a range of its own.
            let without_names = expr.split("group_left (name)").next().unwrap();
            let reads_whole_step = without_names.contains("[$__rate_interval");
            let is_counter = expr.contains("_total{");
            if !reads_whole_step && !is_counter && !is_limit {
                problems.push(format!("{at}: reads only one sample of each step"));
            }

            let has_subquery = expr.contains(":30s]");
            if has_subquery && panel.json["interval"] != "30s" {
                problems.push(format!("{at}: a step can be shorter than that of its subquery"));
            }

            let has_other_range_in_seconds = expr.replace(":30s]", "").replace("[30s]", "").contains("s]");
            if has_other_range_in_seconds {
                problems.push(format!("{at}: 30 days may have too many points for VictoriaMetrics"));
            }
        }
    }

    assert_no_problems(&problems);
}

#[test]
fn short_peaks_and_dips_keep_their_height() {
    // In the notation of promtool: a series with one extreme sample among 240 normal ones.
    let once = |normal: u32, extreme: u32| format!("{normal}x170 {extreme} {normal}x70");
    let node = "redis_node='n'";
    let input = [
        series("slots_covered", "", once(16384, 16000)),
        series("slots_uncovered", "reason='unassigned'", once(0, 384)),
        series("view_rank", "", once(6, 4)),
        series("verdict", "", once(0, 4)),
        series("finding", "check='slots_uncovered',severity='P1'", "_x171 1 stale"),
        series("node_name_info", node, "1x240"),
        series("node_up", node, once(1, 0)),
        series("node_keys", node, once(50, 3)),
        series("node_replication_lag_bytes", node, once(0, 70)),
        series("node_memory_fragmentation_bytes", node, once(5, 300)),
    ];

    let expected = [
        ("cluster: Uncovered slots by reason A", 384.0),
        ("cluster: Replication lag in bytes A", 70.0),
        ("cluster: Fragmentation in bytes A", 300.0),
        ("cluster: Firing checks B", 6.0),
        ("cluster: Node availability B", 0.0),
        ("fleet: Uncovered slots A", 384.0),
        ("fleet: Highest replication lag A", 70.0),
        ("fleet: Verdict over time A", 4.0),
        ("node: Keys A", 3.0),
        ("node: State over time A", 0.0),
    ];
    assert_values(&input, "1h", &expected.map(|(at, value)| (at, Some(value))));
}

#[test]
fn burst_is_spread_over_its_step_and_does_not_get_lost() {
    // 100 events per second, for 90 seconds.
    let burst = "1000x170 2500+1500x5 10000x70";
    let node = "redis_node='n'";
    let input = [
        series("view_rank", "", "6x240"),
        series("node_name_info", node, "1x240"),
        series("node_bus_messages_sent_total", "redis_node='n',type='meet'", burst),
        series("node_bus_messages_received_total", "redis_node='n',type='meet'", burst),
        series("node_errors_total", "redis_node='n',error='MOVED'", burst),
        series("node_keys_evicted_total", node, burst),
        series("node_connections_rejected_total", node, burst),
        series("migration_moved_bytes_total", "", burst),
        series("exporter_ask_errors_total", "error='timeout'", burst),
    ];

    let rates = [
        "cluster: Gossip messages by node A",
        "cluster: Bus messages by type A",
        "cluster: Evicted and expired keys A",
        "cluster: Redirects A",
        "cluster: Speed of migrations A",
        "cluster: Failed queries A",
        "node: Bus messages sent A",
        "node: Bus messages received A",
        "node: All error replies A",
        "node: New connections B",
        "node: Evicted and expired keys A",
    ];

    let events = 100.0 * 90.0;
    // A step of 30 minutes, and one scrape.
    let window_seconds = 30.0 * 60.0 + 15.0;
    assert_values(&input, "1h", &rates.map(|at| (at, Some(events / window_seconds))));
}

#[test]
fn failover_is_marked_anywhere_in_a_step() {
    // The failover is in the first sample of the step, in its middle, or before a restart that resets the counter.
    for values in ["0x120 1x119", "0x170 1x69", "0x170 1x9 0x59"] {
        let input = [series("failovers_total", "", values)];
        let marks = format!("count({})", find_query("cluster: annotation Failovers"));
        assert_sums(&marks, "", &input, "1h", &[("", 1.0)]);
    }

    let unchanged = [series("failovers_total", "", "3x240")];
    assert_values(&unchanged, "1h", &[("cluster: annotation Failovers", None)]);
}

#[test]
fn failover_is_one_bar_although_two_exporters_count_it_in_different_steps() {
    let input = [
        series("failovers_total", "instance='a'", "0x239 1x240"),
        series("failovers_total", "instance='b'", "0x241 1x240"),
        series("view_rank", "", "6x480"),
    ];

    for (time, bar) in [("30m", 0.0), ("60m", 1.0), ("90m", 0.0)] {
        assert_values(&input, time, &[("cluster: Failovers and topology changes A", Some(bar))]);
    }
}
