//! Servers of different versions, or Redis and Valkey, run in one cluster. A rolling upgrade causes this for a while, which
//! the hold covers. If it stays so, a failover may promote a server that cannot read what its replicas or its primary write,
//! and some commands work on some shards only.
//!
//! For old clients Valkey reports a `redis_version` of 7.2.4. Its own version is in another field, which counts.

use crate::checks::prelude::*;
use rce_cluster::model::server_version::ServerVersion;

pub(in crate::checks) static CHECK: Check = check! {
    code: "versions_mixed",
    severity: Severity::P3,
    hold: hours(24),
    summary: "Mixed versions: some commands work on some shards only, and a failover may break replication.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    sources: &[Source::Info("redis_version")],
    inputs.in_paste: Some((Reads::SeveralInfos, Clearing::Always)),
    metrics: &["node_info"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut versions: BTreeMap<String, Vec<Node<'_>>> = BTreeMap::new();
    for node in context.replying_nodes() {
        if let Some(version) = node.version() {
            versions.entry(version).or_default().push(node);
        }
    }
    match versions.len() {
        0 => Unknown("no node reports its version".to_owned()),
        1 => Clear,
        _ => build_finding(&versions).into(),
    }
}

fn build_finding(versions: &BTreeMap<String, Vec<Node<'_>>>) -> Finding {
    let (counts, evidence) = super::config_drift::describe_values("version", versions);
    let headline = format!("{} server versions in one cluster.", versions.len());
    let details = format!("Found: {counts}.");
    let products: BTreeSet<&str> = versions.keys().filter_map(|version| version.split(' ').next()).collect();
    let numbers =
        versions.keys().filter_map(|version| version.split(' ').nth(1)?.parse::<ServerVersion>().ok());
    Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .with_evidence("versions", evidence)
        .with_word("VERSION", numbers.max().map_or_else(String::new, |newest| newest.to_string()))
        .in_situation(if products.len() == 1 { "upgrade_is_not_complete" } else { "redis_and_valkey" })
}
