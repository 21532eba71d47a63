//! A printed command whose placeholder the reader has overlooked is refused, and changes nothing.

use std::process::Command;

use rce_diagnosis::checks::{CHECKS, guard_user_placeholder};
use tempfile::tempdir;

use common::authority::Authority;
use common::real_servers::{Cluster, available, cli_program, server};
use common::scenario::step_rules::FILLED_IN_BY_READER;

const PROGRAM: &str = env!("CARGO_BIN_EXE_redis-cluster-exporter");

/// The pages of the manual with a command that sets a password.
const PAGES: [&str; 3] = [
    include_str!("../../../docs/get-started.md"),
    include_str!("../../../docs/reference/redis-acl.md"),
    include_str!("../../../docs/reference/configuration.md"),
];

fn run_shell(line: &str) -> (bool, String) {
    let empty = tempdir().unwrap();
    let output = Command::new("bash").current_dir(&empty).args(["-c", line]).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn pasted_line_creates_no_password() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).boot();
    let node = cluster.primary(0);
    let users = cluster.cli(node, &["ACL", "LIST"]);
    let export =
        format!("{PROGRAM} export files {node} >&2 && echo '```sh' && cat files/acl.txt && echo '```'");
    let (_, printed) = run_shell(&format!("{PROGRAM} access && {export}"));
    let texts = [&printed, PAGES[0], PAGES[1], PAGES[2]].join("\n");

    let mut for_prompt =
        Vec::from_iter(texts.split(['\n', '`']).filter(|line| line.starts_with("ACL SETUSER ")));
    for_prompt.retain(|line| line.contains(" >"));
    for line in &for_prompt {
        let reply = cluster.cli(node, &Vec::from_iter(line.split(' ')));
        assert!(reply.contains("modifier 'PASSWORD'"), "{line}: {reply}");
    }

    let for_shell = Vec::from_iter(texts.split("```").filter_map(|block| block.strip_prefix("sh\n")));
    let for_shell = Vec::from_iter(for_shell.into_iter().filter(|block| block.contains("ACL SETUSER")));
    for block in &for_shell {
        let (is_accepted, output) =
            run_shell(&block.replace("10.0.0.1:6379", node).replace("redis-cli", &cli_program()));
        assert!(!is_accepted, "{block}: {output}");
    }

    assert!(for_prompt.len() == 3 && for_shell.len() == 4, "{for_prompt:?} {for_shell:?}");
    assert_eq!(cluster.cli(node, &["ACL", "LIST"]), users);
}

/// The commands of all steps for a server that have a placeholder for the reader, from their first word after the address.
fn list_commands_with_placeholders() -> Vec<String> {
    let mut commands = Vec::new();
    for line in CHECKS.iter().flat_map(|check| check.step_templates().lines()) {
        let Some((_, command)) =
            line.split_once("PORT ").filter(|(start, _)| start.contains(" redis-cli -h "))
        else {
            continue;
        };
        let is_for_reader = |word| FILLED_IN_BY_READER.split(' ').any(|placeholder| placeholder == word);
        let (command, _) = command.split_once("  #").unwrap_or((command, ""));
        if command.split(' ').any(is_for_reader) && !command.starts_with("ACL GETUSER") {
            commands.push(guard_user_placeholder(command));
        }
    }
    commands
}

#[test]
fn step_with_an_overlooked_placeholder_is_refused() {
    if !available(&server()) {
        return;
    }
    let authority = Authority::new();
    let (certificate, key) = authority.issue("node", "redis.test");
    let [certificate, key, ca] =
        [certificate, key, authority.path("ca.pem")].map(|path| path.display().to_string());
    let options = format!("--tls --cacert {ca} --cert {certificate} --key {key}");
    let cluster = Cluster::of(1, 0)
        .conf("port 0\ntls-port {port}\ntls-cluster yes")
        .conf(&format!("tls-ca-cert-file {ca}\ntls-cert-file {certificate}\ntls-key-file {key}"))
        .cli_options(&options)
        .boot();
    let node = cluster.primary(0);
    let (host, port) = node.split_once(':').unwrap();
    for name in FILLED_IN_BY_READER.split(' ') {
        assert_eq!(cluster.cli(node, &["SET", name, "value"]), "OK");
    }

    let commands = list_commands_with_placeholders();
    for command in &commands {
        let (is_accepted, reply) =
            run_shell(&format!("{} {options} -h {host} -p {port} -e {command}", cli_program()));
        let is_server_error = ["ERR", "CROSSSLOT", "WRONGTYPE"].iter().any(|code| reply.contains(code));
        assert!(!is_accepted && is_server_error, "{command}: {reply}");
    }
    assert!(commands.iter().any(|command| command.starts_with("UNLINK")), "{commands:?}");
}
