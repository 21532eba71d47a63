//! The fields of a check's row that state how far the check can be evaluated on pasted text. The module `paste` applies them.

/// The input that a check needs from pasted text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// Only the rows that are present in the pasted node tables.
    Rows,
    /// Node tables in which no row with slots is missing.
    AllSlots,
    /// Node tables in which no row is missing.
    AllRows,
    /// Fields of INFO.
    Info,
    /// Fields in the INFO of a replica.
    ReplicaInfo,
    /// The INFO of several nodes.
    SeveralInfos,
}

/// When a check that finds nothing in pasted text may be reported as clear.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clearing {
    /// Whenever the text has what the check reads.
    Always,
    /// Only if the text has the node table of every node that no peer flags.
    WithAllTables,
    /// Never, because the check has further conditions that pasted text cannot show.
    Never,
}

/// What a check has to do with the `cluster_state` in a pasted CLUSTER INFO.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterStateUse {
    Unrelated,
    /// The findings of the check explain why a node reports `fail`.
    ExplainsFail,
    /// The findings of the check explain why a node reports `fail`. The check is clear if a node reports `ok`, and each slot has an
    /// owner without a flag.
    ExplainsFailAndClearedByOk,
}
