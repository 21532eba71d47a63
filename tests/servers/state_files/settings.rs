//! Where the state is stored, and which commands store none.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use rce_config::{Sources, load};

use super::{assert_complete, simulate_cluster};
use common::exporter::Exporter;
use common::state_directory::{FAILED_SAVES, SAVES, StateDirectory, stop};

const VARIABLE: &str = "REDIS_CLUSTER_EXPORTER_STORAGE__PATH";
const SYSTEMD: (&str, &str) = ("STATE_DIRECTORY", "/first:/second");

/// The path that a file, and flags or variables, give.
fn configured_path(file: PathBuf, settings: &[(&str, &str)]) -> Result<Option<PathBuf>, String> {
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let (flags, environment) = settings.partition(|(name, _)| name.starts_with("--"));
    let sources = Sources { file: Some(file), flags, environment, seeds: vec!["127.0.0.1:1".to_owned()] };
    load(&sources).map(|config| config.storage_path).map_err(|errors| errors.to_string())
}

#[test]
fn flag_variable_and_file_go_before_the_directory_of_systemd() {
    let directory = StateDirectory::new();
    let path = |yaml: &str, settings: &[(&str, &str)]| {
        fs::write(directory.join("config.yaml"), yaml).unwrap();
        configured_path(directory.join("config.yaml"), settings)
    };

    for (yaml, settings, expected) in [
        ("storage:", &[][..], None),
        ("storage:", &[("STATE_DIRECTORY", "")], None),
        ("storage: {path: }", &[SYSTEMD], Some("/first")),
        ("storage: {path: /file}", &[SYSTEMD], Some("/file")),
        ("storage: {path: /file}", &[SYSTEMD, (VARIABLE, "own")], Some("own")),
        ("storage: {path: /file}", &[(VARIABLE, "own"), ("--storage.path", "flag")], Some("flag")),
        ("storage: {path: state}", &[SYSTEMD], Some("/first/state")),
        ("storage: {path: state}", &[], directory.join("state").to_str()),
        ("storage: {path: ''}", &[SYSTEMD], None),
        ("storage: {path: /file}", &[SYSTEMD, ("--storage.path", "")], None),
    ] {
        assert_eq!(path(yaml, settings), Ok(expected.map(PathBuf::from)), "{yaml} {settings:?}");
    }

    let error = path("storage: {path: 's3://u:hunter2@b'}", &[]).unwrap_err();
    assert!(error.contains("wanted a directory") && !error.contains("hunter2"), "{error}");
}

#[test]
fn creates_the_directory_of_systemd_and_stores_nothing_with_an_empty_path() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let wrapper = ["env", &format!("STATE_DIRECTORY={}/a/b", directory.path())];

    let exporter = Exporter::start_through(&wrapper, &["--storage.path=", &seed]);
    let samples = exporter.scrape();
    assert_eq!([SAVES, FAILED_SAVES].map(|counter| samples.value(counter, &[])), [0.0; 2]);
    stop(exporter);
    assert_eq!(directory.names(), [""; 0]);

    stop(Exporter::start_through(&wrapper, &[&seed]));
    assert_complete(&directory.join("a/b/e2e.state.json"));
    assert_eq!(fs::metadata(directory.join("a/b")).unwrap().permissions().mode() & 0o777, 0o700);
}

#[test]
fn other_commands_neither_read_nor_write_state() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let work = StateDirectory::new();
    // A command that read this file would set it aside.
    fs::write(directory.join("default.state.json"), "damaged").unwrap();

    for command in ["check", "ok-to-stop", "plan restart", "capture --out out", "export files"] {
        let mut program = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        program.args(command.split(' ')).args([&seed, "--poll.interval=500ms"]).current_dir(work.path());
        let output = program.env_clear().env("STATE_DIRECTORY", directory.path()).output().unwrap();
        assert!(
            output.status.code().is_some_and(|code| code < 4) && !output.stdout.is_empty(),
            "{command}: {output:?}"
        );
        assert_eq!(directory.names(), ["default.state.json"], "{command}");
    }
}

#[test]
fn exported_configuration_stores_next_to_itself_unless_a_path_is_given() {
    let work = StateDirectory::new();
    for (name, flags, expected) in [
        ("a", &[][..], Some("a/state")),
        ("b", &["--storage.path=own"], Some("own")),
        ("c", &["--storage.path="], None),
    ] {
        let mut program = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        program.args(["export", name]).args(flags).env_clear().current_dir(work.path());
        assert!(program.output().unwrap().status.success());
        let path = configured_path(work.join(name).join("config.yaml"), &[]);
        assert_eq!(path, Ok(expected.map(|path| work.join(path))), "{flags:?}");
    }
}
