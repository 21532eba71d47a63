//! Checks the systemd unit with `systemd-analyze` and with the command line parser of the program.

use std::collections::BTreeMap;
use std::fs;

use clap::Parser;
use rce_daemon::cli::Cli;

use super::{run, text};
use common::real_servers::available;

const UNIT: &str = "deploy/systemd/redis-cluster-exporter.service";

/// All values of a key in the unit, in order.
fn unit_values(key: &str) -> Vec<String> {
    let unit = text(UNIT);
    let lines = unit.lines().filter_map(|line| line.split_once('='));
    lines.filter(|(name, _)| *name == key).map(|(_, value)| value.to_owned()).collect()
}

#[test]
fn unit_starts_the_program_with_valid_arguments() {
    for key in ["ExecStartPre", "ExecStart"] {
        let lines = unit_values(key);
        assert!(!lines.is_empty(), "no {key}");

        for line in lines {
            let cli = Cli::try_parse_from(line.split_whitespace())
                .unwrap_or_else(|error| panic!("{line}: {error}"));
            let file = cli.sources(BTreeMap::new()).config_file().expect("a configuration file");

            // The Debian package creates this file.
            assert!(text("deploy/debian/postinst").contains(&format!("config={}\n", file.display())));
        }
    }

    // Must match src/daemon/systemd.rs, which sends readiness and watchdog messages.
    assert_eq!(unit_values("Type"), ["notify"]);
    assert_eq!(unit_values("WatchdogSec").len(), 1);
    assert_eq!(unit_values("ExecReload"), ["/bin/sh -c \"kill -HUP $MAINPID\""]);
}

#[test]
fn purging_the_package_removes_the_state_directory_of_the_unit() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().to_str().unwrap();
    let name = unit_values("StateDirectory").remove(0);
    let state = format!("{root}/var/lib/private/{name}");
    let link = format!("{root}/var/lib/{name}");
    fs::create_dir_all(&state).unwrap();
    fs::write(format!("{state}/orders.state.json"), "").unwrap();
    std::os::unix::fs::symlink(&state, &link).unwrap();

    // Every absolute path of the script leads into the temporary directory.
    let script = text("deploy/debian/postrm").replace(" /", &format!(" {root}/"));
    assert_eq!(script.matches("/var/").count(), script.matches(&format!("{root}/var/")).count(), "{script}");

    let exist = || [&state, &link].map(|path| fs::symlink_metadata(path).is_ok());
    run("sh", &["-c", &script, "postrm", "remove"]);
    assert_eq!(exist(), [true; 2]);

    run("sh", &["-c", &script, "postrm", "purge"]);
    assert_eq!(exist(), [false; 2]);
}

#[test]
fn systemd_analyze_accepts_the_unit() {
    if !available("systemd-analyze") {
        return;
    }

    // `verify` requires that the programs of the unit exist.
    let folder = tempfile::tempdir().unwrap();
    let unit =
        text(UNIT).replace("/usr/bin/redis-cluster-exporter", env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let path = folder.path().join("redis-cluster-exporter.service");
    fs::write(&path, unit).unwrap();

    let output = run("systemd-analyze", &["verify", "--man=no", path.to_str().unwrap()]);
    assert!(!output.contains("redis-cluster-exporter.service"), "{output}");
}

#[test]
fn unit_is_sandboxed() {
    if !available("systemd-analyze") {
        return;
    }
    // Exposure level 1.5: `security` expects it in tenths.
    run("systemd-analyze", &["security", "--offline=true", "--no-pager", "--threshold=15", UNIT]);
}

#[test]
fn generator_names_each_credential_for_old_versions_only() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().to_str().unwrap();
    let credentials = unit_values("LoadCredential").remove(0);
    let (prefix, directory) = credentials.split_once(':').unwrap();
    let generator = text("deploy/systemd/redis-cluster-exporter-credentials").replace(directory, root);

    let generate = |version: u32| {
        let script = format!("systemctl() {{ echo 'systemd {version} ({version}.1)'; }}\n{generator}");
        run("sh", &["-c", &script, "generator", root]);
        fs::read_to_string(format!("{root}/redis-cluster-exporter.service.d/00-credentials.conf")).ok()
    };

    assert_eq!(generate(251), None);
    assert_eq!(generate(249).unwrap(), "[Service]\nLoadCredential=\n");

    fs::write(format!("{root}/orders"), "").unwrap();
    assert!(generate(249).unwrap().ends_with(&format!("=\nLoadCredential={prefix}_orders:{root}/orders\n")));
}
