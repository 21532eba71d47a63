//! What a new user does first, as docs/get-started.md and docs/production.md describe it, with a real cluster.

use std::fs;
use std::path::Path;
use std::process::Command;

use itertools::Itertools;
use tempfile::tempdir;

use common::real_servers::{Cluster, available, cli_program, server};

/// Runs a script in a directory until a command fails. Returns its exit code, and all that it prints.
fn run_script(directory: &Path, script: &str) -> (i32, String) {
    let programs = Path::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).parent().unwrap();
    let mut command = Command::new("bash");
    command.env_clear().env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
    command.env("REDIS_CLUSTER_EXPORTER_POLL__INTERVAL", "3s");
    let output = command.current_dir(directory).args(["-ec", script]).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// The programs that the page starts listen on fixed ports, so only their configurations are tested.
#[test]
fn commands_of_the_first_page_set_up_alerts() {
    if ![&server(), "openssl", "promtool", "amtool"].into_iter().all(available) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let dir = tempdir().unwrap();
    let (_, page) = include_str!("../../../docs/get-started.md").split_once("## Create a user").unwrap();
    let page = page.replace("10.0.0.1:6379", cluster.primary(0)).replace("10.0.0.2:6379", cluster.primary(1));
    let page = page.replace("\n$ ", "\n").replace("\nredis-cli ", &format!("\n{} ", cli_program()));
    let mut blocks = page.split("```").filter_map(|it| it.strip_prefix("console").or(it.strip_prefix("sh")));
    let (files, user) = blocks.next_tuple().unwrap();

    assert_eq!(run_script(dir.path(), files), (0, String::new()));
    let (code, printed) = run_script(dir.path(), user);
    assert_eq!(code, 0, "{printed}");
    assert_eq!(printed.matches(": OK").count(), 6, "{printed}");

    let after_user = blocks.join("");
    for line in after_user.replace("WEBHOOK_URL", "http://127.0.0.1:1/").lines() {
        let line = match line.split(' ').collect_vec()[..] {
            ["redis-cluster-exporter", flag, file, "&"] => {
                format!("redis-cluster-exporter check {flag} {file}")
            }
            ["prometheus", _, file, .., "&"] => format!("promtool check config {file}"),
            ["prometheus-alertmanager", _, file, .., "&"] => format!("amtool check-config {file}"),
            _ => line.to_owned(),
        };
        let (code, printed) = run_script(dir.path(), &line);
        assert!(code == 0 || (code == 1 && printed.contains("3 of 3 nodes reachable")), "{line}: {printed}");
    }

    let (code, printed) = run_script(dir.path(), "redis-cluster-exporter export monitoring");
    assert_eq!(code, 0, "{printed}");
    assert!(!printed.contains("To do"), "{printed}");
}

#[test]
fn commands_in_a_shell_find_the_password_of_the_service() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).password("example").boot();
    let dir = tempdir().unwrap();
    let config = format!(
        "clusters: [{{ name: orders, seeds: ['{}'], password_file: secret_orders }}]",
        cluster.primary(0)
    );
    fs::write(dir.path().join("config.yaml"), config).unwrap();
    fs::create_dir(dir.path().join("credentials")).unwrap();

    let check = || run_script(dir.path(), "redis-cluster-exporter check --config.file config.yaml").1;
    let printed = check();
    assert!(printed.contains("without its login file"), "{printed}");
    assert!(!printed.contains("Create the exporter's user"), "{printed}");

    fs::write(dir.path().join("credentials/orders"), "example\n").unwrap();
    let printed = check();
    assert!(printed.contains("3 of 3 nodes reachable"), "{printed}");
}
