//! The outcome of deciding a `repair` operation: a refusal, or the announcement that the person reads before anything changes.

use std::fmt;

use rce_cluster::model::formats::join_first;

/// The sentence at the end of each refusal that a person can override.
pub const OVERRIDE: &str = "To go on nevertheless, add --accept-risk.";

/// Why an operation does nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The state of the cluster forbids the operation. The text has the reason, and what to do instead.
    #[error("{0}")]
    Unsafe(String),
    /// The call would do harm that its flags do not state. The text has the harm, in sentences.
    #[error("{0} {OVERRIDE}")]
    Risk(String),
    /// No node has this name.
    #[error(
        "No node of the cluster is called {0}. Wanted host:port, a pod name, a node id, or the beginning of one."
    )]
    UnknownNode(String),
    /// Several nodes have this name.
    #[error("{0} stands for several nodes. Give host:port or the whole node id.")]
    AmbiguousNode(String),
}

/// A harm that an operation would do, in whole sentences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Harm {
    /// The person is asked.
    Caution(String),
    /// The call is refused, unless it has `--accept-risk`.
    Risk(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Announcement {
    /// One sentence about the change.
    pub summary: String,
    /// The commands in their order, each with the nodes that get it.
    pub commands: Vec<(Vec<String>, String)>,
    /// Sentences that apply to every call of the operation.
    pub notes: Vec<String>,
    /// What this call can lose, computed from the cluster.
    pub cautions: Vec<String>,
    /// The harms that the flags of the call do not acknowledge. The call is refused because of them, unless it has `--accept-risk`.
    pub risks: Vec<String>,
}

impl Announcement {
    pub fn new(summary: impl Into<String>) -> Self {
        Self { summary: summary.into(), ..Self::default() }
    }

    /// Adds a command. If it is the same as the previous one, both are printed in one line.
    #[must_use]
    pub fn send(mut self, node: impl fmt::Display, command: impl Into<String>) -> Self {
        let command = command.into();
        match self.commands.last_mut() {
            Some((nodes, last)) if *last == command => nodes.push(node.to_string()),
            _ => self.commands.push((vec![node.to_string()], command)),
        }
        self
    }

    /// Adds a sentence that applies to every call of the operation.
    #[must_use]
    pub fn note(mut self, text: impl Into<String>) -> Self {
        self.notes.push(text.into());
        self
    }

    /// Adds a reason to refuse the call, if there is one.
    #[must_use]
    pub fn risk(mut self, text: Option<String>) -> Self {
        self.risks.extend(text);
        self
    }

    /// Adds what this call can lose.
    #[must_use]
    pub fn caution(mut self, text: impl Into<String>) -> Self {
        self.cautions.push(text.into());
        self
    }
}

impl fmt::Display for Announcement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        for (nodes, command) in &self.commands {
            write!(f, "\n  {}> {command}", join_first(nodes, 6))?;
        }
        for note in &self.notes {
            write!(f, "\nNote: {note}")?;
        }
        for caution in self.risks.iter().chain(&self.cautions) {
            write!(f, "\nCaution: {caution}")?;
        }
        Ok(())
    }
}
