//! Where the memory is that a node holds in addition to its used memory, and the cause for each place.

use super::cause::FragmentationCause;
use super::gaps::explain_gaps;
use crate::checks::framework::setting_change::SettingChange;
use crate::checks::prelude::*;
use rce_cluster::model::replying_node::modules::BUILT_IN_MODULES;

const BACKGROUND_THREAD: &str = "jemalloc-bg-thread";

/// The largest part of the wasted memory is named as the cause only if it has at least this share. Otherwise the cause is unknown.
const MIN_SHARE: f64 = 0.2;

/// The wasted memory by place, in bytes.
pub(super) struct WastedMemory {
    pub(super) total: u64,
    /// Gaps in the pages that hold objects.
    pub(super) between_objects: u64,
    /// Free pages that the allocator has not returned to the host.
    pub(super) kept_by_allocator: u64,
    /// Resident memory that the allocator does not know.
    pub(super) outside_allocator: u64,
    /// Memory that the allocator has handed out, but `used_memory` does not count. With the system's allocator, libraries allocate it.
    pub(super) not_counted: u64,
}

impl WastedMemory {
    /// Splits the `total` of wasted bytes by the fields of `INFO memory`.
    /// `scripts` are the bytes beyond the used memory that belong to scripts. `total` does not contain them.
    pub(super) fn from_info(node: Node<'_>, total: u64, scripts: u64) -> Self {
        let allocated = node.amount("allocator_allocated");
        let outside = node.amount("rss_overhead_bytes");
        let gaps = node.amount("allocator_active").saturating_sub(allocated);
        let not_counted = allocated.saturating_sub(node.amount("used_memory"));

        Self {
            total,
            between_objects: gaps.max(node.amount("allocator_frag_bytes")),
            kept_by_allocator: node.amount("allocator_rss_bytes"),
            outside_allocator: outside.saturating_sub(scripts),
            not_counted: not_counted.saturating_sub(scripts.saturating_sub(outside)),
        }
    }

    fn measure_foreign(&self) -> u64 {
        self.outside_allocator.saturating_add(self.not_counted)
    }

    fn measure_largest(&self) -> u64 {
        self.between_objects.max(self.kept_by_allocator).max(self.measure_foreign())
    }

    fn is_located(&self) -> bool {
        self.measure_largest() as f64 >= self.total as f64 * MIN_SHARE
    }

    /// Whether gaps between objects are the largest part of the wasted memory.
    pub(super) fn is_in_gaps(&self) -> bool {
        self.is_located() && self.between_objects == self.measure_largest()
    }

    pub(super) fn find_cause<'a>(&self, context: &Context<'_>, node: Node<'a>) -> FragmentationCause<'a> {
        if !self.is_located() {
            let text =
                "the server does not report whether gaps between objects or free pages hold the memory";
            return FragmentationCause::new("needs_restart", text, "where, the server does not tell")
                .with_role(role::UNLOCATED);
        }

        if self.is_in_gaps() {
            explain_gaps(context, node, self.between_objects)
        } else if self.kept_by_allocator == self.measure_largest() {
            explain_free_pages(node, self.kept_by_allocator)
        } else {
            self.explain_foreign_memory(context, node)
        }
    }

    /// How the memory came to be wasted, as a sentence with a space before it; empty if the server does not show it.
    pub(super) fn describe_origin(&self, node: Node<'_>) -> String {
        let is_in_allocator = self.is_in_gaps() || self.measure_foreign() < self.measure_largest();
        if self.is_located() && !is_in_allocator {
            return String::new();
        }
        let Some(peak) = node.unsigned("used_memory_peak") else { return String::new() };

        let freed = peak.saturating_sub(node.amount("used_memory"));
        if freed >= self.total / 2 {
            let removal = describe_removal(node, peak);
            return format!(" The used memory fell from a peak of {}{removal}.", format_bytes(peak));
        }
        if self.is_in_gaps() {
            return " Probably values were replaced by values of other sizes.".to_owned();
        }
        String::new()
    }

    fn explain_foreign_memory<'a>(&self, context: &Context<'_>, node: Node<'_>) -> FragmentationCause<'a> {
        let bytes = format_bytes(self.measure_foreign());
        let remedy = "outside the allocator: fail over, then restart it";
        if self.outside_allocator >= self.not_counted {
            let users = list_outside_users(context, node);
            let text =
                format!("{bytes} are outside the allocator, {users}, and no defragmentation frees them");
            return FragmentationCause::new("needs_restart", text, remedy).with_role(role::OUTSIDE);
        }

        let text = format!("scripts, modules or TLS have allocated {bytes} that the server does not count");
        FragmentationCause::new("needs_restart", text, remedy).with_role(role::UNCOUNTED)
    }
}

/// Returns a phrase about what may hold a node's memory outside the allocator: `in scripts, TLS or transparent huge pages`. Features
/// that the node does not use are left out.
fn list_outside_users(context: &Context<'_>, node: Node<'_>) -> String {
    let has_modules =
        node.read_modules().is_none_or(|all| all.keys().any(|name| !BUILT_IN_MODULES.contains(name)));
    let others = [
        ("scripts", node.unsigned("number_of_cached_scripts").is_none_or(|count| count > 0)),
        ("functions", node.amount("number_of_functions") > 0),
        ("modules", has_modules),
        ("TLS", context.view.facts.uses_tls),
    ];

    match others.iter().filter(|(_, is_used)| *is_used).map(|(name, _)| name).join(", ") {
        names if names.is_empty() => "probably in transparent huge pages".to_owned(),
        names => format!("in {names} or transparent huge pages"),
    }
}

/// Returns a clause such as `, probably because keys expired`, if expired or evicted keys can explain the fall of the memory from
/// `peak`. It is only "probably", because the counters do not show when the keys were removed.
fn describe_removal(node: Node<'_>, peak: u64) -> String {
    let used = node.amount("used_memory").max(1) as f64;
    let missing = node.member.keys().unwrap_or(0) as f64 * (peak as f64 / used - 1.0);
    let expired = node.amount("expired_keys");
    let evicted = node.amount("evicted_keys");
    let removed = expired.max(evicted);
    if removed == 0 || (removed as f64) < missing / 2.0 {
        return String::new();
    }

    let how = if expired > evicted { "expired" } else { "were evicted" };
    format!(", probably because keys {how}")
}

fn explain_free_pages(node: Node<'_>, bytes: u64) -> FragmentationCause<'_> {
    let text = format!("the allocator has not returned {} of free pages to the host", format_bytes(bytes));
    let mut cause =
        FragmentationCause::new("free_pages", text, "in pages that the allocator keeps: MEMORY PURGE helps");

    if node.setting(BACKGROUND_THREAD) == Some("no") {
        cause.text += &format!(", because {BACKGROUND_THREAD} is off");
        let value = "yes".to_owned();
        cause.changes.push(SettingChange { node: node.member, setting: BACKGROUND_THREAD, value });
    }
    cause
}
