//! Renders poll results: `pages` has the status pages, `json` the replies of `/api/v1` and the JSON of commands, and `terminal` their
//! text. Everything is rendered per request, without I/O.

mod exporter_report;
mod facts;
mod json;
mod pages;
mod terminal;

pub use json::api;
pub use pages::cluster_filter::ClusterFilter;
pub use pages::cluster_page::render_cluster_page;
pub use pages::events::render_events_page;
pub use pages::html::{FAVICON, SCRIPT, STYLESHEET};
pub use pages::incidents::{render_incident_markdown, render_incident_page};
pub use pages::not_found::render_not_found_page;
pub use pages::runbook_pages::{
    render_procedures_page, render_runbook_index, render_runbook_page, write_runbook_for_clusters,
};
pub use pages::start_page::render_start_page;
pub use terminal::markdown::render_plain_text;

/// The report of the command `check`.
pub mod check_report {
    pub use crate::status::exporter_report::{ReportForm, render_exporter_report};
    pub use crate::status::facts::verdict::{Verdict, compute_paste_verdict, compute_verdict, worst_verdict};
    pub use crate::status::json::check_report::render_json;
    pub use crate::status::json::paste::render_paste_json;
    pub use crate::status::terminal::brief::BriefOptions;
    pub use crate::status::terminal::check_report::render_text;
    pub use crate::status::terminal::paste::render_paste_text;
    pub use crate::status::terminal::style::TextOptions;
}

/// What `plan rebalance` and `plan drain` print.
pub mod move_plan {
    pub use crate::status::json::move_plan::{render_json, render_missing_plan};
    pub use crate::status::terminal::move_plan::render_text;
}

/// What `plan restart` prints.
pub mod restart_plan {
    pub use crate::status::json::restart_plan::render_json;
    pub use crate::status::terminal::restart_plan::{render_next_step, render_text};
}

/// Whether nodes may be stopped: what `ok-to-stop` prints, and what its route returns.
pub mod stop_answer {
    pub use crate::status::json::stop_answer::render_json;
    pub use crate::status::terminal::stop_answer::{
        add_host_names, begin_text, render_text, render_text_with_names,
    };
}

use std::sync::Arc;

use facts::verdict::{Verdict, compute_verdict};
use rce_analysis::incidents::Incident;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::time::Now;

/// A configured cluster with its newest poll result at the time of a request.
#[derive(Clone, Copy, Debug)]
pub struct ClusterStatus<'a> {
    /// The configured name.
    pub name: &'a str,
    /// The configured owner and environment.
    pub labels: &'a ClusterLabels,
    /// The newest result; `None` until the first poll has finished.
    pub result: Option<&'a PollResult>,
    /// The exporter's clocks at the time of the request.
    pub now: Now,
}

impl<'a> ClusterStatus<'a> {
    /// Whether polling has stopped, so that the result no longer describes the cluster.
    pub fn is_stale(&self) -> bool {
        self.result.is_some_and(|result| result.is_stale(self.now.monotonic))
    }

    /// The newest result, unless it is stale.
    fn recent_result(&self) -> Option<&'a PollResult> {
        if self.is_stale() { None } else { self.result }
    }

    /// The incidents, newest first.
    fn incidents(&self) -> &[Arc<Incident>] {
        self.result.map_or(&[], |result| &result.incidents)
    }

    /// The verdict on the cluster; unknown if the result is missing or stale.
    fn verdict(&self) -> Verdict {
        self.recent_result().map_or(Verdict::Unknown, compute_verdict)
    }

    /// Seconds after which the page of the cluster should be refreshed: the time between polls, but one to five seconds. So
    /// the ages on the page go on between rare polls.
    fn refresh_seconds(&self) -> Option<f64> {
        self.result.map(|result| result.interval.as_secs_f64().clamp(1.0, 5.0))
    }
}
