//! `check --from` with pasted text in a file, in a folder and on standard input.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::tempdir;

use common::captures;
use common::golden::golden;
use common::real_servers::{Cluster, available, server};

const DEAD_SHARD: &str = include_str!("../../../fuzz/seeds/paste/dead-shard.txt");

/// Runs `check` in a directory. Returns its exit code, and all that it prints.
fn check(directory: &Path, arguments: &[&str], input: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().current_dir(directory).arg("check").args(arguments);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();

    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn reports_of_file_and_standard_input_are_equal_and_up_to_date() {
    let dir = tempdir().unwrap();
    let utf16: Vec<u8> = format!("\u{feff}{DEAD_SHARD}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(dir.path().join("paste.txt"), utf16).unwrap();

    let (code, text) = check(dir.path(), &["--from", "paste.txt"], "");
    assert_eq!(code, 2);
    golden("tests/data/golden/check.paste.txt", &text);

    assert_eq!(
        check(dir.path(), &["--from", "-"], DEAD_SHARD),
        (2, text.replace("paste.txt", "standard input"))
    );

    let (json_code, json) = check(dir.path(), &["--from", "paste.txt", "--format", "json"], "");
    let cluster = &serde_json::from_str::<serde_json::Value>(&json).unwrap()["clusters"][0];
    assert_eq!(json_code, 2);
    assert_eq!(cluster["verdict"], "P1");
    assert_eq!(cluster["paste"]["judged"][0]["node"], "192.0.2.5:6379");
}

#[test]
fn data_directories_of_a_real_cluster_are_judged_by_their_nodes_conf() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).boot();
    let dir = tempdir().unwrap();
    for node in (0..3).map(|at| cluster.primary(at)) {
        assert_eq!(cluster.cli(node, &["CLUSTER", "SAVECONFIG"]), "OK");
        let setting = |name| cluster.cli(node, &["CONFIG", "GET", name]).lines().last().unwrap().to_owned();
        let nodes_conf = Path::new(&setting("dir")).join(setting("cluster-config-file"));

        let copy = dir.path().join(node).join("data");
        fs::create_dir_all(&copy).unwrap();
        fs::copy(nodes_conf, copy.join("nodes.conf")).unwrap();
        File::create(copy.join("dump.rdb")).unwrap().set_len(1 << 30).unwrap();
    }

    let (code, text) = check(dir.path(), &["--from", "."], "");

    assert_eq!(code, 0, "{text}");
    assert!(text.contains("the views of 3 nodes"), "{text}");
    assert!(!text.contains("skipped"), "{text}");

    let data = dir.path().join(cluster.primary(0)).join("data");
    fs::write(data.join("nodes.conf.bak"), DEAD_SHARD).unwrap();
    File::create(data.join("redis.log.1")).unwrap().set_len(1 << 30).unwrap();
    fs::write(data.join("nodes.conf"), [0; 600]).unwrap();

    let (code, text) = check(dir.path(), &["--from", "."], "");

    assert_eq!(code, 3, "{text}");
    assert_eq!(text.matches("was not judged").count(), 2, "{text}");
    assert!(text.contains("has only zero bytes"), "{text}");
    assert!(text.contains("the views of 2 nodes"), "{text}");
}

#[test]
fn input_that_cannot_be_judged_is_refused_with_its_reason() {
    let dir = tempdir().unwrap();
    fs::write(dir.path().join("letter"), "Dear team\n").unwrap();
    File::create(dir.path().join("huge")).unwrap().set_len(1 << 36).unwrap();
    let capture = captures::state("redis-7.0.15", "healthy").dir;

    for (paths, wanted) in [
        (&["letter"][..], "letter: found no output of CLUSTER NODES"),
        (&["-"], "standard input: found no output of CLUSTER NODES"),
        (&["huge"], "huge: larger than 8 MiB"),
        (&["/dev/zero"], "/dev/zero: larger than 8 MiB"),
        (&["letter", capture.to_str().unwrap()], "found captures and pasted text"),
    ] {
        let arguments: Vec<&str> = paths.iter().flat_map(|path| ["--from", path]).collect();
        let (code, text) = check(dir.path(), &arguments, "");

        assert_eq!(code, 4, "{paths:?}: {text}");
        assert!(text.contains(wanted), "{paths:?}: {text}");
        assert_eq!(text.lines().count(), 1, "{paths:?}: {text}");
    }
}

/// 256 MiB is the memory limit in the Helm chart.
#[test]
fn text_beyond_a_limit_is_refused_within_256_mib() {
    let dir = tempdir().unwrap();
    for text in [
        "used_memory:1\n".repeat(500_000),
        format!("# {}\n{}", "word ".repeat(100_000), "role:master\n".repeat(100_000)),
        "role:a ".repeat(1_000_000),
    ] {
        fs::write(dir.path().join("paste"), text).unwrap();

        let script = [
            "-c",
            "ulimit -c 0 -v 262144; exec \"$0\" check --from paste",
            env!("CARGO_BIN_EXE_redis-cluster-exporter"),
        ];
        let output = Command::new("bash").args(script).current_dir(&dir).output().unwrap();

        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(4), "{error}");
        assert!(error.contains("more than 2000"), "{error}");
    }
}

#[test]
fn errors_and_json_have_no_control_characters() {
    let dir = tempdir().unwrap();
    let (_, error) = check(dir.path(), &["--from", "absent\u{1b}[8m"], "");
    assert!(error.starts_with("absent\u{fffd}[8m"), "{error:?}");

    let text = DEAD_SHARD.replace("192.0.2.", "host\u{9b}\u{202e}");
    let (_, json) = check(dir.path(), &["--from", "-", "--format", "json"], &text);
    assert!(json.contains("host\\u009b\\u202e"), "{json}");
    assert!(!json.contains(['\u{9b}', '\u{202e}']), "{json}");
}

#[test]
fn ratio_of_fragmentation_is_derived_from_the_bytes() {
    let text = "# Memory\nused_memory:800000000\nused_memory_rss:3400000000\nmaxmemory:0\n";
    let (_, report) = check(Path::new("."), &["-"], text);
    assert!(report.contains(" fragmentation_"), "{report}");
    assert!(report.contains("4.25"), "{report}");
}

#[test]
fn file_or_folder_in_place_of_a_seed_names_the_flag() {
    let dir = tempdir().unwrap();
    let file = dir.path().join("paste.txt");
    fs::write(&file, DEAD_SHARD).unwrap();

    for path in ["./paste.txt", file.to_str().unwrap(), dir.path().to_str().unwrap()] {
        let (code, text) = check(dir.path(), &[path], "");
        assert_eq!(code, 4, "{text}");
        assert!(text.contains(&format!("`check --from {path}`")), "{text}");
    }
}
