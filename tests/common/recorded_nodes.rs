//! All recorded nodes: their replies, the parsed snapshot, and the recorded files.

use std::sync::{Arc, LazyLock};

use rce_cluster::commands::Replies;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::parse::{self, ParseCache};

use super::captures::{self, State};
use super::naive_parser::Files;

/// One node of one recorded state.
pub struct Case {
    pub state: Arc<State>,
    pub name: String,
    pub replies: Replies,
    pub snapshot: NodeSnapshot,
    pub files: Files,
}

impl std::fmt::Display for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.state, self.name)
    }
}

/// Every node of every recorded state. As in a poll, the nodes of a state share their node tables.
static CASES: LazyLock<Vec<Case>> = LazyLock::new(|| {
    let mut cases = Vec::new();
    for state in captures::states().into_iter().map(Arc::new) {
        let mut tables = ParseCache::default();
        for (name, replies) in state.nodes() {
            let snapshot = parse::parse_replies(&replies, &mut tables);
            let files = Files::new(state.dir.join(&name));
            cases.push(Case { state: state.clone(), name, replies, snapshot, files });
        }
    }

    assert_eq!(cases.len(), 2316, "nodes recorded");
    cases
});

/// Calls `look` with every recorded node.
pub fn for_every_node(mut look: impl FnMut(&Case)) {
    for case in CASES.iter() {
        look(case);
    }
}
