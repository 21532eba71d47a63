//! Sends every cause and its consequences to a real Alertmanager, each in two shards, and reads which alerts it inhibits.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::Duration;

use rce_diagnosis::checks::CHECKS;
use rce_output::generators::alert_name;
use serde_json::{Value, json};

use common::real_servers::{await_that, end, free_port};

/// Causes that concern the whole cluster, with the alerts that they inhibit in every shard. All others inhibit alerts in
/// their own shard, and alerts without a shard.
const IN_EVERY_SHARD: [(&str, &[&str]); 5] = [
    (
        "ClusterUnreachable",
        &["QuorumLost", "SeedsDisagree", "SlotsUncovered", "NodeUnreachable", "ViewIncomplete"],
    ),
    ("QuorumLost", &["FailoverStalled", "NodeUnreachable", "Partitioned", "ViewIncomplete"]),
    ("ClustersMerged", &["MembershipDisagrees", "NodesUnexpected", "ReplicaOrphaned"]),
    ("Partitioned", &["NodeSuspected", "SlotMapsDisagree"]),
    ("ExportersDisagree", &["ViewIncomplete"]),
];

/// Causes about the state of one node, with the alerts that they inhibit only on that node.
const ON_OWN_NODE: [(&str, &[&str]); 7] = [
    ("NodeFailed", &["NodeUnreachable"]),
    ("MemorySwapping", &["NodeSlow"]),
    ("FragmentationHigh", &["FragmentationElevated"]),
    ("ReplicaOrphaned", &["ReplicaLinkDown"]),
    ("ReplicaLinkDown", &["ReplicationLag", "ReplicationLagCritical"]),
    ("ReplicationLagCritical", &["ReplicationLag"]),
    ("RequestsFailing", &["RedirectStorm"]),
];

/// Stands for another node in the shard of the cause.
const OTHER_NODE: &str = "s1, other node";

/// The shards of the consequences; the last one concerns no single shard.
const SHARDS: [&str; 4] = ["s1", OTHER_NODE, "s2", ""];

/// A cause and one of its consequences, by the names of their alerts without the prefix. Each pair has a cluster of its own.
type Pair = (String, String);

/// All pairs of the inhibition rules that concern clusters.
pub(crate) fn pairs(config: &Value) -> BTreeSet<Pair> {
    let names = |matchers: &Value| {
        let text = matchers[0].as_str().expect("a matcher").split('"').nth(1).expect("a value").to_owned();
        text.split('|').map(|name| name.trim_start_matches("RedisCluster").to_owned()).collect::<Vec<_>>()
    };
    let rules = config["inhibit_rules"].as_array().expect("rules");

    let mut pairs = BTreeSet::new();
    for rule in rules.iter().filter(|rule| !rule["equal"].is_null()) {
        for cause in names(&rule["source_matchers"]) {
            for effect in names(&rule["target_matchers"]) {
                pairs.insert((cause.clone(), effect));
            }
        }
    }

    assert!(!pairs.is_empty());
    pairs
}

fn is_cluster_wide((cause, effect): &Pair) -> bool {
    IN_EVERY_SHARD.iter().any(|(name, effects)| name == cause && effects.contains(&effect.as_str()))
}

/// In which shards the consequence must be inhibited. Causes that concern the whole cluster have no shard.
pub(crate) fn expected(pair: &Pair) -> Vec<&'static str> {
    let (cause, effect) = pair;
    let priority = |name: &str| alert(pair, name, "")["labels"]["priority"].as_str().map(str::to_owned);
    if priority(effect) < priority(cause) {
        return vec![];
    }
    if is_cluster_wide(pair) {
        return SHARDS.to_vec();
    }
    if shard_of_cause(pair).is_empty() {
        return vec![""];
    }

    if ON_OWN_NODE.iter().any(|(name, effects)| name == cause && effects.contains(&effect.as_str())) {
        return vec!["s1"];
    }

    // Without a shard, these consequences are about something else, such as the certificate of the exporter.
    if cause == "ConnectionsRefused" && effect != "NodeUnreachable" {
        return vec!["s1", OTHER_NODE];
    }
    vec!["s1", OTHER_NODE, ""]
}

fn shard_of_cause((cause, _): &Pair) -> &'static str {
    if IN_EVERY_SHARD.iter().any(|(name, _)| name == cause) { "" } else { "s1" }
}

fn alert(pair: &Pair, name: &str, shard: &str) -> Value {
    let name = format!("RedisCluster{name}");
    let check = CHECKS.into_iter().find(|check| alert_name(check) == name);
    let node = if shard == OTHER_NODE { "n2" } else { "n1" };
    let shard = if shard == OTHER_NODE { "s1" } else { shard };

    json!({ "labels": {
        "alertname": name,
        "redis_cluster": format!("{} {}", pair.0, pair.1),
        "redis_shard": shard,
        "redis_node": node,
        "priority": check.map_or("P2", |check| check.severity.as_str()),
    } })
}

/// Ends the names of the clusters whose configuration makes consequences more urgent than their cause.
const MORE_URGENT: &str = " is more urgent";

/// The alert in another cluster and with another priority.
fn with_priority(mut alert: Value, priority: &str) -> Value {
    let cluster = alert["labels"]["redis_cluster"].as_str().expect("a name").to_owned() + MORE_URGENT;
    alert["labels"]["redis_cluster"] = cluster.into();
    alert["labels"]["priority"] = priority.into();
    alert
}

/// The cause and the consequences of each pair, and all of them again with consequences that are more urgent than their cause.
fn list_alerts(pairs: &BTreeSet<Pair>) -> Value {
    let mut alerts = Vec::new();
    for pair in pairs {
        let effects = SHARDS.map(|shard| alert(pair, &pair.1, shard));
        let cause = alert(pair, &pair.0, shard_of_cause(pair));
        alerts.extend(effects.clone());
        alerts.push(cause.clone());

        alerts.extend(effects.map(|effect| with_priority(effect, "P1")));
        alerts.push(with_priority(cause, "P2"));
    }
    alerts.into()
}

/// The shards in which the consequence of a pair is among the `inhibited` alerts.
fn find_shards(pair: &Pair, inhibited: &[Value]) -> Vec<&'static str> {
    let is_inhibited = |shard: &&str| {
        let mut wanted = alert(pair, &pair.1, shard)["labels"].clone();
        if shard.is_empty() {
            wanted.as_object_mut().expect("labels").remove("redis_shard");
        }
        inhibited.iter().any(|alert| alert["labels"] == wanted)
    };

    SHARDS.into_iter().filter(is_inhibited).collect()
}

/// Starts Alertmanager with the example file, sends all alerts, and returns the shards in which the consequence of each pair
/// is inhibited. It waits until `is_complete`, because Alertmanager learns of the causes a moment later.
pub(crate) fn inhibited_shards(
    program: &str,
    config: &str,
    pairs: &BTreeSet<Pair>,
    is_complete: impl Fn(&BTreeMap<Pair, Vec<&'static str>>) -> bool,
) -> BTreeMap<Pair, Vec<&'static str>> {
    let dir = tempfile::tempdir().expect("temporary directory");
    // Nothing is notified.
    let text = config.replace("http://", "http://127.0.0.1:9/");
    fs::write(dir.path().join("alertmanager.yml"), text).expect("configuration");

    let address = format!("127.0.0.1:{}", free_port());
    let mut alertmanager = Command::new(program)
        .current_dir(dir.path())
        .args(["--config.file=alertmanager.yml", "--storage.path=data", "--cluster.listen-address="])
        .arg(format!("--web.listen-address={address}"))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    await_that("Alertmanager is ready", || request(&address, "GET", "/-/ready", "").is_some());

    request(&address, "POST", "/api/v2/alerts", &list_alerts(pairs).to_string()).expect("accepted");

    let mut found = BTreeMap::new();
    for _ in 0..50 {
        let body =
            request(&address, "GET", "/api/v2/alerts?active=false&silenced=false", "").expect("alerts");
        let inhibited: Value = serde_json::from_str(&body).expect("JSON");
        let inhibited = inhibited.as_array().expect("a list");

        found = pairs.iter().map(|pair| (pair.clone(), find_shards(pair, inhibited))).collect();
        if is_complete(&found) {
            for alert in inhibited {
                let cluster = alert["labels"]["redis_cluster"].as_str().expect("a name");
                assert!(!cluster.ends_with(MORE_URGENT), "{alert}");
            }
            break;
        }
        std::thread::sleep(Duration::from_millis(100));
    }

    end(&mut alertmanager);
    found
}

/// One HTTP request: the body of a successful response.
fn request(address: &str, method: &str, path: &str, body: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(10))).ok()?;

    let length = body.len();
    write!(
        stream,
        "{method} {path} HTTP/1.0\r\nHost: {address}\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .ok()?;

    let text = std::io::read_to_string(stream).ok()?;
    let (head, body) = text.split_once("\r\n\r\n")?;
    (head.split(' ').nth(1)? == "200").then(|| body.to_owned())
}
