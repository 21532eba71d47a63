//! Watches a real cluster through proxies that answer like managed services: they refuse commands, hide fields of INFO and
//! announce their own addresses. A healthy cluster has no P1 and no P2 there, every check has a result or a reason that names
//! the service, and a lost shard is a P1 as on plain Redis.
//!
//! `MANAGED=full` plays all profiles and watches each healthy cluster for a minute; `MANAGED=NAME` plays one. Without it, two
//! are played in a short form.

mod profile;
mod proxy;

use std::fmt::Write;
use std::thread::sleep;
use std::time::{Duration, Instant};

use self::profile::{Profile, ShownCluster, profiles};
use self::proxy::Proxy;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, server};
use serde_json::Value;

/// The profiles that are always played: one that refuses commands as forbidden, and one without a cluster bus.
const SHORT: [&str; 2] = ["memorystore", "redis_enterprise"];

/// Seconds from which a finding about a healthy cluster counts: on a busy machine a single reply can be late.
const LASTING: f64 = 3.0;

/// How long a state of the cluster may take to show.
const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn services_are_judged_like_plain_redis() {
    if !available(&server()) {
        return;
    }

    let chosen = std::env::var("MANAGED").unwrap_or_default();
    let is_chosen = |name: &str| match chosen.as_str() {
        "" => SHORT.contains(&name),
        "full" => true,
        one => name == one,
    };
    let healthy_for = Duration::from_secs(if chosen.is_empty() { 10 } else { 60 });
    let played: Vec<_> = profiles().into_iter().filter(|(name, _)| is_chosen(name)).collect();
    assert!(!played.is_empty(), "no profile {chosen}");

    let mut failures = String::new();
    for (name, profile) in played {
        let result = play(&profile, healthy_for);
        match result {
            Ok(not_applicable) => eprintln!("{name}: as on plain Redis; not applicable: {not_applicable}"),
            Err(failure) => {
                eprintln!("{name}: {failure}");
                writeln!(failures, "{name}: {failure}").expect("text");
            }
        }
    }

    assert!(failures.is_empty(), "{failures}");
}

/// Watches a healthy cluster, then one that loses a primary, then one that loses the whole shard. Returns the checks that do
/// not apply.
fn play(profile: &Profile, healthy_for: Duration) -> Result<String, String> {
    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let port = |node: &String| node.rsplit_once(':').expect("host:port").1.parse().expect("a port");
    let nodes = cluster.nodes().iter().map(port).collect();
    let shown = ShownCluster { profile: profile.clone(), nodes };
    let announced: Vec<_> = (0..shown.endpoint_count()).map(|endpoint| shown.announced(endpoint)).collect();
    let proxy = Proxy::start(shown);
    // The proxy forwards one request after the other, and some requests count a thousand slots.
    let flags = ["--poll.interval", "1s", "--poll.timeout", "900ms"];
    let exporter = Exporter::with_file_and(&configuration(profile, &announced, &proxy.addresses), &flags);

    watch_healthy(&exporter, healthy_for)?;
    let json = read(&exporter);
    let not_applicable = json["not_applicable"].as_array().into_iter().flatten();
    let not_applicable: Vec<&str> = not_applicable.filter_map(|check| check["check"].as_str()).collect();

    cluster.kill(cluster.primary(0));
    until(&exporter, "the primary is missed", |json| !codes(json, &["P1", "P2"]).is_empty())?;
    until(&exporter, "a replica has taken over", |json| codes(json, &["P1"]).is_empty())?;

    cluster.kill(cluster.replica(0));
    // Where the service shows a single shard, nothing replies any more.
    let is_lost = |json: &Value| {
        let pages = codes(json, &["P1"]);
        pages.iter().any(|code| ["slots_uncovered", "cluster_unreachable"].contains(&code.as_str()))
    };
    until(&exporter, "the lost shard is a P1", is_lost)?;
    sleep(Duration::from_secs(3));
    until(&exporter, "it stays one", is_lost)?;

    Ok(not_applicable.join(", "))
}

fn configuration(profile: &Profile, announced: &[(String, u16)], addresses: &[String]) -> String {
    let map: serde_json::Map<String, Value> = announced
        .iter()
        .zip(addresses)
        .map(|((host, port), address)| (format!("{host}:{port}"), address.as_str().into()))
        .collect();
    let service = profile.service.as_deref().unwrap_or("auto");
    let poll = serde_json::json!({ "slow_interval": "2s", "sweep_interval": "4s" });
    let cluster = serde_json::json!({ "name": CLUSTER, "seeds": [addresses[0]], "service": service, "address_map": map });
    // JSON is YAML too.
    serde_json::json!({ "poll": poll, "clusters": [cluster] }).to_string()
}

fn watch_healthy(exporter: &Exporter, duration: Duration) -> Result<(), String> {
    let end = Instant::now() + duration;
    while Instant::now() < end {
        let json = read(exporter);
        let polled_at = json["judged_at"].as_f64().unwrap_or_default();
        let is_lasting =
            |finding: &Value| polled_at - finding["since"].as_f64().unwrap_or_default() >= LASTING;
        let found = find_codes(&json, &["P1", "P2"], is_lasting);
        if !found.is_empty() {
            return Err(format!("the healthy cluster has {found:?}: {}", json["findings"]));
        }

        sleep(Duration::from_millis(250));
    }

    until(exporter, "every check has a result, or a reason that names the service", |json| {
        json["unknown"].as_array().is_some_and(Vec::is_empty)
    })
}

/// Reads the newest result of the cluster.
fn read(exporter: &Exporter) -> Value {
    let response = exporter.get(&format!("/api/v1/clusters/{CLUSTER}"), "").expect("a response");
    let json: Value = serde_json::from_str(&response.body).expect("JSON");
    json["clusters"][0].clone()
}

/// Codes of the checks that fire with one of these severities.
fn codes(json: &Value, severities: &[&str]) -> Vec<String> {
    find_codes(json, severities, |_| true)
}

/// Codes of the findings that have one of these severities and for which `is_relevant` holds.
fn find_codes(json: &Value, severities: &[&str], is_relevant: impl Fn(&Value) -> bool) -> Vec<String> {
    let text = |finding: &Value, key: &str| finding[key].as_str().unwrap_or_default().to_owned();
    let findings = json["findings"].as_array().into_iter().flatten();
    let wanted = findings.filter(|finding| severities.contains(&&*text(finding, "severity")));
    wanted.filter(|finding| is_relevant(finding)).map(|finding| text(finding, "check")).collect()
}

/// Waits until the cluster's result fulfils a condition. After the time limit, the error has the last result.
fn until(exporter: &Exporter, what: &str, holds: impl Fn(&Value) -> bool) -> Result<(), String> {
    let end = Instant::now() + LIMIT;
    loop {
        let json = read(exporter);
        if holds(&json) {
            return Ok(());
        }
        if Instant::now() > end {
            let findings = &json["findings"];
            let unknown = &json["unknown"];
            return Err(format!(
                "not within {LIMIT:?}: {what}\n  findings: {findings}\n  unknown: {unknown}"
            ));
        }
        sleep(Duration::from_millis(250));
    }
}
