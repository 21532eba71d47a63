//! Finds which kind of buffer grows on a node, by comparing the size of each kind with its moving mean. Keeping a series of samples for
//! each kind instead would take kilobytes per node.

use serde::{Deserialize, Serialize};

use super::usage_series::{SAMPLE_SECONDS, Trend};
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

/// The windows of the moving means, in seconds. The first is for forecasts of hours, and the second for forecasts of days.
const WINDOWS: [f64; 2] = [900.0, 86_400.0];

/// Moving means in bytes for each window, by node, in the order of [`BufferKind::ALL`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct BufferGrowth(PerNode<Vec<[f32; 2]>>);

impl BufferGrowth {
    pub(super) fn add_sample(&mut self, view: &ClusterView) {
        self.0.forget_departed(view);
        for node in view.replying_nodes() {
            let sizes = BufferKind::ALL.map(|kind| node.measure_buffer(kind) as f32);
            let means = self.0.entry(node.member.id).or_insert_with(|| sizes.map(|size| [size; 2]).to_vec());
            for (means, size) in means.iter_mut().zip(sizes) {
                for (mean, window) in means.iter_mut().zip(WINDOWS) {
                    *mean += (size - *mean) * (SAMPLE_SECONDS / window) as f32;
                }
            }
        }
    }

    /// Finds the buffer that has grown most during a trend, among these `kinds` on these `nodes`; `None` if none has grown.
    pub(super) fn find_fastest(
        &self,
        nodes: &[Node<'_>],
        kinds: &[BufferKind],
        trend: &Trend,
    ) -> Option<NodeBuffer> {
        let window = usize::from(trend.observed_seconds() > WINDOWS[1]);
        let mut fastest = None;
        let mut most = 0.0;

        for node in nodes {
            let means = self.0.get(&node.member.id).into_iter().flatten();
            for (kind, means) in BufferKind::ALL.into_iter().zip(means) {
                let growth = node.measure_buffer(kind) as f32 - means[window];
                if growth > most && kinds.contains(&kind) {
                    fastest = Some(NodeBuffer { node: node.member.id, kind });
                    most = growth;
                }
            }
        }
        fastest
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeBuffer {
    pub node: NodeId,
    pub kind: BufferKind,
}
