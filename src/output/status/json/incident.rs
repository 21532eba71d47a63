//! An incident in the JSON API.

use serde_json::{Value as Json, json};

use super::check_report::changes_to_json;
use crate::status::ClusterStatus;
use crate::status::facts::paths::find_incident_path;
use rce_analysis::incidents::{Basis, Incident, Period, Timeline};
use rce_cluster::model::time::{MonotonicTime, Now};

pub(super) fn incident_to_json(incident: &Incident, status: &ClusterStatus<'_>) -> Json {
    let now = status.now;
    let harm = &incident.harm;
    let worst = &incident.worst;
    let time = |at| to_seconds(at, now);

    let time_basis = incident.find_basis_of_time();
    let clients_basis = incident.find_basis_of_clients();
    let requests_basis = incident.find_basis_of_requests();
    let is_time_known = time_basis != Basis::Unknown;
    let are_clients_known = clients_basis != Basis::Unknown;

    let (peak, peak_basis) = incident.find_peak();
    let (lost_keys, keys_basis) = incident.find_lost_keys();
    let affected = harm.find_affected_clients();
    let (least_estimate, most_estimate) = harm.requests.limit_estimate();
    // Without the duration of the failures, their number has no upper limit.
    let round_upper_limit =
        |most: Option<f64>| if are_clients_known { most.map(|most| most.round() as u64) } else { None };

    let periods = |all: &[Period]| {
        Json::from_iter(all.iter().map(|it| json!({ "from": time(it.from), "until": time(it.until) })))
    };
    let first_alert = incident.first_alert.as_ref();
    let chart = incident.to_shown_chart();
    let ratios = chart.points.iter().map(|point| point.map(|share| (f64::from(share) * 1e4).round() / 1e4));
    let follow_ups = incident.follow_ups.list_due().into_iter().map(|step| {
        json!({ "at": time(step.at), "check": step.check, "text": step.text, "shown_commands": step.commands, "done": step.is_done })
    });

    json!({
        "id": incident.id.to_string(),
        "severity": incident.severity.as_str(),
        "summary": incident.describe(now.wall_clock),
        "page": find_incident_path(status, incident),
        "started_at": time(incident.started_at),
        "start_known": incident.is_start_known,
        "ended_at": incident.ended_at.map(time),
        "end_known": incident.ended_at.map(|_| incident.is_end_known),
        "first_alert": first_alert.map(|it| json!({ "at": time(it.at), "check": it.check, "severity": it.severity.as_str() })),
        "worst_moment": { "at": time(worst.at), "check": worst.check, "summary": worst.summary },
        "changes": changes_to_json(&incident.changes),
        "clients_affected": {
            "from": affected.map(|period| time(period.from)),
            "until": affected.map(|period| time(period.until)),
            "seconds": are_clients_known.then(|| affected.map_or(0.0, |_| harm.affected_seconds.round())),
            "basis": clients_basis.as_str(),
        },
        "failed_requests": {
            "count": incident.count_failed_requests(),
            "at_least": harm.requests.least.round() as u64,
            "at_most": round_upper_limit(harm.requests.most()),
            "basis": requests_basis.as_str(),
            "counted_errors": harm.requests.count_errors(),
            "estimated": {
                "at_least": least_estimate.round() as u64,
                "at_most": round_upper_limit(most_estimate),
            },
            "reasons_for_limits": incident.list_reasons_for_limits().iter().map(|(name, _)| *name).collect::<Json>(),
        },
        "peak": { "failed_ratio": peak, "basis": peak_basis.as_str() },
        "slots_not_served": {
            "seconds": is_time_known.then_some(harm.unserved_seconds.round()),
            "slots_ratio": is_time_known.then_some(harm.unserved_share),
            "basis": time_basis.as_str(),
        },
        "lost_keys": { "count": lost_keys, "basis": keys_basis.as_str() },
        "lost_writes": (incident.lost_writes > 0).then_some(incident.lost_writes),
        "exporter_away": periods(&incident.absences),
        "not_observed": periods(&harm.unobserved),
        "changes_before": timeline_to_json(&incident.changes_before, now),
        "events": timeline_to_json(&incident.events, now),
        "omitted_events": incident.changes_before.omitted + incident.events.omitted,
        "follow_ups": { "steps": follow_ups.collect::<Json>(), "complete": !incident.follow_ups.is_incomplete },
        "chart": { "start": time(chart.start), "step_seconds": chart.step.as_secs_f64(), "failed_ratios": ratios.collect::<Json>() },
    })
}

fn timeline_to_json(timeline: &Timeline, now: Now) -> Json {
    let entries = timeline.entries.iter().map(|entry| {
        let (check, severity) = entry.check.as_ref().map(|(code, severity)| (code, severity.as_str())).unzip();
        json!({ "at": to_seconds(entry.at, now), "kind": entry.kind, "check": check, "severity": severity, "text": entry.text })
    });
    entries.collect()
}

fn to_seconds(at: MonotonicTime, now: Now) -> f64 {
    now.to_wall_time(at).as_seconds()
}
