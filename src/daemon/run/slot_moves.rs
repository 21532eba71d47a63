//! The commands `plan rebalance` and `plan drain`: measure the slots and print a plan. They change nothing.

#![allow(clippy::disallowed_methods, reason = "part of the shell: waits between two polls")]

use std::io::IsTerminal;
use std::time::Duration;

use super::check::{create_pollers, poll_all};
use super::cli_password;
use super::maintenance::{MaintenanceError, Output};
use super::output::{format_json, print_error};
use crate::cli::{PlanDrain, PlanRebalance, ReportFormat};
use rce_analysis::maintenance::ok_to_stop::Answer;
use rce_analysis::maintenance::slot_moves::{Goal, MovePlan, SlotStatistics, plan_moves};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, explain_missing_cluster};
use rce_cluster::model::formats::format_seconds;
use rce_config::{Cluster, Config};
use rce_diagnosis::checks::Context;
use rce_operations::node_selection::{NodeNames, select_nodes};
use rce_output::status::move_plan;
use rce_polling::poll::{ConcurrencyLimit, Poller};
use rce_trackers::previous_poll::PreviousPoll;

/// Time limit for counting the keys of a cluster whose servers have no CLUSTER SLOT-STATS.
const KEY_COUNT_TIMEOUT: Duration = Duration::from_secs(60);

/// The poll interval is split into this many parts, and the CPU time of the slots is read after each.
const PARTS: u32 = 5;

/// The plan for one cluster, or why there is none.
type PlanResult = Result<MovePlan, String>;

/// Plans how to even out the primaries of every configured cluster.
pub async fn plan_rebalance(config: &Config, command: &PlanRebalance) -> Output {
    announce_measurement(config.poll.interval);
    let clusters = config.clusters.iter().zip(create_pollers(config, &[]));
    let plans = clusters.map(async |(cluster, mut poller)| {
        let (result, statistics) = measure(&mut poller, config.poll.interval).await;
        let plan = plan_for_cluster(cluster, &result, statistics, Goal::Even(command.by));
        (result, plan)
    });
    let plans = ConcurrencyLimit::for_clusters(config.poll.timeout).join_all(plans).await;
    print_plans(&plans, command.format)
}

/// Plans how to empty a primary, which can belong to any configured cluster.
///
/// # Errors
/// No node has this name.
pub async fn plan_drain(config: &Config, command: &PlanDrain) -> Result<Output, MaintenanceError> {
    let names = NodeNames { nodes: vec![command.node.clone()], zones: Vec::new() };
    let mut pollers = create_pollers(config, &names.nodes);
    let first_polls = poll_all(config, &mut pollers).await;

    let mut silent = Vec::new();
    for (cluster, mut poller, first) in itertools::izip!(&config.clusters, pollers, first_polls) {
        if select_nodes(&first.view, &names).members.is_empty() {
            if let Some(why) = explain_missing_cluster(&first.view) {
                silent.push((first, Err(why)));
            }
            continue;
        }

        announce_measurement(config.poll.interval);
        let (result, statistics) = measure(&mut poller, config.poll.interval).await;
        let plan = find_primary(&result.view, &names)
            .and_then(|id| plan_for_cluster(cluster, &result, statistics, Goal::Drain(id)));
        return Ok(print_plans(&[(result, plan)], command.format));
    }

    if !silent.is_empty() {
        return Ok(print_plans(&silent, command.format));
    }
    Err(MaintenanceError::UnknownNodes(format!("node {}", command.node)))
}

/// Shows a person at a terminal why the plan takes a moment. Programs get only the plan.
fn announce_measurement(interval: Duration) {
    if std::io::stdout().is_terminal() {
        print_error(&format!(
            "Measuring the load of the slots for {} ...",
            format_seconds(interval.as_secs_f64())
        ));
    }
}

/// The one primary with this name.
fn find_primary(view: &ClusterView, names: &NodeNames) -> Result<NodeId, String> {
    let selected = select_nodes(view, names).members.into_iter().filter_map(|index| view.members.get(index));
    match selected.collect::<Vec<_>>()[..] {
        [node] if node.is_primary() => Ok(node.id),
        [node] => Err(format!("{} is a replica and owns no slots", node.label)),
        _ => Err("the name belongs to several nodes: wanted host:port or the node id".to_owned()),
    }
}

fn plan_for_cluster(
    cluster: &Cluster,
    result: &PollResult,
    statistics: Result<SlotStatistics, String>,
    goal: Goal,
) -> PlanResult {
    let previous = PreviousPoll::default();
    let view = &result.view;
    let history = &result.history;
    let interval = result.interval;
    let context = Context::new(view, &previous, history, &cluster.limits, &cluster.expect, interval, &[]);
    plan_moves(&context, &statistics?, goal)
}

/// Polls a cluster twice, one interval apart, and measures its slots. The statistics are an error if a node did not reply.
async fn measure(poller: &mut Poller, interval: Duration) -> (PollResult, Result<SlotStatistics, String>) {
    let first_poll = poller.poll().await;
    let first = match poller.query_slot_statistics(&first_poll.view).await {
        Ok(statistics) => statistics,
        Err(error) => return (first_poll, Err(error)),
    };

    let members = first_poll.view.members.iter();
    let mut owners = members.filter(|member| member.is_primary() && !member.slots.is_empty());
    let mut between = Vec::new();
    if owners.all(|member| member.target.as_ref().is_some_and(|target| first.contains_key(target))) {
        let parts = if first.values().flatten().any(|stat| stat.cpu_micros.is_some()) { PARTS } else { 1 };
        for _ in 1..parts {
            tokio::time::sleep(interval / parts).await;
            // An error is ignored here, because a node that has stopped replying fails the last reading, too.
            between.extend(poller.query_slot_statistics(&first_poll.view).await);
        }
        tokio::time::sleep(interval / parts).await;
    } else {
        tokio::join!(poller.count_all_keys(KEY_COUNT_TIMEOUT), tokio::time::sleep(interval));
    }

    let last = poller.query_slot_statistics(&first_poll.view).await;
    (poller.poll().await, last.map(|last| SlotStatistics { first, last, between }))
}

fn print_plans(plans: &[(PollResult, PlanResult)], format: ReportFormat) -> Output {
    cli_password::mention_after_failed_login(plans.iter().map(|(result, _)| result));

    let texts = plans.iter().map(|(result, plan)| match (plan, format) {
        (Ok(plan), ReportFormat::Text | ReportFormat::Brief) => {
            move_plan::render_text(&result.cluster, plan, &result.view)
        }
        (Ok(plan), ReportFormat::Json) => format_json(&move_plan::render_json(&result.cluster, plan)),
        (Err(reason), ReportFormat::Text | ReportFormat::Brief) => {
            format!("{}: no plan: {reason}\n", result.cluster)
        }
        (Err(reason), ReportFormat::Json) => {
            format_json(&move_plan::render_missing_plan(&result.cluster, reason))
        }
    });
    let text = texts.collect::<Vec<_>>().join("\n");

    let verdict = if plans.iter().any(|(_, plan)| plan.is_err()) {
        Answer::CannotTell
    } else if plans.iter().flat_map(|(_, plan)| plan).any(|plan| plan.obstacle.is_some()) {
        Answer::No
    } else {
        Answer::Yes
    };
    Output { text, verdict }
}
