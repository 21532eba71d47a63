//! A replica has fewer `cluster-databases` than its primary. It refuses the `SELECT` of a database that it lacks, and applies the
//! following writes to the database that it had selected before. Its link and its offset show nothing.

use crate::checks::framework::setting_change::{SettingChange, with_changes};
use crate::checks::prelude::*;

const SETTING: &str = "cluster-databases";

pub(super) fn find_replicas_with_fewer_databases(context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for replica in context.replying_nodes() {
        let primary = replica.member.primary.and_then(|id| context.replying_node(id));
        findings.extend(primary.and_then(|primary| compare_databases(primary, replica)));
    }
    findings
}

pub(super) fn compare_databases(primary: Node<'_>, replica: Node<'_>) -> Option<Finding> {
    let needed = primary.snapshot.unsigned_setting(SETTING)?;
    // A server without the setting has one database in a cluster.
    let own = replica.snapshot.settings.as_ref().ok()?.unsigned(SETTING).unwrap_or(1);
    if own >= needed {
        return None;
    }

    let lacking = primary.snapshot.databases.iter().filter(|database| u64::from(database.number) >= own);
    let keys = lacking.map(|database| database.keys).fold(0, u64::saturating_add);
    let state = match keys {
        0 => "The primary has no keys in these databases now.".to_owned(),
        _ => format!("The primary has {} in these databases.", format_count(keys, "key")),
    };
    let headline = format!("Replica {replica} has {SETTING} {own} and its primary {primary} has {needed}.");
    let details =
        format!("So the replica lacks some databases, and applies their writes to a wrong database. {state}");

    let nodes = [(own, replica), (needed, primary)];
    let values = nodes.map(|(value, node)| (value, EvidenceValue::list([node])));
    let finding = Finding::new(Subject::node(replica.member), headline)
        .with_details(details)
        .with_magnitude(keys as f64)
        .in_situation("replica_lacks_databases")
        .with_map("settings", [(SETTING, EvidenceValue::map(values))])
        .with_evidence("keys_in_missing_databases", Count(keys))
        .with_nodes("SAVING", (replica.setting("save") != Some("")).then_some(replica.member));
    let change = SettingChange { node: replica.member, setting: SETTING, value: needed.to_string() };
    Some(with_changes(finding, &[change]))
}
