//! Since its failover, a shard has had less than the limit's share of its usual commands, and the old primary has failed or
//! still redirects clients. The check is clear for shards that had
//! too few commands to tell, and for failovers that this exporter did not observe.
//!
//! The exporter must have seen at least 20 commands per second on the shard for two minutes before the failover. Commands that
//! the old primary still serves, such as `PUBLISH`, do not count as missing. The clients of the old primary are listed once per
//! failover, and once per run of `check`. Metrics and logs never name them.

use crate::checks::framework::remembered::describe_late_sight;
use crate::checks::prelude::*;
use rce_cluster::parse::client_list::RedirectedClients;
use rce_trackers::failover::FailoverTraffic;

pub(in crate::checks) static CHECK: Check = check! {
    code: "failover_traffic_missing",
    severity: Severity::P2,
    hold: minutes(3),
    summary: "Traffic missing after a failover: clients do not use the new primary.",
    question: Question::ApplicationsServed,
    evaluate: evaluate,
    inputs.extra_query: Some(ExtraQuery::RedirectedClients),
    hurts_clients: true,
    alerting.expiry: Some(|_| {
        "This finding ends when the requests return. It also ends after an hour, unless the old primary \
         still redirects clients."
            .to_owned()
    }),
    limits: &["failover_traffic_ratio", "failover_traffic_seconds"],
    metrics: &["failover_traffic_ratio"],
    uncounted_harm: UncountedHarm::AtRisk,
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let missing = context.history.failover_traffic.shards.iter().filter(|traffic| traffic.is_missing);
    let may_be_back = context.history.failover_traffic.is_returning;
    CheckState::from_findings(missing.filter_map(|traffic| build_finding(context, traffic)))
        .or_unknown(may_be_back.then_some("further polls must show whether the commands of a shard are back"))
}

fn build_finding(context: &Context<'_>, traffic: &FailoverTraffic) -> Option<Finding> {
    let new = context.view.member(traffic.new_primary)?;
    let ratio = traffic.ratio()?;
    let headline = format!(
        "{new} was promoted at {}, and {:.0} % of the shard's commands are still missing.",
        context.view.format_time(traffic.promoted_at),
        (1.0 - ratio) * 100.0
    );

    let listed = if traffic.is_redirected() { traffic.clients.clone() } else { None };
    let clients = listed.clone().and_then(Result::ok).filter(|clients| clients.count > 0);

    let mut details = String::new();
    if traffic.is_redirected() {
        let who = match clients.as_ref().map(|clients| clients.count) {
            None => "Clients still send".to_owned(),
            Some(1) => "1 client still sends".to_owned(),
            Some(count) => format!("{count} clients still send"),
        };
        details = format!("{who} commands to the old primary {}.", traffic.old_label);
    }

    let finding = Finding::new(Subject::shard(&new.shard), headline)
        .with_details(describe_late_sight(context, traffic.promoted_at))
        .with_details(details)
        .with_magnitude((1.0 - ratio) * traffic.before)
        .with_optional_evidence(RedirectedClients::EVIDENCE, clients.map(|clients| clients.to_string()))
        .with_optional_evidence("clients_not_listed", listed.and_then(Result::err))
        .with_evidence("commands_before", PerSecond(traffic.before))
        .with_evidence("commands_now", PerSecond(traffic.now?))
        .with_evidence("share", Ratio(ratio))
        .with_evidence("limit", Ratio(context.limits.failover_traffic_ratio))
        .with_evidence("old_primary", &traffic.old_label)
        .with_optional_evidence("moved", traffic.redirects.map(PerSecond))
        .with_nodes(role::PRIMARY, [new])
        .with_nodes("OLD", context.view.member(traffic.old_primary))
        .in_situation(if traffic.is_redirected() { "clients_at_old_primary" } else { "clients_absent" });
    Some(finding)
}
