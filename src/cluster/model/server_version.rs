//! Versions of servers, and the few features that only the version shows.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use super::info::Info;

/// A version such as 8.6.3. Numbers that are left out count as 0.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServerVersion([u32; 3]);

/// A server feature that the exporter can only infer from the version. A feature that shows in a reply is detected there, and does not
/// belong here.
#[derive(Clone, Copy, Debug)]
pub enum Feature {
    /// `CONFIG GET` takes several names.
    SeveralSettings,
    /// `PEXPIRETIME`.
    ExpiryTimes,
    /// `CLUSTER ADDSLOTSRANGE` and `CLUSTER DELSLOTSRANGE`.
    SlotRanges,
    /// `CLUSTER MYSHARDID`. `repair` checks the version, so that it does not cause an error reply by trying the command.
    ShardIds,
    /// `SPUBLISH` and `SSUBSCRIBE`.
    ShardedChannels,
    /// A node table has the port of each peer for the protocol of the client, and 0 if the peer has none for it.
    PortForEachProtocol,
    /// A published message has a short header on the cluster bus.
    LightPublishMessages,
    /// No command shows the keys of slots that the node neither owns nor imports.
    HiddenForeignKeys,
    /// `cluster-slot-stats-enabled` accepts the kinds of statistics to collect, such as `cpu`. Its value `yes` also turns on the memory
    /// statistics.
    KindsOfSlotStats,
    /// When a primary loses a slot, its replicas delete the keys of that slot, too.
    ReplicatedSlotLoss,
    /// An ACL rule such as `%R~key` allows only reads of a key.
    ReadPatterns,
    /// The marks of open slots reach the replicas, which write them to their `nodes.conf`.
    ReplicatedSlotMarks,
    /// `CLUSTER GETSLOTMIGRATIONS`.
    SlotMigrationLog,
    /// Each slot has a hash table of its own. `CLUSTER GETKEYSINSLOT` then lists keys in random order, and `SCAN` goes slot by slot.
    HashTableForEachSlot,
    /// `CLIENT NO-TOUCH`.
    NoTouch,
    /// A client with `CLIENT NO-TOUCH` can read a key of an open slot. Redis 8.0.6 and Valkey 8.1.1 crash at such a read, so this leaves
    /// out all release lines that can have their fault.
    SafeNoTouch,
    /// The lag of a consumer group leaves out the entries that were removed unread.
    LagWithoutRemovedEntries,
    /// When a consumer group reads on after removed entries, the server counts these as read.
    SkippedEntriesCountAsRead,
}

/// The end of a range that includes all later versions.
const FUTURE: [u32; 3] = [u32::MAX; 3];

/// Valkey has corrected the lag in 9.2, and in a patch of each earlier release line.
const VALKEY_WITH_CORRECTED_LAG: [Range<[u32; 3]>; 5] = [
    [7, 2, 16]..[8, 0, 0],
    [8, 0, 13]..[8, 1, 0],
    [8, 1, 12]..[9, 0, 0],
    [9, 0, 8]..[9, 1, 0],
    [9, 1, 4]..FUTURE,
];

impl Feature {
    /// Whether the server of this reply has the feature; `None` if it reports no version.
    pub fn is_in(self, info: &Info) -> Option<bool> {
        let since = |major, minor| [major, minor, 0]..FUTURE;
        let (in_redis, in_valkey): (&[_], &[_]) = match self {
            Self::SeveralSettings
            | Self::ExpiryTimes
            | Self::SlotRanges
            | Self::ShardedChannels
            | Self::ReadPatterns => (&[since(7, 0)], &[since(7, 2)]),
            Self::ShardIds | Self::PortForEachProtocol | Self::ReplicatedSlotLoss | Self::NoTouch => {
                (&[since(7, 2)], &[since(7, 2)])
            }
            Self::SafeNoTouch => (&[[7, 2, 0]..[7, 5, 0], since(8, 4)], &[since(9, 0)]),
            Self::LagWithoutRemovedEntries => (&[since(7, 2)], &VALKEY_WITH_CORRECTED_LAG),
            Self::SkippedEntriesCountAsRead => (&[since(7, 4)], &[since(8, 1)]),
            Self::LightPublishMessages | Self::ReplicatedSlotMarks => (&[], &[since(8, 0)]),
            Self::HashTableForEachSlot => (&[since(7, 4)], &[since(8, 0)]),
            Self::SlotMigrationLog => (&[], &[since(9, 0)]),
            Self::HiddenForeignKeys => (&[since(8, 4)], &[]),
            Self::KindsOfSlotStats => (&[since(8, 6)], &[]),
        };

        let (version, ranges) = match info.text("valkey_version") {
            Some(version) => (version, in_valkey),
            None => (info.text("redis_version")?, in_redis),
        };
        let ServerVersion(version) = version.parse().ok()?;
        Some(ranges.iter().any(|range| range.contains(&version)))
    }
}

/// The text is not a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("wanted one to three numbers with dots between them, such as 8.6.3")]
pub struct VersionError;

impl FromStr for ServerVersion {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let mut numbers = [0; 3];
        for (place, part) in text.split('.').enumerate() {
            *numbers.get_mut(place).ok_or(VersionError)? = part.parse().map_err(|_| VersionError)?;
        }
        Ok(Self(numbers))
    }
}

impl fmt::Display for ServerVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_touch_is_not_safe_on_the_servers_that_crash_with_it() {
        let is_safe = |line: &str| Feature::SafeNoTouch.is_in(&Info::parse(line)).unwrap();

        for line in
            ["redis_version:7.2.11", "redis_version:7.4.7", "redis_version:8.6.3", "valkey_version:9.1.2"]
        {
            assert!(is_safe(line), "{line}");
        }
        for line in
            ["redis_version:7.0.15", "redis_version:8.0.6", "redis_version:8.2.1", "valkey_version:8.1.1"]
        {
            assert!(!is_safe(line), "{line}");
        }
    }

    #[test]
    fn each_release_line_of_valkey_has_its_own_first_version_with_the_corrected_lag() {
        let is_corrected = |line: &str| Feature::LagWithoutRemovedEntries.is_in(&Info::parse(line)).unwrap();

        for version in ["8.1.12", "9.1.4", "9.1.10", "9.2.0"] {
            assert!(is_corrected(&format!("valkey_version:{version}")), "{version}");
        }
        for version in ["8.1.11", "9.0.7", "9.1.3"] {
            assert!(!is_corrected(&format!("valkey_version:{version}")), "{version}");
        }
    }

    #[test]
    fn compares_numbers_and_not_digits() {
        let version = |text: &str| text.parse::<ServerVersion>().unwrap();

        assert!(version("7.0.15") > version("7.0.9"));
        assert!(version("8.6") == version("8.6.0"));

        for text in ["", "8.", "8.6.3.1", "redis 8", "-1"] {
            assert_eq!(text.parse::<ServerVersion>(), Err(VersionError), "{text}");
        }
    }
}
