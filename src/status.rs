//! Renders poll results: the status pages (HTML), the replies of `/api/v1` (JSON) and the report of the command `check`.
//! Everything is rendered per request, without I/O.

mod agreeing_nodes;
pub mod api;
pub mod check_report;
mod cluster_filter;
mod cluster_page;
mod events;
mod findings;
mod grouping;
mod headline;
mod html;
mod impact;
mod incidents;
pub mod move_plan;
mod node_facts;
mod open_migrations;
mod reachability_matrix;
pub mod restart_plan;
mod runbook_pages;
mod shard_load;
mod shards;
mod slot_map;
mod start_page;
pub mod stop_answer;
mod text;

pub(crate) use cluster_filter::ClusterFilter;
pub use cluster_page::render_cluster_page;
pub use html::{FAVICON, SCRIPT, STYLESHEET};
#[doc(hidden)]
pub use incidents::{render_incident_markdown, render_incident_page};
pub(crate) use runbook_pages::render_procedures;
pub use runbook_pages::{render_runbook, render_runbook_index};
pub(crate) use start_page::render_filtered_start_page;
pub use start_page::render_start_page;

use std::sync::Arc;

use crate::incidents::Incident;
use crate::model::time::Now;
use crate::poll_result::PollResult;
use check_report::Verdict;

/// A configured cluster with its newest poll result at the time of a request.
#[derive(Clone, Copy, Debug)]
pub struct ClusterStatus<'a> {
    /// The configured name.
    pub name: &'a str,
    /// The newest result; `None` until the first poll has finished.
    pub result: Option<&'a PollResult>,
    /// The exporter's clocks at the time of the request.
    pub now: Now,
}

impl ClusterStatus<'_> {
    /// Whether polling has stopped, so that the result no longer describes the cluster.
    pub fn is_stale(&self) -> bool {
        self.result.is_some_and(|result| result.is_stale(self.now.monotonic))
    }

    /// The incidents, newest first.
    fn incidents(&self) -> &[Arc<Incident>] {
        self.result.map_or(&[], |result| &result.incidents)
    }

    /// The verdict on the cluster; unknown if the result is missing or stale.
    fn verdict(&self) -> Verdict {
        match self.result {
            Some(result) if !self.is_stale() => check_report::compute_verdict(result),
            _ => Verdict::Unknown,
        }
    }

    /// Seconds after which its page should be refreshed: the time between polls, at least one second.
    fn refresh_seconds(&self) -> Option<f64> {
        self.result.map(|result| result.interval.as_secs_f64().max(1.0))
    }
}
