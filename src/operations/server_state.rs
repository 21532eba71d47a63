//! Detects changes on a server that invalidate a running operation: a restart, a change of role, a flush or a loss of keys.

use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::{Info, sub_value, sum_databases};
use rce_cluster::shard::{FLUSHES, is_loss};

/// What must stay unchanged on a server while an operation runs. A restart always counts as a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reliance {
    /// Only a restart counts as a change.
    Process,
    /// The server must keep its dataset. Its role may change, because the operation changes it.
    Keys,
    /// The server must keep its role, and must not be flushed. It may lose keys, because the operation takes keys away.
    Role,
    /// The server must keep both its role and its dataset.
    RoleAndKeys,
}

#[derive(Clone, Debug)]
pub struct ServerState {
    pub info: Info,
    /// The server's calls of `FLUSHALL` and `FLUSHDB`; `None` if it does not report them.
    flushes: Option<u64>,
}

impl ServerState {
    /// Creates the state from the replies of a server. `commands` is the reply to `INFO commandstats`.
    pub fn new(info: Info, commands: Option<&Info>) -> Self {
        let counted = commands.filter(|commands| commands.with_prefix("cmdstat_").next().is_some());
        let flushes = counted.map(|commands| {
            let lines = FLUSHES.into_iter().filter_map(|name| commands.text(&format!("cmdstat_{name}")));
            let count =
                |line, field| sub_value(line, field).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
            lines.map(|line| count(line, "calls").saturating_sub(count(line, "failed_calls"))).sum()
        });
        Self { info, flushes }
    }

    /// Creates the state from a member's replies in a poll; `None` if the member has not replied.
    pub fn from_member(member: &Member) -> Option<Self> {
        let is_counted = member.snapshot.as_ref()?.command_counts.is_some();
        let flushes = is_counted.then(|| member.count_calls(&FLUSHES));
        Some(Self { info: member.info()?.clone(), flushes })
    }

    /// Whether the server has been flushed since its start.
    pub fn was_flushed(&self) -> bool {
        self.flushes.is_some_and(|flushes| flushes > 0)
    }

    /// Counts the keys that the server has evicted since `before`.
    pub fn count_evicted_since(&self, before: &Self) -> u64 {
        self.measure_growth(before, "evicted_keys")
    }

    /// Describes what has happened to the server since `before`, such as "has restarted". Returns `None` if nothing has changed
    /// that the operation relies on.
    pub fn find_change_since(&self, before: &Self, reliance: Reliance) -> Option<String> {
        let differs = |field| self.info.text(field) != before.info.text(field);
        if differs("run_id")
            || self.info.unsigned("uptime_in_seconds") < before.info.unsigned("uptime_in_seconds")
        {
            return Some("has restarted".to_owned());
        }

        if matches!(reliance, Reliance::Role | Reliance::RoleAndKeys) {
            let is_primary = self.info.text("role") == Some("master");
            if differs("role") {
                return Some(format!("has become a {}", if is_primary { "primary" } else { "replica" }));
            }
            // Only replicas are checked, because a primary also takes a new replication id when its first replica connects.
            if !is_primary && (differs("master_replid") || differs("loading")) {
                return Some("has begun to copy another server".to_owned());
            }
        }

        if reliance != Reliance::Process && before.flushes.is_some() && self.flushes > before.flushes {
            return Some("was flushed".to_owned());
        }
        match reliance {
            Reliance::Keys | Reliance::RoleAndKeys => self.find_loss_since(before),
            Reliance::Process | Reliance::Role => None,
        }
    }

    /// Describes the loss of the dataset since `before`; `None` without a loss.
    ///
    /// Clients may delete many keys, such as those of a queue. So on a server that reports its flushes, a loss counts here only
    /// if no key is left.
    fn find_loss_since(&self, before: &Self) -> Option<String> {
        let removed = self.measure_growth(before, "expired_keys") + self.count_evicted_since(before);
        let expected = count_keys(&before.info).saturating_sub(removed);
        let left = count_keys(&self.info);
        (is_loss(expected, left) && (left == 0 || self.flushes.is_none()))
            .then(|| format!("had {}, and has {left}", format_keys(count_keys(&before.info))))
    }

    fn measure_growth(&self, before: &Self, field: &str) -> u64 {
        self.info.unsigned(field).unwrap_or(0).saturating_sub(before.info.unsigned(field).unwrap_or(0))
    }
}

/// The keys of a server in all databases.
pub fn count_keys(info: &Info) -> u64 {
    sum_databases(info, "keys")
}

#[cfg(test)]
mod tests {
    use super::Reliance::{Keys, Process, Role, RoleAndKeys};
    use super::*;

    const PRIMARY: &str =
        "run_id:a\r\nrole:master\r\nmaster_replid:1\r\nexpired_keys:0\r\ndb0:keys=1000,expires=0\r\n";

    fn read(text: &str, flushes: Option<u64>) -> ServerState {
        let commands = flushes.map(|calls| Info::parse(&format!("cmdstat_flushdb:calls={calls},usec=1\r\n")));
        ServerState::new(Info::parse(text), commands.as_ref())
    }

    #[test]
    fn change_counts_only_if_the_operation_relies_on_it() {
        // The text of INFO before and after, the number of flushes after (1 before), and who notices the change.
        for (old, new, flushes, noticed) in [
            ("run_id:a", "run_id:b", 1, &[Process, Keys, Role, RoleAndKeys][..]),
            ("role:master", "role:slave", 1, &[Role, RoleAndKeys]),
            ("keys=1000", "keys=1000", 2, &[Keys, Role, RoleAndKeys]),
            ("keys=1000", "keys=0", 1, &[Keys, RoleAndKeys]),
            ("keys=1000", "keys=10", 1, &[]),
            ("expired_keys:0\r\ndb0:keys=1000", "expired_keys:1000\r\ndb0:keys=0", 1, &[]),
            ("master_replid:1", "master_replid:2", 1, &[]),
        ] {
            let before = read(PRIMARY, Some(1));
            let after = read(&PRIMARY.replace(old, new), Some(flushes));

            for reliance in [Process, Keys, Role, RoleAndKeys] {
                let change = after.find_change_since(&before, reliance);
                assert_eq!(change.is_some(), noticed.contains(&reliance), "{new} {reliance:?}: {change:?}");
            }
        }
    }

    #[test]
    fn most_keys_must_stay_if_flushes_are_not_counted() {
        let before = read(PRIMARY, None);
        let after = read(&PRIMARY.replace("keys=1000", "keys=10"), None);

        assert_eq!(after.find_change_since(&before, Keys).unwrap(), "had 1,000 keys, and has 10");
    }
}
