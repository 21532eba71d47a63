//! The program in a terminal: standard output, exit codes and error messages.

use std::fs::File;
use std::io::{Read, Write, pipe};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use rce_daemon::cli::Cli;

use common::captures;
use common::dns_server::DnsServer;
use common::fake_node::FakeNode;
use common::ports::free_port;

/// Runs the program with this standard output; returns its exit code and its standard error.
fn run_into(stdout: impl Into<Stdio>, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let output = command.env_clear().args(arguments).stdout(stdout).output().unwrap();
    let code = output.status.code().unwrap_or_else(|| panic!("{arguments:?}: ended by a signal"));
    (code, String::from_utf8(output.stderr).unwrap())
}

/// Every command that prints and exits, with its exit code for the case that its output cannot be written.
fn printing_commands(capture: &str) -> Vec<(Vec<&str>, i32)> {
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/config.example.yaml");
    vec![
        (vec!["metrics"], 1),
        (vec!["checks"], 1),
        (vec!["access"], 1),
        (vec!["--help"], 1),
        (vec!["help", "check"], 1),
        (vec!["--version"], 1),
        (vec!["config", "check", "--config.file", example], 1),
        // Exit code 1 would mean findings of priority P2 or P3.
        (vec!["check", "--from", capture], 3),
        (vec!["check", "--from", capture, "--format", "json"], 3),
    ]
}

#[test]
fn exits_silently_when_the_reader_closes_the_pipe() {
    let capture = captures::state("redis-7.0.15", "split_brain_active").dir;
    for (arguments, _) in printing_commands(capture.to_str().unwrap()) {
        let (reader, writer) = pipe().unwrap();
        drop(reader);

        // 141 is what a shell reports for a program ended by SIGPIPE.
        assert_eq!(run_into(writer, &arguments), (141, String::new()), "{arguments:?}");
    }
}

#[test]
fn fails_with_a_message_when_the_disk_is_full() {
    let capture = captures::state("redis-7.0.15", "split_brain_active").dir;
    for (arguments, wanted) in printing_commands(capture.to_str().unwrap()) {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let (code, message) = run_into(full, &arguments);

        assert_eq!(code, wanted, "{arguments:?}: {message}");
        let text = "cannot write to standard output: No space left on device (os error 28)\n";
        assert_eq!(message, text, "{arguments:?}");
    }
}

#[test]
fn prints_all_output_when_the_reader_is_slow() {
    let (mut reader, writer) = pipe().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let mut child = command.env_clear().arg("metrics").stdout(writer).spawn().unwrap();
    drop(command);

    let mut text = String::new();
    reader.read_to_string(&mut text).unwrap();

    assert_eq!(child.wait().unwrap().code(), Some(0));
    assert_eq!(text, include_str!("../../../docs/reference/metrics.md"));
}

/// Runs the program; returns its exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let output = command.env_clear().args(arguments).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn help_of_a_command_has_its_own_flags_and_those_for_login_and_tls() {
    for command in [&["check", "--help"][..], &["plan", "restart", "-h"], &["help", "ok-to-stop"]] {
        let (_, help, _) = run(command);
        for flag in ["--format", "--cluster.username", "--cluster.password-file <", "--cluster.tls.ca-file"] {
            assert!(help.contains(flag), "{flag}: {help}");
        }
        assert!(help.contains("redis-cluster-exporter --help"), "{help}");
        assert!(!help.contains("--shard.count"), "{help}");
    }
    assert!(run(&["--help"]).1.contains("--shard.count"));

    for line in
        ["--poll.interval=1 config check", "config --poll.interval=1 check", "config check --poll.interval=1"]
    {
        let (_, _, error) = run(&Vec::from_iter(line.split(' ')));
        assert!(error.contains("such as 500ms"), "{line}: {error}");
    }
}

#[test]
fn help_of_repair_lists_each_operation_once_and_the_common_ones_first() {
    let (_, help, _) = run(&["repair", "--help"]);

    let (common, rare) = help.split_once("\nRare operations:\n").expect(&help);
    assert!(common.contains("\nCommon operations:\n  promote "), "{help}");
    assert!(rare.contains("\n  cut-aof "), "{help}");
    assert!(rare.contains("--dry-run"), "{help}");
    for operation in Cli::definition().find_subcommand("repair").unwrap().get_subcommands() {
        assert_eq!(help.matches(&format!("\n  {} ", operation.get_name())).count(), 1, "{help}");
    }
}

#[test]
fn flag_of_redis_cli_gets_a_tip_with_our_flag() {
    for (flag, ours) in [
        ("--tls", "rediss://HOST:PORT"),
        ("--cacert", "--cluster.tls.ca-file"),
        ("--sni", "--cluster.tls.server-name"),
        ("--json", "--format json"),
        ("-a", "--cluster.password-file"),
    ] {
        let (code, _, error) = run(&["check", "127.0.0.1:1", flag, "hunter2"]);

        assert_eq!(code, 4, "{error}");
        assert!(error.contains(&format!("unexpected argument '{flag}'")), "{error}");
        let tips = Vec::from_iter(error.lines().filter(|line| line.contains("tip: ")));
        assert!(matches!(tips[..], [tip] if tip.contains(ours)), "{error}");
        assert!(!error.contains("hunter2"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_login_mentions_the_unused_password_of_redis_cli() {
    let locked = FakeNode::healthy().password("hunter2").spawn().await;
    let locked = locked.address().to_string();
    let closed = format!("127.0.0.1:{}", free_port());
    let read_errors = |line: &str, password: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.env_clear().env("REDISCLI_AUTH", password).args(line.split(' '));
        String::from_utf8(command.args(["--poll.interval", "2s"]).output().unwrap().stderr).unwrap()
    };

    for command in ["check", "ok-to-stop", "plan restart", "plan rebalance", "plan drain"] {
        let errors = read_errors(&format!("{command} {locked}"), "hunter2");
        assert_eq!(errors.matches("REDISCLI_AUTH is set").count(), 1, "{command}: {errors}");
        assert!(!errors.contains("hunter2"), "{command}: {errors}");
    }

    assert_eq!(read_errors(&format!("ok-to-stop {locked}"), ""), "");
    assert_eq!(read_errors(&format!("ok-to-stop {closed}"), "hunter2"), "");
}

#[test]
fn wrong_arguments_are_reported_with_a_suggestion() {
    for (arguments, message) in [
        (&["check"][..], "Give the address of any node, as in `redis-cluster-exporter check 10.0.0.1:6379`"),
        (&["chek", "127.0.0.1:1"], "did you mean the command `check`?"),
        (&["--pol.interval", "1s", "127.0.0.1:1"], "a similar argument exists: '--poll.interval'"),
        (&["--poll.interval", "1", "127.0.0.1:1"], "such as 500ms, 5s or 1m30s"),
        (&["--config.file", "absent.yaml"], "absent.yaml: cannot be read: No such file or directory"),
        (&["check", "http://127.0.0.1:1"], "unknown scheme, known are redis, rediss"),
    ] {
        let (code, out, err) = run(arguments);

        // The exit codes 0 to 3 are results of `check`.
        assert_eq!(code, 4, "{arguments:?}: {err}");
        assert_eq!(out, "", "{arguments:?}: {err}");
        assert!(err.contains(message), "{arguments:?}: {err}");
    }
}

#[test]
fn unknown_flag_is_named_unless_it_may_be_a_password() {
    for flag in ["--cluster.pasword-file", "--configfile", "--redis.addr", "--quiet", "-config.file", "-p"] {
        for argument in [flag.to_owned(), format!("{flag}=hunter2")] {
            let (code, _, error) = run(&["check", &argument]);
            assert_eq!(code, 4, "{error}");
            assert!(error.contains(&format!("unexpected argument '{flag}'")), "{error}");
            assert!(!error.contains("hunter2"), "{error}");
        }
    }

    for argument in ["--opensesame", "-popensesame", "--cluster.passwordopensesame", "--pass-opensesame=1"] {
        let (_, _, error) = run(&["check", argument]);
        assert!(error.contains("this is argument 2"), "{error}");
        assert!(!error.contains("sesame"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn word_that_is_no_command_is_a_seed_only_if_a_host_has_this_name() {
    let dns = DnsServer::start().await;
    dns.point("info", "127.0.0.1");
    let port = dns.port().to_string();
    let resolv_conf = dns.path("resolv.conf");

    for (arguments, message) in [
        (&["rules"][..], "alert rules are the files alerts/*.rules.yml"),
        (&["serve", "127.0.0.1:1", "status"], "did you mean the command `check`?"),
        (&["check", "metrcis"], "did you mean the command `metrics`?"),
        // These are hosts: one that is found, and two that may be found later.
        (&["check", "info"], ""),
        (&["check", "rules:6379"], ""),
        (&["check", "cache"], ""),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.env_clear().env("RCE_RESOLV_CONF", &resolv_conf).env("RCE_DNS_PORT", &port);
        let output = command.args(arguments).args(["--poll.interval", "1s"]).output().unwrap();
        let text = String::from_utf8(output.stderr).unwrap();

        assert_eq!(output.status.code() == Some(4), !message.is_empty(), "{arguments:?}: {text}");
        assert!(text.contains(message), "{arguments:?}: {text}");
    }

    assert!(dns.questions().iter().any(|name| name == "cache"));
}

#[test]
fn used_port_is_reported_with_the_flag_that_changes_it() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();

    let (code, _, err) = run(&["--web.listen-address", &address, "127.0.0.1:1"]);

    assert_eq!(code, 1, "{err}");
    assert!(err.contains(&address), "{err}");
    assert!(err.contains("--web.listen-address"), "{err}");
    assert_eq!(err.matches("Address already in use").count(), 1, "{err}");
}

#[test]
fn check_of_an_unreachable_seed_prints_advice_and_no_log() {
    let seed = format!("127.0.0.1:{}", free_port());

    let (code, out, err) = run(&["check", "--poll.interval", "200ms", &seed]);

    assert_eq!(code, 2, "{out}");
    assert_eq!(err, "", "{out}");
    assert!(out.contains(&seed), "{out}");
    assert!(out.contains("Check host and port"), "{out}");
}

#[test]
fn password_in_the_address_of_the_exporter_is_not_printed() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = server.local_addr().unwrap().port();
    let refuse = std::thread::spawn(move || {
        let (mut client, _) = server.accept().unwrap();
        assert!(client.read(&mut [0; 1024]).unwrap() > 0);
        client.write_all(b"HTTP/1.1 401 Unauthorized\r\n\r\n401: user and password are wanted\n").unwrap();
    });

    let url = format!("http://admin:s3cret@127.0.0.1:{port}");
    let (code, _, message) = run(&["ok-to-stop", "--exporter", &url, "10.0.0.1:6379"]);
    refuse.join().unwrap();

    assert_eq!(code, 3, "{message}");
    assert!(message.contains("401"), "{message}");
    assert!(!message.contains("s3cret"), "{message}");
}
