//! People name a server as they do for `redis-cli`. No command may then exit with 0, or turn to another server.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

use rce_daemon::cli::Cli;

use common::web::HANGS;

const PROGRAM: &str = env!("CARGO_BIN_EXE_redis-cluster-exporter");

/// The habits that stand in the place of an address. No server has the host `redis.invalid`, so a wrong default port reaches nothing.
const ADDRESSES: [&str; 14] = [
    "-h redis.invalid",
    "-hredis.invalid",
    "-h=redis.invalid",
    "-h redis.invalid -p 7000",
    "-h redis.invalid:7000",
    "-h -p 7000",
    "-vh redis.invalid",
    "-p 7000",
    "-p 7000 -h redis.invalid",
    "-u redis://redis.invalid:7000",
    "-s /absent/redis.sock",
    "--cluster check redis.invalid:7000",
    "redis.invalid 7000",
    "redis.invalid,7000",
];

/// The habits that people add to a whole command.
const ADDITIONS: [&str; 10] = [
    "-h redis.invalid",
    "-hredis.invalid",
    "-p 7000",
    "-a hunter2",
    "-n 0",
    "-c",
    "--tls",
    "--user admin --pass hunter2",
    "-V check",
    "-v -c",
];

/// A valid call of each command. `NODE` is an address, and `[NODE]` is the place where people would put one if the command takes none.
const COMMANDS: [&str; 33] = [
    "NODE",
    "serve NODE",
    "config check [NODE]",
    "config from-redis-exporter [NODE]",
    "check NODE",
    "ok-to-stop NODE",
    "plan restart NODE",
    "plan rebalance NODE",
    "plan drain NODE",
    "export out NODE",
    "capture --out out NODE",
    "healthcheck --web.listen-address LISTENER [NODE]",
    "metrics [NODE]",
    "checks [NODE]",
    "access [NODE]",
    "completions bash [NODE]",
    "repair save NODE",
    "repair restore keys.resp NODE",
    "repair saved [NODE] file",
    "repair hold NODE",
    "repair release NODE",
    "repair rejoin NODE",
    "repair move-orphans NODE",
    "repair cut-aof --flushes 1 file [NODE]",
    "repair promote NODE",
    "repair assign 0-9 --to NODE",
    "repair close-slots NODE",
    "repair set maxclients 7000 NODE",
    "repair forget NODE",
    "repair meet LISTENER NODE",
    "repair resync NODE",
    "repair copy-functions LISTENER NODE",
    "repair wait NODE",
];

/// Runs a program in a directory, and returns its exit code and all its output. The scripts find the exporter in `PATH`.
fn run(program: &str, line: &str, dir: &Path) -> (Option<i32>, String) {
    let path =
        format!("{}:{}", Path::new(PROGRAM).parent().unwrap().display(), std::env::var("PATH").unwrap());
    let mut command = Command::new("timeout");
    command.arg(HANGS.as_secs().to_string()).arg(program).args(line.split_whitespace());
    command.env_clear().env("PATH", path).env("REDIS_CLUSTER_EXPORTER_WEB__LISTEN_ADDRESS", "127.0.0.1:0");

    let output = command.current_dir(dir).stdin(Stdio::null()).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Crosses a command with all habits: in the place of its address, after the command, and before it.
fn list_lines(command: &str) -> Vec<String> {
    let with_address = |address: &str| command.replace("[NODE]", address).replace("NODE", address);
    let without_address = with_address("");
    let valid = command.replace("[NODE]", "").replace("NODE", "LISTENER");

    let mut lines = Vec::new();
    for address in ADDRESSES {
        lines.push(with_address(address));
        // Seeds before a command take its name for another seed.
        if address.starts_with('-') {
            lines.push(format!("{address} {without_address}"));
        }
    }
    for addition in ADDITIONS {
        lines.extend([format!("{valid} {addition}"), format!("{addition} {valid}")]);
    }
    lines
}

fn list_leaves(command: &clap::Command) -> Vec<String> {
    if !command.has_subcommands() {
        return vec![command.get_name().to_owned()];
    }
    let below = command.get_subcommands().flat_map(list_leaves);
    below.map(|leaf| format!("{} {leaf}", command.get_name())).collect()
}

#[test]
fn table_has_a_valid_call_of_every_command() {
    for leaf in Cli::definition().get_subcommands().flat_map(list_leaves) {
        assert!(COMMANDS.iter().any(|command| command.starts_with(&format!("{leaf} "))), "{leaf}");
    }
    for command in COMMANDS {
        let line = format!("program {}", command.replace("[NODE]", ""));
        Cli::definition().try_get_matches_from(line.split_whitespace()).expect(command);
    }
}

#[test]
fn every_command_refuses_every_habit() {
    let dir = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap().to_string();

    let mut accepted = Vec::new();
    for line in COMMANDS.into_iter().flat_map(list_lines) {
        let (code, output) = run(PROGRAM, &line.replace("LISTENER", &address), dir.path());
        if code != Some(4) || output.contains("hunter2") {
            accepted.push(format!("{line}: {code:?} {output:.200}"));
        }
    }

    assert!(accepted.is_empty(), "{accepted:#?}");
    assert!(listener.accept().is_err(), "a refused command has connected");
    assert_eq!(dir.path().read_dir().unwrap().count(), 0);
}

#[test]
fn refusal_shows_how_to_write_the_address() {
    let dir = tempfile::tempdir().unwrap();
    for line in [
        "ok-to-stop -h redis.invalid -p 7000",
        "ok-to-stop redis.invalid 7000",
        "ok-to-stop --seed redis.invalid,7000 redis.invalid:7000",
        "check redis://redis.invalid 7000",
        "repair save redis.invalid 7000",
        "repair save --each a.invalid,b.invalid 7000,7001",
        "repair hold --seed redis.invalid 7000",
    ] {
        let (code, output) = run(PROGRAM, line, dir.path());

        assert_eq!(code, Some(4), "{line}: {output}");
        assert!(output.contains("as in 10.0.0.1:6379"), "{line}: {output}");
    }
}

#[test]
fn number_is_a_file_or_an_id_if_all_addresses_have_their_ports() {
    for line in [
        "save 10.0.0.1:7000 7000",
        "save redis-0 ./7000",
        "forget 7000 --seed 10.0.0.1:6379",
        "set maxclients 7000 redis-0",
    ] {
        let words = ["program", "repair"].into_iter().chain(line.split(' '));
        let cli = <Cli as clap::Parser>::try_parse_from(words).unwrap();

        let Some(rce_daemon::cli::Subcommand::Repair(repair)) = cli.command else { panic!("{line}") };
        assert_eq!(repair.refuse_separate_port(), Ok(()), "{line}");
    }
}

#[test]
fn help_and_version_are_printed_if_nothing_else_is_asked_for() {
    let dir = tempfile::tempdir().unwrap();
    let leaves = Vec::from_iter(Cli::definition().get_subcommands().flat_map(list_leaves));
    let helps = leaves.iter().flat_map(|leaf| [format!("{leaf} -h"), format!("{leaf} --help")]);
    let others =
        ["-h", "-help", "--help check", "check redis.invalid:7000 -h", "check -vh", "-V", "--version"];

    for line in helps.chain(others.map(String::from)) {
        let (code, output) = run(PROGRAM, &line, dir.path());

        assert_eq!(code, Some(0), "{line}: {output}");
        assert!(output.contains("redis-cluster-exporter"), "{line}: {output}");
    }
}

#[test]
fn scripts_refuse_every_habit() {
    let dir = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let exporter = listener.local_addr().unwrap();
    let script = |name: &str| format!("{}/deploy/scripts/{name}", env!("CARGO_MANIFEST_DIR"));

    for address in ADDRESSES {
        let (code, output) = run(&script("rolling-restart"), &format!("{address} true"), dir.path());
        assert_eq!(code, Some(4), "{address}: {output}");
    }

    // Without a time limit, `HOST PORT` is a valid call for all nodes of that host. The exporter decides about a node in one word.
    for address in ADDRESSES.into_iter().filter(|address| *address != "redis.invalid,7000") {
        let line = format!("{exporter} orders {address} 1");
        let (code, output) = run(&script("wait-ok-to-stop"), &line, dir.path());
        assert_eq!(code, Some(2), "{address}: {output}");
    }
    assert!(listener.accept().is_err(), "a refused script has connected");
}
