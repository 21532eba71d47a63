//! Defines the command line: commands, flags and their help texts.

mod completions;
mod examples;
mod export;
mod exporter_address;
mod help;
mod maintenance;
mod mistaken_commands;
mod usage_error;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Command, CommandFactory, Parser};

pub use completions::{CompletedShell, write_completions};
pub use export::Export;
pub use export::{ReceiverArguments, Scrape};
use exporter_address::parse_exporter_address;
pub use maintenance::{OkToStop, Plan, PlanDrain, PlanRebalance, PlanRestart};
pub use mistaken_commands::explain_mistaken_command;
use mistaken_commands::parse_seed;
use rce_cluster::model::address::{SEPARATE_PORT, is_port};
use rce_config::{Sources, split_seeds};
pub use usage_error::revise_usage_error;

const PROGRAM: &str = "redis-cluster-exporter";

const HELP_FOOTER: &str = "\
Every flag can also be set as an environment variable: --poll.interval as REDIS_CLUSTER_EXPORTER_POLL__INTERVAL.
So can every key of the configuration file: defaults.tls.ca_file as REDIS_CLUSTER_EXPORTER_DEFAULTS__TLS__CA_FILE.
Seeds are set as REDIS_CLUSTER_EXPORTER_CLUSTER__SEEDS, separated by commas.
Flags override the environment, and the environment overrides the file.

Exit codes: 0 success, 1 failed, 4 invalid flag, configuration or input. `check` has 0 to 3 for its result.";

/// The parsed command line.
#[derive(Parser)]
#[command(name = PROGRAM, version, about, after_help = HELP_FOOTER, max_term_width = help::MAX_WIDTH)]
pub struct Cli {
    /// The command; `None` means `serve`.
    #[command(subcommand)]
    pub command: Option<Subcommand>,
    /// Seeds of the cluster to serve, if no command is given.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Flags that all commands have.
    #[command(flatten)]
    pub flags: Flags,
}

/// The commands.
#[derive(clap::Subcommand)]
pub enum Subcommand {
    /// Run the exporter: query all nodes regularly, and serve /metrics and the status page on port 19121. This is the default command
    Serve(SeedArguments),
    /// Validate the configuration, or convert that of redis_exporter
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Query a cluster once and print its shards, its problems and what to do first
    ///
    /// The exit code is 0 without problems, 1 if all problems have priority
    /// P2 or P3, and 2 if a problem has priority P1. It is 3 if the result is unknown, and 4 if a flag, the configuration or
    /// the input is invalid
    Check(CheckArguments),
    /// Check whether it is safe to stop the given nodes now
    ///
    /// The exit code is 0 for yes, 1 for no, and 3 if the exporter cannot
    /// tell
    OkToStop(OkToStop),
    /// Plan maintenance: print the steps and their commands, and run nothing
    #[command(subcommand)]
    Plan(Plan),
    /// Repair a cluster: print the commands of one operation, ask, send them, and prove the result
    ///
    /// The exit code is 0 if the
    /// result is there, 1 if the operation was refused or has failed, and 3 if the cluster cannot be reached
    Repair(rce_operations::arguments::Repair),
    /// Write the files for a monitoring setup into a directory: alert rules, dashboards, the command that creates the ACL user,
    /// and configurations for the exporter, Prometheus and Alertmanager
    Export(Export),
    /// Query all nodes and save their replies in a directory, for a bug report or a test
    Capture(Capture),
    /// Check whether the exporter that runs on this machine is healthy. Use this command as the health check of a container
    ///
    /// The exit code is 0 if the exporter is healthy, and 1 if it is not
    Healthcheck,
    /// Print all metrics with their types, labels and meanings
    Metrics,
    /// List all alerts with their priorities, holds and thresholds; with --config.file, the values in force. Queries no cluster
    Checks,
    /// Print the ACL permissions that the exporter needs, and all commands that it sends; with --config.file, only the command that grants them
    Access,
    /// Print the script with which a shell completes commands and flags
    Completions {
        /// The shell
        shell: CompletedShell,
    },
}

/// Arguments of the command `check`.
#[derive(Args, Clone)]
pub struct CheckArguments {
    /// Seeds of the cluster to check. Without seeds, the configured clusters are checked.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Output format of the report [default: brief on a terminal, else text]
    #[arg(long, value_parser = parse_check_format(), default_value = "text", hide_default_value = true)]
    pub format: ReportFormat,
    /// Print the whole report, also on a terminal: the steps of all problems, the evidence, and the checks without a result
    #[arg(long, short)]
    pub verbose: bool,
    /// What to check instead of live nodes: a file with CLUSTER NODES, CLUSTER INFO, INFO, a nodes.conf or the output of
    /// `redis-cli --cluster check`; a folder of such files; `-` for standard input; or a capture. Can be repeated; give captures
    /// oldest first
    #[arg(long, value_name = "PATH")]
    pub from: Vec<PathBuf>,
    /// Print the view of this running exporter at once, with its history and forecasts, and query no node: HOST:19121, or its URL
    #[arg(long, value_name = "URL", value_parser = parse_exporter_address, conflicts_with_all = ["seeds", "from"])]
    pub exporter: Option<url::Url>,
}

/// Output format of the report of `check`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ReportFormat {
    /// Plain text.
    Text,
    /// JSON.
    Json,
    /// Plain text for one screen. Only `check` has it.
    #[value(skip)]
    Brief,
}

fn parse_check_format() -> impl TypedValueParser<Value = ReportFormat> {
    let formats = [
        PossibleValue::new("brief")
            .help("One screen: the verdict, the shards, and the steps of the most urgent problem"),
        PossibleValue::new("text").help("The whole report as plain text"),
        PossibleValue::new("json").help("The whole report as JSON"),
    ];

    PossibleValuesParser::new(formats).map(|name| match name.as_str() {
        "brief" => ReportFormat::Brief,
        "json" => ReportFormat::Json,
        _ => ReportFormat::Text,
    })
}

/// Arguments of the command `capture`.
#[derive(Args, Clone)]
pub struct Capture {
    /// Seeds of the cluster to capture. Without seeds, the configured clusters are captured.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Directory to write to
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Replace addresses and ids
    #[arg(long)]
    pub anonymise: bool,
}

/// The commands below `config`.
#[derive(Clone, clap::Subcommand)]
pub enum ConfigCommand {
    /// Validate the configuration
    ///
    /// If it is valid, print "OK" and exit with code 0. Otherwise print all errors and exit with
    /// code 4
    Check,
    /// Convert the flags and environment variables of redis_exporter, and print them as a configuration file for this exporter
    FromRedisExporter {
        /// The command line of redis_exporter without the program name. Its environment variables, such as REDIS_ADDR, are
        /// read too.
        #[arg(value_name = "FLAG", trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
}

/// The seeds given as arguments.
#[derive(Args, Clone, Default)]
pub struct SeedArguments {
    /// Address of any node of the cluster; all others are found from it. Replaces the clusters of the configuration file.
    ///
    /// host:port, redis://host:port, redis://user:password@host:port, rediss:// (TLS), valkey://, valkeys:// (TLS) or
    /// unix:///path
    #[arg(value_name = "SEED", value_parser = parse_seed)]
    pub seeds: Vec<String>,
}

/// Accepts an argument with one or several seeds, unless one of them is only a port. The host before it would get the default port, where
/// another cluster may reply.
fn parse_addresses(text: &str) -> Result<String, String> {
    if split_seeds(text).into_iter().any(is_port) {
        return Err(SEPARATE_PORT.to_owned());
    }
    Ok(text.to_owned())
}

/// Flags that set configuration keys. Their values are validated together with the configuration file.
#[derive(Args, Clone, Default)]
pub struct Flags {
    /// Configuration file path; TOML if it ends in .toml, else YAML
    #[arg(long = "config.file", value_name = "PATH", global = true)]
    config_file: Option<PathBuf>,
    /// Address to listen on; can be repeated [default: :19121]
    #[arg(long = "web.listen-address", value_name = "ADDRESS", global = true)]
    web_listen_address: Vec<String>,
    /// Path to a file that enables TLS or authentication, in the format of other Prometheus exporters
    #[arg(long = "web.config.file", value_name = "PATH", global = true)]
    web_config_file: Option<String>,
    /// Enable reload of the configuration via HTTP request: POST /-/reload
    #[arg(long = "web.enable-lifecycle", global = true)]
    web_enable_lifecycle: bool,
    /// Lowest severity of log messages: error, warn, info, debug or trace [default: info]
    #[arg(long = "log.level", value_name = "LEVEL", global = true)]
    log_level: Option<String>,
    /// Output format of log messages: logfmt or json [default: logfmt]
    #[arg(long = "log.format", value_name = "FORMAT", global = true)]
    log_format: Option<String>,
    /// Time between polls [default: 5s]
    #[arg(long = "poll.interval", value_name = "DURATION", global = true)]
    poll_interval: Option<String>,
    /// Timeout for querying one node [default: 2s, or 80 % of a shorter interval]
    #[arg(long = "poll.timeout", value_name = "DURATION", global = true)]
    poll_timeout: Option<String>,
    /// Name of the cluster that SEED belongs to [default: default]. Without SEED: the configured cluster for check, checks,
    /// ok-to-stop, plan and repair
    #[arg(long = "cluster.name", value_name = "NAME", global = true)]
    cluster_name: Option<String>,
    /// User name for the cluster that SEED belongs to
    #[arg(long = "cluster.username", value_name = "USER", global = true)]
    cluster_username: Option<String>,
    /// File with the password for this user; read again for every connection
    #[arg(long = "cluster.password-file", value_name = "PATH", global = true)]
    cluster_password_file: Option<String>,
    /// Certificate authorities to trust for the cluster that SEED belongs to; turns on TLS
    #[arg(long = "cluster.tls.ca-file", value_name = "PATH", global = true)]
    cluster_tls_ca_file: Option<String>,
    /// Client certificate, if the servers require one
    #[arg(long = "cluster.tls.cert-file", value_name = "PATH", global = true)]
    cluster_tls_cert_file: Option<String>,
    /// Key of the client certificate
    #[arg(long = "cluster.tls.key-file", value_name = "PATH", global = true)]
    cluster_tls_key_file: Option<String>,
    /// Name in the servers' certificates, if it is not that of their hosts
    #[arg(long = "cluster.tls.server-name", value_name = "NAME", global = true)]
    cluster_tls_server_name: Option<String>,
    /// Use TLS and accept any certificate. Passwords are not safe then
    #[arg(long = "cluster.tls.insecure-skip-verify", global = true)]
    cluster_tls_insecure_skip_verify: bool,
    /// Index of this exporter if several share the clusters: a number from 0, or a pod name that ends in one
    #[arg(long = "shard.index", value_name = "NUMBER", global = true)]
    shard_index: Option<String>,
    /// Number of exporters that share the clusters [default: 1]
    #[arg(long = "shard.count", value_name = "NUMBER", global = true)]
    shard_count: Option<String>,
    /// Directory for the state that survives a restart; empty: store nothing [default: $STATE_DIRECTORY, if it is set]
    #[arg(long = "storage.path", value_name = "DIR", global = true)]
    storage_path: Option<String>,
}

impl Cli {
    /// Builds the definition of the command line, with the help and the example of each command.
    pub fn definition() -> Command {
        examples::add_examples(help::arrange_help(Self::command()), PROGRAM, "")
    }

    /// The sources of the configuration: this command line and the environment.
    pub fn sources(&self, environment: BTreeMap<String, String>) -> Sources {
        let mut seeds = self.seeds.seeds.clone();
        match &self.command {
            Some(Subcommand::Serve(serve)) => seeds.extend_from_slice(&serve.seeds),
            Some(Subcommand::Check(check)) => seeds.extend_from_slice(&check.seeds.seeds),
            Some(Subcommand::Plan(plan)) => seeds.extend_from_slice(&plan.seeds().seeds),
            Some(Subcommand::Export(export)) => seeds.extend_from_slice(&export.seeds.seeds),
            Some(Subcommand::Capture(capture)) => seeds.extend_from_slice(&capture.seeds.seeds),
            Some(Subcommand::OkToStop(command)) => seeds.extend_from_slice(&command.seeds),
            // The health check needs only the listen address. It gets a dummy seed, because a configuration without seeds is invalid, and
            // the real seeds may be only on the command line of the running exporter.
            Some(Subcommand::Healthcheck) => seeds = vec!["localhost".to_owned()],
            _ => {}
        }

        let flags = self.flags.given_flags();
        let mut sources = Sources { file: self.flags.config_file.clone(), flags, seeds, environment };
        match &self.command {
            _ if sources.names_clusters() => {}
            Some(Subcommand::Export(_)) => sources.seeds = vec![Export::EXAMPLE_SEED.to_owned()],
            Some(Subcommand::OkToStop(command)) => sources.seeds = command.nodes_as_seeds(),
            Some(Subcommand::Plan(Plan::Drain(command))) => sources.seeds = vec![command.node.clone()],
            _ => {}
        }
        sources
    }
}

impl Flags {
    /// The name given with `--cluster.name`.
    pub fn cluster_name(&self) -> Option<&str> {
        self.cluster_name.as_deref()
    }

    /// The flags that were given, by name.
    fn given_flags(&self) -> BTreeMap<String, String> {
        let listen = (!self.web_listen_address.is_empty()).then(|| self.web_listen_address.join(","));
        let flags = [
            ("--web.listen-address", listen),
            ("--web.config.file", self.web_config_file.clone()),
            ("--web.enable-lifecycle", self.web_enable_lifecycle.then(|| "true".to_owned())),
            ("--log.level", self.log_level.clone()),
            ("--log.format", self.log_format.clone()),
            ("--poll.interval", self.poll_interval.clone()),
            ("--poll.timeout", self.poll_timeout.clone()),
            ("--cluster.name", self.cluster_name.clone()),
            ("--cluster.username", self.cluster_username.clone()),
            ("--cluster.password-file", self.cluster_password_file.clone()),
            ("--cluster.tls.ca-file", self.cluster_tls_ca_file.clone()),
            ("--cluster.tls.cert-file", self.cluster_tls_cert_file.clone()),
            ("--cluster.tls.key-file", self.cluster_tls_key_file.clone()),
            ("--cluster.tls.server-name", self.cluster_tls_server_name.clone()),
            (
                "--cluster.tls.insecure-skip-verify",
                self.cluster_tls_insecure_skip_verify.then(|| "true".to_owned()),
            ),
            ("--shard.index", self.shard_index.clone()),
            ("--shard.count", self.shard_count.clone()),
            ("--storage.path", self.storage_path.clone()),
        ];
        flags.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_of_each_command_has_a_valid_example() {
        let mut commands = vec![Cli::definition()];
        while let Some(command) = commands.pop() {
            let footer = command.get_after_help().unwrap().to_string();
            let example = footer.strip_prefix("Example:\n").and_then(|rest| rest.lines().next()).unwrap();

            assert!(example.len() <= 100, "{example}");
            assert!(example.contains(command.get_name()), "{example}");
            Cli::definition().try_get_matches_from(example.split_whitespace()).expect(example);

            commands.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn command_line_definition_is_valid() {
        Cli::definition().debug_assert();
    }

    #[test]
    fn healthcheck_needs_no_seeds() {
        let name = "REDIS_CLUSTER_EXPORTER_WEB__LISTEN_ADDRESS".to_owned();
        let environment = BTreeMap::from([(name, "127.0.0.1:7".to_owned())]);

        let sources = Cli::try_parse_from(["x", "healthcheck"]).unwrap().sources(environment);
        let web = rce_config::load(&sources).unwrap().web;

        assert_eq!(web.listen, ["127.0.0.1:7".parse().unwrap()]);
    }

    #[test]
    fn rejects_mistyped_command_as_seed() {
        let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|_| ()).map_err(|e| e.to_string());

        let refused = parse("x chek a:1").unwrap_err();
        assert!(refused.contains("did you mean the command `check`?"), "{refused}");
        assert!(parse("x acces").is_err());

        for line in ["x chek:6379", "x redis", "x localhost", "x cache", "x exports", "x completion"] {
            assert_eq!(parse(line), Ok(()), "{line}");
        }
    }

    #[test]
    fn accepts_seeds_and_flags_before_and_after_the_command() {
        for line in [
            "x a:1 b:2 --poll.interval 7s",
            "x serve a:1 b:2 --poll.interval=7s",
            "x --poll.interval 7s serve a:1 b:2",
        ] {
            let sources = Cli::try_parse_from(line.split(' ')).unwrap().sources(BTreeMap::new());

            assert_eq!(sources.seeds, ["a:1", "b:2"], "{line}");
            assert_eq!(sources.flags.get("--poll.interval").map(String::as_str), Some("7s"), "{line}");
        }
    }
}
