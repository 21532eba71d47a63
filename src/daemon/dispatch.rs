//! Runs the command of a command line: the exporter itself, or one of the commands that only read.

mod endings;
mod mistaken_seeds;
mod reports;

use std::io;
use std::process::ExitCode;

use futures_util::future::LocalBoxFuture;
use tracing_subscriber::util::SubscriberInitExt;

use crate::cli::{Capture, CheckArguments, Cli, ConfigCommand, OkToStop, Plan, Subcommand};
use crate::run::check_exporter;
use crate::run::exit_code::{FAILED, INVALID};
use crate::run::healthcheck::{OTHER_ADDRESS, Unhealthy, check_health, find_sources_of_container};
use crate::run::maintenance;
use crate::run::output::print_error;
use crate::run::slot_moves::{plan_drain, plan_rebalance};
use crate::{log, run};
use endings::answer;
use mistaken_seeds::{find_mistaken_command, find_mistaken_file};
use rce_cluster::model::log_message;
use rce_config::{self as config, Config, Sources};
use reports::{check_recorded, print_exporter_report, report};

pub use endings::{fail, print};

/// Reads the configuration and runs the command. `exported` are the files that `export` writes, by their names.
///
/// The future is boxed, because the crate that awaits it would otherwise compile all commands, the polls and the HTTP server.
pub fn run<'a>(
    cli: &'a Cli,
    sources: &'a Sources,
    exported: &'a [(&str, &str)],
) -> LocalBoxFuture<'a, ExitCode> {
    Box::pin(run_command(cli, sources, exported))
}

/// Runs the commands that need no valid configuration, and passes on the others.
async fn run_command(cli: &Cli, sources: &Sources, exported: &[(&str, &str)]) -> ExitCode {
    let config = match &cli.command {
        Some(Subcommand::Check(_) | Subcommand::OkToStop(_) | Subcommand::Plan(_)) => {
            config::load_selected(sources)
        }
        _ => config::load(sources),
    };

    if matches!(cli.command, Some(Subcommand::Check(_)))
        && let Some(message) = find_mistaken_file(&sources.seeds, &config).await
    {
        return fail(message, INVALID);
    }
    if let Ok(config) = &config
        && let Some(message) = find_mistaken_command(&sources.seeds, config.poll.timeout).await
    {
        return fail(message, INVALID);
    }
    // A running exporter and its health check print no warnings here: the exporter logs them.
    if !matches!(cli.command, None | Some(Subcommand::Serve(_) | Subcommand::Healthcheck)) {
        for warning in config.iter().flat_map(|config| &config.warnings) {
            print_error(&format!("warning: {warning}"));
        }
    }

    match (&cli.command, config) {
        (Some(Subcommand::Check(check)), config) if !check.from.is_empty() => {
            check_recorded(check, sources, config)
        }
        (Some(Subcommand::Check(CheckArguments { exporter: Some(exporter), format, .. })), _) => {
            print_exporter_report(
                check_exporter::fetch_report(exporter, cli.flags.cluster_name(), *format).await,
            )
        }
        // The running exporter may have been started before the file became invalid: then the default address is checked.
        (Some(Subcommand::Healthcheck), config) => {
            let config = find_sources_of_container(sources).map_or(config, |sources| config::load(&sources));
            match check_health(&config.map(|config| config.web).unwrap_or_default()).await {
                Ok(()) => print("healthy\n"),
                Err(error @ Unhealthy::Connection(..)) => fail(format!("{error}\n{OTHER_ADDRESS}"), FAILED),
                Err(error) => fail(error, FAILED),
            }
        }
        (Some(Subcommand::OkToStop(command @ OkToStop { exporter: Some(exporter), .. })), _) => {
            answer(maintenance::ask_exporter(exporter, cli.flags.cluster_name(), command).await)
        }
        (_, Err(errors)) => fail(errors, INVALID),
        (command, Ok(config)) => run_configured(command.as_ref(), &config, sources, exported).await,
    }
}

/// Runs a command that needs a valid configuration.
async fn run_configured(
    command: Option<&Subcommand>,
    config: &Config,
    sources: &Sources,
    exported: &[(&str, &str)],
) -> ExitCode {
    let (subscriber, log) = log::subscriber(&config.log, io::stderr);
    log.adapt_to_journal();

    let queries_nodes = !matches!(command, Some(Subcommand::Config(_) | Subcommand::Export(_)));
    if queries_nodes {
        config.read_pipes();
    }

    match command {
        Some(Subcommand::Config(ConfigCommand::Check)) => print(&format!("OK {}\n", summary(config))),
        Some(Subcommand::Check(check)) => {
            // The report has everything that the log would have, so messages are shown only on request.
            if sources.flags.contains_key("--log.level") {
                subscriber.init();
            }
            let results = run::check::check_live_nodes(config, check.format).await;
            let code = report(&results, check, &config.web);
            run::cli_password::mention_after_failed_login(&results);
            code
        }
        Some(Subcommand::Export(command)) => run::export::export(command, config, sources, exported)
            .map_or_else(|error| fail(format!("{error:#}"), FAILED), |text| print(&text)),
        Some(Subcommand::OkToStop(command)) => answer(maintenance::ok_to_stop(config, command).await),
        Some(Subcommand::Plan(Plan::Restart(plan))) => answer(maintenance::plan_restart(config, plan).await),
        Some(Subcommand::Plan(Plan::Rebalance(plan))) => answer(Ok(plan_rebalance(config, plan).await)),
        Some(Subcommand::Plan(Plan::Drain(plan))) => answer(plan_drain(config, plan).await),
        Some(Subcommand::Capture(capture)) => {
            subscriber.init();
            log::log_panics();
            write_capture(config, capture).await.unwrap_or_else(|error| log_failure(&error))
        }
        _ => serve(config, sources).await,
    }
}

/// Runs the exporter. Its log has a queue, so that a slow reader of the log cannot block it. The other commands write their log directly, so
/// that they lose no line when they exit.
async fn serve(config: &Config, sources: &Sources) -> ExitCode {
    let queue = match log::LogQueue::start(io::stderr()) {
        Ok(queue) => queue,
        Err(error) => return fail(format!("cannot start the thread of the log: {error}"), FAILED),
    };
    let writer = queue.writer();
    let (subscriber, log) = log::subscriber(&config.log, move || writer.clone());
    log.adapt_to_journal();
    subscriber.init();
    log::log_panics();

    let result = run::run(config, sources, log, queue.dropped_lines()).await;
    result.map_or_else(|error| log_failure(&error), |()| ExitCode::SUCCESS)
}

fn log_failure(error: &anyhow::Error) -> ExitCode {
    tracing::error!(event = log_message::FAILED, "{error:#}");
    ExitCode::from(FAILED)
}

async fn write_capture(config: &Config, capture: &Capture) -> anyhow::Result<ExitCode> {
    let written = run::capture::capture(config, &capture.out, capture.anonymise).await?;
    let noun = if written == 1 { "node" } else { "nodes" };
    Ok(print(&format!("{written} {noun} written to {}\n", capture.out.display())))
}

/// Clusters, number of seeds and shard, for `config check`.
fn summary(config: &Config) -> String {
    let seeds: usize = config.clusters.iter().map(|cluster| cluster.seeds.len()).sum();
    let names: Vec<&str> = config.clusters.iter().map(|cluster| &*cluster.name).collect();
    let share = config.shard.if_shared().map_or(String::new(), |shard| format!("; shard: {shard}"));
    let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    format!("clusters: {names}; seeds: {seeds}{share}")
}
