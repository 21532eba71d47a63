//! Memory or connections of a node reach their limit within six hours, or a certificate expires by then. `full_within_days` and
//! `cert_expiring` go on firing, so that their tickets stay open.

use super::full_within_days;
use crate::checks::connections::evaluate_certificates;
use crate::checks::prelude::*;
use rce_trackers::forecasts::WITHIN_HOURS;

pub(in crate::checks) static CHECK: Check = check! {
    code: "full_within_hours",
    severity: Severity::P2,
    hold: minutes(10),
    summary: "Limit reached within hours: a node will refuse writes or connections.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    steps.shares_steps_of: Some("memory_exhaustion"),
    metrics: &["node_full_in_seconds"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let forecasts = &context.history.forecasts;
    let mut findings = Vec::new();
    for forecast in forecasts.all.iter().filter(|forecast| forecast.is_urgent()) {
        let Some(finding) = full_within_days::build_finding(context, forecast) else { continue };
        let seconds = forecasts.project_recent_growth(forecast.usage.node, forecast.usage.resource);
        findings.push(finding.with_seconds_to_limit(seconds));
    }

    let limit = context.limits.certificate_remaining_seconds.min(WITHIN_HOURS);
    for finding in evaluate_certificates(context, limit).findings() {
        findings.push(finding.clone().in_situation("certificate_ends"));
    }
    CheckState::from_findings(findings)
}
