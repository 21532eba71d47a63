//! The steps of an incident that outlast their findings, on the pages.

use maud::{Markup, html};

use crate::incidents::{FollowUp, Incident};
use crate::model::time::WallClock;

pub(super) const HEADING: &str = "Work that may remain";

/// Explains the list of steps.
pub(super) fn describe_list(incident: &Incident) -> String {
    let limit =
        if incident.follow_ups.is_incomplete { " Further steps are left out: see the runbooks." } else { "" };
    format!(
        "These steps were still to be done when their findings ended. The exporter does not know whether somebody has done them. \
         Each applies only if the steps before it were followed, and was written for the cluster as it was then.{limit}"
    )
}

/// Names the finding of a step, and the time at which it showed the step.
pub(super) fn describe_origin(incident: &Incident, step: &FollowUp, clock: WallClock) -> String {
    format!("{}, {} UTC", step.check, incident.describe_moment(step.at, clock))
}

/// Renders the steps; nothing if there are none.
pub(super) fn render_follow_ups(incident: &Incident, clock: WallClock) -> Markup {
    let steps = incident.follow_ups.list_due();
    html! {
        @if !steps.is_empty() {
            p { (describe_list(incident)) }
            ol.follow-ups {
                @for step in steps {
                    li {
                        bdi { (step.text) } " " span.quiet { "(" (describe_origin(incident, step, clock)) ")" }
                        @for command in &step.commands {
                            pre.markdown tabindex="0" { (command) }
                            button.copy type="button" data-copy=(command) { "Copy" span.hidden { " command" } }
                        }
                    }
                }
            }
        }
    }
}
