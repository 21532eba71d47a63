//! The command `check` on live clusters: exit codes, output, and a comparison with `redis-cli --cluster check`. Whatever
//! that reports, `check` must report too.

use std::collections::BTreeSet;
use std::process::{Command, Output};

use serde_json::Value;

use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::wait_until;
use common::real_servers::{Cluster, await_that};
use common::real_servers::{id, set};

/// Messages of `redis-cli`, and what `check` reports in the same situation: the code of a check, or the list of open
/// migrations.
const EQUIVALENT: [(&str, &[&str]); 8] = [
    ("has slots in migrating state", &["migration_stalled", OPEN_MIGRATIONS]),
    ("has slots in importing state", &["migration_stalled", OPEN_MIGRATIONS]),
    ("The following slots are open", &["migration_stalled", OPEN_MIGRATIONS]),
    ("Nodes don't agree about configuration", &["slot_maps_disagree", "membership_disagrees", "split_brain"]),
    // `redis-cli` ignores a node that it cannot connect to; only its peers know whether its slots are lost.
    ("Not all 16384 slots are covered", &["slots_uncovered", "node_unreachable"]),
    ("Could not connect to", &["node_unreachable", "node_failed", "cluster_unreachable"]),
    ("Multiple slots owners", &["split_brain"]),
    ("There are open slots", &["migration_stalled", OPEN_MIGRATIONS]),
];

/// Heading of the list of open migrations in the text report.
const OPEN_MIGRATIONS: &str = "open migrations";

/// The result of one run of `check`.
struct CheckRun {
    exit: Option<i32>,
    verdict: String,
    /// Codes of firing checks, and [`OPEN_MIGRATIONS`] if there are open migrations.
    reported: BTreeSet<String>,
}

fn check_output(words: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.arg("check").args(["--poll.interval", "600ms", "--poll.timeout", "500ms"]).args(words);
    let Output { status, stdout, .. } = command.output().expect("the program");
    (status.code(), String::from_utf8(stdout).expect("UTF-8"))
}

fn run_check(seed: &str) -> CheckRun {
    let (exit, text) = check_output(&["--format", "json", seed]);
    let report: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
    let cluster = &report["clusters"][0];
    let findings = cluster["findings"].as_array().expect("findings");
    let verdict = cluster["verdict"].as_str().expect("a verdict").to_owned();
    let mut reported: BTreeSet<String> =
        findings.iter().map(|finding| finding["check"].as_str().expect("a code").to_owned()).collect();

    let (_, text_report) = check_output(&[seed]);
    if text_report.contains("\nopen migrations:\n") {
        reported.insert(OPEN_MIGRATIONS.to_owned());
    }

    CheckRun { exit, verdict, reported }
}

/// The output of `redis-cli --cluster check`.
fn redis_cli_check(seed: &str) -> String {
    let cli = std::env::var("RCE_CLI").unwrap_or_else(|_| "redis-cli".into());
    let words = ["20", &cli, "--cluster", "check", seed, "--cluster-search-multiple-owners"];
    let output = Command::new("timeout").args(words).output().expect("redis-cli");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

/// Runs `redis-cli --cluster check` and our `check` on the same cluster. `check` must report everything that `redis-cli`
/// reports. Adds what only `check` reports to the table.
fn compare_with_redis_cli(table: &Results, what: &str, seed: &str) -> CheckRun {
    let theirs = redis_cli_check(seed);
    let ours = run_check(seed);

    let mut same: BTreeSet<&str> = BTreeSet::new();
    for line in theirs.lines().filter(|line| line.contains("[ERR]") || line.contains("[WARNING]")) {
        let known = EQUIVALENT.iter().find(|(words, _)| line.contains(words));
        let (_, codes) = known.unwrap_or_else(|| panic!("{what}: unknown message of redis-cli: {line}"));
        let reported = || codes.iter().filter(|code| ours.reported.contains(**code));
        assert!(reported().next().is_some(), "{what}: {line}\nours: {:?}", ours.reported);
        same.extend(reported());
    }

    let only: Vec<&str> =
        ours.reported.iter().map(|code| &**code).filter(|code| !same.contains(code)).collect();
    table.add_comparison(what, &same.into_iter().collect::<Vec<_>>(), &only);
    ours
}

pub(crate) fn scenario(table: &Results) {
    let cluster = Cluster::of(3, 0).node_timeout_ms(2000).boot();
    let truth = ServerState::of(&[&cluster]);
    let first = cluster.primary(0);
    let second = cluster.primary(1);
    let third = cluster.primary(2);
    wait_until("the cluster is healthy", || truth.is_healthy());

    let (code, text) = check_output(&[first]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains(": ok "), "{text}");
    assert!(redis_cli_check(first).contains("[OK] All 16384 slots covered"));

    let healthy = compare_with_redis_cli(table, "healthy", first);
    assert!(healthy.reported.is_empty(), "{:?}", healthy.reported);

    let slot = |node: &str, words: &[&str]| {
        assert_eq!(cluster.cli(node, &[&["CLUSTER", "SETSLOT", "0"], words].concat()), "OK");
    };
    slot(first, &["MIGRATING", &id(&cluster, second)]);
    let open_at_source = compare_with_redis_cli(table, "slot open at the source only", first);
    assert_eq!((open_at_source.exit, &*open_at_source.verdict), (Some(1), "P2"));

    slot(second, &["IMPORTING", &id(&cluster, first)]);
    let both = compare_with_redis_cli(table, "slot open at both ends", first);
    assert_eq!(
        (both.exit, &*both.verdict),
        (Some(1), "P2"),
        "no key moves while `check` watches the slot: {:?}",
        both.reported
    );

    slot(first, &["STABLE"]);
    compare_with_redis_cli(table, "slot open at the target only", first);
    slot(second, &["STABLE"]);

    assert_eq!(cluster.cli(first, &["CLUSTER", "DELSLOTS", "7"]), "OK");
    let odd = compare_with_redis_cli(table, "slot removed by its owner only", second);
    assert_eq!((odd.exit, &*odd.verdict), (Some(2), "P1"), "{:?}", odd.reported);

    for node in [second, third] {
        assert_eq!(cluster.cli(node, &["CLUSTER", "DELSLOTS", "7"]), "OK");
    }
    compare_with_redis_cli(table, "slot unassigned everywhere", second);

    assert_eq!(cluster.cli(first, &["CLUSTER", "ADDSLOTS", "7"]), "OK");
    wait_until("all is well", || truth.is_healthy());

    set(&cluster, second, "cluster-require-full-coverage", "no");
    let drift = compare_with_redis_cli(table, "a setting differs", first);
    assert!(drift.reported.contains("config_drift"), "{:?}", drift.reported);

    set(&cluster, second, "cluster-require-full-coverage", "yes");

    cluster.kill(third);
    compare_with_redis_cli(table, "primary killed a moment ago", first);

    await_that("it is flagged FAIL", || truth.is_failed(third));
    let dead = compare_with_redis_cli(table, "primary failed", first);
    assert_eq!((dead.exit, &*dead.verdict), (Some(2), "P1"), "{:?}", dead.reported);

    let (code, text) = check_output(&[first]);
    assert_eq!(code, Some(2), "{text}");
    assert!(
        text.contains("P1 slots_uncovered")
            && text.contains("runbook: http://localhost:19121/runbooks/slots_uncovered"),
        "{text}"
    );

    cluster.start(third);
    wait_until("all is well", || truth.is_healthy());

    // Two nodes hang and no peer has flagged them yet: the only node that replies is not a majority.
    cluster.stop(second);
    cluster.stop(third);
    let blind = run_check(first);
    cluster.resume(second);
    cluster.resume(third);

    assert_eq!((blind.exit, &*blind.verdict), (Some(3), "unknown"), "{:?}", blind.reported);
    assert!(blind.reported.contains("view_incomplete"), "{:?}", blind.reported);

    for node in cluster.nodes() {
        cluster.kill(node);
    }

    let gone = compare_with_redis_cli(table, "all nodes gone", first);
    assert_eq!((gone.exit, &*gone.verdict), (Some(2), "P1"), "{:?}", gone.reported);
    assert!(gone.reported.contains("cluster_unreachable"), "{:?}", gone.reported);
}
