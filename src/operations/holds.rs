//! A hold: settings with which a primary delays its full syncs, so that a replica that waits for one keeps its keys.
//!
//! The delay of a hold has nine digits, which encode the previous values of the three settings. So nothing needs to be stored, and a second
//! hold cannot mistake the first hold for the old value. The digits are 86, one for `repl-diskless-sync`, two for
//! `repl-diskless-sync-max-replicas`, and four for the old delay. For example, the defaults `yes`, 0 and 5 give 861000005.

use itertools::Itertools;

use super::decision::{Announcement, Refusal};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::info::{Info, sub_value};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::{find_root, find_winner, is_spare_copy};

const DISKLESS: &str = "repl-diskless-sync";
const DELAY: &str = "repl-diskless-sync-delay";
const MAX_REPLICAS: &str = "repl-diskless-sync-max-replicas";

/// The delay of a hold whose old values are all zero.
const HOLD_BASE: u64 = 860_000_000;

/// The settings that decide when a full sync begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SyncSettings {
    /// `repl-diskless-sync`: the delay applies only to diskless syncs.
    pub is_diskless: bool,
    /// `repl-diskless-sync-delay`, in seconds.
    pub delay: u64,
    /// `repl-diskless-sync-max-replicas`: the number of waiting replicas that ends the delay early; 0 for never. `None` before
    /// Redis 7.0.
    pub max_replicas: Option<u64>,
}

impl SyncSettings {
    /// The defaults of the servers.
    const DEFAULT: Self = Self { is_diskless: true, delay: 5, max_replicas: Some(0) };

    /// Reads the sync settings from the settings of a server; `None` if they are missing.
    pub fn from_settings<'a>(setting: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let number = |name| setting(name)?.parse().ok();
        Some(Self {
            is_diskless: setting(DISKLESS)? == "yes",
            delay: number(DELAY)?,
            max_replicas: number(MAX_REPLICAS),
        })
    }

    /// Reads the sync settings of a member; `None` if the member has not reported them.
    pub fn from_member(member: &Member) -> Option<Self> {
        Self::from_settings(|name| member.setting(name))
    }

    /// Whether the delay is that of a hold.
    pub fn is_hold(self) -> bool {
        self.delay >= Member::SHORTEST_HOLD
    }

    /// Returns the settings that put a hold in place of these settings.
    #[must_use]
    pub fn to_held(self, view: &ClusterView) -> Self {
        let old = self.to_released(view);
        let delay = HOLD_BASE
            + u64::from(old.is_diskless) * 1_000_000
            + old.max_replicas.unwrap_or(0).min(99) * 10_000
            + old.delay;
        Self { is_diskless: true, delay, max_replicas: self.max_replicas.and(Some(0)) }
    }

    /// Returns the settings from before the hold, which are encoded in the digits of its delay. If the delay does not contain
    /// them, returns the settings of most other nodes, or else the defaults.
    #[must_use]
    pub fn to_released(self, view: &ClusterView) -> Self {
        if !self.is_hold() {
            return self;
        }

        let digits = self.delay.checked_sub(HOLD_BASE).filter(|digits| *digits < 2_000_000);
        let old = digits.map(|digits| Self {
            is_diskless: digits >= 1_000_000,
            delay: digits % 10_000,
            max_replicas: Some(digits / 10_000 % 100),
        });

        let peers = view.members.iter().filter_map(Self::from_member).filter(|peer| !peer.is_hold());
        let usual = peers.ordered().dedup_with_count().max().map(|(_, settings)| settings);
        let old = old.filter(|old| !old.is_hold()).or(usual).unwrap_or(Self::DEFAULT);
        Self { max_replicas: self.max_replicas.map(|_| old.max_replicas.unwrap_or(0)), ..old }
    }

    /// Returns the `CONFIG SET` commands that change these settings into `wanted`. A server before Redis 7.0 accepts only one setting per
    /// command. The delay is set first, because it encodes the old values.
    pub fn to_commands(self, wanted: Self) -> Vec<Vec<String>> {
        let mut pairs = vec![[DELAY.to_owned(), wanted.delay.to_string()]];
        if self.max_replicas != wanted.max_replicas
            && let Some(number) = wanted.max_replicas
        {
            pairs.push([MAX_REPLICAS.to_owned(), number.to_string()]);
        }
        if wanted.is_diskless != self.is_diskless {
            pairs.push([DISKLESS, if wanted.is_diskless { "yes" } else { "no" }].map(str::to_owned));
        }

        let groups = pairs.chunks(if self.max_replicas.is_some() { pairs.len() } else { 1 });
        groups
            .map(|pairs| [&["CONFIG".to_owned(), "SET".to_owned()], pairs.as_flattened()].concat())
            .collect()
    }
}

/// Returns why a hold on `target` would protect no keys: the server is a replica, or is about to become one. `info` is its INFO.
pub fn find_useless_hold(view: &ClusterView, target: &Target, info: &Info) -> Option<String> {
    let member = view.members.iter().find(|member| member.is_up() && member.replies_at() == Some(target));
    let (state, primary) = if info.text("role") == Some("master") {
        let (node, winner) = member.and_then(|node| Some((node, find_winner(view, node)?)))?;
        // A loser that keeps some slots of its own stays a primary.
        node.slots.difference(&winner.slots).is_empty().then_some(("will become a replica", Some(winner)))?
    } else {
        ("is a replica", member.and_then(|node| find_root(view, node)))
    };
    let advice = primary.map(|primary| format!(" Run `repair hold {primary}` instead.")).unwrap_or_default();
    Some(format!(
        "{target} {state}, so a node that returns does not copy it, and its hold protects no keys.{advice}"
    ))
}

/// Whether a replica receives the writes of its primary.
pub(super) fn is_linked(view: &ClusterView, replica: &Member) -> bool {
    let primary = view.primary_of(replica).filter(|primary| primary.replication().is_some());
    primary.map_or(replica.is_link_up(), |primary| primary.is_replicated_by(replica))
}

/// Lists the replicas whose link is down and that follow the server at `primary`. That server need not be a member of the cluster.
pub fn find_waiting_replicas<'a>(view: &'a ClusterView, primary: &Target) -> Vec<&'a Member> {
    let follows = |replica: &Member| view.primary_of(replica).and_then(Member::replies_at) == Some(primary);
    let calls = |replica: &Member| replica.called_address().map(Target::Tcp).as_ref() == Some(primary);
    let unlinked = view.members.iter().filter(|member| member.link().is_some() && !is_linked(view, member));
    unlinked.filter(|replica| follows(replica) || calls(replica)).collect()
}

/// Whether a full sync may delete keys of a replica that its primary lacks.
pub(super) fn may_lose_keys(view: &ClusterView, replica: &Member) -> bool {
    let is_copy = view.primary_of(replica).is_some_and(|primary| primary.has_keys_of(replica));
    replica.is_loading() || (replica.keys() != Some(0) && !is_copy && !is_spare_copy(view, replica))
}

/// The replicas that wait for the server at `primary`, and may have keys of their own.
pub fn list_endangered_replicas<'a>(view: &'a ClusterView, primary: &Target) -> Vec<&'a Member> {
    let mut replicas = find_waiting_replicas(view, primary);
    replicas.retain(|replica| may_lose_keys(view, replica));
    replicas
}

/// Refuses a release after which a replica would delete its keys.
///
/// # Errors
/// A replica that may have keys of its own waits for the server at `primary`.
pub fn check_release(view: &ClusterView, primary: &Target) -> Result<(), Refusal> {
    let Some(text) = describe_endangered_replica(view, primary) else { return Ok(()) };
    Err(Refusal::Unsafe(format!("{text} If nobody needs them, add --discard-keys.")))
}

/// Names a replica that deletes keys of its own as soon as it gets a full sync from the server at `primary`, or from its successor.
pub fn describe_endangered_replica(view: &ClusterView, primary: &Target) -> Option<String> {
    let replica = *list_endangered_replicas(view, primary).first()?;
    Some(format!(
        "{replica} waits for a full sync, and would delete its {}. Run `repair rejoin {} --no-restore`, which saves them first.",
        replica.keys().filter(|keys| *keys > 0).map_or("keys".to_owned(), |keys| format_count(keys, "key")),
        quote_for_shell(&replica.label)
    ))
}

/// Refuses a release if the `info` of the primary lists more replicas waiting for a full sync than the poll has found.
///
/// # Errors
/// A replica waits whose keys are unknown.
pub fn check_unseen_replicas(view: &ClusterView, primary: &Target, info: &Info) -> Result<(), Refusal> {
    let lines = info.with_prefix("slave").map(|(_, line)| line);
    let waiting = lines.filter(|line| sub_value(line, "state") == Some("wait_bgsave"));
    let addresses = waiting.map(|line| (sub_value(line, "ip"), sub_value(line, "port"))).ordered().dedup();
    if addresses.count() <= find_waiting_replicas(view, primary).len() {
        return Ok(());
    }
    Err(Refusal::Unsafe(format!(
        "A replica waits for a full sync from {primary}, and its keys cannot be seen from here. Name it with --seed. If nobody needs \
         its keys, run `repair release` with --discard-keys."
    )))
}

/// Adds the commands that change the settings of a server.
pub fn announce_change(
    announcement: Announcement,
    target: &Target,
    now: SyncSettings,
    wanted: SyncSettings,
) -> Announcement {
    now.to_commands(wanted)
        .iter()
        .fold(announcement, |announcement, words| announcement.send(target, words.join(" ")))
}
