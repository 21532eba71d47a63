//! The steps of an incident that outlast their findings, on the pages.

use maud::{Markup, html};

use crate::status::ClusterStatus;
use crate::status::pages::html::{render_command, render_time_ago};
use rce_analysis::incidents::{FollowUp, Incident};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::time::{Now, WallClock};

pub(super) const HEADING: &str = "Work that may remain";

/// The mark of a step whose result the servers show. They do not show whether somebody has followed the step, or nobody needed it.
pub(super) const NOTHING_LEFT: &str = "Nothing is left to do.";

/// The line under which a restore is folded while the replies show no reason for it.
pub(in crate::status::pages) const NO_LOSS_SEEN: &str =
    "The exporter has seen no loss. Restore only if keys turn out to be missing.";

pub(super) const RESTORE_WARNING: &str = "Keys that clients have deleted since the save come back, so restore only once, and only if keys are missing.";

pub(super) fn describe_list(incident: &Incident) -> String {
    let limit =
        if incident.follow_ups.is_incomplete { " Further steps are left out: see the runbooks." } else { "" };
    format!(
        "These steps were still offered when their findings ended. The exporter marks what the servers show, but it cannot see \
         saves and restores. Each step applies only if the steps before it were followed.{limit}"
    )
}

/// Names the finding of a step, and the time at which it showed the step.
pub(super) fn describe_origin(incident: &Incident, step: &FollowUp, clock: WallClock) -> String {
    format!("{}, {} UTC", step.check, incident.describe_moment(step.at, clock))
}

/// Renders the section with the steps that are due after an incident; nothing if there are none. A restore that is only possible is folded.
pub(super) fn render_follow_ups(incident: &Incident, now: Now) -> Markup {
    let due = incident.follow_ups.list_due();
    if due.is_empty() {
        return html! {};
    }

    let (possible, steps): (Vec<_>, Vec<_>) = due.into_iter().partition(|step| step.is_only_possible);
    html! {
        section #follow-ups aria-label=(HEADING) {
            @if !steps.is_empty() { h2 { (HEADING) } p.quiet { (describe_list(incident)) } (render_list(incident, &steps, now)) }
            @if !possible.is_empty() {
                details.possible #possible-restores { summary { (NO_LOSS_SEEN) } (render_list(incident, &possible, now)) }
            }
        }
    }
}

/// Renders the section "Work that may remain" of a cluster's page: the steps of its incidents that are still useful.
pub(in crate::status::pages) fn render_remaining_steps(
    status: &ClusterStatus<'_>,
    result: &PollResult,
) -> Markup {
    html! {
        @if !result.remaining_work.is_empty() {
            section #remaining aria-labelledby="remaining-title" {
                h2 #remaining-title { (HEADING) }
                @for incident in &result.remaining_work {
                    div.steps {
                        h3 { bdi { (incident.name_cause()) } }
                        p.quiet { (describe_list(incident)) }
                        (render_list(incident, &incident.follow_ups.list_helpful(&result.view), status.now))
                    }
                }
            }
        }
    }
}

fn render_list(incident: &Incident, steps: &[&FollowUp], now: Now) -> Markup {
    html! {
        ol.follow-ups {
            @for step in steps {
                li.quiet[step.is_done] {
                    @if step.is_done { b { (NOTHING_LEFT) } " " }
                    @else if step.is_restore() { b { "Your decision: " } }
                    bdi { (step.text) } " " span.quiet { "(" (describe_origin(incident, step, now.wall_clock)) ")" }
                    @if step.is_restore() && !step.is_done {
                        p.bad[!step.is_only_possible] { "This step was last offered " (render_time_ago(step.at, now)) ". " (RESTORE_WARNING) }
                    }
                    @if !step.is_done {
                        @for command in &step.commands { (render_command(command)) }
                    }
                }
            }
        }
    }
}
