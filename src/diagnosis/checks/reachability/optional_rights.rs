//! The notes on optional commands that nodes refuse to the exporter.

use super::missing_rights::MissingRights;
use crate::checks::Note;
use crate::checks::prelude::*;
use rce_cluster::commands::{CONFIG_GET_WARNING, CommandId, Need};

/// Returns the notes about optional commands that nodes refuse. CONFIG GET gets a separate note with a warning, so that nobody grants
/// it unknowingly together with harmless permissions.
pub(in crate::checks) fn note_optional_rights(context: &Context<'_>) -> Vec<Note> {
    if !context.view.facts.can_grant_rights {
        return Vec::new();
    }

    let mut notes = Vec::new();
    for mut missing in MissingRights::find(context, Need::Optional) {
        let settings = missing.split_off(CommandId::ConfigGet);
        if !missing.commands.is_empty() {
            notes.push(note_missing_rights(context, &missing));
        }
        if let Some(settings) = settings {
            let mut note = note_missing_rights(context, &settings);
            note.content.headline =
                format!("{CONFIG_GET_WARNING}, so it may be left out: {}", note.content.headline);
            notes.push(note);
        }
    }
    notes
}

/// Builds the note about optional commands that nodes refuse to the exporter.
fn note_missing_rights(context: &Context<'_>, missing: &MissingRights<'_>) -> Note {
    let nodes = match missing.members.as_slice() {
        [one] => format!("{one} refuses"),
        all if all.len() == context.view.members.len() => format!("all {} nodes refuse", all.len()),
        some => format!("{} refuse", some.iter().join(", ")),
    };
    let commands = match missing.commands.len() {
        1 => "an optional command".to_owned(),
        count => format!("{count} optional commands"),
    };

    let effects = missing.commands.iter().map(|row| (row.args.iter().take(2).join(" "), row.if_denied));
    let subject = Subject::nodes(&missing.members);
    let content = Finding::new(subject, format!("{nodes} {commands} to {}", missing.describe_user()))
        .with_map("effects", effects)
        .with_evidence("acl", missing.acl_line());
    let shell_commands = missing.shell_commands(context);
    Note { code: "optional_rights_missing", content, shell_commands }
}
