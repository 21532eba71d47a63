//! The sentences about what a node was doing before it fell silent. The work makes a cause probable, and proves none.

use super::last_reply::was_seen_until_failure;
use crate::checks::framework::remembered::work_before_silence;
use crate::checks::prelude::*;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::shard::Presence;
use rce_trackers::node_states::Work;

/// Returns what a node that does not reply was last seen doing. `None` if that was nothing notable, or if the node ran on unobserved.
fn find_last_work<'a>(context: &Context<'a>, member: &Member) -> Option<&'a Work> {
    match work_before_silence(context, member.id) {
        _ if member.info().is_some() || member.is_busy() => None,
        Seen { value, age } => was_seen_until_failure(context, member, age).then_some(value),
        NeverSeen => None,
    }
}

/// Whether a node still accepts connections, and its last work can block it for minutes.
pub(in crate::checks) fn is_blocked_by_its_work(context: &Context<'_>, member: &Member) -> bool {
    let can_block =
        |work| matches!(work, &Work::ReceivingSync | &Work::Loading | &Work::Script | &Work::LongCommands(_));
    member.error_cause().is_some_and(ErrorCause::is_missing_reply)
        && find_last_work(context, member).is_some_and(can_block)
}

/// Describes what a node that does not reply was last seen doing, and what that suggests as the cause. Each sentence has a space before
/// it. The text is empty if the work is not known.
pub(in crate::checks) fn describe_last_work(context: &Context<'_>, member: &Member) -> String {
    let Some(work) = find_last_work(context, member) else { return String::new() };
    let has_ended = context.view.find_presence(member) == Presence::Stopped;

    let meaning = match work {
        Work::ReceivingSync if is_blocked_by_its_work(context, member) => {
            " It is probably blocked while it replaces its keys."
        }
        _ if is_blocked_by_its_work(context, member) => " It is probably still blocked by that.",
        Work::ReceivingSync | Work::Loading if has_ended => {
            " It may have been killed by a liveness probe or for lack of memory, or stopped on purpose."
        }
        Work::Script | Work::LongCommands(_) if has_ended => {
            " It may have been killed by a liveness probe, or stopped on purpose."
        }
        Work::Child(_) if has_ended => " It may have been killed for lack of memory, or stopped on purpose.",
        _ => "",
    };
    format!(" When last seen, it was {}.{meaning}", describe_work(work))
}

/// Describes the work of a node in a phrase that follows "it was", such as `loading its keys`.
pub(in crate::checks) fn describe_work(work: &Work) -> String {
    match work {
        Work::ReceivingSync => "receiving a full sync",
        Work::Loading => "loading its keys",
        Work::Script => "running a long script",
        Work::LongCommands(name) => return format!("running long {name} commands"),
        Work::UnreplicatedWrites => "taking writes that no replica received",
        Work::Child(child) => child.describe(),
        Work::BeingRemoved => "being removed: some nodes had forgotten it",
    }
    .to_owned()
}
