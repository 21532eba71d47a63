//! The figures of an incident in words, for its page and for its Markdown.

use itertools::Itertools;

use rce_analysis::incidents::{Basis, Incident, Period, Timeline};
use rce_cluster::model::formats::{format_exact_duration, format_percent, format_with_commas};
use rce_cluster::model::plural::{choose_form, format_count_with};
use rce_cluster::model::time::WallClock;

const UNKNOWN: &str = "Unknown.";

const ESTIMATED_PART: &str =
    "Requests that hung, or went to slots without service, are estimated from the rate before the fault.";

/// Explains a gap in the polls of a record. After a crash, the gap begins at the last save, and nothing shows when the exporter stopped.
const GAP_CAUSE: &str =
    "The exporter was away for all or part of that time. A crash also loses the polls since the last save.";

/// Returns the name and the value of each figure.
pub(super) fn list_figures(incident: &Incident, clock: WallClock) -> Vec<(&'static str, String)> {
    let time = |at| format!("{} UTC", incident.describe_moment(at, clock));
    let start = if incident.is_start_known {
        time(incident.started_at)
    } else {
        format!("{} or earlier. The exporter had just started.", time(incident.started_at))
    };
    let end = match incident.ended_at {
        Some(end) if incident.is_end_known => time(end),
        Some(end) => format!("After {}, in a gap of the record.", time(end)),
        None => "It is still going on.".to_owned(),
    };
    let alert = incident.first_alert.as_ref();
    let alert = alert.map(|alert| format!("{}, {} {}", time(alert.at), alert.severity.as_str(), alert.check));

    let worst = &incident.worst;
    let mut figures = vec![
        ("First finding", start),
        ("First alert", alert.unwrap_or_else(|| "None was due.".to_owned())),
        ("End", end),
        ("Worst moment", format!("{}, {}: {}", time(worst.at), worst.check, worst.summary)),
        ("Clients affected", describe_affected(incident, clock)),
        ("Peak failing share", describe_peak(incident)),
        ("Failed requests", describe_requests(incident)),
        ("Slots not served", describe_unserved(incident)),
        ("Lost keys", describe_keys(incident)),
    ];

    let list_times =
        |periods: &[Period]| periods.iter().map(|period| incident.describe_period(*period, clock)).join("; ");
    if !incident.absences.is_empty() {
        figures.push(("Gap in the record", format!("{}. {GAP_CAUSE}", list_times(&incident.absences))));
    }
    if !incident.harm.unobserved.is_empty() {
        figures.push(("Not observed", list_times(&incident.harm.unobserved)));
    }
    figures
}

/// Returns the two lists of events with their headings.
pub(super) fn list_timelines(incident: &Incident) -> [(&'static str, &Timeline); 2] {
    [("Changes in the 15 minutes before (UTC)", &incident.changes_before), ("Events (UTC)", &incident.events)]
}

pub(super) fn describe_omitted(timeline: &Timeline) -> Option<String> {
    let events = format_count_with(timeline.omitted, "further event is", "further events are");
    (timeline.omitted > 0).then(|| format!("{events} left out."))
}

fn describe_affected(incident: &Incident, clock: WallClock) -> String {
    let harm = &incident.harm;
    let basis = incident.find_basis_of_clients();
    let Some(period) = harm.find_affected_clients() else {
        let text = if harm.affected.is_some() {
            "None, because no application was sending requests"
        } else {
            "No failed requests were seen"
        };
        return describe_nothing(text, basis);
    };

    let duration = format_exact_duration(harm.affected_seconds);
    let in_total = if period.seconds() - harm.affected_seconds >= 1.0 { " in total" } else { "" };
    let mut text = format!(
        "{}, for {duration}{in_total} ({}).",
        incident.describe_period(period, clock),
        basis.as_str()
    );
    if !incident.is_start_known {
        text += " It may have begun earlier.";
    }
    text
}

fn describe_peak(incident: &Incident) -> String {
    match incident.find_peak() {
        (Some(share), _) if incident.may_lack_timeouts() => {
            format!("At least {} of the requests. More may have timed out.", format_percent(share))
        }
        (Some(share), basis) => format!("{} of the requests ({}).", format_percent(share), basis.as_str()),
        (None, _) => UNKNOWN.to_owned(),
    }
}

fn describe_requests(incident: &Incident) -> String {
    let sum = &incident.harm.requests;
    let errors = sum.count_errors();
    let counted = format!("{} {}", format_with_commas(errors), choose_form(errors, "error", "errors"));
    let total = match (incident.find_basis_of_requests(), incident.describe_failed_requests()) {
        (Basis::Measured, Some(count)) => return format!("{count} (measured)."),
        (Basis::Estimated, Some(count)) => format!("Estimated: {count}."),
        (Basis::Unknown, Some(count)) if incident.harm.affected.is_some() => format!("Unknown, but {count}."),
        _ => return UNKNOWN.to_owned(),
    };

    let (_, most_estimated) = sum.limit_estimate();
    let has_estimated_part = most_estimated.is_none_or(|most| most >= 1.0);
    let parts = if errors == 0 {
        "They are estimated from the rate before the fault.".to_owned()
    } else if has_estimated_part {
        format!("Servers counted {counted}. {ESTIMATED_PART}")
    } else {
        format!("Servers counted {counted}.")
    };

    let reasons = incident.list_reasons_for_limits().into_iter().map(|(_, sentence)| sentence);
    [&*total, &parts].into_iter().chain(reasons).join(" ")
}

fn describe_unserved(incident: &Incident) -> String {
    let harm = &incident.harm;
    let basis = incident.find_basis_of_time();
    if harm.unserved_share <= 0.0 {
        return describe_nothing("None", basis);
    }
    let duration = format_exact_duration(harm.unserved_seconds);
    let share = format_percent(harm.unserved_share);
    format!("For {duration}, at worst {share} of the slots ({}).", basis.as_str())
}

fn describe_keys(incident: &Incident) -> String {
    let limit = match incident.find_lost_keys() {
        (Some(0), _) => {
            " The exporter cannot count the writes of the last moment before a failover or a restart."
        }
        (Some(_), _) => " Keys that were restored later are not subtracted (estimated).",
        (None, _) => "",
    };
    incident.describe_lost_keys() + limit
}

fn describe_nothing(text: &str, basis: Basis) -> String {
    if basis == Basis::Unknown { UNKNOWN.to_owned() } else { format!("{text} ({}).", basis.as_str()) }
}
