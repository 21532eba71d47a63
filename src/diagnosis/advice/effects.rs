//! What a step does to the cluster, and whether the servers show that it is done.

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepEffect {
    pub kind: EffectKind,
    /// The nodes that the step saves, reconnects, rescues or changes, or whose files it restores.
    pub nodes: Vec<NodeId>,
    /// The primaries on which the step starts or stops holding back full syncs.
    pub holders: Vec<NodeId>,
    /// The name and the value of the setting that the step changes.
    pub setting: Option<(String, String)>,
    /// The files that the step restores. A later list of steps can name another file for the same node.
    #[serde(default)]
    pub files: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EffectKind {
    Save,
    Hold,
    Reconnect,
    /// The step allows full syncs again. It may first save the keys of the nodes that wait for one.
    Release,
    Restore,
    Setting,
    #[default]
    #[serde(other)]
    Other,
}

impl StepEffect {
    /// Whether the current poll shows that the step has been done. It is always `false` for saves and restores, which leave no trace on the
    /// servers, and for a release, because a released hold looks the same as a hold that was never set.
    pub fn is_shown(&self, view: &ClusterView) -> bool {
        match (&self.setting, self.kind) {
            (Some((name, value)), _) => {
                is_true_for_all(&self.nodes, view, |node| node.setting(name) == Some(value))
            }
            (None, EffectKind::Hold) => is_true_for_all(&self.holders, view, Member::has_hold),
            (None, EffectKind::Reconnect) => {
                view.partitions.len() == 1
                    && is_true_for_all(&self.nodes, view, |node| node.is_up() && node.flagged_by == 0)
            }
            (None, _) => false,
        }
    }

    /// Whether this step does all that the `other` step does.
    pub fn includes(&self, other: &Self) -> bool {
        (self.kind, &self.setting) == (other.kind, &other.setting)
            && !(other.nodes.is_empty() && other.holders.is_empty())
            && other.nodes.iter().all(|id| self.nodes.contains(id))
            && other.holders.iter().all(|id| self.holders.contains(id))
            && other.files.iter().all(|file| self.files.contains(file))
    }
}

/// Whether `test` is true for all of the nodes `ids` that are still in the cluster. Returns `false` if none of them is left.
fn is_true_for_all(ids: &[NodeId], view: &ClusterView, test: impl Fn(&Member) -> bool) -> bool {
    let mut nodes = ids.iter().filter_map(|id| view.member(*id)).peekable();
    nodes.peek().is_some() && nodes.all(test)
}
