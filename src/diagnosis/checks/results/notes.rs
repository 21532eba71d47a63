//! Notes on a poll: information for the reader that is no problem of the cluster.

use super::key_prefixes::note_denied_samples;
use super::queues::note_queues;
use super::watched_keys::note_watched_keys;
use crate::checks::addresses::{note_outside, note_own_addresses, note_unresolved};
use crate::checks::prelude::*;
use crate::checks::reachability::{
    note_failing_seeds, note_optional_rights, note_publish_load, note_regular_pings,
};
use crate::checks::replication::note_exporter_clock;
use crate::checks::requests::{note_possible_pauses, note_stopped_requests};
use crate::checks::settings::note_unlimited_replica_age;
use crate::checks::{NOTE_CODES, Note};

/// All notes on one poll.
pub fn notes(context: &Context<'_>) -> Vec<Note> {
    let notes: Vec<Note> = note_failing_seeds(context)
        .into_iter()
        .chain(note_outside(context))
        .chain(note_own_addresses(context))
        .chain(note_optional_rights(context))
        .chain(note_watched_keys(context))
        .chain(note_denied_samples(context))
        .chain(note_queues(context))
        .chain(note_publish_load(context))
        .chain(note_regular_pings(context))
        .chain(note_possible_pauses(context))
        .chain(note_unresolved(context))
        .chain(note_stopped_requests(context))
        .chain(note_unlimited_replica_age(context))
        .chain(note_exporter_clock(context))
        .collect();

    debug_assert!(
        notes.iter().all(|note| NOTE_CODES.contains(&note.code)),
        "NOTE_CODES lacks the code of a note"
    );
    notes
}
