//! The newest copy of a dead shard serves. If the exporter cannot know which one that is, one step compares them.

use redis_cluster_exporter::model::cluster_nodes::FailureFlag;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use crate::common::scenario::{CheckedPoll, analyze};
use crate::common::simulated_cluster::{Cluster, Link, START};

const CHECK: &str = "slots_uncovered";

/// What happens to the first shard, and to which node. Four polls follow each event.
#[derive(Clone, Copy, Debug)]
enum Event {
    Save(&'static str),
    Kill(&'static str),
    KillBoth,
    Empty(&'static str),
    /// The primary starts from its file.
    Load,
    Unlink,
    Freeze,
    /// More than a minute passes.
    Wait,
    RestartExporter,
}
use Event::{Empty, Freeze, Kill, KillBoth, Load, RestartExporter, Save, Unlink, Wait};

fn save(cluster: Cluster, name: &str, second: u64) -> Cluster {
    cluster.info(name, "rdb_last_save_time", &second.to_string()).info(name, "rdb_saves", "1")
}

/// Each node has saved its 1000 keys ten minutes ago.
fn with_rdb_files() -> Cluster {
    on_all(Cluster::healthy(3, 1), |it, name| {
        save(with_keys(it, &[name], 1000), name, START.0 / 1_000_000 - 600).setting(name, "save", "3600 1")
    })
}

fn play(mut cluster: Cluster, events: &[Event]) -> CheckedPoll {
    let mut timeline = Timeline::new();
    let mut checked = timeline.poll(&cluster, 2);
    let (mut unlinked_at, mut frozen_at) = (None, None);
    for event in events {
        cluster = match *event {
            Save(name) => save(cluster, name, checked.0.view.polled_at.0 / 1_000_000),
            Kill(name) => failed(cluster, name),
            KillBoth => failed(failed(cluster, "m1"), "r1"),
            Empty(name) => restarted(cluster, name, 5),
            Unlink => {
                unlinked_at = Some(checked.0.view.polled_at);
                cluster
            }
            Load => {
                restarted(cluster, "m1", 1000).offset("m1", 5000).info("m1", "second_repl_offset", "5001")
            }
            Wait => cluster,
            Freeze => {
                frozen_at = Some(checked.0.view.polled_at);
                cluster.hang("r1").seen_by_all("r1", FailureFlag::Fail)
            }
            RestartExporter => {
                timeline.restart(5);
                cluster
            }
        };
        for _ in 0..if matches!(event, Wait) { 14 } else { 4 } {
            if let Some(at) = unlinked_at {
                let seconds = checked.0.view.polled_at.duration_since(at).as_secs() + 4;
                cluster = cluster.link("r1", Link::Down { seconds });
            }
            if let Some(at) = frozen_at {
                let silence = checked.0.view.polled_at.duration_since(at) + std::time::Duration::from_secs(4);
                cluster = on_all(cluster, |it, name| it.told(name, "r1", |row| row.last_pong_ago = silence));
            }
            checked = timeline.poll(&cluster, 1);
        }
    }
    checked
}

/// The node whose keys the steps serve, and whether a step compares the copies first.
fn read_choice(checked: &CheckedPoll) -> (&'static str, bool) {
    let steps = checked.shown_steps(CHECK);
    let has = |start| steps.iter().any(|step| step.starts_with(start));
    (if has("Promote ") { "r1" } else { "m1" }, has("Compare the RDB file"))
}

#[test]
fn later_save_serves_whichever_node_has_replied_last() {
    let cases: [(&[Event], _); 6] = [
        (&[Save("r1"), Save("m1"), KillBoth], ("m1", false)),
        (&[Save("m1"), Save("r1"), KillBoth], ("r1", false)),
        (&[Save("m1"), Save("r1"), KillBoth, RestartExporter], ("r1", false)),
        (&[Save("r1"), Kill("r1"), Save("m1"), Kill("m1")], ("m1", false)),
        // The node that has run for longer may have saved at its shutdown.
        (&[Save("r1"), Kill("r1"), Kill("m1")], ("m1", true)),
        (&[Save("m1"), Kill("m1"), Kill("r1")], ("m1", true)),
    ];
    for (events, expected) in cases {
        assert_eq!(read_choice(&play(with_rdb_files(), events)), expected, "{events:?}");
    }
}

#[test]
fn save_without_the_latest_writes_is_not_newer() {
    let cases: [(&[Event], _); 2] = [
        (&[Unlink, Save("m1"), Save("r1"), KillBoth], "m1"),
        (&[Save("r1"), Kill("r1"), Empty("m1"), Save("m1"), Kill("m1")], "r1"),
    ];
    for (events, expected) in cases {
        assert_eq!(read_choice(&play(with_rdb_files(), events)), (expected, false), "{events:?}");
    }
}

#[test]
fn memory_of_a_replica_is_compared_with_the_file_of_its_primary() {
    for absence in [Unlink, Freeze] {
        let newer_file = play(with_rdb_files(), &[absence, Save("m1"), Kill("m1")]);
        assert_eq!(read_choice(&newer_file), ("m1", false), "{absence:?}");
        let mut restores =
            newer_file.shown_commands(CHECK).into_iter().filter(|it| it.contains("repair restore"));
        assert!(restores.all(|line| line.contains("--if-lost")), "{absence:?}");
        let older_file = play(with_rdb_files(), &[Save("m1"), absence, Wait, Kill("m1")]);
        assert_eq!(read_choice(&older_file), ("m1", true), "{absence:?}");
    }
}

#[test]
fn clock_of_a_server_does_not_make_its_file_newer() {
    let ahead = with_rdb_files().clock_ahead("r1", std::time::Duration::from_secs(3600));
    let ahead = save(ahead, "r1", START.0 / 1_000_000 + 3000);
    assert_eq!(read_choice(&play(ahead, &[Save("m1"), KillBoth])), ("m1", false));
}

#[test]
fn saves_within_a_second_are_compared_and_the_primary_serves() {
    let close = save(with_rdb_files(), "r1", START.0 / 1_000_000 - 599);
    assert_eq!(read_choice(&play(close, &[KillBoth])), ("m1", true));
}

#[test]
fn without_history_the_files_are_compared_and_the_replica_starts_later() {
    let checked = analyze(&failed(failed(with_rdb_files(), "m1"), "r1"));
    assert_eq!(read_choice(&checked), ("m1", true));
    assert!(checked.shown_steps(CHECK).iter().any(|step| step.starts_with("Read the alerts again before")));
}

#[test]
fn older_file_is_not_restored_into_the_newer_one() {
    let checked = play(with_rdb_files(), &[Save("m1"), Save("r1"), KillBoth]);
    let rejoin = checked.shown_commands(CHECK).into_iter().find(|line| line.contains("repair rejoin"));
    assert!(rejoin.is_some_and(|line| line.contains("--no-restore")));
    assert!(checked.shown_commands(CHECK).iter().all(|line| !line.contains("repair restore")));
}

#[test]
fn file_of_a_replica_is_a_decision_only_if_it_may_be_newer_than_the_loaded_one() {
    for (first, last, is_decision) in [("r1", "m1", false), ("m1", "r1", true)] {
        let steps =
            play(with_rdb_files(), &[Save(first), Save(last), Kill("r1"), Load]).shown_steps("node_failed");
        assert!(steps.iter().any(|step| step.contains("rejoin")), "{steps:#?}");
        assert_eq!(steps.last().unwrap().starts_with("Decide"), is_decision, "{steps:#?}");
    }
}
