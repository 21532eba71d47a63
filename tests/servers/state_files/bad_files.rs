//! Files that cannot be used are set aside, and monitoring begins without them.

use std::fs::{self, File};
use std::path::Path;

use super::{assert_complete, assert_monitors, simulate_cluster};
use common::exporter::Exporter;
use common::state_directory::{FAILED_SAVES, SAVES, StateDirectory, await_count, count_messages, stop};
use common::tools::run;

pub(super) const NEWER: &str = r#"{"version":4000,"unknown":[]}"#;

/// Replaces a file. The second argument is its previous content.
type Damage = fn(&Path, &str);

/// Ways to damage a file, each with a part of the reason that the log must give.
const DAMAGES: [(&str, Damage); 9] = [
    ("version 4000", |file, _| fs::write(file, NEWER).unwrap()),
    ("damaged", |file, _| fs::write(file, "").unwrap()),
    ("damaged", |file, text| fs::write(file, &text[..text.len() / 2]).unwrap()),
    ("checksum", |file, text| fs::write(file, text.replacen("127.", "128.", 1)).unwrap()),
    ("damaged", |file, _| fs::write(file, "[".repeat(1 << 20)).unwrap()),
    ("no regular file", |file, _| drop(run("mkfifo", &[file.to_str().unwrap()]))),
    ("no regular file", |file, _| fs::create_dir(file).unwrap()),
    ("no regular file", |file, _| std::os::unix::fs::symlink("e2e.state.newer", file).unwrap()),
    ("larger than 64 MiB", |file, _| File::create(file).unwrap().set_len(1 << 36).unwrap()),
];

#[test]
fn sets_unusable_files_aside_and_keeps_a_newer_one() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    stop(directory.start(&seed));
    let good = fs::read_to_string(directory.file()).unwrap();

    for (reason, damage) in DAMAGES {
        fs::remove_file(directory.file()).unwrap();
        damage(&directory.file(), &good);
        fs::write(directory.join(".e2e.state.tmp"), "left by a kill").unwrap();

        let exporter = directory.start(&seed);
        let samples = await_count(&exporter, SAVES, 1);
        assert_eq!(samples.value(FAILED_SAVES, &[]), 0.0);

        let log = stop(exporter);
        let counts = ["state_set_aside", "state_read"].map(|event| count_messages(&log, event));
        assert_eq!(counts, [1, 0], "{log}");
        assert!(log.lines().any(|line| line.contains("level=warn") && line.contains(reason)), "{log}");
        assert_complete(&directory.file());
    }

    assert_eq!(
        directory.names(),
        [".e2e.state.lock", "e2e.state.damaged", "e2e.state.json", "e2e.state.newer"]
    );
    assert_eq!(fs::read_to_string(directory.join("e2e.state.newer")).unwrap(), NEWER);
}

#[test]
#[cfg(debug_assertions)]
fn sets_a_state_aside_that_makes_polls_panic() {
    const PANICS: &str = "rediscluster_exporter_polls_panicked_total";
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    stop(directory.start(&seed));

    // There is a result before each panic, so that a history which is not restored would be kept.
    let panics = directory.join("panics");
    fs::write(&panics, "e2e with state").unwrap();
    let variable = format!("RCE_PANIC_FILE={}", panics.display());

    let exporter = Exporter::start_through(&["env", &variable], &["--storage.path", directory.path(), &seed]);
    await_count(&exporter, PANICS, 3);
    assert_monitors(&exporter);
    assert_eq!(exporter.fresh().value(PANICS, &[]), 3.0);

    let log = stop(exporter);
    assert_eq!(count_messages(&log, "state_set_aside"), 1, "{log}");
    assert_complete(&directory.join("e2e.state.damaged"));
    assert_complete(&directory.file());
}
