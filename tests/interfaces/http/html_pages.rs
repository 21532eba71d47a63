//! The HTML pages are valid whatever a node replies, stay small, and show what is wrong.

use std::collections::BTreeSet;
use std::time::Duration;

use common::analyzed_replies::analyze_replies;
use common::hostile::{replies_with, strange_texts};
use common::html_page::Page;
use common::scenario::{Analyzer, analyze, analyze_second};
use common::simulated_cluster::Cluster;
use common::web::{ask, limits, now, result, start};
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::{Address, AddressTranslator};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::advice;
use rce_diagnosis::checks::{CHECKS, CheckSettings};
use rce_output::status::{self, ClusterStatus};

const BROWSER_ACCEPT: &str = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8\r\n";

fn polled(result: &PollResult) -> ClusterStatus<'_> {
    let now = result.view.polled_at.plus(Duration::from_millis(700)).into();
    ClusterStatus { name: &result.cluster, labels: &result.labels, result: Some(result), now }
}

fn html(result: &PollResult) -> String {
    status::render_cluster_page(&polled(result))
}

fn page(result: &PollResult) -> Page {
    Page::read(&html(result))
}

fn section<'a>(page: &'a Page, id: &str) -> &'a str {
    &page.id(id).unwrap_or_else(|| panic!("no #{id}")).text
}

#[test]
fn pages_are_valid_with_any_text_from_a_node() {
    let mut hostile = strange_texts();
    for text in [
        "<script>alert(1)</script>",
        "</main></body><iframe src=//evil.example>",
        "\" onmouseover=\"alert(1)",
        "' onfocus='alert(1)' autofocus='",
        "<!--",
        "]]>",
        "&lt;b&gt;&#x3c;",
        "\u{202e}drowssap",
        "javascript:alert(1)",
    ] {
        hostile.push(text.as_bytes().to_vec());
    }

    for text in hostile {
        for prefer_hostnames in [false, true] {
            let naming = AddressTranslator { prefer_hostnames, ..AddressTranslator::default() };
            let result = analyze_replies(&replies_with(&text), naming, 2);

            let html = html(&result);
            Page::read(&html).one("main");
            assert!(html.len() < 200_000, "{} bytes", html.len());
            Page::read(&status::render_start_page(&[polled(&result)], &Default::default(), false))
                .one("main");
        }
    }
}

#[test]
fn pages_are_valid_with_any_name_of_a_node_or_cluster() {
    for name in
        ["<script>alert(1)</script>", "\"><img/src=x>", "a'b\"c", "\u{202e}x", "&amp;", &"n".repeat(10_000)]
    {
        let address = Address::new(&name.replace(' ', ""), 6379);
        let cluster =
            Cluster::healthy(3, 1).at("m1", &address).hang("m2").seen_by_all("m2", FailureFlag::Fail);
        let cluster = cluster.unassign(5..=7).open_slot(9000, "m2", "m1");
        let result = analyze_second(&Cluster::healthy(3, 1), &cluster).0;

        for named in [&*result.cluster, name] {
            let polled = ClusterStatus { name: named, ..polled(&result) };
            let read = Page::read(&status::render_cluster_page(&polled));
            read.one("main");
            assert!(read.elements.iter().all(|element| element.name != "img"), "{name}");
            Page::read(&status::render_start_page(
                &[polled, ClusterStatus { result: None, ..polled }],
                &Default::default(),
                true,
            ));
        }
    }
}

#[test]
fn commands_escape_hostile_host_names() {
    let evil = Address::new("$(reboot);`reboot`'&&reboot", 6379);
    let cluster = Cluster::healthy(3, 1).at("m1", &evil).told("m1", "m1", |_| {}).unassign(0..=9);
    let result = analyze(&cluster).0;

    let mut commands = Vec::new();
    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings() {
            let steps = advice::find_steps(check_result, finding, &result.view);
            commands.extend(steps.into_iter().flat_map(|step| step.commands).map(|command| command.line));
        }
    }
    commands.retain(|command| command.contains("reboot"));

    assert!(!commands.is_empty());
    for command in commands {
        let is_quoted_before =
            |end: &str| command.contains(&format!(" '$(reboot);`reboot`'\\''&&reboot{end}"));
        assert!(is_quoted_before("' -p ") || is_quoted_before(":6379' "), "{command}");
    }
}

#[test]
fn empty_evidence_is_only_in_json() {
    let result = analyze(&Cluster::healthy(3, 1).unassign(100..=200)).0;

    let json = status::check_report::render_json([&result].into_iter());
    assert_eq!(json["clusters"][0]["findings"][0]["evidence"]["replicas_with_keys"], serde_json::json!([]));

    let page = page(&result);
    let text = status::check_report::render_text([&result].into_iter());
    for shown in [section(&page, "evidence-slots_uncovered-0"), &text] {
        assert!(shown.contains("reason"), "{shown}");
        assert!(!shown.contains("replicas_with_keys"), "{shown}");
    }
}

#[test]
fn page_of_a_healthy_cluster_reports_no_problem() {
    let healthy = Cluster::healthy(3, 1);
    let page = page(&analyze_second(&healthy, &healthy).0);

    assert!(section(&page, "verdict").contains("ok"));
    assert!(section(&page, "verdict").contains("No problems found."));
    assert_eq!(page.one("main").text.matches("No problems found").count(), 1);
    assert!(section(&page, "slots").contains("16384 of 16384 slots covered."));
    assert!(section(&page, "views").contains("All nodes have the same slot map."));
    assert_eq!(page.class("bad").count(), 0);

    let rows = page.one("main").text.matches("10.0.0.").count();
    assert!(rows >= 12, "every node must be in the matrix and in the table: {rows}");

    let areas: Vec<&str> = page.all("path").map(|path| &*path.text).filter(|text| !text.is_empty()).collect();
    assert_eq!(
        areas,
        [
            "slots 0-5460: 10.0.0.1:6379",
            "slots 5461-10921: 10.0.0.2:6379",
            "slots 10922-16383: 10.0.0.3:6379"
        ]
    );

    for landmark in ["header", "main", "footer", "h1"] {
        page.one(landmark);
    }
}

#[test]
fn split_brain_is_shown_first_with_its_consequences() {
    let promoted = Cluster::healthy(3, 1).split(&["m1"]).promote("r1");
    let split = promoted.claims("m1", 0..=5460).seen_from("m1", "r1", FailureFlag::Pfail);

    let mut analyzer = Analyzer::new();
    analyzer.poll(&split);
    let result = analyzer.poll(&split.later(Duration::from_secs(5))).0;
    let page = page(&result);

    let verdict = section(&page, "verdict");
    assert!(verdict.contains("5461 slots have two primaries, 10.0.0.1:6379"), "{verdict}");

    let first = page.class("finding").next().unwrap();
    assert_eq!(first.attribute("id"), "check-split_brain");
    for effect in ["partitioned", "node_suspected"] {
        assert!(page.id("explained-split_brain").unwrap().text.contains(effect), "{effect}");
    }
    assert!(first.text.contains("Steps"));
    assert!(first.text.contains("repair save"));

    let copied: Vec<&str> = page.all("button").map(|button| button.attribute("data-copy")).collect();
    assert!(
        copied.iter().any(|line| line.starts_with("redis-cluster-exporter repair save 10.0.0.4:6379 ")),
        "{copied:?}"
    );
    assert!(page.paths().contains("/runbooks/split_brain"));

    let contested: Vec<_> = page.all("path").filter(|path| path.text.contains("claimed by")).collect();
    assert_eq!(contested.len(), 1);
    assert!(contested[0].text.starts_with("slots 0-5460: claimed by 10.0.0.1:6379 and 10.0.0.4:6379"));

    assert!(section(&page, "views").contains("2 groups that do not see each other as alive"));
    let cells = |class: &str| page.all("td").filter(|cell| cell.has_class(class)).count();
    assert_eq!(cells("failed"), 5);
    assert_eq!(cells("suspected"), 5);
}

#[test]
fn severe_finding_is_not_hidden_below_a_milder_one() {
    let mut analyzer = Analyzer::new();
    let cluster = Cluster::healthy(3, 1).kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let folded = |analyzer: &mut Analyzer| {
        let page = page(&analyzer.poll(&cluster).0);
        let fold = page
            .elements
            .iter()
            .find(|element| element.text.contains("Consequences") && element.name == "details");
        fold.is_some_and(|fold| fold.text.contains("node_failed"))
    };

    assert!(folded(&mut analyzer), "not hidden below its cause");

    let severe = CheckSettings { enabled: None, severity: Some(Severity::P1), hold: None };
    analyzer.setup.overrides.insert("node_failed".to_owned(), severe);
    assert!(folded(&mut analyzer), "not hidden below a cause of the same severity");

    let mild = CheckSettings { enabled: None, severity: Some(Severity::P3), hold: None };
    analyzer.setup.overrides.insert("slots_uncovered".to_owned(), mild);
    assert!(!folded(&mut analyzer));
}

#[test]
fn finding_is_hidden_only_below_a_cause_in_its_own_shard() {
    let failed = |name: &str| Cluster::healthy(4, 1).kill(name).seen_by_all(name, FailureFlag::Fail);
    let is_folded = |cluster: &Cluster| {
        let page = page(&analyze(cluster).0);
        assert!(page.id("check-replicas_missing").is_some());
        page.id("explained-node_failed").is_some_and(|fold| fold.text.contains("replicas_missing"))
    };

    assert!(is_folded(&failed("r1")), "the failed replica is the missing one");

    // The replica of another shard follows a new primary: nobody is dead there.
    let moved = failed("r1").everywhere("r2", |row| row.primary = Some("m3".to_owned()));
    assert!(!is_folded(&moved), "the other shard has lost its replica for another reason");
}

#[test]
fn p3_findings_are_folded_only_while_a_p1_is_open() {
    let mixed = Cluster::healthy(3, 1).info("r3", "redis_version", "7.0.1");
    let calm = page(&analyze(&mixed).0);
    assert!(calm.id("check-versions_mixed").is_some());
    assert!(calm.id("can-wait").is_none());

    let urgent = page(&analyze(&mixed.unassign(0..=99).hang("r2")).0);
    let folded = urgent.id("can-wait").unwrap();
    assert_eq!(folded.name, "details");
    assert!(folded.text.starts_with("P3 Can wait ("), "{}", folded.text);
    assert!(folded.text.contains(section(&urgent, "check-versions_mixed")));
    for check in ["check-slots_uncovered", "check-node_unreachable"] {
        assert!(!folded.text.contains(section(&urgent, check)), "{check}");
    }
}

#[test]
fn missing_data_is_shown_with_the_reason() {
    let result = analyze(&Cluster::healthy(3, 1).hang("m2").noaddr("r3")).0;
    let page = page(&result);

    for id in ["views", "shards"] {
        let text = section(&page, id);
        assert!(text.contains("no complete reply within 2000 ms while reading the replies"), "{id}");
        assert!(text.contains("not queried"), "{id}");
    }

    let unknown = section(&page, "unknown");
    assert!(unknown.contains("Checks with unknown result"), "{unknown}");
    assert!(unknown.contains("was not observed for long enough"), "{unknown}");

    let new = ClusterStatus {
        name: "new",
        labels: &Default::default(),
        result: None,
        now: result.view.polled_at.into(),
    };
    let new = Page::read(&status::render_cluster_page(&new));
    assert!(section(&new, "verdict").contains("The first poll is still running"));

    let late =
        ClusterStatus { now: result.view.polled_at.plus(Duration::from_secs(60)).into(), ..polled(&result) };
    let late = Page::read(&status::render_cluster_page(&late));
    assert!(section(&late, "verdict").contains("Stale data"));
    assert!(section(&late, "verdict").contains("unknown"));
}

#[test]
fn missing_optional_right_is_shown_with_the_command_that_adds_it() {
    let noperm = "NOPERM User mon has no permissions to run the 'cluster|links' command";
    let cluster = Cluster::healthy(3, 1).refuse("m1", CommandId::ClusterLinks, noperm);

    let page = page(&analyze(&cluster).0);

    assert!(section(&page, "verdict").contains("No problems found."));
    let notes = section(&page, "notes");
    assert!(notes.contains("10.0.0.1:6379 refuses an optional command"), "{notes}");
    assert!(notes.contains("bus_links_saturated is unknown"), "{notes}");
    let copied: Vec<&str> = page.all("button").map(|button| button.attribute("data-copy")).collect();
    assert_eq!(copied, ["redis-cli -h 10.0.0.1 -p 6379 ACL SETUSER mon '+cluster|links'"]);
}

#[test]
fn single_open_and_uncovered_slots_are_shown() {
    let cluster = Cluster::healthy(3, 1).unassign(7..=7).open_slot(42, "m1", "m2").key_count("m1", 42, 9);
    let page = page(&analyze(&cluster).0);

    let areas: Vec<&str> = page.all("path").map(|path| &*path.text).collect();
    assert!(areas.contains(&"slot 7: unassigned"), "{areas:?}");
    assert!(
        areas.contains(&"slot 42: migrating from 10.0.0.1:6379 to 10.0.0.2:6379, 9 keys left at the source"),
        "{areas:?}"
    );
    assert!(section(&page, "slots").contains("16383 of 16384"));
}

#[test]
fn start_page_lists_the_worst_cluster_first() {
    let healthy = Cluster::healthy(3, 1);
    let result = analyze_second(&healthy, &healthy).0;
    let broken = analyze(&healthy.unassign(0..=99)).0;
    let named = |name: &'static str, result| ClusterStatus { name, ..polled(result) };
    let rows = [
        named("a", &result),
        ClusterStatus { result: None, ..named("b", &result) },
        named("c", &broken),
        named("d", &result),
    ];

    let page = Page::read(&status::render_start_page(&rows, &Default::default(), true));

    let order: Vec<&str> =
        page.all("a").filter_map(|link| link.attribute("href").strip_prefix("./clusters/")).collect();
    assert_eq!(order, ["c", "b", "a", "d"]);
    assert!(section(&page, "verdict").contains("2 of 4 clusters need attention"));

    assert!(page.one("main").text.contains("POST /-/reload"));

    let without_reload = Page::read(&status::render_start_page(&rows, &Default::default(), false));
    assert!(!without_reload.one("main").text.contains("POST /-/reload"));
}

#[test]
fn slot_coverage_is_unknown_while_no_node_replies_unless_all_hosts_refuse() {
    let healthy = Cluster::healthy(3, 0);
    let two_down = healthy.clone().kill("m1").kill("m2");
    for (cluster, is_down) in [(two_down.clone().black_hole("m3"), false), (two_down.kill("m3"), true)] {
        let unreachable = analyze_second(&healthy, &cluster).0;
        let start_page =
            Page::read(&status::render_start_page(&[polled(&unreachable)], &Default::default(), false));
        let report = status::check_report::render_text([&unreachable].into_iter());

        for text in [&start_page.one("main").text, &page(&unreachable).one("main").text, &report] {
            assert_eq!(text.contains("0 of 16384"), is_down, "{text}");
            assert!(is_down || text.contains("unknown"), "{text}");
        }
    }
}

/// A cluster with `cut_off` shards isolated from the others, and a finding about every replica.
fn large_partitioned_cluster(primaries: u16, cut_off: u16) -> Cluster {
    let side: Vec<String> = (1..=cut_off).flat_map(|n| [format!("m{n}"), format!("r{n}")]).collect();
    let side: Vec<&str> = side.iter().map(String::as_str).collect();

    let mut cluster = Cluster::healthy(primaries, 1).split(&side);
    for n in 1..=primaries {
        cluster = cluster.info(&format!("r{n}"), "used_memory_vm_total", "90000000");
    }
    cluster
}

#[test]
fn page_of_a_hundred_nodes_is_smaller_than_a_megabyte() {
    let result = analyze(&large_partitioned_cluster(50, 24)).0;
    assert_eq!(result.view.members.len(), 100);

    let html = html(&result);
    assert!(html.len() < 1_000_000, "{} bytes", html.len());

    let page = Page::read(&html);
    let cells = page.all("td").filter(|cell| cell.has_class("failed") || cell.has_class("suspected")).count();
    assert_eq!(cells, 2, "nodes of one side must share a row and a column");
}

#[test]
fn page_of_a_thousand_nodes_stays_usable() {
    let result = analyze(&large_partitioned_cluster(500, 5)).0;

    let html = html(&result);
    assert!(html.len() < 3_000_000, "{} bytes", html.len());

    let page = Page::read(&html);
    assert!(page.elements.len() < 60_000, "{} elements", page.elements.len());
    assert!(section(&page, "views").contains("2 groups"));
}

#[test]
fn page_of_a_fragmented_slot_map_stays_small() {
    let primaries = 40;
    let mut cluster = Cluster::healthy(primaries, 0);
    for slot in (0..16384u16).step_by(2) {
        cluster = cluster.assign(&format!("m{}", slot % primaries + 1), slot..=slot);
    }

    let html = html(&analyze(&cluster).0);

    Page::read(&html).one("main");
    assert!(html.len() < 1_000_000, "{} bytes", html.len());
}

#[tokio::test]
async fn every_link_on_a_page_works_below_a_prefix() {
    let server = start(&["a b/c", "<script>"], limits(), false).await;
    server.results[0].send_replace(Some(result("a b/c", now())));

    let mut known: BTreeSet<String> = ["/".to_owned()].into();
    let mut next = known.clone();

    while let Some(path) = next.pop_first() {
        let answer = ask(&server, "GET", &path, BROWSER_ACCEPT).await;
        let ready = path == "/-/ready" && answer.code == 503;
        assert!(answer.code == 200 || ready, "{path}: {}", answer.code);

        if answer.header("content-type") == Some("text/html; charset=utf-8") {
            let base = url::Url::parse(&format!("http://proxy.example/redis{path}")).unwrap();
            for address in Page::read(answer.text()).addresses() {
                let target = base.join(address).unwrap();
                let link = target[..url::Position::AfterQuery].strip_prefix("http://proxy.example/redis");
                let link = link.unwrap_or_else(|| panic!("{address} on {path} leaves the prefix")).to_owned();
                let is_new = known.insert(link.clone());
                if is_new {
                    next.insert(link);
                }
            }
        }
    }

    assert!(known.len() > CHECKS.len() + 8, "{known:#?}");
}

#[tokio::test]
async fn security_headers_forbid_foreign_content() {
    let server = start(&["a"], limits(), false).await;
    server.results[0].send_replace(Some(result("a", now())));

    for path in ["/", "/clusters/a", "/runbooks", "/runbooks/split_brain"] {
        let answer = ask(&server, "GET", path, BROWSER_ACCEPT).await;

        let policy = answer.header("content-security-policy").unwrap();
        let allowed: Vec<&str> = policy.split("; ").collect();
        assert_eq!(
            allowed,
            [
                "default-src 'none'",
                "script-src 'self'",
                "style-src 'self'",
                "connect-src 'self'",
                "img-src 'self' data:",
                "base-uri 'none'",
                "form-action 'none'",
                "frame-ancestors 'none'"
            ],
            "{path}"
        );
        assert_eq!(answer.header("referrer-policy"), Some("no-referrer"));
        assert_eq!(answer.header("x-content-type-options"), Some("nosniff"));

        let zipped = ask(&server, "GET", path, &format!("{BROWSER_ACCEPT}Accept-Encoding: gzip\r\n")).await;
        assert_eq!(zipped.header("content-encoding"), Some("gzip"));
        assert!(!Page::read(&zipped.unzipped()).elements.is_empty(), "{path}");
    }
}
