//! Which form of its report the built program prints on a real terminal and into a pipe.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use common::captures;
use common::fake_cluster::Served;
use common::golden::golden_output;
use common::ports::free_port;
use common::simulated_cluster::Cluster;

const PROGRAM: &str = env!("CARGO_BIN_EXE_redis-cluster-exporter");

const NO_COLOR: &str = "NO_COLOR=1";

/// The exit code for a problem with priority P1.
const P1: i32 = 2;

/// Runs a program without the variables of the test run, and returns its exit code and its output.
fn run(program: &str, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", std::env::var("PATH").unwrap()).args(arguments);
    let output = command.output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap().replace('\r', ""))
}

fn check_on_terminal(columns: u16, variables: &str, arguments: &str) -> (i32, String) {
    let line = format!("stty cols {columns}; {variables} '{PROGRAM}' check {arguments}");
    run("script", &["-qec", &line, "/dev/null"])
}

fn check_into_pipe(variables: &str, arguments: &str) -> (i32, String) {
    run("sh", &["-c", &format!("{variables} '{PROGRAM}' check {arguments}")])
}

/// The flag that reads a recorded state.
fn read_from(server: &str, state: &str) -> String {
    format!("--from '{}'", captures::state(server, state).dir.display())
}

#[test]
fn terminal_gets_one_screen_unless_a_flag_asks_for_the_whole_report() {
    let from = read_from("redis-7.0.15", "split_brain_active");
    let whole = check_into_pipe("", &from);

    let (code, screen) = check_on_terminal(80, NO_COLOR, &from);

    assert_eq!(code, P1);
    assert_eq!(whole.0, P1);
    assert!(screen.contains("\nPRIMARY "), "{screen}");
    assert!(!screen.contains("evidence:"), "{screen}");
    assert!(screen.lines().all(|line| line.chars().count() <= 80 || line.contains(" $ ")), "{screen}");
    assert!(whole.1.contains("evidence:"), "{}", whole.1);
    assert!(whole.1.contains("\nPRIMARY "), "{}", whole.1);

    for flags in ["--verbose", "--format text", "--format brief -v"] {
        assert_eq!(check_on_terminal(80, NO_COLOR, &format!("{from} {flags}")), whole, "{flags}");
    }

    let json = format!("{from} --format json");
    assert_eq!(check_on_terminal(80, "", &format!("{json} --verbose")), check_into_pipe("", &json));
}

#[test]
fn pipe_gets_the_brief_form_on_request_and_its_first_line_stays_whole() {
    let from = read_from("redis-7.0.15", "split_brain_active");
    let brief = format!("{from} --format brief");

    let (code, narrow) = check_into_pipe("COLUMNS=60", &brief);

    assert_eq!(code, P1);
    assert_eq!(narrow.lines().next(), check_into_pipe("", &from).1.lines().next());
    assert!(
        narrow.lines().skip(1).all(|line| line.chars().count() <= 60 || line.contains(" $ ")),
        "{narrow}"
    );
    assert_eq!(check_into_pipe("COLUMNS=200", &brief), check_on_terminal(200, NO_COLOR, &from));
}

#[test]
fn colours_change_no_line_break_and_can_be_turned_off() {
    let from = read_from("redis-7.0.15", "shard_dead");

    let (_, coloured) = check_on_terminal(80, "", &from);

    let mut parts = coloured.split('\x1b');
    let mut without_colours = parts.next().unwrap().to_owned();
    without_colours.extend(parts.map(|part| part.split_once('m').unwrap().1));
    assert_ne!(without_colours, coloured);
    for variable in [NO_COLOR, "TERM=dumb"] {
        assert_eq!(check_on_terminal(80, variable, &from).1, without_colours, "{variable}");
    }
}

#[test]
fn seed_that_does_not_reply_gets_one_message_with_the_typed_address() {
    let seed = format!("localhost:{}", free_port());
    let arguments = format!("redis://monitor:hunter2@{seed} --poll.interval 1s");

    let (code, screen) = check_on_terminal(100, NO_COLOR, &arguments);
    let (first_poll, report) = screen.split_once("Trying again in 1 s ...\n\n").expect(&screen);
    assert!(!first_poll.contains("hunter2"), "{first_poll}");
    let screen = (code, report.to_owned());
    let text = check_into_pipe("", &arguments);
    let json = check_into_pipe("", &format!("{arguments} --format json"));

    for (code, report) in [&screen, &text, &json] {
        assert_eq!(*code, P1, "{report}");
        assert!(report.contains(&format!("no node replies at {seed}")), "{report}");
        assert!(report.contains("redis-cli -h localhost"), "{report}");
        assert!(report.contains("nothing listens"), "{report}");
        assert!(!report.contains("seeds:"), "{report}");
        assert!(!report.contains("hunter2"), "{report}");
    }
    for (_, report) in [&screen, &text] {
        assert_eq!(report.trim_end().matches("\n\n").count(), 1, "{report}");
    }
}

#[test]
fn terminal_gets_the_first_poll_before_the_second_one_begins() {
    let mut served = Served::start(Cluster::healthy(3, 1).unassign(0..=99));
    let line = format!("stty cols 200; {NO_COLOR} '{PROGRAM}' check {}", served.seed("m1"));
    let mut script = Command::new("script");
    script.env_clear().env("PATH", std::env::var("PATH").unwrap()).args(["-qec", &line, "/dev/null"]);
    let mut child = script.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);

    let first_poll = Vec::from_iter(lines.by_ref().take_while(|line| !line.is_empty()));
    served.change(|cluster| cluster.assign("m1", 0..=99));
    let report = Vec::from_iter(lines);

    child.wait().unwrap();
    assert!(first_poll[0].starts_with("default: P1 "), "{first_poll:#?}");
    assert!(first_poll[1].contains("slots_uncovered"), "{first_poll:#?}");
    let last = first_poll.last().unwrap();
    assert_eq!(last, "That is the first poll. Measuring rates and counting keys for 5 s ...");
    assert!(!report[0].starts_with("default: P1 "), "{report:#?}");
}

#[test]
fn plans_show_only_on_a_terminal_that_they_measure() {
    let served = Served::start(Cluster::healthy(3, 1));
    let seed = served.seed("m1");

    for plan in ["rebalance".to_owned(), format!("drain {}", served.label("m1"))] {
        let line = format!("'{PROGRAM}' plan {plan} {seed} --poll.interval 1s 2>&1");
        let (_, screen) = run("script", &["-qec", &line, "/dev/null"]);
        let (_, piped) = run("sh", &["-c", &line]);

        assert!(screen.starts_with("Measuring the load of the slots for 1 s ...\n"), "{screen}");
        assert!(piped.starts_with("default: "), "{piped}");
    }
}

#[test]
fn pipe_and_json_get_only_the_final_report() {
    let arguments = format!("localhost:{} --poll.interval 1s", free_port());

    let (_, brief) = check_into_pipe("", &format!("{arguments} --format brief"));
    let (_, json) = check_on_terminal(100, "", &format!("{arguments} --format json"));

    assert_eq!(brief.matches("default: ").count(), 1, "{brief}");
    serde_json::from_str::<serde_json::Value>(&json).expect(&json);
}

#[test]
fn times_in_the_evidence_are_dates_and_stay_numbers_in_json() {
    let from = read_from("redis-7.0.15", "split_brain_active");

    let (_, text) = check_into_pipe("", &from);
    let (_, json) = check_into_pipe("", &format!("{from} --format json"));

    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let claimants = json["clusters"][0]["findings"][0]["evidence"]["claimants"].as_object().unwrap();
    assert!(!claimants.is_empty());
    assert!(claimants.values().all(|node| node["last_save"].is_number()), "{claimants:?}");
    assert!(text.contains("last_save: 2026-11-22 "), "{text}");
    assert!(text.contains(" UTC, uptime"), "{text}");
}

#[test]
fn healthy_screen_in_the_readme_is_up_to_date() {
    // Two polls of one cluster, because rates need both.
    let polls = ["healthy", "healthy_10s"].map(|state| read_from("redis-8.6.3", state));

    let (_, screen) = check_on_terminal(110, NO_COLOR, &polls.join(" "));

    golden_output("README.md", "redis-cluster-exporter check 127.0.0.1:22240", &screen);
}

#[test]
fn finding_in_the_readme_is_up_to_date() {
    let (_, screen) = check_on_terminal(110, NO_COLOR, &read_from("redis-8.6.3", "mig_half_migrating"));

    let finding = screen.split("\n\n").find(|paragraph| paragraph.starts_with("P2 ")).expect(&screen);
    golden_output("README.md", "redis-cluster-exporter check 127.0.0.1:22241", &format!("…\n{finding}\n"));
}
