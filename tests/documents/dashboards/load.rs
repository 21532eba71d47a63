//! What the dashboards show about requests, latency and capacity. promtool evaluates their queries on given series.

use serde_json::{Value, json};

use super::evaluate::{assert_sums, assert_values, find_query, series};
use super::first_screen::find_panel;

const P99_WAITS: [&str; 4] = [
    "cluster: Client wait by shard A",
    "node: Client wait and stalls A",
    "fleet: Client wait of the slowest shard, p99 A",
    "fleet: Clusters, worst first Wait p99",
];
const DURATIONS: &str = "cluster: Duration by command, p99 A";

/// An hour of a histogram. In each scrape, `fast` durations are below 0.1 s, `slow` ones below 0.5 s, and `longer` ones above that.
fn build_buckets(metric: &str, labels: &str, [fast, slow, longer]: [u32; 3]) -> Vec<Value> {
    let buckets = [("0.1", fast), ("0.5", fast + slow), ("+Inf", fast + slow + longer)];
    let build = |(bound, count)| {
        series(&format!("{metric}_bucket"), &format!("{labels},le={bound:?}"), format!("0+{count}x240"))
    };
    buckets.map(build).into()
}

/// An hour of the PINGs of one exporter to one node.
fn build_pings(exporter: &str, node: &str, counts: [u32; 3], is_up: bool) -> Vec<Value> {
    let labels = format!("instance={exporter:?},redis_node={node:?}");

    let mut input = build_buckets("node_ping_seconds", &labels, counts);
    input.push(series("node_up", &labels, format!("{}x240", u8::from(is_up))));
    input.push(series("node_name_info", &labels, "1x240"));
    input
}

#[test]
fn slow_shard_is_not_hidden_by_a_fast_one() {
    let input = [build_pings("a", "n", [98, 2, 0], true), build_pings("a", "m", [900, 0, 0], true)].concat();

    assert_values(&input, "1h", &P99_WAITS.map(|at| (at, Some(0.3))));
    assert_values(&input, "1h", &[("node: Client wait and stalls B", Some(0.051))]);

    let slow = format!("({}) > bool 0.1", find_query(P99_WAITS[0]));
    assert_sums(&slow, "redis_node", &input, "1h", &[("m", 0.0), ("n", 1.0)]);
}

#[test]
fn slow_network_of_one_exporter_is_no_wait_for_the_node() {
    let input = [build_pings("a", "n", [100, 0, 0], true), build_pings("b", "n", [0, 120, 0], true)].concat();
    assert_values(&input, "1h", &P99_WAITS.map(|at| (at, Some(0.099))));
}

#[test]
fn node_has_no_wait_without_pings() {
    assert_values(&build_pings("a", "n", [0, 0, 0], true), "1h", &P99_WAITS.map(|at| (at, None)));
}

#[test]
fn node_keeps_its_wait_while_it_is_too_slow_for_a_poll() {
    assert_values(&build_pings("a", "n", [0, 100, 0], false), "1h", &P99_WAITS.map(|at| (at, Some(0.496))));
}

/// An hour of the calls of KEYS, which take so many `seconds` in each scrape.
fn build_durations(counts: [u32; 3], seconds: u32) -> Vec<Value> {
    let mut input = Vec::new();
    for exporter in ["a", "b"] {
        let labels = format!("instance={exporter:?},command='keys'");
        let calls: u32 = counts.iter().sum();

        input.extend(build_buckets("command_duration_seconds", &labels, counts));
        input.push(series("command_duration_seconds_count", &labels, format!("0+{calls}x240")));
        input.push(series("command_duration_seconds_sum", &labels, format!("0+{seconds}x240")));
    }
    input
}

#[test]
fn duration_is_the_p99_unless_the_calls_exceed_the_last_bucket() {
    assert_values(&build_durations([98, 2, 0], 1), "1h", &[(DURATIONS, Some(0.3))]);
    assert_values(&build_durations([0, 0, 2], 10), "1h", &[(DURATIONS, Some(5.0))]);
    assert_values(&build_durations([0, 0, 0], 0), "1h", &[(DURATIONS, None)]);
}

#[test]
fn counter_that_grows_in_steps_has_a_flat_rate_and_counts_a_pair_once() {
    // 3000 calls in every second scrape are 100 a second.
    let steps = Vec::from_iter((0..30).map(|scrape| (scrape / 2 * 3000).to_string())).join(" ");
    let mut input = vec![series("view_rank", "", "6x30")];
    for exporter in ["instance='a'", "instance='b'"] {
        input.push(series("command_calls_total", exporter, &steps));
        input.push(series("client_commands_total", exporter, &steps));
    }

    for at in ["cluster: Requests by command A", "cluster: Commands by client A"] {
        let query = find_query(at).replace("30m15s", "1m");
        for time in ["5m", "5m15s"] {
            assert_sums(&query, "", &input, time, &[("", 100.0)]);
        }
    }
}

#[test]
fn restart_of_the_exporter_does_not_change_the_requests_by_command() {
    let input = [series("view_rank", "", "6x240"), series("command_calls_total", "", "0+1500x200 0+1500x40")];
    assert_values(&input, "1h", &[("cluster: Requests by command A", Some(100.0))]);
}

#[test]
fn hit_rate_of_the_cluster_weighs_the_nodes_by_their_lookups() {
    let mut input = Vec::new();
    for (node, hits, misses) in [("redis_node='a'", 90, 0), ("redis_node='b'", 0, 10)] {
        input.push(series("node_keyspace_hits_total", node, format!("0+{hits}x240")));
        input.push(series("node_keyspace_misses_total", node, format!("0+{misses}x240")));
    }

    assert_values(&input, "1h", &[("cluster: Hit rate A", Some(0.9))]);
}

#[test]
fn shard_keeps_the_peaks_of_a_primary_that_was_replaced() {
    let mut input = Vec::new();
    for (node, lifetime, used, busy) in
        [("old", "Vx100 stale", "80", "0.7"), ("new", "_x101 Vx139", "30", "0.1")]
    {
        let node = format!("redis_node={node:?}");
        let hold = |value| lifetime.replace('V', value);

        input.push(series("node_info", &format!("{node},redis_shard='s',role='primary'"), hold("1")));
        input.push(series("node_memory_used_bytes", &node, hold(used)));
        input.push(series("node_memory_limit_bytes", &node, hold("200")));
        input.push(series("node_busy_ratio", &node, hold(busy)));
    }

    let find = |column| find_query(&format!("cluster: Peaks by shard: can we shrink? {column}"));
    assert_sums(&find("A"), "redis_node", &input, "1h", &[("new", 1.0)]);
    for (column, peak) in [("Memory", 80.0), ("Of limit", 0.4), ("Busy", 0.7)] {
        assert_sums(&find(column), "redis_shard", &input, "1h", &[("s", peak)]);
    }
}

/// The memory of a node with a limit of 100 bytes.
fn build_memory(node: &str, used: u32, is_evicting: bool, maxmemory: u32) -> Vec<Value> {
    let node = format!("redis_node={node:?}");
    vec![
        series("node_memory_used_bytes", &node, used),
        series("node_memory_limit_bytes", &node, 100),
        series("node_memory_max_bytes", &node, maxmemory),
        series("node_memory_evicting", &node, u8::from(is_evicting)),
    ]
}

#[test]
fn full_node_is_red_unless_it_evicts() {
    let places = [
        ("cluster: Memory, fullest node", "A"),
        ("cluster: Nodes", "Memory"),
        ("node: Memory usage", "A"),
        ("fleet: Clusters, worst first", "Memory"),
    ];
    let full_cache = build_memory("m", 100, true, 100);

    for (panel, query) in places {
        let red = json!({ "color": "red", "value": 0.8 });
        assert!(find_panel(panel).options("thresholds").iter().any(|it| it["steps"][1] == red), "{panel}");

        for (input, shown) in [
            (build_memory("n", 50, true, 100), 0.5),
            (build_memory("n", 100, true, 100), -1.0),
            ([build_memory("n", 95, false, 100), full_cache.clone()].concat(), 0.95),
            // Without maxmemory, a node evicts nothing, whatever its policy is.
            (build_memory("n", 95, true, 0), 0.95),
        ] {
            assert_values(&input, "0m", &[(&format!("{panel} {query}"), Some(shown))]);
        }
    }
}

#[test]
fn slow_commands_are_drawn_although_the_slow_log_is_full() {
    let input = [
        series("node_slowlog_length", "redis_node='n'", "128x240"),
        series("node_slow_commands_total", "redis_node='n'", "500x200 507x40"),
    ];

    for (time, bar) in [("30m", 0.0), ("1h", 7.0)] {
        assert_values(&input, time, &[("node: Slow commands and forks A", Some(bar))]);
    }
}

#[test]
fn objective_counts_the_waits_of_all_nodes() {
    let mut input =
        [build_pings("a", "n", [80, 20, 0], true), build_pings("a", "m", [900, 0, 0], true)].concat();
    input.push(series("node_ping_seconds_count", "redis_node='n'", "0+100x240"));
    input.push(series("node_ping_seconds_count", "redis_node='m'", "0+900x240"));

    assert_values(&input, "1h", &[("cluster: Waits within an objective C", Some(0.98))]);
}

#[test]
fn totals_are_those_of_the_primaries_and_clients_those_of_applications() {
    let mut input = vec![
        series("client_connections", "client_name='redis-cluster-exporter'", "24x240"),
        series("client_connections", "client_name='shop'", "5x240"),
    ];
    for (node, slots) in [("redis_node='primary'", "16384x240"), ("redis_node='replica'", "0x240")] {
        input.push(series("node_slots_owned", node, slots));
        input.push(series("node_keys", node, "100x240"));
        input.push(series("node_keys_expiring", node, "70x240"));
        input.push(series("node_memory_used_bytes", node, "9000x240"));
    }

    let expected = [
        ("cluster: Total keys B", Some(30.0)),
        ("cluster: Total memory A", Some(9000.0)),
        ("cluster: Connections by client A", Some(5.0)),
    ];
    assert_values(&input, "1h", &expected);
}
