//! Whether the alert of a check is due: the decision that Prometheus reports.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::text_format::Message;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, Severity};
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::inhibition::AlertLabels;

/// The state of one alert. An alert has no state while its problem has not lasted for long enough, or while the result of its check
/// is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alert {
    /// Code of the check.
    pub check: &'static str,
    /// The configured severity of the check.
    pub severity: Severity,
    /// Where the problem is.
    pub place: AlertPlace,
    /// Whether somebody must be notified; `false` if the problem is over, or there is none.
    pub is_due: bool,
    /// What is wrong and what to do. Only an alert that is due can have a text. Steps that do not fit into one label of a metric are
    /// on a second line.
    pub text: Option<Arc<str>>,
    /// Whether the alert is due only because of planned work; `None` if its check never reports such work.
    pub is_planned: Option<bool>,
    /// The parts of the text. The parts about the end of a problem outlast the alert for a few minutes.
    pub message: Option<Arc<Message>>,
}

/// Where the problem of an alert is. A field is empty unless the problem is in a single shard, or on a single node.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AlertPlace {
    /// The shard.
    pub shard: Arc<str>,
    /// The label of the node. Checks that are P1 by default have one alert for all nodes of a shard.
    pub node: Arc<str>,
}

impl AlertPlace {
    /// The place of the alert that a finding of this check causes.
    pub(crate) fn from_finding(check: &Check, finding: &Finding, view: &ClusterView) -> Self {
        let subject = &finding.subject;
        let node = match &subject.nodes[..] {
            [node] if check.severity != Severity::P1 => Arc::clone(node),
            _ => Arc::default(),
        };
        Self { shard: Arc::from(subject.shard_in(view).unwrap_or_default()), node }
    }

    /// The labels that decide about the inhibition of an alert in this place.
    pub(super) fn to_labels<'a>(&'a self, check: &'a Check, severity: Severity) -> AlertLabels<'a> {
        AlertLabels { check, severity, shard: &self.shard, node: &self.node }
    }
}
