//! Serves a simulated cluster on loopback ports: each of its nodes is a fake node with the simulated replies.

use std::collections::BTreeMap;

use tokio::runtime::{Builder, Runtime};

use super::fake_node::{CannedReplies, FakeNode, answers};
use super::simulated_cluster::Cluster;

/// Password of every node.
const PASSWORD: &str = "open-sesame";

/// A served cluster, which runs until it is dropped.
pub struct Served {
    cluster: Cluster,
    nodes: BTreeMap<String, FakeNode>,
    /// Has threads of its own, because a test may block.
    _runtime: Runtime,
}

impl Served {
    /// Serves the cluster. Its nodes get new addresses: free ports of 127.0.0.1.
    pub fn start(mut cluster: Cluster) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");

        let mut nodes = BTreeMap::new();
        for name in cluster.names() {
            let node = runtime.block_on(FakeNode::answering(CannedReplies::new()).password(PASSWORD).spawn());
            cluster = cluster.at(&name, &node.address());
            nodes.insert(name, node);
        }

        let mut this = Self { cluster, nodes, _runtime: runtime };
        this.change(|cluster| cluster);
        this
    }

    /// Password of every node.
    pub fn password() -> &'static str {
        PASSWORD
    }

    /// Changes the simulated cluster, and with it the replies of its nodes.
    pub fn change(&mut self, change: impl FnOnce(Cluster) -> Cluster) {
        self.cluster = change(self.cluster.clone());
        for (node, replies) in self.nodes.values().zip(self.cluster.replies()) {
            node.set_replies(answers(&replies));
        }
    }

    /// Names of the nodes in the simulation.
    pub fn names(&self) -> Vec<String> {
        self.cluster.names()
    }

    /// The fake node of this name.
    pub fn node(&self, name: &str) -> &FakeNode {
        &self.nodes[name]
    }

    /// Value of the label `redis_node` in the series of this node.
    pub fn label(&self, name: &str) -> String {
        self.nodes[name].address().to_string()
    }

    /// The URL of a node as a seed, with the password.
    pub fn seed(&self, name: &str) -> String {
        format!("redis://:{PASSWORD}@{}", self.label(name))
    }
}
