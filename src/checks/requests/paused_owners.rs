//! The owners of slots whose writes hang in a pause.

use crate::checks::prelude::*;

impl<'a> Context<'a> {
    /// The owners on which a client has paused writes, by INFO or by their blocked clients. The losing side of a split brain is left
    /// out: it is paused on purpose.
    pub(in crate::checks) fn owners_with_paused_writes(&self) -> Vec<&'a Member> {
        let mut owners = self.view.owners().collect_vec();
        owners.retain(|owner| {
            let is_paused = owner.pause_reason() == Some("client_pause")
                || self.history.write_pauses.paused.contains_key(&owner.id);
            is_paused && owner.slots.is_disjoint(&self.view.coverage.conflicting)
        });
        owners
    }
}
