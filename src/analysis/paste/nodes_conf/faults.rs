//! The faults of a `nodes.conf`, and the servers that refuse each. Every named version was started with every fault.

use std::iter::zip;

use itertools::Itertools;

use rce_cluster::model::plural::choose_form;

const NAMES: [&str; 7] = [
    "Redis 6.2.6",
    "Redis 7.0.15",
    "Redis 7.2.11",
    "Redis 8.0.6",
    "Redis 8.6.3",
    "Valkey 8.1.1",
    "Valkey 9.1.2",
];

/// Some of the tested servers, in the order of [`NAMES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Servers([bool; NAMES.len()]);

impl Servers {
    pub(super) const ALL: Self = Self([true; NAMES.len()]);
    pub(super) const ALL_BUT_VALKEY_9: Self = Self([true, true, true, true, true, true, false]);
    pub(super) const REDIS: Self = Self([true, true, true, true, true, false, false]);
    pub(super) const SINCE_7_0: Self = Self([false, true, true, true, true, true, true]);
    const SINCE_7_2: Self = Self([false, false, true, true, true, true, true]);
    pub(super) const SINCE_7_2_BUT_VALKEY_9: Self = Self([false, false, true, true, true, true, false]);
    pub(super) const REDIS_SINCE_7_2: Self = Self([false, false, true, true, true, false, false]);
    const REDIS_8_6_AND_VALKEY_9: Self = Self([false, false, false, false, true, false, true]);
    const VALKEY_8: Self = Self([false, false, false, false, false, true, false]);
    const VALKEY_9: Self = Self([false, false, false, false, false, false, true]);

    pub(super) fn includes(self, other: Self) -> bool {
        zip(self.0, other.0).all(|(is_own, is_other)| is_own || !is_other)
    }

    pub(super) fn list_names(self) -> Vec<&'static str> {
        zip(NAMES, self.0).filter(|(_, is_included)| *is_included).map(|(name, _)| name).collect()
    }

    /// States that these servers refuse a file, and that the others do not.
    pub(super) fn describe(self) -> String {
        if self == Self::ALL {
            return "Redis and Valkey do not start with it.".to_owned();
        }

        let refusing = self.list_names();
        let accepting = Self(self.0.map(|is_included| !is_included)).list_names();
        format!(
            "{} {} not start with it. {} {} this.",
            join_names(&refusing),
            choose_form(refusing.len(), "does", "do"),
            join_names(&accepting),
            choose_form(accepting.len(), "accepts", "accept")
        )
    }
}

fn join_names(names: &[&str]) -> String {
    match names {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.iter().join(", ")),
        _ => names.concat(),
    }
}

/// A reason for which a server exits or crashes while it loads its `nodes.conf`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    ByteOrderMark,
    WideEncoding,
    OnlyZeroBytes,
    /// Zero bytes hide the end of a line, which these servers need.
    ZeroBytes(Servers),
    OnlySpaces,
    Quotes(Servers),
    VariableWithoutValue,
    TooFewColumns(usize),
    NodeId,
    PrimaryId,
    AddressWithoutPort,
    UnknownField,
    InvalidField,
    CharacterInField,
    /// A valid field behind the address, which these servers do not know.
    FieldOfValkey(Servers),
    UnknownFlag(Servers),
    SecondOwnFlag,
    NoOwnRow,
    OwnRole,
    RepeatedNode {
        earlier: usize,
    },
    OtherShardId {
        primary_line: usize,
    },
    SlotNumber,
    OpenSlot(Servers),
}

impl Fault {
    pub(super) fn find_refusing(self) -> Servers {
        match self {
            Self::WideEncoding
            | Self::OnlyZeroBytes
            | Self::OnlySpaces
            | Self::VariableWithoutValue
            | Self::TooFewColumns(_)
            | Self::AddressWithoutPort
            | Self::SecondOwnFlag
            | Self::NoOwnRow
            | Self::SlotNumber => Servers::ALL,
            Self::ByteOrderMark | Self::NodeId | Self::PrimaryId => Servers::SINCE_7_0,
            Self::UnknownField | Self::InvalidField => Servers::SINCE_7_2,
            Self::CharacterInField => Servers::REDIS_8_6_AND_VALKEY_9,
            Self::OwnRole => Servers::REDIS_SINCE_7_2,
            Self::OtherShardId { .. } => Servers::VALKEY_8,
            Self::RepeatedNode { .. } => Servers::VALKEY_9,
            Self::ZeroBytes(servers)
            | Self::Quotes(servers)
            | Self::FieldOfValkey(servers)
            | Self::UnknownFlag(servers)
            | Self::OpenSlot(servers) => servers,
        }
    }

    /// Whether this fault can result from cutting off the end of a correct line.
    pub(super) fn may_be_missing_end(self) -> bool {
        matches!(self, Self::VariableWithoutValue | Self::TooFewColumns(_) | Self::OpenSlot(_))
    }

    /// The fault in whole sentences. They repeat nothing of the text, which may contain passwords.
    pub(super) fn describe(self) -> String {
        let text = match self {
            Self::TooFewColumns(count) => {
                return format!("The line is damaged: it has only {count} of the 8 columns of a node.");
            }
            Self::RepeatedNode { earlier } => {
                return format!("The line has the same node id as line {earlier}.");
            }
            // Redis 7.2.6 and 7.4.1 are named because their source code has this rule. Later releases correct the shard id instead.
            Self::OtherShardId { primary_line } => {
                return format!(
                    "This replica has another shard id than its primary in line {primary_line}. Older releases refuse that, \
                     among them Redis 7.2.6 and Redis 7.4.1."
                );
            }
            Self::ByteOrderMark => {
                "The file begins with a byte order mark, which becomes part of the first node id."
            }
            Self::WideEncoding => "The file is saved as UTF-16 or UTF-32, and must be plain ASCII.",
            Self::OnlyZeroBytes => {
                "The file is damaged: it has only zero bytes. Its node has lost its id and its slots."
            }
            Self::ZeroBytes(_) => "The line is damaged: zero bytes hide its end.",
            Self::OnlySpaces => "The line has only spaces or a carriage return. A blank line must be empty.",
            Self::Quotes(_) => "The line is damaged: a quotation mark is not closed at the end of a word.",
            Self::VariableWithoutValue => "The line vars is damaged: it has a variable without a value.",
            Self::NodeId => {
                "The line is damaged: its node id does not consist of 40 digits and small letters."
            }
            Self::PrimaryId => {
                "The line is damaged: the id of its primary, in column 4, does not consist of 40 digits and small letters."
            }
            Self::AddressWithoutPort => "The line is damaged: its address has no port.",
            Self::UnknownField => {
                "The line has a field behind its address that no tested server knows. A newer server may have written it."
            }
            Self::InvalidField => {
                "The line is damaged: a field behind its address, such as shard-id or tls-port, has no valid value."
            }
            Self::CharacterInField => {
                "The line has a backslash or a control character in a field behind its address."
            }
            Self::FieldOfValkey(_) => "The line has a field behind its address that only Valkey writes.",
            Self::UnknownFlag(_) => "The line is damaged: it has an unknown flag in column 3.",
            Self::SecondOwnFlag => "The line has the flag myself for the second time in the file.",
            Self::NoOwnRow => "The file is damaged or incomplete: no line has the flag myself.",
            Self::OwnRole => {
                "The line with the flag myself is neither that of a primary, nor that of a replica with its primary."
            }
            Self::SlotNumber => "The line is damaged: it has a slot outside 0 to 16383.",
            Self::OpenSlot(_) => {
                "The line is damaged: an open slot lacks its arrow, its node id or its closing bracket."
            }
        };
        text.to_owned()
    }
}
