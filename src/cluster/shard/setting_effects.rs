//! Computes what a new value of a setting would do to a node as it is now.

use super::{MemoryUse, replicas_in_sync};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::eviction::Eviction;
use crate::model::formats::format_bytes;
use crate::model::plural::format_count;

/// The lowest plausible `cluster-node-timeout`, in milliseconds. A lower value was probably meant as seconds, and would make any pause
/// of a server cause a failover.
const MIN_NODE_TIMEOUT: u64 = 500;

/// Describes the harm that setting `name` to `value` would do to a node, in words that follow "would"; `None` if no harm is known. For
/// a replica, most harm would only show after its promotion. `name` must be in lower case.
pub fn find_harm(view: &ClusterView, node: &Member, name: &str, value: &str) -> Option<String> {
    let value = &*value.to_ascii_lowercase();
    if node.setting(name) == Some(value) {
        return None;
    }

    let number = value.parse::<u64>().ok();
    match name {
        "maxmemory" | "maxmemory-policy" => find_lack_of_memory(view, node, name, value),
        "min-replicas-to-write" | "min-slaves-to-write" if node.owns_slots() => {
            let linked = replicas_in_sync(view, node).count();
            (number? > linked as u64)
                .then(|| format!("refuse writes, with {}", format_count(linked, "linked replica")))
        }
        "stop-writes-on-bgsave-error" if value == "yes" && node.setting("save") != Some("") => {
            (node.info()?.text("rdb_last_bgsave_status") == Some("err"))
                .then(|| "refuse writes, because the last save has failed".to_owned())
        }
        "maxclients" => {
            let now = view.replying_node(node.id)?.count_connections()?;
            (number?.saturating_sub(now.reserved.unwrap_or(0)) <= now.in_use)
                .then(|| format!("refuse new clients, with {} open", format_count(now.in_use, "connection")))
        }
        "cluster-node-timeout" => {
            (number? < MIN_NODE_TIMEOUT).then(|| format!("cause a failover at a pause of {value} ms"))
        }
        "port" | "tls-port" if node.current_address()?.port.to_string() == node.setting(name)? => {
            Some(format!("close the port {}, which clients use", node.setting(name)?))
        }
        _ => None,
    }
}

fn find_lack_of_memory(view: &ClusterView, node: &Member, name: &str, value: &str) -> Option<String> {
    let info = node.info()?;
    let now = MemoryUse::from_member(view, node)?;
    let then = match name {
        "maxmemory" => MemoryUse { limit: Some(parse_size(value)?).filter(|limit| *limit > 0), ..now },
        _ => MemoryUse { eviction: Eviction::parse(value), ..now },
    };

    let is_harmful = if then.can_evict() && !now.can_evict() {
        // Turning on eviction is the usual cure for a node that refuses writes at its limit. So it counts as harmful only if the node
        // is more than 5 % above the limit.
        now.is_overfull(None)
    } else if (then.refuses_when_full() && !now.refuses_when_full()) || (now.can_evict() && !then.can_evict())
    {
        now.is_full()
    } else {
        then.is_overfull(Some(now))
    };

    let effect = then.describe_effect(info, node.keys()?);
    is_harmful.then(|| {
        format!(
            "{effect}, with {} in use and a limit of {}",
            format_bytes(now.used),
            format_bytes(then.limit.unwrap_or(0))
        )
    })
}

/// Reads a size as the servers do, such as `2gb`.
fn parse_size(text: &str) -> Option<u64> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let factor = match text.strip_prefix(digits)? {
        "" | "b" => 1,
        "k" => 1000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(factor)
}
