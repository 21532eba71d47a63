//! A stopped shard gets the plain action after its files are copied, whichever node has saved last.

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

/// The steps that copy, start, promote or decide, each up to its first node.
fn list_actions(checked: &CheckedPoll) -> Vec<String> {
    let mut steps = checked.shown_steps(CHECK);
    steps.retain(|step| !step.starts_with("Set ") && !step.starts_with("Make sure"));

    let mut actions = Vec::new();
    for step in steps {
        let verb = step.split(' ').next().unwrap();
        let node = if step.split('`').nth(1) == Some("10.0.0.1:6379") { "m1" } else { "r1" };
        actions.push(format!("{verb} {node}"));
    }
    actions
}

#[test]
fn primary_starts_first_whichever_node_has_saved_or_replied_last() {
    let cases: [&[Event]; 6] = [
        &[Save("r1"), Save("m1"), KillBoth],
        &[Save("m1"), Save("r1"), KillBoth],
        &[Save("m1"), Save("r1"), KillBoth, RestartExporter],
        &[Save("r1"), Kill("r1"), Kill("m1")],
        &[Save("m1"), Kill("m1"), Kill("r1")],
        &[Save("r1"), Kill("r1"), Empty("m1"), Save("m1"), Kill("m1")],
    ];
    let unseen = analyze(&failed(failed(with_rdb_files(), "m1"), "r1"));

    for checked in cases.map(|events| play(with_rdb_files(), events)).into_iter().chain([unseen]) {
        assert_eq!(list_actions(&checked), ["Copy m1", "Start m1", "Start r1", "Decide r1"]);
        assert!(checked.shown_steps(CHECK)[1].contains("`10.0.0.1:6379`, `10.0.0.4:6379` to a safe place"));
    }
}

#[test]
fn running_replica_is_promoted_only_if_it_had_its_link_until_the_failure() {
    assert_eq!(list_actions(&play(with_rdb_files(), &[Kill("m1")]))[0], "Promote r1");

    for events in [[Unlink, Save("m1"), Kill("m1")], [Unlink, Wait, Kill("m1")]] {
        let actions = list_actions(&play(with_rdb_files(), &events));
        assert_eq!(actions, ["Save r1", "Copy m1", "Start m1", "Decide r1"], "{events:?}");
    }
}

#[test]
fn silent_replica_is_not_promoted_before_a_poll_shows_that_it_still_runs() {
    let earlier = play(with_rdb_files(), &[Freeze, Wait, Kill("m1")]);
    assert_eq!(list_actions(&earlier), ["Copy m1", "Start m1"]);

    let together = analyze(&failed(with_rdb_files(), "m1").hang("r1").seen_by_all("r1", FailureFlag::Fail));
    assert_eq!(list_actions(&together), ["Bring r1", "Read m1"]);
}

#[test]
fn file_of_a_replica_is_a_decision_after_its_primary_has_loaded_a_file() {
    for (first, last) in [("r1", "m1"), ("m1", "r1")] {
        let checked = play(with_rdb_files(), &[Save(first), Save(last), Kill("r1"), Load]);
        checked
            .assert_steps("node_failed", &["Let", "Copy", "Start", "Let `10.0.0.4:6379` rejoin", "Decide"]);
    }
}

#[test]
fn replica_of_a_replica_is_saved_before_the_primary_starts() {
    let chain = with_keys(with_rdb_files().join_replica("last", "r1"), &["last"], 1000);
    let cluster = failed(failed(chain, "m1"), "r1").link("last", Link::NeverUp);
    let steps = analyze(&cluster).shown_steps(CHECK);

    assert!(steps[1].starts_with(&format!("Save `{}` to disk", cluster.address("last"))), "{steps:#?}");
}
