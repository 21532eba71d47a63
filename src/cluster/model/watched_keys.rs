//! What a poll has read of the keys that the configuration lists under `watched_keys`.

pub mod key_commands;
pub mod permissions;

use std::sync::Arc;

use key_commands::KeyCommand;

/// Watched keys of one cluster, at most.
pub const MAX_KEYS: usize = 1000;

/// Longest name of a key or of a consumer group, in bytes. A longer label value would be cut off.
pub const MAX_NAME_BYTES: usize = 255;

/// Consumer groups of one stream that get metrics, at most.
pub const MAX_GROUPS: usize = 100;

/// Number of consumer groups above which they are read only once an hour, because the server lists all of them in each reply.
pub const MAX_LISTED_GROUPS: usize = 1000;

/// One key in one poll.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchedKey {
    pub name: Arc<str>,
    pub contents: KeyContents,
    /// The commands that the owner of the key refuses.
    pub refusals: Vec<KeyRefusal>,
}

/// What a key holds.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyContents {
    /// No node has replied for the key.
    Unknown,
    /// The key does not exist.
    Missing,
    /// A list, set, sorted set or hash with so many entries.
    Collection { length: Option<u64> },
    /// A stream with so many entries.
    Stream { length: Option<u64>, groups: StreamGroups },
    /// A type that has no entries, by its name in the reply to `TYPE`.
    OtherType(String),
}

/// The consumer groups of a stream.
#[derive(Clone, Debug, PartialEq)]
pub enum StreamGroups {
    /// The node has not listed them.
    Unknown,
    /// They are more than [`MAX_LISTED_GROUPS`], or their list is longer than a reply may be.
    TooMany,
    /// `exported` has the first [`MAX_GROUPS`] of `count` groups, without those whose name cannot be a label value.
    Listed { count: usize, exported: Vec<ConsumerGroup> },
}

/// One consumer group of a stream.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroup {
    pub name: Arc<str>,
    pub consumers: Option<u64>,
    /// Entries that were read and not acknowledged.
    pub pending: Option<u64>,
    /// Entries that were not read; `None` before Redis 7.0, and after entries in the unread part were deleted.
    pub lag: Option<u64>,
    /// Seconds since the oldest pending entry was added; 0 without one, and `None` if its id is no time.
    pub oldest_pending_age: Option<f64>,
}

/// A command that a node refuses for a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRefusal {
    pub command: KeyCommand,
    /// Whether the exporter's user lacks a permission. Otherwise the server does not have the command.
    pub is_denied: bool,
    /// The exporter's user, if the error names it.
    pub user: Option<String>,
}

impl WatchedKey {
    /// The number of its entries; 0 if it does not exist.
    pub fn length(&self) -> Option<u64> {
        match self.contents {
            KeyContents::Missing => Some(0),
            KeyContents::Collection { length } | KeyContents::Stream { length, .. } => length,
            KeyContents::Unknown | KeyContents::OtherType(_) => None,
        }
    }

    /// Its consumer groups; `None` if it is not known to be a stream.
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
    /// Those that ran without an error.
    pub succeeded: u64,
    /// Those that ran and returned an error.
    pub failed: u64,
    /// Those that the node refused or redirected before they ran.
    pub rejected: u64,
}
