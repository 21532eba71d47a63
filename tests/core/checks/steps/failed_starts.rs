//! A step that starts a server states where to look if the server exits, and the failed starts that polls have shown.

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed};

/// The step that starts the first replica, which is down after it has restarted `restarts` times.
fn find_start_after(restarts: usize) -> String {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 2);
    for run in 0..restarts {
        let process =
            healthy().info("r1", "run_id", &format!("run{run}")).info("r1", "uptime_in_seconds", "2");
        timeline.poll(&process, 1);
    }

    let steps = timeline.poll(&failed(healthy(), "r1"), 3).shown_steps("node_failed");
    steps.into_iter().find(|step| step.starts_with("Start")).unwrap()
}

#[test]
fn start_names_the_log_and_no_single_restart() {
    for restarts in [0, 1] {
        let step = find_start_after(restarts);

        assert!(step.ends_with("read the end of its log, and look for a kill in `dmesg -T`."), "{step}");
    }
}

#[test]
fn start_names_repeated_restarts() {
    let step = find_start_after(13);

    assert!(step.contains("`10.0.0.4:6379` has restarted at least 13 times within 30 min"), "{step}");
}
