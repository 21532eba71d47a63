//! Each view shows the four signals, with the same figures as `/metrics`.

use std::sync::Arc;
use std::time::Duration;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::formats::{format_bytes, format_seconds, format_with_commas};
use rce_output::status::check_report::{self, BriefOptions};
use rce_output::status::{self, ClusterStatus, api};
use serde_json::{Value as Json, json};

use common::analyzed_replies::{analyze_replies, samples};
use common::captures;
use common::html_page::Page;
use common::samples::Samples;
use common::scenario::{Analyzer, analyze};
use common::simulated_cluster::Cluster;
use common::working_cluster::{MB, add_lag, poll_until, simulate_work};

/// The figures of a node in JSON, and the metric of each.
const NODE_METRICS: [(&str, &str); 8] = [
    ("/memory_used_bytes", "node_memory_used_bytes"),
    ("/memory_limit_bytes", "node_memory_limit_bytes"),
    ("/fragmentation/ratio", "node_memory_fragmentation_ratio"),
    ("/fragmentation/wasted_bytes", "node_memory_fragmentation_bytes"),
    ("/fragmentation/limit_bytes", "node_memory_fragmentation_limit_bytes"),
    ("/lag/bytes", "node_replication_lag_bytes"),
    ("/lag/seconds", "node_replication_lag_seconds"),
    ("/lag/limit_bytes", "node_replication_lag_limit_bytes"),
];

/// The signals that a shard or a cluster takes from its worst node, and the figure by which nodes are compared.
const OF_WORST_NODE: [(&str, &str); 3] =
    [("lag", "bytes"), ("fragmentation", "ratio"), ("gossip", "per_second")];

fn polled(result: &PollResult) -> ClusterStatus<'_> {
    ClusterStatus {
        name: &result.cluster,
        labels: &result.labels,
        result: Some(result),
        now: result.view.polled_at.into(),
    }
}

fn to_json(result: &PollResult) -> Json {
    check_report::render_json([result].into_iter())["clusters"][0].take()
}

fn render_brief(result: &PollResult, width: usize) -> String {
    BriefOptions { text: Default::default(), width, wraps_verdict: true }.render([result].into_iter())
}

fn read_list(clusters: &[ClusterStatus<'_>]) -> Page {
    Page::read(&status::render_start_page(clusters, &Default::default(), false))
}

fn list_texts(page: &Page, class: &str) -> Vec<String> {
    page.class(class).map(|element| element.text.clone()).collect()
}

fn as_list(json: &Json) -> &[Json] {
    json.as_array().unwrap()
}

/// Writes coverage, lag, fragmentation and gossip as people read them.
fn write_signals(signals: &Json) -> [Option<String>; 4] {
    let coverage = &signals["slot_coverage"];
    let is_low = signals["fragmentation"]["is_low"] == true;
    [
        coverage.is_object().then(|| format!("{} of {}", coverage["covered"], coverage["slots"])),
        signals["lag"]["bytes"].as_u64().map(format_bytes),
        signals["fragmentation"]["ratio"]
            .as_f64()
            .map(|it| if is_low { "low".to_owned() } else { format!("{it:.2}") }),
        signals["gossip"]["per_second"].as_f64().map(|rate| format!("{rate:.1}/s")),
    ]
}

fn write_keys(signals: &Json) -> Option<String> {
    let keys = signals["keys"].as_u64()?;
    Some(if keys < 1_000_000 { format_with_commas(keys) } else { format!("{:.1} M", keys as f64 / 1e6) })
}

fn write_memory(signals: &Json) -> Option<String> {
    let used = format_bytes(signals["memory_used_bytes"].as_u64()?);
    Some(format!("{used} of {}", format_bytes(signals["memory_limit_bytes"].as_u64()?)))
}

fn assert_node_has_the_metrics(node: &Json, metrics: &Samples) {
    let label = [("redis_node", node["node"].as_str().unwrap())];
    let signals = &node["signals"];

    for (pointer, name) in NODE_METRICS {
        let shown = signals.pointer(pointer).and_then(Json::as_f64).map(|it| (it * 100.0).floor());
        let exported = metrics.find(&format!("rediscluster_{name}"), &label).map(|it| (it * 100.0).floor());
        assert_eq!(shown, exported, "{name}: {node}");
    }

    let keys: f64 = metrics.all("rediscluster_node_keys", &label).map(|(_, keys)| keys).sum();
    assert_eq!(signals["keys"].as_f64().unwrap_or(0.0), keys, "{node}");
    let full_in = metrics.find("rediscluster_node_full_in_seconds", &[label[0], ("resource", "memory")]);
    assert_eq!(signals["full_in_seconds"].as_f64(), full_in, "{node}");
    if let Some(limit) = signals["gossip"]["limit_per_second"].as_f64() {
        assert_eq!(limit, metrics.value("rediscluster_bus_messages_limit_per_second", &[]));
    }
    if let Some(limit) = signals["fragmentation"]["limit_ratio"].as_f64() {
        assert_eq!(limit, metrics.value("rediscluster_limit", &[("key", "fragmentation_elevated_ratio")]));
    }
}

fn assert_has_the_worst_node(signals: &Json, nodes: &[&Json]) {
    for (signal, figure) in OF_WORST_NODE {
        let worst = &signals[signal];
        let known =
            Vec::from_iter(nodes.iter().map(|node| &node["signals"][signal]).filter(|it| !it.is_null()));
        assert!(known.contains(&worst) || (known.is_empty() && worst.is_null()), "{worst}: {known:?}");

        for other in known.iter().filter(|it| it["severity"] == worst["severity"] && it["is_low"] != true) {
            assert!(other[figure].as_f64() <= worst[figure].as_f64(), "{other} is worse than {worst}");
        }
    }
}

/// Asserts that a line of a table begins with the name of a node, and has these cells.
fn assert_has_line(report: &str, node: &Json, cells: impl IntoIterator<Item = Option<String>>) {
    let start = format!("{} ", node["node"].as_str().unwrap());
    let mut table = report.lines().skip_while(|line| !line.starts_with("PRIMARY "));
    let line = table.find(|line| line.starts_with(&start)).unwrap_or_else(|| panic!("{start}\n{report}"));

    for cell in cells.into_iter().flatten() {
        assert!(line.split("  ").any(|found| found.trim() == cell), "{cell}: {line}\n{report}");
    }
}

fn assert_page_has_node(page: &Page, node: &Json) {
    let label = node["node"].as_str().unwrap();
    let mut rest = page.elements.iter().skip_while(|element| element.attribute("id") != "shards");
    rest.find(|element| element.name == "th" && element.text.starts_with(label)).expect(label);
    let cells = rest.filter(|element| element.name == "td").skip(1);

    let [_, lag, fragmentation, gossip] = write_signals(&node["signals"]);
    let expected = [write_memory(&node["signals"]), write_keys(&node["signals"]), lag, fragmentation, gossip];
    for (cell, expected) in cells.zip(expected) {
        match expected {
            Some(text) => assert!(cell.text.starts_with(&text), "{label}: {text}: {}", cell.text),
            None => assert!(!cell.text.starts_with(char::is_numeric), "{label}: {}", cell.text),
        }
    }
}

/// Compares the JSON of `check` with the metrics, and all other views with that JSON, which it returns.
fn compare_all_views(result: &Arc<PollResult>) -> Json {
    let metrics = samples(result);
    let json = to_json(result);
    let shards = as_list(&json["shards"]);
    let nodes = Vec::from_iter(shards.iter().flat_map(|shard| as_list(&shard["nodes"])));
    let page = Page::read(&status::render_cluster_page(&polled(result)));

    // Nodes that share an address have one set of series, and nodes without an address are shown by a part of their id.
    let has_own_address = |node: &Json| {
        node["node"].as_str().unwrap().contains(':')
            && nodes.iter().filter(|it| it["node"] == node["node"]).count() == 1
    };
    for node in nodes.iter().filter(|node| has_own_address(node)) {
        assert_node_has_the_metrics(node, &metrics);
        assert_page_has_node(&page, node);
    }
    let covered = json["signals"]["slot_coverage"]["covered"].as_f64();
    assert_eq!(covered, metrics.find("rediscluster_slots_covered", &[]));
    assert_has_the_worst_node(&json["signals"], &nodes);

    let served = &api::render_cluster(&polled(result))["clusters"][0];
    assert_eq!(served["signals"], json["signals"]);
    assert_eq!(served["shards"], json["shards"]);
    assert_eq!(api::render_clusters(&[polled(result)])["clusters"][0]["signals"], json["signals"]);

    for shown in [list_texts(&page, "value"), list_texts(&read_list(&[polled(result)]), "reading")] {
        // The age of a lag follows its bytes in parentheses.
        let values = shown.iter().map(|text| text.split(" (").next().unwrap().to_owned());
        let shown = values.map(|text| (text != "unknown" && text != "no replicas").then_some(text));
        assert_eq!(Vec::from_iter(shown), write_signals(&json["signals"]));
    }

    let whole = check_report::render_text([&**result].into_iter());
    let narrow = render_brief(result, 80);
    for shard in shards.iter().filter(|shard| has_own_address(&shard["nodes"][0])) {
        let signals = &shard["signals"];
        assert_has_the_worst_node(signals, &Vec::from_iter(as_list(&shard["nodes"])));

        // The row of a primary that does not reply has no figures of its replicas but their lag.
        let primary = &shard["nodes"][0];
        let [_, _, fragmentation, gossip] =
            write_signals(if primary["up"] == true { signals } else { &primary["signals"] });
        let [_, lag, ..] = write_signals(&shard["nodes"][1]["signals"]);
        let full_in = signals["full_in_seconds"].as_f64();
        let full_in =
            full_in.map(|seconds| if seconds > 0.0 { format_seconds(seconds) } else { "full".into() });
        let cells = [fragmentation, gossip, lag, full_in];
        if shards.len() <= 8 && result.view.host_names.is_empty() {
            assert_has_line(&narrow, primary, cells.clone());
        }
        assert_has_line(
            &whole,
            primary,
            cells.into_iter().chain([write_memory(signals), write_keys(signals)]),
        );
    }
    json
}

#[test]
fn views_of_the_recorded_states_have_the_figures_of_the_metrics() {
    let mut with_lag = 0;
    for state in captures::states() {
        println!("{state}");
        let replies = Vec::from_iter(state.nodes().into_iter().map(|(_, replies)| replies));

        let json = compare_all_views(&analyze_replies(&replies, AddressTranslator::default(), 1));

        with_lag += usize::from(json["signals"]["lag"]["bytes"].as_u64().unwrap_or(0) > MB);
    }
    assert!(with_lag > 0);
}

#[test]
fn gossip_of_two_recorded_polls_is_the_growth_of_the_counters() {
    let mut analyzer = Analyzer::new();
    let [first, second] = ["master_pfail", "master_fail_no_failover"].map(|name| {
        let nodes = captures::state("valkey-9.1.2", name).nodes();
        Arc::new(
            analyzer.analyze_without_replays(&Vec::from_iter(nodes.into_iter().map(|(_, replies)| replies))),
        )
    });

    let gossip = &compare_all_views(&second)["signals"]["gossip"];

    let node = [("redis_node", gossip["node"].as_str().unwrap())];
    let count = |result| samples(result).sum("rediscluster_node_bus_messages_sent_total", &node);
    let rate = (count(&second) - count(&first)) / second.view.polled_at.seconds_since(first.view.polled_at);
    assert!((gossip["per_second"].as_f64().unwrap() / rate - 1.0).abs() < 0.05, "{gossip}: {rate}");
}

#[test]
fn views_of_a_working_cluster_have_its_worst_nodes_its_sums_and_its_forecast() {
    let grow =
        |second| simulate_work(3, second).info("m1", "used_memory", &((2000 + second / 2) * MB).to_string());
    let result = Arc::new(poll_until(1800, 60, grow));

    let signals = &compare_all_views(&result)["signals"];

    assert_eq!(signals["fragmentation"]["node"], "10.0.0.5:6379");
    assert_eq!(signals["gossip"]["per_second"], 3.0);
    assert_eq!(signals["keys"], 3_900_000);
    assert_eq!(signals["memory_used_bytes"], (2900 + 2150 + 2300) * MB);
    assert_eq!(signals["memory_limit_bytes"], 12_000 * MB);
    assert!((signals["hit_ratio"].as_f64().unwrap() - 0.94).abs() < 0.001, "{signals}");

    let left = format_seconds(signals["full_in_seconds"].as_f64().unwrap());
    let page = Page::read(&status::render_cluster_page(&polled(&result)));
    for section in ["overview", "shards"] {
        assert!(page.id(section).unwrap().text.contains(&format!("about {left}")), "{section}");
    }
}

#[test]
fn views_call_a_full_node_full() {
    let full = |second| simulate_work(3, second).info("m1", "used_memory", &(4100 * MB).to_string());
    let result = Arc::new(poll_until(120, 60, full));

    assert_eq!(compare_all_views(&result)["signals"]["full_in_seconds"], 0.0);

    let page = Page::read(&status::render_cluster_page(&polled(&result)));
    for section in ["overview", "shards"] {
        let text = &page.id(section).unwrap().text;
        assert!(text.contains("full") && !text.contains("full in"), "{section}: {text}");
    }
}

#[test]
fn dead_shard_makes_the_sums_unknown_and_is_counted_in_the_signals() {
    let dying = |second| match second {
        0..120 => simulate_work(3, second),
        _ => simulate_work(3, second).kill("m3").kill("r3").seen_by_all("m3", FailureFlag::Fail),
    };
    let result = Arc::new(poll_until(180, 60, dying));

    let json = compare_all_views(&result);

    for key in ["keys", "memory_used_bytes", "hit_ratio"] {
        assert_eq!(json["signals"][key], Json::Null, "{key}");
        assert_eq!(json["shards"][0]["signals"][key], Json::Null, "{key}");
    }
    assert_eq!(
        json["shards"][0]["signals"]["slot_coverage"],
        json!({ "covered": 0, "slots": 5462, "severity": "P1" })
    );
    let page = Page::read(&status::render_cluster_page(&polled(&result)));
    assert_eq!(page.id("signals").unwrap().text.matches("Unknown for 2 nodes").count(), 2);
}

#[test]
fn history_keeps_the_worst_value_for_half_an_hour_and_has_gaps_where_nothing_is_known() {
    let cluster = |second| match second {
        120 => simulate_work(3, second).info("r1", "mem_fragmentation_ratio", "1.25"),
        240 => {
            simulate_work(3, 0).names().iter().fold(simulate_work(3, second), |it, name| it.black_hole(name))
        }
        _ => simulate_work(3, second),
    };

    let soon = poll_until(600, 60, cluster);
    let later = poll_until(2100, 60, cluster);

    let ratios = to_json(&soon)["signal_history"]["fragmentation_ratio"].take();
    assert_eq!(as_list(&ratios).len(), 41);
    assert_eq!(as_list(&ratios).iter().filter(|ratio| ratio.is_null()).count(), 4, "{ratios}");
    let worst = "Worst in 10 min: 16384 slots covered, FRAGMENTATION 1.25, LAG 0 B, GOSSIP 3.0/s.";
    assert!(render_brief(&soon, 200).contains(worst), "{}", render_brief(&soon, 200));
    assert!(status::render_cluster_page(&polled(&soon)).contains("highest 1.25"));
    assert_eq!(to_json(&later)["signal_history"]["fragmentation_ratio"], json!(vec![1.14; 120]));
}

#[test]
fn signal_with_a_finding_is_marked_and_a_stale_one_is_unknown() {
    let result = poll_until(300, 60, |second| add_lag(simulate_work(3, second), second * MB / 10));
    let stale =
        ClusterStatus { now: result.view.polled_at.plus(Duration::from_secs(600)).into(), ..polled(&result) };

    let marked = list_texts(&read_list(&[polled(&result)]), "exceeded");
    assert!(matches!(&marked[..], [lag] if lag.starts_with("30.0 MB (")), "{marked:?}");
    assert_eq!(list_texts(&read_list(&[stale]), "reading"), ["unknown"; 4]);
    assert_eq!(list_texts(&Page::read(&status::render_cluster_page(&stale)), "value"), ["unknown"; 4]);
}

#[test]
fn slot_map_and_matrix_are_folded_unless_they_show_more_than_the_shards() {
    let healthy = || Cluster::healthy(3, 1);
    for (cluster, expected) in [
        (healthy(), [true, true]),
        (healthy().open_slot(42, "m1", "m2"), [false, true]),
        (healthy().seen_from("m1", "r2", FailureFlag::Pfail), [true, false]),
        (healthy().forget("m1", "r2"), [true, false]),
        (healthy().hang("r1"), [true, false]),
        (healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail), [true, true]),
        (healthy().seen_by_all("r1", FailureFlag::Fail), [true, false]),
        (healthy().unassign(0..=9), [false, true]),
    ] {
        let page = Page::read(&status::render_cluster_page(&polled(&analyze(&cluster).0)));

        assert_eq!(["slots-folded", "views-folded"].map(|id| page.id(id).is_some()), expected);
    }
}

#[test]
fn list_has_the_greatest_harm_first_among_equal_verdicts() {
    let uncover = |last| {
        let mut cluster = Cluster::healthy(3, 1).unassign(0..=last);
        for name in cluster.names() {
            cluster = cluster.setting(&name, "cluster-require-full-coverage", "no");
            cluster = cluster.cluster_info(&name, "cluster_state", "ok");
        }
        analyze(&cluster).0
    };
    let results = [
        ("few", uncover(99)),
        ("all", analyze(&Cluster::healthy(3, 1).unassign(0..=9)).0),
        ("many", uncover(4000)),
    ];

    let page = read_list(&results.each_ref().map(|(name, result)| ClusterStatus { name, ..polled(result) }));

    let order = page.all("a").filter_map(|link| link.attribute("href").strip_prefix("./clusters/"));
    assert_eq!(Vec::from_iter(order), ["all", "many", "few"]);
}
