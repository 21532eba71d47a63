//! Why active defragmentation has not closed the gaps between the objects of a node.

use super::cause::FragmentationCause;
use crate::checks::framework::setting_change::change_on_all;
use crate::checks::prelude::*;
use rce_cluster::model::formats::{format_busy, format_byte_rate};
use rce_trackers::memory::defragmentation::{Defragmentation, DefragmentationWork};

/// Share of the time with a child process from which active defragmentation counts as paused.
const PAUSED_SHARE: f64 = 0.75;
/// Active defragmentation counts as having no effect if it leaves this many objects in place for each object that it moves.
const MISSES_PER_HIT: u64 = 100;
/// Active defragmentation is too slow if it needs more seconds than this to close half of the gaps.
const MAX_HALVING_SECONDS: f64 = 3600.0;
/// The percentage of the CPU time that the steps give to slow defragmentation: the default of `active-defrag-cycle-max`.
const FULL_EFFORT: u64 = 25;
/// The default of `active-defrag-threshold-lower`.
const DEFAULT_THRESHOLD_PERCENT: u64 = 10;
/// The default of `active-defrag-ignore-bytes`.
const DEFAULT_IGNORED_BYTES: u64 = 100 << 20;

const MIN_EFFORT: &str = "active-defrag-cycle-min";

const HELPS: &str = "between objects: active defragmentation helps";
const REDUCES: &str = "between objects: active defragmentation is reducing it";

fn find_history(context: &Context<'_>, node: Node<'_>) -> Defragmentation {
    context.history.node_results.defragmentation.get(&node.member.id).copied().unwrap_or_default()
}

/// Whether child processes have kept active defragmentation from working for most of the last minutes.
pub(super) fn is_paused(context: &Context<'_>, node: Node<'_>) -> bool {
    find_history(context, node).paused_share >= PAUSED_SHARE
}

/// Explains why a node still has `bytes` of gaps between its objects.
pub(super) fn explain_gaps<'a>(context: &Context<'_>, node: Node<'a>, bytes: u64) -> FragmentationCause<'a> {
    let gaps = format!("{} of gaps between objects", format_bytes(bytes));
    if let Some(why) = describe_unfit_allocator(node) {
        let remedy = "between objects; this build cannot defragment: fail over, then restart it";
        return FragmentationCause::new("needs_restart", format!("{why}, so {gaps} stay"), remedy);
    }

    let history = find_history(context, node);
    let setting = node.setting("activedefrag");
    let is_enabled = setting == Some("yes");
    let is_running = node.amount("active_defrag_running") > 0;
    if is_enabled
        && !is_running
        && let Some(cause) = explain_thresholds(node, &gaps)
    {
        return cause;
    }

    if is_paused(context, node) {
        let text = format!(
            "active defragmentation does not close {gaps}, because it pauses while a child process saves, \
             and one ran for {} of the last minutes",
            format_busy(history.paused_share)
        );
        let remedy = "between objects: active defragmentation pauses during saves";
        return FragmentationCause::new("defragmentation_is_paused", text, remedy);
    }

    if is_running || history.is_active || (is_enabled && has_never_had_effect(node, history)) {
        return explain_work(node, history, bytes, &gaps);
    }

    match setting {
        Some("yes") => FragmentationCause::new(
            "needs_restart",
            format!("active defragmentation is on, but does not run, although {gaps} exceed its thresholds"),
            "between objects; active defragmentation is on, but does not run: fail over, then restart it",
        ),
        Some(_) => {
            let text = format!("active defragmentation is off, so {gaps} stay");
            FragmentationCause::new("gaps_between_objects", text, HELPS).with_role(role::OFF)
        }
        None => {
            let text = format!("active defragmentation is off, or its thresholds are above the {gaps}");
            FragmentationCause::new("gaps_between_objects", text, HELPS).with_role(role::UNREAD)
        }
    }
}

/// Explains why the allocator of a node cannot defragment; `None` if it may be able to.
///
/// Only the jemalloc that comes with the server can move objects. With the jemalloc of the system, Valkey reports no gaps. Redis
/// reports gaps with both, so only the attempt to turn defragmentation on shows the difference.
fn describe_unfit_allocator(node: Node<'_>) -> Option<&'static str> {
    match node.text("mem_allocator") {
        Some("libc") => Some("a build with the allocator of libc cannot defragment"),
        Some(name) if !name.starts_with("jemalloc") => Some("a build without jemalloc cannot defragment"),
        _ => (node.unsigned("allocator_frag_bytes") == Some(0))
            .then_some("a build with the jemalloc of the system cannot defragment"),
    }
}

/// A threshold setting of active defragmentation, which does not run while the node's gaps are below it.
struct DefragmentationThreshold {
    setting: &'static str,
    /// The gaps of the node, in the unit of the setting.
    waste: u64,
    default: u64,
    format: fn(u64) -> String,
}

/// Returns the cause for a node whose gaps are below the thresholds of active defragmentation; `None` if they reach both. The steps
/// lower each threshold to its default, or to about a tenth of the gaps if that is less, because defragmentation also stops at it.
fn explain_thresholds<'a>(node: Node<'a>, gaps: &str) -> Option<FragmentationCause<'a>> {
    let bytes = node.amount("allocator_frag_bytes");
    let percent = bytes.saturating_mul(100) / node.amount("allocator_allocated").max(1);
    let thresholds = [
        DefragmentationThreshold {
            setting: "active-defrag-threshold-lower",
            waste: percent,
            default: DEFAULT_THRESHOLD_PERCENT,
            format: |percent| format!("{percent} %"),
        },
        DefragmentationThreshold {
            setting: "active-defrag-ignore-bytes",
            waste: bytes,
            default: DEFAULT_IGNORED_BYTES,
            format: format_bytes,
        },
    ];

    let mut names = Vec::new();
    let mut changes = Vec::new();
    for DefragmentationThreshold { setting, waste, default, format } in thresholds {
        if let Some(threshold) = node.snapshot.unsigned_setting(setting).filter(|value| *value > waste) {
            names.push(format!("{setting} ({})", format(threshold)));
            let lowered = (waste / 10).min(default).next_power_of_two().min(default);
            changes.extend(change_on_all(&[node], setting, lowered));
        }
    }
    if names.is_empty() {
        return None;
    }

    let names = names.join(" and ");
    let text = format!("active defragmentation is on, but does not run, because {gaps} are below {names}");
    let remedy = "between objects: active defragmentation is on, but does not run below its threshold";
    let mut cause = FragmentationCause::new("gaps_between_objects", text, remedy);
    cause.changes = changes;
    Some(cause)
}

/// Explains the gaps of a node whose active defragmentation runs: it has no effect, is closing them, or is too slow.
fn explain_work<'a>(
    node: Node<'a>,
    history: Defragmentation,
    bytes: u64,
    gaps: &str,
) -> FragmentationCause<'a> {
    let is_slow =
        |work: &DefragmentationWork| work.closed / work.seconds * MAX_HALVING_SECONDS < bytes as f64 / 2.0;
    let slow = history.work.filter(is_slow);
    if slow.is_some_and(|work| moves_nothing(work.hits, work.misses)) || has_never_had_effect(node, history) {
        let text = format!(
            "active defragmentation runs without effect, because it cannot move the objects around {} of gaps",
            format_bytes(bytes)
        );
        let remedy = "between objects; active defragmentation has no effect: fail over, then restart it";
        return FragmentationCause::new("needs_restart", text, remedy).with_role(role::UNMOVED);
    }

    // Between two passes, the server reports no effort.
    let effort = node.unsigned("active_defrag_running").filter(|percent| *percent > 0);
    let runs = match effort {
        Some(percent) => format!("active defragmentation runs with {percent} % of the CPU time"),
        None => "active defragmentation runs".to_owned(),
    };

    let Some(work) = slow else {
        let speed = history.work.map(|work| format!(" at {}", format_byte_rate(work.closed / work.seconds)));
        let text = format!("{runs}, and is closing {gaps}{}", speed.unwrap_or_default());
        return FragmentationCause::new("gaps_between_objects", text, REDUCES).with_role(role::RUNNING);
    };

    let text = format!(
        "{runs}, but is too slow: {gaps} have {} in {}",
        if work.closed > 0.0 { "hardly shrunk" } else { "not shrunk" },
        format_seconds(work.seconds)
    );
    let remedy = "between objects: active defragmentation is too slow";
    let has_full_effort = effort.is_some_and(|percent| percent >= FULL_EFFORT);
    let can_raise_effort =
        node.snapshot.unsigned_setting(MIN_EFFORT).is_some_and(|percent| percent < FULL_EFFORT);
    if has_full_effort || !can_raise_effort {
        return FragmentationCause::new("gaps_between_objects", text, remedy).with_role(role::RUNNING);
    }

    let mut cause = FragmentationCause::new("defragmentation_is_too_slow", text, remedy);
    cause.changes = change_on_all(&[node], MIN_EFFORT, FULL_EFFORT);
    cause
}

fn moves_nothing(hits: u64, misses: u64) -> bool {
    hits.saturating_mul(MISSES_PER_HIT) <= misses
}

/// Whether the counters since the start of the server show that several passes of active defragmentation moved almost nothing. These
/// counters are used only until the exporter has measured the effect itself.
fn has_never_had_effect(node: Node<'_>, history: Defragmentation) -> bool {
    !history.is_measured
        && node.amount("active_defrag_key_misses") / 2 > node.member.keys().unwrap_or(0)
        && moves_nothing(node.amount("active_defrag_hits"), node.amount("active_defrag_misses"))
}
