//! Remarks on the result of a poll that are not problems of the cluster.

use rce_cluster::model::finding::Finding;

/// A remark on the result of a poll, for example about missing permissions of the exporter. Notes are shown next to the
/// findings. They never affect the overall status, an exit code, a metric or an alert.
#[derive(Clone, Debug, PartialEq)]
pub struct Note {
    /// Stable name, such as `optional_rights_missing`.
    pub code: &'static str,
    /// The nodes concerned, one sentence with the values, and the evidence.
    pub content: Finding,
    /// Shell commands to run next, ready to copy; can be empty.
    pub shell_commands: Vec<String>,
}
