//! The function libraries of a node, by INFO.

use crate::checks::prelude::*;

impl Context<'_> {
    /// Number of function libraries of a node. `None` if it does not report them (before Redis 7.0), or may not have all of them
    /// yet: they are part of the dataset that it loads, or copies from its primary.
    pub(in crate::checks) fn count_function_libraries(&self, member: &Member) -> Option<u64> {
        let has_dataset = !member.is_loading() && (member.is_primary() || member.is_link_up());
        member.info().filter(|_| has_dataset)?.unsigned("number_of_libraries")
    }
}
