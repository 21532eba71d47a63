//! The JSON API: every response conforms to the published schema, which documents every key; events show what happened.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, START, Server as Played};
use common::web::{Server, ask, get, limits, now, result, start};
use jsonschema::Validator;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::event_log::EventLog;
use rce_cluster::model::time::{Now, WallClock};
use rce_diagnosis::checks::CheckSettings;
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::{ClusterStatus, api};
use serde_json::{Value as Json, json};

const STEP: Duration = Duration::from_secs(5);

/// The published schema, changed so that it rejects undocumented keys.
fn published() -> Json {
    let text = include_str!("../../../docs/openapi.yaml");
    let mut schema: Json = serde_saphyr::from_str(text).unwrap();
    forbid_undocumented_keys(&mut schema["components"]["schemas"]);
    schema
}

fn forbid_undocumented_keys(schema: &mut Json) {
    match schema {
        Json::Object(keys) => {
            if keys.get("type") == Some(&json!("object")) && keys.contains_key("properties") {
                keys.insert("additionalProperties".to_owned(), false.into());
            }
            for value in keys.values_mut() {
                forbid_undocumented_keys(value);
            }
        }
        Json::Array(items) => {
            for item in items {
                forbid_undocumented_keys(item);
            }
        }
        _ => {}
    }
}

/// The OpenAPI document, from which a test takes the schema of each path.
struct Schemas {
    document: Json,
}

impl Schemas {
    fn read() -> Self {
        Self { document: published() }
    }

    /// The paths that return JSON.
    fn paths(&self) -> BTreeSet<String> {
        self.document["paths"]
            .as_object()
            .unwrap()
            .keys()
            .filter(|path| *path != "/metrics")
            .cloned()
            .collect()
    }

    fn validator(&self, path: &str) -> Validator {
        let reply = &self.document["paths"][path]["get"]["responses"]["200"];
        let mut schema = reply["content"]["application/json"]["schema"].clone();
        assert!(schema.is_object(), "{path} is not in docs/openapi.yaml");
        schema["components"] = self.document["components"].clone();
        jsonschema::validator_for(&schema).unwrap()
    }

    fn assert_conforms(&self, path: &str, reply: &Json, what: &str) {
        let errors: Vec<String> = self
            .validator(path)
            .iter_errors(reply)
            .map(|error| format!("{}: {error}", error.instance_path()))
            .collect();
        assert!(errors.is_empty(), "{what}: {path}: {errors:#?}\n{reply:#}");
    }
}

/// Clusters in many different states, each with its name.
fn example_states() -> Vec<(&'static str, Cluster)> {
    let healthy = || Cluster::healthy(3, 1);
    vec![
        ("healthy", healthy()),
        ("split", healthy().split(&["m1", "r1"])),
        ("split brain", healthy().split(&["m1"]).promote("r1").claims("m1", 0..=5460)),
        ("hung", healthy().hang("m2").seen_by_all("m2", FailureFlag::Pfail)),
        ("killed", healthy().kill("m3").seen_by_all("m3", FailureFlag::Fail)),
        ("setting", healthy().setting("m1", "timeout", "7")),
        ("restarted", healthy().info("m1", "run_id", "new").info("m1", "uptime_in_seconds", "2")),
        ("loading", healthy().loading("m1")),
        ("optional right", healthy().refuse("m1", CommandId::Time, "NOPERM User mon has no permissions")),
        ("open", healthy().open_slot(42, "m1", "m2").key_count("m1", 42, 7)),
        ("atomic", healthy().server(Played::Valkey9).atomic("m1", "m2", 0..=99, "in-progress")),
        ("unassigned", healthy().unassign(100..=200)),
        ("noaddr", healthy().noaddr("r1")),
        ("strangers", healthy().strangers(&["m1", "r1"])),
        ("silent", ["m1", "m2", "m3", "r1", "r2", "r3"].into_iter().fold(healthy(), Cluster::kill)),
    ]
}

fn polled(result: &PollResult) -> ClusterStatus<'_> {
    ClusterStatus {
        name: &result.cluster,
        labels: &result.labels,
        result: Some(result),
        now: result.view.polled_at.into(),
    }
}

fn assert_all_conform(schemas: &Schemas, polled: ClusterStatus<'_>, what: &str) {
    schemas.assert_conforms("/api/v1/clusters", &api::render_clusters(&[polled, polled]), what);
    schemas.assert_conforms("/api/v1/clusters/{name}", &api::render_cluster(&polled), what);
    schemas.assert_conforms("/api/v1/clusters/{name}/events", &api::render_events(&polled), what);
    schemas.assert_conforms("/api/v1/clusters/{name}/incidents", &api::render_incidents(&polled), what);
    let load = serde_json::from_str(&api::render_load(&polled)).unwrap();
    schemas.assert_conforms("/api/v1/clusters/{name}/load", &load, what);
}

#[test]
fn every_response_conforms_to_the_published_schema() {
    let schemas = Schemas::read();
    for (what, state) in example_states() {
        let mut analyzer = Analyzer::new();
        analyzer.poll(&Cluster::healthy(3, 1));

        let changed = analyzer.poll(&state.clone().later(STEP)).0;
        assert_all_conform(&schemas, polled(&changed), what);

        let healed = analyzer.poll(&Cluster::healthy(3, 1).later(STEP * 2)).0;
        assert_all_conform(&schemas, polled(&healed), what);
    }

    let new = ClusterStatus { name: "new", labels: &Default::default(), result: None, now: START.into() };
    assert_all_conform(&schemas, new, "before the first poll");
}

#[test]
fn incidents_conform_to_the_published_schema() {
    let schemas = Schemas::read();
    let mut incidents = 0;
    for (what, state) in example_states() {
        let mut analyzer = Analyzer::new();
        analyzer.setup.interval = STEP * 6;
        let healthy = Cluster::healthy(3, 1);
        let states = [&healthy; 4].into_iter().chain([&state; 4]).chain([&healthy]);

        for (poll, state) in (0..).zip(states) {
            let result = analyzer.poll(&state.clone().later(STEP * 6 * poll)).0;
            if poll >= 7 {
                schemas.assert_conforms(
                    "/api/v1/clusters/{name}/incidents",
                    &api::render_incidents(&polled(&result)),
                    what,
                );
                incidents += result.incidents.len();
            }
        }
    }

    assert!(incidents > 10, "{incidents}");
}

#[test]
fn schema_rejects_wrong_types_and_undocumented_keys() {
    let schemas = Schemas::read();
    let result = Analyzer::new().poll(&Cluster::healthy(1, 0)).0;
    let valid = api::render_cluster(&polled(&result));
    let validator = schemas.validator("/api/v1/clusters/{name}");
    assert!(validator.is_valid(&valid));

    for (pointer, value) in [
        ("/clusters/0/verdict", json!("fine")),
        ("/clusters/0/topology/slots/covered", json!("all")),
        ("/clusters/0/topology/nodes/0/response_seconds", json!("fast")),
        ("/clusters/0/views/undocumented", json!(1)),
    ] {
        let mut broken = valid.clone();
        match broken.pointer_mut(pointer) {
            Some(place) => *place = value,
            None => broken["clusters"][0]["views"]["undocumented"] = value,
        }
        assert!(!validator.is_valid(&broken), "{pointer}");
    }
}

async fn reply(server: &Server, path: &str) -> Json {
    let answer = get(server, path).await;
    assert_eq!(answer.code, 200, "{path}");
    assert_eq!(answer.header("content-type"), Some("application/json"), "{path}");
    serde_json::from_slice(&answer.body).unwrap()
}

#[tokio::test]
async fn documented_paths_are_the_served_routes() {
    let schemas = Schemas::read();
    let server = start(&["a b", "c"], limits(), false).await;
    server.results[0].send_replace(Some(result("a b", now())));

    // `OK_TO_STOP` needs the name of a node, and has its own test.
    for path in schemas.paths().into_iter().filter(|path| path != OK_TO_STOP) {
        let served = reply(&server, &path.replace("{name}", "a%20b")).await;
        schemas.assert_conforms(&path, &served, "served");
    }

    // The module documentation of http.rs lists the routes.
    let table = include_str!("../../../src/daemon/http.rs");
    let routes =
        table.split('`').filter(|word| word.starts_with("/api/")).map(|path| path.replace("NAME", "{name}"));
    assert_eq!(routes.collect::<BTreeSet<_>>(), schemas.paths());

    let all = reply(&server, "/api/v1/clusters").await;
    assert_eq!(all["clusters"][1]["name"], "c");
    assert_eq!(all["clusters"][1]["verdict"], "unknown");
    assert_eq!(all["clusters"][1]["judged_at"], Json::Null);

    for path in ["/api/v1/clusters/b", "/api/v1/clusters/127.0.0.1:6379", "/api/v1/clusters/b/events"] {
        assert_eq!(get(&server, path).await.code, 404, "{path}");
    }
}

/// The path that answers whether nodes may be stopped.
const OK_TO_STOP: &str = "/api/v1/clusters/{name}/ok-to-stop";

#[tokio::test]
async fn status_code_says_whether_nodes_may_be_stopped() {
    let schemas = Schemas::read();
    let server = start(&["a"], limits(), false).await;
    let path = |query: &str| format!("{}{query}", OK_TO_STOP.replace("{name}", "a"));

    assert_eq!(get(&server, &path("?node=10.0.0.4")).await.code, 503, "before the first poll");

    let cluster = Cluster::healthy(3, 1).later(now().duration_since(START));
    server.results[0].send_replace(Some(Arc::new(Analyzer::new().poll(&cluster).0)));

    for (query, code, ok_to_stop) in [
        ("?node=10.0.0.4:6379", 200, "yes"),
        ("?node=10.0.0.4&node=10.0.0.5", 200, "yes"),
        ("?node=10.0.0.1", 409, "no"),
        ("?node=10.0.0.4&node=10.0.0.1", 409, "no"),
    ] {
        let answer = get(&server, &path(query)).await;
        assert_eq!(answer.code, code, "{query}");
        assert_eq!(answer.header("cache-control"), Some("no-store"), "{query}");

        let json: Json = serde_json::from_slice(&answer.body).unwrap();
        schemas.assert_conforms(OK_TO_STOP, &json, query);
        assert_eq!(json["ok_to_stop"], ok_to_stop, "{query}");

        let text = ask(&server, "GET", &path(query), "Accept: text/plain\r\n").await;
        assert_eq!(text.code, code, "{}", text.text());
        assert!(text.text().starts_with(ok_to_stop), "{}", text.text());
    }

    for (query, code, problem) in [
        ("?node=10.0.0.4&node=10.0.0.9:6379", 404, "node 10.0.0.9:6379"),
        ("?zone=eu-1a", 404, "zone eu-1a"),
        ("", 400, "?node=HOST:PORT"),
        ("?nodes=10.0.0.4", 400, "\"nodes\""),
    ] {
        let answer = get(&server, &path(query)).await;
        assert_eq!(answer.code, code, "{query}: {}", answer.text());
        assert!(answer.text().contains(problem), "{query}: {}", answer.text());
    }
}

#[tokio::test]
async fn cluster_is_stale_when_its_last_result_is_old() {
    let server = start(&["a"], limits(), false).await;
    let long_ago = rce_cluster::model::time::MonotonicTime(now().0 - 4 * 3_600_000_000);

    for (at, stale) in [(now(), false), (long_ago, true)] {
        server.results[0].send_replace(Some(result("a", at)));
        assert_eq!(reply(&server, "/api/v1/clusters").await["clusters"][0]["stale"], stale);
    }
}

#[test]
fn views_show_both_sides_of_a_partition() {
    let result = Analyzer::new().poll(&Cluster::healthy(3, 1).split(&["m1", "r1"])).0;
    let views = &api::render_cluster(&polled(&result))["clusters"][0]["views"];

    let inside = json!(["10.0.0.1:6379", "10.0.0.4:6379"]);
    let outside = 4;
    assert_eq!(views["partitions"][1], inside);
    assert_eq!(views["partitions"][0].as_array().unwrap().len(), outside);

    let shared = views["shared"].as_array().unwrap();
    assert_eq!(shared.len(), 2);
    assert_eq!(shared[0]["failed"], inside);
    assert_eq!(shared[0]["suspected"], json!([]));
    assert_eq!(shared[1]["held_by"], inside);
    assert_eq!(shared[1]["suspected"].as_array().unwrap().len(), outside);
    assert_eq!(views["slot_maps"].as_array().unwrap().len(), 1);
}

/// The events of a result, each as its kind and the most important values, oldest first.
fn event_lines(result: &PollResult) -> Vec<String> {
    let events = api::render_events(&polled(result));
    let to_line = |event: &Json| {
        let word = |key: &str| event[key].as_str().map(|word| format!(" {word}")).unwrap_or_default();
        let words: String = ["check", "node", "before", "role", "ending"].into_iter().map(word).collect();
        format!("{}{words}", event["kind"].as_str().unwrap())
    };
    events["events"].as_array().unwrap().iter().rev().map(to_line).collect()
}

#[test]
fn events_show_a_failover_and_its_findings() {
    let healthy = Cluster::healthy(3, 1);
    let mut analyzer = Analyzer::new();
    assert!(event_lines(&analyzer.poll(&healthy).0).is_empty(), "events after the first poll");

    let killed = healthy.clone().kill("m1");
    analyzer.poll(&killed.clone().later(STEP));
    let after = analyzer.poll(&killed.promote("r1").later(STEP * 2)).0;

    let events = event_lines(&after);
    for wanted in [
        "finding_opened node_unreachable",
        "failover 10.0.0.4:6379 10.0.0.1:6379",
        "role_changed 10.0.0.4:6379 primary",
        "slots_moved 10.0.0.4:6379",
        "finding_opened failover_happened",
    ] {
        assert!(events.iter().any(|event| event == wanted), "{wanted}: {events:#?}");
    }

    let json = api::render_events(&polled(&after));
    let listed = json["events"].as_array().unwrap();
    let at: Vec<f64> = listed.iter().map(|event| event["at"].as_f64().unwrap()).collect();
    assert!(at.is_sorted_by(|a, b| a >= b), "newest first: {at:?}");
}

#[test]
fn times_follow_the_wall_clock_at_the_time_of_the_request() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&Cluster::healthy(3, 1));
    let result = analyzer.poll(&Cluster::healthy(3, 1).kill("m1").later(STEP)).0;
    let shown = |hours: i64| {
        let now =
            Now { monotonic: result.view.polled_at, wall_clock: WallClock::ahead_by(hours * 3_600_000_000) };
        let polled = ClusterStatus { now, ..polled(&result) };
        let cluster = &api::render_cluster(&polled)["clusters"][0];
        let event = &api::render_events(&polled)["events"][0];
        let times = [&cluster["judged_at"], &cluster["findings"][0]["since"], &event["at"]];

        let text = metrics::encode(&[Arc::new(result.clone())], now, ExpositionFormat::PrometheusText);
        let metric = text.lines().find_map(|line| line.strip_prefix("rediscluster_poll_timestamp_seconds{"));
        let metric: f64 = metric.unwrap().rsplit(' ').next().unwrap().parse().unwrap();

        times.map(|time| time.as_f64().unwrap()).into_iter().chain([metric]).collect::<Vec<f64>>()
    };

    for hours in [1, -24] {
        let moved = shown(0).into_iter().zip(shown(hours)).map(|(before, after)| after - before);
        assert_eq!(moved.collect::<Vec<_>>(), [3600.0 * hours as f64; 4]);
    }
}

#[test]
fn finding_has_one_event_when_it_opens_and_one_when_it_closes() {
    let healthy = Cluster::healthy(3, 1);
    let holed = healthy.clone().unassign(0..=99);
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy);
    for step in 1..=3 {
        analyzer.poll(&holed.clone().later(STEP * step));
    }
    let uncovered_events = |result: &PollResult| -> Vec<String> {
        event_lines(result).into_iter().filter(|event| event.contains("slots_uncovered")).collect()
    };
    let opened = "finding_opened slots_uncovered".to_owned();

    let before = analyzer.poll(&holed.clone().later(STEP * 4)).0;
    assert_eq!(uncovered_events(&before), std::slice::from_ref(&opened));

    let quiet = analyzer.poll(&holed.clone().later(STEP * 5)).0;
    assert!(
        Arc::ptr_eq(&before.history.event_log, &quiet.history.event_log),
        "the event log was copied although nothing happened"
    );

    let healed = analyzer.poll(&healthy.later(STEP * 6)).0;
    assert_eq!(uncovered_events(&healed), [opened, "finding_closed slots_uncovered clear".to_owned()]);

    let json = api::render_events(&polled(&healed));
    let closed = json["events"].as_array().unwrap().iter().find(|event| event["ending"] == "clear");
    // The first poll without an owner does not open the finding, the second does.
    assert_eq!(closed.unwrap()["since"], polled(&healed).now.to_wall_time(START.plus(STEP * 2)).as_seconds());
}

#[test]
fn finding_does_not_close_as_clear_when_its_check_is_unknown_or_disabled() {
    let mut analyzer = Analyzer::new();
    let holed = Cluster::healthy(3, 1).unassign(0..=99);
    assert!(!analyzer.poll(&holed).findings("slots_uncovered").is_empty());

    let blind = holed.kill("m1").kill("m2").kill("r1").kill("r2");
    let events = event_lines(&analyzer.poll(&blind.later(STEP)).0);

    let ended: Vec<_> =
        events.iter().filter(|event| event.starts_with("finding_closed slots_uncovered")).collect();
    assert!(ended.iter().all(|event| event.ends_with(" unknown")), "{events:#?}");

    let mut analyzer = Analyzer::new();
    let holed = Cluster::healthy(3, 1).unassign(0..=99);
    analyzer.poll(&holed);

    let off = CheckSettings { enabled: Some(false), severity: None, hold: None };
    analyzer.setup.overrides.insert("slots_uncovered".to_owned(), off);
    let events = event_lines(&analyzer.poll(&holed.later(STEP)).0);

    assert!(events.contains(&"finding_closed slots_uncovered disabled".to_owned()), "{events:#?}");
}

#[test]
fn flapping_finding_does_not_displace_a_failover_event() {
    let healthy = Cluster::healthy(3, 1);
    let killed = healthy.kill("m1");
    let after = killed.clone().promote("r1");
    let mut analyzer = Analyzer::new();
    analyzer.poll(&killed);
    analyzer.poll(&after.clone().later(STEP));

    // The slots are unassigned for two polls of four; the second of them opens the finding.
    let holed = after.clone().unassign(16000..=16000);
    let flapping = |n: u32| if n % 4 < 2 { after.clone() } else { holed.clone() };
    let rounds = 2 * EventLog::MAX_PER_GROUP as u32 + 20;
    let mut last = None;
    for n in 0..rounds {
        last = Some(analyzer.poll(&flapping(n).later(STEP * (n + 2))).0);
    }
    let last = last.unwrap();

    let events = api::render_events(&polled(&last));
    let kinds = |kind: &str| {
        events["events"].as_array().unwrap().iter().filter(|event| event["kind"] == kind).count()
    };
    assert_eq!(kinds("failover"), 1);
    assert_eq!(kinds("finding_opened") + kinds("finding_closed"), EventLog::MAX_PER_GROUP);
    assert_eq!(kinds("slots_moved"), EventLog::MAX_PER_GROUP);
    assert!(events["dropped"].as_u64().unwrap() > 0);
}
