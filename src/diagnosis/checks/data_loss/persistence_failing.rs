//! A node cannot save its data: the last RDB save failed or, if the AOF is on, its last write or rewrite did. Only what the
//! node is configured to save counts: the AOF status while the AOF is on, the RDB status unless `save` is empty. Without save
//! points somebody ran BGSAVE, perhaps for a backup: its failure is reported for a day, because no later save may correct the
//! status.
//!
//! A save or rewrite that runs far longer than usual fails, too, unless its child process sends a full sync or slots.
//!
//! A primary refuses writes (MISCONF): after a failed AOF write, and after a failed RDB save if it has save points and
//! `stop-writes-on-bgsave-error yes`. `commands_refused` reports whether clients are affected.

mod long_save;

use super::last_copies::disks::with_failed_saves;
use crate::checks::framework::remembered::{failed_save, observed_seconds};
use crate::checks::prelude::*;
use long_save::LongSave;

pub(in crate::checks) static CHECK: Check = check! {
    code: "persistence_failing",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Persistence failing: a node cannot save its data and would lose it in a restart.",
    question: Question::DataSafe,
    evaluate: |context| context.evaluate_nodes(evaluate_node).or_unknown(find_save_of_unknown_age(context)),
    sources: &[Source::Info("rdb_last_bgsave_status")],
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["save_duration_seconds"],
    metrics: &["node_rdb_last_save_ok", "node_aof_last_write_ok"],
};

/// A way in which a node writes to its disk, and that can fail.
struct DiskWrite {
    name: &'static str,
    /// The field of INFO with the status of the last attempt.
    status_field: &'static str,
    is_aof: bool,
}

const DISK_WRITES: [DiskWrite; 3] = [
    DiskWrite { name: "RDB save", status_field: "rdb_last_bgsave_status", is_aof: false },
    DiskWrite { name: "AOF write", status_field: "aof_last_write_status", is_aof: true },
    DiskWrite { name: "AOF rewrite", status_field: "aof_last_bgrewrite_status", is_aof: true },
];

/// How long a failed save is reported if the node has no save points, in seconds.
const MANUAL_SAVE_AGE: f64 = 86_400.0;

/// Returns the reason for an unknown result if the last RDB save of a node had already failed at the first poll. A failed manual save
/// is reported for a day, and the exporter cannot tell whether that day is over.
fn find_save_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let mut failed =
        context.replying_nodes().filter(|node| node.text("rdb_last_bgsave_status") == Some("err"));
    let node = failed.find(|node| failed_save(context, node.member.id) == NeverSeen)?;
    (observed_seconds(context) < MANUAL_SAVE_AGE)
        .then(|| format!("the last RDB save of {node} has failed, and the exporter has not seen when"))
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    if DISK_WRITES.iter().all(|write| node.text(write.status_field).is_none()) {
        return Unknown(format!("{node} does not report the status of its last save"));
    }

    let aof = node.text("aof_enabled") == Some("1");
    let is_recent = matches!(failed_save(context, node.member.id), Seen { age, .. } if age < MANUAL_SAVE_AGE);
    let saves_rdb = node.setting("save") != Some("") || is_recent;
    let mut failed = Vec::new();
    for write in &DISK_WRITES {
        let is_in_use = if write.is_aof { aof } else { saves_rdb };
        if is_in_use && node.text(write.status_field) == Some("err") {
            failed.push(write.name);
        }
    }

    let mut long_save = LongSave::find(context, node);
    match long_save.as_ref().map(|save| save.feeds_other_node(context, node)) {
        Some(Some(true)) => long_save = None,
        Some(None) if failed.is_empty() => {
            return Unknown(format!(
                "the long save of {node} may be a full sync of a replica that does not reply"
            ));
        }
        _ => {}
    }
    if failed.is_empty() && long_save.is_none() {
        return Clear;
    }

    let refuses = refuses_writes(node, &failed);
    let what = failed.join(" and the last ");
    let failure = format!(
        "last {what} failed{}.",
        if refuses == Some(true) { ", so it refuses writes (MISCONF)" } else { "" }
    );
    let (headline, details) = match &long_save {
        Some(save) if failed.is_empty() => (save.write_headline(node), save.write_details()),
        Some(save) => (save.write_headline(node), format!("{} The {failure}", save.write_details())),
        None if refuses == Some(true) => (
            format!("Persistence failing on {node}: it refuses writes (MISCONF)."),
            format!("The last {what} failed."),
        ),
        None if failed.len() > 1 => (format!("Persistence failing on {node}."), format!("The {failure}")),
        None => (format!("Persistence failing on {node}: the {failure}"), String::new()),
    };

    let saved = node.snapshot.last_saved_at();
    let needs_save = failed.contains(&"RDB save");
    // After a failed AOF write the steps also rewrite the AOF, because the file may be damaged.
    let needs_rewrite = failed.iter().any(|what| *what != "RDB save");
    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(f64::from(refuses == Some(true)))
        .with_list("failed", &failed)
        .with_optional_evidence("refuses_writes", refuses)
        .with_optional_evidence("last_save", saved.map(|saved| EvidenceValue::Time(saved.as_seconds())))
        .with_optional_evidence("changes_since", node.unsigned("rdb_changes_since_last_save").map(Count))
        .with_evidence("aof", aof)
        .with_nodes("SAVING", needs_save.then_some(node.member))
        .with_nodes("REWRITING", needs_rewrite.then_some(node.member));
    let finding = with_failed_saves(context, finding, node.member);

    match long_save {
        Some(save) => with_long_save(finding, node, &save, failed.is_empty()).into(),
        None => finding.into(),
    }
}

/// Adds the situation and the roles for the steps that end a save which runs too long. These steps start a new save only if `may_save`.
/// It is false if an earlier save has failed, because that failure must be fixed first.
fn with_long_save(finding: Finding, node: Node<'_>, save: &LongSave, may_save: bool) -> Finding {
    finding
        .in_situation(if save.progress.is_some() { "save_is_slow" } else { "save_hangs" })
        .with_evidence("running", Seconds(save.seconds))
        .with_optional_evidence("previous_duration", save.previous.map(Seconds))
        .with_nodes("SAVING", (may_save && save.is_rdb).then_some(node.member))
        .with_nodes("REWRITING", (may_save && !save.is_rdb).then_some(node.member))
}

/// Whether the node refuses writes because of the failure; `None` if it does not report its settings.
fn refuses_writes(node: Node<'_>, failed: &[&str]) -> Option<bool> {
    if !node.member.is_primary() {
        return Some(false);
    }
    if failed.contains(&"AOF write") {
        return Some(true);
    }
    let stops = node.setting("stop-writes-on-bgsave-error")? == "yes" && !node.setting("save")?.is_empty();
    Some(stops && failed.contains(&"RDB save"))
}
