//! What nearly every check uses: the parts of its row, the view of the cluster, findings and their evidence.

pub(super) use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(super) use itertools::Itertools;

pub(super) use super::denied_settings::SettingsUse;
pub(super) use super::remembered::Remembered::{NeverSeen, Seen};
pub(super) use super::row::check;
pub(super) use super::{
    Check, Clearing, ClusterStateUse, Context, ExtraQuery, Reads, RequiredReplies, Source,
};
pub(super) use crate::model::cluster_nodes::{FailureFlag, NodeId, NodeRow, Role};
pub(super) use crate::model::cluster_view::{ClusterView, Member};
pub(super) use crate::model::finding::CheckState::{self, Clear, Unknown};
pub(super) use crate::model::finding::EvidenceValue::{self, Bytes, Count, PerSecond, Ratio, Seconds};
pub(super) use crate::model::finding::Fluctuation::{self, Gauge, MinuteRate};
pub(super) use crate::model::finding::{Finding, Severity, Subject};
pub(super) use crate::model::formats::{format_bytes, format_seconds};
pub(super) use crate::model::grouping::group_by;
pub(super) use crate::model::node_snapshot::NodeSnapshot;
pub(super) use crate::model::plural::{choose_form, format_count, format_count_with};
pub(super) use crate::model::replying_node::Node;
pub(super) use crate::model::shell_quote::quote_for_shell;
pub(super) use crate::model::slots::SlotSet;

pub(super) const fn seconds(n: u64) -> Duration {
    Duration::from_secs(n)
}

pub(super) const fn minutes(n: u64) -> Duration {
    Duration::from_secs(60 * n)
}

pub(super) const fn hours(n: u64) -> Duration {
    Duration::from_secs(3600 * n)
}
