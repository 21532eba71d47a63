//! What a poll has read of the keys that the configuration lists under `watched_keys`.

pub mod key_commands;
pub mod permissions;

use std::fmt;
use std::sync::Arc;

use super::time::MonotonicTime;
use key_commands::KeyCommand;

/// Maximum number of watched keys in one cluster.
pub const MAX_KEYS: usize = 1000;

/// Longest name of a key or of a consumer group, in bytes. A longer label value would be cut off.
pub const MAX_NAME_BYTES: usize = 255;

/// Maximum number of consumer groups of one stream that get metrics.
pub const MAX_GROUPS: usize = 100;

/// Number of consumer groups above which they are read only once an hour, because the server lists all of them in each reply.
pub(crate) const MAX_LISTED_GROUPS: usize = 1000;

/// Maximum number of consumer groups that a poll reads, over all streams of a cluster. It limits the memory and the size of a scrape.
pub const MAX_CLUSTER_GROUPS: usize = 10_000;

/// Seconds after which an overdue job counts as long overdue. A working application moves its due jobs sooner.
pub const LONG_OVERDUE_SECONDS: f64 = 60.0;

/// Seconds for which a note reports a lost group or lost entries.
pub const LOSS_NOTE_SECONDS: f64 = 24.0 * 3600.0;

#[derive(Clone, Debug, PartialEq)]
pub struct WatchedKey {
    pub name: Arc<str>,
    pub contents: KeyContents,
    /// The commands that the owner of the key refuses.
    pub refusals: Vec<KeyRefusal>,
    /// Why the length or the groups of the key are unknown, unless a refusal explains that.
    pub failure: Option<KeyFailure>,
    /// Whether the key has existed in any poll since the exporter started.
    pub was_seen: bool,
    /// Whether the configuration lists the key under `watched_schedules`.
    pub is_schedule: bool,
    /// The overdue jobs; `None` unless the key is a schedule whose jobs were counted.
    pub overdue: Option<OverdueJobs>,
    /// The consumer groups that the stream had in earlier polls, and that are gone.
    pub gone_groups: Vec<GoneGroup>,
}

/// Counts of the overdue jobs in a schedule, which is a sorted set whose scores are the times at which its jobs are due.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OverdueJobs {
    pub all: u64,
    /// The number of jobs that were due more than [`LONG_OVERDUE_SECONDS`] ago.
    pub long: u64,
}

/// A consumer group that no longer exists.
#[derive(Clone, Debug, PartialEq)]
pub struct GoneGroup {
    pub name: Arc<str>,
    /// The last entry that the group was seen to have read.
    pub last_delivered: Option<EntryId>,
    /// The first poll in which the group was missing.
    pub since: MonotonicTime,
}

/// The id of an entry of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    /// The Unix time at which the entry was added, unless the application has chosen the id.
    pub milliseconds: u64,
    pub sequence: u64,
}

impl EntryId {
    /// The smallest id that is taken for a time: September 2001, in Unix milliseconds. A smaller id is a number that the application
    /// has chosen.
    const EARLIEST_TIME: u64 = 1_000_000_000_000;

    /// Parses a text such as `1800000000000-3`.
    pub fn parse(text: &str) -> Option<Self> {
        let (milliseconds, sequence) = text.split_once('-')?;
        Some(Self { milliseconds: milliseconds.parse().ok()?, sequence: sequence.parse().ok()? })
    }

    /// The Unix time in seconds; `None` if the id is too small for a time.
    pub fn to_seconds(self) -> Option<f64> {
        (self.milliseconds >= Self::EARLIEST_TIME).then_some(self.milliseconds as f64 / 1e3)
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.milliseconds, self.sequence)
    }
}

/// Why a key was not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyFailure {
    /// No node serves its slot.
    NoOwner,
    /// The request has failed with this kind of query error, such as `timeout`.
    Query(&'static str),
    /// The node has replied with this error code.
    ErrorReply(&'static str),
    /// A redirect could not be followed.
    Redirected,
    /// The replies have not arrived in time.
    Late,
}

impl fmt::Display for KeyFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoOwner => f.write_str("no node serves its slot"),
            Self::Query(kind) => write!(f, "the request failed with the error {kind}"),
            Self::ErrorReply(code) => write!(f, "the node replied with {code}"),
            Self::Redirected => f.write_str("a redirect could not be followed"),
            Self::Late => f.write_str("no reply in time"),
        }
    }
}

/// What a key holds.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyContents {
    /// No node has replied for the key.
    Unknown,
    Missing,
    /// A list, set, sorted set or hash; `length` is the number of its entries.
    Collection {
        length: Option<u64>,
    },
    /// A stream; `length` is the number of its entries.
    Stream {
        length: Option<u64>,
        groups: StreamGroups,
    },
    /// A type that has no entries, by its name in the reply to `TYPE`.
    OtherType(String),
}

/// The consumer groups of a stream.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum StreamGroups {
    /// The node has not listed the groups.
    #[default]
    Unknown,
    /// The groups are more than `MAX_LISTED_GROUPS`, or their list is longer than a reply may be.
    TooMany,
    /// With these `count` groups, the cluster would have more than [`MAX_CLUSTER_GROUPS`].
    OverClusterLimit { count: usize },
    /// `exported` has the first [`MAX_GROUPS`] of `count` groups, without those whose name cannot be a label value.
    Listed { count: usize, exported: Vec<ConsumerGroup> },
}

/// One consumer group of a stream.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConsumerGroup {
    pub name: Arc<str>,
    pub consumers: Option<u64>,
    /// Entries that were read and not acknowledged.
    pub pending: Option<u64>,
    /// Entries of the stream that were not read; `None` if the server does not know their number.
    pub lag: Option<u64>,
    /// Seconds since the oldest pending entry was added; 0 without one, and `None` if its id is no time.
    pub oldest_pending_age: Option<f64>,
    pub last_delivered: Option<EntryId>,
    /// The server's count of the entries that the group has read.
    pub entries_read: Option<u64>,
    /// A lower bound for the number of entries that were removed before the group read them; `None` if the replies do not show that.
    pub removed_unread: Option<u64>,
    /// The last poll in which `removed_unread` has grown.
    pub removed_at: Option<MonotonicTime>,
    /// Whether the group's lag has been at least the length of the stream for two or more polls in a row, so that trimming may remove
    /// entries unread. Always `false` if the replies show how many entries were removed unread.
    pub is_at_oldest_entry: bool,
    /// Seconds for which the polls have shown unread entries and no read; 0 without unread entries, and `None` if it is unknown whether
    /// the group has any.
    pub not_reading_seconds: Option<f64>,
    /// Seconds for which the group has had unread or pending entries, and has neither read nor acknowledged one.
    pub stalled_seconds: f64,
    /// Whether the server counts lags, but not that of this group. It would report 0 for a group that has read the newest entry.
    pub has_uncounted_lag: bool,
}

impl ConsumerGroup {
    /// Whether entries were removed unread within the last [`LOSS_NOTE_SECONDS`].
    pub fn has_recent_loss(&self, now: MonotonicTime) -> bool {
        self.removed_at.is_some_and(|at| now.seconds_since(at) < LOSS_NOTE_SECONDS)
    }
}

/// A command that a node refuses for a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRefusal {
    pub command: KeyCommand,
    pub reason: RefusalReason,
    /// The exporter's user, if the error names it.
    pub user: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalReason {
    Unsupported,
    /// The exporter's user may not run the command. The server then does not look at the key.
    DeniedCommand,
    /// The exporter's user may run the command, but not with this key.
    DeniedKey,
}

impl KeyRefusal {
    pub fn is_denied(&self) -> bool {
        self.reason != RefusalReason::Unsupported
    }
}

impl WatchedKey {
    /// The number of the key's entries; 0 if it does not exist.
    pub fn length(&self) -> Option<u64> {
        match self.contents {
            KeyContents::Missing => Some(0),
            KeyContents::Collection { length } | KeyContents::Stream { length, .. } => length,
            KeyContents::Unknown | KeyContents::OtherType(_) => None,
        }
    }

    /// The consumer groups of the key; `None` if the key is not known to be a stream.
    pub fn groups(&self) -> Option<&StreamGroups> {
        match &self.contents {
            KeyContents::Stream { groups, .. } => Some(groups),
            _ => None,
        }
    }
}

/// The calls for watched keys that this exporter has sent to a node, as INFO commandstats counts them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OwnReads {
    /// The calls that ran without an error.
    pub succeeded: u64,
    /// The calls that ran and returned an error.
    pub failed: u64,
    /// The calls that the node refused or redirected before they ran.
    pub rejected: u64,
}
