//! The parts of a row that state what pasted text can decide about its check. The module `paste` applies them.

/// What the findings of a check rest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// The rows that the pasted node tables have.
    Rows,
    /// The assumption that no row with slots is missing.
    AllSlots,
    /// The assumption that no row is missing.
    AllRows,
    /// Fields of INFO.
    Info,
    /// Fields in the INFO of a replica.
    ReplicaInfo,
    /// The INFO of several nodes.
    SeveralInfos,
}

/// When the absence of a finding shows that all is well.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clearing {
    /// Whenever the text has what the check reads.
    Always,
    /// If the texts have the node table of every node that no peer flags.
    WithAllTables,
    /// The check has further conditions, which a paste cannot show.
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
