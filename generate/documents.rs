//! Replaces the generated parts of the documents. Each function gets a document, and returns it with current parts.

pub(crate) mod alerts;
mod blocks;
pub(crate) mod configuration;
pub(crate) mod metrics;
pub(crate) mod permissions;
mod questions;

use anyhow::{Context, Result};

use blocks::{codes, replace_block, table};
use rce_cluster::model::units::format_duration;
use rce_diagnosis::advice::host_actions::ACTION_KINDS;
use rce_diagnosis::checks::{Check, NOTE_CODES};

/// Replaces all that stands before the first section of a runbook by the code, the severity, the hold and the summary of its check.
pub(crate) fn update_runbook_header(runbook: &str, check: &Check) -> Result<String> {
    let (_, sections) = runbook.split_once("## ").context("the runbook has no section")?;
    let severity = check.severity.as_str();
    let hold = format_duration(check.hold);

    Ok(format!("# {}\n{severity} · hold {hold} · {}\n\n## {sections}", check.code, check.summary))
}

/// Replaces the table of the actions on a host in the page of the procedures.
pub(crate) fn update_host_actions(page: &str) -> Result<String> {
    let rows = ACTION_KINDS
        .iter()
        .map(|kind| [codes([kind.name]), kind.meaning.to_owned(), kind.in_kubernetes.to_owned()]);
    replace_block(page, "## Actions on a host", &table(["action", "what to do", "in Kubernetes"], rows))
}

/// Replaces the codes of the notes in the schema of the HTTP API.
pub(crate) fn update_note_codes(schema: &str) -> Result<String> {
    const START: &str = "note: { enum: [";
    let (before, rest) = schema.split_once(START).with_context(|| format!("found no `{START}`"))?;
    let (_, after) = rest.split_once(']').context("the list of the notes has no end")?;

    Ok(format!("{before}{START}{}]{after}", NOTE_CODES.join(", ")))
}
