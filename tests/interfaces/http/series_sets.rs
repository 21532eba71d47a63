//! `/metrics?series=`: the two sets divide the response between them.

use rce_output::metrics::SeriesSet;

use common::exporter::Exporter;
use common::fake_cluster::Served;
use common::real_servers::await_that;
use common::samples::Samples;
use common::simulated_cluster::Cluster;
use common::web::{ask, get, limits, now, result, start};

/// The names and labels of the series in a response, sorted.
fn list_series(exporter: &Exporter, path: &str) -> Vec<(String, String)> {
    let samples = Samples::parse(&exporter.get(path, "").unwrap().body).unwrap();
    let series = samples.iter().map(|(name, labels, _)| (name.to_owned(), format!("{labels:?}")));
    let mut series: Vec<_> = series.collect();
    series.sort();
    series
}

#[test]
fn each_series_is_in_exactly_one_set() {
    let cluster = Served::start(Cluster::healthy(3, 1));
    let seed = cluster.seed(&cluster.names()[0]);
    let yaml = format!("clusters: [{{ name: a, seeds: ['{seed}'] }}, {{ name: b, seeds: ['127.0.0.1:1'] }}]");
    let exporter = Exporter::with_file(&yaml);
    // The first scrape creates the series that counts scrapes.
    exporter.get("/metrics?cluster=a&series=rules", "");

    for (query, has_nodes) in [("", true), ("cluster=a&", true), ("cluster=b&", false)] {
        let mut scrapes = <[Vec<_>; 4]>::default();
        await_that("no poll adds a series between the scrapes", || {
            scrapes = ["", "series=rules", "series=other", ""]
                .map(|set| list_series(&exporter, &format!("/metrics?{query}{set}")));
            scrapes[0] == scrapes[3]
        });

        let [all, rules, other, _] = scrapes;
        let (wanted_rules, wanted_other): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|(name, _)| SeriesSet::Rules.contains(name));
        assert_eq!(rules, wanted_rules, "{query}");
        assert_eq!(other, wanted_other, "{query}");

        let has = |set: &[(String, String)], wanted: &str| set.iter().any(|(name, _)| name == wanted);
        assert!(has(&rules, "rediscluster_exporter_build_info"));
        assert!(has(&other, "process_cpu_seconds_total"));
        assert_eq!(has(&rules, "rediscluster_node_keys"), has_nodes, "{query}");
        assert_eq!(has(&other, "rediscluster_node_memory_rss_bytes"), has_nodes, "{query}");
    }
}

#[tokio::test]
async fn cache_keeps_the_sets_apart_in_every_format() {
    let server = start(&["a"], limits(), false).await;
    server.results[0].send_replace(Some(result("a", now())));
    let open_metrics = "Accept: application/openmetrics-text; version=1.0.0\r\n";

    for headers in ["", "Accept-Encoding: gzip\r\n", open_metrics] {
        // Each row: the query, and whether the response has a series of the set `rules` and of the set `other`.
        for (set, wanted) in
            [("", [true, true]), ("series=rules", [true, false]), ("series=other", [false, true])]
        {
            for cluster in ["", "&cluster=a"] {
                let answer = ask(&server, "GET", &format!("/metrics?{set}{cluster}"), headers).await;
                let is_gzip = answer.header("content-encoding").is_some();
                let text = if is_gzip { answer.unzipped() } else { answer.text().to_owned() };

                let found =
                    ["rediscluster_up{", "rediscluster_nodes_reachable{"].map(|name| text.contains(name));
                assert_eq!(found, wanted, "{set}{cluster} {headers}");
                assert_eq!(text.ends_with("# EOF\n"), headers == open_metrics);
            }
        }
    }
}

#[tokio::test]
async fn refuses_an_unknown_or_repeated_set() {
    let server = start(&["a"], limits(), false).await;
    for (query, message) in [
        ("series=rule", "is \"rule\", wanted rules or other"),
        ("series=", "is \"\", wanted rules or other"),
        ("series=rules,other&cluster=a", "wanted rules or other"),
        ("series=%1B[2J", "is \"\\u{1b}[2J\""),
        ("series=rules&series=other", "may be given once"),
        ("series=rules&series=rules", "may be given once"),
        ("series=rules&cluster=b", "no cluster \"b\""),
    ] {
        let answer = get(&server, &format!("/metrics?{query}")).await;
        assert_eq!(answer.code, 400, "{query}: {}", answer.text());
        assert!(answer.text().contains(message), "{query}: {}", answer.text());
    }
}
