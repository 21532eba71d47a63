//! The commands `ok-to-stop` and `plan restart`: query the nodes, or ask a running exporter, and print the answer.

#![allow(clippy::disallowed_methods, reason = "part of the shell: waits between two polls")]

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use url::Url;

use super::check::{create_pollers, poll_all};
use super::http_client::{self, HttpResponse, encode};
use super::known_names::fetch_names;
use super::{cli_password, exit_code, output};
use crate::cli::{OkToStop, PlanRestart, ReportFormat};
use rce_analysis::maintenance::named_nodes::{name_nodes_in_plan, needs_names};
use rce_analysis::maintenance::ok_to_stop::{Answer, StopAnswer, StopSimulation};
use rce_analysis::maintenance::restart_plan::{self, RestartPlan};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{Member, explain_missing_cluster};
use rce_cluster::model::formats::join_first;
use rce_config::Config;
use rce_diagnosis::advice::Reader;
use rce_operations::node_selection::{NodeNames, select_nodes};
use rce_operations::nodes::is_host_name;
use rce_output::status::{restart_plan as restart_report, stop_answer};

/// What a command prints, and its verdict.
pub struct Output {
    /// The text.
    pub text: String,
    /// The verdict, from which the exit code is made.
    pub verdict: Answer,
}

/// Why a command has no answer.
#[derive(Debug, thiserror::Error)]
pub enum MaintenanceError {
    /// Names that no node has.
    #[error(
        "not found: {0}. Wanted host:port, a host, a node id or a pod name; or a zone of INFO availability_zone"
    )]
    UnknownNodes(String),
    /// The exporter has no cluster of the given name.
    #[error("the exporter has no cluster {name:?}, only: {}", join_first(.known, 10))]
    UnknownCluster { name: String, known: Vec<String> },
    /// The exporter cannot be asked.
    #[error("{0}")]
    Exporter(String),
    /// The output cannot be written. The value is the exit code.
    #[error("the output cannot be written")]
    Output(u8),
}

/// Polls every configured cluster once and answers whether the nodes may be stopped.
///
/// # Errors
/// A name belongs to no node.
pub async fn ok_to_stop(config: &Config, command: &OkToStop) -> Result<Output, MaintenanceError> {
    let names = command.names();
    let mut results = poll_all(config, &mut create_pollers(config, &names.nodes)).await;
    cli_password::mention_after_failed_login(&results);
    if command.nodes.iter().any(|name| is_host_name(name)) && !list_unknown(&results, &names).is_empty() {
        for result in &mut results {
            let known = fetch_names(&config.web, &result.cluster).await;
            Arc::make_mut(&mut result.view).add_known_names(&known);
        }
    }

    let answers = answer_for_clusters(&results, &names)?;
    let texts = answers.iter().map(|(result, answer)| match command.format {
        ReportFormat::Text | ReportFormat::Brief => {
            stop_answer::render_text_with_names(&result.cluster, answer, &result.view)
        }
        ReportFormat::Json => {
            let polled_at = Some(result.view.wall_time().as_seconds());
            output::format_json(&stop_answer::render_json(&result.cluster, answer, polled_at))
        }
    });
    let text = texts.collect::<Vec<_>>().join("\n");
    Ok(Output { text, verdict: worst(answers.iter().map(|(_, answer)| answer.verdict())) })
}

/// Answers for every cluster that has one of the nodes: several clusters can share a host.
fn answer_for_clusters<'a>(
    results: &'a [PollResult],
    names: &NodeNames,
) -> Result<Vec<(&'a PollResult, StopAnswer)>, MaintenanceError> {
    let unknown = list_unknown(results, names);
    let mut answers = Vec::new();
    if !unknown.is_empty() {
        // An unknown node may belong to a cluster that could not be read.
        for result in results {
            if let Some(why) = explain_missing_cluster(&result.view) {
                answers.push((result, StopAnswer::cannot_tell(why)));
            }
        }
        if answers.is_empty() {
            return Err(MaintenanceError::UnknownNodes(unknown.join(", ")));
        }
    }

    for result in results {
        let members = select_nodes(&result.view, names).members;
        if !members.is_empty() {
            answers.push((result, StopSimulation::new(result).stop(&members)));
        }
    }
    Ok(answers)
}

/// The names that no node of any cluster has.
fn list_unknown(results: &[PollResult], names: &NodeNames) -> Vec<String> {
    let selections: Vec<_> = results.iter().map(|result| select_nodes(&result.view, names)).collect();
    let mut unknown = selections.first().map_or_else(Vec::new, |selection| selection.unknown.clone());
    unknown.retain(|name| selections.iter().all(|selection| selection.unknown.contains(name)));
    unknown
}

/// Combines answers: no if any is no, yes if all are yes, and otherwise "cannot tell".
fn worst(verdicts: impl Iterator<Item = Answer>) -> Answer {
    verdicts
        .max_by_key(|verdict| (*verdict == Answer::No, *verdict != Answer::Yes))
        .unwrap_or(Answer::CannotTell)
}

/// Asks a running exporter whether the nodes may be stopped: about one cluster, or about all that it polls.
///
/// # Errors
/// The exporter does not answer, or knows no such node.
pub async fn ask_exporter(
    exporter: &Url,
    cluster: Option<&str>,
    command: &OkToStop,
) -> Result<Output, MaintenanceError> {
    let clusters = match cluster {
        Some(name) => vec![name.to_owned()],
        None => cluster_names(exporter).await?,
    };

    let names = command.nodes.iter().map(|node| ("node", node));
    let names = names.chain(command.zones.iter().map(|zone| ("zone", zone)));
    let query: Vec<String> = names.map(|(key, value)| format!("{key}={}", encode(value))).collect();
    let accept = match command.format {
        ReportFormat::Text | ReportFormat::Brief => "text/plain",
        ReportFormat::Json => "application/json",
    };

    let mut texts = Vec::new();
    let mut verdicts = Vec::new();
    let mut unknown = Vec::new();
    for name in clusters {
        let path = format!("/api/v1/clusters/{}/ok-to-stop?{}", encode(&name), query.join("&"));
        let response = ask(exporter, &path, accept).await?;
        if response.status == 404 {
            unknown.push(response.excerpt().trim_start_matches("404: ").to_owned());
            continue;
        }

        let Some((verdict, text)) = parse_answer(&response, command.format) else {
            return Err(MaintenanceError::Exporter(response.explain(exporter, "answer")));
        };
        verdicts.push(verdict);
        texts.push(text.to_owned());
    }

    if texts.is_empty() {
        // The status 404 can also mean a wrong path, another program, or a wrong name of the cluster.
        if let Some(name) = cluster {
            let known = cluster_names(exporter).await?;
            if !known.iter().any(|known| known == name) {
                return Err(MaintenanceError::UnknownCluster { name: name.to_owned(), known });
            }
        }
        return Err(MaintenanceError::UnknownNodes(unknown.join("; ")));
    }
    Ok(Output { text: texts.join("\n"), verdict: worst(verdicts.into_iter()) })
}

/// Returns the verdict and the text of a response, if its body has the same verdict as its status. The status alone is not enough,
/// because many web servers reply 200 to any path.
fn parse_answer(response: &HttpResponse, format: ReportFormat) -> Option<(Answer, &str)> {
    #[derive(Deserialize)]
    struct AnswerBody<'a> {
        ok_to_stop: &'a str,
    }

    let verdict = match response.status {
        200 => Answer::Yes,
        409 => Answer::No,
        503 => Answer::CannotTell,
        _ => return None,
    };

    let text = str::from_utf8(&response.body).ok()?;
    let is_confirmed = match format {
        ReportFormat::Text | ReportFormat::Brief => text.starts_with(stop_answer::begin_text(verdict)),
        ReportFormat::Json => {
            serde_json::from_str::<AnswerBody<'_>>(text).ok()?.ok_to_stop == verdict.as_str()
        }
    };
    is_confirmed.then_some((verdict, text))
}

async fn cluster_names(exporter: &Url) -> Result<Vec<String>, MaintenanceError> {
    #[derive(Deserialize)]
    struct ClustersBody {
        clusters: Vec<NamedCluster>,
    }

    #[derive(Deserialize)]
    struct NamedCluster {
        name: String,
    }

    let response = ask(exporter, "/api/v1/clusters", "application/json").await?;
    let Ok(ClustersBody { clusters }) = serde_json::from_slice(&response.body) else {
        return Err(MaintenanceError::Exporter(response.explain(exporter, "list of clusters")));
    };
    Ok(clusters.into_iter().map(|cluster| cluster.name).collect())
}

async fn ask(exporter: &Url, path: &str, accept: &str) -> Result<HttpResponse, MaintenanceError> {
    http_client::get(exporter, path, accept).await.map_err(MaintenanceError::Exporter)
}

/// Plans the restart of every configured cluster. With `--watch` it prints every change until all nodes are restarted.
///
/// # Errors
/// No node has one of the zones, or the output cannot be written.
pub async fn plan_restart(config: &Config, command: &PlanRestart) -> Result<Output, MaintenanceError> {
    let mut pollers = create_pollers(config, &[]);
    let mut results = poll_all(config, &mut pollers).await;
    cli_password::mention_after_failed_login(&results);
    let names = NodeNames { nodes: Vec::new(), zones: command.zones.clone() };
    let missing = Vec::from_iter(results.iter().filter_map(|result| explain_missing_cluster(&result.view)));
    if missing.is_empty()
        && let Some(zone) = list_unknown(&results, &names).into_iter().next()
    {
        return Err(MaintenanceError::UnknownNodes(zone));
    }
    // The reasons also go to standard error, because JSON is usually read by a script, and the operator would not see them.
    if matches!(command.format, ReportFormat::Json) {
        for why in &missing {
            output::print_error(&format!("no plan: {why}"));
        }
    }

    let started: Vec<_> = results.iter().map(processes).collect();
    let mut printed = String::new();
    loop {
        let mut plans = Vec::new();
        for (result, started) in results.iter().zip(&started) {
            plans.push((result, plan_remaining(result, command, &names, started)));
        }
        let verdict = worst(plans.iter().map(|(_, plan)| plan.verdict()));
        let text = render(&plans, command);
        let is_finished = plans.iter().all(|(_, plan)| *plan == RestartPlan::default());
        if !command.watch || !missing.is_empty() || is_finished {
            return Ok(Output { text, verdict });
        }

        if text != printed {
            match output::print(&text, 0, exit_code::UNKNOWN) {
                0 => printed = text,
                code => return Err(MaintenanceError::Output(code)),
            }
        }

        tokio::time::sleep(config.poll.interval).await;
        results = poll_all(config, &mut pollers).await;
    }
}

fn render(plans: &[(&PollResult, RestartPlan)], command: &PlanRestart) -> String {
    let texts = plans.iter().map(|(result, plan)| match command.format {
        ReportFormat::Text | ReportFormat::Brief => render_for_person(result, plan.clone(), command.watch),
        ReportFormat::Json => {
            let plan = name_nodes_in_plan(plan.clone(), &result.view, Reader::Program);
            output::format_json(&restart_report::render_json(&result.cluster, &plan, &result.view))
        }
    });
    texts.collect::<Vec<_>>().join("\n")
}

fn render_for_person(result: &PollResult, plan: RestartPlan, is_watched: bool) -> String {
    let PollResult { cluster, view, .. } = result;
    let plan = name_nodes_in_plan(plan, view, Reader::Person);
    if is_watched && !view.members.is_empty() {
        return stop_answer::add_host_names(&restart_report::render_next_step(cluster, &plan), view);
    }
    let text = stop_answer::add_host_names(&restart_report::render_text(cluster, &plan), view);
    match view.operator.describe_login() {
        Some(login) if !plan.steps.is_empty() && needs_names(view, Reader::Person) => {
            format!("{text}\n{login}\n")
        }
        _ => text,
    }
}

/// The process of each node, by `run_id`; `None` if it did not reply.
type Processes = BTreeMap<NodeId, Option<String>>;

fn processes(result: &PollResult) -> Processes {
    result.view.members.iter().map(|member| (member.id, run_id(member))).collect()
}

fn run_id(member: &Member) -> Option<String> {
    member.snapshot.as_deref()?.run_id().map(str::to_owned)
}

/// Plans the restart of the chosen nodes, without those that were restarted since the first poll.
fn plan_remaining(
    result: &PollResult,
    command: &PlanRestart,
    names: &NodeNames,
    started: &Processes,
) -> RestartPlan {
    let all = (0..result.view.members.len()).collect();
    let mut chosen = if names.zones.is_empty() { all } else { select_nodes(&result.view, names).members };
    if let Some(version) = &command.below_version {
        return restart_plan::plan_restart_below(result, &chosen, version);
    }

    chosen.retain(|index| {
        let member = &result.view.members[*index];
        let process = run_id(member);
        process.is_none() || started.get(&member.id) == Some(&process)
    });
    restart_plan::plan_restart(result, &chosen)
}
