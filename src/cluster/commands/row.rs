//! The fields of a row in the table of commands, and the macro that writes the table.

use super::reply_format::ReplyFormat;
use crate::model::node_snapshot::NodeSnapshot;

/// Whether a node counts as up if the command fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// If the command fails, `rediscluster_node_up` is 0.
    Required,
    /// If the command fails, only its data is missing.
    Optional,
}

/// How often the command is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Frequency {
    /// In every poll.
    EveryPoll,
    /// Every `poll.slow_interval`. The polls in between reuse the last reply.
    SlowInterval,
    /// To a few nodes per poll, in turn. Each node gets it at most once per `poll.slow_interval`, unless the result may
    /// have changed.
    RoundRobin,
    /// Only if a poll needs it, for example to count keys.
    OnDemand {
        /// When the command is sent, as the reference of the ACL rules prints it.
        when: &'static str,
    },
}

/// How long the reply to a command can be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplySize {
    /// About the same on all servers.
    Bounded,
    /// It grows with what people create, such as users or slot migrations.
    GrowsWithUse,
    /// It grows with the number of nodes. In a large cluster the command is sent to a few nodes at a time, apart from the other
    /// commands, so that not all of these replies are in memory at the same time.
    GrowsWithCluster,
}

/// The keys in the configuration of a cluster that turn on commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OptIns {
    /// Also query INFO latencystats.
    pub latency_stats: bool,
    /// Also query HOTKEYS GET. The names of keys are shown on the pages, in JSON and in the report of `check`.
    pub hot_keys: bool,
    /// Export the connections and commands by user and client name.
    pub client_stats: bool,
    /// Export the keys and their memory by prefix, from samples.
    pub key_prefixes: bool,
}

/// Copies the parsed result of a command from the `previous` snapshot of a node, if the `new` one lacks it. Returns whether it did.
type ReuseParsed = fn(new: &mut NodeSnapshot, previous: &NodeSnapshot) -> bool;

/// A command that the exporter sends.
#[derive(Debug)]
pub struct Command {
    /// The name of the command in metrics, as the value of the label `probe`. A name is never reused for another command.
    pub name: &'static str,
    /// The command with its arguments.
    pub args: &'static [&'static str],
    /// Whether a node counts as up if the command fails.
    pub need: Need,
    /// The first server versions that have the command. The text is only shown to people, and never compared with a server's version.
    pub since: &'static str,
    /// How often the command is sent.
    pub frequency: Frequency,
    /// Reads the key of the configuration that turns the command on; `None` if the command is always on.
    pub enabled_by: Option<fn(&OptIns) -> bool>,
    /// Expected format of the reply.
    pub reply_format: ReplyFormat,
    /// How long the reply can be.
    pub reply_size: ReplySize,
    /// Whether the reply has names of keys. They are private, so an anonymised capture leaves the reply out.
    pub has_key_names: bool,
    /// Set this if the reply takes too much memory to be kept between the polls. A poll that does not send the command then takes
    /// the parsed result from the previous poll, with this function.
    pub reuse_parsed: Option<ReuseParsed>,
    /// The name that the command's file has in captures of other tools, without extension.
    pub other_file_stem: Option<&'static str>,
    /// ACL rule that permits the command: `+command` or `+command|subcommand`.
    pub acl_rule: &'static str,
    /// What is missing if the ACL user may not run the command. The text names all checks that then have no result.
    pub if_denied: &'static str,
}

impl Command {
    /// Name of the command's file in a capture, without extension.
    pub fn file_stem(&self) -> String {
        self.args.iter().take(3).copied().collect::<Vec<_>>().join("_")
    }

    /// Whether the command is sent only if a poll needs it.
    pub fn is_on_demand(&self) -> bool {
        matches!(self.frequency, Frequency::OnDemand { .. })
    }

    /// Whether the command is sent only if the configuration turns it on.
    pub fn is_opt_in(&self) -> bool {
        self.enabled_by.is_some()
    }

    /// Whether only the parsed result is kept between the polls, and not the reply.
    pub fn is_kept_parsed(&self) -> bool {
        self.reuse_parsed.is_some()
    }

    /// Whether the command is left out for a while after the replies of a node were too long.
    pub fn is_skipped_after_long_replies(&self) -> bool {
        self.need == Need::Optional && self.reply_size != ReplySize::Bounded
    }
}

/// The defaults for the rows of the table: a command is optional, all servers have it, and its reply is an array.
pub(super) const DEFAULTS: Command = Command {
    name: "",
    args: &[],
    need: Need::Optional,
    since: "all",
    frequency: Frequency::EveryPoll,
    enabled_by: None,
    reply_format: ReplyFormat::Array,
    reply_size: ReplySize::Bounded,
    has_key_names: false,
    reuse_parsed: None,
    other_file_stem: None,
    acl_rule: "",
    if_denied: "",
};

/// Writes the enum `CommandId` and the array `COMMANDS` from one list of rows, so that both have the same order.
macro_rules! define_commands {
    ($($(#[$doc:meta])* $id:ident { $($field:ident: $value:expr,)* })*) => {
        /// Identifies a row of [`COMMANDS`]. As a number, it is the index of that row.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum CommandId {
            $($(#[$doc])* $id,)*
        }

        impl CommandId {
            /// All commands, in the order of the table.
            pub const ALL: [Self; [$(CommandId::$id),*].len()] = [$(Self::$id),*];

            /// The command's row in [`COMMANDS`].
            pub fn definition(self) -> &'static Command {
                &COMMANDS[self as usize]
            }
        }

        /// All commands, in the order in which they are sent.
        pub static COMMANDS: [Command; CommandId::ALL.len()] = [
            $(Command { $($field: $value,)* ..DEFAULTS },)*
        ];
    };
}
pub(super) use define_commands;
