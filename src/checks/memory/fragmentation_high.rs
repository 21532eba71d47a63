//! A node uses far more memory than its data needs: the fragmentation ratio is above the limit **and** the lost bytes exceed
//! both `fragmentation_bytes` and `fragmentation_used_ratio` of the used memory. The ratio alone proves nothing: an empty
//! healthy node has 3 to 5.
//!
//! The result is unknown while the node loads or a child process saves, because RSS then grows for other reasons. The
//! evidence shows where the memory is lost: between objects in the allocator's pages (active defragmentation helps), in
//! pages that the allocator keeps (MEMORY PURGE helps), or outside the allocator (a restart after a failover helps).
//!
//! The engines of scripts are no fragmentation where the used memory does not contain them: `lua_memory_high` reports them.

use crate::checks::prelude::*;
use crate::checks::redis_cli::format_seed;
use crate::checks::setting_change::{SettingChange, change_on_all, with_changes};

pub(in crate::checks) static CHECK: Check = check! {
    code: "fragmentation_high",
    severity: Severity::P2,
    hold: minutes(15),
    summary: "High fragmentation: a node uses far more memory than its data needs.",
    evaluate: |context| evaluate_with_limit(context, context.limits.fragmentation_ratio),
    explains: &["fragmentation_elevated"],
    sources: &[Source::Info("mem_fragmentation_ratio"), Source::Info("mem_fragmentation_bytes")],
    min_clear_time: minutes(10),
    in_paste: Some((Reads::Info, Clearing::Always)),
};

/// INFO fields that are 1 while the node loads its dataset or has a child process.
const LOADING_OR_FORKING: [&str; 6] = [
    "loading",
    "async_loading",
    "rdb_bgsave_in_progress",
    "aof_rewrite_in_progress",
    "module_fork_in_progress",
    "slot_migration_fork_in_progress",
];

/// Evaluates all nodes with this limit of the ratio.
pub(super) fn evaluate_with_limit(context: &Context<'_>, limit: f64) -> CheckState {
    context.evaluate_nodes(|context, node| evaluate_node(context, node, limit))
}

/// Whether a node loads its dataset or has a child process, which writes a file or feeds a replica.
pub(in crate::checks) fn is_loading_or_forking(node: Node<'_>) -> bool {
    LOADING_OR_FORKING.iter().any(|field| node.text(field) == Some("1"))
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>, limit: f64) -> CheckState {
    if is_loading_or_forking(node) {
        return Unknown(format!("{node} is loading or has a child process"));
    }
    let ratio = node.number("mem_fragmentation_ratio");
    let scripts = node.script_engine_memory().1;
    // Their heap has gaps of its own: it takes up to twice what they use.
    let scripts = if scripts > context.limits.lua_memory_bytes { scripts.saturating_mul(2) } else { 0 };
    let lost = node.number("mem_fragmentation_bytes").map(|lost| lost - scripts as f64);
    let used = node.number("used_memory");
    let (Some(ratio), Some(lost), Some(used)) = (ratio, lost, used) else {
        return Unknown(format!("{node} does not report its fragmentation"));
    };
    let least =
        (context.limits.fragmentation_bytes as f64).max(context.limits.fragmentation_used_ratio * used);
    if ratio <= limit || lost <= least {
        return Clear;
    }
    let split = LostMemory::from_info(node, scripts);
    let (lost, least, used) = (lost as u64, least as u64, used as u64);
    let summary = format!(
        "Fragmentation ratio {ratio:.2} on {node}, more than {limit:.2}: {} lost in addition to {} in use, {}.",
        format_bytes(lost),
        format_bytes(used),
        split.remedy()
    );
    let finding = Finding::new(Subject::node(node.member), summary)
        .with_fluctuation(Gauge)
        .with_evidence("ratio", Ratio(ratio))
        .with_evidence("limit", Ratio(limit))
        .with_evidence("lost", Bytes(lost))
        .with_evidence("lost_limit", Bytes(least))
        .with_evidence("used", Bytes(used))
        .with_evidence("between_objects", Bytes(split.between_objects))
        .with_evidence("kept_by_allocator", Bytes(split.kept_by_allocator))
        .with_evidence("outside_allocator", Bytes(split.outside_allocator))
        .with_evidence("remedy", split.remedy());
    let is_off = split.defragmentation == Defragmentation::Off;
    let is_running = split.defragmentation == Defragmentation::Running;
    let changes = if split.defragmentation == Defragmentation::BelowThreshold {
        lower_thresholds(node)
    } else {
        Vec::new()
    };
    with_changes(finding, &changes)
        .with_nodes("OFF", is_off.then_some(node.member))
        .with_nodes("RUNNING", is_running.then_some(node.member))
        .with_word("SEED", format_seed(context, node.member))
        .in_situation(split.situation())
        .into()
}

/// Lowers the thresholds of active defragmentation that the waste of a node does not reach: to their defaults, or to about a
/// tenth of the waste if that is less. Defragmentation stops at these thresholds, too.
fn lower_thresholds(node: Node<'_>) -> Vec<SettingChange<'_>> {
    let bytes = node.amount("allocator_frag_bytes");
    let percent = bytes.saturating_mul(100) / node.amount("allocator_allocated").max(1);
    let mut changes = Vec::new();
    for (setting, waste, default) in
        [("active-defrag-ignore-bytes", bytes, 100 << 20), ("active-defrag-threshold-lower", percent, 10)]
    {
        if node.snapshot.unsigned_setting(setting).is_some_and(|threshold| threshold > waste) {
            changes.extend(change_on_all(
                &[node],
                setting,
                (waste / 10).min(default).next_power_of_two().min(default),
            ));
        }
    }
    changes
}

/// The state of active defragmentation on a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Defragmentation {
    /// It is turned off, or the setting is not known.
    Off,
    Running,
    /// It is turned on, and starts only at more waste.
    BelowThreshold,
    /// It is turned on, and does not run although the waste is above its thresholds.
    Idle,
}

impl Defragmentation {
    fn from_node(node: Node<'_>) -> Self {
        if node.amount("active_defrag_running") > 0 {
            Self::Running
        } else if node.setting("activedefrag") != Some("yes") {
            Self::Off
        } else if lower_thresholds(node).is_empty() {
            Self::Idle
        } else {
            Self::BelowThreshold
        }
    }
}

/// Where the memory is lost, in bytes.
struct LostMemory {
    between_objects: u64,
    kept_by_allocator: u64,
    outside_allocator: u64,
    /// Whether the server can move objects together: only with the jemalloc of Redis, which reports the bytes between them.
    can_defragment: bool,
    defragmentation: Defragmentation,
}

impl LostMemory {
    /// `scripts` are the bytes outside the allocator that belong to scripts.
    fn from_info(node: Node<'_>, scripts: u64) -> Self {
        let active = node.amount("allocator_active");
        // Servers built with the system's jemalloc report 0 here, from some version on.
        let reported = node.amount("allocator_frag_bytes");
        let uses_jemalloc = node.text("mem_allocator").is_none_or(|name| name.starts_with("jemalloc"));
        Self {
            between_objects: active.saturating_sub(node.amount("allocator_allocated")).max(reported),
            kept_by_allocator: node.amount("allocator_rss_bytes"),
            outside_allocator: node.amount("rss_overhead_bytes").saturating_sub(scripts),
            can_defragment: reported > 0 && uses_jemalloc,
            defragmentation: Defragmentation::from_node(node),
        }
    }

    fn situation(&self) -> &'static str {
        let others = self.kept_by_allocator.max(self.outside_allocator);
        if self.between_objects >= others
            && self.can_defragment
            && self.defragmentation != Defragmentation::Idle
        {
            "gaps_between_objects"
        } else if self.between_objects < others && self.kept_by_allocator == others {
            "free_pages"
        } else {
            "needs_restart"
        }
    }

    fn remedy(&self) -> &'static str {
        match self.situation() {
            "gaps_between_objects" if self.defragmentation == Defragmentation::BelowThreshold => {
                "between objects: active defragmentation is on, but does not run below its threshold"
            }
            "gaps_between_objects" if self.defragmentation == Defragmentation::Running => {
                "between objects: active defragmentation is reducing it"
            }
            "gaps_between_objects" => "between objects: active defragmentation helps",
            "free_pages" => "in pages that the allocator keeps: MEMORY PURGE helps",
            _ if self.between_objects > self.outside_allocator
                && self.defragmentation == Defragmentation::Idle =>
            {
                "between objects; active defragmentation is on, but does not run: fail over, then restart it"
            }
            _ if self.between_objects > self.outside_allocator => {
                "between objects; this build cannot defragment: fail over, then restart it"
            }
            _ if self.outside_allocator > 0 => "outside the allocator: fail over, then restart it",
            _ => "where, the server does not tell",
        }
    }
}
