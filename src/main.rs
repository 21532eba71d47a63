//! The program: reads the command line, and runs the command.
//!
//! Keep this crate small. It is compiled last and alone, so every user waits for each of its lines.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use clap::FromArgMatches;
use clap::parser::ValueSource;
use rce_config::{self as config, PREFIX};
use rce_daemon::cli::{self, Cli, ConfigCommand, Subcommand};
use rce_daemon::dispatch::{self, fail, print};
use rce_daemon::run::exit_code::{FAILED, INVALID, UNKNOWN};
use rce_daemon::run::{self, output};
use secrecy::SecretString;

/// A poll of a large cluster makes and frees many small values. With this allocator, it needs less CPU time than with that of the C library.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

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
            match run::reference::write_access_commands(&sources) {
                Some(commands) => print(&commands),
                None => print_page(include_str!("../docs/reference/redis-acl.md")),
            }
        }
        Some(Subcommand::Completions { shell }) => print(&cli::write_completions(*shell)),
        Some(Subcommand::Config(ConfigCommand::FromRedisExporter { arguments })) => {
            let converted = config::convert_redis_exporter(arguments, &environment("REDIS_"));
            converted.map_or_else(|error| fail(error, INVALID), |conversion| print_conversion(&conversion))
        }
        _ => run_in_runtime(&cli),
    }
}

fn print_conversion(conversion: &config::Conversion) -> ExitCode {
    for warning in &conversion.warnings {
        output::print_error(&format!("warning: {warning}"));
    }
    print(&conversion.text)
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

async fn run_command(cli: &Cli) -> ExitCode {
    let sources = cli.sources(environment(PREFIX));
    match &cli.command {
        Some(Subcommand::Repair(command)) => {
            rce_repair::run(command, &sources, find_operator_password()).await.into()
        }
        _ => dispatch::run(cli, &sources, &EXPORTED).await,
    }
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

fn print_page(markdown: &str) -> ExitCode {
    print(&run::reference::format_for_output(markdown))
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
