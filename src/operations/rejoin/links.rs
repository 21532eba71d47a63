//! How a replica has got its link: by a partial sync, which keeps its keys, or by a full sync, which has deleted them.

use super::super::holds::{is_linked, may_lose_keys};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_seconds;

/// The seconds by which two ages of the same moment can differ. Servers report whole seconds.
const AGE_TOLERANCE: u64 = 1;

/// The age in seconds above which a full sync belongs to another incident.
const LONGEST_INCIDENT: u64 = 24 * 3600;

/// The age in seconds above which a full sync belongs to another incident, if the primary has a hold. The hold would have stopped
/// any later sync.
const LONGEST_TIME_TO_HOLD: u64 = 3600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaLink {
    /// The run id of the replica and the local address of its connection. Each new connection has another name.
    pub name: String,
    /// The seconds since the replica loaded its dataset. This is the `age` of its client for the primary, which a partial sync keeps.
    dataset_age: u64,
    /// The seconds since the primary has accepted the connection.
    connection_age: Option<u64>,
}

impl ReplicaLink {
    /// Reads the replies to `CLIENT LIST TYPE master` of a replica, and to `CLIENT LIST TYPE slave` of its primary.
    pub fn from_clients(run_id: &str, of_replica: &str, of_primary: &str) -> Option<Self> {
        let address = find_field(of_replica, "laddr")?;
        let own_line = of_primary.lines().find(|line| find_field(line, "addr") == Some(address));

        // Behind a NAT, the primary sees another address. The age of its youngest connection is used then, because that never
        // makes a partial sync look like a full one.
        let connection_age = match own_line {
            Some(line) => read_age(line),
            None => of_primary.lines().filter_map(read_age).min(),
        };
        Some(Self { name: format!("{run_id} {address}"), dataset_age: read_age(of_replica)?, connection_age })
    }

    /// Whether the link was resumed by a partial sync, which shows in a dataset that is older than the connection.
    pub fn is_resumed(&self) -> bool {
        self.connection_age.is_some_and(|age| age + AGE_TOLERANCE < self.dataset_age)
    }
}

fn find_field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.split_whitespace().find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}

fn read_age(line: &str) -> Option<u64> {
    find_field(line, "age")?.parse().ok()
}

/// What protected the keys of a node when `rejoin` first saw it as a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protection {
    /// The node's primary had no hold.
    #[default]
    None,
    /// The node's primary had a hold, but the node had a link already.
    LinkedAtHold,
    /// The node had not synced yet. It waited at a hold, or had nothing to lose.
    Complete,
}

impl Protection {
    pub fn from_member(view: &ClusterView, node: &Member) -> Self {
        let is_held = view.primary_of(node).is_some_and(Member::has_hold);
        let is_waiting = node.link().is_some() && !node.is_loading() && !is_linked(view, node);

        if is_waiting && (is_held || !may_lose_keys(view, node)) {
            return Self::Complete;
        }
        if is_held { Self::LinkedAtHold } else { Self::None }
    }
}

/// Returns the primary of `node` if it needs a hold at once: `node` is about to get a full sync from it, and may have keys of its own.
pub fn find_primary_to_hold<'a>(view: &'a ClusterView, node: &'a Member) -> Option<&'a Member> {
    if node.link().is_none() || is_linked(view, node) || !may_lose_keys(view, node) {
        return None;
    }
    view.primary_of(node).filter(|primary| primary.is_up() && primary.is_primary() && !primary.has_hold())
}

/// Describes the keys that a former primary has deleted before it became a replica; `None` if nothing shows that.
///
/// After a reshard, the node's former slots can be in several shards. When it returns, it follows the owner of the last of these slots, and
/// deletes its keys in the others. `successor` is the primary that it was expected to follow.
pub fn describe_keys_deleted_with_slots(
    view: &ClusterView,
    node: &Member,
    successor: &Member,
) -> Option<String> {
    let primary = view.primary_of(node).filter(|primary| primary.id != successor.id)?;
    let has_never_synced = node.info()?.text("master_link_down_since_seconds") == Some("-1");
    if !has_never_synced || !successor.was_promoted() || !successor.owns_slots() {
        return None;
    }

    // If both primaries were promoted, the call may simply name the wrong one.
    let has_few_keys = (1..successor.keys()? / 2).contains(&node.keys()?);
    if primary.was_promoted() && !has_few_keys {
        return None;
    }

    Some(format!(
        "{node} has become a replica of {primary}, and not of {successor}. If it had keys in the slots of {successor}, it has deleted \
         them before they could be saved."
    ))
}

/// Describes the full sync in which a node has lost its keys without a hold; `None` if there was none. `expects_hold` states that
/// the call names a primary with a hold, or has found one.
pub fn describe_sync_without_hold(
    view: &ClusterView,
    node: &Member,
    link: &ReplicaLink,
    protection: Protection,
    expects_hold: bool,
) -> Option<String> {
    let primary = view.primary_of(node)?;
    if link.is_resumed() || !may_have_had_full_sync(node, primary) {
        return None;
    }

    let is_suspect = match protection {
        Protection::Complete => false,
        Protection::LinkedAtHold => {
            link.dataset_age <= LONGEST_TIME_TO_HOLD && has_new_history(primary, node)
        }
        Protection::None => {
            link.dataset_age <= LONGEST_INCIDENT && (expects_hold || has_new_history(primary, node))
        }
    };
    if !is_suspect {
        return None;
    }

    let age = format_seconds(link.dataset_age as f64);
    Some(format!("{node} has copied {primary} in a full sync {age} ago, and no hold has stopped that sync."))
}

/// Whether the counters of `node` and `primary` allow that a full sync has happened. The ages of the link are not enough: after a restart
/// or a demotion, a partial sync looks like a full one there.
fn may_have_had_full_sync(node: &Member, primary: &Member) -> bool {
    // A full sync clears the former replication id.
    if node.replication().is_some_and(|replication| replication.second_offset.is_some()) {
        return false;
    }
    if read_counter(primary, "sync_full") == Some(0) {
        return false;
    }

    // The RDB file of a full sync counts as replication input but does not go into the backlog, so the input must exceed the backlog.
    match (read_counter(node, "total_net_repl_input_bytes"), read_counter(node, "repl_backlog_histlen")) {
        (Some(received), Some(in_backlog)) => received > in_backlog,
        _ => true,
    }
}

/// Whether a primary may lack writes that its replica had, because it was promoted or has started later than the replica.
fn has_new_history(primary: &Member, replica: &Member) -> bool {
    let uptimes = read_counter(primary, "uptime_in_seconds").zip(read_counter(replica, "uptime_in_seconds"));
    primary.was_promoted() || uptimes.is_some_and(|(own, other)| own + 2 * AGE_TOLERANCE < other)
}

fn read_counter(node: &Member, field: &str) -> Option<u64> {
    node.info()?.unsigned(field)
}
