//! The program: reads command line and configuration, sets up logging, and runs the command.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::FromArgMatches;
use clap::parser::ValueSource;
use rce_analysis::paste::PasteResult;
use rce_analysis::poll_result::{AnalysisSettings, PollResult};
use rce_cluster::model::address::Address;
use rce_cluster::model::log_message;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_daemon::cli::{
    self, Capture, CheckArguments, Cli, ConfigCommand, OkToStop, Plan, ReportFormat, Subcommand,
};
use rce_daemon::run::check_exporter::{self, ExporterReport, ReportError};
use rce_daemon::run::exit_code::{self, FAILED, INVALID, UNKNOWN};
use rce_daemon::run::healthcheck::{OTHER_ADDRESS, Unhealthy, check_health, find_sources_of_container};
use rce_daemon::run::maintenance::{self, MaintenanceError, Output};
use rce_daemon::run::output::{self, print_error};
use rce_daemon::run::pasted_files;
use rce_daemon::run::slot_moves::{plan_drain, plan_rebalance};
use rce_daemon::{log, run};
use rce_output::status::check_report::{self, TextOptions, Verdict};
use rce_polling::config::{self, Config, ConfigErrors, PREFIX, Sources};
use rce_polling::dns::Resolver;
use rce_polling::poll;
use secrecy::SecretString;
use tracing_subscriber::util::SubscriberInitExt;

/// The files of the repository that `export` writes, by their names there.
const EXPORTED: [(&str, &str); 8] = [
    ("rules/health.rules.yml", include_str!("../alerts/health.rules.yml")),
    ("rules/exporter.rules.yml", include_str!("../alerts/exporter.rules.yml")),
    ("alertmanager.yml", include_str!("../alerts/alertmanager.example.yml")),
    ("dashboards/fleet.json", include_str!("../dashboards/fleet.json")),
    ("dashboards/cluster.json", include_str!("../dashboards/cluster.json")),
    ("dashboards/node.json", include_str!("../dashboards/node.json")),
    (run::export::PROMETHEUS, include_str!("../deploy/prometheus/one.yml")),
    (run::export::MIGRATION, include_str!("../alerts/migration/redis-exporter.rules.yml")),
];

/// The flag with which `scripts/deb` gets the manual pages. It is not for users, so it is no part of [`Cli`], from which the help, the
/// completions and the reference are made.
const MANUAL_FLAG: &str = "--write-manual-pages";

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    if let [flag, directory] = arguments.as_slice()
        && flag == MANUAL_FLAG
    {
        return write_manual_pages(Path::new(directory));
    }

    let matches = match Cli::definition().try_get_matches() {
        Ok(matches) => matches,
        // `--help` and `--version` are errors for clap too.
        Err(error) => return print_usage(error),
    };
    let mut cli = match Cli::from_arg_matches(&matches) {
        Ok(cli) => cli,
        Err(error) => return print_usage(error),
    };

    if let Some(Subcommand::Check(check)) = &mut cli.command {
        // `check -` is short for `check --from -`.
        check.from.extend(check.seeds.seeds.extract_if(.., |seed| seed == "-").map(Into::into));

        let source = matches.subcommand().and_then(|(_, flags)| flags.value_source("format"));
        check.format = run::check::choose_format(check, source == Some(ValueSource::CommandLine));
    }

    match &cli.command {
        Some(Subcommand::Metrics) => print_page(include_str!("../docs/reference/metrics.md")),
        Some(Subcommand::Checks) => {
            let sources = cli.sources(environment(PREFIX));
            run::reference::describe_checks(include_str!("../docs/reference/alerts.md"), &sources)
                .map_or_else(|errors| fail(errors, INVALID), |page| print_page(&page))
        }
        Some(Subcommand::Access) => {
            let sources = cli.sources(environment(PREFIX));
            print_page(&run::reference::describe_access(
                include_str!("../docs/reference/redis-acl.md"),
                &sources,
            ))
        }
        Some(Subcommand::Completions { shell }) => print(&cli::write_completions(*shell)),
        Some(Subcommand::Config(ConfigCommand::FromRedisExporter { arguments })) => {
            let converted = config::convert_redis_exporter(arguments, &environment("REDIS_"));
            converted.map_or_else(|error| fail(error, INVALID), |text| print(&text))
        }
        _ => run_in_runtime(&cli),
    }
}

/// Writes one manual page for each command into an existing directory.
fn write_manual_pages(directory: &Path) -> ExitCode {
    let program = Cli::definition().disable_help_subcommand(true);
    match clap_mangen::generate_to(program, directory) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            fail(format!("cannot write the manual pages to {}: {error}", directory.display()), FAILED)
        }
    }
}

/// Runs a command in the runtime of async tasks, with as many open files as the system allows.
fn run_in_runtime(cli: &Cli) -> ExitCode {
    run::open_files_limit::raise_limit();
    // The runtime has one thread. Polls mostly wait for sockets, and moving them between threads costs more than the work itself.
    let error = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let code = runtime.block_on(run_command(cli));
            // The shutdown does not wait for blocking tasks, such as the comparison of a password with its hash.
            runtime.shutdown_background();
            return code;
        }
        Err(error) => format!("cannot start the runtime: {error}"),
    };

    match cli.command {
        Some(Subcommand::Check(_) | Subcommand::OkToStop(_) | Subcommand::Plan(_)) => fail(error, UNKNOWN),
        _ => fail(error, FAILED),
    }
}

/// Reads the configuration and runs the command. Some commands need no valid configuration.
async fn run_command(cli: &Cli) -> ExitCode {
    let sources = cli.sources(environment(PREFIX));
    let config = match &cli.command {
        Some(Subcommand::Repair(command)) => {
            return rce_repair::run(command, &sources, find_operator_password()).await.into();
        }
        Some(Subcommand::Check(_) | Subcommand::OkToStop(_) | Subcommand::Plan(_)) => {
            config::load_selected(&sources)
        }
        _ => config::load(&sources),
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
            check_recorded(check, &sources, config)
        }
        (Some(Subcommand::Check(CheckArguments { exporter: Some(exporter), format, .. })), _) => {
            print_exporter_report(
                check_exporter::fetch_report(exporter, cli.flags.cluster_name(), *format).await,
            )
        }
        // The running exporter may have been started before the file became invalid: then the default address is checked.
        (Some(Subcommand::Healthcheck), config) => {
            let config = find_sources_of_container(&sources).map_or(config, |sources| config::load(&sources));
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
        (command, Ok(config)) => run_configured(command.as_ref(), &config, &sources).await,
    }
}

/// Runs a command that needs a valid configuration.
async fn run_configured(command: Option<&Subcommand>, config: &Config, sources: &Sources) -> ExitCode {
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
        Some(Subcommand::Export(command)) => run::export::export(command, config, sources, &EXPORTED)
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

/// Runs the exporter. Only its log has a queue: a command that ends by itself waits for its reader, and so loses no line.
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

/// Explains a word among the seeds that people take for a command, unless it is the name of a host. All other names are
/// tried again in every poll, because some can be resolved only later.
async fn find_mistaken_command(seeds: &[String], timeout: Duration) -> Option<String> {
    for seed in seeds {
        let Some(message) = cli::explain_mistaken_command(seed) else { continue };
        if !try_to_resolve(seed, timeout).await {
            return Some(message);
        }
    }
    None
}

/// Explains a seed of `check` that names a file or a folder, unless it is also an address. A Unix socket is neither of them.
async fn find_mistaken_file(seeds: &[String], config: &Result<Config, ConfigErrors>) -> Option<String> {
    for seed in seeds {
        let path = Path::new(seed);
        if !path.is_file() && !path.is_dir() {
            continue;
        }

        let advice = format!("to check the content of {seed}, run `check --from {}`", quote_for_shell(seed));
        let timeout = match config {
            Ok(config) => config.poll.timeout,
            Err(errors) => return Some(format!("{}\n{advice}", errors.to_string().trim_end())),
        };

        let has_port = seed.contains(':');
        if path.is_absolute() || !(has_port || try_to_resolve(seed, timeout).await) {
            return Some(format!("found a path, wanted the address of a node as HOST:PORT: {advice}"));
        }
    }
    None
}

/// Looks up `name`, and returns whether it is the name of a host.
async fn try_to_resolve(name: &str, timeout: Duration) -> bool {
    let address = Address::new(name, 0);
    let resolved = tokio::time::timeout(timeout, Resolver::system().resolve(&address)).await;
    matches!(resolved, Ok(Ok(_)))
}

/// Prints help, version or a usage error.
fn print_usage(error: clap::Error) -> ExitCode {
    let arguments: Vec<String> =
        std::env::args_os().map(|text| text.to_string_lossy().into_owned()).collect();
    let error = cli::revise_usage_error(error, &arguments);
    let written = error.print().and_then(|()| io::stdout().flush());
    // If standard error cannot be written to, there is no other place to report that.
    ExitCode::from(if error.use_stderr() {
        INVALID
    } else {
        output::exit_code_after_writing(written, 0, FAILED)
    })
}

fn fail(error: impl ToString, code: u8) -> ExitCode {
    print_error(&error.to_string());
    ExitCode::from(code)
}

fn print(text: &str) -> ExitCode {
    ExitCode::from(output::print(text, 0, FAILED))
}

fn print_page(markdown: &str) -> ExitCode {
    print(&run::reference::format_for_output(markdown))
}

/// Prints the answer of a command about maintenance. Its exit code is 0 for yes, 1 for no, 3 if it cannot tell.
fn answer(result: Result<Output, MaintenanceError>) -> ExitCode {
    match result {
        Ok(Output { text, verdict }) => output::print(&text, exit_code::of_answer(verdict), UNKNOWN).into(),
        Err(MaintenanceError::Output(code)) => ExitCode::from(code),
        Err(error @ (MaintenanceError::UnknownNodes(_) | MaintenanceError::UnknownCluster { .. })) => {
            fail(error, INVALID)
        }
        Err(error @ MaintenanceError::Exporter(_)) => fail(error, UNKNOWN),
    }
}

/// Runs the checks on recorded or pasted replies. That needs no configuration; if there is one, the settings of its first cluster are
/// used.
fn check_recorded(
    check: &CheckArguments,
    sources: &Sources,
    config: Result<Config, ConfigErrors>,
) -> ExitCode {
    let web = config.as_ref().map(|config| config.web.clone()).unwrap_or_default();
    let setup = match config {
        Ok(config) => {
            config.clusters.first().map(|cluster| poll::analysis_settings(cluster, config.poll.interval))
        }
        Err(errors) if sources.file.is_some() || !sources.seeds.is_empty() => return fail(errors, INVALID),
        Err(_) => None,
    };
    let setup = setup
        .unwrap_or_else(|| AnalysisSettings { cluster: "default".into(), ..AnalysisSettings::default() });

    let reported = pasted_files::are_captures(&check.from).and_then(|are_captures| {
        if are_captures {
            let result = run::check::check_captures(&setup, &check.from)?;
            Ok(report(result.as_slice(), check, &web))
        } else {
            let result = pasted_files::check_pastes(&setup, &check.from)?;
            Ok(report_paste(&result, check, &web))
        }
    });
    reported.unwrap_or_else(|error| fail(format!("{error:#}"), INVALID))
}

fn report_paste(paste: &PasteResult, check: &CheckArguments, web: &config::Web) -> ExitCode {
    let options = run::check::choose_text_options(web, false);
    let text = match check.format {
        ReportFormat::Brief => run::check::choose_brief_options(options.clone()).render_paste(paste),
        ReportFormat::Text => check_report::render_paste_text(paste, &options),
        ReportFormat::Json => output::format_json(&check_report::render_paste_json(paste)),
    };
    print_report(&text, &options, check_report::compute_paste_verdict(paste))
}

fn report(results: &[PollResult], check: &CheckArguments, web: &config::Web) -> ExitCode {
    let options = run::check::choose_text_options(web, check.from.is_empty());
    let text = match check.format {
        ReportFormat::Brief => run::check::choose_brief_options(options.clone()).render(results.iter()),
        ReportFormat::Text => options.render(results.iter()),
        ReportFormat::Json => output::format_json(&check_report::render_json(results.iter())),
    };
    print_report(
        &text,
        &options,
        check_report::worst_verdict(results.iter().map(check_report::compute_verdict)),
    )
}

fn print_exporter_report(report: Result<ExporterReport, ReportError>) -> ExitCode {
    match report {
        Ok(ExporterReport { text, verdict }) => {
            output::print_with_colours(&text, exit_code::of_check(verdict), UNKNOWN).into()
        }
        Err(error @ ReportError::UnknownCluster(_)) => fail(error, INVALID),
        Err(error @ ReportError::Exporter(_)) => fail(error, UNKNOWN),
    }
}

fn print_report(text: &str, options: &TextOptions, verdict: Verdict) -> ExitCode {
    let print = if options.has_colours { output::print_with_colours } else { output::print };
    // If the report cannot be written, the exit code must not claim a result.
    ExitCode::from(print(text, exit_code::of_check(verdict), UNKNOWN))
}

async fn write_capture(config: &Config, capture: &Capture) -> anyhow::Result<ExitCode> {
    let written = run::capture::capture(config, &capture.out, capture.anonymise).await?;
    let noun = if written == 1 { "node" } else { "nodes" };
    Ok(print(&format!("{written} {noun} written to {}\n", capture.out.display())))
}

/// The environment variables that begin with `prefix`, and the directories that systemd provides. Values that are not UTF-8
/// are left out.
fn environment(prefix: &str) -> BTreeMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .filter(|(name, _)| {
            name.starts_with(prefix) || ["CREDENTIALS_DIRECTORY", "STATE_DIRECTORY"].contains(&name.as_str())
        })
        .collect()
}

/// The password that `redis-cli` or `valkey-cli` would use.
fn find_operator_password() -> Option<SecretString> {
    let value = std::env::var_os(run::cli_password::find_variable()?)?;
    value.into_string().ok().map(SecretString::from)
}

/// Clusters, number of seeds and shard, for `config check`.
fn summary(config: &Config) -> String {
    let seeds: usize = config.clusters.iter().map(|cluster| cluster.seeds.len()).sum();
    let names: Vec<&str> = config.clusters.iter().map(|cluster| &*cluster.name).collect();
    let share = config.shard.if_shared().map_or(String::new(), |shard| format!("; shard: {shard}"));
    let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    format!("clusters: {names}; seeds: {seeds}{share}")
}
