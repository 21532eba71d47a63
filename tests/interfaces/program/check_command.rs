//! The commands `check` and `capture` of the built program: exit codes, text and JSON reports. A capture must give the
//! same findings as the nodes that it was taken from.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use common::captures::{self, State};
use common::fake_cluster::Served;
use common::golden::golden;
use common::simulated_cluster::Cluster;
use rce_cluster::commands::{CommandId, Replies};
use rce_diagnosis::checks::CHECKS;
use rce_polling::capture::{self, Anonymiser};
use serde_json::Value as Json;
use tempfile::TempDir;

struct Run {
    code: i32,
    out: String,
    err: String,
}

fn run(arguments: &[&str]) -> Run {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let output = command.env_clear().args(arguments).output().unwrap();

    let text = |bytes| String::from_utf8(bytes).unwrap();
    let run = Run {
        code: output.status.code().expect("no signal"),
        out: text(output.stdout),
        err: text(output.stderr),
    };
    assert!(!run.err.contains("panicked"), "{arguments:?}: {}", run.err);
    run
}

fn utf8(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn check_from(directories: &[&Path], more: &[&str]) -> Run {
    let from = directories.iter().flat_map(|dir| ["--from", utf8(dir)]);
    run(&["check"].into_iter().chain(from).chain(more.iter().copied()).collect::<Vec<_>>())
}

fn json_of(run: &Run) -> Json {
    serde_json::from_str(&run.out).unwrap_or_else(|error| panic!("{error}: {}\n{}", run.out, run.err))
}

fn json_from(directories: &[&Path]) -> Json {
    json_of(&check_from(directories, &["--format", "json"]))
}

fn keys(json: &Json) -> Vec<&str> {
    json.as_object().unwrap().keys().map(String::as_str).collect()
}

/// The findings of the only cluster, without their times.
fn findings(report: &Json) -> Vec<Json> {
    let mut findings = report["clusters"][0]["findings"].as_array().unwrap().clone();
    for finding in &mut findings {
        finding.as_object_mut().unwrap().remove("since");
    }
    findings
}

fn codes(report: &Json) -> Vec<String> {
    findings(report).iter().map(|finding| finding["check"].as_str().unwrap().to_owned()).collect()
}

/// Checks the documented form of the JSON report.
fn assert_documented_form(report: &Json, what: &str) {
    assert_eq!(keys(report), ["clusters", "version"], "{what}");
    assert_eq!(report["version"], 1, "{what}");

    let clusters = report["clusters"].as_array().unwrap();
    assert!(!clusters.is_empty(), "{what}");
    for cluster in clusters {
        let wanted = [
            "findings",
            "impact",
            "judged_at",
            "migrations",
            "name",
            "not_applicable",
            "notes",
            "shards",
            "signal_history",
            "signals",
            "unknown",
            "usage",
            "verdict",
        ];
        assert_eq!(keys(cluster), wanted, "{what}");
        assert!(cluster["judged_at"].as_f64().unwrap() > 1.7e9, "{what}");

        let verdict = cluster["verdict"].as_str().unwrap();
        let mut worst = "ok";
        for finding in cluster["findings"].as_array().unwrap() {
            let wanted = [
                "cause",
                "changes",
                "check",
                "commands",
                "evidence",
                "impact",
                "last_resort",
                "runbook",
                "severity",
                "since",
                "situation",
                "steps",
                "subject",
                "summary",
            ];
            assert_eq!(keys(finding), wanted, "{what}");

            let code = finding["check"].as_str().unwrap();
            let row = CHECKS.iter().find(|check| check.code == code).expect("a code of the table");
            let severity = row.severity.as_str();
            assert_eq!(finding["severity"], severity, "{what}");
            worst = if worst == "ok" { severity } else { worst.min(severity) };

            assert!(finding["since"].as_f64().unwrap() > 1.7e9, "{what}");
            assert_eq!(finding["runbook"], format!("/runbooks/{code}"), "{what}");
            assert!(!finding["summary"].as_str().unwrap().is_empty(), "{what}");
            assert!(finding["evidence"].is_object(), "{what}");
            assert!(finding["commands"].as_array().unwrap().iter().all(Json::is_string), "{what}");

            for (key, value) in finding["subject"].as_object().unwrap() {
                let applies = match key.as_str() {
                    "slots" | "shard" => value.as_str().is_some_and(|text| !text.is_empty()),
                    "nodes" => value
                        .as_array()
                        .is_some_and(|nodes| !nodes.is_empty() && nodes.iter().all(Json::is_string)),
                    _ => false,
                };
                assert!(applies, "{what}: {code}: {key} {value}");
            }
        }
        assert!(verdict == worst || (verdict == "unknown" && worst != "P1"), "{what}: {verdict}, {worst}");

        for unknown in cluster["unknown"].as_array().unwrap() {
            assert_eq!(keys(unknown), ["check", "why"], "{what}");
            assert!(CHECKS.iter().any(|check| unknown["check"] == check.code), "{what}");
            assert!(!unknown["why"].as_str().unwrap().is_empty(), "{what}");
        }
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

#[test]
fn exit_code_is_that_of_the_worst_finding() {
    let states = captures::states();
    for (name, code, verdict) in
        [("healthy", 0, "ok"), ("replica_killed", 1, "P2"), ("split_brain_active", 2, "P1")]
    {
        let recorded = Vec::from_iter(states.iter().filter(|state| state.name == name));
        assert!(!recorded.is_empty(), "{name}");
        for state in recorded {
            let text = check_from(&[&state.dir], &[]);
            assert_eq!(text.code, code, "{state}: {}{}", text.out, text.err);
            assert!(text.out.starts_with(&format!("default: {verdict} ")), "{state}: {}", text.out);

            let report = check_from(&[&state.dir], &["--format", "json"]);
            assert_eq!(report.code, code, "{state}");
            let report = json_of(&report);
            assert_documented_form(&report, &state.to_string());
            assert_eq!(report["clusters"][0]["verdict"], verdict, "{state}");
        }
    }
}

#[test]
fn verdict_is_unknown_when_one_node_of_six_replies() {
    let dir = TempDir::new().unwrap();
    copy(&captures::state("redis-7.0.15", "healthy").dir.join("r1"), &dir.path().join("r1"));

    let run = check_from(&[dir.path()], &[]);
    assert_eq!(run.code, 3, "{}", run.out);
    assert!(run.out.starts_with("default: unknown "), "{}", run.out);
    assert!(run.out.contains("checks with unknown result:"), "{}", run.out);

    let report = json_from(&[dir.path()]);
    assert_documented_form(&report, "one node");
    assert_eq!(report["clusters"][0]["verdict"], "unknown");
}

#[test]
fn capture_that_lacks_nodes_is_never_ok_and_keeps_its_findings() {
    let healthy = Cluster::healthy(5, 1);
    let broken = healthy.clone().unassign(0..=99);

    for (cluster, missing, code) in [
        (&healthy, &[][..], 0),
        (&healthy, &["r1"], 3),
        (&healthy, &["m1", "r1", "m2", "r2"], 3),
        (&broken, &["r1"], 2),
    ] {
        let dir = TempDir::new().unwrap();
        let kept = cluster.names().into_iter().filter(|name| !missing.contains(&name.as_str()));
        capture::write(dir.path(), &Vec::from_iter(kept.map(|name| cluster.replies_of(&name)))).unwrap();

        let run = check_from(&[dir.path()], &["--format", "brief"]);

        assert_eq!(run.code, code, "{}", run.out);
        let remark = format!(" reachable, {} missing in the capture, ", missing.len());
        assert_eq!(run.out.contains(&remark), !missing.is_empty(), "{}", run.out);
    }
}

#[test]
fn json_report_has_the_documented_form_for_every_recorded_state() {
    // One server version with every kind of state is enough, because each state starts the program.
    let mut states = captures::states();
    states.retain(|state| state.server == "valkey-9.1.2");
    assert!(!states.is_empty());

    for state in states {
        let run = check_from(&[&state.dir], &["--format", "json"]);
        assert_documented_form(&json_of(&run), &state.to_string());
        assert!((0..=3).contains(&run.code), "{state}: {}", run.code);
    }
}

#[test]
fn text_reports_are_up_to_date() {
    for (server, name) in [("redis-7.0.15", "split_brain_active"), ("redis-7.0.15", "quorum_lost")] {
        let text = check_from(&[&captures::state(server, name).dir], &[]).out;
        // Steps are copied from the runbooks, which may change.
        let own = text.lines().filter(|line| !line.starts_with("  > "));
        let own: String = own.map(|line| format!("{line}\n")).collect();
        golden(&format!("tests/data/golden/check.{server}.{name}.txt"), &own);
    }
}

#[test]
fn two_captures_are_processed_as_two_polls() {
    let state = |name: &str| captures::state("redis-8.6.3", name).dir;
    let unknown = |report: &Json| report["clusters"][0]["unknown"].as_array().unwrap().len();
    let before = state("healthy");
    let after = state("healthy_10s");

    let one = json_from(&[&after]);
    let two = json_from(&[&before, &after]);

    assert_documented_form(&two, "two polls");
    assert!(unknown(&two) < unknown(&one), "{one:#} {two:#}");

    let split = state("split_brain_active");
    let two = json_from(&[&split, &split]);
    assert!(codes(&two).contains(&"split_brain".to_owned()), "{two:#}");
}

#[test]
fn invalid_capture_is_an_error() {
    let dir = TempDir::new().unwrap();
    let path = |name: &str| dir.path().join(name);
    fs::write(path("file"), "text").unwrap();
    fs::create_dir_all(path("broken/m1")).unwrap();
    fs::write(path("broken/m1/_meta.json"), "{}").unwrap();
    fs::write(path("broken/m1/INFO.resp"), "$9\r\nshort").unwrap();
    fs::create_dir_all(path("empty/m1")).unwrap();

    let errors = [
        ("absent", "absent: No such file or directory"),
        ("file", "file: found no output of CLUSTER NODES"),
        ("empty", "empty: no nodes found: expected one folder per node, each with _meta.json"),
        ("broken", "m1/INFO.resp: incomplete capture: not a complete reply in RESP2"),
    ];
    for (name, text) in errors {
        let run = check_from(&[&path(name)], &["--format", "json"]);
        assert_eq!(run.code, 4, "{name}: {}", run.err);
        assert_eq!(run.out, "", "{name}: {}", run.err);
        assert!(run.err.contains(text), "{name}: {}", run.err);
        assert_eq!(run.err.lines().count(), 1, "{name}: {}", run.err);
    }
}

/// A cluster with unassigned slots and a setting that differs on one node.
fn faulty_cluster() -> Served {
    let cluster = Cluster::healthy(3, 1).unassign(0..=99).setting("m2", "maxmemory-policy", "allkeys-lru");
    Served::start(cluster)
}

const POLL_FLAGS: [&str; 4] = ["--poll.interval", "1s", "--poll.timeout", "900ms"];

fn capture_of(served: &Served, dir: &Path, more: &[&str]) -> Run {
    let seed = served.seed("m1");
    let run = run(&[&["capture", &seed, "--out", utf8(dir)], more, &POLL_FLAGS].concat());
    assert_eq!(run.code, 0, "{}{}", run.out, run.err);
    run
}

#[test]
fn capture_gives_the_same_findings_as_the_live_nodes() {
    let served = faulty_cluster();
    let dir = TempDir::new().unwrap();
    let first = dir.path().join("first");
    let second = dir.path().join("second");

    let output = capture_of(&served, &first, &[]).out;
    assert!(output.starts_with("6 nodes written to "), "{output}");
    capture_of(&served, &second, &[]);

    let live = run(&[&["check", &served.seed("m1"), "--format", "json"], &POLL_FLAGS[..]].concat());
    assert_eq!(live.code, 2, "{}", live.err);
    let live = json_of(&live);
    assert_documented_form(&live, "live");
    assert_eq!(codes(&live)[0], "slots_uncovered");
    assert!(codes(&live).contains(&"config_drift".to_owned()));
    assert_eq!(findings(&json_from(&[&first, &second])), findings(&live));

    // An existing capture is not overwritten.
    let again = run(&["capture", &served.seed("m1"), "--out", utf8(&first)]);
    assert_eq!(again.code, 1, "{}", again.out);
    assert!(again.err.contains("File exists"), "{}", again.err);
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// Fails if one of these texts occurs in a file below `dir` or in its path.
fn assert_absent(dir: &Path, secrets: &[String], what: &str) {
    for file in files(dir) {
        let text = String::from_utf8_lossy(&fs::read(&file).unwrap()).into_owned();
        let name = file.strip_prefix(dir).unwrap().display().to_string();
        for secret in secrets {
            assert!(!text.contains(secret.as_str()), "{what}: {secret} in {name}:\n{text}");
            assert!(!name.contains(secret.as_str()), "{what}: {secret} in the name {name}");
        }
    }
}

#[test]
fn anonymised_capture_contains_no_host_and_gives_the_same_findings() {
    let served = faulty_cluster();
    let dir = TempDir::new().unwrap();
    let plain = dir.path().join("plain");
    let anonymised = dir.path().join("anonymised");

    capture_of(&served, &plain, &[]);
    capture_of(&served, &anonymised, &["--anonymise"]);

    let replies: Vec<_> = capture::read(&plain).unwrap().into_iter().map(|(_, replies)| replies).collect();
    let secrets = secrets(&replies);
    assert!(secrets.len() > 6, "{secrets:?}");
    assert_absent(&anonymised, &secrets, "served");
    assert_eq!(codes(&json_from(&[&anonymised])), codes(&json_from(&[&plain])));
}

/// Texts that identify the nodes: hosts, ids of nodes, runs, shards and replication, paths.
fn secrets(replies: &[Replies]) -> Vec<String> {
    let mut secrets = Vec::new();
    for replies in replies {
        let text = |command_id| {
            replies.reply_to(command_id).and_then(|answer| answer.reply.text()).unwrap_or_default()
        };
        for line in text(CommandId::ClusterNodes).lines() {
            let mut columns = line.split(' ');
            secrets.extend(columns.next().map(str::to_owned));
            let (endpoint, name) = columns.next().unwrap_or_default().split_once(',').unwrap_or_default();
            secrets.extend(endpoint.rsplit_once(':').map(|(host, _)| host.to_owned()));
            secrets.push(name.split(',').next().unwrap_or_default().to_owned());
        }

        for line in text(CommandId::Info).lines() {
            let Some((key, value)) = line.split_once(':') else { continue };
            let identifying =
                ["run_id", "master_replid", "executable", "config_file", "master_host", "availability_zone"];
            if identifying.contains(&key) {
                secrets.push(value.trim().to_owned());
            }
        }

        secrets.push(text(CommandId::ShardId).trim().to_owned());
    }

    // `::1` is the same everywhere, and an id of zeros stands for none.
    let is_identifying = |secret: &String| secret.len() > 3 && secret.bytes().any(|c| c != b'0');
    secrets.retain(is_identifying);
    secrets.sort();
    secrets.dedup();
    secrets
}

/// Code, slots and number of nodes of each finding: the parts that anonymisation does not change.
fn summarize_findings(report: &Json) -> Vec<(String, Json, usize)> {
    let summarize = |finding: &Json| {
        let subject = &finding["subject"];
        let nodes = subject["nodes"].as_array().map_or(0, Vec::len);
        (finding["check"].as_str().unwrap().to_owned(), subject["slots"].clone(), nodes)
    };

    let mut summaries: Vec<_> = findings(report).iter().map(summarize).collect();
    summaries.sort_by_key(|summary| format!("{summary:?}"));
    summaries
}

#[test]
fn anonymised_zones_give_the_same_findings() {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        let zone = if name.ends_with('1') { "eu-somewhere-1" } else { "eu-somewhere-2" };
        cluster = cluster.info(&name, "availability_zone", zone);
    }
    let mut replies = cluster.replies();

    let dir = TempDir::new().unwrap();
    let plain = dir.path().join("plain");
    let anonymised = dir.path().join("anonymised");
    capture::write(&plain, &replies).unwrap();
    Anonymiser::from_replies(&replies).anonymise(&mut replies);
    capture::write(&anonymised, &replies).unwrap();

    assert_absent(&anonymised, &["eu-somewhere".to_owned()], "zones");
    let report = json_from(&[&anonymised]);
    assert_eq!(summarize_findings(&report), summarize_findings(&json_from(&[&plain])));
    assert_eq!(codes(&report), ["failure_domain_risk"; 2]);
}

#[test]
fn anonymised_recorded_states_give_the_same_findings() {
    let named =
        ["announce_nat", "healthy_hosts", "ipv6", "split_brain_active", "noaddr_replaced", "quorum_lost"];
    let chosen = |state: &State| named.contains(&&*state.name) && state.server != "valkey-7.2.7";
    let states = Vec::from_iter(captures::states().into_iter().filter(chosen));
    assert!(!states.is_empty());

    for state in states {
        let mut replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        let secrets = secrets(&replies);
        assert!(!secrets.is_empty(), "{state}");

        Anonymiser::from_replies(&replies).anonymise(&mut replies);
        let dir = TempDir::new().unwrap();
        capture::write(dir.path(), &replies).unwrap();

        assert_absent(dir.path(), &secrets, &state.to_string());
        assert_eq!(
            summarize_findings(&json_from(&[dir.path()])),
            summarize_findings(&json_from(&[&state.dir])),
            "{state}"
        );
    }
}
