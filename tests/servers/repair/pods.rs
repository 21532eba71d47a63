//! `repair` for a person who has only `kubectl exec`.

use std::fs;
use std::io::Write;
use std::process::Command;

use super::harness::{Operator, Running, boot, count_keys, write_keys};
use common::real_servers::{Cluster, available};

const PROGRAM: &str = env!("CARGO_BIN_EXE_redis-cluster-exporter");
const PASSWORD: &str = "test-only";

/// A cluster with ten keys, and a configuration as that of the chart.
fn boot_with_monitoring_user() -> (Cluster, Operator) {
    let cluster = boot(Cluster::of(3, 0).password(PASSWORD));
    let operator = Operator::new();

    let add_user = "ACL SETUSER monitor on >of-monitor +ping +info +cluster|nodes +cluster|info +config|get";
    cluster.all(&Vec::from_iter(add_user.split(' ')));
    write_keys(&cluster, cluster.primary(0), "b", "", 10);

    let config = format!(
        "clusters: [{{name: shop, seeds: [{}], username: monitor, password: of-monitor}}]",
        cluster.primary(0)
    );
    fs::write(operator.path("config.yaml"), config).unwrap();

    (cluster, operator)
}

/// A shell in which `kubectl exec -i POD -- redis-cluster-exporter` starts the program.
fn create_shell(operator: &Operator, line: &str) -> Command {
    let functions = format!("kubectl() {{ [ $2 = -i ] && shift 5 && {PROGRAM} \"$@\"; }}");
    let mut command = Command::new("sh");
    command
        .args(["-c", &format!("{functions}; {line}")])
        .current_dir(operator.path(""))
        .env_remove("REDISCLI_AUTH");

    command.env("REDIS_CLUSTER_EXPORTER_CONFIG__FILE", "config.yaml").env("PASSWORD", PASSWORD);
    command.env("REDIS_CLUSTER_EXPORTER_DEFAULTS__OPERATOR__EXPORTER", "kubectl exec -it pod --");
    command
}

/// Runs a line on a terminal, and returns what it has printed.
fn talk(operator: &Operator, line: &str, dialogue: &[(&str, &str)], code: i32) -> String {
    let (reader, mut keyboard) = std::io::pipe().unwrap();
    let mut command = create_shell(operator, &format!("exec script -qec '{line}' /dev/null"));
    command.stdin(reader);
    let mut running = Running::start(command);

    for (question, answer) in dialogue {
        running.await_text(question);
        writeln!(keyboard, "{answer}").unwrap();
    }

    running.wait().expect(code, "")
}

#[test]
fn question_comes_once_and_errors_advise_a_login_that_arrives() {
    skip_without_server!();
    let (cluster, operator) = boot_with_monitoring_user();
    let name = ("Name [default]:", "");
    let password = ("Password", PASSWORD);
    let consent = ("Go on?", "y");
    let hold = |index| format!("{PROGRAM} repair hold {}", cluster.primary(index));

    let printed = talk(&operator, &hold(0), &[name, password, consent], 0);
    assert_eq!(printed.matches("Go on?").count(), 1);

    // The missing permission of this user shows only after the question.
    cluster.all(&["ACL", "SETUSER", "monitor", "+multi"]);
    let printed = talk(&operator, &hold(1), &[consent, name, password], 0);
    assert_eq!(printed.matches("Go on?").count(), 1);

    let printed = talk(&operator, &(hold(2) + " --yes --yes"), &[], 1);
    assert!(printed.contains("`--cluster.password-file -`"));
    assert!(!printed.contains("REDISCLI_AUTH"));
}

#[test]
fn printed_commands_save_and_restore_where_no_file_can_be_written() {
    skip_without_server!();
    let (cluster, operator) = boot_with_monitoring_user();
    let node = cluster.primary(0);
    let login = [("Name [default]:", ""), ("Password", PASSWORD)];

    let printed = talk(&operator, &format!("{PROGRAM} repair save {node} absent/keys.resp"), &login, 1);
    let lines = Vec::from_iter(printed.lines().filter_map(|line| line.strip_prefix("  $ ")));

    Running::start(create_shell(&operator, lines[0])).wait().expect(0, "Saved 10 keys");

    cluster.cli(node, &["DEL", "{b}1", "{b}2"]);
    Running::start(create_shell(&operator, lines[1])).wait().expect(0, "");
    assert_eq!(count_keys(&cluster, node), 10);

    operator.run(&format!("hold {node} --yes --cluster.password-file -")).expect(4, "is no password");
}

#[test]
fn saved_lists_prints_and_removes_only_files_of_save() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    write_keys(&cluster, cluster.primary(0), "b", "", 10);
    fs::write(operator.path("password"), PASSWORD).unwrap();

    operator.run("saved").expect(0, "has no file");

    operator.run(&format!("save {} keys.resp --yes", cluster.primary(0))).expect(0, "");
    let list = operator.run("saved").expect(0, "keys.resp: ");
    assert!(!list.contains("password"));

    let output = operator.command("saved keys.resp").output().unwrap();
    assert_eq!(output.stdout, fs::read(operator.path("keys.resp")).unwrap());

    for arguments in ["saved password", "saved password --remove --yes", "saved keys.resp --remove"] {
        let printed = operator.run(arguments).expect(4, "");
        assert!(!printed.contains(PASSWORD));
    }

    operator.run("saved keys.resp --remove --dry-run").expect(0, "Dry run");
    operator.run("saved keys.resp --remove --yes").expect(0, "Removed");
    assert!(operator.path("password").exists());
    assert!(!operator.path("keys.resp").exists());
}

#[test]
fn save_leaves_room_for_the_state_next_to_it() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let operator = Operator::new();

    // These files take no space, but no disk could hold them again.
    for number in 0..100 {
        fs::File::create(operator.path(&format!("{number}.state.json"))).unwrap().set_len(1 << 40).unwrap();
    }

    let printed =
        operator.run(&format!("save {} keys.resp --yes", cluster.primary(0))).expect(1, "must stay free");
    assert!(printed.contains(" - --yes > keys.resp"));
    assert!(!operator.path("keys.resp").exists());
}

#[test]
fn unanswered_question_expires() {
    skip_without_server!();
    if !available("faketime") {
        return;
    }
    let cluster = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    operator.run(&format!("save {} keys.resp --yes", cluster.primary(0))).expect(0, "");

    let line = format!("faketime -m -f \"+0 x100\" {PROGRAM} repair saved keys.resp --remove");
    let printed = talk(&operator, &line, &[], 1);

    assert!(printed.contains("No answer within"));
    assert!(operator.path("keys.resp").exists());
}
