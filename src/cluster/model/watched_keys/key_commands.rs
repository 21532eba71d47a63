//! The table of commands that the exporter sends only for watched keys. None of them returns a value or an entry, and none walks
//! through the entries of a key.

use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyCommand {
    /// The type of a key, and whether it exists.
    Type,
    ListLength,
    SetLength,
    SortedSetLength,
    HashLength,
    StreamLength,
    /// The consumer groups of a stream.
    StreamGroups,
    /// The oldest pending entry of a consumer group.
    OldestPending,
    /// The jobs of a schedule whose time has passed.
    OverdueJobs,
    /// Lets the target of a migration run the next command.
    Asking,
    /// `CLIENT NO-TOUCH`, so that the exporter's reads do not change the LRU or LFU data of a key.
    NoTouch,
}

#[derive(Debug)]
pub struct KeyCommandRow {
    /// The words before the name of the key.
    pub words: &'static [&'static str],
    /// The name of the command in INFO commandstats and in ACL rules.
    pub name: &'static str,
    /// What is missing if a node refuses the command.
    pub if_refused: &'static str,
}

const fn row(words: &'static [&'static str], name: &'static str, if_refused: &'static str) -> KeyCommandRow {
    KeyCommandRow { words, name, if_refused }
}

impl KeyCommand {
    /// All commands, in the order of their ACL rules.
    pub const ALL: [Self; 11] = [
        Self::Type,
        Self::ListLength,
        Self::SetLength,
        Self::SortedSetLength,
        Self::HashLength,
        Self::StreamLength,
        Self::StreamGroups,
        Self::OldestPending,
        Self::OverdueJobs,
        Self::Asking,
        Self::NoTouch,
    ];

    pub const fn definition(self) -> KeyCommandRow {
        match self {
            Self::Type => row(&["TYPE"], "type", "the key has no metrics"),
            Self::ListLength => row(&["LLEN"], "llen", "a list has no length"),
            Self::SetLength => row(&["SCARD"], "scard", "a set has no length"),
            Self::SortedSetLength => row(&["ZCARD"], "zcard", "a sorted set has no length"),
            Self::HashLength => row(&["HLEN"], "hlen", "a hash has no length"),
            Self::StreamLength => row(&["XLEN"], "xlen", "a stream has no length"),
            Self::StreamGroups => {
                row(&["XINFO", "GROUPS"], "xinfo|groups", "the groups of a stream have no metrics")
            }
            Self::OldestPending => row(&["XPENDING"], "xpending", "pending entries have no age"),
            Self::OverdueJobs => row(&["ZCOUNT"], "zcount", "a schedule has no number of overdue jobs"),
            Self::Asking => row(
                &["ASKING"],
                "asking",
                "a key has no metrics while its slot migrates, and the reads of a second exporter count as requests",
            ),
            Self::NoTouch => row(
                &["CLIENT", "NO-TOUCH", "ON"],
                "client|no-touch",
                "the reads can keep a key from being evicted",
            ),
        }
    }

    /// Whether the command has a key as its argument. The server counts each such call as a hit or a miss.
    pub fn reads_key(self) -> bool {
        !matches!(self, Self::Asking | Self::NoTouch)
    }

    /// The command that returns the length of a key, by the reply to `TYPE`.
    pub fn for_length_of(type_name: &str) -> Option<Self> {
        match type_name {
            "list" => Some(Self::ListLength),
            "set" => Some(Self::SetLength),
            "zset" => Some(Self::SortedSetLength),
            "hash" => Some(Self::HashLength),
            "stream" => Some(Self::StreamLength),
            _ => None,
        }
    }

    /// Whether the calls of this command are counted in this line of INFO commandstats. Redis 6.2 has one line for all subcommands.
    pub fn is_counted_as(self, line: &str) -> bool {
        let name = self.definition().name;
        name == line || name.split_once('|').is_some_and(|(command, _)| command == line)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyCall {
    pub command: KeyCommand,
    pub arguments: KeyArguments,
}

/// What follows the words of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyArguments {
    None,
    Key(Arc<str>),
    /// The oldest pending entry of a consumer group.
    OldestPending {
        key: Arc<str>,
        group: Arc<str>,
    },
    /// The members of a sorted set whose scores are in a range.
    Scores {
        key: Arc<str>,
        min: String,
        max: String,
    },
}

impl KeyCall {
    pub fn without_key(command: KeyCommand) -> Self {
        Self { command, arguments: KeyArguments::None }
    }

    pub fn with_key(command: KeyCommand, key: &Arc<str>) -> Self {
        Self { command, arguments: KeyArguments::Key(Arc::clone(key)) }
    }

    /// Passes the command with its arguments to `write`.
    pub fn write_words(&self, mut write: impl FnMut(&[&str])) {
        write(self.command.definition().words);
        match &self.arguments {
            KeyArguments::None => {}
            KeyArguments::Key(key) => write(&[key]),
            KeyArguments::OldestPending { key, group } => write(&[key, group, "-", "+", "1"]),
            KeyArguments::Scores { key, min, max } => write(&[key, min, max]),
        }
    }
}
