//! What nearly every check uses: the parts of its row, the view of the cluster, findings and their evidence.

pub(in crate::checks) use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(in crate::checks) use itertools::Itertools;

pub(in crate::checks) use super::away_nodes::AwayNodes;
pub(in crate::checks) use super::denied_settings::SettingsUse;
pub(in crate::checks) use super::remembered::Remembered::{NeverSeen, Seen};
pub(in crate::checks) use super::row::check;
pub(in crate::checks) use crate::checks::{
    Check, Clearing, ClusterStateUse, Context, ExtraQuery, Question, Reads, RequiredReplies, Source, Symptom,
    UncountedHarm,
};
pub(in crate::checks) use rce_cluster::model::cluster_nodes::{FailureFlag, NodeId, NodeRow, Role};
pub(in crate::checks) use rce_cluster::model::cluster_view::{ClusterView, Member};
pub(in crate::checks) use rce_cluster::model::finding::CheckState::{self, Clear, Unknown};
pub(in crate::checks) use rce_cluster::model::finding::EvidenceValue::{
    self, Bytes, Count, PerSecond, Ratio, Seconds,
};
pub(in crate::checks) use rce_cluster::model::finding::Fluctuation::{self, Gauge, MinuteRate};
pub(in crate::checks) use rce_cluster::model::finding::{Finding, Severity, Subject, role, situation};
pub(in crate::checks) use rce_cluster::model::formats::{format_bytes, format_seconds};
pub(in crate::checks) use rce_cluster::model::grouping::group_by;
pub(in crate::checks) use rce_cluster::model::level::Level;
pub(in crate::checks) use rce_cluster::model::node_snapshot::NodeSnapshot;
pub(in crate::checks) use rce_cluster::model::plural::{choose_form, format_count, format_count_with};
pub(in crate::checks) use rce_cluster::model::replying_node::Node;
pub(in crate::checks) use rce_cluster::model::shell_quote::quote_for_shell;
pub(in crate::checks) use rce_cluster::model::slots::SlotSet;
pub(in crate::checks) use rce_cluster::model::sorting::{Order, Ordered};

pub(in crate::checks) const fn seconds(n: u64) -> Duration {
    Duration::from_secs(n)
}

pub(in crate::checks) const fn minutes(n: u64) -> Duration {
    Duration::from_secs(60 * n)
}

pub(in crate::checks) const fn hours(n: u64) -> Duration {
    Duration::from_secs(3600 * n)
}
