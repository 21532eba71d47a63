//! The owners of slots whose writes hang in a pause.

use crate::checks::prelude::*;

/// The owners on which a client has paused writes, by INFO or by their blocked clients. The losing side of a split brain is left
/// out: it is paused on purpose.
pub(super) fn owners_with_paused_writes<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let mut owners = context.view.owners().collect_vec();
    owners.retain(|owner| {
        let is_paused = owner.pause_reason() == Some("client_pause")
            || context.history.write_pauses.paused.contains_key(&owner.id);
        is_paused && owner.slots.is_disjoint(&context.view.coverage.conflicting)
    });
    owners
}
